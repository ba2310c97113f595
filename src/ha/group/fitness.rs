//! Which member should be the primary. One rule decides: the one whose worst [obstacle](Obstacle) is the least.
//!
//! It orders the candidates, chooses the successor in a planned failover, and makes a primary give up its role. Raft
//! may still elect another member, because that has the longest log. That one passes its log on, and hands over.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;
use seawall_config::Config;
use tracing::warn;

use super::address::Address;
use super::clocks::TOLERATED_MS;
use super::hello::{Hello, Wish};
use super::membership::DiskId;
use super::obstacles::{Obstacle, Obstacles};
use super::parameters::{
    FEED, Parameters, REGION, REGION_FORMAT_2, REGION_FORMAT_3, REGION_SERVES, TRIGGERS,
};
use super::raft::Progress;
use super::state::Group;

/// A disk gets this time for each byte, beside the timeout. That is 10 MB a second.
const SYNC_NANOS_PER_BYTE: u64 = 100;
const RESTART_MAX: Duration = Duration::from_secs(60);

/// Obstacles.
#[doc(hidden)]
impl Group {
    /// Whether [`Group::on_observed`] is due.
    pub fn wants_observation(&self, now: Monotonic) -> bool {
        now >= self.timers.tick_at.min(self.timers.observed_at + self.settings.timeout / 20)
    }

    /// What the engine knows and is too dear for each input: its obstacles, its parameters, and a digest of its users.
    pub fn on_observed(&mut self, obstacles: Obstacles, config: &Config, users: u32, now: Monotonic) {
        self.timers.observed_at = now;
        let login =
            xxhash_rust::xxh3::xxh3_64(&[config.masteruser.as_bytes(), &config.masterauth.0[..]].join(&0));
        if self.login.replace(login).is_some_and(|before| before != login) {
            self.links.destinations.values_mut().for_each(|it| it.needs_login = true);
        }
        self.parameters =
            Parameters::of(config, users).with_modules(&self.modules).with_region_service(self.region_serves);
        self.remember_parameters();
        // An operator who lowers the limit at the primary wants it to hold there.
        let is_meant = self.local.is_serving && !self.observed.has(Obstacle::Memory);
        let is_short = obstacles.has(Obstacle::Memory) && !is_meant && self.is_lower_than_others("maxmemory");
        self.observed = obstacles.with(Obstacle::Memory, is_short && !self.faults.ignores_parameters);
    }

    fn remember_parameters(&mut self) {
        let (members, mut others) = (self.membership(), std::mem::take(&mut self.others));
        let heard =
            members.iter().filter(|it| it.disk != self.disk()).filter_map(|it| self.hello_of(it.disk));
        others.extend(heard.map(|hello| (hello.disk, hello.parameters.clone())));
        others.retain(|disk, _| members.get(*disk).is_some() && !self.is_without_data(*disk));
        self.others = others;
    }

    /// Whether the last hello of a member with data was that of a version without triggers and shared users.
    #[doc(hidden)]
    pub fn has_older_member(&self) -> bool {
        self.others.values().any(|theirs| theirs.number(TRIGGERS).is_none())
    }

    /// Whether the last hello of a member with data was that of a version without the change feed.
    #[doc(hidden)]
    pub fn has_member_without_feed(&self) -> bool {
        self.others.values().any(|theirs| theirs.number(FEED).is_none())
    }

    /// Tells whether the data have a change feed.
    pub fn observe_feed(&mut self, has_feed: bool) {
        self.has_feed = has_feed;
    }

    /// Whether a server would drop the feed of the data. It is not admitted, and gets neither entries nor votes. One that
    /// is the primary already is followed, since the log may have deleted the feed.
    pub(super) fn would_drop_feed(&self, hello: &Hello) -> bool {
        let is_older = hello.parameters != Parameters::default() && hello.parameters.number(FEED).is_none();
        self.has_feed && is_older && !hello.is_primary && !hello.obstacles.has(Obstacle::NoData)
    }

    /// Whether the last hello of a member with data was that of one which keeps the users of its configuration as they are.
    #[doc(hidden)]
    pub fn has_member_without_users(&self) -> bool {
        self.others.values().any(|theirs| theirs.number(super::parameters::SHARED_USERS).is_none())
    }

