//! How the wall clocks of the other members differ from this one's.
//!
//! A hello says when it was sent, and returns the time of the last hello in the other direction. That bounds the other
//! clock from both sides, so a slow link or a pause never looks like a wrong clock. The bounds refer to the monotonic
//! clock. So they still hold when this member's wall clock has jumped, or the other member is down.

use std::collections::BTreeMap;

use seawall_base::time::Monotonic;

use super::hello::Readings;
use super::membership::{DiskId, Membership};
use super::obstacles::Obstacle;

/// A larger difference gets a warning.
pub(super) const WARNED_MS: i64 = 1000;
/// A larger difference keeps a member from being the primary.
pub(super) const TOLERATED_MS: i64 = 5000;

pub(super) fn millis(time: Monotonic) -> i64 {
    (time.0 / 1_000_000) as i64
}

#[derive(Debug, Default)]
pub(super) struct Clocks {
    /// For each member, the least and the most that its wall clock can be ahead of the own monotonic clock.
    bounds: BTreeMap<DiskId, (i64, i64)>,
}

impl Clocks {
    pub fn on_hello(&mut self, from: DiskId, readings: Readings, now: Monotonic) {
        if let Some((wall, echo)) = readings.wall_ms.zip(readings.echo_ms) {
            let now = millis(now);
            self.bounds.insert(from, (wall.saturating_sub(now), wall.saturating_sub(echo.min(now))));
        }
    }

    pub fn keep_only(&mut self, members: &Membership) {
        self.bounds.retain(|disk, _| members.get(*disk).is_some());
    }

    /// The least by which a member's clock is ahead, or behind if negative. `own_ms` is the own wall clock less the
    /// monotonic one.
    pub fn lead_ms(&self, disk: DiskId, own_ms: i64) -> Option<i64> {
        self.bounds.get(&disk).map(|(least, most)| own_ms.clamp(*least, *most).saturating_sub(own_ms))
    }

    /// The least by which the own clock is ahead of a majority, if that is more than is tolerated.
    pub fn excess_ms(&self, own_ms: i64, members: &Membership) -> Option<i64> {
        let excess =
            |voter| self.lead_ms(voter, own_ms).map(i64::saturating_neg).filter(|it| *it > TOLERATED_MS);
        members
            .voters()
            .filter_map(excess)
            .min()
            .filter(|_| members.has_majority(|voter| excess(voter).is_some()))
    }

    /// A clock counts as wrong if another differs from it, and no majority agrees with it. One that agrees with the
    /// primary that serves counts as wrong only if a majority differs.
    pub fn obstacle(
        &self,
        own: DiskId,
        own_ms: i64,
        members: &Membership,
        serving: Option<DiskId>,
    ) -> Option<Obstacle> {
        let lead = |voter| if voter == own { Some(0) } else { self.lead_ms(voter, own_ms) };
        let is_near = |lead: &i64| (-TOLERATED_MS..=TOLERATED_MS).contains(lead);
        let least = members.voters().filter_map(lead).filter(|lead| !is_near(lead)).min()?;
        // One clock that is behind must not make all others worse than itself: nobody could take its role.
        let is_ahead =
            least < 0 && !members.has_majority(|voter| lead(voter).is_some_and(|lead| lead >= -TOLERATED_MS));
        let is_confirmed = members.has_majority(|voter| lead(voter).as_ref().is_some_and(is_near));
        let is_outvoted = members.has_majority(|voter| lead(voter).is_some_and(|lead| !is_near(&lead)));
        (is_outvoted || !is_confirmed && !serving.and_then(lead).as_ref().is_some_and(is_near))
            .then_some(if is_ahead { Obstacle::ClockAhead } else { Obstacle::ClockBehind })
    }
}
