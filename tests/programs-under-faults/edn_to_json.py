"""Reads a history with the library edn_format, and prints it as JSON lines: `edn_to_json.py FILE`."""

import json
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path

import edn_format


def plain(value: object) -> object:
    if isinstance(value, edn_format.Keyword):
        return value.name
    if isinstance(value, Mapping):
        return {plain(key): plain(item) for key, item in value.items()}
    if isinstance(value, Sequence) and not isinstance(value, str):
        return [plain(item) for item in value]
    return value


for event in edn_format.loads_all(Path(sys.argv[1]).read_text(encoding="utf-8")):
    print(json.dumps(plain(event)))
