"""What a run takes over from the run before it."""

import unittest
from pathlib import Path
from tempfile import TemporaryDirectory

from ..cargo import cargo_doc
from ..listing import CRATES
from .crates import listing_in, write_workspace

CRATES_BEFORE = {"store": "pub fn get() {}", "seawall": "pub fn start() {}", "tools": ""}


class Builds(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(TemporaryDirectory()))
        listing_in(self.root, CRATES_BEFORE)

    def test_second_run_follows_edits_and_keeps_the_rest(self) -> None:
        unchanged = self.root / "target/json/doc/store.json"
        written = unchanged.stat().st_mtime_ns
        now = listing_in(self.root, {"store": CRATES_BEFORE["store"], "seawall": "pub fn stop() {}"})
        self.assertEqual((now[CRATES].names, now["module seawall"].names), ({"seawall", "store"}, {"stop()"}))
        self.assertEqual(unchanged.stat().st_mtime_ns, written)

    def test_run_for_html_does_not_make_old_json_look_new(self) -> None:
        edited = CRATES_BEFORE | {"store": "pub fn set() {}"}
        write_workspace(self.root, edited)
        cargo_doc(self.root, self.root / "target/html", self.root / "target/build", [], {})
        self.assertEqual(listing_in(self.root, edited)["module store"].names, {"set()"})
