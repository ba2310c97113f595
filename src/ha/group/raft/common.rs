//! The state that a member has in every role.

use std::mem::discriminant;

use super::io::{Ballot, Body, Effect, Message};
use crate::group::entry::Entry;
use crate::group::faults::GroupFaults;
use crate::group::log::Log;
use crate::group::membership::DiskId;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Common {
    pub disk: DiskId,
    pub ballot: Ballot,
    /// The ballot on disk.
    pub saved: Ballot,
    pub log: Log,
    /// Everything before this offset is committed. It never falls.
    pub commit: u64,
    /// The files of the log are being truncated or replaced. Meanwhile nothing is written or acknowledged.
    pub is_changing_files: bool,
    /// The last round that has begun, and the last one that is confirmed. Both rise across epochs.
    pub round: u64,
    pub confirmed: u64,
    /// Messages that wait until the ballot is on disk.
    pub unsent: Vec<(DiskId, Message)>,
    pub effects: Vec<Effect>,
    pub faults: GroupFaults,
}

impl Common {
    /// No message leaves before the ballot that it stands for is on disk (§3.8).
    pub fn send(&mut self, to: DiskId, body: Body) {
        debug_assert!(to != self.disk, "a member sends nothing to itself");
        let message = Message { epoch: self.ballot.epoch, body };
        if self.ballot == self.saved || self.faults.votes_before_save {
            return self.effects.push(Effect::Send(to, message));
        }
        // While a disk hangs, the latest message of each kind is enough.
        self.unsent
            .retain(|(other, old)| *other != to || discriminant(&old.body) != discriminant(&message.body));
        self.unsent.push((to, message));
    }

    pub fn set_ballot(&mut self, ballot: Ballot) {
        let is_first_vote = ballot.epoch == self.ballot.epoch && self.ballot.vote.is_none();
        debug_assert!(ballot.epoch > self.ballot.epoch || is_first_vote, "one vote in an epoch (§3.4)");
        self.ballot = ballot;
        self.effects.push(Effect::Save(ballot));
    }

    pub fn on_saved(&mut self, ballot: Ballot) {
        self.saved = ballot;
        if ballot == self.ballot {
            self.effects.extend(self.unsent.drain(..).map(|(to, message)| Effect::Send(to, message)));
        }
    }

    pub fn append(&mut self, entry: Entry) {
        debug_assert!(!self.is_changing_files, "a truncation is on disk before anything is written after it");
        self.effects.push(Effect::Write(entry.bytes.clone()));
        self.log.append(entry);
    }

    pub fn commit_to(&mut self, offset: u64) {
        debug_assert!(offset <= self.log.end().offset, "only entries of the own log are committed");
        self.commit = self.commit.max(offset);
    }
}
