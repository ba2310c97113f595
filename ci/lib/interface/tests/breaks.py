"""Which edits break a program of a release."""

import unittest

from ..check import Check
from ..listing import Listing
from ..stored import parsed, text_of
from .crates import broken_paths, check, listing, released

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
    pub enum Bug { Lost } impl Bug { const ROWS: &[u8] = &[1]; pub const ALL: [u8; Bug::ROWS.len()] = [0; Bug::ROWS.len()]; }
    pub enum Harm { Kill, #[doc(hidden)] Wipe }
    pub trait Disk { fn sync(&self); }
    pub trait File { fn close(&self) {} }
    pub struct Limit { pub bytes: u32 }
    pub struct Faults { pub torn: bool }
    pub struct Tokio;
    #[non_exhaustive] pub struct Plan { pub nodes: u8 }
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
    ("fn now(&self);", "fn now(&self); fn sleep(&self);", "Clock::sleep()"),
    ("&Key", "&limits::Key", "hash()"),
    ("pub const MAX", "const MAX", "limits::MAX"),
    ("pub hits: u64", "pub hits: u64, slow: u64", "Stats::.."),
    ("(pub usize)", "(pub usize, bool)", "Size::.."),
    ("pub struct Options", "#[non_exhaustive] pub struct Options", "Options::.."),
    ("Down {", "#[non_exhaustive] Down {", "Event::Down"),
    ("&[1]", "&[1, 2]", "Bug::ALL"),
    ("Kill,", "Kill, #[doc(hidden)] Pause,", "Harm::_"),
    ("fn sync(&self);", "fn sync(&self); #[doc(hidden)] fn size() {}", "Disk::(dyn)"),
    ("fn close(&self) {}", "fn close(&self);", "File::close()"),
    ("pub bytes: u32", "pub bytes: u32, pub keys: u32", "Limit::keys"),
    ("pub torn: bool", "pub torn: bool, #[doc(hidden)] pub late: bool", "Faults::late"),
    ("Tokio;", "Tokio {}", "Tokio::(value)"),
]
MOVED = """
    mod keys {
        #[derive(Clone, Debug)] pub struct Name { pub size: Bytes, pub age: u8, other: u64, more: u64 }
        impl Name { pub const fn size(&self) -> Bytes { 0 } pub fn same(self) -> Name { self } }
        pub type Bytes = u8;
        pub fn digest<V>(_value: V, _: &Name) where V: Clone {}
    }
    pub use keys::{Bytes, Name, digest as hash};
    #[deprecated] pub type Key = Name;
    pub enum Role { Replica(u32), Primary }
    #[non_exhaustive] pub enum Fault { Crash, Partition }
    pub trait Clock { fn now(&self); fn sleep(&self) {} }
    mod bounds { pub const MAX: i8 = 1; pub struct Key; }
    pub mod limits { pub use crate::bounds::*; }
    #[derive(Default)] pub struct Stats { pub hits: u64 }
    pub struct Size(pub usize);
    pub struct Options { pub port: u16 }
    pub enum Event { Down { since: i64 } }
    pub enum Bug { Lost } impl Bug { const ROWS: &[u8] = &[1]; pub const ALL: [u8; Bug::ROWS.len()] = [0; Bug::ROWS.len()]; }
    pub enum Harm { Kill, #[doc(hidden)] Wipe }
    pub trait Disk { fn sync(&self); }
    pub trait File { fn close(&self) {} }
    pub struct Limit { pub bytes: u32 }
    pub struct Faults { pub torn: bool }
    pub struct Tokio;
    #[non_exhaustive] pub struct Plan { pub nodes: u8, pub clients: u8 }
"""
HIDDEN = """
    #[doc(hidden)] pub mod inner { pub fn step() {} }
    mod own { pub struct Hook; #[doc(hidden)] pub struct Probe; }
    #[doc(hidden)] pub use own::Hook;
    pub use own::Probe;
    #[non_exhaustive] pub struct Engine { #[doc(hidden)] pub flex: u8, pub stats: u8 }
    impl Engine { #[doc(hidden)] pub fn spill() {} pub fn run() {} }
    #[doc(hidden)] impl Engine { pub fn fetch() {} }
    impl From<Hook> for Engine { fn from(_: Hook) -> Engine { todo!() } }
"""
WITHOUT_HIDDEN = "#[non_exhaustive] pub struct Engine {}"
SHOWN = {"Engine::stats", "Engine::run()"}


def listing_with(code: str) -> Listing:
    """The code stands in a crate that the main crate re-exports."""
    return listing(store=code, seawall="pub use store;")


def edited() -> Listing:
    code = RELEASED
    for old, new, _ in EDITS:
        code = code.replace(old, new)
    return listing_with(code)


def paths(names: set[str]) -> set[str]:
    return {f"seawall::store::{name}" for name in names}


class Breaks(unittest.TestCase):
    def test_each_breaking_edit_is_found(self) -> None:
        self.assertEqual(broken_paths(check(listing_with(RELEASED), edited())), paths({name for _, _, name in EDITS}))

    def test_moves_aliases_and_additions_break_nothing(self) -> None:
        self.assertEqual(check(listing_with(RELEASED), listing_with(MOVED)).breaks(), [])

    def test_hidden_names_are_free(self) -> None:
        self.assertEqual(broken_paths(check(listing_with(HIDDEN), listing_with(WITHOUT_HIDDEN))), paths(SHOWN))

    def test_struct_that_had_a_hidden_field_may_grow(self) -> None:
        code = "pub struct Settings { pub port: u16, #[doc(hidden)] pub region: u8 }"
        grown = code.replace("pub port: u16,", "pub port: u16, #[doc(hidden)] pub proxy_port: u16,")
        self.assertEqual(check(listing_with(code), listing_with(grown)).breaks(), [])

    def test_hidden_names_count_if_an_earlier_release_has_promised_them(self) -> None:
        kept = released(listing_with(HIDDEN), listing_with(HIDDEN))
        hidden = {"inner", "Hook", "Probe", "Engine::flex", "Engine::spill()", "Engine::fetch()", "Engine::impl From<Hook>"}
        self.assertEqual(broken_paths(Check("", listing_with(WITHOUT_HIDDEN), {"kept": kept}, {})), paths(SHOWN | hidden))

    def test_hidden_module_promises_only_what_an_earlier_release_had_in_it(self) -> None:
        grown = listing_with(HIDDEN.replace("pub fn step() {}", "pub fn step() {} pub fn later() {}"))
        self.assertEqual(released(grown, listing_with(HIDDEN))["module store::inner"].names, {"step()"})

    def test_stored_listing_is_read_back_whole(self) -> None:
        for code in (RELEASED, HIDDEN):
            self.assertEqual(parsed(text_of(listing_with(code))), listing_with(code))
