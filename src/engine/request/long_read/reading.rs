//! A long read within its limits, and what statistics need to know of its request.

use std::time::Duration;

use seawall_base::protocol::reply::Version;
use seawall_base::protocol::request::OwnedRequest;
use seawall_base::time::{Monotonic, Now};

use super::steps::{Context, Steps};
use super::unfinished::Unfinished;
use crate::command::failure::Failure;
use crate::request::prepared::Prepared;
use crate::roles::shards::rounds::Rounds;

/// What a long read may take.
#[derive(Clone, Copy)]
pub(super) struct Limits {
    pub bytes: usize,
    pub slices: u64,
}

/// A client's long read, and its reply so far.
#[derive(Debug)]
pub(crate) struct Reading<R: ?Sized = dyn Steps> {
    reply: Unfinished,
    /// The read's own bytes after its last step.
    held_bytes: usize,
    pub(super) slices: u64,
    /// It writes no more, and is being freed.
    pub(super) has_ended: bool,
    /// Since when it has been waiting for memory.
    pub(super) waits_since: Option<Monotonic>,
    /// Since when it has been above the soft limit on output.
    pub(super) over_since: Option<Monotonic>,
    /// It began in a cluster whose slots were all here, so it asks no other shard.
    pub(super) needs_all_slots: bool,
    read: R,
}

impl<R: Steps> Reading<R> {
    pub(super) fn of(read: R) -> Self {
        let reply = Unfinished::default();
        Reading {
            reply,
            held_bytes: 0,
            slices: 0,
            has_ended: false,
            waits_since: None,
            over_since: None,
            needs_all_slots: false,
            read,
        }
    }
}

impl<R: Steps + ?Sized> Reading<R> {
    pub fn memory_bytes(&self) -> usize {
        self.reply.len() + self.held_bytes
    }

    /// The generation of the state that it still has to read.
    pub(super) fn generation(&self) -> Option<u64> {
        self.read.generation().filter(|_| !self.has_ended)
    }

    pub fn rounds(&mut self) -> Option<&mut Rounds> {
        self.read.rounds().filter(|_| !self.has_ended)
    }

    /// Takes a step. After the last it returns the reply, which may be an error.
    pub(super) fn step(&mut self, context: Context<'_>, version: Version, limits: Limits) -> Option<Vec<u8>> {
        if !self.has_ended
            && let Err(failure) = self.work(context, version, limits)
        {
            self.fail(&failure);
        }
        (self.has_ended && self.reply.fill_gaps() && self.read.dismantle()).then(|| self.reply.take())
    }

    fn work(&mut self, context: Context<'_>, version: Version, limits: Limits) -> Result<(), Failure> {
        if self.reply.grow(limits.bytes)? {
            return Ok(());
        }
        let data = context.1;
        self.has_ended = self.reply.write(version, limits.bytes, |reply| self.read.step(context, reply))?;
        // A step that ends early for the disk must not bring a read over its budget.
        (self.held_bytes, self.slices) = (self.read.held_bytes(), self.slices + u64::from(!data.has_asked()));
        match self.has_ended {
            false if self.memory_bytes() > limits.bytes => Err(Failure::OVER_BUDGET),
            false if self.slices > limits.slices => Err(Failure::OVER_TIME),
            _ => Ok(()),
        }
    }

    /// Ends the read, unless it has ended.
    pub(super) fn fail(&mut self, failure: &Failure) {
        if !std::mem::replace(&mut self.has_ended, true) {
            self.reply = Unfinished::error(failure);
        }
    }
}

/// A request whose handler has returned, and which counts in the statistics when its reply is complete.
#[derive(Debug)]
pub(crate) struct Uncounted {
    pub request: OwnedRequest,
    pub prepared: Prepared,
    pub began: Now,
    /// The sum of its slices.
    pub ran: Duration,
}

/// The error, if a reply is one.
pub(super) fn failure_in(reply: &[u8]) -> Option<Failure> {
    reply.strip_prefix(b"-")?.strip_suffix(b"\r\n").map(Failure::new)
}
