"""The names that the manual offers to programs: those in the last column of the table above its first section."""

from .accepted import CODE
from .listing import CRATES, Listing

# One part of a path: the key of a definition, and a name in it.
Step = tuple[str, str]


def offered_paths(page: str) -> list[str]:
    rows = [line for line in page.partition("\n## ")[0].splitlines() if line.startswith("|")]
    return [path for row in rows for path in CODE.findall(row.rstrip("| ").rpartition("|")[2])]


def steps_of(path: str, listing: Listing, main_crate: str) -> list[Step]:
    """Follows a path, which is in the main crate unless it begins with another. The list is empty if the path leads nowhere."""
    names = path.split("::")
    key, steps = CRATES, []
    for name in names if names[0] in listing[CRATES].children else [main_crate, *names]:
        if key not in listing or name not in listing[key].names:
            return []
        steps.append((key, name))
        key = listing[key].children.get(name, "")
    return steps
