"""Reads the log of a step that has not passed. The patterns are the words of the simulator, the harnesses and the tests."""

import re

from lib.due.tables import Finding

MESSAGE_MAX = 200

SIMULATED_RUN = re.compile(r"^\S+ seed \d+: (FAILED|INCONCLUSIVE|NOT DETERMINISTIC|ABORTED)$", re.MULTILINE)
REPLAY = re.compile(r"^  replay +(.+)$", re.MULTILINE)
PROMISE = re.compile(r"^  promise +(?:(P\d+)|\w+), check ([\w-]+):", re.MULTILINE)
EXTREME_CASE = re.compile(r"^([A-Z][A-Z ]+): .*\n  (.*)\n(?:.*\n)*?  again: (ci/fuzz extremes .*)$", re.MULTILINE)
PANIC = re.compile(r"^thread '(.*)'.* panicked at .*\n(.*)$", re.MULTILINE)
MISSED_BUG = re.compile(r"^not found: .*$", re.MULTILINE)
FAILURE = re.compile(r"^.*(\b(FAIL|FAILED|BROKEN|INCONCLUSIVE|NEVER MET)\b|^error\b|^\S*(Error|Failed): ).*$", re.MULTILINE)
LOSS = re.compile(
    r"(?<!of )\b[1-9]\d* (of \d+ )?acknowledged writes (of \S+ )?are lost|acknowledged writes that (are|were) lost"
    r"|lost, and had to survive|a hole: lost is|\blost (writes|members of \S+):|differs from its record|\S has lost \d"
    r"|lacks (the|a) value that was acknowledged|what the backup lacks|\bBROKEN\b"
)
# A control must lose writes.
CONTROL = re.compile(r"-control-[\w-]+: broken")
TIMING = re.compile(
    r"\b(not|serve) within \d|the process does not end|waited \d+ s for this|TimeoutExpired|TimeoutError"
    r"|kind: (WouldBlock|TimedOut)|\bINCONCLUSIVE\b|: inconclusive\b|the harness itself was stopped"
)


def cell(text: str) -> str:
    return " ".join("".join(it if it.isprintable() else " " for it in text).split())


def finding(commit: str, replay: str, check: str, message: str) -> Finding:
    return Finding(commit, cell(replay), cell(check), cell(message)[:MESSAGE_MAX] or "no message")


def failing_seeds(log: str, commit: str) -> list[Finding]:
    """The runs of the simulator and the extreme requests that have failed. A run with an injected bug has to fail."""
    found = [finding(commit, replay, kind.lower(), text) for kind, text, replay in EXTREME_CASE.findall(log)]
    parts = SIMULATED_RUN.split(log)
    for verdict, report in zip(parts[1::2], parts[2::2], strict=True):
        if (replay := REPLAY.search(report)) and " --bug " not in replay[1]:
            found.append(finding(commit, replay[1], check_of(verdict, report), report.strip().partition("\n")[0]))
    return found


def check_of(verdict: str, report: str) -> str:
    if promise := PROMISE.search(report):
        return f"{promise[2]} ({promise[1]})" if promise[1] else promise[2]
    return verdict.lower()


def lost_write(log: str) -> str | None:
    """The first line that tells of a lost write, or of another broken promise."""
    return next((line for line in log.splitlines() if LOSS.search(line) and not CONTROL.search(line)), None)


def is_timing(log: str, *, has_timed_out: bool) -> bool:
    """Whether something was awaited in vain, and no test has failed for another reason."""
    return (has_timed_out or bool(TIMING.search(log))) and all(TIMING.search(message) for _, message in PANIC.findall(log))


def first_failure(log: str) -> str:
    # The other injected bugs of that step may panic, as they should.
    if missed := MISSED_BUG.search(log):
        return missed[0]
    if panic := PANIC.search(log):
        return f"{panic[1]}: {panic[2]}"
    output = log.partition("\n=== Summary")[0]
    if line := FAILURE.search(output):
        return line[0]
    return output.strip().rpartition("\n")[2]
