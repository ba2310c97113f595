//! When a member stands for election. No promise rests on these times.

use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_base::{buggify, sometimes};

use super::membership::DiskId;
use super::obstacles::Obstacle;
use super::raft::Input;
use super::state::Group;
use super::timers::Seen;

impl Group {
    pub(super) fn advance_election(&mut self, now: Monotonic) -> Option<Monotonic> {
        if let Some(primary) = self.timers.seen.primary.filter(|primary| *primary != self.disk()) {
            let due = *self.timers.heard_at.entry(primary).or_insert(now) + self.settings.timeout;
            if now < due && !buggify!("group: follower gives its primary up early") {
                return Some(due);
            }
            sometimes!("group: primary is silent");
            self.step(Input::Lost(primary), now);
        }
        if self.local.is_current && std::mem::take(&mut self.timers.waits_for_load) {
            let loaded = now + self.first_delay();
            self.timers.campaign_at = self.timers.campaign_at.map(|at| at.min(loaded));
        }
        if self.timers.campaign_at.is_some_and(|at| at <= now) {
            self.timers.campaign_at = Some(now + self.retry_delay(now));
            if self.may_campaign(now) {
                self.step(Input::Campaign, now);
            }
        }
        self.timers.campaign_at
    }

    /// After a start it first asks the other addresses, since GROUP FORCE may have replaced its group meanwhile.
    fn may_campaign(&self, now: Monotonic) -> bool {
        let has_asked = self.links.have_tried_all() || now - self.timers.started_at > self.settings.timeout;
        let is_member = self.takes_part() && !self.is_removed() && !self.state.is_replaced;
        let has_all = self.raft().is_some_and(|raft| self.covers_forgotten(raft.log().end()));
        is_member
            && has_asked
            && has_all
            && !self.is_saving_ballot()
            && !self.majority_needs(Obstacle::SlowDisk)
    }

    fn is_saving_ballot(&self) -> bool {
        let is_pending = !self.saves.is_settled(self.saves.last());
        is_pending && (self.timers.voting_since.is_some() || self.saving != self.state.ballot)
    }

    /// The own vote is saved. Another member may need as long for a save that is running, and again for its vote.
    pub(super) fn wait_for_other_saves(&mut self, now: Monotonic) {
        if let Some((since, at)) = self.timers.voting_since.take().zip(self.timers.campaign_at)
            && !buggify!("group: vote is not waited for")
        {
            let wait = self.jittered(2 * (now - since).min(2 * self.settings.timeout));
            self.timers.campaign_at = Some(at.max(now + wait));
        }
    }

    pub(super) fn campaign_delay(&mut self, before: Seen, now: Monotonic) -> Duration {
        let (timeout, Seen { ballot, candidacy, .. }) = (self.settings.timeout, self.timers.seen);
        self.timers.waits_for_load = false;
        match candidacy {
            Some(true) => self.retry_delay(now),
            Some(false) if buggify!("group: candidate gives up early") => Duration::ZERO,
            Some(false) => {
                // Votes have to be saved, so slow disks need longer elections.
                self.timers.candidacies += 1;
                self.jittered((timeout / 20 * 2_u32.pow(self.timers.candidacies.min(6))).min(2 * timeout))
            }
            None if ballot.vote.is_some() && ballot != before.ballot && before != Seen::default() => {
                self.jittered(timeout / 2)
            }
            None => self.first_delay(),
        }
    }

    /// The voters stand one after the other, so that votes are rarely split. Those with obstacles come after the others.
    fn first_delay(&mut self) -> Duration {
        let (timeout, membership) = (self.settings.timeout, self.membership());
        let mut others: Vec<_> =
            membership.voters().filter(|voter| Some(*voter) != self.timers.last_primary).collect();
        others.sort_by_key(|voter| self.obstacles_of(*voter).worst());
        let rank = others.iter().take_while(|voter| **voter != self.disk()).count() as u32;
        self.timers.waits_for_load = !self.local.is_current && !self.is_without_data(self.disk());
        let loading = if self.timers.waits_for_load { timeout / 2 } else { Duration::ZERO };
        let turn = match self.former_primary() {
            Some(former) if former == self.disk() => Duration::ZERO,
            Some(_) => timeout / 8 + timeout / 40 * rank,
            None => timeout / 40 * rank,
        };
        self.jittered(timeout / 200) + turn + loading
    }

    /// After a restart of all, clients still dial the last primary. So it stands first, and more often while the
    /// others start.
    fn former_primary(&self) -> Option<DiskId> {
        self.state.ballot.vote.filter(|_| self.timers.last_primary.is_none())
    }

    fn retry_delay(&mut self, now: Monotonic) -> Duration {
        let timeout = self.settings.timeout;
        let is_awaited =
            self.former_primary() == Some(self.disk()) && now - self.timers.alone_since < timeout / 4;
        self.jittered(if is_awaited { timeout / 400 } else { timeout / 20 })
    }
}
