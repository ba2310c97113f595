//! Looks for the clients' passwords in all that a server writes: to files, to sockets and to its log.

use std::cell::Cell;

use crate::environment::NodeId;
use crate::events::Rule;
use crate::replies;
use crate::world::World;

const NO_PASSWORD: Rule =
    Rule::new("no-password", "No file, log line, reply or replication stream has a client's password.");

/// Each password begins with this, and nothing else has it.
const MARK: &str = "PaSsW0rD";

thread_local!(static IS_WATCHING: Cell<bool> = const { Cell::new(false) });
thread_local!(static FOUND: Cell<Option<(NodeId, &'static str)>> = const { Cell::new(None) });

pub(super) fn password(number: usize) -> String {
    format!("{MARK}{number}")
}

/// A write may happen while parts of the world are borrowed, so it is judged after its poll.
pub(super) fn watch() {
    if !IS_WATCHING.replace(true) {
        World::current().observers.add(|_| {
            if let Some((node, place)) = FOUND.take()
                && World::current().on_env(|env| env.node(node).is_server)
            {
                replies::accuse(node, NO_PASSWORD.broken(format!("a server writes a password to {place}")));
            }
        });
    }
}

pub fn is_watching() -> bool {
    IS_WATCHING.get()
}

/// The machine whose code runs writes these bytes.
pub fn on_output(place: &'static str, bytes: &[u8]) {
    if is_watching() && memchr::memmem::find(bytes, MARK.as_bytes()).is_some() {
        FOUND.set(World::running_node().map(|(node, _)| (node, place)));
    }
}
