"""GLIDE's requests without keys, until standard input ends: `glide_keyless.py KEY_COUNT PORT...`.

See ci/lib/cluster_clients/keyless.py, which reads the lines that this program prints.
"""

import select
import sys
import time
from collections.abc import Callable

from glide_sync import ClusterScanCursor, GlideClusterClient, GlideError, Script
from glide_writer import connect

HELD_SCANS = 8
PAGE_KEYS = 50
SCAN_TIMEOUT_S = 60
PAUSE_S = 0.05
# Each request goes to a random node, and two nodes in three are followers.
LAST_ROUNDS = 20
SCRIPT = Script("return ARGV[1]")


def report(kind: str, text: object = "") -> None:
    """One write, since GLIDE's threads log to the same file. A wrong outcome ends the program."""
    sys.stdout.write(" ".join([kind, *str(text).split()]) + "\n")
    sys.stdout.flush()
    if kind == "wrong":
        sys.exit()


class Scan:
    """A cluster scan of the keys that exist throughout. After an error it goes on with the same cursor."""

    def __init__(self, client: GlideClusterClient) -> None:
        self.client, self.cursor = client, ClusterScanCursor()
        self.keys: set[bytes] = set()

    def advance(self, key_count: float) -> "Scan":
        deadline = time.monotonic() + SCAN_TIMEOUT_S
        while len(self.keys) < key_count and not self.cursor.is_finished():
            try:
                self.cursor, page = self.client.scan(self.cursor, match="first:*", count=PAGE_KEYS)
                self.keys.update(page)
            except GlideError as error:
                report("error", f"scan: {error}")
                if time.monotonic() > deadline:
                    report("wrong", f"a scan does not get past this: {error}")
                time.sleep(PAUSE_S)
        return self

    def finish(self, name: str, key_count: int) -> None:
        found = len(self.advance(float("inf")).keys)
        report("scan" if found == key_count else "wrong", f"{name} has given {found} of {key_count} keys")


def call_all(client: GlideClusterClient, error_kind: str) -> None:
    calls: dict[str, Callable[[], bool]] = {
        "invoke_script": lambda: client.invoke_script(SCRIPT, args=["echo"]) == b"echo",
        "fcall": lambda: client.fcall("one") == 1,
        "function_list": lambda: [it[b"library_name"] for it in client.function_list()] == [b"first"],
    }
    for name, is_right in calls.items():
        try:
            report("call" if is_right() else "wrong", f"the reply to {name}")
        except GlideError as error:
            report(error_kind, f"{name}: {error}")


def main(key_count: int, ports: list[str]) -> None:
    client = connect(ports)
    held = [Scan(client).advance(key_count * (part + 0.5) / HELD_SCANS) for part in range(HELD_SCANS)]
    report("ready")
    while not select.select([sys.stdin], [], [], PAUSE_S)[0]:
        Scan(client).finish("a scan", key_count)
        call_all(client, "error")
    for scan in held:
        scan.finish("a scan that began before the step", key_count)
    # All servers run again. A new client has no connection that a kill has broken, so no error is excused.
    client = connect(ports)
    for _ in range(LAST_ROUNDS):
        call_all(client, "wrong")


main(int(sys.argv[1]), sys.argv[2:])
