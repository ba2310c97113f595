"""The search for points and the check of open transcripts must be able to fail. The simulator is a fake."""

import contextlib
import io
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from lib.sweep import open_transcripts, points

# `rare` meets the point `vote: late` with seed 1005. `broken` fails.
SIMULATOR = """#!/bin/sh
echo "$*" >>"$0.calls"
echo "1 of the server's 3 points were met"
[ "$3" = --scenario=rare ] || echo '  NEVER MET: vote: cast'
[ "$3 $4" = '--scenario=rare --seeds=1005..1006' ] || echo '  NEVER MET: vote: late'
[ "$3" = --scenario=broken ] || echo 'problems  none'
"""
TRANSCRIPT = "topology servers 1\n# fails with: nil\nn0> GET a\n1\n"


class Checks(unittest.TestCase):
    def setUp(self):
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.output = self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.enterContext(mock.patch.object(points, "SEEDS_MAX", 10))

    def search(self, first_seed, *scenarios):
        simulator = self.home / "simulator"
        simulator.write_text(SIMULATOR)
        simulator.chmod(0o755)
        return points.main(str(simulator), first_seed, self.home / "hints.json", ["transcripts", *scenarios])

    def test_search_goes_on_until_a_rare_point_is_met(self):
        self.assertEqual(self.search(1000, "other", "rare"), 0)
        self.assertIn('"vote: late": "rare"', (self.home / "hints.json").read_text())

    def test_point_that_no_seed_meets_fails_although_it_has_a_hint(self):
        (self.home / "hints.json").write_text('{"vote: late": "rare"}')
        self.assertEqual(self.search(2000, "other", "rare"), 1)
        self.assertIn("NEVER MET: vote: late", self.output.getvalue())
        calls = (self.home / "simulator.calls").read_text()
        self.assertEqual((calls.count("=rare"), calls.count("=other")), (10, points.SEEDS_TO_KNOW))

    def test_failing_run_fails_although_all_points_are_met(self):
        self.assertEqual(self.search(1000, "broken", "rare"), 1)
        self.assertIn("3 of the server's 3 points", self.output.getvalue())

    def problem(self, status, line, reply, text=TRANSCRIPT):
        path = self.home / "limit.txt"
        path.write_text(text)
        return open_transcripts.problem_of(path, status, f"{path}:{line}: n0> GET a\n  expected: 1\n  got:      {reply}\n")

    def test_open_transcript_must_fail_at_its_line_with_its_reply(self):
        self.assertIsNone(self.problem(1, 3, "nil"))
        self.assertIn("Move it", self.problem(0, 3, "nil"))
        self.assertIn("another way", self.problem(1, 1, "nil"))
        self.assertIn("another way", self.problem(1, 3, "2"))
        self.assertIn("needs one line", self.problem(1, 3, "nil", "n0> GET a\n1\n"))
