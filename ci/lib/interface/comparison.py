"""What would break a program that was written against an earlier listing."""

from collections import deque
from collections.abc import Iterator
from typing import NamedTuple

from .listing import CRATES, Entry, Listing
from .signatures import KEY, last_name, readable


class Break(NamedTuple):
    path: str
    what: str
    # The releases with a list of changes allowed new public fields.
    is_new_field: bool = False


class Pair(NamedTuple):
    """The keys of the definitions that one path leads to."""

    path: str
    old: str
    new: str | None


def crate_of(key: str) -> str:
    return key.split("::", 1)[0].rpartition(" ")[2]


def pairs_of(old: Listing, new: Listing) -> Iterator[Pair]:
    """Follows each old path in both listings. A pair comes once, by its shortest path in the first crate that has it."""
    seen = set()
    for crate, key in sorted(old[CRATES].children.items()):
        queue = deque([Pair(crate, key, new[CRATES].children.get(crate))])
        while queue:
            pair = queue.popleft()
            if pair.new and (pair.old, pair.new) in seen:
                continue
            seen.add((pair.old, pair.new))
            yield pair
            if pair.old in old and pair.new in new:
                before, now = sorted(old[pair.old].children.items()), new[pair.new].children
                queue.extend(Pair(f"{pair.path}::{name}", child, now.get(name)) for name, child in before)


class Comparison:
    def __init__(self, old: Listing, new: Listing) -> None:
        self.old, self.new = old, new
        self.pairs = list(pairs_of(old, new))
        self.own_crates = {crate_of(key) for key in old}
        self.successors = {pair.old: pair.new for pair in reversed(self.pairs) if pair.new}

    def is_same_type(self, old: str, new: str) -> bool:
        """Types of ours are the same if a public path leads to both. Without such a path, their names decide."""
        if old in self.successors:
            return self.successors[old] == new
        return last_name(old) == last_name(new) if crate_of(old) in self.own_crates else old == new

    def is_same(self, old: str, new: str) -> bool:
        if not old.startswith("const fn"):
            new = new.removeprefix("const ")
        return KEY.sub("{}", old) == KEY.sub("{}", new) and all(map(self.is_same_type, KEY.findall(old), KEY.findall(new)))

    def is_promised(self, member: str) -> bool:
        """A trait impl is free if it names a trait or type of ours that the release did not offer."""
        return all(key in self.old or crate_of(key) not in self.own_crates for key in KEY.findall(member))

    def breaks(self) -> Iterator[Break]:
        for path, old, new in self.pairs:
            if new is None:
                yield Break(path, "is gone")
            else:
                yield from self.of_entry(path, self.old.get(old, Entry(old)), self.new.get(new, Entry(new)))

    def of_signature(self, path: str, old: str, new: str | None) -> Iterator[Break]:
        if new is None:
            yield Break(path, f"is gone: {readable(old)}")
        elif not self.is_same(old, new):
            shown = readable if readable(old) != readable(new) else str
            yield Break(path, f"was {shown(old)}, and is {shown(new)}")

    def of_entry(self, path: str, old: Entry, new: Entry) -> Iterator[Break]:
        yield from self.of_signature(path, old.signature, new.signature)
        for name in filter(self.is_promised, old.members):
            renamed = (it for other, it in new.members.items() if self.is_same(name, other))
            now = new.members.get(name) or next(renamed, None)
            yield from self.of_signature(f"{path}::{readable(name).split(' for ')[0]}", old.members[name], now)
        if old.required is not None and not has_unpromised_field(old):
            yield from of_required(path, old, new)


def has_unpromised_field(entry: Entry) -> bool:
    """A literal of such a struct would have to name a hidden field, so programs complete theirs with `..`, and new fields fit."""
    return entry.signature.startswith("struct") and any(name not in entry.members for name in entry.required or [])


def of_required(path: str, old: Entry, new: Entry) -> Iterator[Break]:
    """What breaks a literal, an `impl` or a `match` that has named all it had to."""
    added = [name for name in new.required or [] if name not in (old.required or [])]
    if old.signature.startswith("struct"):
        if new.required is None:
            yield Break(f"{path}::..", "cannot be written as a literal: it has a private field, or is not exhaustive")
        yield from (Break(f"{path}::{name}", "is a new field, which each literal lacks", True) for name in added)
    elif new.required is None:
        yield Break(path, "is no longer exhaustive")
    elif old.signature.startswith("trait"):
        yield from (Break(f"{path}::{name}", "must now be implemented") for name in added)
    elif added:
        yield Break(f"{path}::_", f"is needed in a match, for {', '.join(added)}")
