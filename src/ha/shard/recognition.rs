//! Whether a group is the shard that the others know, or a copy of its files.
//!
//! A copy has the same IDs and a valid log, so only other shards can tell. Each change of a shard's addresses raises the
//! *version of its members*, which the others record. After each start a shard asks them, and compares their answers with
//! itself. If they know it at other addresses, it goes on in two steps:
//!
//! 1. It only asks, until none has heard the shard at those addresses for half a timeout. So any of them can object.
//! 2. It tells them its addresses, and serves when one lists it.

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
    first: Monotonic,
    last: Monotonic,
    /// For how long that primary counts a silent shard as heard.
    expiry: Duration,
}

/// What other shards have told a member about its own shard, since the start of its process.
#[derive(Debug, Default)]
pub struct Answers {
    /// All addresses that their primaries have listed.
    listed: BTreeSet<Address>,
    /// The highest version that they know, and its members.
    latest: (u64, Vec<ShardMember>),
    objections: BTreeMap<NodeId, Objection>,
    unopposed_since: Option<Monotonic>,
    was_alone: bool,
    /// The time of the last tick, and `group-timeout`.
    now: Monotonic,
    timeout: Duration,
}

impl Answers {
    /// Takes what any member of another shard knows. A later version is evidence, however old its report is.
    pub(super) fn note_version(&mut self, version: u64, members: &[ShardMember]) {
        if version >= self.latest.0 {
            self.latest = (version, members.to_vec());
        }
    }

    /// Takes the members that the primary of another shard knows.
    pub(super) fn note_listed(&mut self, members: &[ShardMember]) {
        self.listed.extend(members.iter().map(|it| it.address.clone()));
    }

    /// After a pause between two answers, the other primary may have read old reports. So the time begins again.
    pub(super) fn on_objection(&mut self, shard: NodeId, expiry: Duration, now: Monotonic) {
        let earlier = self.objections.get(&shard).filter(|it| now - it.last <= self.timeout);
        let first = earlier.map_or(now, |it| it.first);
        self.objections.insert(shard, Objection { first, last: now, expiry });
        self.unopposed_since = None;
    }

    /// Keeps the objections of the shards that pass a test.
    pub(super) fn retain_objections(&mut self, keeps: impl Fn(NodeId) -> bool) {
        self.objections.retain(|shard, _| keeps(*shard));
    }

    /// Call it regularly while the shard has a primary, and knows others.
    pub(super) fn tick(&mut self, timeout: Duration, now: Monotonic) {
        (self.now, self.timeout) = (now, timeout);
        self.unopposed_since = self.unopposed_since.or(self.objections.is_empty().then_some(now));
    }

    /// The shard has served as the only one, so it need not ask those that join.
    pub fn skip_wait(&mut self) {
        self.was_alone = true;
    }

    /// The highest version of its members that another shard knows.
    pub fn version(&self) -> u64 {
        self.latest.0
    }

    fn is_unopposed_for(&self, time: Duration) -> bool {
        self.was_alone || self.unopposed_since.is_some_and(|since| self.now - since >= time)
    }

    /// Whether other shards must not take this group's addresses yet.
    pub(super) fn is_asking(&self) -> bool {
        !self.is_unopposed_for(self.timeout / 2)
    }

    /// The result for the primary at this address, whose log ends with this version.
    ///
    /// Only committed versions are told, so a primary that lacks one has older files. If that version lists its
    /// address, the files were put back in place, and no second group runs. An objection that outlasts its expiry shows
    /// that the original still runs. Then the copy stops for good, or it would take over in a later outage.
    pub fn recognition(&self, primary: &Address, version: u64) -> Recognition {
        let ((latest, members), doubt) = (&self.latest, self.timeout * DOUBT_TIMEOUTS);
        let is_replaced = *latest > version && members.iter().all(|it| it.address != *primary);
        let is_proof = |it: &Objection| (it.last - it.first).saturating_sub(doubt) > it.expiry;
        match () {
            () if injected!("old-copy-serves") => Recognition::Granted,
            () if is_replaced => Recognition::Superseded(*latest),
            () if self.listed.contains(primary) || self.is_unopposed_for(self.timeout) => {
                Recognition::Granted
            }
            () if self.objections.values().any(is_proof) => Recognition::Superseded(*latest),
            () if self.objections.values().any(|it| self.now - it.last > doubt) => Recognition::Denied,
            () => Recognition::Awaited,
        }
    }
}
