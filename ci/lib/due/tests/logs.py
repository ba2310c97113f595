"""What is read from logs. The texts are shortened output of the real programs."""

import unittest

from lib.due import logs

FAILED_SEED = """durability-rdb seed 51300007: FAILED

After the crash at 3.653 s:\tlost, against the promise
  the key holds nothing

  trace     5f0e6f3c1b0c2a11 (9120 entries, 3.7 simulated seconds)
  replay    cargo run --profile sweep -p seawall-sim -- run --scenario durability-rdb --seed 51300007
  commit    2441bd490000

  promise   P3, check durable: A restart keeps the writes that the persistence mode promises to keep.
"""
INCONCLUSIVE = "swarm seed 9: INCONCLUSIVE\n\ntoo few writes\n\n  replay    sim run --scenario swarm --seed 9\n"
PANIC = "thread 'a::b' (77) panicked at tests/server/a.rs:1:1:\n{}\n"


def found(log):
    return [(it.replay.split()[-1], it.check, it.message) for it in logs.failing_seeds(log, "commit")]


class Logs(unittest.TestCase):
    def test_each_run_that_has_not_passed_is_found(self):
        invariant = FAILED_SEED.replace("P3, check durable", "Invariant, check same-data")
        message = "After the crash at 3.653 s: lost, against the promise"
        self.assertEqual(
            found(f"=== fresh-1\n{INCONCLUSIVE}\n{FAILED_SEED}group: 40 passed, 0 failed\n{invariant}"),
            [("9", "inconclusive", "too few writes"), ("51300007", "durable (P3)", message), ("51300007", "same-data", message)],
        )

    def test_run_with_an_injected_bug_is_no_finding(self):
        self.assertEqual(found(FAILED_SEED.replace("--seed 51300007", "--seed 1 --bug skipped-byte")), [])

    def test_extreme_request_is_found(self):
        log = "Seed 5, 531 commands\nHANG: SETRANGE a 1\n  no reply\n  again: ci/fuzz extremes --seed 5 --case 3\n"
        self.assertEqual(found(log), [("3", "hang", "no reply")])

    def test_losses_are_told_from_reports_without_one(self):
        for line in ["3 acknowledged writes are lost that should be there (P14)", "lost, and had to survive: SET a", "the promise  BROKEN"]:
            self.assertEqual(logs.lost_write(f"a\n{line}\nb"), line)
        for line in [
            "0 of 500 acknowledged writes are lost",
            "500 acknowledged writes, none lost",
            "lost           0 (0.0 %)",
            "append-cluster-control-bus: broken: 9 acknowledged writes are lost that should be there (P1)",
        ]:
            self.assertIsNone(logs.lost_write(line))

    def test_one_wrong_result_among_timeouts_is_no_matter_of_timing(self):
        late, wrong = PANIC.format("not within 60s: the replica follows"), PANIC.format("assertion `left == right` failed")
        self.assertTrue(logs.is_timing(late + late, has_timed_out=False))
        self.assertFalse(logs.is_timing(late + wrong, has_timed_out=False))
        self.assertFalse(logs.is_timing(wrong, has_timed_out=True))
        self.assertFalse(logs.is_timing("test client_times_out ... ok\n  unknown  3 timeout\n", has_timed_out=False))

    def test_message_is_the_first_failure_or_else_the_last_line(self):
        summary = "\n=== Summary (3 s)\n   3 s  a  FAILED\nFailed at: a\n"
        self.assertEqual(logs.first_failure(f"test a::b ... FAILED\n{PANIC.format('no')}{summary}"), "a::b: no")
        self.assertEqual(logs.first_failure(f"one ok\ntwo FAIL: no\nthree ok\n{summary}"), "two FAIL: no")
        self.assertEqual(logs.first_failure(f"=== a\na name is gone\n{summary}"), "a name is gone")
        self.assertEqual(logs.first_failure(f"{PANIC.format('injected')}not found: a-bug\n{summary}"), "not found: a-bug")
