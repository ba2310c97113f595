"""Measurements that are repeated, because the machine's speed drifts."""

import statistics
from collections.abc import Callable, Iterable, Mapping, Sequence

# By server, and by the name of the figure.
Figures = dict[str, dict[str, float]]


def medians(rounds: Sequence[Mapping[str, Mapping[str, float]]]) -> Figures:
    return {name: {field: statistics.median(it[name][field] for it in rounds) for field in fields} for name, fields in rounds[0].items()}


def medians_in_turns(names: Iterable[str], rounds: int, measure: Callable[[str, int], Mapping[str, float]]) -> Figures:
    """`measure` gets a server's name and the number of the round, from 1. Every other round has the opposite order."""
    order = list(names)
    return medians([{name: measure(name, number) for name in (order if number % 2 else order[::-1])} for number in range(1, rounds + 1)])
