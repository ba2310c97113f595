"""Judges the names of the working tree and the manual's page by the releases."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

from .accepted import headings_of, is_listed, sections_of, spellings
from .additions import Additions
from .comparison import Break, Comparison
from .listing import Listing
from .offered import offered_paths, steps_of
from .visibility import visible

PAGE = "docs/reference/rust.md"
MAIN_CRATE = "seawall"
FOR_BREAKS = """A program that was written against a release must keep compiling, and no list excuses a break.
tests/released/README.md says what to do in place of one."""
FOR_ADDITIONS = f"""A visible name can never be taken back.
If only our own crates need it, make it private or mark it #[doc(hidden)]. Mark a crate with #![doc(hidden)].
If programs need the name, add its path to the first table of {PAGE}."""
FOR_THE_PAGE = f"The lists of changes in {PAGE} are closed. They get no new section and no new row."
FOR_OFFERS = f"Each name in the first table of {PAGE} must be the whole path of a visible item."


class Failure(NamedTuple):
    """All errors of one kind, and what to do about them."""

    errors: list[str]
    advice: str


@dataclass(frozen=True)
class Check:
    page: str
    present: Listing
    # The listings of the releases by their commits, the newest first. `releases.py` explains the two kinds.
    kept: dict[str, Listing]
    annotated: dict[str, Listing]

    def failures(self) -> list[Failure]:
        failures = [
            Failure(self.breaks(), FOR_BREAKS),
            Failure([f"{path} is a new visible name" for path in self.additions()], FOR_ADDITIONS),
            Failure([*self.wrong_sections(), *self.wrong_rows()], FOR_THE_PAGE),
            Failure(list(self.wrong_offers()), FOR_OFFERS),
        ]
        return [it for it in failures if it.errors]

    def breaks(self) -> list[str]:
        """Reports each broken path once, for the newest release that has it."""
        found = [(commit, it) for commit, old in self.kept.items() for it in Comparison(old, self.present).breaks()]
        found += self.unlisted_breaks()
        newest = {it.path: commit for commit, it in reversed(found)}
        return sorted({f"{commit}: {it.path} {it.what}" for commit, it in found if newest[it.path] == commit})

    def unlisted_breaks(self) -> Iterator[tuple[str, Break]]:
        sections = sections_of(self.page)
        listed: set[str] = set()
        for commit, old in self.annotated.items():
            listed |= sections.get(commit, set())
            yield from ((commit, it) for it in breaks_to_list(old, self.present) if not is_listed(it.path, listed))

    def additions(self) -> Iterator[str]:
        newest, present = visible(next(iter(self.kept.values()))), visible(self.present)
        offered = {step for path in offered_paths(self.page) for step in steps_of(path, present, MAIN_CRATE)}
        return Additions(newest, present, offered).paths()

    def wrong_sections(self) -> Iterator[str]:
        expected, found = [f"## Since {commit}" for commit in self.annotated], headings_of(self.page)
        if found != expected:
            yield f"the page has the sections {found}, and must have {expected}"

    def wrong_rows(self) -> Iterator[str]:
        """A row may describe only a change that the oldest kept release already had."""
        last_commit, last = list(self.kept.items())[-1]
        sections = sections_of(self.page)
        for commit, old in self.annotated.items():
            changed = {path for it in breaks_to_list(old, last) for path in spellings(it.path)}
            for path in sorted(sections.get(commit, set()) - changed):
                yield f"{path} is listed, but did not change between {commit} and {last_commit}"

    def wrong_offers(self) -> Iterator[str]:
        present = visible(self.present)
        for path in offered_paths(self.page):
            if not steps_of(path, present, MAIN_CRATE):
                yield f"{path} is offered, but not found"


def breaks_to_list(annotated: Listing, later: Listing) -> list[Break]:
    return [it for it in Comparison(annotated, later).breaks() if not it.is_new_field]
