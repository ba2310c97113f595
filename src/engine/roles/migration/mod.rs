//! MIGRATE, which stops neither end.
//!
//! The keys are locked while the node sends them: they can be read, and clients that would write them wait. A
//! key can change all the same, if it expires or if a script writes it without naming it. Then it is sent again.

mod decoding;
mod dumping;
mod receiving;
mod sending;

use std::collections::BTreeMap;
use std::time::Duration;

pub use decoding::Decoding;
pub(crate) use decoding::Receiving;
pub use sending::Cargo;

/// What MIGRATE asks for.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Migration {
    /// The host and port of the target.
    pub target: (String, u16),
    /// The database here.
    pub db: usize,
    /// The database at the target.
    pub target_db: i64,
    /// The limit on each wait for the target.
    pub timeout: Duration,
    /// The keys, without duplicates.
    pub keys: Vec<Vec<u8>>,
    /// The arguments of AUTH, if it is needed.
    pub credentials: Vec<Vec<u8>>,
    /// COPY: the keys stay here, too.
    pub copies: bool,
    /// REPLACE: keys at the target are overwritten.
    pub replaces: bool,
}

/// The keys that are being sent.
#[derive(Debug, Default)]
pub struct Migrations {
    /// By database and key.
    locked: BTreeMap<usize, BTreeMap<Vec<u8>, Locked>>,
    /// The number of connections that the node keeps for later migrations.
    pub cached_sockets: usize,
}

impl Migrations {
    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.locked.is_empty()
    }

    pub(crate) fn has(&self, db: usize, key: &[u8]) -> bool {
        self.locked.get(&db).is_some_and(|keys| keys.contains_key(key))
    }

    /// Whether a key is locked, and the target may not have its last state.
    pub(crate) fn is_sending(&self, db: usize, key: &[u8]) -> bool {
        self.locked.get(&db).and_then(|keys| keys.get(key)).is_some_and(|state| *state != Locked::Gone)
    }

    #[cold]
    pub(crate) fn note_change(&mut self, db: usize, key: &[u8]) {
        self.mark(db, key, Locked::Changed);
    }

    /// A database has been flushed or swapped.
    pub(crate) fn note_replacement(&mut self, db: usize) {
        let states = self.locked.get_mut(&db).into_iter().flat_map(BTreeMap::values_mut);
        states.filter(|state| **state == Locked::Unchanged).for_each(|state| *state = Locked::Changed);
    }

    /// Sets the state of a locked key, and returns the one before.
    fn mark(&mut self, db: usize, key: &[u8], state: Locked) -> Option<Locked> {
        Some(std::mem::replace(self.locked.get_mut(&db)?.get_mut(key)?, state))
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Locked {
    /// It is as it was dumped.
    Unchanged,
    Changed,
    /// The target has it. Other keys of the same MIGRATE are still under way.
    Gone,
}
