"""Plans must be repeatable and varied, and each rule must be able to fail. No server runs."""

import itertools
import typing
import unittest

from lib.endurance.caches import production_caches
from lib.endurance.comparison import with_allowance
from lib.endurance.draw import TRAITS, draw_plan, draw_round
from lib.endurance.meter import Interval, Meter
from lib.endurance.plan import EVENTS_END_S, Cache, Event
from lib.endurance.requests import CacheRequests, zipf_rank
from lib.endurance.rules import (
    ROUNDS_KEPT,
    RULES,
    Finding,
    Measure,
    Pair,
    Summary,
    Verdict,
    pair_up,
)
from lib.programs import ROOT

PLANS = [draw_plan(seed, 60) for seed in range(100)]
ROUNDS = [draw_round(plan, number) for plan in PLANS for number in (1, 2)]
WAIT = Measure("longest_wait_s")


def long_wait(number: int, wait_s: float = 5) -> Pair:
    return Pair(WAIT, number, wait_s, 0.01)


def verdict_of(*pairs: Pair, repeats: bool = True) -> Verdict:
    summary = Summary()
    summary.add(pairs)
    return Verdict(summary, repeats)


class Drawing(unittest.TestCase):
    def test_same_seed_gives_same_plan_and_rounds(self) -> None:
        for plan in PLANS[:20]:
            again = draw_plan(plan.seed, 60)
            self.assertEqual((again, draw_round(again, 2)), (plan, ROUNDS[2 * plan.seed + 1]))

    def test_each_pair_of_traits_appears_in_each_combination(self) -> None:
        for pair in itertools.combinations(TRAITS, 2):
            self.assertEqual(len({plan.traits.intersection(pair) for plan in PLANS}), 4, pair)

    def test_each_pair_of_events_meets_in_a_round(self) -> None:
        kinds = [set(map(type, events)) for events in ROUNDS]
        for pair in itertools.combinations(typing.get_args(Event), 2):
            self.assertTrue(any(it.issuperset(pair) for it in kinds), pair)

    def test_events_end_within_their_round(self) -> None:
        for event in itertools.chain(*ROUNDS):
            self.assertLess(event.start_s + getattr(event, "duration_s", 0) + getattr(event, "delay_s", 0), EVENTS_END_S)

    def test_cache_ttls_follow_the_length_of_the_run(self) -> None:
        seed = next(plan.seed for plan in PLANS if "cache" in plan.traits)
        minute, hour = (next(it for it in draw_plan(seed, s).loads if isinstance(it, Cache)) for s in (60, 3600))
        self.assertEqual(hour.ttls_ms[0][0], 60 * minute.ttls_ms[0][0])

    def test_each_production_cache_gives_repeatable_requests(self) -> None:
        self.assertEqual(len(production_caches()), 53)
        for shape in production_caches():
            load = Cache(0, shape.source, 1000, shape.key_bytes, 10, shape.zipf_alpha, 100, ((100, 1),), shape.operations)
            first, second = CacheRequests(load, 1), CacheRequests(load, 1)
            self.assertEqual(first.draw(20), second.draw(20))
            self.assertTrue(all(first.translate(operation, 0) for operation in first.operations))

    def test_skew_favours_low_ranks(self) -> None:
        self.assertEqual([zipf_rank(0.5, 1000, alpha) for alpha in (0, 1, 2)], [500, 30, 0])
        self.assertEqual([zipf_rank(uniform, 1000, 0.7) for uniform in (0, 1)], [0, 999])


class Judging(unittest.TestCase):
    def test_figure_must_exceed_both_margin_and_ratio(self) -> None:
        for name, rule in RULES.items():
            # The margin decides beside a figure of 0, and the ratio beside a large one.
            large = 100 * (rule.margin + 1)
            for theirs, bound in ((0, rule.margin), (large, large * rule.ratio)):
                self.assertFalse(Pair(Measure(name), 1, bound, theirs).breaks_rule(), name)
                self.assertTrue(Pair(Measure(name), 1, bound + 0.01, theirs).breaks_rule(), name)

    def test_resync_is_allowed_the_time_of_the_large_value_and_no_more(self) -> None:
        # In this round the link needs 7.6 s for the large value, which Redis's second attempt lacks.
        plan = draw_plan(52242927, 60)
        verdicts = [with_allowance(plan, Pair(Measure("resync_s"), 2, ours, 4.8)).breaks_rule() for ours in (8.7, 10.3)]
        self.assertEqual(verdicts, [False, True])

    def test_figure_of_one_side_is_not_compared(self) -> None:
        self.assertEqual(pair_up(1, {WAIT: 5, Measure("save_s"): 9}, {WAIT: 0.01}), [long_wait(1)])

    def test_suspect_is_a_finding_only_if_its_round_repeats_it(self) -> None:
        verdict = verdict_of(long_wait(1, 0.02), long_wait(3))
        verdict.on_second_run([long_wait(1), long_wait(2)])
        self.assertEqual((verdict.findings, verdict.has_suspect_after(2), verdict.has_suspect_after(3)), ({}, True, False))
        verdict.on_second_run([long_wait(3, 4)])
        self.assertEqual((verdict.findings, verdict.suspects), ({WAIT: Finding(long_wait(3), long_wait(3, 4))}, {}))

    def test_suspect_is_a_finding_at_once_without_repeats(self) -> None:
        self.assertEqual(verdict_of(long_wait(1), long_wait(2, 9), repeats=False).findings, {WAIT: Finding(long_wait(2, 9))})

    def test_error_or_crash_is_a_finding_in_either_run(self) -> None:
        error, crash = Pair(Measure("errors"), 1, 1, 0), Pair(Measure("crashes"), 2, 1, 0)
        verdict = verdict_of(error, long_wait(2))
        verdict.on_second_run([crash])
        self.assertEqual(list(verdict.findings.values()), [Finding(error), Finding(crash)])

    def test_long_run_keeps_only_its_worst_rounds(self) -> None:
        summary = Summary()
        summary.add(long_wait(number, number % 100) for number in range(150))
        self.assertEqual([pair.round for pair in summary.kept[WAIT]], list(range(99, 99 - ROUNDS_KEPT, -1)))

    def test_manual_has_each_rule(self) -> None:
        page = (ROOT / "docs/testing/endurance.md").read_text()
        for rule in RULES.values():
            margin = f"{rule.margin:,g} {rule.unit}".rstrip()
            self.assertIn(f"| {rule.title} | {rule.ratio:g} | {margin} | {rule.reason} |", page)


class Measuring(unittest.TestCase):
    def test_round_has_its_own_figures(self) -> None:
        meter, age = Meter(), Measure("expired_age_s")
        meter.note_peak(WAIT, 2)
        meter.note_peak(WAIT, 1)
        meter.note_samples(age, [1, 3] * 5)
        meter.note_error("OOM command not allowed")
        self.assertEqual(meter.take(), {WAIT: 2, age: 2, Measure("errors"): 0, Measure("oom_errors"): 1})
        meter.note_samples(age, [100])
        meter.note_error("ERR")
        self.assertEqual(meter.take(), {Measure("errors"): 1, Measure("oom_errors"): 0})

    def test_only_the_overlap_with_a_pause_is_excused(self) -> None:
        self.assertEqual([Interval(2, 4).overlap_s(*wait) for wait in ((0, 1), (1, 3), (0, 9), (5, 6))], [0, 1, 2, 0])
