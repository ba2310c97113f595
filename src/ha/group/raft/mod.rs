//! The core of a group: Raft, for a log of effects whose entries are named by offsets.
//!
//! ```text
//!             Campaign                 a majority                a majority
//! Follower ─────────────► Candidate ───────────────► Candidate ───────────────► Primary
//!  ▲  ▲ │                (pre-vote)                  ▲ (vote)                      │
//!  │  │ └───────────────── TakeOver ─────────────────┘    │                        │
//!  │  └────────────── a primary, or a later epoch ────────┘                        │
//!  └────────────────────── a later epoch, or no majority is heard ─────────────────┘
//! ```
//!
//! It has one entry, [`Raft::step`], and no clock and no random numbers. So a model checker can explore the code
//! that runs in production. § names a section of Ongaro's dissertation, "Consensus: Bridging Theory and Practice".
//!
//! It differs from the dissertation in three ways:
//!
//! - A follower reports where its log ends, and the primary says where the logs diverge, as in Kafka's KRaft.
//! - Files are written while messages go on. An answer says how much is on disk.
//! - A follower fetches a snapshot when it is told to, so the transfer is no part of the core.
//!
//! | file | what it has |
//! |---|---|
//! | this one | the entry, votes, and changes of the role |
//! | `io` | inputs, effects and messages |
//! | `common` | the state of every role |
//! | `follower`, `candidate`, `primary` | the roles |
//! | `progress` | what a primary sends to one follower |

mod candidate;
mod common;
mod follower;
mod io;
mod primary;
mod progress;

pub use io::{Append, Appended, Ballot, Body, Effect, Input, Loss, Message};
pub use progress::{Progress, Supply};

use candidate::Candidate;
use common::Common;
use follower::Follower;
use primary::Primary;

use super::entry::{Base, Epoch, Position};
use super::faults::GroupFaults;
use super::log::Log;
use super::membership::DiskId;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Role {
    Follower(Follower),
    Candidate(Candidate),
    Primary(Primary),
}

/// One member's part in the consensus.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Raft {
    common: Common,
    role: Role,
}

/// Inputs.
impl Raft {
    /// A member that starts with this state on its disk. It is a follower, even if it was the primary.
    pub fn new(disk: DiskId, ballot: Ballot, log: Log, commit: u64, faults: GroupFaults) -> Raft {
        debug_assert!(commit <= log.end().offset, "a log that lacks committed entries must not be used");
        let common = Common {
            disk,
            ballot,
            saved: ballot,
            commit: commit.max(log.base()),
            log,
            is_changing_files: false,
            round: 0,
            confirmed: 0,
            unsent: Vec::new(),
            effects: Vec::new(),
            faults,
        };
        Raft { common, role: Role::Follower(Follower::default()) }
    }

    /// Handles an input, and returns what has to be done.
    pub fn step(&mut self, input: Input) -> Vec<Effect> {
        match input {
            Input::Message(from, message) => self.on_message(from, message),
            Input::Campaign => self.on_campaign(),
            Input::Saved(ballot) => self.common.on_saved(ballot),
            Input::Synced(offset) => self.on_synced(offset),
            Input::Truncated => self.on_files_changed(None),
            Input::Installed(base) => self.on_files_changed(Some(base)),
            Input::Compacted(offset) => self.on_compacted(offset),
            input => self.on_input_of_role(input),
        }
        self.change_role();
        debug_assert!(
            self.common.commit <= self.common.log.end().offset,
            "committed entries are never dropped"
        );
        std::mem::take(&mut self.common.effects)
    }

