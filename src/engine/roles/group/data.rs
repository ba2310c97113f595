//! How the data follow the log: a primary adds its effects to it, and other members apply what is committed.

use std::ops::Range;

use seawall_base::sometimes;
use seawall_base::time::Now;
use seawall_ha::group::Header;
use seawall_ha::group::policy::applying::{Standing, Step, next_step};
use seawall_ha::replication::{Backlog, Batches};
use tracing::{error, info, warn};

use super::state::Data;
use crate::durability::effects::Piece;
use crate::{Engine, Failure, Unapplied, stored};

/// The primary.
impl Engine {
    /// Adds all complete batches of effects to the log.
    pub fn propose_effects(&mut self, now: Now) {
        if self.effects.is_empty() {
            return;
        }
        let mut bytes = Vec::new();
        self.effects.drain(|_| (), |piece| collect(&mut bytes, piece));
        if !bytes.is_empty() && self.is_serving_group() {
            self.with_group(now, |group| group.propose(bytes.into(), now.mono));
            self.ask_for_turn();
        }
    }

    /// The offset of the replication stream up to which data may leave this server. Outside a group all may.
    pub fn committed_offset(&self) -> u64 {
        self.group.as_ref().map_or(u64::MAX, |state| state.committed())
    }

    /// Whether this server has `group-role log`.
    pub fn keeps_only_log(&self) -> bool {
        self.group.as_ref().is_some_and(|state| state.group.settings.keeps_only_log)
    }

    /// `rdbchecksum`. A member always has them, since it copies its base to others.
    #[doc(hidden)]
    pub fn uses_rdb_checksums(&self) -> bool {
        self.config.rdbchecksum || self.group.as_ref().is_some_and(|state| !state.group.faults.skips_checksum)
    }

    /// Whether the AOF is a group's log, and so gets no effects by itself.
    pub fn has_group_log(&self) -> bool {
        self.group.as_ref().is_some_and(|state| state.data != Data::Own)
    }

    /// Keeps the offset of the data true after the log has changed.
    pub(super) fn follow_log(&mut self, now: Now) {
        let Some(state) = self.group.as_mut().filter(|state| state.follows_log()) else { return };
        let (applied, log) = (self.replication.stream.offset(), state.group.raft().map(|raft| raft.log()));
        let is_truncated =
            log.is_some_and(|log| applied > log.end().offset) && !state.group.faults.keeps_memory;
        if is_truncated || state.group.has_stopped() {
            sometimes!("group: data are rolled back", is_truncated);
            return self.invalidate_data(now);
        }
        if state.is_serving() {
            // These entries are its own effects, which the data have, and notes.
            let entries = log.and_then(|log| log.cached(applied)).into_iter().flatten();
            entries.for_each(|entry| self.replication.advance(&entry.bytes));
            self.trim_backlog();
        } else if matches!(state.data, Data::Behind(wanted) if applied >= wanted.min(state.committed())) {
            state.data = Data::Current;
        }
        self.group.iter_mut().for_each(|state| state.note_applied(applied));
        self.compare_data();
        // The next start must not meet the skipped commands again.
        let skipped =
            self.group.as_mut().and_then(|state| state.skips_until.take_if(|until| *until <= applied));
        self.aof.scheduled |= skipped.is_some();
    }
}

fn collect(bytes: &mut Vec<u8>, piece: Piece<'_>) {
    match piece {
        Piece::Buffer(buffer) if bytes.is_empty() => *bytes = buffer,
        Piece::Buffer(buffer) => bytes.extend_from_slice(&buffer),
        Piece::Bytes(part) => bytes.extend_from_slice(part),
        Piece::Blocks(blocks) => blocks.iter().for_each(|block| bytes.extend_from_slice(block)),
    }
}

/// The other members.
impl Engine {
    /// The offsets of the log that are to be applied now, if there are any.
    pub fn unapplied_range(&self) -> Option<Range<u64>> {
        if let Some(Step::Apply(range)) = self.applying_step() { Some(range) } else { None }
    }

    /// What has to be done next, so that the data follow the log.
    #[doc(hidden)]
    pub fn applying_step(&self) -> Option<Step> {
        let state = self.group.as_ref().filter(|state| !state.is_serving())?;
        let data = match state.data {
            Data::Invalid => Standing::Invalid,
            Data::Behind(_) | Data::Current => Standing::At(self.replication.stream.offset()),
            Data::Own | Data::Failed(_) | Data::Absent => Standing::Apart,
        };
        next_step(&state.group, data, state.apply_until)
    }

    /// Whether entries are applied whose messages may have been delivered before.
    #[inline]
    pub(crate) fn repeats_log(&self) -> bool {
        self.group.as_ref().is_some_and(|state| matches!(state.data, Data::Behind(_)))
    }

    /// Whether the data have to be loaded from the AOF's base, and that is possible now.
    pub fn needs_base(&self) -> bool {
        matches!(self.applying_step(), Some(Step::LoadBase | Step::DropData))
    }

    /// The data no longer match the log. Nothing of them may leave this server from now on.
    pub fn invalidate_data(&mut self, now: Now) {
        let Some(state) = &mut self.group else { return };
        if state.follows_log() && !state.group.has_stopped() {
            info!(
                "The data at offset {} are dropped, and loaded from the AOF.",
                self.replication.stream.offset()
            );
        }
        (state.data, state.generation, state.apply_until) = (Data::Invalid, state.generation + 1, None);
        self.drop_replicas();
        self.note_unlogged_change();
        self.abort_save();
        self.begin_load(0, now);
    }

