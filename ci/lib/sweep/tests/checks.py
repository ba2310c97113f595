"""The hunt, the search for points and the check of open transcripts must be able to fail. The simulator is a fake."""

import contextlib
import io
import tempfile
import unittest
from datetime import date
from pathlib import Path
from unittest import mock

from lib.due import logs
from lib.due.points import Met
from lib.due.tests.logs import FAILED_SEED
from lib.sweep import open_transcripts, points
from lib.sweep.hunt import Hunt
from lib.sweep.schedule import SEEDS_MAX, Progress, Repeat, Turn
from lib.sweep.turns import Outcome, Simulator

# `rare` meets the point `vote: late` with seed 1005. `broken` fails.
SIMULATOR = """#!/bin/sh
echo "$*" >>"$0.calls"
echo "1 of the server's 3 points were met"
[ "$3" = --scenario=rare ] || echo '  NEVER MET: vote: cast'
[ "$3 $4" = '--scenario=rare --seeds=1005..1006' ] || echo '  NEVER MET: vote: late'
[ "$3" = --scenario=broken ] || echo 'problems  none'
"""
TRANSCRIPT = "topology servers 1\n# fails with: nil\nn0> GET a\n1\n"
# `drifts` has another trace in each run, `crashes` is killed, and `wrong` breaks a promise.
HUNTED_SIMULATOR = f"""#!/bin/sh
case $* in
*crashes*) kill -KILL $$ ;;
*drifts*--check-determinism*) echo 'seawall-sim: seed 7 is not deterministic: trace 1, then 2' >&2; exit 2 ;;
*wrong*) echo '{FAILED_SEED}'; [ "$1" = sweep ] || exit 1; problems=durable ;;
run*drifts*) echo "  trace     $$"; exit ;;
run*) echo '  trace     1'; exit ;;
esac
echo "1 of the server's 2 points were met"
echo '  met in only 1 of the runs: vote: cast'
echo '  NEVER MET: vote: late'
echo "problems  ${{problems:-none}}"
exit 1
"""
TODAY, LONG_AGO = date(2030, 1, 20), date(2030, 1, 15)


class TimedSimulator:
    """A run takes the scenario's cost on a clock of its own. A scenario meets only the point `NAME: point`."""

    jobs = 1

    def __init__(self, costs):
        self.costs, self.now, self.turns = costs, 0, []

    def play(self, turn):
        self.turns.append(turn)
        self.now += self.costs[turn.scenario] * len(turn.seeds)
        names = frozenset(f"{name}: point" for name in [*self.costs, "rare"])
        return Outcome("a report" if turn.scenario == "wrong" else "", names - {f"{turn.scenario}: point"}, names)

    def seeds(self, scenario):
        return [seed for turn in self.turns if turn.scenario == scenario for seed in turn.seeds]


class HuntSchedule(unittest.TestCase):
    def hunt(self, seconds, costs, table=None):
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        simulator = TimedSimulator(costs)
        hunt = Hunt(simulator, 1000, list(map(Progress, costs)), table or {}, TODAY, lambda: simulator.now)
        hunt.run(seconds)
        return simulator, hunt.table

    def test_each_scenario_runs_although_there_is_no_time(self):
        simulator, _ = self.hunt(0, {"costly": 100, "cheap": 1, "transcripts": 1})
        self.assertEqual([(it.scenario, len(it.seeds)) for it in simulator.turns], [("costly", 1), ("cheap", 1), ("transcripts", 1)])

    def test_scenarios_share_the_time_until_it_is_over(self):
        simulator, _ = self.hunt(400, {"costly": 10, "cheap": 0.1})
        self.assertAlmostEqual(simulator.now, 400, delta=10)
        self.assertAlmostEqual(len(simulator.seeds("costly")), 20, delta=1)

    def test_all_transcripts_are_played_before_the_time_is_shared(self):
        simulator, _ = self.hunt(101, {"cheap": 1, "transcripts": 5})
        self.assertEqual(len(simulator.seeds("transcripts")), points.TRANSCRIPT_SEEDS)

    def test_each_reserved_seed_is_used_once_and_no_other(self):
        simulator, _ = self.hunt(1800, {"cheap": 0.001})
        self.assertEqual(simulator.seeds("cheap"), list(range(1000, 1000 + SEEDS_MAX)))

    def test_every_twentieth_seed_is_repeated_in_both_ways(self):
        simulator, _ = self.hunt(1800, {"cheap": 0.001})
        repeated = [it for it in simulator.turns if it.repeat is not Repeat.NO]
        self.assertEqual([seed for it in repeated for seed in it.seeds], simulator.seeds("cheap")[repeated[0].seeds[0] - 1000 :: 20])
        self.assertEqual({it.repeat for it in repeated[:2]}, {Repeat.IN_PROCESS, Repeat.IN_TWO_PROCESSES})

    def test_scenario_that_fails_leaves_its_time_to_the_others(self):
        simulator, _ = self.hunt(100, {"wrong": 1, "right": 1})
        self.assertEqual(simulator.seeds("wrong"), [1000])
        self.assertGreaterEqual(len(simulator.seeds("right")), 99)

    def test_scenario_that_once_met_a_missing_point_gets_more_time(self):
        simulator, _ = self.hunt(1000, {"a": 1, "b": 1}, {"rare: point": Met("b", LONG_AGO)})
        self.assertGreater(len(simulator.seeds("b")), 5 * len(simulator.seeds("a")))

    def test_points_add_up_and_follow_the_server(self):
        before = {"a: point": Met("b", LONG_AGO), "rare: point": Met("c", LONG_AGO), "deleted: point": Met("a", LONG_AGO)}
        _, table = self.hunt(0, {"a": 1, "b": 1}, before)
        self.assertEqual(table, {"a: point": Met("a", TODAY), "b: point": Met("b", TODAY), "rare: point": Met("c", LONG_AGO)})
        self.assertEqual(self.hunt(0, {"a": 1})[1]["rare: point"], Met("-", TODAY))


class HuntTurns(unittest.TestCase):
    def setUp(self):
        program = Path(self.enterContext(tempfile.TemporaryDirectory()), "simulator")
        program.write_text(HUNTED_SIMULATOR)
        program.chmod(0o755)
        self.simulator = Simulator(str(program), 1)

    def checks(self, scenario, repeat):
        """The checks of the findings that `ci/test due` makes of the turn."""
        return [it.check for it in logs.failing_seeds(self.simulator.play(Turn(scenario, range(7, 8), repeat)).failures, "commit")]

    def test_unmet_point_is_counted_and_is_no_failure(self):
        outcome = self.simulator.play(Turn("right", range(7, 8), Repeat.NO))
        self.assertEqual(outcome, Outcome("", {"vote: late"}, {"vote: cast", "vote: late"}))

    def test_each_failure_is_a_finding_in_each_kind_of_turn(self):
        for repeat in Repeat:
            with self.subTest(repeat):
                self.assertEqual(self.checks("right", repeat), [])
                self.assertEqual(self.checks("wrong", repeat), ["durable (P3)"])
                self.assertEqual(self.checks("crashes", repeat), ["aborted"])
                self.assertEqual(self.checks("drifts", repeat), [] if repeat is Repeat.NO else ["not deterministic"])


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
