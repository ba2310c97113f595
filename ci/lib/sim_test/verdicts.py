"""What the simulator says of programs with known faults, of right programs, and of further libraries."""

from concurrent.futures import ThreadPoolExecutor

from lib.sim_test.samples import bullmq, go_redis, python
from lib.sim_test.simulator import Finding, Report, Simulator, note

REPLAYS = 10
MIN_REPEATS = 9
MIN_RIGHT_RUNS = 50
RIGHT_WRITERS = ("idempotent", "counter", "equal_commands")


def findings(sim: Simulator) -> None:
    for name, program, check in faulty_programs(sim):
        report = expect_finding(sim, name, program, check)
        output = (report.folder / "output.txt").read_text()
        printed = [finding for finding in report.findings(check) if finding.replay in output]
        sim.expect(printed, f"replays of {check} in the output: {len(printed)}", report)
        for finding in printed:
            expect_repeats(sim, finding)


def like_redis(sim: Simulator) -> None:
    for name, program, check in faulty_programs(sim):
        expect_finding(sim, name, program, check, "--like-redis")


def faulty_programs(sim: Simulator) -> list[tuple[str, list[str], str]]:
    programs = {
        "lock": (python("lock", 1, 3), "second-holder"),
        "enqueue": (python("enqueue"), "duplicate"),
        "bullmq": (bullmq(), "lost"),
    }
    return [(name, *programs[name]) for name in sim.selected(programs)]


def expect_finding(sim: Simulator, name: str, program: list[str], check: str, *options: str) -> Report:
    report = sim.test(program, *options)
    cases = [finding.case for finding in report.findings(check)]
    is_found = report.status == 1 and cases and passes_without_fault(report)
    sim.expect(is_found, f"{name}: {check} in {len(cases)} of {report.runs} cases", report)
    print_findings(report)
    return report


def expect_repeats(sim: Simulator, finding: Finding) -> None:
    with ThreadPoolExecutor(sim.jobs) as pool:
        reports = list(pool.map(sim.run_line, [finding.replay] * REPLAYS))
    misses = [report for report in reports if not report.findings(finding.check)]
    repeats = REPLAYS - len(misses)
    text = f"the replay of {finding.case} repeats {finding.check} {repeats} times of {REPLAYS}"
    sim.expect(repeats >= MIN_REPEATS, text, (misses or reports)[0])


def right(sim: Simulator) -> None:
    programs = {"lock": python("lock", 3, 0.2)} | {name: python(name) for name in RIGHT_WRITERS}
    for name in sim.selected(programs):
        expect_pass(sim, f"{name}, group", sim.test(programs[name], "--topology", "group", "--runs", 4), MIN_RIGHT_RUNS)
        if name == "lock":
            expect_pass(sim, "lock held through a failover, group", sim.test(python("lock", 1, 3), "--topology", "group"))


def right_with_losses(sim: Simulator) -> None:
    """A lock is left out: where its key can be lost, a second holder is no false alarm."""
    for topology in sim.selected(("sentinel", "cluster")):
        for name in RIGHT_WRITERS:
            expect_pass(sim, f"{name}, {topology}", sim.test(python(name), "--topology", topology, "--max-lost", "any"))


def expect_pass(sim: Simulator, name: str, report: Report, min_runs: int = 1) -> None:
    passed = report.count("passed")
    suspected = sum(map(bool, report.figure("suspicions").values()))
    text = f"{name}: {passed} of {report.runs} runs pass, with suspicions in {suspected} of {len(report.scenarios)} cases"
    sim.expect(report.status == 0 and passed == report.runs >= min_runs, text, report)
    print_findings(report)


def libraries(sim: Simulator) -> None:
    programs = {"celery": lambda: python("celery_tasks"), "rq": lambda: python("rq_queue"), "go-redis": go_redis}
    for name in sim.selected(programs):
        report = sim.test(programs[name]())
        sim.expect(passes_without_fault(report), f"{name} passes without a fault", report)
        print_findings(report)


def passes_without_fault(report: Report) -> bool:
    return any(scenario["name"] == "no-fault" and scenario["passed"] for scenario in report.scenarios)


def print_findings(report: Report) -> None:
    for check in sorted({finding.check for finding in report.findings()}):
        note(f"{check}: {', '.join(finding.case for finding in report.findings(check))}")
    if cases := [scenario["name"] for scenario in report.scenarios if scenario["inconclusive"]]:
        note(f"inconclusive: {', '.join(cases)}")