    fn on_input_of_role(&mut self, input: Input) {
        let common = &mut self.common;
        match (&mut self.role, input) {
            (Role::Follower(follower), Input::Lost(disk)) => _ = follower.primary.take_if(|it| *it == disk),
            (Role::Follower(follower), Input::Receiving) => follower.answer(common, false),
            (Role::Follower(follower), Input::Fetched(base)) => follower.on_fetched(common, base),
            (Role::Primary(primary), Input::Propose(effects)) => primary.on_propose(common, effects),
            (Role::Primary(primary), Input::Confirm) => primary.on_confirm(),
            (Role::Primary(primary), Input::Flush) => primary.on_flush(common),
            (Role::Primary(primary), Input::Heartbeat) => primary.on_heartbeat(common),
            (Role::Primary(primary), Input::Change(membership)) => primary.on_change(common, membership),
            (Role::Primary(primary), Input::HandOver(to)) => primary.on_hand_over(common, to),
            (Role::Primary(primary), Input::Read(disk, from, entries)) => primary
                .follower_mut(disk)
                .into_iter()
                .for_each(|it| it.on_read(common, from, entries.clone())),
            (Role::Primary(primary), Input::Lost(disk)) => primary
                .follower_mut(disk)
                .into_iter()
                .for_each(|it| (it.is_heard, it.supply) = (false, Supply::Probing)),
            (Role::Primary(primary), Input::Disconnected(disk)) => {
                primary.follower_mut(disk).into_iter().for_each(|it| it.supply = Supply::Probing)
            }
            (_, input) => {
                debug_assert!(!matches!(input, Input::Propose(_)), "only a primary executes writes")
            }
        }
    }

    /// A later epoch ends every role. An earlier one is answered, or its sender might never learn of this one (§3.3).
    fn on_message(&mut self, from: DiskId, Message { epoch, body }: Message) {
        self.learn_epoch(epoch);
        if epoch == self.common.ballot.epoch {
            self.on_message_of_epoch(from, body);
        } else if !body.is_answer() {
            self.common.send(from, Body::Outdated);
        }
    }

    fn learn_epoch(&mut self, epoch: Epoch) {
        if epoch > self.common.ballot.epoch {
            self.common.set_ballot(Ballot { epoch, vote: None });
            self.role = Role::Follower(Follower::default());
        }
    }

    fn on_message_of_epoch(&mut self, from: DiskId, body: Body) {
        if matches!((&self.role, &body), (Role::Candidate(_), Body::Append(_))) {
            self.role = Role::Follower(Follower::default());
        }
        let common = &mut self.common;
        match (&mut self.role, body) {
            (_, Body::AskPreVote(end)) => self.on_ask_pre_vote(from, end),
            (_, Body::AskVote(end)) => self.on_ask_vote(from, end),
            (Role::Follower(_), Body::TakeOver) => self.on_take_over(),
            (Role::Follower(_), Body::Fetch) => common.effects.push(Effect::Fetch(from)),
            (Role::Follower(follower), Body::Append(append)) => follower.on_append(common, from, append),
            (Role::Follower(follower), Body::Truncate { reported, epoch_end }) => {
                follower.on_truncate(common, reported, epoch_end)
            }
            (Role::Candidate(candidate), Body::PreVote) => candidate.on_vote(from, true),
            (Role::Candidate(candidate), Body::Vote) => candidate.on_vote(from, false),
            (Role::Primary(primary), Body::Appended(answer)) => primary.on_appended(common, from, answer),
            (_, body) => debug_assert!(!matches!(body, Body::Append(_)), "one primary in an epoch (§3.4)"),
        }
    }

    fn on_synced(&mut self, offset: u64) {
        debug_assert!(!self.common.is_changing_files, "a sync from before a truncation does not count");
        self.common.log.note_synced(offset);
        match &mut self.role {
            Role::Follower(follower) => follower.answer(&mut self.common, false),
            Role::Candidate(_) => {}
            Role::Primary(primary) => primary.advance(&mut self.common),
        }
    }

    fn on_files_changed(&mut self, installed: Option<Base>) {
        debug_assert!(self.common.is_changing_files, "files change only when the core has asked for it");
        self.common.is_changing_files = false;
        if let Some(base) = installed {
            self.learn_epoch(base.position.epoch);
            self.common.log = Log::new(base);
            self.common.commit_to(self.common.log.base());
        }
        self.on_synced(self.common.log.end().offset);
    }

    fn on_compacted(&mut self, offset: u64) {
        let common = &mut self.common;
        debug_assert!(
            offset <= common.commit || common.faults.uncommitted_base,
            "a snapshot cannot be truncated"
        );
        common.log.note_compacted(offset);
        common.commit_to(offset);
    }
}

/// Elections.
impl Raft {
    fn on_campaign(&mut self) {
        if self.primary().is_none() && self.may_stand() {
            self.role = Role::Candidate(Candidate::ask_for_pre_votes(&mut self.common));
        }
    }

    fn on_take_over(&mut self) {
        if self.may_stand() {
            self.role = Role::Candidate(Candidate::ask_for_votes(&mut self.common));
        }
    }

