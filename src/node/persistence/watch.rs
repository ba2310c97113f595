//! What the last look at the files of the open AOF has found, and when the next look and repair are due.

use std::time::Duration;

use seawall_runtime::Monotonic;

#[derive(Clone, PartialEq)]
pub(super) enum Loss {
    /// The file of this name is missing.
    Removed(String),
    Replaced,
}

#[derive(Default)]
pub(super) struct Watch {
    pub look_at: Monotonic,
    pub seen: Option<Loss>,
    pub repair_at: Monotonic,
    pub retry: Duration,
}
