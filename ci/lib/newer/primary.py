"""A stand-in for a newer server on loopback. It answers what replicas and the tools ask, from a data set that never changes by itself."""

import socket
import sys
import threading
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import chain
from socketserver import StreamRequestHandler, ThreadingTCPServer

from lib.cases import Setup
from lib.newer import rdb
from lib.newer.rdb import Key
from lib.newer.sources import FIRST_OFFSET, REPLICATION_ID, Source
from lib.newer.values import NEVER, Hash
from lib.resp import Refused

END_MARK = b"0123456789" * 4
Words = Sequence[bytes]


def encode_reply(reply: object) -> bytes:
    if isinstance(reply, bytes):
        return b"$%d\r\n%s\r\n" % (len(reply), reply)
    if isinstance(reply, list):
        return b"*%d\r\n" % len(reply) + b"".join(map(encode_reply, reply))
    if reply is None:
        return b"$-1\r\n"
    return f"{'-' if isinstance(reply, Refused) else ':' if isinstance(reply, int) else '+'}{reply}\r\n".encode()


@dataclass
class Seen:
    """What the clients have done so far."""

    snapshots: int = 0
    capabilities: set[bytes] = field(default_factory=set)
    # The key of each TYPE.
    types_asked: list[bytes] = field(default_factory=list)
    acknowledged: int = -1


class Primary(ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, setup: Setup, source: Source) -> None:
        super().__init__(("127.0.0.1", 0), Session)
        self.source, self.seen = source, Seen()
        self.port = self.server_address[1]
        self.endpoint = f"127.0.0.1:{self.port}"
        # Turns the snapshot into what is sent.
        self.pack: Callable[[bytes], bytes] = bytes
        # Whether a snapshot has its length before it, as one from a disk has. Otherwise a mark ends it.
        self.sends_length = False
        # Further requests are counted but refused, so that a replica is not busy with loading when it is examined.
        self.most_snapshots = sys.maxsize
        self.replica: socket.socket | None = None
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()
        setup.stack.callback(self.server_close)
        setup.stack.callback(self.shutdown)

    def feed(self, data: bytes) -> None:
        """Sends a part of the stream to the client that was the last to get a snapshot."""
        assert self.replica
        self.replica.sendall(data)

    def offset(self) -> int:
        """The commands in a snapshot are writes that came while it was sent."""
        return self.source.offset if self.seen.snapshots else FIRST_OFFSET

    def info(self) -> dict[str, dict[str, object]]:
        source, keys = self.source, self.source.keys
        names = {"redis_version": "7.2.4", "server_name": "valkey", "valkey_version": source.release}
        server = names if source.is_valkey else {"redis_version": source.release}
        dbs = {key.db: [other.expiry for other in keys if other.db == key.db] for key in keys}
        return {
            "server": {**server, "redis_mode": "standalone", "run_id": "f" * 40, "tcp_port": self.port, "uptime_in_seconds": 1000},
            "persistence": {"loading": 0},
            "stats": {} if source.is_valkey else {"blessed_keys": sum(key.is_blessed for key in keys)},
            "replication": {"role": "master", "connected_slaves": 0, "master_replid": REPLICATION_ID, "master_repl_offset": self.offset()},
            "cluster": {"cluster_enabled": 0},
            "keyspace": {f"db{db}": f"keys={len(times)},expires={len(times) - times.count(NEVER)},avg_ttl=0" for db, times in dbs.items()},
        }


