//! The built-in types of keys, and dictionaries.

use crate::ffi::Family;

pub const FAMILIES: &[Family] = &[];
