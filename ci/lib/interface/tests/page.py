"""The manual's lists excuse changes up to the oldest kept release, and none after it."""

import unittest

from ..accepted import is_listed, sections_of
from ..check import FOR_BREAKS, FOR_THE_PAGE, Check
from .crates import broken_paths, listing, released

OLD = "pub enum Bug { A } pub struct Stats {} pub fn gone() {} pub fn run() {} #[doc(hidden)] pub enum Step { A }"
KEPT = "pub enum Bug { A, B } pub struct Stats { pub hits: u8 } pub fn run() {} #[doc(hidden)] pub enum Step { A, B }"
# It has further variants, for which the page already has rows, and it lacks a function.
LATER = KEPT.replace("A, B", "A, B, #[doc(hidden)] C").replace("pub fn run() {}", "")
PAGE = "## Since old\n| `seawall` | `Bug::_`, `Step::_`, `gone()` | something else |\n"
EXCUSE = "| `seawall` | `run()` | nothing |\n"


def check(page: str, code: str) -> Check:
    old = listing(seawall=OLD)
    return Check(page, listing(seawall=code), {"kept": released(listing(seawall=KEPT), old)}, {"old": old})


def advice(page: str, code: str) -> list[str]:
    return [it.advice for it in check(page, code).failures()]


class Page(unittest.TestCase):
    def test_listed_changes_and_new_fields_before_the_kept_release_pass(self) -> None:
        self.assertEqual(advice(PAGE, KEPT), [])

    def test_change_before_the_kept_release_must_stay_listed(self) -> None:
        self.assertEqual(check(PAGE.replace(", `gone()`", ""), KEPT).breaks(), ["old: seawall::gone() is gone"])

    def test_old_rows_do_not_excuse_later_breaks(self) -> None:
        self.assertEqual(broken_paths(check(PAGE, LATER)), {"seawall::Bug::_", "seawall::Step::_", "seawall::run()"})

    def test_new_row_is_refused_and_excuses_nothing(self) -> None:
        self.assertEqual(advice(PAGE + EXCUSE, LATER), [FOR_BREAKS, FOR_THE_PAGE])
        self.assertIn("kept: seawall::run() is gone", check(PAGE + EXCUSE, LATER).breaks())

    def test_new_section_is_refused_and_excuses_nothing(self) -> None:
        for heading in ("## Since kept", "### Changes since `kept`", "## Since old"):
            self.assertEqual(advice(f"{heading}\n{PAGE}", KEPT), [FOR_THE_PAGE])
            self.assertIn("kept: seawall::run() is gone", check(f"{heading}\n{EXCUSE}{PAGE}", LATER).breaks())

    def test_rows_belong_to_their_release(self) -> None:
        page = "## Since b2\nNone.\n## Since a1\n| `app` | `x`, `y()` | `z` |\n## Other\n| `app` | `v` | `w` |\n"
        self.assertEqual(sections_of(page), {"b2": set(), "a1": {"app::x", "app::y()"}})

    def test_row_without_replacement_is_refused(self) -> None:
        self.assertRaises(ValueError, sections_of, "## Since a1\n| `app` | `x` | |\n")

    def test_star_covers_only_the_members_of_its_path(self) -> None:
        paths = ["app::Key::size", "app::Key", "app::Keys::size"]
        self.assertEqual([is_listed(path, {"app::Key::*"}) for path in paths], [True, False, False])
