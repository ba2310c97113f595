//! Whether the data and the AOF are exactly the replication stream up to its offset. Only then may the AOF
//! name that offset for a partial resync after a crash.
//!
//! They are not after a replica has changed its data itself (a client's write, an eviction), after
//! `redis.set_repl`, and after DEBUG commands that bypass the stream. Only a full resync makes them exact again.

use seawall_base::sometimes;
use seawall_ha::replication::Backlog;

use super::Exactness;
use crate::Engine;
use crate::durability::persistence::Position;

impl Engine {
    /// Grows with each change of the data. Expiry and eviction count only as effects.
    #[inline]
    fn edits(&self) -> u64 {
        self.changes + self.effects.writes()
    }

    #[inline]
    pub(super) fn is_exact(&self) -> bool {
        let exactness = &self.replication.exactness;
        !exactness.is_lost && (!self.replication.is_replica() || exactness.edits == self.edits())
    }

    /// Notes that the data, the AOF and the replication stream may differ from now on.
    pub fn lose_exactness(&mut self) {
        self.replication.exactness.is_lost = true;
    }

    /// Remembers if a replica has changed its data since [`Engine::accept_edits`].
    #[inline]
    pub(super) fn note_own_edits(&mut self) {
        self.replication.exactness.is_lost = !self.is_exact();
    }

    /// Notes that the changes since [`Engine::note_own_edits`] are those of the replication stream.
    #[inline]
    pub(super) fn accept_edits(&mut self) {
        self.replication.exactness.edits = self.edits();
    }

    /// Notes that a primary's snapshot has replaced the data.
    pub(super) fn regain_exactness(&mut self) {
        self.replication.exactness = Exactness { edits: self.edits(), ..Exactness::default() };
    }

    /// The position that the AOF stands for, if all effects have been handed over to it. `None` in any doubt.
    #[inline]
    pub fn exact_position(&self) -> Option<Position> {
        let position = self.position().filter(|_| self.is_exact() && self.effects.is_empty())?;
        Some(self.unchanged_position().unwrap_or(position))
    }

    /// The position that a primary has loaded, if its data is still the same. Its stream may have grown by
    /// messages, such as those of sentinels.
    fn unchanged_position(&self) -> Option<Position> {
        let Exactness { is_lost, edits, loaded } = self.replication.exactness;
        let is_second = |at: &Position| self.replication.stream.second() == Some((at.id, at.offset));
        loaded.filter(|at| !is_lost && edits == self.edits() && is_second(at))
    }

    /// For a restarted primary that becomes a replica: gives up the new replication ID, which no other server
    /// knows, for the loaded one. Returns the database that is selected there.
    pub(super) fn return_to_loaded_position(&mut self) -> Option<usize> {
        let unchanged = self.unchanged_position();
        self.replication.exactness.loaded = None;
        let Position { id, offset, db } = unchanged?;
        sometimes!("primary: becomes a replica at the offset of its AOF");
        self.replication.stream.follow(id, offset);
        self.replication.backlog = Some(Backlog::new(offset));
        Some(db)
    }
}
