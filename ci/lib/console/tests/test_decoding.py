"""Values that real libraries have written are decoded, and no value does harm."""

import base64
import collections
import dataclasses
import datetime
import decimal
import gzip
import json
import pickle
import re
import shutil
import subprocess
import zlib
from collections.abc import Callable
from pathlib import Path
from typing import Any

import lz4.block
import lz4.frame
import msgpack
import pytest
import zstandard
from playwright.sync_api import expect

from lib.console.tests.deployments import TIMEOUT_S, Backend, Console, wire
from lib.console.tests.tab import Tab
from lib.servers import Server

MB = 2**20
MARKUP = "<img src=x><b>é"
MOMENT = datetime.datetime(2024, 2, 29, 12, 30, 5, 250000, tzinfo=datetime.UTC)
PLAIN = {"note": MARKUP, "id": 2**63 + 1, "prices": [1.5, -2, None, True], "raw": b"\x00ok", "at": MOMENT}
PLAIN_SHOWN = rf'{{ "note": "{MARKUP}", "id": {2**63 + 1}, "prices": [1.5, -2, null, true], "raw": b"\x00ok", "at": 2024-02-29T12:30:05.250Z }}'
COMPRESSIONS: dict[str, Callable[[bytes], bytes]] = {
    "gzip": gzip.compress,
    "zlib": zlib.compress,
    "Zstandard": zstandard.compress,
    "LZ4": lz4.frame.compress,
    "LZ4 block": lz4.block.compress,
}


@dataclasses.dataclass
class Order:
    note: str
    parts: list[object]


@dataclasses.dataclass
class Touching:
    """Python's own `loads` would make the file."""

    path: Path

    def __reduce__(self) -> tuple[Any, ...]:
        return open, (str(self.path), "w")


def written_by(program: str, script: str, *arguments: str) -> bytes:
    assert shutil.which(program), f"{program} is missing. `ci/install monitoring` installs it."
    words = [program, str(Path(__file__).parent / "writers" / script), *arguments]
    return subprocess.run(words, capture_output=True, check=True, timeout=TIMEOUT_S).stdout


def decoded(console: Console, value: bytes) -> tuple[list[str], str, str | None]:
    """The formats, the text without its layout, and the problem."""
    result = console.call("decode", bytes=wire(value)[0])
    return result["formats"], " ".join(base64.b64decode(result["content"] or "").decode(errors="replace").split()), result["problem"]


def shows_decoded(tab: Tab, formats: list[str], *texts: str, within: str = ".value") -> None:
    expect(tab.page.locator(f"{within} .formats .badge")).to_have_text(formats)
    tab.shows(f"{within} pre", *texts)
    expect(tab.page.locator("img, b")).to_have_count(0)


@pytest.mark.parametrize(("kind", "program"), [("cluster", "ours"), ("single", "redis88")])
def test_each_compression_is_opened_with_what_it_holds(deploy: Callable[..., Backend], visit: Callable[..., Console], tab: Tab, kind: str, program: str) -> None:
    it, packed = deploy(kind, program), msgpack.packb(PLAIN, datetime=True)
    visit(it.first, "Keys")
    cases = [([name, "MessagePack"], compress(packed), PLAIN_SHOWN) for name, compress in COMPRESSIONS.items()]
    cases += [
        (["MessagePack"], packed, PLAIN_SHOWN),
        (["gzip"], gzip.compress(json.dumps({"id": 2**70}).encode()), f'{{ "id": {2**70} }}'),
        (["LZ4", "Zstandard", "Pickle"], lz4.frame.compress(zstandard.compress(pickle.dumps({"body": gzip.compress(packed)}))), f'"body": gzip → MessagePack({PLAIN_SHOWN})'),
    ]
    for at, (formats, value, shown) in enumerate(cases):
        it.call("SET", f"value:{at}", value)
        tab.find(f"value:{at}")
        shows_decoded(tab, formats, shown)
    tab.check_layout("decoded-nested")
    tab.click("Hex")
    tab.shows(".value pre", "04 22 4d 18")


def test_objects_of_python_java_and_php_are_shown_with_their_classes(server: Server, visit: Callable[..., Console], tab: Tab) -> None:
    order = Order(MARKUP, [MOMENT, decimal.Decimal("9.90"), {3}, -(2**70), collections.OrderedDict(a=(1, None))])
    order.parts.append(order)
    python = [f'&1 {__name__}.Order {{ "note": "{MARKUP}"', "2024-02-29 12:30:05.250000", 'decimal.Decimal("9.90")', "set(3)", str(-(2**70)), '"a": (1, None) }, *1 ]']
    java = ["&1 Values$Order { id: 9007199254740993, boxed: 7,", f'note: "{MARKUP}🌊"', 'Values$State("PAID")', "prices: [1.5, 2.0]", 'raw: b"ok"', "self: *1"]
    java += ['ArrayList [ Values$Line {count: 2, item: "rope"} ]', 'LinkedHashMap {"gift": true', 'ConcurrentHashMap {"a": 1}', """TreeMap {"b": 'c'}""", 'HashSet ["x"]']
    php = [rf'&1 Order {{ note: "{MARKUP}\";}}"', "prices: {0: 1.5, 1: 2, 2: null, 3: true}", "state: State:Paid, self: *1", '&2 {"gift": false}, alias: *2, after: &3 ArrayObject', "again: *3"]
    visit(server, "Keys")
    for name, value, texts in [("Pickle", pickle.dumps(order), python), ("Java", written_by("java", "Values.java", "order"), java), ("PHP", written_by("php", "values.php"), php)]:
        server.call("SET", f"order:{name}", value)
        tab.find(f"order:{name}")
        shows_decoded(tab, [name], *texts)
        tab.check_layout(f"decoded-{name}")


