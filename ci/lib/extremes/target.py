"""A server with limited memory that has the same data before each case."""

import os
import re
import shutil
import subprocess
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from itertools import islice

from lib.extremes import data, replies
from lib.extremes.cases import Case, Mode
from lib.extremes.commands import IRREGULAR, LASTING
from lib.extremes.exchange import KEPT_BYTES, Client, End, Exchange, Pinger
from lib.resp import Refused, encode
from lib.servers import Server
from lib.usage import address_space_bytes
from lib.waiting import Failed

MAXMEMORY_BYTES = 256 << 20
REQUEST_MAX_TIME_MS = 500
# Reads use this database. Writes use copies in database 0.
DATA_DB = 13
# A server that keeps more than this after a case is restarted.
LEFTOVER_BYTES = 32 << 20
FLUSH = b"".join(encode(["SELECT", db]) + encode(["FLUSHDB", "SYNC"]) for db in range(16) if db != DATA_DB)
RESET = b"SLOWLOG RESET\r\nHOTKEYS STOP\r\nHOTKEYS RESET\r\nACL LOG RESET\r\nINFO memory keyspace\r\n"
SCRIPTS = [("SCRIPT", "FLUSH"), ("FUNCTION", "FLUSH"), ("SCRIPT", "LOAD", data.SCRIPT), ("FUNCTION", "LOAD", data.LIBRARY)]


@dataclass
class Outcome:
    end: End
    succeeded: bool = False
    # What is wrong with the server or with its replies.
    fault: str = ""
    stall_at_least_s: float = 0
    stall_at_most_s: float = 0


