"""What happens to the file of an audit log: a full disk, a long transaction, a stall, logrotate, the end of the process, and a wrong path."""

import json
import os
import re
import socket
import stat
import subprocess
from collections import Counter
from pathlib import Path

from lib.access.audited import WITH_WRITES, Audited, expect_no_gap, having, read_records
from lib.access.rotation import repeating
from lib.access.servers import start_server
from lib.cases import Setup
from lib.checks import expect, expect_in, require
from lib.commands import attempt, run
from lib.monitoring.deployments import get, http_options, url
from lib.namespaces import mount_disks
from lib.ports import free_port
from lib.servers import Server
from lib.waiting import POLL_S, wait_for

# Once the other file is removed, the disk has room for the server's buffer of 16 MB.
DISK_MB, OTHER_FILE_MB = 24, 23
# Their records are larger than that buffer.
BATCHES, BATCH, LONG_KEY = 50, 500, "k" * 900
COMMANDS = 1_000_000
# The buffer of 16 MB, the lines that the writer has taken from it, and what the allocator keeps of both.
ADDED_MB_MAX = 64
KILLS = 20


def wait_for_status(audited: Audited, status: str) -> None:
    """Also in the series on which the alert rests."""
    wait_for(f"audit_status is {status}", lambda: audited.server.info("audit_status") == status, pause=POLL_S)
    series = f"seawall_audit_status {int(status == 'ok')}"
    wait_for(f"the metrics have {series}", lambda: series in get(url(audited.server, "/metrics")).splitlines(), pause=POLL_S)


def overflow(audited: Audited) -> None:
    for _ in range(BATCHES):
        audited.write(BATCH, LONG_KEY)
    wait_for_status(audited, "err")
    require(audited.server.number("audit_dropped"), "no record was dropped")
    audited.server.call("FLUSHALL")
    wait_for("the file ends with a whole line", lambda: audited.path.read_bytes().endswith(b"}\n"), pause=POLL_S)


def check_counts(audited: Audited) -> str:
    records = audited.records()
    written, dropped = len(having(records, command="set")), sum(it["count"] for it in having(records, event="dropped"))
    expect("written and dropped records", written + dropped, BATCHES * BATCH)
    expect("audit_dropped", audited.server.number("audit_dropped"), dropped)
    expect("the records of FLUSHALL", len(having(records, command="flushall")), 1)
    expect_no_gap(records)
    return f"no request has failed; {written} records are written, {dropped} counted as dropped, and FLUSHALL is kept"


def full_disk(setup: Setup) -> str:
    mount_disks(setup.stack, [setup.home / "audit"], DISK_MB)
    (other := setup.home / "audit/other-file").write_bytes(bytes(OTHER_FILE_MB << 20))
    audited = Audited(setup, *WITH_WRITES, *http_options())
    overflow(audited)
    other.unlink()
    wait_for_status(audited, "ok")
    return check_counts(audited)


