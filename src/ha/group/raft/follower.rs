//! A follower makes its log equal to the primary's (§3.5).

use std::cmp::Ordering;

use seawall_base::sometimes;

use super::common::Common;
use super::io::{Append, Appended, Body, Effect, Loss};
use crate::group::entry::{Base, Position};
use crate::group::membership::DiskId;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Follower {
    /// The primary of this epoch, while it is heard.
    pub primary: Option<DiskId>,
    /// The latest round that this primary has named.
    pub round: u64,
}

impl Follower {
    pub fn on_append(&mut self, common: &mut Common, primary: DiskId, append: Append) {
        debug_assert!(self.primary.is_none_or(|known| known == primary), "one primary in an epoch (§3.4)");
        (self.primary, self.round) = (Some(primary), self.round.max(append.round));
        if common.is_changing_files {
            return;
        }
        if append.acknowledged > common.log.end().offset {
            return common.effects.push(Effect::Stop(Loss::Own));
        }
        let before = common.log.end();
        let end = extend_log(common, &append);
        let is_refused = !common.log.contains(end);
        if !is_refused {
            // Entries beyond those of this message may still differ from the primary's.
            common.commit_to(append.commit.min(end.offset));
        }
        // New entries are answered when they are on disk.
        if common.log.end() == before || common.faults.acknowledges_before_sync {
            self.answer(common, is_refused);
        }
    }

    /// Drops the entries that the primary cannot have. If the logs differ in an earlier epoch too, the primary
    /// asks again.
    pub fn on_truncate(&mut self, common: &mut Common, reported: Position, epoch_end: Position) {
        // A late order would drop entries that were acknowledged since.
        let is_late = reported != common.log.end() && !common.faults.truncates_late;
        // An offset of an epoch that this log lacks may be in the middle of one of its batches.
        let own_end = common.log.end_of_epoch(epoch_end.epoch).unwrap_or_default();
        let offset = own_end.min(epoch_end).offset;
        if is_late || common.is_changing_files || offset >= common.log.end().offset {
            return;
        }
        if offset < common.commit {
            return common.effects.push(Effect::Stop(Loss::AtPrimary));
        }
        sometimes!("group: log is truncated");
        let offset = if common.faults.truncates_to_commit { common.commit } else { offset };
        common.log.truncate(offset);
        common.is_changing_files = true;
        common.effects.push(Effect::Truncate(offset));
    }

    /// A snapshot is always committed, so its sender's epoch does not matter. A log that contains its position is
    /// kept, since it may have acknowledged entries after it (§5.1).
    pub fn on_fetched(&mut self, common: &mut Common, base: Base) {
        let is_new = base.position.offset > common.commit && !common.log.contains(base.position);
        if is_new && !common.is_changing_files {
            common.is_changing_files = true;
            common.effects.push(Effect::Install(base));
        }
    }

    /// Tells the primary how far this member is.
    pub fn answer(&self, common: &mut Common, is_refused: bool) {
        let Some(primary) = self.primary.filter(|_| !common.is_changing_files) else { return };
        let end = common.log.end();
        let synced = if common.faults.acknowledges_before_sync { end.offset } else { common.log.synced() };
        common.send(primary, Body::Appended(Appended { end, synced, round: self.round, is_refused }));
    }
}

/// Appends what continues the log. Returns where the message ends.
fn extend_log(common: &mut Common, append: &Append) -> Position {
    append.entries.iter().fold(append.start, |start, entry| {
        let (own, end) = (common.log.end(), entry.end(start));
        let continues = match own.offset.cmp(&start.offset) {
            Ordering::Less => false,
            Ordering::Equal => own == start,
            Ordering::Greater => own.offset < end.offset && own.epoch == end.epoch,
        };
        if continues {
            common.append(entry.after(own.offset - start.offset));
        }
        end
    })
}
