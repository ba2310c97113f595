//! The parts of the server that get effects beside the AOF and the replicas, each in a buffer of its own.
//!
//! A subscriber changes nothing for the AOF, the replicas or a group's log. Its owner takes what it has buffered, and
//! decides what happens beyond its bound: an export lets writers wait, and a backup fails.

use std::any::Any;
use std::fmt::Debug;

/// Which effects a subscriber gets, and when.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Interest {
    /// Each command that changes data, at once, whatever `redis.set_repl` says. The subscriber keeps those that it needs.
    Commands,
    /// The complete batches that an AOF gets or would get, when they are drained.
    Batches,
}

pub(crate) trait Subscriber: Any + Debug {
    fn interest(&self) -> Interest;

    /// Called with [`Interest::Commands`].
    fn on_command(&mut self, _db: usize, _words: &[&[u8]], _begins_batch: bool) {}

    /// Called with [`Interest::Batches`], piece by piece.
    fn on_batches(&mut self, _bytes: &[u8]) {}

    /// Whether more is buffered than the owner may leave there.
    fn is_beyond_bound(&self) -> bool;
}

/// At most one subscriber of each type.
#[derive(Debug, Default)]
pub(super) struct Subscribers(Vec<Box<dyn Subscriber>>);

impl Subscribers {
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn has(&self, interest: Interest) -> bool {
        self.0.iter().any(|it| it.interest() == interest)
    }

    pub fn with(&mut self, interest: Interest) -> impl Iterator<Item = &mut Box<dyn Subscriber>> {
        self.0.iter_mut().filter(move |it| it.interest() == interest)
    }

    #[inline]
    pub fn get<S: Subscriber>(&self) -> Option<&S> {
        self.0.iter().find_map(|it| (&**it as &dyn Any).downcast_ref())
    }

    pub fn get_mut<S: Subscriber>(&mut self) -> Option<&mut S> {
        self.0.iter_mut().find_map(|it| (&mut **it as &mut dyn Any).downcast_mut())
    }

    /// Adds, replaces or removes the subscriber of a type.
    pub fn set<S: Subscriber>(&mut self, subscriber: Option<S>) {
        self.0.retain(|it| !(&**it as &dyn Any).is::<S>());
        self.0.extend(subscriber.map(|it| Box::new(it) as _));
    }
}
