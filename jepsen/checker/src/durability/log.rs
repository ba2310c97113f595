//! The record of a run with crashes: what clients sent and were told, saves, crashes, and the data after each
//! restart.

use crate::history::Moment;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// One effect of an atomic batch. A batch touches each key only once, except with `Append`.
///
/// A key has one use in a run: it is written and deleted, or incremented, or appended to. Only keys of the
/// first kind have an expiry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Sets the key to this string. No other batch writes the same string.
    Write {
        /// The key. A field of a hash can stand for a key.
        key: Vec<u8>,
        /// The value.
        value: Vec<u8>,
        /// The expiry by the server's clock, in Unix milliseconds; `None` if the key does not expire.
        deadline_ms: Option<i64>,
    },
    /// Deletes the key.
    Delete {
        /// The key.
        key: Vec<u8>,
    },
    /// Increments the key's number by one.
    Increment {
        /// The key.
        key: Vec<u8>,
        /// The new value, if the reply is known.
        reply: Option<i64>,
    },
    /// Adds an element to the end of a list, or to a set. No other batch adds the same element.
    Append {
        /// The key.
        key: Vec<u8>,
        /// The element.
        element: Vec<u8>,
    },
}

impl Effect {
    /// The key that is affected.
    pub fn key(&self) -> &[u8] {
        match self {
            Effect::Write { key, .. }
            | Effect::Delete { key }
            | Effect::Increment { key, .. }
            | Effect::Append { key, .. } => key,
        }
    }
}

/// The outcome of a batch, as its client knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// There were replies, and none was an error.
    Acknowledged,
    /// It was refused, so it was not executed and never will be. For an error that leaves this open use
    /// `Unknown`.
    Refused,
    /// It may or may not have been executed.
    Unknown,
}

/// An atomic batch: a command, a transaction or a script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Batch {
    /// The connection that sent it.
    pub client: u32,
    /// When it was sent.
    pub invoked: Moment,
    /// When its outcome was known.
    pub completed: Option<Moment>,
    /// Its outcome.
    pub fate: Fate,
    /// Its effects.
    pub effects: Vec<Effect>,
}

/// Identifies a batch in the log that issued this ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct BatchId(usize);

/// A save of an RDB file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Save {
    /// When it was requested. The snapshot is not older.
    pub invoked: Moment,
    /// When it was known to have succeeded. `None` if that is unknown, or if it failed after it may have
    /// replaced the file.
    pub completed: Option<Moment>,
    /// Whether this stands for any number of saves at any time until the process ends, because the server
    /// saves by itself.
    pub is_standing: bool,
}

/// Identifies a save in the log that issued this ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SaveId(usize);

/// What a server promises to keep in a crash. This limits where the cut between kept and lost batches may be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Promise {
    /// Everything is lost.
    None,
    /// The data is as it was at some earlier moment (`appendfsync no`).
    Unsynced,
    /// Like `Unsynced`, but what was acknowledged more than `window` before the crash is kept. Time in which
    /// no process served does not count. Neither does time in which the disk was [stalled](Log::disk_stood)
    /// or had [failed](Log::disk_failed).
    EverySec {
        /// How much time of acknowledged writes may be lost.
        window: Duration,
    },
    /// Like `Unsynced`, but what was acknowledged before this moment is kept.
    Before {
        /// The moment, as time since the run began.
        at: Duration,
    },
    /// Everything that was acknowledged is kept.
    Always,
    /// The data is as it was during the last save that succeeded, or during a later one that may have
    /// succeeded (see [`Log::save`]).
    SnapshotOnly,
}

/// The content of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Content {
    /// A string, which may be a number.
    Text(Vec<u8>),
    /// A list.
    List(Vec<Vec<u8>>),
    /// A set.
    Set(BTreeSet<Vec<u8>>),
}

/// A key as it was read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Found {
    /// Its content.
    pub content: Content,
    /// Its expiry in Unix milliseconds, if it has one.
    pub deadline_ms: Option<i64>,
}

/// All keys of a server, read while no client wrote.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reading {
    /// The keys that were found.
    pub keys: BTreeMap<Vec<u8>, Found>,
    /// The server's clock before the first read, in Unix milliseconds.
    pub began_ms: i64,
    /// The latest time that the server's clock has shown until the last read, in Unix milliseconds.
    pub ended_ms: i64,
}

/// A crash, and the data after it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Restart {
    /// When the process ended.
    pub crashed: Moment,
    /// When the server answered again.
    pub served: Moment,
    /// The promise that held until the crash.
    pub promise: Promise,
    /// The data after the restart.
    pub reading: Reading,
}

/// The record of a run. Events must be recorded in the order in which they happened. Only a crash may be
/// recorded later.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Log {
    batches: Vec<Batch>,
    saves: Vec<Save>,
    restarts: Vec<Restart>,
    /// Times in which the disk was stalled. An end of `None` means that it failed.
    stood: Vec<(Duration, Option<Duration>)>,
    latest: Moment,
}

impl Log {
    /// A client is about to send a batch.
    pub fn begin(&mut self, client: u32, effects: Vec<Effect>, at: Duration) -> BatchId {
        let invoked = self.moment(at);
        self.batches.push(Batch { client, invoked, completed: None, fate: Fate::Unknown, effects });
        BatchId(self.batches.len() - 1)
    }

