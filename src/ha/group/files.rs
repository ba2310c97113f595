//! What the node tells about the files: group.state, the log, and snapshots.

use std::ops::RangeInclusive;
use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;
use tracing::info;

use super::address::Address;
use super::entry::Entry;
use super::header::Header;
use super::hello::Hello;
use super::lag::Lag;
use super::log::Log;
use super::membership::DiskId;
use super::obstacles::Obstacle;
use super::raft::{Ballot, Input, Raft, Supply};
use super::saved::{STATE_FILE, parse_synced, synced_record};
use super::state::{Effect, Group, Phase};

/// How often the commit offset is saved while it rises. A start applies the log up to it without asking.
const COMMIT_SAVE_PERIOD: Duration = Duration::from_secs(1);

/// The start.
impl Group {
    /// The node has read its files. `found` is the log, if [`Group::has_log`] expects one, or why it cannot be used.
    pub fn on_started(&mut self, found: Result<Option<(Header, Log)>, String>, now: Monotonic) {
        self.timers.tick_at = now;
        match (&self.phase, found) {
            (Phase::Starting, _) if self.state.group.is_none() => self.phase = Phase::New,
            (Phase::Starting, Ok(None)) => self.take_part_with(Log::default(), now),
            (Phase::Starting, Ok(Some((header, log)))) => self.on_log_found(&header, log, now),
            (Phase::Starting, Err(why)) => self.on_damage(why, now),
            _ => {}
        }
    }

    fn on_log_found(&mut self, header: &Header, log: Log, now: Monotonic) {
        let end = log.end();
        if header.predecessor == self.id() {
            // The process has ended in the middle of GROUP FORCE.
            return self.adopt(header, log, now);
        }
        if Some(header.id) != self.id() {
            return self.on_damage(format!("the AOF and {STATE_FILE} belong to different groups"), now);
        }
        if end.offset < self.state.commit {
            let why = format!("the AOF ends at offset {}, and had reached {}", end.offset, self.state.commit);
            return self.on_damage(why, now);
        }
        if let Some(synced) = self.once_synced.filter(|it| end < *it && !self.faults.trusts_cut_log) {
            sometimes!("group: log has lost its end");
            self.shortfall =
                Some(format!("the AOF ends at offset {}, and had reached {}", end.offset, synced.offset));
        }
        self.predecessor = header.predecessor;
        self.take_part_with(log, now);
    }

    /// The node has read group.synced. Call it before [`Group::on_started`].
    #[doc(hidden)]
    pub fn on_synced_record(&mut self, bytes: &[u8]) {
        self.once_synced = parse_synced(self.disk(), bytes);
    }

    /// What group.synced should have now. `None` if it must stay as it is.
    #[doc(hidden)]
    pub fn synced_record(&self) -> Option<[[u8; 8]; 3]> {
        let log = self.raft().filter(|raft| self.takes_part() && !raft.is_changing_files())?.log();
        Some(synced_record(self.disk(), log.position(log.synced())?))
    }

    /// The log of a group that this server has founded is on disk.
    pub fn on_founded(&mut self, header: &Header, now: Monotonic) {
        info!("Formed the group {} with the ID {}.", self.settings.name, header.id);
        self.is_unique = true;
        self.adopt(header, Log::new(header.base.clone()), now);
    }

    fn adopt(&mut self, header: &Header, log: Log, now: Monotonic) {
        (self.state.group, self.state.has_log, self.state.commit) = (Some(header.id), true, log.base());
        (self.predecessor, self.state.forced_at) =
            (header.predecessor, header.predecessor.and(Some(log.base())));
        (self.state.is_replaced, self.state.is_copy, self.shortfall, self.forgotten) = Default::default();
        self.identity = self.saves.note();
        self.take_part_with(log, now);
    }

    /// Starts the core, as soon as this server's identity is on disk.
    pub(super) fn take_part_with(&mut self, log: Log, now: Monotonic) {
        if !self.saves.has(self.identity) {
            return self.phase = Phase::Saving(log);
        }
        if self.state.ballot.epoch < log.end().epoch {
            // Entries are written while the epoch is being saved. That epoch has its primary already.
            self.state.ballot = Ballot { epoch: log.end().epoch, vote: Some(self.disk()) };
        }
        (self.timers.told_commit, self.timers.applying, self.timers.syncing) =
            (None, Lag::default(), Lag::default());
        self.raft = Some(Raft::new(self.disk(), self.state.ballot, log, self.state.commit, self.faults));
        (self.phase, self.timers.tick_at, self.timers.alone_since) = (Phase::Member, now, now);
        self.follow_role(now);
    }
}

/// The file group.state.
impl Group {
    pub(super) fn begin_save(&mut self, now: Monotonic) {
        if self.saves.begin() || self.saves.retry(now) {
            self.timers.voting_since = (self.saving != self.state.ballot).then_some(now);
            self.saving = self.state.ballot;
            self.effects.push(Effect::Save(self.state.text()));
        }
    }

