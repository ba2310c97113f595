"""Runs the programs in tests/clients/search, which check their own results."""

import subprocess
from collections.abc import Callable, Iterator, Sequence

from lib.search.environments import SOURCES, node_modules, python
from lib.search.site import SearchSite
from lib.topologies.group import start_group

TIMEOUT_S = 600
# The environment of each program.
PROGRAMS = {"langchain": "langchain", "langgraph-checkpointer": "langchain", "langgraph-store": "langchain", "llamaindex": "llamaindex"}


def succeeds(environment: str, file: str, ports: Sequence[int], kill_primary: Callable[[], None] = lambda: None) -> bool:
    words = ["timeout", "--foreground", str(TIMEOUT_S), str(python(environment)), str(SOURCES / file), *map(str, ports)]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        for line in process.stdout or ():
            if line == "kill the primary\n":
                kill_primary()
                print(file=process.stdin, flush=True)
            else:
                print(line, end="")
    return process.returncode == 0


def check(name: str, site: SearchSite) -> Iterator[str]:
    program = PROGRAMS[name], f"on_{name.replace('-', '_')}.py"
    if not succeeds(*program, [site.ours().port]):
        yield "it fails with one server"
        return
    group = start_group(site)
    ports = group.sentinel_ports()
    if not succeeds(*program, ports, lambda: group.primary().kill()):
        yield "it fails over a failover"
    elif len(group.running()) == len(ports):
        yield "it has asked for no failover"
    else:
        print("passed with one server, and over a failover")


def check_redis_om_node(site: SearchSite) -> Iterator[str]:
    """It compares Redis Stack's error texts. Its version of node-redis knows no sentinels, so it meets no group."""
    program = ["node", str(SOURCES / "on_redis_om.mjs"), str(node_modules())]
    port = site.ours("--search-compatibility", "redis-stack").port
    if subprocess.run(["timeout", "--foreground", str(TIMEOUT_S), *program, str(port)], check=False).returncode:
        yield "it fails with one server"
    else:
        print("passed with one server")


def check_cache(site: SearchSite) -> Iterator[str]:
    if not succeeds("model", "real_cache.py", [site.ours().port]):
        yield "it fails with real embeddings"
