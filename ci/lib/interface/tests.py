"""Runs rustdoc and the comparison on two small crates, of which one re-exports the other."""

import functools
import subprocess
import unittest
from pathlib import Path
from tempfile import TemporaryDirectory

from .accepted import is_listed, sections_of
from .comparison import Comparison
from .listing import Listing, listing_of
from .rustdoc import Workspace, document
from .stored import parsed, text_of

FILES = {
    "Cargo.toml": '[workspace]\n[package]\nname = "app"\nedition = "2024"\n[dependencies]\nbase.path = "base"\n',
    "src/lib.rs": "pub use base as store;",
    "base/Cargo.toml": '[package]\nname = "base"\nedition = "2024"\n',
}
RELEASED = """
    #[derive(Clone)] pub struct Key { pub size: u8, hidden: u16 }
    impl Key { pub fn size(&self) -> u8 { 0 } pub fn same(self) -> Self { self } }
    pub enum Role { Primary, Replica(u32) }
    #[non_exhaustive] pub enum Fault { Crash }
    pub trait Clock { fn now(&self); }
    pub fn hash<T: Clone>(_: T, _: &Key) {}
    pub mod limits { pub const MAX: i8 = 1; pub struct Key; }
    #[derive(Default)] pub struct Stats { pub hits: u64 }
    pub struct Size(pub usize);
    pub struct Options { pub port: u16 }
    pub enum Event { Down { since: i64 } }
"""
# Text of the released crate, its replacement, and the name that this breaks.
EDITS = [
    ("#[derive(Clone)]", "", "Key::impl Clone"),
    ("pub size", "size", "Key::size"),
    ("hidden: u16", "hidden: std::cell::Cell<u16>", "Key::impl Sync"),
    ("size(&self)", "size(&mut self)", "Key::size()"),
    ("pub fn same", "fn same", "Key::same()"),
    ("Primary,", "Primary, Witness,", "Role::_"),
    ("(u32)", "(u64)", "Role::Replica"),
    ("fn now(&self);", "fn now(&self); fn sleep();", "Clock::sleep()"),
    ("&Key", "&limits::Key", "hash()"),
    ("pub const MAX", "const MAX", "limits::MAX"),
    ("pub hits: u64", "pub hits: u64, slow: u64", "Stats::.."),
    ("(pub usize)", "(pub usize, bool)", "Size::.."),
    ("pub struct Options", "#[non_exhaustive] pub struct Options", "Options::.."),
    ("Down {", "#[non_exhaustive] Down {", "Event::Down"),
]
MOVED = """
    mod keys {
        #[derive(Clone, Debug)] pub struct Name { pub size: Bytes, other: u64, more: u64 }
        impl Name { pub const fn size(&self) -> Bytes { 0 } pub fn same(self) -> Name { self } }
        pub type Bytes = u8;
        pub fn digest<V>(_value: V, _: &Name) where V: Clone {}
    }
    pub use keys::{Bytes, Name, digest as hash};
    #[deprecated] pub type Key = Name;
    pub enum Role { Replica(u32), Primary }
    #[non_exhaustive] pub enum Fault { Crash, Partition }
    pub trait Clock { fn now(&self); fn sleep() {} }
    mod bounds { pub const MAX: i8 = 1; pub struct Key; }
    pub mod limits { pub use crate::bounds::*; }
    #[derive(Default)] pub struct Stats { pub hits: u64, pub misses: u64, #[doc(hidden)] pub slow: u64 }
    pub struct Size(pub usize);
    pub struct Options { pub port: u16 }
    pub enum Event { Down { since: i64 } }
"""
HIDDEN = """
    #[doc(hidden)] pub mod inner { pub fn step() {} }
    mod own { pub struct Hook; #[doc(hidden)] pub struct Probe; }
    #[doc(hidden)] pub use own::Hook;
    pub use own::Probe;
    #[non_exhaustive] pub struct Engine { #[doc(hidden)] pub flex: u8, pub stats: u8 }
    impl Engine { #[doc(hidden)] pub fn spill() {} pub fn run() {} }
    #[doc(hidden)] impl Engine { pub fn fetch() {} }
"""


@functools.cache
def listing(code: str, has_hidden: bool = True) -> Listing:
    with TemporaryDirectory() as name:
        root = Path(name)
        for file, text in (FILES | {"base/src/lib.rs": f"#![allow(dead_code)]{code}"}).items():
            (root / file).parent.mkdir(parents=True, exist_ok=True)
            (root / file).write_text(text)
        subprocess.run(["cargo", "generate-lockfile", "--quiet", "--offline"], cwd=root, check=True)
        return listing_of(Workspace(document(root, root, root / "target"), has_hidden))


def broken_by(code: str, released: str = RELEASED, has_hidden: bool = True) -> set[str]:
    stored = parsed(text_of(listing(released, has_hidden)))
    return {it.path for it in Comparison(stored, listing(code)).breaks()}


class Tests(unittest.TestCase):
    def test_each_breaking_edit_is_found(self) -> None:
        code = RELEASED
        for old, new, _ in EDITS:
            code = code.replace(old, new)
        self.assertEqual(broken_by(code), {f"app::store::{name}" for _, _, name in EDITS})

    def test_moves_aliases_and_additions_pass(self) -> None:
        self.assertEqual(broken_by(MOVED), set())

    def test_hidden_names_count_only_if_the_release_has_promised_them(self) -> None:
        code = "#[non_exhaustive] pub struct Engine {}"
        shown = {"Engine::stats", "Engine::run()"}
        hidden = {"inner", "Hook", "Probe", "Engine::flex", "Engine::spill()", "Engine::fetch()"}
        self.assertEqual(broken_by(code, HIDDEN, has_hidden=False), {f"app::store::{name}" for name in shown})
        self.assertEqual(broken_by(code, HIDDEN), {f"app::store::{name}" for name in shown | hidden})

    def test_stored_listing_is_read_back_whole(self) -> None:
        self.assertEqual(parsed(text_of(listing(RELEASED))), listing(RELEASED))

    def test_rows_belong_to_their_release(self) -> None:
        page = "## Since b2\nNone.\n## Since a1\n| `app` | `x`, `y()` | `z` |\n## Other\n| `app` | `v` | `w` |\n"
        self.assertEqual(sections_of(page), {"b2": set(), "a1": {"app::x", "app::y()"}})

    def test_row_without_replacement_is_refused(self) -> None:
        self.assertRaises(ValueError, sections_of, "## Since a1\n| `app` | `x` | |\n")

    def test_star_covers_only_the_members_of_its_path(self) -> None:
        paths = ["app::Key::size", "app::Key", "app::Keys::size"]
        self.assertEqual([is_listed(path, {"app::Key::*"}) for path in paths], [True, False, False])
