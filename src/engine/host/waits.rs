//! The commands that modules have blocked and not yet answered, and the *writers* among them.
//!
//! A writer is a write command that has blocked its client without naming keys to wait for. Its module has left the work
//! to a thread, which may change the data at any time until it answers, even if the client has gone.

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_base::time::Monotonic;

use super::terms::Ticket;
use crate::clients::client::SessionHandle;

/// After this time a writer no longer holds up other requests or a replica's stream.
const DELAY_MAX: Duration = Duration::from_secs(60);

/// A command that a module has blocked, and has not answered yet.
pub(super) struct Waiting {
    /// `None` once the client has left or has got a reply.
    pub client: Option<SessionHandle>,
    /// A thread may still write for it.
    pub is_writer: bool,
    /// It is a writer that has been replicated already, so replicas do the work of its thread too.
    pub is_repeated: bool,
    /// The server was a primary when it admitted the command.
    pub is_of_primary: bool,
    pub since: Monotonic,
    /// The keys that a writer's command names, each with its database.
    pub keys: Vec<(usize, Vec<u8>)>,
    /// A request waits for the end of this writer.
    pub is_awaited: bool,
}

impl Waiting {
    /// Whether other work still waits for it. A command that never ends must not stop that for good.
    pub fn may_delay_others(&self, now: Monotonic) -> bool {
        now < self.since + DELAY_MAX
    }
}

/// All blocked commands of modules.
#[derive(Default)]
pub(super) struct Waits {
    all: BTreeMap<Ticket, Waiting>,
    /// The number of writers among them. The gates ask for it with each request.
    writers: usize,
    repeated_writers: usize,
}

impl Waits {
    /// Adds a command. One that runs again and blocks again keeps its ticket, and replaces its earlier entry.
    pub fn insert(&mut self, ticket: Ticket, waiting: Waiting) {
        self.remove(ticket);
        self.writers += usize::from(waiting.is_writer);
        self.repeated_writers += usize::from(waiting.is_repeated);
        self.all.insert(ticket, waiting);
    }

    /// Forgets a command whose module has ended its work for it.
    pub fn remove(&mut self, ticket: Ticket) -> Option<Waiting> {
        let waiting = self.all.remove(&ticket)?;
        self.writers -= usize::from(waiting.is_writer);
        self.repeated_writers -= usize::from(waiting.is_repeated);
        Some(waiting)
    }

    pub fn get(&self, ticket: Ticket) -> Option<&Waiting> {
        self.all.get(&ticket)
    }

    /// Notes that a command's client waits no longer, and returns that client if it did. The command itself stays, since
    /// its thread may still be at work.
    pub fn take_client(&mut self, ticket: Ticket) -> Option<SessionHandle> {
        self.all.get_mut(&ticket)?.client.take()
    }

    /// Notes that a request waits for the end of a writer.
    pub fn await_end(&mut self, ticket: Ticket) {
        if let Some(waiting) = self.all.get_mut(&ticket) {
            waiting.is_awaited = true;
        }
    }

    #[inline]
    pub fn has_writers(&self) -> bool {
        self.writers > 0
    }

    pub fn writer_count(&self) -> usize {
        self.writers
    }

    pub fn has_repeated_writers(&self) -> bool {
        self.repeated_writers > 0
    }

    pub fn writers(&self) -> impl Iterator<Item = (Ticket, &Waiting)> {
        self.all.iter().filter(|(_, it)| it.is_writer).map(|(ticket, it)| (*ticket, it))
    }

    pub fn check_invariants(&self) {
        debug_assert_eq!(
            self.writers,
            self.writers().count(),
            "a handover waits for each writer, and for no other"
        );
        debug_assert!(
            self.all.values().all(|it| it.is_writer || it.keys.is_empty() && !it.is_awaited),
            "requests wait only for writers"
        );
    }
}
