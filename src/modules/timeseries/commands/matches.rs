//! A query by labels has two stages: a [`Finder`] collects the series that match, and an [`Answer`] writes the reply.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::fmt::Debug;
use std::task::{Poll, ready};

use seawall_base::protocol::reply::Reply;
use seawall_base::work::Work;
use seawall_engine::Failure;

use super::slices::Writer;
use crate::read::{Input, SERIES_UNITS, search_units, text_units};
use crate::store::Labels;

const DENIED: Failure = Failure::fixed(
    "NOPERM TSDB: current user doesn't have read permission to one or more keys that match the specified filter",
);

/// A series that a query has found. They are ordered by their keys.
#[derive(Debug)]
pub struct Found {
    pub key: Box<[u8]>,
    pub labels: Labels,
    pub input: Input,
}

impl Found {
    /// What it takes in a container that is half full.
    pub fn held_bytes(&self) -> usize {
        let labels = if let Input::Received(_) = self.input { self.labels.memory_bytes() } else { 0 };
        2 * size_of::<Found>() + self.key.len() + labels + self.input.held_bytes()
    }
}

impl Ord for Found {
    fn cmp(&self, other: &Found) -> Ordering {
        self.key.cmp(&other.key)
    }
}

impl PartialOrd for Found {
    fn partial_cmp(&self, other: &Found) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Found {
    fn eq(&self, other: &Found) -> bool {
        self.key == other.key
    }
}

impl Eq for Found {}

/// What becomes of matching keys that the user may not read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Forbidden {
    LeftOut,
    Refused,
}

impl Forbidden {
    /// Whether a matching key belongs into the reply.
    pub fn admits(self, is_readable: bool) -> Result<bool, Failure> {
        if self == Forbidden::Refused && !is_readable { Err(DENIED) } else { Ok(is_readable) }
    }
}

/// The matching series, each once. They are added first, and then taken in the order of their keys.
#[derive(Debug, Default)]
pub struct Matches {
    sorted: BTreeSet<Found>,
    /// What is being freed.
    discarded: Option<Input>,
    bytes: usize,
}

impl Matches {
    pub fn len(&self) -> usize {
        self.sorted.len()
    }

    /// False if it has the key already.
    pub fn insert(&mut self, found: Found, work: &mut Work) -> bool {
        work.spend_step(search_units(found.key.len(), self.len()));
        let (bytes, is_new) = (found.held_bytes(), self.sorted.insert(found));
        self.bytes += if is_new { bytes } else { 0 };
        is_new
    }

    pub fn take_first(&mut self, work: &mut Work) -> Poll<Option<Found>> {
        ready!(self.free_discarded(work));
        ready!(work.check());
        Poll::Ready(self.sorted.pop_first().inspect(|found| {
            self.bytes -= found.held_bytes();
            work.spend(SERIES_UNITS);
            work.spend_step(text_units(found.key.len()));
        }))
    }

    /// Takes what is left of a series. If its key was deleted meanwhile, all its samples have to be freed.
    pub fn discard(&mut self, input: Input) {
        self.discarded = Some(input);
    }

    pub fn free_discarded(&mut self, work: &mut Work) -> Poll<()> {
        if let Some(input) = &mut self.discarded {
            ready!(input.dismantle(work));
            self.discarded = None;
        }
        Poll::Ready(())
    }

    fn dismantle(&mut self, work: &mut Work) -> Poll<()> {
        while let Some(found) = ready!(self.take_first(work)) {
            self.discard(found.input);
        }
        Poll::Ready(())
    }
}

/// Collects the series that match.
pub trait Finder: Debug + 'static {
    /// Looks at some more of them. False if none was left.
    fn advance(&mut self, matches: &mut Matches, work: &mut Work) -> Result<bool, Failure>;

    /// See [`Writer::held_bytes`].
    fn held_bytes(&self) -> usize;

    /// See [`Writer::dismantle`].
    fn dismantle(&mut self, work: &mut Work) -> Poll<()>;
}

/// Makes a reply from the series that match.
pub trait Answer: Debug + 'static {
    /// See [`Writer::write`].
    fn write(&mut self, matches: &mut Matches, work: &mut Work, reply: &mut Reply<'_>) -> Poll<()>;

    /// See [`Writer::held_bytes`].
    fn held_bytes(&self) -> usize {
        0
    }

    /// See [`Writer::dismantle`].
    fn dismantle(&mut self, _: &mut Work) -> Poll<()> {
        Poll::Ready(())
    }
}

/// Both stages. Nothing is written during the first, so an error is never a part of an answer.
#[derive(Debug)]
pub struct LabelQuery {
    finder: Option<Box<dyn Finder>>,
    matches: Matches,
    answer: Box<dyn Answer>,
}

impl LabelQuery {
    pub fn new(finder: impl Finder, answer: Box<dyn Answer>) -> LabelQuery {
        LabelQuery { finder: Some(Box::new(finder)), matches: Matches::default(), answer }
    }

    pub fn find(&mut self, work: &mut Work) -> Poll<Result<(), Failure>> {
        while let Some(finder) = &mut self.finder {
            ready!(self.matches.free_discarded(work));
            ready!(work.check());
            if !finder.advance(&mut self.matches, work)? {
                self.finder = None;
            }
        }
        Poll::Ready(Ok(()))
    }
}

impl Writer for LabelQuery {
    fn write(&mut self, work: &mut Work, reply: &mut Reply<'_>) -> Poll<()> {
        if let Err(failure) = ready!(self.find(work)) {
            reply.error(failure.text());
            return Poll::Ready(());
        }
        self.answer.write(&mut self.matches, work, reply)
    }

    fn held_bytes(&self) -> usize {
        self.finder.as_ref().map_or(0, |it| it.held_bytes()) + self.matches.bytes + self.answer.held_bytes()
    }

    fn dismantle(&mut self, work: &mut Work) -> Poll<()> {
        if let Some(finder) = &mut self.finder {
            ready!(finder.dismantle(work));
        }
        ready!(self.matches.dismantle(work));
        self.answer.dismantle(work)
    }
}