    /// Whether the last hello of a member with data did not name this active-active region.
    #[doc(hidden)]
    pub fn has_member_outside(&self, region: &str) -> bool {
        self.others.values().any(|theirs| theirs.text(REGION) != Some(region))
    }

    /// The oldest format of regions in the last hellos of the members with data.
    pub fn oldest_region_format(&self) -> Option<u8> {
        let has = |theirs: &Parameters, name: &str| u8::from(theirs.number(name).is_some());
        self.others
            .values()
            .map(|theirs| 1 + has(theirs, REGION_FORMAT_2) + has(theirs, REGION_FORMAT_3))
            .min()
    }

    /// Tells whether this member has the data that the clients of its region may expect.
    pub fn observe_region(&mut self, is_serving: bool) {
        self.region_serves = is_serving;
    }

    /// Whether this member follows a primary that does not wait for other regions. One of an older version never does.
    pub fn follows_serving_primary(&self) -> bool {
        let primary = self.raft().and_then(|raft| self.hello_of(raft.primary()?));
        let theirs = primary.map(|it| &it.parameters).filter(|it| **it != Parameters::default());
        let serves = |it: &Parameters| it.text(REGION_SERVES).is_some() || it.text(REGION_FORMAT_2).is_none();
        self.state_word() == "follower" && theirs.is_some_and(serves)
    }

    /// 0 means no limit.
    pub(super) fn is_lower_than_others(&self, name: &str) -> bool {
        let limit = |parameters: &Parameters| parameters.number(name).map(|it| it.wrapping_sub(1));
        self.others.values().any(|theirs| limit(theirs) > limit(&self.parameters))
    }

    /// Whether this primary evicts nothing yet, since a member with a higher `maxmemory` may only be restarting.
    pub fn postpones_eviction(&self) -> bool {
        let until = self.timers.primary_since + RESTART_MAX;
        self.observed.has(Obstacle::Memory) && self.timers.observed_at < until
    }

    /// Those of another member are as it has last told them.
    pub fn obstacles_of(&self, disk: DiskId) -> Obstacles {
        if disk != self.disk() {
            return self.hello_of(disk).map(|hello| hello.obstacles).unwrap_or_default();
        }
        let has_no_data = self.settings.keeps_only_log || self.local.has_failed;
        (self.wrong_clock.map_or(self.observed, |wrong| self.observed.with(wrong, true)))
            .with(Obstacle::FullDisk, self.space.is_full())
            .with(Obstacle::NoRoom, self.space.has_no_room())
            .with(Obstacle::SlowDisk, self.timers.syncing.is_late)
            .with(Obstacle::Behind, !self.local.is_current && !has_no_data || self.timers.applying.is_late)
            .with(Obstacle::OtherData, self.comparing.outvoted_at.is_some())
            .with(Obstacle::NoData, has_no_data)
    }

    pub(super) fn measure_lags(&mut self, now: Monotonic) {
        let (Some(raft), timers, timeout) = (&self.raft, &mut self.timers, self.settings.timeout) else {
            return;
        };
        let (end, writing) =
            (raft.log().end().offset, Duration::from_nanos(timers.syncing.bytes * SYNC_NANOS_PER_BYTE));
        timers.syncing.update(raft.log().synced(), end, timeout + writing, now);
        timers.syncing.forgive_if_reached(now);
        let commit = timers.told_commit.filter(|_| !raft.is_primary()).unwrap_or(raft.commit());
        timers.applying.update(self.local.applied.unwrap_or(end), commit, timeout / 4, now);
    }
}

/// Clocks. `own_ms` is the own wall clock less the monotonic one.
#[doc(hidden)]
impl Group {
    /// Whether the own clock has jumped, and has not been compared with the others since.
    #[inline]
    pub fn has_clock_jumped(&self, own_ms: i64) -> bool {
        own_ms.abs_diff(self.timers.compared_clock_ms) > TOLERATED_MS.unsigned_abs()
    }

