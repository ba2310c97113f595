//! Whether this node serves requests: the cluster's state, the lease, and the fence.
//!
//! A voter suspects a primary one node timeout after it has last heard from it. So if a majority has answered
//! PINGs that were sent at some moment, no replica can be elected for one node timeout from then on. That time
//! is the primary's *lease*. Each request is compared with its end, so it holds after a pause of the process too.
//!
//! Writes within the lease are still lost if the primary is cut off. The *fence* delays them as soon as a replica
//! and the majority are both late with their answers.

use std::time::Duration;

use seawall_base::hash_slot::SLOT_COUNT;
use seawall_base::sometimes;
use seawall_base::time::Monotonic;
use tracing::{info, warn};

use super::inputs::TICK;
use super::member::{Health, Member};
use super::message::Header;
use super::state::{Cluster, Outage};

/// Why the state is `fail` until the data are loaded.
pub(super) const STARTING: &str = "this node is starting";
/// Why the state is `fail` when the lease has ended.
pub(super) const UNCONFIRMED: &str = "a majority of the primaries has not confirmed this one";
const REJOIN_MIN: Duration = Duration::from_millis(500);
const REJOIN_MAX: Duration = Duration::from_secs(5);
/// PINGs are sent at ticks, so a shorter lease could not be renewed in time.
const LEASE_MIN: Duration = Duration::from_millis(300);
/// An answer is late after this time, or after a twentieth of the node timeout if that is longer.
const LATE_MIN: Duration = Duration::from_millis(200);
/// A primary that fears a partition sends at most one PING in this time, on average.
const PROBE_SPACING: Duration = Duration::from_millis(10);

impl Cluster {
    /// Whether any request for a slot is served here. If not, [`Cluster::route`] decides.
    #[inline]
    pub fn serves_plainly(&self, slot: u16, now: Monotonic) -> bool {
        self.service.plain_slots.contains(slot) && now < self.service.plain_until
    }

    /// Why the cluster's state is `fail`, and since when.
    pub fn down(&self) -> Option<(&'static str, Monotonic)> {
        self.service.down.map(|outage| (outage.reason, outage.since))
    }

    /// Whether writes wait for answers of other nodes.
    pub fn delays_writes(&self) -> bool {
        self.service.is_fenced || self.service.awaits_lease_until.is_some()
    }

    /// Whether this node has a lease, or needs none.
    pub(super) fn has_lease(&self, now: Monotonic) -> bool {
        self.service.lease_until.is_none_or(|until| now < until)
    }

    pub(super) fn has_lost_lease(&self, now: Monotonic) -> bool {
        !self.has_lease(now) && self.service.awaits_lease_until.is_none()
    }

    /// Whether the answer to a node must not count for its lease: it has been replaced, or this node has voted for
    /// that in an election that may still be running.
    pub(super) fn withholds_lease(&self, asker: &Header) -> bool {
        self.member(asker.sender).is_none_or(|member| {
            let is_replaced =
                asker.claim.primary.is_none() && !asker.claim.slots.is_empty() && !member.is_voter();
            is_replaced || member.voted_out.is_some_and(|vote| !vote.is_forced && self.now.mono < vote.until)
        })
    }

    pub(super) fn update_service(&mut self) {
        let delayed = self.delays_writes();
        self.renew_lease();
        self.update_state();
        self.update_fence();
        self.due.rerouting |= delayed != self.delays_writes();
        if self.due.rerouting {
            self.update_handoffs();
            let moving = self.handoffs.held.or(&self.open.keys().copied().collect());
            self.service.plain_slots = self.myself().slots.without(&moving);
        }
        let is_plain = self.service.down.is_none() && !self.delays_writes();
        let until = self.service.lease_until.unwrap_or(Monotonic(u64::MAX));
        self.service.plain_until = if is_plain { until } else { Monotonic(0) };
        if is_plain && self.myself().is_voter() {
            self.in_step_at = Some(self.now.mono);
            self.has_foreign_data = false;
        }
    }

    /// The margin allows for clocks that run at different speeds.
    pub(super) fn lease_time(&self) -> Duration {
        self.timeout().saturating_sub(TICK.max(self.timeout() / 20)).max(LEASE_MIN)
    }

    fn renew_lease(&mut self) {
        let now = self.now.mono;
        let time = self.lease_time();
        let is_wanted = !self.no_lease && !self.faults.ignores_lease;
        let is_needed = is_wanted && self.myself().is_voter() && self.quorum() > 1;
        // A node that needed no lease until now cannot have been replaced.
        let held = self.service.lease_until.unwrap_or(now + time);
        let until = is_needed.then(|| self.confirmed_at().map_or(held, |at| held.max(at + time)));
        self.service.lease_until = until.filter(|until| now >= *until || !self.is_one_of_two());
        let is_granted =
            self.has_lease(now) && self.saved_claim.primary.is_none() || !self.myself().is_primary();
        self.service.awaits_lease_until.take_if(|until| is_granted || now >= *until);
    }

