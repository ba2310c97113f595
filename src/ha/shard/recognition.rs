//! Whether a group is the shard that the others know, or a copy of its files.
//!
//! A copy has the same IDs and a valid log, so only other shards can tell. Each change of a shard's addresses raises the
//! *version of its members*, which the others record. After each start a shard asks them, and compares their answers with
//! itself. If they know it at other addresses, it goes on in two steps:
//!
//! 1. It only asks, until none has heard the shard at those addresses for half a timeout. So any of them can object.
//! 2. It tells them its addresses, and serves when one lists it.
//!
//! Another shard *lists* an address if its primary knows a member of this shard there. It *objects* if its primary
//! hears this shard, but at none of this group's addresses. The *timeout* is `group-timeout`.
//!
//! What must hold: a copy does not serve while another shard hears the original. Both would accept writes for the same
//! slots, and those of one would be lost.

use super::map::ShardMember;
use crate::cluster::NodeId;
use crate::group::Address;
use seawall_base::injected;
use seawall_base::time::Monotonic;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// A member may go on naming a primary that has stopped, for less than this many times `group-timeout`.
const DOUBT_TIMEOUTS: u32 = 2;

/// What the answers of other shards mean for a primary.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Recognition {
    /// Another shard lists it, or none objects in time. It serves.
    #[default]
    Granted,
    /// It has no answer yet. Requests wait.
    Awaited,
    /// A shard has objected, and has been silent since. Requests are refused until it answers again.
    Denied,
    /// Its shard runs elsewhere, with this version. It stops for good.
    Superseded(u64),
}

/// Answers in a row by which a primary hears this shard at none of this group's members.
#[derive(Clone, Copy, Debug)]
struct Objection {
    /// When the first of these answers arrived.
    first: Monotonic,
    /// When the latest of them arrived.
    last: Monotonic,
    /// For how long that primary counts a silent shard as heard.
    expiry: Duration,
}

impl Objection {
    /// Whether the original is shown to run. A report that it sent before it stopped would have expired by now.
    fn is_proof(&self, doubt: Duration) -> bool {
        (self.last - self.first).saturating_sub(doubt) > self.expiry
    }
}

/// What other shards have told a member about its own shard, since the start of its process.
#[derive(Debug, Default)]
pub struct Answers {
    /// All addresses that their primaries have listed.
    listed: BTreeSet<Address>,
    /// The highest version of this shard's members that any of them knows.
    latest_version: u64,
    /// The members at that version.
    latest_members: Vec<ShardMember>,
    /// The objections that stand, by the ID of the shard that objects.
    objections: BTreeMap<NodeId, Objection>,
    /// Since when no objection has stood. `None` while one does, and before the first tick.
    unopposed_since: Option<Monotonic>,
    /// Whether this shard has been the only one of its cluster since the process started.
    was_alone: bool,
    /// The time of the last tick.
    now: Monotonic,
    /// `group-timeout` at the last tick.
    timeout: Duration,
}

impl Answers {
    /// Notes the members of this shard that any member of another shard knows, unless a later version is known. A later
    /// version is evidence, however old its report is.
    pub(super) fn note_version(&mut self, version: u64, members: &[ShardMember]) {
        if version >= self.latest_version {
            (self.latest_version, self.latest_members) = (version, members.to_vec());
        }
    }

    /// Notes the addresses at which the primary of another shard knows this one. A primary at one of them may serve.
    pub(super) fn note_listed(&mut self, members: &[ShardMember]) {
        self.listed.extend(members.iter().map(|it| it.address.clone()));
    }

    /// Notes that the primary of `shard` hears this shard elsewhere. It counts a silent shard as heard for `expiry`.
    pub(super) fn on_objection(&mut self, shard: NodeId, expiry: Duration, now: Monotonic) {
        let first = match self.objections.get(&shard) {
            Some(earlier) if now - earlier.last <= self.timeout => earlier.first,
            // After a pause between two answers, the other primary may have read old reports. They do not prove that
            // the original still runs, so the time begins again.
            _ => now,
        };
        self.objections.insert(shard, Objection { first, last: now, expiry });
        self.unopposed_since = None;
        self.check_invariants();
    }

    /// Keeps the objections of the shards that pass a test.
    pub(super) fn retain_objections(&mut self, keeps: impl Fn(NodeId) -> bool) {
        self.objections.retain(|shard, _| keeps(*shard));
    }

    /// Notes the time, and begins to count it if no objection stands. Call it regularly while the shard has a primary,
    /// and knows others.
    pub(super) fn tick(&mut self, timeout: Duration, now: Monotonic) {
        (self.now, self.timeout) = (now, timeout);
        if self.unopposed_since.is_none() && self.objections.is_empty() {
            self.unopposed_since = Some(now);
        }
        self.check_invariants();
    }

    /// Checks what holds after each input, whatever other shards answer.
    pub(super) fn check_invariants(&self) {
        debug_assert!(
            self.unopposed_since.is_none() || self.objections.is_empty(),
            "a copy does not get to serve by waiting while a shard objects"
        );
    }

    /// The shard has served as the only one, so it need not ask those that join.
    pub fn skip_wait(&mut self) {
        self.was_alone = true;
    }

    /// The highest version of its members that another shard knows.
    pub fn version(&self) -> u64 {
        self.latest_version
    }

    /// Whether no objection has stood for this time, or the shard need not wait because it was the only one.
    fn is_unopposed_for(&self, time: Duration) -> bool {
        self.was_alone || self.unopposed_since.is_some_and(|since| self.now - since >= time)
    }

    /// Whether other shards must not take this group's addresses yet. One that misses the original for a moment would
    /// otherwise list a copy, before another has had time to object.
    pub(super) fn is_asking(&self) -> bool {
        !self.is_unopposed_for(self.timeout / 2)
    }

    /// Decides whether the primary at this address may serve. `version` is that of the members at the end of its log.
    pub fn recognition(&self, primary: &Address, version: u64) -> Recognition {
        if injected!("old-copy-serves") {
            return Recognition::Granted;
        }
        // Only committed versions are told, so a primary that lacks one has older files. If that version lists its
        // address, the files were put back in place, and no second group runs.
        if self.latest_version > version && self.latest_members.iter().all(|it| it.address != *primary) {
            return Recognition::Superseded(self.latest_version);
        }
        // Silence counts as consent, or a shard could not start while all others are down.
        if self.listed.contains(primary) || self.is_unopposed_for(self.timeout) {
            return Recognition::Granted;
        }
        let doubt = self.timeout * DOUBT_TIMEOUTS;
        // The original still runs. The copy stops for good, or it would take over in a later outage.
        if self.objections.values().any(|it| it.is_proof(doubt)) {
            return Recognition::Superseded(self.latest_version);
        }
        // The shard that objected is silent, so no answer is near. Requests get an error, or they would wait without an
        // end.
        if self.objections.values().any(|it| self.now - it.last > doubt) {
            return Recognition::Denied;
        }
        Recognition::Awaited
    }
}
