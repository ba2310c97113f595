"""`due` and `status` as programs, in a scratch repository whose ci/test has fake steps. Then the real steps."""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from datetime import UTC, datetime, timedelta
from pathlib import Path

from lib.due import inputs
from lib.due.history import Changes, select
from lib.due.policy import State, due_of
from lib.due.steps import STEP_MAX_S, steps_of
from lib.due.tables import PASS, TIME_FORMAT, Problem, Row, Tables
from lib.due.tests.logs import FAILED_SEED
from lib.programs import ROOT
from lib.sweep.schedule import SEEDS_MAX
from lib.waiting import wait_for

FAKE = """#!/usr/bin/env bash
case $1 in
--plan) if [ $# -eq 1 ]; then cat plan; else for name in "${@:2}"; do grep "^$name " plan || exit 2; done; fi ;;
--prepare) [ ! -e "unfit-${2:-all}" ] ;;
*) echo "$1" >>"$NOTES/ran"; . "./$1.step" ;;
esac
"""
FAILS_ONCE = '[ -e "$NOTES/once" ] || {{ touch "$NOTES/once"; {}; exit 1; }}'
# One process leaves the session, as a server may.
HANGS = 'setsid sleep 600 & echo $! $$ >"$NOTES/new"; mv "$NOTES/new" "$NOTES/pids"; sleep 600'
TIMEOUT = "echo 'Failed: waited 30 s for this: a primary'"
# A fake step is by subject, with the input NAME.input, unless it has one of these entries.
ENTRIES = {
    "core": 'kind = "core", inputs = ["core.input"]',
    "hunt": 'kind = "hunt", inputs = ["hunt.input"]',
    "bugs": 'kind = "in turn", inputs = ["invariants"], one-part = ["@server"]',
}


def days_ago(days):
    return datetime.now(UTC) - timedelta(days=days)


def row(step, commit, days=0, result=PASS, seconds=1):
    return [step, commit, result, str(seconds), "-", days_ago(days).strftime(TIME_FORMAT)]


def inputs_table(steps):
    names = {step.partition("-")[0] for step in steps}
    entries = {name: ENTRIES.get(name, f'kind = "by subject", inputs = ["{name}.input"]') for name in names}
    return '[sets]\nserver = ["src"]\n[steps]\n' + "".join(f"{name} = {{ {entry} }}\n" for name, entry in entries.items())


