"""Shows that each check after a failover can fail: breaks what it looks at, and expects it to say so."""
import shutil

from lib import waiting
from lib.failovers import group


def noticed(what, said, expected):
    """Prints what a check has said, which must contain this."""
    if expected not in str(said):
        raise waiting.Failed(f"{what} was not noticed: {said}")
    print(f"{what}: {said}", flush=True)


def failure(check, *arguments):
    """What a check says that fails by an exception."""
    try:
        return check(*arguments)
    except waiting.Failed as e:
        return e


def prove(it):
    """Uses up the group."""
    primary = it.primary()
    one, other = (server for server in it.servers if server is not primary)
    for what, break_it, expected in [
        ("a second primary", lambda: one.call("REPLICAOF", "NO", "ONE"), "primaries ["),
        ("a replica of a replica", lambda: one.follow(other.port, other.machine.address), "astray"),
        ("a sentinel that names another primary", lambda: misled(it.sentinels[0], one), "named {"),
    ]:
        break_it()
        noticed(what, it.settled(), expected)
        it.settle(f"the sentinels repair {what}")
    it.copy_files()
    for sentinel in it.sentinels:
        noticed(f"another primary in the file of {sentinel.name}", with_file(sentinel, primary, one, it.settled), "the file of")
    noticed("a partition without effect", failure(it.network.cut_off([it.machines[-1]])), "no packet")
    it.end()
    it.load_files()
    for sentinel, copy, _ in it.copies:
        it.copies = [(sentinel, copy, one.port)]
        noticed(f"a file of {sentinel.name} with another primary", failure(it.load_files), "and not")
        with open(copy, "a") as file:
            file.write("sentinel nonsense\n")
        noticed(f"a file of {sentinel.name} that does not load", failure(it.load_files), "has ended with")


def misled(sentinel, server):
    """Lets a sentinel monitor another server."""
    sentinel.call("SENTINEL", "REMOVE", group.NAME)
    sentinel.call("SENTINEL", "MONITOR", group.NAME, server.machine.address, server.port, 2)


def with_file(sentinel, primary, server, check):
    """What a check says while a sentinel's file has another primary."""
    kept = sentinel.file + ".kept"
    shutil.copy(sentinel.file, kept)
    with open(kept) as file:
        lines = file.read().replace(f"{primary.machine.address} {primary.port}", f"{server.machine.address} {server.port}")
    with open(sentinel.file, "w") as file:
        file.write(lines)
    try:
        return check()
    finally:
        shutil.move(kept, sentinel.file)
