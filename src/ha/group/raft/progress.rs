//! What a primary knows about one follower, and what it sends to it (§3.5, §10.2.2).
//!
//! ```text
//! Probing ──its log is a prefix──► Streaming ◄──entries are read──► Reading
//!  │ ▲ ▲                              │
//!  │ │ └──refused, or disconnected────┘
//!  │ └──── it answers ───┐
//!  └──too far behind──► Fetching
//! ```

use seawall_base::{sometimes, tuned};

use super::common::Common;
use super::io::{Append, Appended, Body, Effect};
use crate::group::entry::{Entry, Position};
use crate::group::membership::DiskId;

/// No more is sent while this much is not acknowledged. It bounds the memory of both ends.
const WINDOW_BYTES: u64 = 8 << 20;
/// A message ends with the entry that reaches this size.
const MESSAGE_BYTES: u64 = 256 << 10;

/// How a follower is supplied.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Supply {
    /// It gets only heartbeats, until its log is known to be a prefix of the primary's.
    Probing,
    /// It is sent entries without waiting for each answer.
    Streaming,
    /// Its next entries are being read from a file.
    Reading,
    /// It copies the primary's snapshot.
    Fetching,
}

/// The state of one follower.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Progress {
    /// The follower.
    pub disk: DiskId,
    /// It has the primary's log on disk up to this offset.
    pub acknowledged: u64,
    /// The offset of the next entry to send.
    pub next: u64,
    /// The latest round that it has answered.
    pub round: u64,
    /// It has not been silent for too long.
    pub is_heard: bool,
    /// How it is supplied.
    pub supply: Supply,
    /// Where sending has begun again since the last heartbeat. All messages that were under way are refused too.
    repeated_from: Option<u64>,
}

impl Progress {
    pub(super) fn new(disk: DiskId, supply: Supply, next: u64) -> Progress {
        Progress { disk, acknowledged: 0, next, round: 0, is_heard: true, supply, repeated_from: None }
    }

    pub(super) fn on_appended(&mut self, common: &mut Common, answer: Appended) {
        if answer.round > common.round {
            // It answers another primary of this epoch, which copies of directories have elected.
            return;
        }
        (self.is_heard, self.round) = (true, self.round.max(answer.round));
        let is_prefix = common.log.contains(answer.end);
        // An offset says nothing about a log that has diverged.
        if is_prefix || common.faults.acknowledges_without_epoch {
            self.acknowledged = self.acknowledged.max(answer.synced.min(common.log.end().offset));
        }
        if !is_prefix {
            self.correct(common, answer.end);
        } else if matches!(self.supply, Supply::Probing | Supply::Fetching)
            || answer.is_refused && self.repeated_from.replace(answer.end.offset) != Some(answer.end.offset)
        {
            let known = if common.faults.acknowledges_without_epoch { 0 } else { self.acknowledged };
            (self.supply, self.next) = (Supply::Streaming, answer.end.offset.max(known));
        }
    }

    /// Its log has diverged, or ends before all that the primary knows.
    fn correct(&mut self, common: &mut Common, reported: Position) {
        let is_known = common.log.position(reported.offset.min(common.log.end().offset)).is_some();
        match common.log.end_of_epoch(reported.epoch).filter(|_| is_known) {
            Some(epoch_end) => {
                self.supply = Supply::Probing;
                common.send(self.disk, Body::Truncate { reported, epoch_end });
            }
            None => self.order_fetch(common),
        }
    }

    fn order_fetch(&mut self, common: &mut Common) {
        self.supply = Supply::Fetching;
        common.send(self.disk, Body::Fetch);
    }

    /// Sends what it lacks, as far as the window allows. Returns whether it was sent a message.
    pub(super) fn send_entries(&mut self, common: &mut Common) -> bool {
        let before = self.next;
        while self.supply == Supply::Streaming && self.next < common.log.end().offset && self.has_room() {
            match common.log.cached(self.next).map(one_message) {
                Some(entries) => self.send(common, self.next, entries),
                None if self.next < common.log.base() => self.order_fetch(common),
                None => {
                    self.supply = Supply::Reading;
                    common.effects.push(Effect::Read(self.disk, self.next));
                }
            }
        }
        self.next > before
    }

    fn has_room(&self) -> bool {
        self.next.saturating_sub(self.acknowledged) < tuned!(WINDOW_BYTES, 1..=4096)
    }

    pub(super) fn on_read(&mut self, common: &mut Common, from: u64, entries: Vec<Entry>) {
        if self.supply != Supply::Reading || self.next != from {
            return;
        }
        if entries.is_empty() || from < common.log.base() {
            return self.supply = Supply::Probing;
        }
        sometimes!("group: entries are sent from a file");
        self.supply = Supply::Streaming;
        self.send(common, from, entries);
    }

    pub(super) fn on_heartbeat(&mut self, common: &mut Common) {
        self.repeated_from = None;
        self.send_heartbeat(common);
    }

    /// A heartbeat begins where the entries that were sent end. So it shows whether any were lost.
    pub(super) fn send_heartbeat(&mut self, common: &mut Common) {
        let is_supplied = matches!(self.supply, Supply::Streaming | Supply::Reading);
        self.send(common, if is_supplied { self.next } else { common.log.end().offset }, Vec::new());
    }

    fn send(&mut self, common: &mut Common, from: u64, entries: Vec<Entry>) {
        let start = common.log.position(from).unwrap_or(common.log.end());
        debug_assert!(entries.is_empty() || start.offset == from, "entries are sent with their position");
        self.next += entries.iter().map(Entry::length).sum::<u64>();
        let Common { commit, round, .. } = *common;
        common.send(
            self.disk,
            Body::Append(Append { start, entries, commit, acknowledged: self.acknowledged, round }),
        );
    }
}

fn one_message(entries: impl Iterator<Item = Entry>) -> Vec<Entry> {
    let mut bytes = 0;
    let fits = |entry: &Entry| {
        let before = bytes;
        bytes += entry.length();
        before < tuned!(MESSAGE_BYTES, 1..=512)
    };
    entries.take_while(fits).collect()
}