class Session(StreamRequestHandler):
    server: Primary
    db = 0
    # The requests of an open transaction.
    queued: list[Words] | None = None

    def handle(self) -> None:
        with suppress(ConnectionError):
            while line := self.rfile.readline():
                if words := self.read_words(line):
                    self.wfile.write(self.respond(words))

    def read_words(self, line: bytes) -> Words:
        if not line.startswith(b"*"):
            return line.split()
        return [self.rfile.read(int(self.rfile.readline()[1:]) + 2)[:-2] for _ in range(int(line[1:]))]

    def respond(self, words: Words) -> bytes:
        match [word.upper() for word in words]:
            case [b"PSYNC", *_] if self.server.seen.snapshots >= self.server.most_snapshots:
                self.server.seen.snapshots += 1
                return encode_reply(Refused("LOADING Valkey is loading the dataset in memory"))
            case [b"PSYNC", *_]:
                return f"+FULLRESYNC {REPLICATION_ID} {FIRST_OFFSET}\r\n".encode() + self.snapshot()
            case [b"SYNC"]:
                return self.snapshot()
            case [b"REPLCONF", b"ACK", offset, *_]:
                self.server.seen.acknowledged = int(offset)
                return b""
            case [b"MULTI"]:
                self.queued = []
                return encode_reply("OK")
            case [b"EXEC"] if self.queued is not None:
                requests, self.queued = self.queued, None
                return encode_reply([self.answer(request) for request in requests])
        if self.queued is None:
            return encode_reply(self.answer(words))
        self.queued.append(words)
        return encode_reply("QUEUED")

    def snapshot(self) -> bytes:
        primary = self.server
        primary.replica = self.connection
        primary.seen.snapshots += 1
        data = primary.pack(primary.source.snapshot)
        if primary.sends_length or b"eof" not in primary.seen.capabilities:
            return b"$%d\r\n%s" % (len(data), data)
        return b"$EOF:%s\r\n%s%s" % (END_MARK, data, END_MARK)

    def keys(self) -> dict[bytes, Key]:
        return {key.name: key for key in self.server.source.keys if key.db == self.db}

    def answer(self, words: Words) -> object:
        name = words[0].upper().decode()
        if method := getattr(self, f"on_{name.lower()}", None):
            return method(*words[1:])
        return Refused(f"ERR unknown command '{name}', with args beginning with: ")

    # ---- Commands about the server.

    def on_ping(self) -> object:
        return "PONG"

    def on_client(self, *_: bytes) -> object:
        return "OK"

    def on_role(self) -> object:
        return [b"master", self.server.offset(), []]

    def on_function(self, *_: bytes) -> object:
        return []

    def on_replconf(self, *words: bytes) -> object:
        self.server.seen.capabilities.update(value for name, value in zip(words[::2], words[1::2], strict=True) if name.lower() == b"capa")
        return "OK"

    def on_info(self, *asked: bytes) -> object:
        sections, lines = self.server.info(), []
        for section in [name for name in sections if name.encode() in map(bytes.lower, asked)] or sections:
            lines += [f"# {section.title()}", *(f"{name}:{value}" for name, value in sections[section].items()), ""]
        return "\r\n".join(lines).encode()

    def on_select(self, db: bytes) -> object:
        self.db = int(db)
        return "OK"

    # ---- Commands about keys.

    def on_dbsize(self) -> object:
        return len(self.keys())

    def on_scan(self, *_: bytes) -> object:
        return [b"0", list(self.keys())]

    def on_exists(self, name: bytes) -> object:
        return int(name in self.keys())

    def on_type(self, name: bytes) -> object:
        key = self.keys().get(name)
        self.server.seen.types_asked.append(name)
        return key.value.kind if key else "none"

    def on_dump(self, name: bytes) -> object:
        key = self.keys().get(name)
        return key and rdb.payload(self.server.source.version, key.value)

    def on_pexpiretime(self, name: bytes) -> object:
        key = self.keys().get(name)
        return key.expiry if key else -2

    def on_bless(self, _: bytes, name: bytes) -> object:
        if self.server.source.is_valkey:
            return Refused("ERR unknown command 'BLESS', with args beginning with: ")
        key = self.keys().get(name)
        return [b"NO-EVICT"] * key.is_blessed if key else Refused("ERR no such key")

    def on_hscan(self, name: bytes, *_: bytes) -> object:
        value = self.keys()[name].value
        return [b"0", list(chain(*value.fields.items()))] if isinstance(value, Hash) else Refused("WRONGTYPE")

    def on_hpexpiretime(self, _key: bytes, _word: bytes, count: bytes, *_: bytes) -> object:
        return [NEVER] * int(count)
