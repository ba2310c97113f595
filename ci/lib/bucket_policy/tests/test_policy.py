"""A backup and its restore pass a store that demands headers, and that takes only signatures in `Authorization`."""

import os
import shlex
import subprocess
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from lib.bucket_policy.tests.store import (
    CREDENTIALS,
    OBJECT_HEADERS,
    REGION,
    Headers,
    Store,
)
from lib.servers import Server

OURS = os.environ["SERVER"]
KEY_ID = "arn:aws:kms:eu-west-3:111122223333:key/1234abcd-12ab"
ENCRYPTION, KEY, CLASS = OBJECT_HEADERS
URL = "s3://backups/a b/ü+%2F~*'(:=&?#)/2026-03-01T14:05:30+01:00"
Start = Callable[[Headers], Store]


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as it:
        yield it


@pytest.fixture
def servers(stack: ExitStack, tmp_path: Path) -> list[Server]:
    """A source whose snapshot takes two parts, and an empty target."""
    options = ("--repl-diskless-sync-delay", "0", "--rdbcompression", "no", "--enable-debug-command", "yes")
    both = []
    for name in ("source", "target"):
        both.append(Server(name, shlex.quote(OURS), str(tmp_path / name), *options))
        stack.callback(both[-1].kill)
    both[0].call("DEBUG", "POPULATE", 9, "key", 1_000_000)
    return both


@pytest.fixture
def start_store(stack: ExitStack) -> Start:
    def start(demanded: Headers) -> Store:
        store = stack.enter_context(Store(demanded))
        threading.Thread(target=store.serve_forever).start()
        stack.callback(store.shutdown)
        return store

    return start


def run(store: Store, home: Path, *words: str, status: int = 0, **variables: str) -> str:
    """The tool sees no variable and no credentials of this machine."""
    keys = {"AWS_ACCESS_KEY_ID": CREDENTIALS.access_key, "AWS_SECRET_ACCESS_KEY": CREDENTIALS.secret_key, "AWS_SESSION_TOKEN": CREDENTIALS.token}
    env = {"HOME": str(home), "AWS_ENDPOINT_URL": f"http://127.0.0.1:{store.server_port}", "AWS_REGION": REGION, **keys, **variables}
    ended = subprocess.run([OURS, *words], env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, timeout=120)
    assert ended.returncode == status, ended.stdout
    return ended.stdout


@pytest.mark.parametrize(
    ("demanded", "options"),
    [
        ({ENCRYPTION: "AES256"}, ["--sse", "AES256"]),
        ({ENCRYPTION: "aws:kms"}, ["--sse", "aws:kms"]),
        ({ENCRYPTION: "aws:kms", KEY: KEY_ID}, ["--sse-kms-key-id", KEY_ID]),
        ({ENCRYPTION: "aws:kms", KEY: KEY_ID, CLASS: "GLACIER_IR"}, ["--sse", "aws:kms", "--sse-kms-key-id", KEY_ID, "--storage-class", "GLACIER_IR"]),
    ],
)
def test_a_backup_passes_with_the_demanded_options(servers: list[Server], start_store: Start, tmp_path: Path, demanded: Headers, options: list[str]) -> None:
    (source, target), store = servers, start_store(demanded)
    refused = run(store, tmp_path, "backup", source.endpoint, URL, status=1)
    assert "a policy denies this write" in refused and "--sse AES256" in refused and "credentials" not in refused
    assert "does not confirm" not in run(store, tmp_path, "backup", source.endpoint, URL, *options)
    assert (sorted(store.objects), store.parts) == ([f"{URL[4:]}/backup.json", f"{URL[4:]}/dump.rdb"], 2)
    run(store, tmp_path, "restore", URL, "--into", target.endpoint)
    assert target.call("DEBUG", "DIGEST") == source.call("DEBUG", "DIGEST")


def test_an_endpoint_may_have_a_path_and_a_wrong_secret_is_refused(servers: list[Server], start_store: Start, tmp_path: Path) -> None:
    store = start_store({})
    words = ["backup", servers[0].endpoint, URL, "--s3-endpoint", f"http://127.0.0.1:{store.server_port}/gate"]
    assert "SignatureDoesNotMatch. Check the credentials" in run(store, tmp_path, *words, status=1, AWS_SECRET_ACCESS_KEY="other")
    run(store, tmp_path, *words)
    assert f"/gate{URL[4:]}/dump.rdb" in store.objects
