//! When an index counts as complete.
//!
//! The primary marks the beginning and the end of its backfill in the replication stream. Between the two marks a replica
//! says that it is indexing, even if its own backfill has ended. So no client sees the end at any node while queries at
//! the primary still wait.

use seawall_engine::state::Data;

use super::backfill::{Backfill, SHARE_MAX};
use super::parts::Index;

impl Index {
    pub fn is_backfilling(&self) -> bool {
        self.backfill.is_some()
    }

    /// Whether the stream has the beginning of a backfill, and not its end.
    pub fn lacks_end_mark(&self) -> bool {
        self.lacks_end_mark
    }

    /// Whether a primary has to mark the end now.
    pub fn owes_end_mark(&self) -> bool {
        self.lacks_end_mark && self.backfill.is_none()
    }

    /// Call it on the primary at which a client has sent FT.CREATE or FT.ALTER. True if the beginning has to be marked.
    pub fn begin_for_client(&mut self) -> bool {
        self.lacks_end_mark |= self.backfill.is_some();
        self.is_primary_of_backfill = true;
        self.backfill.is_some()
    }

    /// Applies a mark.
    pub fn on_backfill_mark(&mut self, is_end: bool) {
        self.lacks_end_mark = !is_end;
        if is_end {
            self.backfill.iter_mut().for_each(Backfill::on_end_at_primary);
        }
    }

    /// The node has another role or another primary, whose clients may have seen the end.
    pub fn on_role_change(&mut self) {
        self.is_primary_of_backfill = false;
        self.note_use();
    }

    /// The primary that has begun the backfill is replaced. Its successor marks no end.
    pub fn on_new_writer(&mut self) {
        self.lacks_end_mark = false;
    }

    /// What FT.INFO and INFO say.
    pub fn is_indexing(&self) -> bool {
        self.backfill.is_some() || self.lacks_end_mark && !self.is_primary_of_backfill
    }

    /// From 0 to 1.
    pub fn indexed_share(&self, data: Data<'_>) -> f64 {
        self.backfill.as_ref().map_or(if self.is_indexing() { SHARE_MAX } else { 1.0 }, |it| it.share(data))
    }
}