    /// By how much the own clock is ahead of a majority, if that is more than is tolerated.
    pub fn clock_excess_ms(&self, own_ms: i64) -> Option<i64> {
        let may_be_ahead = self.wrong_clock.is_some() || self.has_clock_jumped(own_ms);
        may_be_ahead.then(|| self.clocks.excess_ms(own_ms, &self.membership()))?
    }

    pub(super) fn check_clock(&mut self) {
        self.timers.compared_clock_ms = self.local.wall_less_monotonic_ms;
        let members = self.membership();
        if self.raft.is_some() {
            self.clocks.keep_only(&members);
        }
        let is_sound = |disk: &DiskId| {
            self.hello_of(*disk).is_some_and(|it| it.is_primary && it.obstacles.worst().is_none())
        };
        let serving =
            self.local.is_serving.then_some(self.disk()).or(self.timers.seen.primary.filter(is_sound));
        let wrong = self.clocks.obstacle(self.disk(), self.local.wall_less_monotonic_ms, &members, serving);
        self.wrong_clock = wrong.filter(|_| !self.faults.ignores_clocks);
    }
}

/// Disks.
impl Group {
    /// Whether the disks that are without this obstacle are too few for a commit.
    pub(super) fn majority_needs(&self, obstacle: Obstacle) -> bool {
        let (members, has_it) = (self.membership(), |voter| self.obstacles_of(voter).has(obstacle));
        members.voters().any(has_it) && !members.has_majority(|voter| self.is_up(voter) && !has_it(voter))
    }

    pub(super) fn check_disks(&mut self, now: Monotonic) {
        let waits =
            self.raft().is_some_and(|raft| raft.is_primary() && raft.commit() < raft.log().end().offset);
        let is_stalled =
            waits && self.membership().voters().count() > 1 && self.majority_needs(Obstacle::SlowDisk);
        if is_stalled && !self.is_stalled() {
            sometimes!("group: primary stops serving because of slow disks");
            warn!("Nothing is committed. {}", self.obstacle_sentences().join(" "));
        }
        self.disks = [Obstacle::FullDisk, Obstacle::NoRoom]
            .into_iter()
            .fold(Obstacles::default(), |all, it| all.with(it, self.majority_needs(it)))
            .with(Obstacle::SlowDisk, is_stalled);
        self.timers.stalled_at = is_stalled.then_some(now).or(self.timers.stalled_at);
        self.timers.had_room_at = if self.space.is_full() { self.timers.had_room_at } else { now };
    }

    /// Whether this primary can commit nothing. It stops serving, so that its clients get an answer. It keeps its role,
    /// since an election needs the same disks.
    #[doc(hidden)]
    pub fn is_stalled(&self) -> bool {
        self.disks.has(Obstacle::SlowDisk)
    }

    /// Whether writes that add data have to be refused.
    #[doc(hidden)]
    pub fn lacks_space(&self) -> bool {
        self.space.is_full() || self.disks.has(Obstacle::FullDisk)
    }

    /// What this member and a majority can still write before they refuse writes. `None` if their disks do not tell.
    #[doc(hidden)]
    pub fn disk_room_bytes(&self) -> Option<u64> {
        let (own, end) = (self.space.room_bytes(), self.raft().map_or(0, |raft| raft.log().end().offset));
        let of_other = |disk| {
            let readings = self.hello_of(disk)?.readings;
            // It has told its room before it had the rest of the log.
            let lacking_bytes = readings.end.map_or(0, |it| end.saturating_sub(it.offset));
            Some(readings.room_bytes.map_or(u64::MAX, |room| room.saturating_sub(lacking_bytes)))
        };
        let own = own.unwrap_or(u64::MAX);
        let linked = |disk| if disk == self.disk() { Some(own) } else { of_other(disk) };
        // A member without a link stands in for none.
        let least = self.membership().voters().filter_map(linked).min().unwrap_or(own);
        let room = self.membership().reached_by_majority(|disk| linked(disk).unwrap_or(least));
        Some(room.min(own)).filter(|it| *it < u64::MAX)
    }

