"""The visible names that a release lacks, and that the manual does not offer."""

from collections.abc import Iterator
from dataclasses import dataclass

from .comparison import pairs_of
from .listing import CRATES, Listing
from .members import is_name
from .offered import Step


@dataclass(frozen=True)
class Additions:
    """Both listings must have only visible names, so that a name which loses `#[doc(hidden)]` is new."""

    released: Listing
    present: Listing
    offered: set[Step]

    def paths(self) -> Iterator[str]:
        yield from self.within("", CRATES, self.released[CRATES].names)
        for path, now, before in pairs_of(self.present, self.released):
            if now in self.present and before in self.released:
                yield from self.within(f"{path}::", now, self.released[before].names)

    def within(self, prefix: str, key: str, known: set[str]) -> Iterator[str]:
        """An offered type brings its members with it. An offered module does not, so each of its items is a decision."""
        entry = self.present[key]
        for name in sorted(filter(is_name, entry.names - known)):
            if (key, name) not in self.offered:
                yield prefix + name
            elif (child := entry.children.get(name, "")) in self.present and self.present[child].children:
                yield from self.within(f"{prefix}{name}::", child, set())
