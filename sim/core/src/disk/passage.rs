//! How an operation passes the disk's faults: traps first, then random faults.

use std::io;
use std::time::Duration;

use super::trap::{Effect, Operation, Strike, Trap, When};
use super::{Disk, EIO};
use crate::clock::Nanos;
use crate::coverage::Counter;
use crate::environment::{Environment, NodeId};
use crate::events::{FaultKind, faults};

/// The effect of an operation on the calling process, besides its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Consequence {
    /// The process ends.
    Crash,
    /// The machine loses its power.
    PowerLoss,
    /// The process is blocked for this time, since reads and writes return only when they are done.
    Stall(Nanos),
}

/// A time at which a disk failed or was slow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trouble {
    /// It was slow between these two moments of true time: a read or write blocked the process, or a sync
    /// took too long.
    Stood(Duration, Duration),
    /// It returned an error at this moment of true time.
    Failed(Duration),
}

/// The longest sync that does not count as slow, in nanoseconds.
const SYNC_MAX: Nanos = 800_000_000;

/// Probability that a new name does not fit into its directory on a full disk.
const NO_ROOM_FOR_NAME: f64 = 0.5;

/// How an operation may proceed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Passage {
    /// It is done as requested.
    Free,
    /// A write on a full disk. It can only fill up the file's last sector.
    Full,
    /// A write that is done in part. Then the process or the machine ends.
    Midway(Consequence),
    /// It is done completely. Then the process or the machine ends.
    Last(Consequence),
}

impl Disk {
    /// Adds a trap. If several would strike the same operation, the one that was set first does.
    pub fn set_trap(&mut self, trap: Trap) {
        self.traps.push(trap);
    }

    /// Removes all traps.
    pub fn clear_traps(&mut self) {
        self.traps.clear();
    }

    /// What the traps have done so far, in order.
    pub fn strikes(&self) -> &[Strike] {
        &self.strikes
    }

    /// The effect of the last operation on its process. The caller has to ask after each operation.
    pub fn take_consequence(&mut self) -> Option<Consequence> {
        self.consequence.take()
    }

    /// Starts an operation: applies traps and random errors to it. When the operation is done,
    /// [`Disk::leave`] has to follow.
    pub(super) fn enter(
        &mut self,
        env: &mut Environment,
        operation: Operation,
        path: &str,
    ) -> io::Result<Passage> {
        let struck = self.traps.iter_mut().find_map(|trap| trap.step(operation, path));
        let counter = error_counter(operation);
        let Some(effect) = struck else {
            let probability = self.error_probability(operation);
            if !self.random.chance(probability) {
                return Ok(Passage::Free);
            }
            self.note_error(env);
            return fail(env, counter);
        };
        let at = Duration::from_nanos(env.now);
        self.strikes.push(Strike { at, effect, operation, path: path.to_owned() });
        env.count(Counter::TrapsSprung);
        let how = || format!("{} of {path}", format!("{effect:?} at {operation:?}").to_lowercase());
        faults::instant(FaultKind::Trap, &[NodeId(self.number as u32)], how);
        env.coverage.count_named(&format!("{effect:?} at {operation:?}").to_lowercase());
        if matches!(effect, Effect::Fail | Effect::Full) {
            self.note_error(env);
        }
        let (consequence, when) = match effect {
            Effect::Fail => return fail(env, counter),
            Effect::Full if operation == Operation::Write => return Ok(Passage::Full),
            Effect::Full => return Err(io::ErrorKind::StorageFull.into()),
            Effect::Crash(when) => (Consequence::Crash, when),
            Effect::PowerLoss(when) => (Consequence::PowerLoss, when),
        };
        match when {
            When::After => Ok(Passage::Last(consequence)),
            When::Midway if operation == Operation::Write => Ok(Passage::Midway(consequence)),
            When::Before | When::Midway => {
                self.consequence = Some(consequence);
                Err(io::ErrorKind::Interrupted.into())
            }
        }
    }

    /// Ends an operation that was done.
    pub(super) fn leave(&mut self, passage: Passage) {
        if let Passage::Midway(consequence) | Passage::Last(consequence) = passage {
            self.consequence = Some(consequence);
        }
    }

    fn error_probability(&self, operation: Operation) -> f64 {
        match operation {
            Operation::Read => self.settings.read_error,
            Operation::Sync | Operation::DirectorySync => self.settings.sync_error,
            _ => self.settings.write_error,
        }
    }

    /// Blocks the process for this time, because it waits for the disk.
    pub(super) fn stall(&mut self, env: &mut Environment, latency: Nanos) {
        if latency > 0 {
            env.count(Counter::DiskStalls);
            self.consequence = Some(Consequence::Stall(latency));
            self.note_standing(env.now, env.now + latency);
        }
    }

    /// When the disk failed or was slow, since the last call.
    pub fn take_troubles(&mut self) -> Vec<Trouble> {
        std::mem::take(&mut self.troubles)
    }

    /// Records a sync that takes this long, if that counts as slow.
    pub(super) fn note_sync(&mut self, env: &Environment, latency: Nanos) {
        if latency > SYNC_MAX {
            self.note_standing(env.now + SYNC_MAX, env.now + latency);
        }
    }

    fn note_standing(&mut self, from: Nanos, to: Nanos) {
        self.troubles.push(Trouble::Stood(Duration::from_nanos(from), Duration::from_nanos(to)));
    }

    /// Records that an operation fails.
    pub(super) fn note_error(&mut self, env: &Environment) {
        self.failed_at = env.now;
        self.troubles.push(Trouble::Failed(Duration::from_nanos(env.now)));
    }

    /// On a full disk, creating a name may fail.
    pub(super) fn room_for_name(&mut self, env: &mut Environment) -> io::Result<()> {
        let is_full = self.used_bytes() >= self.capacity_bytes();
        if !is_full || !self.random.chance(NO_ROOM_FOR_NAME) {
            return Ok(());
        }
        env.count(Counter::DiskFull);
        self.note_error(env);
        Err(io::ErrorKind::StorageFull.into())
    }
}

fn fail(env: &mut Environment, counter: Counter) -> io::Result<Passage> {
    env.count(counter);
    Err(io::Error::from_raw_os_error(EIO))
}

fn error_counter(operation: Operation) -> Counter {
    match operation {
        Operation::Read => Counter::DiskReadErrors,
        Operation::Sync | Operation::DirectorySync => Counter::DiskSyncErrors,
        _ => Counter::DiskWriteErrors,
    }
}
