"""Which new names are visible, and how the manual offers them."""

import unittest

from ..check import Check
from .crates import check, listing

RELEASED = """
    pub mod node { #[non_exhaustive] pub struct Node {} }
    #[non_exhaustive] pub enum Fault { Crash }
    pub trait Clock {}
    #[doc(hidden)] pub fn probe() {}
    #[doc(hidden)] pub mod inner { pub struct Hook; }
"""
GROWN = """
    pub mod node {
        #[derive(Clone)] #[non_exhaustive] pub struct Node { pub id: u8, #[doc(hidden)] pub age: u8 }
        impl Node { pub fn stop(&self) {} #[doc(hidden)] pub fn step(&self) {} pub(crate) fn turn(&self) {} }
        #[doc(hidden)] impl Node { pub fn spill(&self) {} }
    }
    #[non_exhaustive] pub enum Fault { Crash, Pause, #[doc(hidden)] Wipe }
    pub trait Clock { fn now(&self) {} #[doc(hidden)] fn sleep(&self) {} }
    pub fn probe() {}
    #[doc(hidden)] pub mod inner { pub struct Hook; pub struct Timer; }
    pub use inner::Hook;
    mod own { #[doc(hidden)] pub mod table {} #[doc(hidden)] pub struct Row; }
    #[doc(inline)] pub use own::table;
    pub use own::Row;
    pub use node::Node as Server;
    #[doc(hidden)] pub use tools::*;
    pub mod backup { pub struct Plan { pub keys: u8 } pub fn restore() {} }
"""
NEW_MEMBERS = ["node::Node::id", "node::Node::stop()", "Fault::Pause", "Clock::now()"]
NEW_NAMES = [*NEW_MEMBERS, "probe()", "Hook", "table", "Server", "backup"]
NEW_PATHS = {"tools", *(f"seawall::{name}" for name in NEW_NAMES)}


def offering(*paths: str) -> Check:
    grown = listing(tools="pub fn run() {}", serve="#![doc(hidden)] pub fn serve() {}", seawall=GROWN)
    page = "| to | use |\n|---|---|\n" + "".join(f"| do `this` | `{path}` |\n" for path in paths) + "\n## More\n| x | `Hook` |\n"
    return check(listing(seawall=RELEASED), grown, page)


class Additions(unittest.TestCase):
    def test_each_new_visible_name_is_found(self) -> None:
        self.assertEqual(set(offering().additions()), NEW_PATHS)

    def test_new_name_fails_the_check_with_advice(self) -> None:
        (failure,) = offering().failures()
        self.assertIn("seawall::probe() is a new visible name", failure.errors)
        self.assertIn("private or mark it #[doc(hidden)]", failure.advice)

    def test_offered_names_pass(self) -> None:
        names = [*NEW_NAMES, "backup::Plan", "backup::restore()", "tools::run()"]
        self.assertEqual(offering(*names).failures(), [])

    def test_offer_of_a_released_type_does_not_cover_new_members(self) -> None:
        self.assertEqual(set(offering("node::Node").additions()), NEW_PATHS)

    def test_offer_of_one_item_does_not_cover_its_module(self) -> None:
        expected = NEW_PATHS - {"seawall::backup"} | {"seawall::backup::restore()"}
        self.assertEqual(set(offering("backup::Plan").additions()), expected)

    def test_offer_of_a_missing_or_hidden_name_is_refused(self) -> None:
        wrong = ["node::Nod", "node::Node::step()", "serve::serve()"]
        self.assertEqual([error.split()[0] for error in offering("node::Node", *wrong).wrong_offers()], wrong)
