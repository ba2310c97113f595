"""What several cases do with a server."""

import hashlib
import shlex
from collections.abc import Sequence
from pathlib import Path

from lib.cases import Setup
from lib.checks import expect, require
from lib.resp import Refused
from lib.servers import Server
from lib.topologies.site import PROMPT_RESYNCS, Launch
from lib.waiting import POLL_S, wait_for, wait_for_value

USER = "app"
RIGHTS = ("on", "~*", "+@all")
# Every password of a shared user begins with this.
SECRET = "never-in-a-file"
# Compression would hide a password from the search in files.
SHARED = ("--acl-shared", "yes", "--appendonly", "yes", "--rdbcompression", "no")


def start_server(setup: Setup, name: str, *options: str, program: str = "") -> Server:
    return setup.start(name, *PROMPT_RESYNCS, *options, launch=Launch(command=shlex.quote(program or setup.ours)))


def login(server: Server, password: str) -> str:
    """OK or WRONGPASS. Waits while the server gives neither."""

    def answered() -> list[str] | str:
        code = str(server.reply_to("AUTH", USER, password)).split()[0]
        return [code] if code in ("OK", "WRONGPASS") else code

    return wait_for_value(f"{server.name} judges a login", answered, pause=POLL_S)[0]


def wait_for_same_users(servers: Sequence[Server]) -> None:
    def agree() -> bool | str:
        digests = {server.name: server.fields("safety").get("shared_users_digest") for server in servers}
        return (all(digests.values()) and len(set(digests.values())) == 1) or str(digests)

    wait_for("all nodes have the same shared users", agree, pause=POLL_S)


def expect_trigger_refusal(what: str, reply: object) -> None:
    require(isinstance(reply, Refused) and "trigger" in str(reply), f"{what} gets {reply!r}")


def files_with(home: Path, text: str) -> list[Path]:
    return [path for path in home.rglob("*") if path.is_file() and text.encode() in path.read_bytes()]


def expect_only_hashes(home: Path, password: str) -> None:
    """Finding the hash shows that the search reads the files that hold users."""
    expect("the files with a password", files_with(home, SECRET), [])
    require(files_with(home, hashlib.sha256(password.encode()).hexdigest()), "no file has the hash of the password")