class Target:
    def __init__(self, program: str, home: str, limit_cpu_s: float) -> None:
        # A backtrace would push the cause out of the log's last lines.
        limited = f"""env RUST_BACKTRACE=0 sh -c 'ulimit -c 0 && ulimit -v {4 * MAXMEMORY_BYTES >> 10} && exec "$@"' sh {program}"""
        self.server = Server("the server", limited, home, "--maxmemory", str(MAXMEMORY_BYTES))
        self.limit_cpu_s = limit_cpu_s
        self.snapshot = home + ".rdb"
        self.creators: dict[bytes, str] = {}
        self.used_bytes = self.key_count = 0

    def fill(self, has_all_types: bool) -> None:
        self.server.call("SELECT", DATA_DB)
        self._send(data.requests(), has_all_types)
        self._send(data.background(), has_all_types)
        self.key_count = self.server.call("DBSIZE")
        self.server.call("SAVE")
        os.link(f"{self.server.home}/dump.rdb", self.snapshot)
        self._restart()
        self.used_bytes = self.server.number("used_memory")

    def _send(self, requests: Iterable[data.Words], has_all_types: bool) -> None:
        assert self.server.connection
        while batch := list(islice(requests, 200)):
            for words, reply in zip(batch, self.server.connection.pipeline(batch), strict=True):
                if isinstance(reply, Refused):
                    if has_all_types or "unknown command" not in str(reply):
                        raise Failed(f"the data cannot be made: {words[0]}: {reply}")
                elif ":" in str(words[1]):
                    self.creators.setdefault(str(words[1]).encode(), str(words[0]).lower())

    def _restart(self) -> None:
        self.server.kill()
        shutil.rmtree(self.server.home)
        os.mkdir(self.server.home)
        os.link(self.snapshot, f"{self.server.home}/dump.rdb")
        self.server.start()
        os.truncate(self.server.log, 0)
        for words in SCRIPTS:
            self.server.call(*words)
        # Redis and earlier versions lack the parameter.
        with suppress(Refused):
            self.server.set("request-max-time", REQUEST_MAX_TIME_MS)

    def keys_of(self, case: Case) -> list[bytes]:
        return [key for key in self.creators if case.request.has(key)]

    def run(self, case: Case, pings: bool = False) -> Outcome:
        writes = case.command.may_write or bool(case.setup)
        mapped_bytes = address_space_bytes(self.server.process.pid)
        outcome = Outcome(self._prepare(case) if writes else End.DONE)
        if outcome.end is End.DONE:
            outcome = self._play(case, 0 if writes else DATA_DB, Pinger(self.server) if pings else None)
        usable = outcome.end is End.DONE and case.command.name not in LASTING
        if usable:
            outcome.end, usable = self._clean(case, writes)
        outcome.fault = self._fault(outcome.end, mapped_bytes) or outcome.fault
        if outcome.fault or not usable:
            self._restart()
        return outcome

    def _ask(self, requests: bytes) -> tuple[End, bytes]:
        end, [client] = Exchange(self.server, self.limit_cpu_s).run(requests)
        return End.DIED if client.closed and self._ends() else end, client.head

    def _ends(self) -> bool:
        """A process closes its sockets before it can be waited for."""
        with suppress(subprocess.TimeoutExpired):
            self.server.process.wait(5)
        return not self.server.alive()

    def _prepare(self, case: Case) -> End:
        copies = [("SELECT", DATA_DB), *(("COPY", key, key, "DB", 0) for key in self.keys_of(case)), ("SELECT", 0)]
        return self._ask(b"".join([*map(encode, copies), *(it.encode() for it in case.setup)]))[0]

    def _play(self, case: Case, db: int, pinger: Pinger | None) -> Outcome:
        reads = case.mode not in (Mode.NOT_READING, Mode.LEAVING)
        stays = case.mode is Mode.NOT_READING or case.command.name in LASTING
        may_wait = case.command.may_wait or not reads
        exchange = Exchange(self.server, self.limit_cpu_s, case.mode.clients, reads, may_wait, stays, pinger)
        end, clients = exchange.run(encode(["HELLO", case.protocol]) + encode(["SELECT", db]) + case.encode())
        outcome = Outcome(end, _succeeded(case, clients[0]), _framing(case, clients[0]) or _framing(case, clients[-1]))
        if pinger:
            pinger.connection.close()
            outcome.stall_at_least_s, outcome.stall_at_most_s = pinger.at_least_s, pinger.at_most_s
        return outcome

    def _clean(self, case: Case, writes: bool) -> tuple[End, bool]:
        """Also says whether the server is as it was before the case."""
        scripts = b"".join(map(encode, SCRIPTS)) if case.command.family == "scripting" else b""
        end, info = self._ask((FLUSH if writes else b"") + scripts + RESET)
        used = re.search(rb"used_memory:(\d+)", info)
        has_data = b"db%d:keys=%d," % (DATA_DB, self.key_count) in info
        return end, has_data and used is not None and int(used[1]) < self.used_bytes + LEFTOVER_BYTES

    def _fault(self, end: End, mapped_bytes: int) -> str:
        if not self.server.alive():
            before = f"it had {mapped_bytes >> 20} MB of address space before"
            return f"the server has ended with status {self.server.process.returncode}; {before}; {self.server.end_of_log()}"
        if end is End.HUNG:
            return f"the server sleeps, and does not answer; {self.server.end_of_log()}"
        with open(self.server.log, "rb") as log:
            return f"a thread has panicked; {self.server.end_of_log()}" if b"panicked" in log.read() else ""


def _succeeded(case: Case, client: Client) -> bool:
    after_select = client.head.partition(b"+OK\r\n")[2]
    if case.mode is Mode.TRANSACTION:
        return re.search(rb"\+QUEUED\r\n\*\d+\r\n[^-]", after_select) is not None
    return after_select[:1] not in (b"", b"-")


def _framing(case: Case, client: Client) -> str:
    if not client.answered or len(client.head) == KEPT_BYTES or IRREGULAR.fullmatch(case.command.name):
        return ""
    try:
        # HELLO and SELECT come before the case, RESET and ECHO after it.
        count = len(replies.split(client.head)) - 4
    except ValueError:
        return f"the replies are not RESP; they end with {client.head[-200:]!r}"
    return "" if count == case.reply_count else f"{count} replies to {case.reply_count} requests: {client.head[-200:]!r}"
