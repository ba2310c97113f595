//! Reads that take long. They work on clones of their values, so they show one moment, and other clients are served
//! between their slices.

mod beginning;
pub(crate) mod reading;
mod stepping;
mod steps;
mod unfinished;

use std::fmt::Debug;

use seawall_base::protocol::reply::Reply;

/// The rest of a reading command.
pub trait LongRead: Debug {
    /// Does about a quarter of a millisecond of work, measured by counting and not by time. True if the reply is complete.
    ///
    /// All steps write into one buffer, so a position or a deferred length stays valid from one to the next.
    fn step(&mut self, reply: &mut Reply<'_>) -> bool;

    /// Bytes of intermediate results, without the reply and the clones of values. It is asked after each step.
    fn held_bytes(&self) -> usize {
        0
    }

    /// Frees a slice of what the read holds, when it is complete or was ended. True if the rest can be dropped at once.
    fn dismantle(&mut self) -> bool {
        true
    }
}