def peak_of_transaction(server: Server) -> int:
    """Runs the transaction, and returns the most memory that the process has had, in MB."""
    server.call("MULTI")
    assert server.connection
    for _ in range(COMMANDS // 10_000):
        server.connection.pipeline([["SET", "key", "value"]] * 10_000)
    server.call("FLUSHALL")
    expect("the number of replies", len(server.call("EXEC")), COMMANDS + 1)
    (kilobytes,) = re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{server.number('process_id')}/status").read_text())
    return int(kilobytes) >> 10


def long_transaction(setup: Setup) -> str:
    without = peak_of_transaction(start_server(setup, "unaudited"))
    audited = Audited(setup, *WITH_WRITES)
    added = peak_of_transaction(audited.server) - without
    audited.server.kill()
    with audited.path.open("rb") as file:
        commands = Counter((it := json.loads(line)).get("command", it["event"]) for line in file)
    expect("the records after a kill", dict(commands), {"start": 1, "set": COMMANDS, "flushall": 1})
    require(added <= ADDED_MB_MAX, f"the audit log has added {added} MB to the peak of {without} MB")
    return f"{audited.path.stat().st_size >> 20} MB of records, none dropped; they add {added} MB to the peak of {without} MB"


def stall(setup: Setup) -> str:
    """The file is a pipe that is read only after the buffer has overflowed."""
    (setup.home / "audit").mkdir()
    os.mkfifo(setup.home / "audit/audit.jsonl")
    audited = Audited(setup, *WITH_WRITES, *http_options())
    for _ in range(BATCHES):
        audited.write(BATCH, LONG_KEY)
    audited.server.call("FLUSHALL")
    wait_for_status(audited, "err")
    require(audited.server.number("audit_dropped"), "no record was dropped")
    pipe, audited.path = audited.path, setup.home / "read.jsonl"
    with audited.path.open("wb") as copy:
        reader = setup.stack.enter_context(subprocess.Popen(["cat", pipe], stdout=copy))
    setup.stack.callback(reader.kill)
    wait_for_status(audited, "ok")
    return check_counts(audited)


def socket_as_output(setup: Setup) -> str:
    """As under systemd."""
    ours, theirs = socket.socketpair()
    ours.settimeout(60)
    words = [setup.ours, "--bind", "127.0.0.1", "--port", str(free_port()), "--save", "", "--logfile", "log", "--audit-log", "/dev/stdout"]
    with ours, theirs, ours.makefile("rb") as lines, subprocess.Popen(words, stdout=theirs.fileno(), cwd=setup.home) as server:
        try:
            expect("the first event", json.loads(lines.readline())["event"], "start")
        finally:
            server.terminate()
        expect("the last event", json.loads(lines.readline())["event"], "stop")
    expect("the status", server.returncode, 0)
    return "/dev/stdout gets the records if it is a socket"


def kill_after_reply(setup: Setup) -> str:
    audited = Audited(setup)
    for _ in range(KILLS):
        audited.server.call("FLUSHALL")
        audited.server.kill()
        audited.server.start()
    records = audited.records()
    expect("the records of FLUSHALL", len(having(records, command="flushall")), KILLS)
    expect("the last stops", [it["previous_stop"] for it in having(records, event="start")], ["unknown"] + ["unclean"] * KILLS)
    return f"each of {KILLS} answered FLUSHALLs has its record, and each kill is marked"


def logrotate(setup: Setup, path: Path, *more: str) -> None:
    """With the directives of the manual, but as this user, and without compression."""
    (block,) = re.findall(r"audit\.jsonl \{\n(.*?)\}", setup.manual.read_text(), re.DOTALL)
    (config := setup.home / "logrotate.conf").write_text("\n".join([f"{path} {{", block.replace("seawall", "root"), "nocompress", *more, "}\n"]))
    config.chmod(0o644)
    run("logrotate", "--force", "--state", setup.home / "logrotate.state", config)


def rename(setup: Setup) -> str:
    audited, rotations = Audited(setup, *WITH_WRITES), [(), ("create",), ()]
    audited.records()
    with repeating(lambda: audited.write(20)):
        for more in rotations:
            logrotate(setup, audited.path, *more)
            wait_for("the new file has records", lambda: read_records(audited.path), pause=POLL_S)
    audited.records()
    records = read_records(*(files := sorted(audited.path.parent.iterdir(), reverse=True)))
    expect_no_gap(records)
    expect_in("the statistics of SET", audited.server.info("cmdstat_set"), f"calls={len(having(records, command='set'))},usec")
    expect("the modes of the files", [stat.filemode(it.stat().st_mode) for it in files], ["-rw-------"] * (len(rotations) + 1))
    return f"{len(records)} records in {len(files)} files of mode 0600, without a gap"


def copytruncate(setup: Setup) -> str:
    """No client writes meanwhile, since logrotate itself would lose what comes between its two steps."""
    audited = Audited(setup, *WITH_WRITES)
    audited.write(100)
    before = audited.records()
    logrotate(setup, audited.path, "copytruncate")
    audited.write(10)
    expect_no_gap(before + audited.records())
    return "the file continues at its start"


def kill(setup: Setup) -> str:
    audited = Audited(setup, *WITH_WRITES)
    before = audited.records()
    audited.write(5000)
    audited.server.kill()
    # A kill seldom hits a write, so the line that it would cut is added here.
    with audited.path.open("ab") as file:
        file.write(b'{"seq":')
    whole, size = read_records(audited.path), audited.path.stat().st_size
    audited.server.start()
    audited.server.shut_down()
    appended = audited.path.read_bytes()[size:]
    expect("what follows the cut line", appended[:1], b"\n")
    expect("the records from before the kill", whole[: len(before)], before)
    expect_no_gap(whole)
    require((first := json.loads(appended.split(b"\n")[1]))["seq"] == 1 and first["run_id"] != whole[0]["run_id"], f"the next run begins with {first}")
    return "the next run begins a new line, and counts from 1"


def shutdown(setup: Setup) -> str:
    audited = Audited(setup, *WITH_WRITES)
    audited.write(1000)
    audited.server.terminate()
    audited.server.start()
    audited.write(1000)
    audited.server.shut_down("NOSAVE")
    records = read_records(audited.path)
    expect("the records of SET", len(having(records, command="set")), 2000)
    require(having(records[-2:], event="admin", command="shutdown", result="started"), f"the last records are {records[-2:]}")
    runs = [it.get("previous_stop", "stop") for it in records if it["event"] in ("start", "stop")]
    expect("the starts and stops", runs, ["unknown", "stop", "clean", "stop"])
    return "SIGTERM and SHUTDOWN lose no record, and SHUTDOWN has its own"


def check_config(setup: Setup) -> str:
    start = [setup.ours, "--bind", "127.0.0.1", "--dir", setup.home]
    run(*start, "--audit-log", "audit.jsonl", "--check-config")
    expect("the files that the check leaves", list(setup.home.iterdir()), [])
    for wrong in [["--audit-log", "missing/audit.jsonl"], ["--audit-log", str(setup.home)], ["--audit-events", "logins"]]:
        for check in [["--check-config"], []]:
            done = attempt("timeout", 30, *start, *wrong, *check)
            expect(f"the status with {wrong + check}", done.returncode, 1)
            expect_in(f"the error for {wrong + check}", done.stdout + done.stderr, wrong[1])
    return "a missing directory, a directory as the file and an unknown event stop the check and the start"
