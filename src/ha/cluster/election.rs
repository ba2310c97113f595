//! A replica's side of an election.
//!
//! ```text
//! a cause ──► wait by rank ──► new epoch, saved ──► ask for votes ──majority──► primary
//!                  ▲                                      │
//!                  └───────── timeout, or a rival ────────┘
//! ```

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;
use tracing::{info, warn};

use super::attempt::{Candidacy, Election};
use super::id::NodeId;
use super::inputs::TICK;
use super::member::{Health, Member, Role};
use super::message::{Body, Header, Status, flag};
use super::state::Cluster;

const STEP_MAX: Duration = Duration::from_millis(500);
/// The head start of each better replica. One of Redis needs up to a second to stand.
const RANK_DELAY: Duration = Duration::from_millis(1200);
const ELECTION_MIN: Duration = Duration::from_secs(2);
/// Voters that have not answered are asked again after this time.
const ASK_AGAIN: Duration = Duration::from_millis(300);

/// Reasons name at most this number of nodes.
const LISTED_MAX: usize = 16;

/// Why a replica wants to replace its primary.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Cause {
    Failure,
    LostData,
    Request,
}

impl Cause {
    fn text(self) -> &'static str {
        match self {
            Cause::Failure => "the primary had failed",
            Cause::LostData => "the primary had restarted without its data, or with older ones",
            Cause::Request => "CLUSTER FAILOVER",
        }
    }
}

impl Cluster {
    /// How long a candidate waits for votes.
    pub(super) fn election_time(&self) -> Duration {
        ELECTION_MIN.max(2 * self.timeout())
    }

    /// The epoch of this replica's election, and the votes that it has got.
    pub fn votes(&self) -> Option<(u64, &BTreeSet<NodeId>)> {
        self.candidacy.as_ref()?.election.as_ref().map(|election| (election.epoch, &election.votes))
    }

    pub(super) fn continue_candidacy(&mut self) {
        let cause = self.cause();
        let candidacy = self.candidacy.take();
        let Some(cause) = cause else { return self.report.obstacle.clear() };
        if let Some(reason) = self.disqualification(cause) {
            sometimes!("cluster: replica may not stand");
            return self.note_obstacle(reason.into());
        }
        let mut candidacy = candidacy.unwrap_or_else(|| self.stand(cause, 0));
        match candidacy.election.as_mut() {
            None => candidacy.election = self.begin_election_if_due(cause, candidacy.starts_at),
            Some(election) if self.now.mono >= election.ends_at => {
                self.note_obstacle(self.explain_defeat(election));
                candidacy = self.stand(cause, candidacy.lost_elections + 1);
                sometimes!("cluster: loses an election");
            }
            Some(election) if election.votes.len() >= self.quorum() => return self.win(cause, election),
            Some(election) => self.ask_for_votes(cause, election),
        }
        self.candidacy = Some(candidacy);
        self.note_rival(self.current_epoch.saturating_sub(1));
    }

    fn cause(&self) -> Option<Cause> {
        let primary =
            self.my_primary().filter(|primary| primary.is_voter() || !self.handoffs.open.is_empty())?;
        if self.request.is_some_and(|request| request.is_ready) {
            Some(Cause::Request)
        } else if (self.local.is_refusing || primary.says(Status::EMPTY)) && self.has_keys_of_primary() {
            Some(Cause::LostData)
        } else {
            primary.has_failed().then_some(Cause::Failure)
        }
    }

    fn disqualification(&self, cause: Cause) -> Option<&'static str> {
        let factor = self.settings.replica_validity_factor;