class Scratch(unittest.TestCase):
    def setUp(self):
        self.notes = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root = self.notes / "checkout"
        (self.root / "ci").mkdir(parents=True)
        self.variables = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
        self.variables |= {"NOTES": str(self.notes), "XDG_CACHE_HOME": str(self.notes), "PYTHONPATH": str(ROOT / "ci")}
        self.tables = Tables(self.root)
        self.tables.status_file.write_text("header\nnext unused seed\t1000\n")
        self.tables.findings_file.write_text("header\n")
        self.tables.points_file.write_text("header\n")
        (self.root / "ci/test").write_text(FAKE)
        (self.root / "ci/test").chmod(0o755)
        self.git("init")

    def git(self, *words):
        own = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"]
        return subprocess.run(["git", *own, *words], cwd=self.root, env=self.variables, capture_output=True, text=True, check=True).stdout

    def commit(self, computing=None, servers=None, files=None):
        """Computing steps get ten seeds each."""
        kinds = {"computing 10": computing or {}, "servers 0": servers or {}}
        plan = "".join(f"{name} {kind}\n" for kind, steps in kinds.items() for name in steps)
        bodies = {f"{name}.step": body for steps in kinds.values() for name, body in steps.items()}
        tier = {"plan": plan, inputs.TABLE: inputs_table([*(computing or {}), *(servers or {})])} if plan else {}
        for name, text in {**tier, **bodies, **(files or {})}.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)
        self.git("add", ".")
        self.git("commit", "--no-verify", "-m", "steps")
        return self.git("rev-parse", "--short=8", "HEAD").strip()

    def start(self, *words, module="run"):
        command = [sys.executable, "-m", f"lib.due.{module}", *words]
        process = subprocess.Popen(command, cwd=self.root, env=self.variables, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.addCleanup(self.enterContext(process).kill)
        return process

    def finish(self, process, status):
        output = process.communicate(timeout=120)[0]
        self.assertEqual(process.returncode, status, output)
        return output

    def due(self, *words, status=0):
        return self.finish(self.start(*words), status)

    def results(self):
        return {name: row.result for name, row in self.tables.status().rows.items()}

    def ran(self):
        (self.notes / "ran").touch()
        names = (self.notes / "ran").read_text().split()
        (self.notes / "ran").unlink()
        return names

    def hanging(self):
        wait_for("the step runs", (self.notes / "pids").exists)
        pids = (self.notes / "pids").read_text().split()
        (self.notes / "pids").unlink()
        return [Path("/proc", pid) for pid in pids]

    def write_rows(self, *rows):
        lines = ["header", *("\t".join(row) for row in rows), "next unused seed\t1000"]
        self.tables.status_file.write_text("\n".join(lines))


class Due(Scratch):
    def test_failure_stops_no_other_step(self):
        commit = self.commit({"a": "echo broken link; exit 1", "b": "true", "c": "true"}, {"d": "true"}, {"unfit-b": ""})
        output = self.due(status=1)
        self.assertEqual(self.results(), {"a": "fail", "b": "cannot run", "c": "pass", "d": "pass"})
        [found] = self.tables.findings()
        self.assertEqual((found.commit, found.replay, found.message), (commit, "SEAWALL_SEED=1000 ci/test a", "broken link"))
        self.assertEqual(Path(output.split("; see ")[1].split()[0]).read_text(), "broken link\n")

    def test_both_kinds_run_at_once(self):
        meet = 'touch "$NOTES/{}"; until [ -e "$NOTES/{}" ]; do sleep 0.01; done'
        self.commit({"a": meet.format("a", "b")}, {"b": meet.format("b", "a")})
        self.due("--timeout", "1")

    def test_jobs_run_at_once_and_each_step_once(self):
        meet = 'touch "$NOTES/{}"; until [ -e "$NOTES/{}" ]; do sleep 0.01; done'
        self.commit(servers={"a": meet.format("a", "c"), "b": "true", "c": meet.format("c", "a")})
        self.due("--jobs", "2", "--timeout", "1")
        self.assertEqual(sorted(self.ran()), ["a", "b", "c"])

    def test_steps_see_head_and_unchanged_files_keep_their_times(self):
        self.commit({"a": "grep -q committed file && mkdir -p target && stat -c %y plan >>target/times"}, files={"file": "committed"})
        self.due()
        self.commit(files={"other": ""})
        (self.root / "file").write_text("edited")
        self.due("a")
        first, second = (self.notes / "seawall-due/tree/target/times").read_text().splitlines()
        self.assertEqual(first, second)

    def test_step_with_servers_is_repeated_once_for_its_timing(self):
        self.commit({"computes": f"{TIMEOUT}; exit 1"}, {"once": FAILS_ONCE.format(TIMEOUT), "always": f"{TIMEOUT}; exit 1", "wrong": "exit 1"})
        self.due(status=1)
        self.assertEqual(self.results(), {"computes": "fail", "once": "flaky", "always": "fail", "wrong": "fail"})
        self.assertEqual(sorted(self.ran()), ["always", "always", "computes", "once", "once", "wrong"])
        self.assertEqual(sorted(it.check for it in self.tables.findings()), ["always", "computes", "wrong"])

    def test_step_that_hangs_is_stopped_and_repeated(self):
        self.commit(servers={"a": "sleep 600"})
        output = self.due("--timeout", "0.002", status=1)
        self.assertIn("is repeated", output)
        self.assertEqual([it.message for it in self.tables.findings()], ["it has timed out"])

    def test_lost_write_is_a_finding_although_a_second_attempt_would_pass(self):
        self.commit(servers={"a": FAILS_ONCE.format(f"{TIMEOUT}; echo '2 of 90 acknowledged writes are lost at n1'")})
        self.due(status=1)
        self.assertEqual((self.results(), [it.check for it in self.tables.findings()]), ({"a": "fail"}, ["lost write"]))

    def test_finding_outlasts_a_pass_and_seeds_are_not_used_twice(self):
        commit = self.commit({"a": 'echo "$SEAWALL_SEED" >>"$NOTES/seeds"; ! cat report | grep .'}, files={"report": FAILED_SEED})
        self.due(status=1)
        self.due(status=1)
        self.commit(files={"report": ""})
        self.due()
        self.assertEqual([(it.commit, it.check) for it in self.tables.findings()], [(commit, "durable (P3)")])
        self.assertEqual((self.notes / "seeds").read_text().split(), ["1000", "1010", "1020"])

    def test_interrupt_stops_all_and_loses_only_the_running_step(self):
        self.commit({"a": "true", "b": f"cat report; {HANGS}", "c": "true"}, files={"report": FAILED_SEED})
        for number, names, next_seed in [(signal.SIGINT, ["a", "b", "c"], 1020), (signal.SIGTERM, ["b", "c"], 1030)]:
            process = self.start(*names)
            processes = self.hanging()
            process.send_signal(number)
            self.finish(process, 130)
            self.assertEqual([it for it in processes if it.exists()], [])
            self.assertEqual((self.results(), self.tables.status().next_seed), ({"a": "pass"}, next_seed))
            self.assertEqual(len(self.tables.findings()), 1)

    def test_second_run_is_refused_and_a_killed_one_leaves_no_process(self):
        self.commit({"a": HANGS, "b": "true"})
        process = self.start("a")
        processes = self.hanging()
        self.assertIn("another `ci/test due` is running", self.due("b", status=2))
        process.kill()
        wait_for("its processes end", lambda: not any(it.exists() for it in processes))
        self.due("b")

    def test_failed_build_or_unknown_step_writes_no_row(self):
        self.commit({"a": "true"}, files={"unfit-all": ""})
        self.assertIn("the build has failed", self.due(status=2))
        self.assertIn("--plan b", self.due("b", status=2))
        self.assertEqual(self.results(), {})


class WhatIsDue(Scratch):
    def after(self, *files):
        """Changes these files, and returns the steps that `due` runs then."""
        self.commit(files=dict.fromkeys(files, self.git("rev-parse", "HEAD")))
        self.due()
        return self.ran()

    def test_red_comes_first_then_new_then_old_then_changed(self):
        commit = self.commit(dict.fromkeys(["changed", "young", "old", "older", "new", "red"], "true"))
        self.commit(files={"changed.input": ""})
        ages = {"changed": 6, "young": 6, "old": 7, "older": 8, "gone": 9}
        self.write_rows(row("red", commit, result="flaky"), *(row(name, commit, days) for name, days in ages.items()))
        self.assertIn("Nothing is due.", self.due())
        self.assertEqual(self.ran(), ["red", "new", "older", "old", "changed"])
        self.assertNotIn("gone", self.results())

    def test_change_makes_due_only_the_steps_that_name_it(self):
        self.commit(dict.fromkeys(["core", "hunt", "a"], "true"))
        self.due()
        self.ran()
        self.assertEqual(self.after("src-other", "a.input.other"), [])
        self.assertEqual(self.after("src/engine/file"), ["core", "hunt"])
        self.assertEqual(self.after("a.input/file"), ["a"])
        self.assertEqual(self.after("core.input"), ["core"])

    def test_nothing_is_built_if_nothing_is_due_but_a_named_step_runs(self):
        self.write_rows(row("a", self.commit({"a": "true"}, files={"unfit-all": ""})))
        self.assertIn("Nothing is due.", self.due())
        self.assertIn("the build has failed", self.due("a", status=2))

    def test_time_that_is_over_leaves_the_rest_due(self):
        self.commit(dict.fromkeys("abc", "true"))
        self.assertIn("Steps that are due: 2,", self.due("0"))

    def test_each_change_runs_the_next_part_and_an_invariant_all(self):
        parts = ["bugs-1", "bugs-2", "bugs-3"]
        commit = self.commit(dict.fromkeys(parts, "true"))
        self.write_rows(*(row(name, commit, days) for name, days in zip(parts, [2, 3, 1], strict=True)))
        self.assertEqual([self.after(file) for file in ["src/a", "other", "src/a"]], [["bugs-2"], [], ["bugs-1"]])
        self.assertEqual(sorted(self.after("invariants/a")), parts)

    def test_part_that_is_a_week_old_takes_the_turn(self):
        commit = self.commit({"bugs-1": "true", "bugs-2": "true"})
        self.write_rows(row("bugs-1", commit, 7), row("bugs-2", commit, 1))
        self.assertEqual(self.after("src/a"), ["bugs-1"])

    def test_hash_decides_if_git_lacks_the_commit(self):
        commit = self.commit({"a": "true", "b": "true"}, files={"a.input": "", "b.input": ""})
        self.due()
        self.ran()
        self.tables.status_file.write_text(self.tables.status_file.read_text().replace(commit, "1234abcd"))
        self.assertEqual(self.after("b.input"), ["b"])

    def test_point_is_a_finding_once_every_part_has_missed_it_for_a_week(self):
        meets = 'printf "aof: met\\tswarm\\t$(date -u +%F)\\n" >>"$SEAWALL_POINTS"'
        commit = self.commit({"hunt-1": "true", "hunt-2": meets})
        self.write_rows(row("hunt-1", commit, 9), row("hunt-2", commit, 8))
        ages = {"aof: met": 9, "aof: missed": 9, "aof: recent": 5}
        self.tables.points_file.write_text("header\n" + "".join(f"{name}\tswarm\t{days_ago(days).date()}\n" for name, days in ages.items()))
        self.due("0")
        self.assertEqual(self.tables.findings(), [])
        self.due(status=1)
        self.assertEqual([(it.check, it.message.partition(": ")[2]) for it in self.tables.findings()], [("unmet point", "aof: missed")])


class Status(Scratch):
    def test_it_says_why_each_step_is_due_and_adds_up_their_seconds(self):
        commit = self.commit(dict.fromkeys(["core", "a", "b", "c"], "true"))
        self.commit(files={"src/one": "", "src/two": ""})
        self.write_rows(row("core", commit, seconds=100), row("a", commit, 9, seconds=20), row("b", commit, result="fail", seconds=3), row("c", commit))
        output = self.finish(self.start(module="status"), 0)
        self.assertRegex(output, rf"b .* 'fail'\n  a .* 9 days ago\n  core .* src/one and 1 more changed since {commit}\nRed")
        self.assertIn("Steps that are due: 3, with 123 s", output)

    def test_step_without_inputs_fails_it(self):
        self.commit({"a": "true"}, files={inputs.TABLE: inputs_table(["b"])})
        self.assertIn("no inputs of the step a", self.finish(self.start(module="status"), 1))
        (self.root / inputs.TABLE).write_text(inputs_table(["a"]).replace('"a.input"', ""))
        self.assertRaisesRegex(Problem, "a needs inputs", inputs.read, self.root)

    def test_nothing_red_or_old_fails_it_even_without_git(self):
        self.commit(dict.fromkeys("abcd", "true"))
        shutil.rmtree(self.root / ".git")
        self.write_rows(
            ["a", "1234abcd", "flaky", "5", "-", "2999-01-01T00:00:00+0000"],
            ["b", "1234abcd", "pass", "601", "-", "2001-01-01T00:00:00+0000"],
        )
        self.tables.findings_file.write_text("header\n1234abcd\trun 7\tlease\ttwo nodes write\n")
        output = self.finish(self.start(module="status"), 0)
        for part in ["a: flaky at 1234abcd", "lease: two nodes write", "it has never run", "days ago", "Too long: b (601 s)"]:
            self.assertIn(part, output)

    def test_damaged_table_fails_it(self):
        self.commit({"a": "true"})
        self.write_rows(["<<<<<<< HEAD"])
        self.assertIn("status.tsv is damaged", self.finish(self.start(module="status"), 1))


class RealInputs(unittest.TestCase):
    # The steps that any edit of the engine makes due, beside one part of `bugs`.
    AFTER_ANY_EDIT = """access clients clusters endurance faults-quick flex-clients flex-transcripts group harnesses-crates harnesses-serve hunt
        interface interop kills-orderly kills-replicated kills-single manual monitoring pairs properties-crates properties-engine proxy-counts
        rustdoc sandbox sanitize-server search-cache search-programs search-suites secured servers shrunk threads-kills threads-transcripts"""

    @classmethod
    def setUpClass(cls):
        cls.table, cls.steps, cls.rows = inputs.read(ROOT), steps_of(ROOT), Tables(ROOT).status().rows

    def due_after(self, file):
        """What is due if all has just passed, with the recorded seconds, and then this file changes. The longest part has its turn."""
        now, states = datetime.now(UTC), []
        for step in self.steps:
            entry, seconds = inputs.of_step(self.table, step.name), self.rows[step.name].seconds if step.name in self.rows else STEP_MAX_S
            changes = Changes(*(list(select({file: ""}, paths)) for paths in (entry.paths, entry.turn_paths)))
            states.append(State(step, entry, Row(step.name, "0", PASS, seconds, "-", now - timedelta(seconds=seconds)), changes))
        return [it.state for it in due_of(states, now)]

    def test_edit_of_the_engine_makes_the_core_due(self):
        names = [it.inputs.name for it in self.due_after("src/engine/request/execute.rs")]
        self.assertEqual((set(names), names.count("bugs")), ({*self.AFTER_ANY_EDIT.split(), "bugs"}, 1))

    def test_no_edit_of_the_engine_costs_more_than_three_hours(self):
        named = {path for entry in self.table.values() for path in entry.all_paths if path.startswith("src/engine")}
        for path in [*named, "src/engine/lib.rs"]:
            seconds = {it.step.name: it.seconds for it in self.due_after(path)}
            self.assertLessEqual(sum(seconds.values()), 3 * 3600, f"after an edit in {path}: {seconds}")

    def test_each_step_has_an_entry_and_each_entry_a_step(self):
        names = {inputs.of_step(self.table, step.name).name for step in [*self.steps, *steps_of(ROOT, ["simulation"])]}
        self.assertEqual(names, set(self.table))

    def test_each_input_exists(self):
        self.assertEqual({path for entry in self.table.values() for path in entry.all_paths if not (ROOT / path).exists()}, set())

    def test_inputs_have_the_function_of_the_step_and_the_scripts_that_it_starts(self):
        files = {str(path.relative_to(ROOT)): path.read_text() for path in (ROOT / "ci/lib/steps").glob("*.sh")}
        bodies = {name: (file, body) for file, text in files.items() for name, body in re.findall(r"^step_(\S+)\(\) {$(.*?)^}", text, re.MULTILINE | re.DOTALL)}
        for name, entry in self.table.items():
            file, body = bodies[name]
            modules = [f"ci/lib/{module}" for module in re.findall(r"-m lib\.(\w+)", body)]
            scripts = dict.fromkeys([file, *modules, *re.findall(r"\bci/[\w/-]+", body)], "")
            self.assertEqual(select(scripts, entry.paths), scripts, name)

    def test_each_folder_with_unsafe_code_is_the_subject_of_a_sanitizer(self):
        paths = dict.fromkeys(subprocess.check_output([ROOT / "ci/sanitize", "--inputs"], text=True).split(), "")
        self.assertEqual(select(paths, [path for name, it in self.table.items() if name.startswith("sanitize") for path in it.paths if path != "src"]), paths)

    def test_hunt_gets_all_seeds_that_it_may_use(self):
        self.assertEqual({step.seeds for step in self.steps if step.name.startswith("hunt")}, {SEEDS_MAX})


class RealSteps(unittest.TestCase):
    def test_jobs_of_the_workflow_have_each_step_once(self):
        plan, jobs = (subprocess.check_output([ROOT / "ci/test", word], text=True) for word in ["--plan", "--jobs"])
        names = [line.split()[0] for line in plan.splitlines()]
        self.assertEqual(" ".join(json.loads(jobs)).split(), list(dict.fromkeys(names)))
        self.assertIn("sanitize-server servers 0", plan)
        self.assertIn("flex-lanes computing 0", plan)
        self.assertIn("hunt-1", names)
        self.assertNotIn("fresh-1", names)

    def test_parts_have_each_line_once(self):
        script = "source ci/common; for part in 1 2 3; do seq 7 | part_of $part/3; done; ! seq 2 | part_of 3/3"
        ended = subprocess.run(["bash", "-c", script], cwd=ROOT, capture_output=True, text=True, check=True)
        self.assertEqual(sorted(ended.stdout.split()), list("1234567"))