    /// Whether only flushes may be logged.
    #[doc(hidden)]
    pub fn has_no_room(&self) -> bool {
        self.space.has_no_room() || self.disks.has(Obstacle::NoRoom)
    }
}

/// The role.
impl Group {
    /// The voter to hand the role of primary to: the one at this address, or else the best. It is no worse than this one.
    pub fn heir(&self, address: Option<&Address>) -> Option<DiskId> {
        let (worst, best) = self.best_follower(address)?;
        // Clients would wait until it has caught up. A primary that does not serve lets them wait anyway.
        let is_ready = !self.obstacles_of(best.disk).has(Obstacle::Behind) || !self.local.is_serving;
        let stays =
            ![Obstacle::Stopping, Obstacle::NoData].iter().any(|it| self.obstacles_of(best.disk).has(*it));
        (is_ready && stays && worst <= self.own_worst()).then_some(best.disk)
    }

    /// Why [`Group::heir`] refuses a voter that answers and has loaded the data.
    #[doc(hidden)]
    pub fn objection(&self, address: Option<&Address>) -> Option<String> {
        let (worst, best) = self.best_follower(address)?;
        let worst = worst.filter(|worst| !matches!(worst, Obstacle::Behind | Obstacle::NoData))?;
        Some(format!("{} {}", self.name_of(best.disk), worst.description()))
    }

    fn best_follower(&self, address: Option<&Address>) -> Option<(Option<Obstacle>, &Progress)> {
        let members = self.membership();
        let voters =
            members.iter().filter(|it| it.is_voter && address.is_none_or(|address| it.address == *address));
        let heard = voters.filter_map(|voter| self.follower(voter.disk)).filter(|follower| follower.is_heard);
        let ranked =
            heard.filter_map(|follower| Some((self.hello_of(follower.disk)?.obstacles.worst(), follower)));
        ranked.max_by_key(|(worst, follower)| (std::cmp::Reverse(*worst), follower.acknowledged))
    }

    fn own_worst(&self) -> Option<Obstacle> {
        self.obstacles_of(self.disk()).worst()
    }

    /// The own worst obstacle, if a follower's is less.
    fn worse_than_a_follower(&self) -> Option<Obstacle> {
        self.own_worst().filter(|own| self.best_follower(None).is_some_and(|(worst, _)| worst < Some(*own)))
    }

    /// Whether this server is the primary, and wants to leave.
    pub fn has_to_hand_over(&self) -> bool {
        self.wish == Some(Wish::Leave) && self.has_near_successor()
    }

    /// Requests wait during each attempt to hand over, so none is made while the successor lacks much of the log.
    fn has_near_successor(&self) -> bool {
        let successor = self.heir(None).and_then(|disk| self.follower(disk));
        successor.is_some_and(|it| it.acknowledged >= self.timers.earlier_commit.max(1))
    }

    /// Why this primary should hand its role over now.
    #[doc(hidden)]
    pub fn reason_to_yield(&self, now: Monotonic) -> Option<&'static str> {
        let is_pressing = |own: &Obstacle| match own {
            // Most loads end sooner than another election would.
            Obstacle::Behind => now - self.timers.primary_since > self.settings.timeout / 4,
            // Disks of one size fill within moments of each other.
            Obstacle::FullDisk | Obstacle::NoRoom => {
                now - self.timers.had_room_at > self.settings.timeout / 4
                    && !self.disks.has(Obstacle::FullDisk)
            }
            // A disk that is just as slow has no obstacle between two of its syncs.
            Obstacle::SlowDisk => {
                self.timers.stalled_at.is_none_or(|at| now - at > 3 * self.settings.timeout)
            }
            // The shutdown decides that.
            Obstacle::Stopping => false,
            _ => true,
        };
        let obstacle = self.worse_than_a_follower().filter(is_pressing).filter(|_| self.has_near_successor());
        obstacle.map(Obstacle::description).or(self.has_to_hand_over().then_some("leaves the group"))
    }

    /// Whether this member has been elected, and would harm data that a follower would keep.
    #[doc(hidden)]
    pub fn must_not_begin_serving(&self) -> bool {
        self.worse_than_a_follower().is_some_and(Obstacle::harms_data)
    }
}
