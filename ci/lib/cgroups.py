"""Lets checks that run in a privileged container make cgroups of version 2."""

from contextlib import suppress
from pathlib import Path

from lib.waiting import Failed

CGROUPS = Path("/sys/fs/cgroup")
LEAF = "/seawall-checks"
# A process may fork while the others are moved, and its child then needs another pass.
PASSES_MAX = 20


def own_cgroups() -> dict[str, str]:
    """The cgroups of this process, by their controllers. That of version 2 has the empty name."""
    return dict(line.split(":", 2)[1:] for line in Path("/proc/self/cgroup").read_text().splitlines())


def delegate_in_container() -> None:
    """Moves the container's processes into a leaf, and gives all controllers to the cgroups beside that leaf.

    A container starts with its processes in its top cgroup, and a cgroup that has processes cannot pass the memory controller on.
    Outside a container, and with cgroups of version 1, this does nothing.
    """
    # The top cgroup of a whole machine has no file cgroup.type.
    if own_cgroups().get("") not in ("/", LEAF) or not (CGROUPS / "cgroup.type").exists():
        return
    leaf = CGROUPS / LEAF.lstrip("/")
    try:
        leaf.mkdir(exist_ok=True)
        for _ in range(PASSES_MAX):
            for process in (CGROUPS / "cgroup.procs").read_text().split():
                with suppress(ProcessLookupError):
                    (leaf / "cgroup.procs").write_text(process)
        controllers = (CGROUPS / "cgroup.controllers").read_text().split()
        (CGROUPS / "cgroup.subtree_control").write_text(" ".join(f"+{name}" for name in controllers))
    except OSError as error:
        raise Failed(f"this container cannot make cgroups. Start it with --privileged: {error}") from None
