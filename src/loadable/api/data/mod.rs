//! The built-in types of keys, and dictionaries. Values are read in place, and changed by commands.

mod access;
mod dictionaries;
mod generic;
mod hashes;
mod lists;
mod scanning;
mod sorted_sets;
mod streams;
mod string_copies;
mod strings;

use crate::ffi::Family;

pub const FAMILIES: &[Family] = &[
    ("Sizes, expiry and eviction", &[generic::FUNCTIONS]),
    ("Keys with strings", &[strings::FUNCTIONS]),
    ("Lists", &[lists::FUNCTIONS]),
    ("Hashes", &[hashes::FUNCTIONS]),
    ("Sorted sets", &[sorted_sets::FUNCTIONS]),
    ("Streams", &[streams::FUNCTIONS]),
    ("Scans", &[scanning::FUNCTIONS]),
    ("Dictionaries", &[dictionaries::FUNCTIONS]),
];
