//! Replies that are written in slices.

use std::fmt::Debug;
use std::task::Poll;

use seawall_base::protocol::reply::Reply;
use seawall_base::work::Work;
use seawall_engine::LongRead;

use crate::read::slice;

/// Writes a reply as far as a slice allows.
pub trait Writer: Debug + 'static {
    /// It is not called again once it is ready.
    fn write(&mut self, work: &mut Work, reply: &mut Reply<'_>) -> Poll<()>;

    /// See [`LongRead::held_bytes`].
    fn held_bytes(&self) -> usize;

    /// Frees what would take long to drop. Nothing is written after it.
    fn dismantle(&mut self, work: &mut Work) -> Poll<()>;
}

/// A [`Writer`] as the engine runs it.
#[derive(Debug)]
pub struct Sliced<W>(pub W);

impl<W: Writer> LongRead for Sliced<W> {
    fn step(&mut self, reply: &mut Reply<'_>) -> bool {
        self.0.write(&mut slice(), reply).is_ready()
    }

    fn held_bytes(&self) -> usize {
        self.0.held_bytes()
    }

    fn dismantle(&mut self) -> bool {
        self.0.dismantle(&mut slice()).is_ready()
    }
}
