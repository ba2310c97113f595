//! What the program was told about each request, and what has become of its write.
//!
//! An *operation* is a command or a transaction, and an `id` is its place in the log. Each write has a *serial*, and
//! data have the serial of their last write. The *healed deployment* is what runs after all faults have ended.
//!
//! The two questions are independent. A write is *acknowledged* or *given up* by what the program has seen. It is
//! *lost* or has *survived* by what the healed deployment has. If the deployment has not healed, it is neither.

use std::time::Duration;

use seawall_base::text::parse_u64;

use super::Observed;
use super::connection::Connection;
use super::lineage::Lineage;
use super::log::Log;
use super::operation::Operation;

/// A run, with what several checks derive from it. Operations are named by their places in the log.
pub(super) struct Evidence<'a> {
    pub observed: &'a Observed,
    pub log: &'a Log,
    /// The tree of the writes, which says which data contain which write.
    lineage: Lineage,
    /// For each operation, the next WAIT or WAITAOF on its connection.
    next_waits: Vec<Option<usize>>,
    /// For each connection, when its first request was sent that has got no answer.
    first_unanswered: Vec<Option<Duration>>,
}

impl<'a> Evidence<'a> {
    /// Builds the indexes in one pass from the end of the log, so that no check has to search it.
    pub fn new(observed: &'a Observed) -> Evidence<'a> {
        let log = &observed.log;
        let (mut waits, mut first_unanswered) =
            (vec![None; log.connections.len()], vec![None; log.connections.len()]);
        let mut next_waits = vec![None; log.operations.len()];
        for (id, operation) in log.operations.iter().enumerate().rev() {
            next_waits[id] = waits[operation.connection];
            if operation.is_wait() {
                waits[operation.connection] = Some(id);
            }
            if operation.answer.is_none() {
                first_unanswered[operation.connection] = Some(operation.sent);
            }
        }
        Evidence { observed, log, lineage: Lineage::new(&log.parents), next_waits, first_unanswered }
    }

    /// All operations with their IDs, in the order in which they were sent.
    pub fn all(&self) -> impl DoubleEndedIterator<Item = (usize, &'a Operation)> + use<'a> {
        self.log.operations.iter().enumerate()
    }

    pub fn operation(&self, id: usize) -> &'a Operation {
        &self.log.operations[id]
    }

    /// The connection on which the operation `id` was sent.
    pub fn connection(&self, id: usize) -> &'a Connection {
        &self.log.connections[self.operation(id).connection]
    }

    /// The number of the process that has sent the operation `id`.
    pub fn process(&self, id: usize) -> usize {
        self.connection(id).process
    }

    /// When a process has ended. One that was not seen to end has lived as long as the program.
    pub fn end_of_process(&self, process: usize) -> Duration {
        self.log.processes[process].ended.unwrap_or(self.observed.ended)
    }

    /// The next WAIT, WAITAOF or REGION WAIT on the same connection. It confirms all earlier writes of that connection.
    pub fn next_wait(&self, id: usize) -> Option<&'a Operation> {
        self.next_waits[id].map(|wait| self.operation(wait))
    }

    /// Whether the program may rely on an operation: it has succeeded, and so has the WAIT behind it, if there is one.
    /// A program whose WAIT has failed was told that the write may be lost.
    pub fn is_acknowledged(&self, id: usize) -> bool {
        self.operation(id).has_succeeded() && self.next_wait(id).is_none_or(is_satisfied)
    }

    /// The number of acknowledged operations that have changed data.
    pub fn acknowledged_writes(&self) -> usize {
        self.all().filter(|(id, it)| it.serial != 0 && self.is_acknowledged(*id)).count()
    }

    /// When the program learnt that it would never know the outcome of an operation, so that it had a reason to send it
    /// again. `None` if it knows the outcome, or has not asked for it.
    pub fn given_up(&self, id: usize) -> Option<Duration> {
        let (operation, connection) = (self.operation(id), self.connection(id));
        let closed = connection.closed.unwrap_or(self.observed.ended);
        // A library that loses a part of a pipeline's replies drops the others too.
        let unanswered = self.first_unanswered[operation.connection];
        if operation.answered().is_none_or(|at| unanswered.is_some_and(|sent| sent < at)) {
            // After CLIENT REPLY the program expects no reply, and does not miss it.
            return if connection.skips_replies { None } else { Some(closed) };
        }
        let wait = self.next_wait(id)?;
        if is_satisfied(wait) { None } else { Some(wait.answered().unwrap_or(closed)) }
    }

    /// Whether the data with the serial `data` contain the write with the serial `write`. All data contain the serial
    /// 0.
    pub fn contains(&self, data: u64, write: u64) -> bool {
        match &self.log.versions {
            Some(versions) => versions.contains(data, write),
            None => self.lineage.contains(data, write),
        }
    }

    /// Whether an operation has changed data, and the healed deployment lacks that change. One primary that has it is
    /// enough, since each shard of a cluster has only its own writes.
    pub fn is_lost(&self, id: usize) -> bool {
        let has_it = |data: &u64| self.contains(*data, self.operation(id).serial);
        self.observed.primaries.as_ref().is_some_and(|primaries| !primaries.values().any(has_it))
    }

    /// Whether an operation has changed data, and the healed deployment has that change.
    pub fn has_survived(&self, id: usize) -> bool {
        self.observed.primaries.is_some() && self.operation(id).serial != 0 && !self.is_lost(id)
    }
}

/// Whether a WAIT, WAITAOF or REGION WAIT has counted as many copies as it has asked for. After a timeout these reply
/// with a smaller number, and not with an error.
fn is_satisfied(wait: &Operation) -> bool {
    let Some(reply) = wait.reply() else { return false };
    if !wait.has_succeeded() {
        return false;
    }
    // WAITAOF asks for two numbers, and replies with two. They follow the name, which has two words in REGION WAIT.
    let counts = reply.as_integer().map_or_else(|| reply.integers(), |count| vec![count]);
    let arguments = &wait.commands[0][wait.name().split('|').count()..];
    counts.into_iter().zip(arguments).all(|(count, wanted)| Some(count as u64) >= parse_u64(wanted))
}
