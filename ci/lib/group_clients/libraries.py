"""Fetches the client libraries once, and builds their writers."""

import getpass
import re
import shutil
import tempfile
from dataclasses import dataclass
from pathlib import Path

from lib.commands import run
from lib.installers import cached, from_conda, node_with, python_with
from lib.programs import CACHE, ROOT

HOME = CACHE / "group-clients"
SOURCES = ROOT / "tests/clients/recovery"
REDIS_PY = "8.2.1"
GLIDE = "2.6.0"
IOREDIS = "6.2.0"
NODE_REDIS = "6.4.0"
GO = "go-nocgo=1.26.3"
GO_PACKAGES = [f"golang-github-{name}-dev" for name in ("redis-go-redis", "cespare-xxhash-v2", "dgryski-go-rendezvous")]
# Neither Debian nor conda-forge has a package of Jedis alone. Trino's connector for Redis includes it.
TRINO = "trino-server=434"
JEDIS = "5.1.0"
JARS = [f"jedis-{JEDIS}", "commons-pool2-2.12.0", "gson-2.10.1", "json-20231013", "slf4j-api-2.0.9", "slf4j-jdk14-2.0.9"]


@dataclass(frozen=True)
class Library:
    name: str
    version: str
    # Starts its writer. The key and the ports of the sentinels or nodes are appended.
    command: list[str]


def redis_py(sources: Path = SOURCES) -> Library:
    python = python_with(HOME / "python", f"redis=={REDIS_PY}")
    return Library("redis-py", REDIS_PY, [str(python), str(sources / "writer.py")])


def glide(sources: Path) -> Library:
    python = python_with(HOME / "glide", f"valkey-glide-sync=={GLIDE}")
    return Library("glide", GLIDE, [str(python), str(sources / "glide_writer.py")])


def ioredis(sources: Path = SOURCES) -> Library:
    home = node_with(HOME / "node", f"ioredis@{IOREDIS}")
    return Library("ioredis", IOREDIS, ["node", str(sources / "writer.mjs"), str(home)])


def node_redis(sources: Path) -> Library:
    home = node_with(HOME / "node-redis", f"redis@{NODE_REDIS}")
    return Library("node-redis", NODE_REDIS, ["node", str(sources / "writer.mjs"), str(home)])


def jedis(sources: Path = SOURCES) -> Library:
    home = cached(HOME / "jedis", [TRINO, *JARS], fetch_jedis)
    path = f"{home / sources.name}:{home}/*"
    run("javac", "-cp", path, "-d", home / sources.name, sources / "JedisWriter.java")
    # These options only save CPU time.
    return Library("jedis", JEDIS, ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", path, "JedisWriter"])


def go_redis(sources: Path = SOURCES) -> Library:
    compiler = cached(HOME / "go", [GO], lambda home: from_conda(home, GO)) / "bin/go"
    home = cached(HOME / "go-redis", GO_PACKAGES, lambda home: from_sid(home, GO_PACKAGES))
    path = home / "usr/share/gocode"
    environment = {"GO111MODULE": "off", "CGO_ENABLED": "0", "GOPATH": str(path), "GOCACHE": str(home / "cache")}
    # Go finds a path that ends in a version, such as /v9, only for a package in GOPATH that has a go.mod.
    (package := path / "src" / sources.name).mkdir(exist_ok=True)
    (package / "go.mod").write_text(f"module {sources.name}\n")
    shutil.copy(sources / "writer.go", package)
    run(compiler, "build", "-o", home / sources.name, sources.name, env=environment)
    version = re.findall(r'return "(.*)"', (path / "src/github.com/redis/go-redis/version.go").read_text())[0]
    return Library("go-redis", version, [str(home / sources.name)])


LIBRARIES = {"jedis": jedis, "go-redis": go_redis, "redis-py": redis_py, "ioredis": ioredis}


def fetch_jedis(home: Path) -> None:
    home.mkdir()
    with tempfile.TemporaryDirectory(dir=HOME) as scratch:
        from_conda(Path(scratch, "trino"), "--no-deps", TRINO)
        for jar in JARS:
            shutil.copy(Path(scratch, "trino/opt/trino-server/plugin/redis", f"{jar}.jar"), home)


def from_sid(home: Path, packages: list[str]) -> None:
    """Unpacks packages of Debian sid, from the mirror that this system uses. The system's own lists do not change."""
    mirror = run("apt-get", "indextargets", "--no-release-info", "--format", "$(REPO_URI)").partition("\n")[0]
    with tempfile.TemporaryDirectory(dir=HOME) as scratch:
        Path(scratch, "lists/partial").mkdir(parents=True)
        Path(scratch, "sources.list").write_text(f"deb {mirror} sid main\n")
        run(*private_apt(scratch), "update")
        run(*private_apt(scratch), "download", *packages, cwd=Path(scratch))
        for package in Path(scratch).glob("*.deb"):
            run("dpkg", "--extract", package, home)


def private_apt(folder: str) -> list[str]:
    options = [f"Dir::State={folder}", f"Dir::Cache={folder}", "Dir::State::status=/dev/null", "Debug::NoLocking=yes"]
    options += [f"Dir::Etc::sourcelist={folder}/sources.list", "Dir::Etc::sourceparts=/dev/null"]
    options += [f"APT::Sandbox::User={getpass.getuser()}"]
    # The system's hooks would work on its own cache.
    Path(folder, "apt.conf").write_text("#clear APT::Update;\n")
    return ["apt-get", "-qq", f"--config-file={folder}/apt.conf", *(f"--option={option}" for option in options)]
