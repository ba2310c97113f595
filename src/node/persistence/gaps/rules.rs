//! Decides for which seconds a node was current. Times are those of its wall clock, as the AOF's timestamps are.
//!
//! - A replica or follower was current if it had reached an offset that its primary named at the end of the second.
//! - A group's primary was current if a majority has confirmed its epoch afterwards.
//! - Another primary was current if all its replicas were heard afterwards, since only they can replace it.
//! - When a node turns to another primary, the time since that server left the old one becomes a gap.
//! - When it returns to a primary that has not followed it meanwhile, the time since it left becomes a gap.

use std::collections::BTreeMap;
use std::net::IpAddr;

use seawall_data::persistence::aof::gaps::Freshness::{Current, Gap, Unverified};
use seawall_data::persistence::aof::gaps::GapRecord;

/// A replica that counts as current may lack the writes of this last part of a second.
pub(super) const LAG_MS: i64 = 100;
/// It must have got those writes this soon after the second.
const ARRIVAL_MS: i64 = 250;
/// A primary whose periodic work has not run for this long was paused.
const PAUSE_MS: i64 = 500;
/// Replicas report each second, and are missing after this time.
const SILENCE_MS: i64 = 2000;
/// A replica that is missing for a day, without replacing its primary, has been removed.
const REMOVED_MS: i64 = 86_400_000;

/// When a primary last heard a replica.
pub(super) struct Heard {
    pub address: String,
    pub at_ms: i64,
}

impl Heard {
    /// A host name may stand for any IP address.
    fn may_be_at(&self, address: &str) -> bool {
        let (host, port) = address.split_at(address.rfind(' ').unwrap_or(0));
        self.address == address || host.parse::<IpAddr>().is_err() && self.address.ends_with(port)
    }
}

/// All writes that the primary had at `asked_ms` were in this node's AOF at `reached_ms`.
#[derive(Clone, Copy)]
pub(super) struct Proof {
    pub asked_ms: i64,
    pub reached_ms: i64,
    /// None of these writes has a later timestamp.
    pub changed_seconds: i64,
    /// False if the primary has only shown that it can be reached, or is a replica itself.
    pub is_verified: bool,
}

pub(super) struct Tracker {
    pub record: GapRecord,
    /// The primary that this node follows.
    followed: Option<String>,
    /// The primary that it has left, and in which second, until that server becomes its replica.
    detached: Option<(String, i64)>,
    /// When each replica of this node, or of its primary, was last heard there.
    replicas: BTreeMap<String, i64>,
    started_ms: i64,
    /// As a primary: when it last ran, and when its last pause ended.
    ran_ms: i64,
    resumed_ms: i64,
    last_proof: Option<Proof>,
    /// As a group's primary: its epoch, and the first second in it.
    epoch: Option<(u64, i64)>,
}

fn second(ms: i64) -> i64 {
    ms.div_euclid(1000)
}

impl Tracker {
    /// `saved` is the record of an earlier run. Its replicas are missing until as many have connected.
    pub fn new(saved: Option<GapRecord>, now_ms: i64) -> Tracker {
        let (missing, since) = match &saved {
            Some(GapRecord { unacknowledged_from: Some(since), replicas, .. }) => (*replicas, *since),
            // A replica that starts as a primary has left a primary behind.
            Some(record) => (1, record.through + 1),
            None => (0, 0),
        };
        Tracker {
            replicas: (0..missing).map(|number| (number.to_string(), since * 1000)).collect(),
            ran_ms: saved.as_ref().map_or(now_ms, |it| it.through * 1000),
            record: saved.unwrap_or_else(|| GapRecord::beginning_at(second(now_ms))),
            followed: None,
            detached: None,
            started_ms: now_ms,
            resumed_ms: 0,
            last_proof: None,
            epoch: None,
        }
    }

    /// This node is a primary outside a group. Seconds that its replicas have not confirmed yet are revised later.
    pub fn on_leading(&mut self, heard: Vec<Heard>, is_fenced: bool, now_ms: i64) {
        if let Some(primary) = self.followed.take() {
            self.replicas.clear();
            self.detached = Some((primary, second(now_ms)));
        }
        self.detached.take_if(|(primary, _)| heard.iter().any(|it| it.may_be_at(primary)));
        let (now, running_from) = (second(now_ms), self.note_running(now_ms));
        self.on_replicas(heard, now_ms);
        let all_heard_ms = self.earliest_heard_ms().unwrap_or(now_ms);
        let if_missing = if is_fenced { Gap } else { Unverified };
        let is_missing = all_heard_ms < self.resumed_ms.max(now_ms - SILENCE_MS);
        self.record.mark(running_from..=now, if is_missing { if_missing } else { Current });
        let from = self.record.unacknowledged_from.unwrap_or(now).min(now);
        self.record.mark(from..=second(all_heard_ms) - 1, Current);
        self.record.unacknowledged_from = Some(from.max(second(all_heard_ms)));
        self.record.replicas = self.replicas.len().try_into().unwrap_or(u16::MAX);
    }

