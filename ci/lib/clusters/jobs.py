"""Atomic slot migrations, by the commands of Valkey or those of Redis."""

from typing import Any

from lib.clusters.nodes import expect, wait_for
from lib.servers import Server

SUCCESS = {b"success", b"completed"}
ENDS = SUCCESS | {b"failed", b"cancelled", b"canceled"}


def listed(node: Server, as_redis: bool) -> dict[bytes, dict[bytes, Any]]:
    """The last attempt of each job, by its name."""
    rows = node.call("CLUSTER", *(["MIGRATION", "STATUS", "ALL"] if as_redis else ["GETSLOTMIGRATIONS"]))
    return {row[1]: dict(zip(row[::2], row[1::2], strict=True)) for row in reversed(rows)}


class Job:
    """Starts at the target by CLUSTER MIGRATION if `pulls` is set, and else at the source by CLUSTER MIGRATESLOTS."""

    def __init__(self, source: Server, target: Server, bounds: list[int], pulls: bool) -> None:
        self.node, self.pulls = target if pulls else source, pulls
        if pulls:
            self.name = target.call("CLUSTER", "MIGRATION", "IMPORT", *bounds)
        else:
            earlier = self.listed()
            source.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", *bounds, "NODE", target.call("CLUSTER", "MYID"))
            (self.name,) = self.listed().keys() - earlier.keys()

    def listed(self) -> dict[bytes, dict[bytes, Any]]:
        return listed(self.node, self.pulls)

    def state(self) -> bytes:
        return self.listed()[self.name][b"state"]

    def message(self) -> str:
        return self.listed()[self.name][b"last_error" if self.pulls else b"message"].decode()

    def cancel(self) -> None:
        self.node.call("CLUSTER", *(["MIGRATION", "CANCEL", "ID", self.name] if self.pulls else ["CANCELSLOTMIGRATIONS"]))

    def succeeds(self) -> bool:
        """Waits for its end."""
        wait_for("the job ends", lambda: self.state() in ENDS or f"{self.state()!r} {self.message()}")
        return self.state() in SUCCESS

    def expect_success(self) -> None:
        has_succeeded = self.succeeds()
        expect(f"success of the job ({self.message()})", has_succeeded, True)
