"""The parts of a listing that programs may rely on."""

from collections import defaultdict
from collections.abc import Iterable

from .comparison import pairs_of
from .listing import CRATES, Listing
from .signatures import readable


def visible(listing: Listing) -> Listing:
    """What a path without `#[doc(hidden)]` leads to."""
    shown: Listing = {}
    keys = [CRATES]
    while keys:
        key = keys.pop()
        if key in listing and key not in shown:
            shown[key] = listing[key].with_only(listing[key].names - listing[key].hidden)
            keys += shown[key].children.values()
    return shown


def promised(listing: Listing, earlier: Iterable[Listing]) -> Listing:
    """What a release promises: its visible names, and the hidden ones that an earlier release has promised."""
    kept = defaultdict(set, {key: entry.names for key, entry in visible(listing).items()})
    for old in earlier:
        kept[CRATES] |= old[CRATES].names
        for _, before, now in pairs_of(old, listing):
            if before in old and now in listing:
                # The name of a trait impl contains keys, which change when code moves.
                had = set(map(readable, old[before].names))
                kept[now] |= {name for name in listing[now].names if readable(name) in had}
    return {key: listing[key].with_only(names) for key, names in kept.items()}