    /// A save has ended.
    pub fn on_saved(&mut self, result: Result<(), String>, now: Monotonic) {
        let had_identity = self.saves.has(self.identity);
        if result.is_ok() {
            self.step(Input::Saved(self.saving), now);
        }
        self.saves.end(result, now);
        self.wait_for_other_saves(now);
        if let Some((base, _)) = self.installed.take_if(|(_, change)| self.saves.has(*change)) {
            self.step(Input::Installed(base), now);
        }
        if !had_identity {
            self.timers.tick_at = now;
        }
        if let Phase::Saving(log) = &mut self.phase {
            let log = std::mem::take(log);
            self.take_part_with(log, now);
        }
    }

    pub(super) fn save_commit(&mut self, now: Monotonic) {
        let commit = self.raft().map_or(0, |raft| raft.commit().min(raft.log().synced()));
        if commit > self.state.commit && now - self.timers.commit_saved_at >= COMMIT_SAVE_PERIOD {
            (self.state.commit, self.timers.commit_saved_at) = (commit, now);
            self.saves.note();
        }
    }
}

/// The log.
impl Group {
    /// The log is on disk up to this offset.
    pub fn on_synced(&mut self, offset: u64, now: Monotonic) {
        if self.raft().is_some_and(|raft| raft.log().exists() && !raft.is_changing_files()) {
            self.step(Input::Synced(offset), now);
        }
    }

    /// The result of [`Effect::Read`]. Without entries, the read has failed.
    pub fn on_read(&mut self, disk: DiskId, from: u64, entries: Vec<Entry>, now: Monotonic) {
        self.step(Input::Read(disk, from, entries), now);
    }

    /// [`Effect::Truncate`] is done.
    pub fn on_truncated(&mut self, now: Monotonic) {
        if self.raft().is_some_and(|raft| raft.log().exists() && raft.is_changing_files()) {
            self.step(Input::Truncated, now);
        }
    }

    /// A rewrite of the AOF has replaced the log up to this offset.
    pub fn on_compacted(&mut self, offset: u64, now: Monotonic) {
        if self.raft().is_some_and(|raft| raft.log().exists()) {
            self.step(Input::Compacted(offset), now);
        }
    }

    /// Whether a follower is catching up from the files before this offset.
    pub fn needs_files_before(&self, offset: u64) -> bool {
        let mut followers =
            self.raft().into_iter().flat_map(Raft::followers).filter(|follower| follower.is_heard);
        followers.any(|follower| follower.supply == Supply::Fetching || follower.acknowledged < offset)
    }
}

/// Snapshots of other members.
impl Group {
    pub(super) fn begin_fetch(&mut self, from: DiskId) {
        let dialled = self.route(from, false).and_then(|link| self.links.all.get(&link)?.dialled.clone());
        let told = || self.links.hellos().find(|hello| hello.disk == from)?.address.clone();
        let is_busy = self.is_fetching || self.raft().is_some_and(Raft::is_changing_files);
        if let Some(address) = dialled.or_else(told).filter(|_| !is_busy) {
            self.is_fetching = true;
            self.effects.push(Effect::Fetch(address));
        }
    }

    /// A member whose base stands for a committed part of this log, and for more than the own base.
    pub fn source_of_later_base(&self) -> Option<Address> {
        let useful = self.useful_bases()?;
        let is_sound = |it: &Hello| it.wanted_base.is_none() && !it.obstacles.has(Obstacle::OtherData);
        let offers = self
            .links
            .answering()
            .filter(|(_, it)| it.group == self.id() && useful.contains(&it.base) && is_sound(it));
        // A repair takes the base of a member that is known to have the data.
        let offers =
            offers.filter(|(_, it)| self.repair.wanted.is_none() || !it.obstacles.has(Obstacle::NoData));
        offers.max_by_key(|(_, it)| (it.base, !it.is_primary)).map(|(address, _)| address.clone())
    }

    pub(super) fn useful_bases(&self) -> Option<RangeInclusive<u64>> {
        let (base, commit) = self.raft().map(|raft| (raft.log().base(), raft.commit()))?;
        Some(self.repair.wanted.map_or(base + 1, |wanted| wanted.max(base))..=commit)
    }

    /// A snapshot has been copied. Returns whether the node has to install it, and then to call
    /// [`Group::on_installed`]. In any case [`Group::end_fetch`] follows.
    pub fn on_fetched(&mut self, header: &Header, now: Monotonic) -> bool {
        let is_changing = |group: &Group| group.raft().is_some_and(Raft::is_changing_files);
        if Some(header.id) != self.id() || !self.takes_part() || is_changing(self) {
            return false;
        }
        self.step(Input::Fetched(header.base.clone()), now);
        is_changing(self)
    }

    /// The snapshot has replaced the log. It is acknowledged only when group.state says that there is a log.
    pub fn on_installed(&mut self, header: &Header) {
        if self.raft().is_some_and(Raft::is_changing_files) {
            sometimes!("group: snapshot replaces a log", self.state.has_log);
            sometimes!("group: snapshot is installed");
            (self.state.has_log, self.predecessor) = (true, header.predecessor);
            self.installed = Some((header.base.clone(), self.saves.note()));
        }
    }

    /// Another fetch may begin.
    pub fn end_fetch(&mut self) {
        self.is_fetching = false;
    }
}
