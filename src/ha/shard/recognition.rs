//! Whether a group is the shard that the others know, or a copy of its files.
//!
//! A copy has the same IDs and a valid log, so only other shards can tell. Each change of a shard's addresses raises the
//! *version of its members*, which the others record. They take new addresses from a caller only while they do not hear
//! the shard at the known ones. So a shard asks after each start, and compares their answer with itself.

use super::map::ShardMember;
use crate::group::Address;
use seawall_base::injected;
use seawall_base::time::Monotonic;
use std::collections::BTreeSet;
use std::time::Duration;

/// Others go on hearing a shard that has stopped for less than this many times `group-timeout`.
const DOUBT_TIMEOUTS: u32 = 2;
/// After this many, a copy gives up. Otherwise it would take over, with old data, at the next outage of the original.
const RIVAL_TIMEOUTS: u32 = 30;

/// What the answers of other shards mean for a primary.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Recognition {
    /// Another shard lists it, or none objects in time. It serves.
    #[default]
    Granted,
    /// It has no answer yet. Requests wait.
    Awaited,
    /// Others hear its shard at other addresses. Requests are refused as long as that lasts.
    Denied,
    /// Its shard runs elsewhere, with this version. It stops for good.
    Superseded(u64),
}

/// What other shards have told a member about its own shard, since the start of its process.
#[derive(Debug, Default)]
pub struct Answers {
    /// All addresses that their primaries have listed.
    listed: BTreeSet<Address>,
    /// The highest version that they know, and its members.
    latest: (u64, Vec<ShardMember>),
    asked_at: Option<Monotonic>,
    has_waited: bool,
    /// The first and the last of the answers in a row that hear the shard at none of this group's members.
    rival: Option<(Monotonic, Monotonic)>,
}

impl Answers {
    /// Takes what any member of another shard knows. A later version is evidence, however old its report is.
    pub(super) fn note_version(&mut self, version: u64, members: &[ShardMember]) {
        if version >= self.latest.0 {
            self.latest = (version, members.to_vec());
        }
    }

    /// Takes what the primary of another shard knows.
    pub(super) fn on_answer(&mut self, members: &[ShardMember], hears_rival: bool, now: Monotonic) {
        self.listed.extend(members.iter().map(|it| it.address.clone()));
        if hears_rival {
            self.rival = Some((self.rival.map_or(now, |(first, _)| first), now));
        }
    }

    /// Call it regularly while the shard has a primary, and knows others.
    pub(super) fn tick(&mut self, timeout: Duration, now: Monotonic) {
        self.has_waited |= now - *self.asked_at.get_or_insert(now) >= timeout;
        self.rival.take_if(|(_, last)| now - *last > timeout);
    }

    /// The shard has served as the only one, so it need not ask those that join.
    pub fn skip_wait(&mut self) {
        self.has_waited = true;
    }

    /// The highest version of its members that another shard knows.
    pub fn version(&self) -> u64 {
        self.latest.0
    }

    /// The result for the primary at this address, whose log ends with this version.
    ///
    /// Only committed versions are told, so a primary that lacks one has older files. If that version lists its
    /// address, the files were put back in place, and no second group runs.
    pub fn recognition(&self, primary: &Address, version: u64, timeout: Duration) -> Recognition {
        let (latest, members) = &self.latest;
        let is_replaced = *latest > version && members.iter().all(|it| it.address != *primary);
        match self.rival.map(|(first, last)| last - first) {
            _ if injected!("old-copy-serves") => Recognition::Granted,
            _ if is_replaced => Recognition::Superseded(*latest),
            _ if self.listed.contains(primary) => Recognition::Granted,
            Some(time) if time > timeout * RIVAL_TIMEOUTS => Recognition::Superseded(*latest),
            Some(time) if time > timeout * DOUBT_TIMEOUTS => Recognition::Denied,
            None if self.has_waited => Recognition::Granted,
            _ => Recognition::Awaited,
        }
    }
}
