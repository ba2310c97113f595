//! When a primary accepts writes again after a handover that has timed out.
//!
//! The replica may have been elected, and have been cut off or killed before its first message. It would then take
//! the slots when it returns. So the primary asks the voters:
//!
//! | their answers | the primary |
//! |---|---|
//! | one names the replica as the owner | follows it (`claims`) |
//! | a majority confirms the primary, and knows of no election | resumes |
//! | enough voters confirm it to rule out a lease of the replica | takes a higher epoch, and resumes when that is saved |
//! | a majority confirms it, and the others have failed or stay silent for a node timeout | resumes, as Redis does |
//!
//! A replica accepts no writes before its first lease, so the higher epoch loses none.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;
use tracing::{info, warn};

use super::attempt::ExpiredHandover;
use super::member::Member;
use super::state::Cluster;

/// A voter may have heard the replica since an answer that is older than this.
const ANSWER_AGE_MAX: Duration = Duration::from_secs(1);

impl Cluster {
    pub(super) fn continue_expired_handover(&mut self) {
        let Some(mut expired) = self.service.expired_handover.take() else { return };
        // A lone voter has no other to ask.
        if self.myself().is_voter()
            && self.quorum() > 1
            && !(self.may_pass() && self.may_resume(&mut expired))
        {
            self.service.expired_handover = Some(expired);
        }
    }

    fn may_resume(&mut self, expired: &mut ExpiredHandover) -> bool {
        if let Some(change) = expired.change {
            return self.saves.is_settled(change);
        }
        let ended_at = expired.handover.ends_at;
        if self.voters().filter(|voter| has_confirmed(voter, ended_at)).count() + 1 < self.quorum() {
            return false;
        }
        if self.current_epoch <= expired.handover.epoch {
            info!("Writes continue: a majority knows of no election");
            sometimes!("cluster: writes resume without an election");
            return true;
        }
        self.overrule_election(expired)
    }

    /// Returns true if there is no evidence to wait for.
    fn overrule_election(&mut self, expired: &mut ExpiredHandover) -> bool {
        let replica = expired.handover.to;
        let since = *expired.confirmed_at.get_or_insert(self.now.mono);
        // Other servers accept writes as soon as they are elected, and grant no leases.
        let has_leases =
            self.is_all_seawall() && self.member(replica).is_none_or(|replica| replica.status.is_some());
        let is_recent = |voter: &Member| {
            has_confirmed(voter, expired.handover.ends_at)
                && voter.contact.answered_at.is_some_and(|at| self.age(at) < ANSWER_AGE_MAX)
        };
        if !has_leases
            || self.age(since) > self.timeout()
            || !self.leave_no_majority(|voter| !voter.has_failed())
        {
            warn!("Writes continue. They are lost if replica {replica} was elected, and returns");
            sometimes!("cluster: writes resume in doubt");
            return true;
        }
        if self.leave_no_majority(is_recent) {
            self.raise_config_epoch();
            warn!(
                "Replica {replica} may have been elected, but has not served. configEpoch set to {}",
                self.current_epoch
            );
            expired.change = Some(self.saves.last());
            sometimes!("cluster: election of a handover is overruled");
        }
        false
    }

    /// Whether each majority with a successor in this node's place has one of these other voters.
    fn leave_no_majority(&self, is_counted: impl Fn(&Member) -> bool) -> bool {
        self.voters().filter(|voter| voter.id == self.id || !is_counted(voter)).count() < self.quorum()
    }
}

fn has_confirmed(voter: &Member, since: Monotonic) -> bool {
    voter.contact.granted_at.is_some_and(|at| at >= since)
}
