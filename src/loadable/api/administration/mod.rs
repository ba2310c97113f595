//! Parameters, INFO, users, filters, and the cluster.

use crate::ffi::Family;

pub const FAMILIES: &[Family] = &[];
