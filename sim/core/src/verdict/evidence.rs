//! What the program was told about each request, and what has become of its write.

use std::time::Duration;

use seawall_base::text::parse_u64;

use super::Observed;
use super::lineage::Lineage;
use super::log::{Connection, Log, Operation};

/// A run, with what several checks derive from it. Operations are named by their places in the log.
pub(super) struct Evidence<'a> {
    pub observed: &'a Observed,
    pub log: &'a Log,
    lineage: Lineage,
    /// For each operation, the next WAIT or WAITAOF on its connection.
    next_waits: Vec<Option<usize>>,
    /// For each connection, when its first request was sent that has got no answer.
    first_unanswered: Vec<Option<Duration>>,
}

impl<'a> Evidence<'a> {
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

    pub fn all(&self) -> impl DoubleEndedIterator<Item = (usize, &'a Operation)> + use<'a> {
        self.log.operations.iter().enumerate()
    }

    pub fn operation(&self, id: usize) -> &'a Operation {
        &self.log.operations[id]
    }

    pub fn connection(&self, id: usize) -> &'a Connection {
        &self.log.connections[self.operation(id).connection]
    }

    pub fn process(&self, id: usize) -> usize {
        self.connection(id).process
    }

    pub fn end_of_process(&self, process: usize) -> Duration {
        self.log.processes[process].ended.unwrap_or(self.observed.ended)
    }

    pub fn next_wait(&self, id: usize) -> Option<&'a Operation> {
        self.next_waits[id].map(|wait| self.operation(wait))
    }

    /// Whether the program may rely on it: it has succeeded, and so has the WAIT behind it, if there is one.
    pub fn is_acknowledged(&self, id: usize) -> bool {
        self.operation(id).has_succeeded() && self.next_wait(id).is_none_or(is_satisfied)
    }

    /// When the program learnt that it would never know the outcome. A library that loses a part of a pipeline's replies
    /// drops the others too.
    pub fn given_up(&self, id: usize) -> Option<Duration> {
        let operation = self.operation(id);
        let closed = self.connection(id).closed.unwrap_or(self.observed.ended);
        let unanswered = self.first_unanswered[operation.connection];
        if operation.answered().is_none_or(|at| unanswered.is_some_and(|sent| sent < at)) {
            return Some(closed).filter(|_| !self.connection(id).skips_replies);
        }
        self.next_wait(id).filter(|wait| !is_satisfied(wait)).map(|wait| wait.answered().unwrap_or(closed))
    }

    /// Whether the data with one serial contain the write with another.
    pub fn contains(&self, data: u64, write: u64) -> bool {
        self.log
            .versions
            .as_ref()
            .map_or_else(|| self.lineage.contains(data, write), |it| it.contains(data, write))
    }

    /// Whether it has changed data, and the healed deployment lacks that change.
    pub fn is_lost(&self, id: usize) -> bool {
        let has_it = |data: &u64| self.contains(*data, self.operation(id).serial);
        self.observed.primaries.as_ref().is_some_and(|primaries| !primaries.values().any(has_it))
    }

    pub fn has_survived(&self, id: usize) -> bool {
        self.observed.primaries.is_some() && self.operation(id).serial != 0 && !self.is_lost(id)
    }
}

/// Whether a WAIT, WAITAOF or REGION WAIT has counted as many copies as it has asked for.
fn is_satisfied(wait: &Operation) -> bool {
    let Some(reply) = wait.reply().filter(|_| wait.has_succeeded()) else { return false };
    let counts = reply.as_integer().map_or_else(|| reply.integers(), |count| vec![count]);
    counts
        .into_iter()
        .zip(&wait.commands[0][wait.name().split('|').count()..])
        .all(|(count, wanted)| Some(count as u64) >= parse_u64(wanted))
}