        match self.in_step_at.filter(|_| self.local.offset.is_some()) {
            _ if self.local.is_shutting_down => Some("this replica is shutting down"),
            _ if cause == Cause::Request => None,
            _ if self.settings.replica_no_failover => Some("cluster-replica-no-failover is set"),
            _ if cause == Cause::LostData || factor == 0 => None,
            None => Some(
                "this replica has not synchronized with its primary (see cluster-replica-validity-factor)",
            ),
            Some(at) => (self.age(at) > self.data_age_max())
                .then_some("its data are older than cluster-replica-validity-factor allows"),
        }
    }

    /// A replica with older data does not stand. One node timeout passes before any failure is noticed.
    pub(super) fn data_age_max(&self) -> Duration {
        self.repl_ping_period + self.timeout() * (self.settings.replica_validity_factor + 1)
    }

    fn note_obstacle(&mut self, reason: String) {
        if self.report.obstacle != reason {
            warn!("Currently unable to failover: {reason}");
            self.report.obstacle = reason;
        }
    }

    /// Time enough for a round of messages.
    pub(super) fn step(&self) -> Duration {
        (self.timeout() / 30).clamp(TICK, STEP_MAX)
    }

    /// Schedules an election. If several primaries have failed, their shards take turns, since a voter has one vote
    /// in an epoch. In a large cluster [`Cluster::has_turn`] decides that later.
    fn stand(&mut self, cause: Cause, lost_elections: u32) -> Candidacy {
        let step = self.step();
        let head = self.my_head().id;
        let ahead =
            self.members.census().down_voters.range(..head).filter(|id| self.members[*id].has_failed());
        let turn = if self.is_large() { 0 } else { ahead.count() as u32 };
        let delay = match cause {
            Cause::Request => self.jitter(step * lost_elections),
            _ => step * (1 + turn) + self.jitter(step * (1 + lost_elections.min(10))),
        };
        // The replicas of the shard need each other's final offsets.
        self.shard_mates().into_iter().for_each(|id| self.ping(id));
        Candidacy { starts_at: self.now.mono + delay, lost_elections, election: None }
    }

    /// The number of replicas that are better than this one. Offsets of another replication stream than the
    /// primary's last one say little, so those replicas come last.
    fn rank(&self) -> u32 {
        let primary = self.my_head();
        let merit = |replica: &Member, status| {
            (is_of_same_stream(primary, status), replica.offset, Reverse(replica.id))
        };
        let own = merit(self.myself(), Some(self.status()));
        let may_stand = |replica: &&Member| {
            replica.id != self.id && replica.health == Health::Up && !replica.never_fails_over
        };
        self.replicas_of(primary.id)
            .filter(may_stand)
            .filter(|replica| merit(replica, replica.status) > own)
            .count() as u32
    }

    fn begin_election_if_due(&mut self, cause: Cause, starts_at: Monotonic) -> Option<Election> {
        let rank = if cause == Cause::Request { 0 } else { self.rank() };
        let is_due = match self.is_large() && cause != Cause::Request {
            true => self.has_turn(starts_at, RANK_DELAY * rank),
            false => self.now.mono >= starts_at + RANK_DELAY * rank,
        };
        if !is_due {
            return None;
        }
        if cause == Cause::Failure {
            // The primary may have taken the next epoch unheard, for an import or by BUMPEPOCH.
            self.begin_epoch();
        }
        self.begin_epoch();
        let epoch = self.current_epoch;
        let change = self.saves.last();
        sometimes!("cluster: replica stands because its primary is empty", cause == Cause::LostData);
        sometimes!("cluster: replica of a lower rank stands", rank > 0);
        sometimes!("cluster: election begins");
        let ends_at = self.now.mono + self.election_time();
        info!(
            "Starting a failover election for epoch {epoch} (rank #{rank}, offset {}): {}",
            self.myself().offset,
            cause.text()
        );
        Some(Election { epoch, change, ends_at, asked_at: None, is_contested: false, votes: BTreeSet::new() })
    }

    fn ask_for_votes(&mut self, cause: Cause, election: &mut Election) {
        if !self.saves.has(election.change) || election.asked_at.is_some_and(|at| self.age(at) < ASK_AGAIN) {
            return;
        }
        // The first request goes to all nodes, so that other candidates learn of the epoch.
        let is_first = election.asked_at.replace(self.now.mono).is_none();
        let receivers =
            self.others(|member| is_first || member.is_voter() && !election.votes.contains(&member.id));
        let mut message = self.message(Body::VoteRequest);
        message.header.current_epoch = election.epoch;
        message.header.flags |= if cause == Cause::Failure { 0 } else { flag::FORCED };
        self.send(&receivers, &message);
        sometimes!("cluster: asks for votes", is_first);
    }

    /// The votes of all epochs up to this one may have gone to another node. Then it is no use to wait for long.
    pub(super) fn note_rival(&mut self, epoch: u64) {
        let step = self.step();
        if let Some(Candidacy { election: Some(election), lost_elections, .. }) = &mut self.candidacy
            && epoch >= election.epoch
            && !std::mem::replace(&mut election.is_contested, true)
        {
            sometimes!("cluster: election has a rival");
            election.ends_at = election.ends_at.min(self.now.mono + step * 2 * (1 + *lost_elections));
        }
    }

    pub(super) fn on_vote(&mut self, header: &Header) {
        let counts = self.member(header.sender).is_some_and(Member::is_voter) || self.faults.all_nodes_vote;
        let election = self.candidacy.as_mut().and_then(|candidacy| candidacy.election.as_mut());
        if let Some(election) = election.filter(|election| counts && election.epoch == header.current_epoch) {
            election.votes.insert(header.sender);
        }
    }

    fn explain_defeat(&self, election: &Election) -> String {
        if !self.saves.has(election.change) {
            return "the cluster config file is not saved".into();
        }
        let silent = self.others(|member| member.is_voter() && !election.votes.contains(&member.id));
        format!("{} of {} needed votes, and none from {}", election.votes.len(), self.quorum(), list(&silent))
    }

    fn win(&mut self, cause: Cause, Election { epoch, votes, .. }: &Election) {
        warn!("Failover election won: I'm the new master, with configEpoch {epoch}");
        self.report.elected = Some((*epoch, votes.clone()));
        sometimes!("cluster: wins an election");
        self.replace_primary(*epoch, &format!("{} (votes of {})", cause.text(), list(votes)));
    }

    /// Takes the slots of the primary. Writes wait until a majority knows it, so that no later election overlooks
    /// them.
    pub(super) fn replace_primary(&mut self, epoch: u64, why: &str) {
        debug_assert!(self.my_primary().is_some(), "only a replica replaces a primary");
        let former = self.my_head().id;
        let slots = self.my_head().slots.clone();
        self.report.last_failover = format!("{} replaced {former} in epoch {epoch} after {why}", self.id);
        self.report.obstacle.clear();
        self.note_failover((former, self.id), epoch, Some(why));
        self.become_primary(epoch);
        self.assign(&slots, Some(self.id));
    }

    /// It serves only after its first lease.
    pub(super) fn become_primary(&mut self, epoch: u64) {
        self.set_role(self.id, Role::Primary);
        self.set_config_epoch(self.id, epoch);
        self.candidacy = None;
        self.request = None;
        self.has_foreign_data = false;
        let now = self.now.mono;
        let patience = self.timeout();
        let service = &mut self.service;
        service.lease_until = Some(now);
        service.lease_from = now;
        service.rejoins_at = now;
        service.awaits_lease_until = Some(now + patience);
    }
}

/// Whether a replica with this status follows the primary's replication stream. Of other servers it is assumed.
pub(super) fn is_of_same_stream(primary: &Member, replica: Option<Status>) -> bool {
    primary.status.zip(replica).is_none_or(|(primary, replica)| primary.stream == replica.stream)
}

fn list<'a>(ids: impl IntoIterator<Item = &'a NodeId>) -> String {
    let mut ids = ids.into_iter();
    let listed = ids.by_ref().take(LISTED_MAX).map(NodeId::to_string).collect::<Vec<_>>().join(" ");
    match ids.count() {
        0 => listed,
        more => format!("{listed} and {more} more"),
    }
}
