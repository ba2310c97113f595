"""Prints plans, figures and findings."""

from collections.abc import Iterable, Sequence
from dataclasses import fields

from lib.endurance.draw import TRAITS, draw_round
from lib.endurance.plan import Event, Load, Plan
from lib.endurance.rules import RULES, Finding, Pair


def describe(part: Load | Event) -> str:
    return f"{type(part).__name__}: " + ", ".join(f"{field.name}={getattr(part, field.name)}" for field in fields(part))


def print_heading(plan: Plan) -> None:
    print(f"seed {plan.seed}: {', '.join(trait for trait in TRAITS if trait in plan.traits)}", flush=True)


def print_workload(plan: Plan, rounds: Iterable[int]) -> None:
    print("  parameters: " + " ".join(f"--{name} {value}" for name, value in plan.parameters))
    if plan.compression_idle_s is not None:
        print(f"  only at Seawall: --value-compression yes --value-compression-idle-time {plan.compression_idle_s}")
    print(f"  Seawall only: --replica-slows-writers {'yes' if plan.slows_writers else 'no'}")
    for load in plan.loads:
        print(f"  {describe(load)}")
    for number in rounds:
        print(f"  round {number}")
        for event in draw_round(plan, number):
            print(f"    {describe(event)}")


def print_description(plan: Plan) -> None:
    print_heading(plan)
    print_workload(plan, range(1, plan.rounds + 1))


def print_pairs(pairs: Iterable[Pair]) -> None:
    for pair in pairs:
        remark = ", breaks its rule" if pair.breaks_rule() else ""
        print(f"  {pair.measure.title():56} {pair.figures():28} round {pair.round}{remark}", flush=True)


def print_findings(plan: Plan, findings: Sequence[Finding], replay_command: str) -> None:
    """The workload follows the findings, with the rounds that they name."""
    if not findings:
        return
    for finding in findings:
        first, rule = finding.first, RULES[finding.first.measure.rule]
        repeated = f", then {finding.again.figures()}" if finding.again else ""
        print(f"FINDING seed {plan.seed}, round {first.round}: {first.measure.title()}: {first.figures()}{repeated}")
        margin = f"{rule.margin:g} {rule.unit}".rstrip()
        print(f"  {first.detail or f'allowed: {rule.ratio:g} times as much, or {margin} more, since {rule.reason}'}")
    print_workload(plan, sorted({finding.first.round for finding in findings}))
    print(f"  replay: {replay_command}", flush=True)