    /// With two voters, no replica is elected without the vote of its primary. So a lease, once granted, lasts until the
    /// other voter is suspected. A third primary may get slots, and with them a vote, while this node is away.
    fn is_one_of_two(&self) -> bool {
        let census = self.members.census();
        census.voters == 2 && census.primaries == 2 && census.down_voters.is_empty()
    }

    /// The number of replicas that could replace this node after a partition. One that had gone before does not count:
    /// it has not been heard since the start, or has been silent for longer than a lease lasts.
    pub fn electable_replicas(&self) -> usize {
        let is_electable = |replica: &&Member| {
            replica.health == Health::Up && replica.contact.answered_at.is_some() && !replica.never_fails_over
        };
        self.replicas_of(self.id).filter(is_electable).count()
    }

    /// The last moment after which a majority has heard this node as a primary.
    fn confirmed_at(&self) -> Option<Monotonic> {
        let at = self.members.census().confirmed_at()?;
        (at >= self.service.lease_from && self.saved_claim.primary.is_none()).then_some(at)
    }

    fn update_state(&mut self) {
        let now = self.now.mono;
        let isolation = self.isolation();
        if isolation.is_some() && self.myself().is_voter() && !self.is_all_seawall() {
            self.service.rejoins_at = now + self.timeout().clamp(REJOIN_MIN, REJOIN_MAX);
        }
        let reason = isolation.or_else(|| self.gap()).or_else(|| self.caution());
        if reason != self.service.down.map(|outage| outage.reason) {
            match reason {
                Some(reason) => warn!("Cluster state changed: fail ({reason})"),
                None => info!("Cluster state changed: ok"),
            }
            sometimes!("cluster: lease ends", self.service.down.is_none() && self.has_lost_lease(now));
            sometimes!("cluster: state is ok", reason.is_none());
            let since = self.service.down.map_or(now, |outage| outage.since);
            self.service.down = reason.map(|reason| Outage { reason, since });
            self.due.rerouting = true;
        }
    }

    fn isolation(&self) -> Option<&'static str> {
        let census = self.members.census();
        if self.ticks == 0 {
            Some(STARTING)
        } else if census.voters == 0 {
            Some("no slots are assigned")
        } else if census.voters - census.down_voters.len() < self.quorum() {
            Some("a majority of the primaries cannot be reached")
        } else {
            self.has_lost_lease(self.now.mono).then_some(UNCONFIRMED)
        }
    }

    fn gap(&self) -> Option<&'static str> {
        let census = self.members.census();
        if !self.settings.require_full_coverage {
            None
        } else if census.failed_voters > 0 {
            Some("a primary has failed and is not replaced yet")
        } else {
            (census.assigned_slots < SLOT_COUNT.into()).then_some("not all slots are assigned")
        }
    }

    fn caution(&self) -> Option<&'static str> {
        if self.service.empty_since.is_some() {
            return Some("this primary has started without data that a replica may have");
        }
        if self.service.old_snapshot.is_some() {
            return Some("this primary has started from a snapshot, and a replica may have later writes");
        }
        let is_early = self.myself().is_voter() && self.now.mono < self.service.rejoins_at;
        is_early.then_some("this primary has been away and waits for news of a successor")
    }

    fn update_fence(&mut self) {
        let limit = self.late_after();
        let is_prompt =
            |voter: &&Member| voter.contact.awaited_since.is_none_or(|since| self.age(since) < limit);
        self.service.is_cut_off = self.local.worst_replica_lag >= limit
            && if self.may_pass() {
                self.voters().filter(is_prompt).count() < self.quorum()
            } else {
                self.service.is_cut_off
            };
        let is_fenced =
            self.service.is_cut_off && self.service.lease_until.is_some() && self.service.down.is_none();
        if is_fenced && !self.service.is_fenced {
            warn!("Writes wait: a replica and a majority of the primaries are late with their answers");
            sometimes!("cluster: fence begins");
        }
        let is_unsure = self.service.expired_handover.is_some() && self.service.down.is_none();
        self.service.is_fenced = is_fenced || is_unsure;
    }

    fn late_after(&self) -> Duration {
        LATE_MIN.max(self.timeout() / 20)
    }

    /// How often voters are pinged. A primary asks more often while it may be cut off.
    pub(super) fn voter_ping_period(&self) -> Duration {
        let usual = self.timeout() / 4;
        if self.service.expired_handover.is_some() {
            return usual.min(TICK);
        }
        if self.has_lease(self.now.mono) && self.local.worst_replica_lag < TICK {
            return usual;
        }
        usual.min((self.late_after() / 4).max(PROBE_SPACING * self.members.census().voters as u32))
    }
}
