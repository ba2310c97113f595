"""The default image, started as people start those of Redis, Valkey and Redis Stack."""

import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from lib.checks import expect
from lib.package_tests.case import Case, eventually
from lib.package_tests.containers import ROOT_CAPABILITIES, Container, Image, Options
from lib.packages.debian import USER_ID
from lib.waiting import Failed


@dataclass(frozen=True)
class Start:
    arguments: str = ""
    # Files in the volumes /data and /mnt. Only root may use them, and the directories below a volume.
    files: Mapping[str, str] = field(default_factory=dict)
    env: Mapping[str, str] = field(default_factory=dict)
    capabilities: Sequence[str] = tuple(ROOT_CAPABILITIES)
    # What follows: the server's user, a script that prints OK, and the paths that root still owns.
    user: int = USER_ID
    check: str = "redis-cli SAVE"
    untouched: Sequence[str] = ()


SENTINEL = {"mnt/sentinel.conf": "sentinel monitor main 127.0.0.1 6379 1\n"}
SAVES_STATE = "redis-cli -p 26379 SENTINEL FLUSHCONFIG"
HAS_PASSWORD = "redis-cli AUTH 'se*ret'"
PASSWORD = "requirepass se*ret"
STARTS = {
    "without capabilities": Start(capabilities=[], user=0),
    "without the capability to change owners": Start(capabilities=["CAP_SETUID", "CAP_SETGID"], check="redis-cli SET a 1"),
    "with a private file": Start("/mnt/own/redis.conf", {"mnt/own/redis.conf": PASSWORD}, check=HAS_PASSWORD),
    "with a file beside others": Start("seawall /mnt/a", {"mnt/a": PASSWORD, "mnt/b": ""}, check=HAS_PASSWORD, untouched=["mnt", "mnt/b"]),
    "with --sentinel": Start("redis-server /mnt/sentinel.conf --sentinel", SENTINEL, check=SAVES_STATE),
    "as redis-sentinel": Start("redis-sentinel /mnt/sentinel.conf", SENTINEL, check=SAVES_STATE),
    "as valkey-sentinel": Start("valkey-sentinel /mnt/sentinel.conf", {**SENTINEL, "mnt/b": ""}, check=SAVES_STATE, untouched=["mnt"]),
    "by its path": Start("/usr/local/bin/redis-server", check="/usr/local/bin/redis-cli SAVE"),
    "among foreign files": Start("--appendonly yes", {"data/src/a": "", "data/appendonlydir/a": ""}, untouched=["data/src", "data/src/a"]),
    "with files of other names": Start(
        "redis.conf --dir '/data/my db' --aclfile users",
        {"data/redis.conf": 'LogFile "../logs/a"\r\n', "data/logs/a": "", "data/my db/users": "", "data/my db/b": ""},
        untouched=["data/my db/b"],
    ),
    "with SKIP_DROP_PRIVS": Start(env={"SKIP_DROP_PRIVS": "1"}, user=0, untouched=["data"]),
    "with SKIP_FIX_PERMS": Start(env={"SKIP_FIX_PERMS": "1"}, check="redis-cli SET a 1", untouched=["data"]),
    "with REDIS_ARGS": Start(env={"REDIS_ARGS": f"--save 60 1\n--{PASSWORD}"}, files={"data/secret": ""}, check=HAS_PASSWORD),
    "with REDIS_ARGS and options": Start(f"redis-stack-server --{PASSWORD}", env={"REDIS_ARGS": "--requirepass other"}, check=HAS_PASSWORD),
    "with the users of both images": Start(check='[ "$(id -u valkey) $(id -un 999)" = "999 redis" ] && redis-cli SAVE'),
    "as valkey-server": Start("valkey-server", env={"VALKEY_EXTRA_FLAGS": f"--{PASSWORD}"}, check=HAS_PASSWORD),
    "by a shell": Start(
        "sh -c 'exec valkey-server --appendonly yes --requirepass $VALKEYCLI_AUTH'",
        env={"VALKEYCLI_AUTH": "secret"},
        user=0,
        check="valkey-cli --cluster help 2>&1 | grep -q create && [ $(valkey-cli --pass secret ping) = PONG ] && valkey-cli SAVE",
    ),
}


def check_start(case: Case, image: Image, name: str, start: Start) -> None:
    mounts = {f"/{volume}": case.folder(f"{name}/{volume}") for volume in ["data", "mnt"]}
    write_private(case.home / name, start.files)
    options = Options(env=start.env, mounts=mounts, root_capabilities=start.capabilities)
    container = Container(case, name, image, image.command(*shlex.split(start.arguments)), options)

    def works() -> bool | str:
        if container.process.poll() is not None:
            raise Failed(f"the image does not start {name}: {container.log.read_text()[-500:]}")
        done = container.attempt("sh", "-c", start.check)
        return done.stdout == "OK\n" or done.stdout + done.stderr

    eventually(f"the image works {name}", works)
    expect(f"the user {name}", container.user(), start.user)
    expect(f"the paths with a new owner {name}", [path for path in start.untouched if (case.home / name / path).stat().st_uid], [])
    container.kill()


def write_private(root: Path, files: Mapping[str, str]) -> None:
    for path, text in files.items():
        (root / path).parent.mkdir(0o700, exist_ok=True)
        (root / path).touch(0o600)
        (root / path).write_text(text)