    /// The batch was executed. `numbers` are the results of its increments, in order.
    pub fn acknowledge(&mut self, batch: BatchId, numbers: &[i64], at: Duration) {
        let mut numbers = numbers.iter();
        for effect in &mut self.batches[batch.0].effects {
            if let Effect::Increment { reply, .. } = effect {
                *reply = numbers.next().copied();
            }
        }
        self.complete(batch, Fate::Acknowledged, at);
    }

    /// The batch was refused.
    pub fn refuse(&mut self, batch: BatchId, at: Duration) {
        self.complete(batch, Fate::Refused, at);
    }

    /// The batch's outcome is unknown.
    pub fn unknown(&mut self, batch: BatchId, at: Duration) {
        self.complete(batch, Fate::Unknown, at);
    }

    /// A save is about to be requested. If it fails after it may have replaced the file, record nothing more.
    pub fn save(&mut self, at: Duration) -> SaveId {
        let invoked = self.moment(at);
        self.saves.push(Save { invoked, completed: None, is_standing: false });
        SaveId(self.saves.len() - 1)
    }

    /// From now on the server saves by itself, until the process ends.
    pub fn saves_itself(&mut self, at: Duration) {
        let save = self.save(at);
        self.saves[save.0].is_standing = true;
    }

    /// The save succeeded.
    pub fn saved(&mut self, save: SaveId, at: Duration) {
        self.saves[save.0].completed = Some(self.moment(at));
    }

    /// The save was refused and has changed nothing.
    pub fn save_refused(&mut self, save: SaveId) {
        // This moment is before all others, so any other save is more recent.
        let (invoked, completed) = (Moment::default(), Some(Moment::default()));
        self.saves[save.0] = Save { invoked, completed, is_standing: false };
    }

    /// The process ended at `crashed`. At `served` it answered again and its data was read.
    pub fn restart(&mut self, crashed: Duration, promise: Promise, served: Duration, reading: Reading) {
        let crashed = Moment { at: crashed, rank: u32::MAX };
        let served = self.moment(served);
        self.restarts.push(Restart { crashed, served, promise, reading });
    }

    /// The disk was stalled. This time does not count for [`Promise::EverySec`], because the server could not
    /// sync in it.
    pub fn disk_stood(&mut self, from: Duration, to: Duration) {
        self.stood.push((from, Some(to)));
    }

    /// The disk returned an error. From then on time does not count for [`Promise::EverySec`] until the
    /// server has recovered. That is when it acknowledges a batch that was sent later.
    pub fn disk_failed(&mut self, at: Duration) {
        self.stood.push((at, None));
    }

    /// All batches, in the order of invocation.
    pub fn batches(&self) -> &[Batch] {
        &self.batches
    }

    /// All saves, in the order of invocation.
    pub fn saves(&self) -> &[Save] {
        &self.saves
    }

    /// All restarts, in order.
    pub fn restarts(&self) -> &[Restart] {
        &self.restarts
    }

    /// How long between two moments a process served and the disk worked. `stood` comes from
    /// [`Log::standing`].
    pub(super) fn sound_between(
        &self,
        stood: &[(Duration, Duration)],
        from: Duration,
        to: Duration,
    ) -> Duration {
        let begins =
            std::iter::once(Duration::ZERO).chain(self.restarts.iter().map(|restart| restart.served.at));
        let ends = self.restarts.iter().map(|restart| restart.crashed.at).chain([Duration::MAX]);
        let within = |(begin, end): (Duration, Duration)| {
            let (begin, end) = (begin.max(from), end.min(to));
            let length = |from: Duration, to: Duration| to.min(end).saturating_sub(from.max(begin));
            length(begin, end) - stood.iter().map(|(from, to)| length(*from, *to)).sum::<Duration>()
        };
        begins.zip(ends).map(within).sum()
    }

    /// The times in which the disk was stalled or had failed, sorted and without overlaps.
    pub(super) fn standing(&self) -> Vec<(Duration, Duration)> {
        let mut all: Vec<_> = self
            .stood
            .iter()
            .map(|(from, to)| (*from, to.unwrap_or_else(|| self.answered_since(*from))))
            .collect();
        all.sort_unstable();
        let mut merged: Vec<(Duration, Duration)> = Vec::new();
        for (from, to) in all {
            match merged.last_mut() {
                Some(last) if from <= last.1 => last.1 = last.1.max(to),
                _ => merged.push((from, to)),
            }
        }
        merged
    }

    /// When a batch that was sent after `from` was first acknowledged.
    fn answered_since(&self, from: Duration) -> Duration {
        let later =
            self.batches.iter().filter(|batch| batch.invoked.at > from && batch.fate == Fate::Acknowledged);
        later.filter_map(|batch| batch.completed).map(|completed| completed.at).min().unwrap_or(Duration::MAX)
    }

    fn complete(&mut self, batch: BatchId, fate: Fate, at: Duration) {
        let completed = self.moment(at);
        let batch = &mut self.batches[batch.0];
        batch.fate = fate;
        batch.completed = Some(completed);
    }

    /// The moment of the next event. Events at the same time keep their order.
    fn moment(&mut self, at: Duration) -> Moment {
        self.latest = self.latest.then(at);
        self.latest
    }
}
