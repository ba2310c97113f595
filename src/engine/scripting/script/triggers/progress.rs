//! How far the triggers of the open batch have come, and what their request still has to do when they are suspended.

use super::queue::Queue;
use crate::Flow;
use crate::command::table::CommandId;

/// Ends a chain of triggers in which each writes the next expired key.
const FURTHER_EVENTS_MAX: usize = 10_000;

#[derive(Debug)]
pub(super) struct Progress {
    /// The events that are being worked off. Later ones wait in the queue of the engine.
    pub queue: Queue,
    /// The index of the present event, and that of its present trigger.
    pub event: usize,
    pub trigger: usize,
    /// What the present run has counted so far, if it is suspended itself.
    pub instructions: Option<u64>,
    pub events_left: usize,
    /// The size that the keyspace may reach.
    pub keyspace_bytes_max: usize,
}

impl Progress {
    pub fn new(queue: Queue, keyspace_bytes_max: usize) -> Progress {
        let events_left = 2 * queue.len() + FURTHER_EVENTS_MAX;
        Progress { queue, event: 0, trigger: 0, instructions: None, events_left, keyspace_bytes_max }
    }
}

/// A request whose triggers are suspended. Its batch is open, so its reply must not leave yet.
#[derive(Debug)]
pub(super) struct Unanswered {
    pub progress: Progress,
    pub reply: Vec<u8>,
    pub flow: Flow,
    /// Its command, unless it was a suspended script before, whose end has counted it and applied CLIENT REPLY.
    pub uncounted: Option<CommandId>,
}
