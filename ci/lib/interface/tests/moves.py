"""A crate is split into hidden crates, whose items it re-exports under their old paths."""

import unittest

from ..check import Check
from .crates import broken_paths, check, listing

WHOLE = """
    pub mod disk {
        #[derive(Clone)] pub struct Disk { pub size: Bytes, pub(crate) used: u64 }
        impl Disk { pub fn new() -> Self { todo!() } pub(crate) fn crash(&self) {} }
        impl Disk { pub fn id(&self) -> crate::ids::Id { todo!() } }
        pub type Bytes = u64;
        pub trait Device { fn sync(&self); }
        pub(crate) fn repair() {}
    }
    mod ids { pub struct Id; }
    mod clocks { pub mod skew { pub const MAX: u8 = 1; } pub enum Step { Back, Forth } pub fn now() {} }
    pub use clocks::{Step, Step::*, now, skew};
    pub mod faults { pub struct Crash; pub fn inject(_: &crate::disk::Disk) {} }
    pub mod random { pub fn seed() {} }
    pub mod scenario {
        use crate::disk::{Device, Disk};
        pub struct Run { pub disk: Disk }
        pub trait Judge {}
        impl Judge for Disk {}
        impl Device for Run { fn sync(&self) {} }
        impl From<Run> for Disk { fn from(run: Run) -> Disk { run.disk } }
    }
    #[macro_export] macro_rules! point { () => {} }
"""
WORLD = """
    #![doc(hidden)]
    pub mod disk {
        #[derive(Clone)] pub struct Disk { pub size: Bytes, #[doc(hidden)] pub used: u64 }
        impl Disk { pub fn new() -> Self { todo!() } #[doc(hidden)] pub fn crash(&self) {} }
        impl Disk { pub fn id(&self) -> crate::ids::Id { todo!() } }
        pub type Bytes = u64;
        pub trait Device { fn sync(&self); }
        #[doc(hidden)] pub fn repair() {}
    }
    pub mod ids { pub struct Id; }
    mod clocks { pub mod skew { pub const MAX: u8 = 1; } pub enum Step { Back, Forth } pub fn now() {} }
    pub use clocks::*;
    #[doc(hidden)] pub mod crashes { pub struct Crash; #[doc(hidden)] pub fn pause() {} }
    #[macro_export] macro_rules! point { () => {} }
    pub fn only_for_our_crates() {}
"""
SCENARIOS = """
    #![doc(hidden)]
    pub mod faults { pub use world::crashes::*; pub fn inject(_: &world::disk::Disk) {} }
    pub use world::{Step, Step::*, disk};
    mod own {
        pub mod scenario {
            use world::disk::{Device, Disk};
            pub struct Run { pub disk: Disk }
            pub trait Judge {}
            impl Judge for Disk {}
            impl Device for Run { fn sync(&self) {} }
            impl From<Run> for Disk { fn from(run: Run) -> Disk { run.disk } }
        }
    }
    pub use own::*;
"""
FACADE = "pub use scenarios::*; pub use world::{now, point, skew}; pub use seeds as random;"


def split(world: str = WORLD, scenarios: str = SCENARIOS) -> Check:
    parts = listing(seeds="#![doc(hidden)] pub fn seed() {}", world=world, scenarios=scenarios, seawall=FACADE)
    return check(listing(seawall=WHOLE), parts)


def careless_split() -> Check:
    world = WORLD.replace("#[doc(hidden)] pub ", "pub ").replace("pub fn new", "fn new").replace("Forth", "Forth, Stop")
    return split(world, SCENARIOS.replace("#![doc(hidden)]", "").replace("impl Judge for Disk {}", ""))


class Moves(unittest.TestCase):
    def test_moved_items_are_neither_broken_nor_new(self) -> None:
        self.assertEqual(split().failures(), [])

    def test_break_in_a_hidden_crate_is_found_under_its_released_path(self) -> None:
        names = {"disk::Disk::new()", "Step::_", "disk::Disk::impl Judge", "scenario::Judge::impl Judge"}
        self.assertEqual(broken_paths(careless_split()), {f"seawall::{name}" for name in names})

    def test_new_name_in_a_hidden_crate_is_found_if_it_is_re_exported(self) -> None:
        names = {"disk::Disk::used", "disk::Disk::crash()", "disk::repair()", "faults::pause()", "Step::Stop", "Stop"}
        self.assertEqual(set(careless_split().additions()), {"scenarios", *(f"seawall::{name}" for name in names)})
