//! Names of earlier versions. Programs that were written against them still compile.

use seawall_base::time::Monotonic;

use super::replica_progress::Replica;

impl Replica {
    /// Begins a partial resync from this offset.
    #[deprecated(note = "use `begin_partial_resync`")]
    pub fn goes_on(&mut self, from: u64, now: Monotonic) {
        self.begin_partial_resync(from, now);
    }

    /// Begins a full resync, which waits for a snapshot.
    #[deprecated(note = "use `begin_full_resync`")]
    pub fn begins_anew(&mut self, now: Monotonic) {
        self.begin_full_resync(now);
    }

    /// Begins the snapshot that was taken at this offset.
    #[deprecated(note = "use `begin_snapshot`")]
    pub fn loads(&mut self, offset: u64, now: Monotonic) {
        self.begin_snapshot(offset, now);
    }

    /// Notes that the whole snapshot has been sent.
    #[deprecated(note = "use `end_snapshot`")]
    pub fn has_loaded(&mut self, length_known: bool, now: Monotonic) {
        self.end_snapshot(length_known, now);
    }
}
