//! Replies that are written in slices.

use std::fmt::Debug;
use std::task::{Poll, ready};

use seawall_base::protocol::reply::Reply;
use seawall_base::tuned;
use seawall_engine::LongRead;

use crate::read::Budget;

/// How much of a reply is moved at a time.
const MOVED_BYTES: usize = 256 << 10;

/// Writes a reply as far as a budget allows.
pub trait Writer: Debug + 'static {
    /// It is not called again once it is ready.
    fn write(&mut self, budget: &mut Budget, reply: &mut Reply<'_>) -> Poll<()>;

    /// See [`LongRead::held_bytes`].
    fn held_bytes(&self) -> usize;

    /// Frees what would take long to drop. Nothing is written after it.
    fn dismantle(&mut self, budget: &mut Budget) -> Poll<()>;
}

/// A [`Writer`] as the engine runs it.
#[derive(Debug)]
pub struct Sliced<W>(pub W);

impl<W: Writer> LongRead for Sliced<W> {
    fn step(&mut self, reply: &mut Reply<'_>) -> bool {
        self.0.write(&mut Budget::of_slice(), reply).is_ready()
    }

    fn held_bytes(&self) -> usize {
        self.0.held_bytes()
    }

    fn dismantle(&mut self) -> bool {
        self.0.dismantle(&mut Budget::of_slice()).is_ready()
    }
}

/// A length that is known only after its elements. [`Reply::close`] would move all of them at once.
#[derive(Debug, Default)]
pub struct DeferredLength {
    start: Option<usize>,
    /// Where the length stands on its way to the start, and its bytes.
    moving: Option<(usize, usize)>,
}

impl DeferredLength {
    /// The first call notes where the elements begin.
    pub fn begin(&mut self, reply: &Reply<'_>) {
        self.start.get_or_insert(reply.position());
    }

    pub fn is_closing(&self) -> bool {
        self.moving.is_some()
    }

    /// Has the length written once, and moves it before the elements.
    pub fn close(
        &mut self,
        budget: &mut Budget,
        reply: &mut Reply<'_>,
        write: impl FnOnce(&mut Reply<'_>),
    ) -> Poll<()> {
        let (at, bytes) = self.moving.get_or_insert_with(|| {
            let end = reply.position();
            write(reply);
            (end, reply.position() - end)
        });
        while let Some(start) = self.start.filter(|start| *start < *at) {
            ready!(budget.check());
            let to = at.saturating_sub(tuned!(MOVED_BYTES, 16..=256)).max(start);
            reply.out()[to..*at + *bytes].rotate_right(*bytes);
            budget.charge_bytes(*at - to);
            *at = to;
        }
        Poll::Ready(())
    }
}
