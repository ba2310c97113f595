//! Programs that a node runs beside itself, each in a process of its own.

use std::task::{Context, Poll};

use super::Ended;

/// A running program. It continues if this is dropped.
pub trait Program: 'static {
    /// The ID of its process.
    fn id(&self) -> u32;
    /// Ends it with SIGKILL. No effect if it has ended already.
    fn kill(&mut self);
    /// Ready when it has ended. Otherwise the task is woken when it does.
    fn poll_ended(&mut self, cx: &mut Context<'_>) -> Poll<Ended>;
}
