//! Dots, version vectors, and what each batch has seen.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Bound::{Excluded, Included};

use super::shown::Key;

/// The name of a batch. Among concurrent writes the higher dot wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Dot {
    /// In Unix microseconds, by the writer's clock.
    pub time: u64,
    /// A primary, from its start or promotion to its end.
    pub writer: u64,
}

impl fmt::Display for Dot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:04x}@{}", self.writer >> 48, self.time)
    }
}

/// A set of batches, given by the last time of each writer.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Vector(BTreeMap<u64, u64>);

impl Vector {
    /// The last time of a writer, or 0.
    pub fn time_of(&self, writer: u64) -> u64 {
        self.0.get(&writer).copied().unwrap_or(0)
    }

    /// Whether the set has this batch.
    pub fn covers(&self, dot: Dot) -> bool {
        dot.time <= self.time_of(dot.writer)
    }

    /// The last dot of each writer.
    pub fn dots(&self) -> impl Iterator<Item = Dot> {
        self.0.iter().map(|(&writer, &time)| Dot { time, writer })
    }

    /// A dot of `other` that this vector does not cover.
    pub fn lacks(&self, other: &Vector) -> Option<Dot> {
        other.dots().find(|dot| !self.covers(*dot))
    }
}

impl Extend<Dot> for Vector {
    fn extend<T: IntoIterator<Item = Dot>>(&mut self, dots: T) {
        for dot in dots {
            if !self.covers(dot) {
                self.0.insert(dot.writer, dot.time);
            }
        }
    }
}

impl FromIterator<Dot> for Vector {
    fn from_iter<T: IntoIterator<Item = Dot>>(dots: T) -> Vector {
        let mut vector = Vector::default();
        vector.extend(dots);
        vector
    }
}

/// The handle of a batch, which it has before it gets its dot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchId(usize);

#[derive(Debug)]
struct Batch {
    /// `None` until it ends. No vector covers a batch that never ends.
    dot: Option<Dot>,
    seen: Vector,
    keys: BTreeSet<Key>,
}

/// All batches of all writers.
#[derive(Debug, Default)]
pub struct Batches {
    all: Vec<Batch>,
    /// By writer and time.
    ended: BTreeMap<(u64, u64), BatchId>,
    /// For each writer, the batches whose servers may have expected no more from it.
    given_up: BTreeMap<u64, Vec<BatchId>>,
}

impl Batches {
    /// A server that has applied the batches in `seen` begins one.
    pub fn begin(&mut self, seen: Vector) -> BatchId {
        self.all.push(Batch { dot: None, seen, keys: BTreeSet::new() });
        BatchId(self.all.len() - 1)
    }

    /// Gives a batch its dot. Fails unless it continues all earlier batches of its writer.
    pub fn end(&mut self, id: BatchId, dot: Dot) -> Result<(), String> {
        let mut own = self.ended.range((dot.writer, 0)..=(dot.writer, u64::MAX));
        let last = Dot { time: own.next_back().map_or(0, |((_, time), _)| *time), ..dot };
        if dot.time <= last.time || !self.seen(id).covers(last) {
            return Err(format!("the batch {dot} does not continue its writer's batch {last}"));
        }
        self.ended.insert((dot.writer, dot.time), id);
        self.all[id.0].dot = Some(dot);
        Ok(())
    }

    /// The server of this batch had reason to believe that it had all batches of a writer. If more increments of that
    /// writer arrive all the same, its cancelled ones may count again.
    pub fn give_up(&mut self, id: BatchId, writer: u64) {
        self.given_up.entry(writer).or_default().push(id);
    }

    /// Checks that a vector ends at batches that exist, and covers all that those have seen.
    pub fn check_closed(&self, vector: &Vector) -> Result<(), String> {
        vector.dots().try_for_each(|dot| {
            let id = self.ended.get(&(dot.writer, dot.time));
            let seen =
                self.seen(*id.ok_or_else(|| format!("has the batch {dot}, which no server has written"))?);
            vector
                .lacks(seen)
                .map_or(Ok(()), |it| Err(format!("has the batch {dot}, but not the earlier {it}")))
        })
    }

    /// The keys of the batches that only `later` covers.
    pub fn keys_between(&self, earlier: &Vector, later: &Vector) -> BTreeSet<&Key> {
        let range =
            |Dot { time, writer }| (Excluded((writer, earlier.time_of(writer))), Included((writer, time)));
        let new =
            later.dots().filter(|dot| !earlier.covers(*dot)).flat_map(|dot| self.ended.range(range(dot)));
        new.flat_map(|(_, id)| self.keys(*id)).collect()
    }

    /// The keys that a batch writes.
    pub fn keys(&self, id: BatchId) -> &BTreeSet<Key> {
        &self.all[id.0].keys
    }

    pub(super) fn add_key(&mut self, id: BatchId, key: &Key) {
        self.all[id.0].keys.insert(key.clone());
    }

    pub(super) fn dot(&self, id: BatchId) -> Option<Dot> {
        self.all[id.0].dot
    }

    fn seen(&self, id: BatchId) -> &Vector {
        &self.all[id.0].seen
    }

    pub(super) fn view<'a>(&'a self, vector: &'a Vector) -> View<'a> {
        View { batches: self, vector, own: None }
    }

    /// What the next command of a batch sees.
    pub(super) fn view_within(&self, id: BatchId) -> View<'_> {
        View { batches: self, vector: self.seen(id), own: Some(id) }
    }
}

/// The batches that one server has at one moment.
#[derive(Clone, Copy)]
pub(super) struct View<'a> {
    pub batches: &'a Batches,
    vector: &'a Vector,
    own: Option<BatchId>,
}

impl View<'_> {
    pub fn has(self, id: BatchId) -> bool {
        self.own == Some(id) || self.batches.dot(id).is_some_and(|dot| self.vector.covers(dot))
    }

    /// Orders batches by their dots. The one that has not ended is the latest.
    pub fn rank(self, id: BatchId) -> Dot {
        self.batches.dot(id).unwrap_or(Dot { time: u64::MAX, writer: u64::MAX })
    }

    /// Whether a server had given up the writer of this batch before the batch reached it.
    pub fn is_late(self, dot: Dot) -> bool {
        let mut all = self.batches.given_up.get(&dot.writer).into_iter().flatten();
        all.any(|id| self.has(*id) && !self.batches.seen(*id).covers(dot))
    }
}
