"""`due` and `status` as programs, in a scratch repository whose ci/test has fake steps."""

import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from lib.due.tables import Tables
from lib.due.tests.logs import FAILED_SEED
from lib.programs import ROOT
from lib.waiting import wait_for

FAKE = """#!/usr/bin/env bash
case $1 in
--plan) if [ $# -eq 1 ]; then cat plan; else for name in "${@:2}"; do grep "^$name " plan || exit 2; done; fi ;;
--inputs) [ "$2" != model ] || echo core ;;
--prepare) [ ! -e "unfit-${2:-all}" ] ;;
*) echo "$1" >>"$NOTES/ran"; . "./$1.step" ;;
esac
"""
FAILS_ONCE = '[ -e "$NOTES/once" ] || {{ touch "$NOTES/once"; {}; exit 1; }}'
# One process leaves the session, as a server may.
HANGS = 'setsid sleep 600 & echo $! $$ >"$NOTES/new"; mv "$NOTES/new" "$NOTES/pids"; sleep 600'
TIMEOUT = "echo 'Failed: waited 30 s for this: a primary'"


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
        for name, text in {**({"plan": plan} if plan else {}), **bodies, **(files or {})}.items():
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

    def test_changed_inputs_come_first_and_then_the_oldest(self):
        self.commit(dict.fromkeys(["young", "old", "new", "model"], "true"), files={"core": "1"})
        self.write_rows(*([name, "0", "pass", "1", "-", f"{year}-01-01T00:00:00+0000"] for name, year in [("young", 2002), ("old", 2001), ("gone", 2000)]))
        self.due()
        self.assertEqual(self.ran(), ["model", "new", "old", "young"])
        self.assertNotIn("gone", self.results())

    def test_inputs_are_compared_with_the_last_pass(self):
        self.commit({"other": "true", "model": "grep -q good core"}, files={"core": "good"})
        self.due("model")
        self.commit(files={"unrelated": ""})
        self.due("0")
        self.commit(files={"core": "bad"})
        self.due("0", status=1)
        self.due("0", status=1)
        self.assertEqual(self.ran(), ["model", "other", "model", "model"])

    def test_steps_see_head_and_unchanged_files_keep_their_times(self):
        self.commit({"a": "grep -q committed file && mkdir -p target && stat -c %y plan >>target/times"}, files={"file": "committed"})
        self.due()
        self.commit(files={"other": ""})
        (self.root / "file").write_text("edited")
        self.due()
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


class Status(Scratch):
    def test_nothing_red_or_old_fails_it_even_without_git(self):
        self.commit(dict.fromkeys("abcd", "true"))
        shutil.rmtree(self.root / ".git")
        self.write_rows(
            ["a", "1234abcd", "flaky", "5", "-", "2999-01-01T00:00:00+0000"],
            ["b", "1234abcd", "pass", "601", "-", "2001-01-01T00:00:00+0000"],
        )
        self.tables.findings_file.write_text("header\n1234abcd\trun 7\tlease\ttwo nodes write\n")
        output = self.finish(self.start(module="status"), 0)
        for part in ["a: flaky at 1234abcd", "lease: two nodes write", "Without a row: c d\n", "Stale: b (", "Too long: b (601 s)"]:
            self.assertIn(part, output)

    def test_damaged_table_fails_it(self):
        self.commit({"a": "true"})
        self.write_rows(["<<<<<<< HEAD"])
        self.assertIn("status.tsv is damaged", self.finish(self.start(module="status"), 1))


class RealSteps(unittest.TestCase):
    def test_jobs_of_the_workflow_have_each_step_once(self):
        plan, jobs = (subprocess.check_output([ROOT / "ci/test", word], text=True) for word in ["--plan", "--jobs"])
        names = [line.split()[0] for line in plan.splitlines()]
        self.assertEqual(" ".join(json.loads(jobs)).split(), list(dict.fromkeys(names)))
        self.assertIn("sanitize-server servers 0", plan)
        self.assertIn("flex-lanes computing 0", plan)

    def test_parts_have_each_line_once(self):
        script = "source ci/common; for part in 1 2 3; do seq 7 | part_of $part/3; done; ! seq 2 | part_of 3/3"
        ended = subprocess.run(["bash", "-c", script], cwd=ROOT, capture_output=True, text=True, check=True)
        self.assertEqual(sorted(ended.stdout.split()), list("1234567"))