    /// A learner never stands for election. But it votes when it is asked, since it may not know yet that it has
    /// become a voter (§4.1).
    fn may_stand(&self) -> bool {
        let Common { log, disk, faults, is_changing_files, .. } = &self.common;
        (log.membership().is_voter(*disk) || faults.learner_stands) && !is_changing_files
    }

    /// A member that hears a primary helps no other to depose it (§4.2.3).
    fn on_ask_pre_vote(&mut self, candidate: DiskId, end: Position) {
        if self.primary().is_none() && self.is_complete(end) {
            self.common.send(candidate, Body::PreVote);
        }
    }

    fn on_ask_vote(&mut self, candidate: DiskId, end: Position) {
        let Ballot { epoch, vote } = self.common.ballot;
        if vote.is_none() && self.is_complete(end) {
            self.common.set_ballot(Ballot { epoch, vote: Some(candidate) });
        }
        if self.common.ballot.vote == Some(candidate) {
            self.common.send(candidate, Body::Vote);
        }
    }

    /// Whether a log that ends there has every entry of this member that may be committed (§3.6.1).
    fn is_complete(&self, end: Position) -> bool {
        let own = self.common.log.end();
        if self.common.faults.votes_by_length { end.offset >= own.offset } else { end >= own }
    }

    fn change_role(&mut self) {
        let common = &mut self.common;
        self.role = match &self.role {
            Role::Candidate(candidate) if candidate.has_won(common) && candidate.is_pre_vote => {
                Role::Candidate(Candidate::ask_for_votes(common))
            }
            Role::Candidate(candidate) if candidate.has_won(common) => Role::Primary(Primary::new(common)),
            Role::Primary(primary) if !primary.hears_majority(common) => Role::Follower(Follower::default()),
            _ => return,
        };
    }
}

/// What it knows.
impl Raft {
    /// Its epoch and vote.
    pub fn ballot(&self) -> Ballot {
        self.common.ballot
    }

    /// Its log.
    pub fn log(&self) -> &Log {
        &self.common.log
    }

    /// The offset up to which its log is known to be committed.
    pub fn commit(&self) -> u64 {
        self.common.commit
    }

    /// The primary that it hears, which may be itself.
    pub fn primary(&self) -> Option<DiskId> {
        match &self.role {
            Role::Follower(follower) => follower.primary,
            Role::Candidate(_) => None,
            Role::Primary(_) => Some(self.common.disk),
        }
    }

    /// Whether it is a candidate: `Some(true)` while it asks for pre-votes.
    pub fn candidacy(&self) -> Option<bool> {
        if let Role::Candidate(candidate) = &self.role { Some(candidate.is_pre_vote) } else { None }
    }

    /// Whether it is the primary.
    pub fn is_primary(&self) -> bool {
        self.as_primary().is_some()
    }

    /// Whether it is the primary, and has committed an entry of its epoch. Only then may it serve.
    pub fn is_established(&self) -> bool {
        self.as_primary().is_some_and(|primary| primary.is_established(&self.common))
    }

    /// Whether [`Input::Change`] would be accepted now.
    pub fn may_change(&self) -> bool {
        self.as_primary().is_some_and(|primary| primary.may_change(&self.common))
    }

    /// Whether it has told another member to take over. All output from before [`Input::HandOver`] is confirmed then.
    pub fn has_ordered_takeover(&self) -> bool {
        self.as_primary().is_some_and(Primary::has_ordered_takeover)
    }

    /// Whether its files are being truncated or replaced.
    pub fn is_changing_files(&self) -> bool {
        self.common.is_changing_files
    }

    /// The followers of a primary.
    pub fn followers(&self) -> &[Progress] {
        self.as_primary().map_or(&[], |primary| &primary.followers)
    }

    /// The round for which output that is made now has to wait.
    pub fn next_round(&self) -> u64 {
        self.common.round + 1
    }

    /// The last round that is confirmed. A round that had begun when an epoch ended is skipped, so output that waits
    /// for it must be dropped then.
    pub fn confirmed_round(&self) -> u64 {
        self.common.confirmed
    }

    fn as_primary(&self) -> Option<&Primary> {
        if let Role::Primary(primary) = &self.role { Some(primary) } else { None }
    }

    /// At a follower: the latest round that the primary has named.
    #[doc(hidden)]
    pub fn heard_round(&self) -> Option<u64> {
        if let Role::Follower(follower) = &self.role { Some(follower.round) } else { None }
    }
}
