"""Compares verdicts with exported histories: by a program's own log, by porcupine-rs, and by a parser of EDN."""

import json
from collections import Counter
from pathlib import Path

from lib.commands import run
from lib.sim_test.samples import porcupine, python
from lib.sim_test.simulator import TOPOLOGIES, Json, Report, Simulator, note

SEED = 1
# The strings and lists of shared_keys.py.
SHARED_KEYS = {"latest:0", "latest:1", "events:0", "events:1", "events:2", "events:3"}


def truth(sim: Simulator) -> None:
    for topology in sim.selected(TOPOLOGIES):
        folder = sim.folder(f"truth-{topology}")
        # The counts are true at any speed.
        options = ("--seed", SEED, "--history", folder, "--max-lag", "any")
        report = sim.test(python("logged_writes", folder), "--topology", topology, *options)
        expect_true_counts(sim, topology, report, folder)


def expect_true_counts(sim: Simulator, topology: str, report: Report, folder: Path) -> None:
    reported = {case: (lost, report.figure("duplicate")[case]) for case, lost in report.figure("lost").items()}
    actual = {case: lost_and_duplicates(folder / f"{case}-{SEED}.jsonl") for case in reported}
    lost, duplicates = map(sum, zip(*actual.values(), strict=True))
    # Zeros on both sides would prove nothing. Only Raft loses no write.
    has_faults = duplicates and bool(lost) != (topology in ("group", "strong-cluster"))
    sim.expect(reported == actual and has_faults, f"{topology}: {lost} lost, {duplicates} duplicates in {report.runs} runs", report)
    for case, counts in reported.items():
        if counts != actual[case]:
            note(f"{case}: (lost, duplicates) is reported as {counts}, and is {actual[case]} in {folder}")


def lost_and_duplicates(history_file: Path) -> tuple[int, int]:
    acknowledged = set(history_file.with_suffix(".log").read_text().split())
    copies = Counter(value for values in final_reads(events_of(history_file.read_text())).values() for value in values or [])
    return len(acknowledged - set(copies)), copies.total() - len(copies)


def events_of(text: str) -> list[Json]:
    return [json.loads(line) for line in text.split("\n") if line]


def final_reads(events: list[Json]) -> Json:
    completed = (event for event in events if event["type"] == "ok" and event["f"] == "txn")
    return {key: value for event in completed for function, key, value in event["value"] if function == "r"}


def history(sim: Simulator) -> None:
    expect_accepted(sim)
    expect_rejected(sim)


def expect_accepted(sim: Simulator) -> None:
    report, files = export(sim, "--topology", "group")
    accepted = [file for file in files if is_linearizable_by_key(file) == dict.fromkeys(SHARED_KEYS, True)]
    sim.expect(len(accepted) == report.runs, f"porcupine-rs accepts {len(accepted)} of {report.runs} histories of a group", report)


def expect_rejected(sim: Simulator) -> None:
    report, files = export(sim, "--case", "no-fault", "--case", "replicas-behind")
    rejected = [file.stem for file in files if not all(is_linearizable_by_key(file).values())]
    with_losses = [f"{finding.case}-{SEED}" for finding in report.findings("lost")]
    holds = rejected == with_losses == [f"replicas-behind-{SEED}"]
    sim.expect(holds, f"with Sentinel it rejects {rejected}, and writes are lost in {with_losses}", report)


def export(sim: Simulator, *options: str) -> tuple[Report, list[Path]]:
    """Also checks that both forms of each history are equal."""
    folder = sim.folder("history")
    report = sim.test(python("shared_keys"), *options, "--seed", SEED, "--history", folder)
    files = sorted(folder.glob("*.jsonl"))
    equal = sum(events_of(run(*python("edn_to_json", file.with_suffix(".edn")))) == events_of(file.read_text()) for file in files)
    sim.expect(equal == report.runs, f"edn_format finds {equal} of {report.runs} histories equal to their JSON lines", report)
    return report, files


def is_linearizable_by_key(history_file: Path) -> dict[str, bool]:
    return dict(json.loads(run(porcupine(), history_file)))