def test_each_protocol_of_pickle_is_read_and_runs_nothing(server: Server, visit: Callable[..., Console], tab: Tab, tmp_path: Path) -> None:
    visit(server, "Keys")
    for protocol in range(pickle.HIGHEST_PROTOCOL + 1):
        server.call("SET", f"pickle:{protocol}", pickle.dumps({"numbers": [True, 70000, 2**40, 0.5], "é": Touching(tmp_path / "ran"), "order": Order("x", [])}, protocol))
        tab.find(f"pickle:{protocol}")
        shows_decoded(tab, ["Pickle"], f"[True, 70000, {2**40}, 0.5]", '"é": io.open(', str(tmp_path / "ran"), "Order", '"note": "x"')
    assert not (tmp_path / "ran").exists()
    pickle.loads(server.call("GET", "pickle:5"))["é"].close()
    assert (tmp_path / "ran").exists()


def test_an_element_is_decoded_and_a_long_one_is_loaded_first(server: Server, visit: Callable[..., Console], tab: Tab) -> None:
    server.call("HSET", "short", "a", msgpack.packb({"note": MARKUP}))
    server.call("RPUSH", "long", "x", msgpack.packb(["y" * 70000, "end"]))
    visit(server, "Keys")
    tab.find("short")
    tab.click(re.compile("^Show"))
    shows_decoded(tab, ["MessagePack"], MARKUP, within="dialog")
    tab.click("Close")
    tab.find("long")
    tab.click(re.compile("^Show"))
    tab.click("Load all")
    shows_decoded(tab, ["MessagePack"], 'yyy", "end" ]', within="dialog")


def peak_bytes(console: Console) -> int:
    return 1024 * int(Path(f"/proc/{console.process.pid}/status").read_text().partition("VmHWM:")[2].split()[0])


def test_a_value_that_expands_beyond_the_limit_does_no_harm(server: Server, visit: Callable[..., Console], tab: Tab) -> None:
    console, zeros = visit(server, "Keys"), bytes(400 * MB)
    layers = b"x"
    for _ in range(7):
        layers = gzip.compress(layers)
    bombs = [(gzip.compress(COMPRESSIONS[name](zeros)), "8 MB") for name in ("gzip", "zlib", "Zstandard", "LZ4")]
    bombs += [
        (gzip.compress(gzip.compress(gzip.compress(bytes(MB)) * 1000)), "8 MB"),
        (gzip.compress(msgpack.packb([None] * 2_000_000)), "a million parts"),
        (gzip.compress(pickle.dumps([None] * 2_000_000)), "a million parts"),
        (layers, "6 layers"),
    ]
    for at, (value, limit) in enumerate(bombs):
        server.call("SET", f"bomb:{at}", value)
        tab.find(f"bomb:{at}")
        tab.shows(".value .problem", f"expands to more than {limit}")
    server.call("SET", "deep", gzip.compress(b"[" * 40 + b"1," * 4_000_000 + b"1" + b"]" * 40))
    tab.find("deep")
    tab.shows(".value", "Part 1 of 62")
    formats, text, _ = decoded(console, zstandard.compress(msgpack.packb([zstandard.compress(zeros)] * 500)))
    assert formats == ["Zstandard", "MessagePack"] and len(text) < 16 * MB
    print("The console's peak memory:", peak_bytes(console) // MB, "MB")
    assert peak_bytes(console) < len(zeros)
    assert [decoded(console, gzip.compress(b"x" * size))[2] is None for size in (8 * MB, 8 * MB + 1)] == [True, False]


def test_shared_references_are_not_expanded(server: Server, start_console: Callable[..., Console]) -> None:
    console, level = start_console(server), ["leaf"]
    for _ in range(60):
        level = [level, level]
    for value in (pickle.dumps(level), written_by("java", "Values.java", "doubling")):
        _, text, problem = decoded(console, value)
        assert (text.count("leaf"), text.count("*"), problem) == (1, 60, None)
    _, text, problem = decoded(console, pickle.dumps(["x" * MB] * 1000))
    assert (text.count("x"), text.count("*1"), problem) == (MB, 999, None)


def test_a_damaged_value_is_reported_and_other_bytes_are_left_alone(server: Server, start_console: Callable[..., Console]) -> None:
    console = start_console(server)
    for name in ("gzip", "Zstandard", "LZ4"):
        formats, text, problem = decoded(console, COMPRESSIONS[name](b"some text" * 100)[:-3])
        assert (formats, text) == ([name], "") and "is damaged" in str(problem)
    for value in (b"\xdd\xff\xff\xff\xff", b"\x89PNG\r\n\x1a\n", b"\xff\x00\x00\x00abc", b"a:99999999999:{}"):
        assert decoded(console, value) == ([], "", None)
