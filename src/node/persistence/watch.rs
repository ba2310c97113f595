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
    /// The name and the length of the open increment. `None` after the server itself has cut it back.
    pub increment: Option<(String, u64)>,
    /// An increment that another program has truncated, or has copied a shorter file over.
    pub shrunk: Option<String>,
}

impl Watch {
    pub fn note_length(&mut self, name: &str, bytes: u64) {
        let before = self.increment.replace((name.to_owned(), bytes));
        if before.is_some_and(|(earlier, most)| earlier == name && bytes < most) {
            self.shrunk = Some(name.to_owned());
        }
    }
}
