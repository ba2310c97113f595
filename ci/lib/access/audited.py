"""A server with an audit log, and a strict reader of that file."""

import json
from pathlib import Path
from typing import Any

from lib.access.servers import start_server
from lib.cases import Setup
from lib.checks import expect
from lib.waiting import POLL_S, Failed, wait_for

Record = dict[str, Any]
WITH_WRITES = ("--audit-events", "login", "denied", "admin", "write")


def read_records(*paths: Path) -> list[Record]:
    """Each line must be JSON in UTF-8. A last line without its end is still being written, and is left out."""
    try:
        return [json.loads(line.decode()) for path in paths for line in path.read_bytes().split(b"\n")[:-1]]
    except ValueError as error:
        raise Failed(f"the audit log has a line that is no JSON: {error}") from None


def having(records: list[Record], **fields: object) -> list[Record]:
    return [record for record in records if all(record.get(name) == value for name, value in fields.items())]


def expect_no_gap(records: list[Record]) -> None:
    expect("the first record out of sequence", next((it for seq, it in enumerate(records, 1) if it["seq"] != seq), None), None)


class Audited:
    def __init__(self, setup: Setup, *options: str) -> None:
        self.path, self.marks = setup.home / "audit/audit.jsonl", 0
        self.path.parent.mkdir(exist_ok=True)
        self.server = start_server(setup, "server", "--audit-log", str(self.path), *options)

    def mark(self) -> list[str]:
        """Causes an `admin` record, and returns its arguments, which no other has."""
        self.marks += 1
        self.server.set("slowlog-max-len", self.marks)
        return ["slowlog-max-len", str(self.marks)]

    def records(self) -> list[Record]:
        """Waits until all that has happened so far is in the file."""
        mark = self.mark()
        wait_for("the last command is recorded", lambda: having(read_records(self.path), args=mark), pause=POLL_S)
        return read_records(self.path)

    def write(self, count: int, key: str = "key") -> None:
        assert self.server.connection
        replies = self.server.connection.pipeline([["SET", key, "value"]] * count)
        expect("the replies to SET", set(map(str, replies)), {"OK"})
