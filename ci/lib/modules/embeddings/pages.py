"""Follows the pages of the manual that need a module of examples/."""

import re
import shlex
import shutil
from pathlib import Path

from lib.cases import Setup
from lib.checks import expect
from lib.commands import run
from lib.manual.examples import read_examples
from lib.manual.main import run_and_compare
from lib.manual.shell import Shell, adopt_daemons, kill_children
from lib.modules.embeddings.builds import (
    EXAMPLES,
    blocks,
    headers,
    library,
    model,
    python,
)
from lib.modules.embeddings.servers import start_embed
from lib.modules.embeddings.stock import SOURCE_IN_C

CACHE_PAGE = "search/semantic-cache.md"
# What the page tells the reader to remove from its first program.
LOCAL_MODEL = re.compile(r"^(from (huggingface_hub|onnxruntime|tokenizers) |(MODEL|tokenizer|model) = ).*\n", re.MULTILINE)
LOCAL_EMBED = re.compile(r"^def embed.*\n(    .*\n)+", re.MULTILINE)


def add_program(home: Path, name: str, script: str) -> None:
    (home / "bin").mkdir(exist_ok=True)
    (home / "bin" / name).write_text(f"#!/bin/sh -e\n{script}\n")
    (home / "bin" / name).chmod(0o755)


def cargo_for(crate: str) -> str:
    """A script that takes only the command that builds this crate, and delivers the library that is built already."""
    command = f"build -q --release --manifest-path examples/{crate}/Cargo.toml"
    copy = shlex.join(["install", "-Dt", f"examples/{crate}/target/release", str(library(crate))])
    return f'if [ "$*" = "{command}" ]; then {copy}; else echo "expected: cargo {command}"; fi'


def follow(setup: Setup, page: str, crate: str) -> str:
    shutil.copytree(EXAMPLES, setup.home / "examples", ignore=shutil.ignore_patterns("target"))
    add_program(setup.home, "cargo", cargo_for(crate))
    (setup.home / "bin/seawall").symlink_to(setup.ours)
    adopt_daemons()
    setup.stack.callback(kill_children)
    shell, examples = Shell(setup.home), read_examples(setup.manual / page)
    for example in examples:
        run_and_compare(shell, example.command, example.output)
    return f"{len(examples)} commands print what {page} says"


def modules(setup: Setup) -> str:
    excerpt = blocks("modules/README.md", "c")[0].strip()
    expect(f"stock.c has {excerpt}", excerpt in SOURCE_IN_C.read_text(), True)
    (setup.home / "include").mkdir()
    shutil.copy(headers() / "redismodule.h", setup.home / "include")
    return follow(setup, "modules/README.md", "stock-rust")


def embeddings(setup: Setup) -> str:
    (setup.home / "minilm").symlink_to(model())
    add_program(setup.home, "python3", f'exec {shlex.quote(str(python()))} "$@"')
    return follow(setup, "modules/embeddings.md", "embed")


def semantic_cache(setup: Setup) -> str:
    first, replacement = blocks(CACHE_PAGE, "python")
    program = LOCAL_EMBED.sub(lambda _: replacement, LOCAL_MODEL.sub("", first))
    printed = run(python(), "-c", program.replace(":6379", f":{start_embed(setup).port}"))
    expect("the program's output", printed, blocks(CACHE_PAGE, "text")[0])
    return "with EMBED, the program prints what the page says"
