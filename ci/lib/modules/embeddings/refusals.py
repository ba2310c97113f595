"""What EMBED refuses: requests, arguments of `loadmodule`, and folders."""

import json
import tempfile
from pathlib import Path

from lib.cases import Setup
from lib.checks import expect
from lib.commands import attempt
from lib.modules.embeddings.builds import library, model
from lib.modules.embeddings.servers import expect_error, start, start_embed
from lib.waiting import Failed

BYTES_MAX = 256 * 1024
REQUESTS: list[tuple[list[object], str]] = [
    (["EMBED"], "wrong number of arguments"),
    (["EMBED", "mini"], "wrong number of arguments"),
    (["EMBED", b"\xff\0", "text"], "no such model. The server has: mini"),
    (["EMBED", "mini", "text", b"caf\xe9"], "text 2 is not UTF-8"),
    (["EMBED", "mini", *[""] * 65], "at most 64 texts"),
    (["EMBED", "mini", "x" * BYTES_MAX, "x"], f"{BYTES_MAX} bytes"),
    (["EVAL", "return redis.call('EMBED', 'mini', 'text')", 0], "cannot run in a transaction or a script"),
]
ARGUMENTS = {
    "": "no model is named",
    "MODEL a": "syntax error at MODEL",
    "TOKENS 5 MODEL a minilm": "syntax error at TOKENS",
    "MODEL a minilm GPU 1": "syntax error at GPU",
    "MODEL a minilm MODEL a minilm": "two models have the name a",
    "MODEL a minilm THREADS 0": "THREADS must be from 1",
    "MODEL a minilm QUEUE 99999999999": "QUEUE must be from 1",
    "MODEL a minilm TOKENS 1": "TOKENS must be above",
    "MODEL a minilm TOKENS 513": "fails on a text of 513 tokens",
    "MODEL a missing": "cannot read the folder",
    "MODEL a minilm/tokenizer.json": "Not a directory",
}


def bad_requests(setup: Setup) -> str:
    client = start_embed(setup).connect()
    for request, error in REQUESTS:
        expect_error(client.pipeline([request])[0], error)
    expect_error(client.pipeline([["MULTI"], ["EMBED", "mini", "text"], ["EXEC"]])[2][0], "cannot run in a transaction")
    expect("the vectors of the largest request", len(client.call("EMBED", "mini", *["x" * (BYTES_MAX // 64)] * 64)), 64)
    return f"{len(REQUESTS) + 1} requests get their errors, and the largest allowed one its vectors"


def expect_no_start(setup: Setup, cause: str, *arguments: object) -> None:
    done = attempt("timeout", 120, setup.ours, "--bind", "127.0.0.1", "--loadmodule", library("embed"), *arguments, cwd=setup.home)
    output = done.stdout + done.stderr
    if done.returncode != 1 or cause not in output:
        raise Failed(f"{arguments} must stop the start with {cause!r}. The status is {done.returncode}:\n{output[-1000:]}")


def bad_arguments(setup: Setup) -> str:
    (setup.home / "minilm").symlink_to(model())
    for arguments, cause in ARGUMENTS.items():
        expect_no_start(setup, cause, *arguments.split())
    return f"{len(ARGUMENTS)} lines stop the start with their causes"


def model_files() -> tuple[bytes, bytes]:
    return (model() / "tokenizer.json").read_bytes(), (model() / "onnx/model.onnx").read_bytes()


def folder_with(setup: Setup, tokenizer: bytes | None, network: bytes | None) -> Path:
    folder = Path(tempfile.mkdtemp(dir=setup.home))
    for name, content in ("tokenizer.json", tokenizer), ("model.onnx", network):
        if content is not None:
            (folder / name).write_bytes(content)
    return folder


def bad_folders(setup: Setup) -> str:
    tokenizer, network = model_files()
    causes = {
        folder_with(setup, None, b""): "has no file tokenizer.json",
        folder_with(setup, tokenizer, None): "has no file model.onnx",
        folder_with(setup, tokenizer[:1000], b""): "/tokenizer.json: ",
        folder_with(setup, rb'{"version": "\u0000"}', b""): "/tokenizer.json: ",
        folder_with(setup, tokenizer, b""): "/model.onnx: ",
        folder_with(setup, tokenizer, network[:100_000]): "/model.onnx: ",
        folder_with(setup, tokenizer, network.replace(b"input_ids", b"input_rgb")): "its input input_rgb",
    }
    for folder, cause in causes.items():
        expect_no_start(setup, cause, "MODEL", "a", folder)
    return f"{len(causes)} folders stop the start with their causes"


def failing_model(setup: Setup) -> str:
    """The tokenizer gives one word a number that the network does not have."""
    text, network = model_files()
    tokenizer = json.loads(text)
    tokenizer["model"]["vocab"]["volcano"] = 1_000_000
    folder = folder_with(setup, json.dumps(tokenizer).encode(), network)
    # The low byte of this name's character is 0, which an error reply must survive.
    client = start(setup, "--loadmodule", library("embed"), "MODEL", "Ā", folder).connect()
    before = client.call("EMBED", "Ā", "text")
    expect_error(client.pipeline([["EMBED", "other", "text"]])[0], "no such model")
    expect_error(reply := client.pipeline([["EMBED", "Ā", "volcano"]])[0], "the model has failed")
    expect("the vector after a failure", client.call("EMBED", "Ā", "text"), before)
    return f"the worker goes on after {str(reply)!r:.120}"