    /// The data are those at the beginning of this increment.
    pub fn adopt_header(&mut self, header: &Header) {
        if !self.has_group_log() {
            // A new group is no shard, wherever its data come from.
            self.replace_shard_state();
        }
        let (offset, replication) = (header.base.position.offset, &mut self.replication);
        replication.stream.follow(header.id, offset);
        (replication.backlog, replication.origin, replication.has_loaded) =
            (Some(Backlog::new(offset)), Some(header.id), true);
        replication
            .upstream
            .iter_mut()
            .for_each(|upstream| (upstream.has_position, upstream.db) = (true, header.db));
        if let Some(state) = &mut self.group {
            state.data = Data::Behind(state.group.applicable().unwrap_or(offset));
            state.replays_until = state.group.raft().map(|raft| raft.log().end().offset);
        }
        self.drop_replicas();
        self.update_readers();
    }

    /// Instead of a load of the base, at a member that keeps only the log.
    pub fn do_without_data(&mut self, now: Now) {
        self.forget_all(now);
        stored::begin_load(self);
        self.end_load(now);
        self.group.iter_mut().for_each(|state| state.data = Data::Absent);
    }

    /// The log is sound, but cannot be applied here. The member keeps its vote, so the group does not suffer.
    pub fn fail_data(&mut self, why: String, now: Now) {
        let follows_log = self.group.as_ref().is_some_and(|state| state.follows_log());
        self.give_up_data(why, if follows_log { self.replication.stream.offset() + 1 } else { 0 }, now);
    }

    /// [`Engine::fail_data`], if a base that ends at this offset or later would help.
    #[doc(hidden)]
    pub fn give_up_data(&mut self, why: String, offset: u64, now: Now) {
        error!(
            "== CRITICAL == {why}. This member keeps the group's log, and serves no data until it has copied them \
             from another. If no member has them, see GROUP SKIP."
        );
        self.invalidate_data(now);
        let Some(state) = &mut self.group else { return };
        state.data = Data::Failed(why);
        state
            .group
            .ask_for_repair(offset.max(state.group.raft().map_or(0, |raft| raft.log().base())), now.mono);
    }

    /// GROUP SKIP: applies the present log again, without the commands that fail. The others are repaired from here.
    #[doc(hidden)]
    pub fn skip_failing_commands(&mut self, now: Now) -> Result<(), Failure> {
        let state = self.group.as_mut().filter(|state| matches!(state.data, Data::Failed(_)));
        let state = state
            .ok_or(Failure::fixed("ERR This member has no entry that it cannot apply. See GROUP INFO."))?;
        if let Some(other) = state.group.voter_with_data() {
            return Err(Failure::new(format!(
                "ERR {other} has the data or loads them. This member will copy them."
            )));
        }
        (state.skips_until, state.wants_turn) =
            (state.group.raft().map(|raft| raft.log().end().offset), true);
        self.invalidate_data(now);
        Ok(())
    }

    /// Whether GROUP SKIP covers a command that has failed. The log then names it.
    #[cold]
    #[doc(hidden)]
    pub fn skips(&self, unapplied: &Unapplied) -> bool {
        let until = self.group.as_ref().and_then(|state| state.skips_until);
        let skips = until > Some(self.replication.stream.offset()) && !unapplied.misplaces;
        if skips {
            sometimes!("group: failing command is skipped");
            warn!("GROUP SKIP: {unapplied}. It is left out.");
        }
        skips
    }

    /// Writes the log's files again from memory, since one of them cannot be read.
    /// A member without data copies the files of another instead.
    pub fn repair_log(&mut self, why: &str, now: Now) {
        if self.group.as_ref().is_some_and(|state| state.is_without_data()) {
            self.with_group(now, |group| group.on_damage(why.to_owned(), now.mono));
            return self.ask_for_turn();
        }
        if self.group.as_mut().is_some_and(|state| !std::mem::replace(&mut state.has_damaged_file, true)) {
            warn!("The AOF is damaged: {why}. It is written again from memory.");
        }
        self.aof.scheduled |= self.aof.rewriting().is_none();
    }

    /// The header of an increment that would begin at the end of the log. `None` if none can begin now.
    pub fn next_header(&self) -> Option<Header> {
        let db = self.replication.upstream.as_ref().map_or(self.effects.selected().unwrap_or(0), |it| it.db);
        self.group.as_ref().filter(|state| state.follows_log())?;
        self.header_after(self.replication.stream.offset(), db)
    }

    /// [`Engine::next_header`], if `db` is selected at this offset, and the entries after it are in memory.
    pub fn header_after(&self, offset: u64, db: usize) -> Option<Header> {
        let group = &self.group.as_ref()?.group;
        let log = group.raft().map(|raft| raft.log()).filter(|log| offset <= log.end().offset)?;
        group.header_at_end(
            log.cached(offset)?.fold(db, |db, entry| last_selected(&entry.bytes).unwrap_or(db)),
        )
    }
}

/// The database of the last SELECT in these batches.
pub fn last_selected(bytes: &[u8]) -> Option<usize> {
    let mut batches = Batches::default();
    batches.read(bytes, usize::MAX).ok()?;
    let mut requests = (0..batches.whole().last()?.requests.end).map(|index| batches.request(index, bytes));
    let select = requests.rfind(|request| request.name().eq_ignore_ascii_case(b"select"))?;
    str::from_utf8(select.get(1)?).ok()?.parse().ok()
}