    /// Returns the first second whose end this primary has not recorded yet.
    fn note_running(&mut self, now_ms: i64) -> i64 {
        let ran_ms = std::mem::replace(&mut self.ran_ms, now_ms);
        if self.record.unacknowledged_from.is_none() {
            return second(now_ms);
        } else if now_ms - ran_ms <= PAUSE_MS {
            return second(ran_ms.min(now_ms));
        }
        self.resumed_ms = now_ms;
        self.record.mark(second(ran_ms)..=second(now_ms), Gap);
        second(now_ms)
    }

    /// A replica at a new address takes the place of the one that is missing longest.
    pub fn on_replicas(&mut self, heard: Vec<Heard>, now_ms: i64) {
        // What is read just after a pause may have waited in a socket since before it.
        let waited = self.resumed_ms - PAUSE_MS..self.resumed_ms + PAUSE_MS;
        for Heard { address, at_ms } in heard.iter().filter(|it| !waited.contains(&it.at_ms)) {
            if self.replicas.insert(address.clone(), *at_ms).is_none() {
                let missing = self.replicas.iter().filter(|it| heard.iter().all(|one| one.address != *it.0));
                let longest = missing.min_by_key(|it| it.1).map(|it| it.0.clone());
                self.replicas.retain(|address, _| Some(address) != longest.as_ref());
            }
        }
        self.replicas.retain(|_, at_ms| now_ms - self.started_ms.max(*at_ms) < REMOVED_MS);
    }

    fn earliest_heard_ms(&self) -> Option<i64> {
        self.replicas.values().copied().min()
    }

    /// This node follows a primary. One at an unknown address may be any replica of the previous primary.
    pub fn on_following(&mut self, primary: &str) {
        if self.followed.as_deref() == Some(primary) {
            return;
        }
        self.revise_detached_time(primary);
        let left = self.replicas.get(primary).copied().or(self.earliest_heard_ms()).map(second);
        if let Some(left) = left.or(self.record.unacknowledged_from) {
            self.record.mark(left..=self.record.through, Gap);
        }
        self.replicas.clear();
        (self.followed, self.last_proof) = (Some(primary.to_owned()), None);
        (self.record.unacknowledged_from, self.record.replicas) = (None, 0);
    }

    /// After a restart, or at another address, a primary without replicas cannot tell whether it returns.
    fn revise_detached_time(&mut self, primary: &str) {
        let was_alone = self.record.unacknowledged_from.is_some() && self.replicas.is_empty();
        match self.detached.take() {
            Some((left, since)) if left == primary => self.record.mark(since..=self.record.through, Gap),
            detached if was_alone => {
                let after_gaps = self.record.gaps().last().map(|it| it.end() + 1);
                let since = after_gaps.max(detached.map(|(_, since)| since)).unwrap_or(0);
                self.record.mark(since..=self.record.through, Unverified);
            }
            _ => {}
        }
    }

    pub fn on_proof(&mut self, proof: Proof) {
        let ended = second(proof.asked_ms) - 1;
        let end_ms = (ended + 1) * 1000;
        let had_nearly_all = |it: Proof| it.asked_ms >= end_ms - LAG_MS && it.changed_seconds <= ended;
        if self.last_proof.replace(proof).is_some_and(had_nearly_all)
            && proof.reached_ms <= end_ms + ARRIVAL_MS
        {
            self.record.mark(ended..=ended, if proof.is_verified { Current } else { Unverified });
        }
        if proof.is_verified {
            // It has missed nothing since its last write, even if it was cut off meanwhile.
            self.record.mark(proof.changed_seconds..=ended, Current);
        }
    }

    /// A majority has confirmed that this member was the primary of this epoch at `asked_ms`.
    pub fn on_confirmed(&mut self, epoch: u64, asked_ms: i64) {
        self.epoch.take_if(|(earlier, _)| *earlier != epoch);
        let (_, first) = *self.epoch.get_or_insert((epoch, second(asked_ms)));
        self.record.mark(first..=second(asked_ms) - 1, Current);
    }
}
