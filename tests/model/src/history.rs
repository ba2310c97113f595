//! What has been committed so far, and the properties that compare members with it and with each other.

use seawall_ha::group::{Epoch, Membership};

use crate::configuration::Name;
use crate::disk::Stored;
use crate::member::Member;
use crate::properties::Violation;

/// All that any member has ever taken for committed. No member can see it.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct History {
    pub committed: Vec<Stored>,
    /// For each entry, the epoch in which it was committed.
    epochs: Vec<Epoch>,
    /// The members whose majority has committed the last entry.
    membership: Membership,
}

impl History {
    /// With the entries that only this member knows to be committed. `None` if there are none.
    pub fn extended_by(&self, member: &Member) -> Option<History> {
        let new = member.committed().get(self.committed.len()..).filter(|new| !new.is_empty())?;
        let mut history = self.clone();
        history.committed.extend_from_slice(new);
        history.epochs.resize(history.committed.len(), member.raft.ballot().epoch);
        history.membership = member.raft.log().membership();
        Some(history)
    }

    /// Checks the group after a step of one member.
    pub fn check(&self, members: [&Member; 4], changed: &Member) -> Option<Violation> {
        let checks = [
            (Violation::PositionsDiffer, members.iter().all(|other| logs_match(changed.log(), other.log()))),
            (Violation::CommitChanged, self.committed.starts_with(changed.committed())),
            (Violation::PrimaryLacksCommit, members.iter().all(|member| self.is_complete(member))),
            (Violation::CommitNotDurable, self.is_durable(members)),
        ];
        checks.into_iter().find_map(|(violation, holds)| (!holds).then_some(violation))
    }

    fn is_complete(&self, member: &Member) -> bool {
        let needed = self.epochs.iter().take_while(|epoch| **epoch <= member.raft.ballot().epoch).count();
        !member.raft.is_primary() || member.log().starts_with(&self.committed[..needed])
    }

    fn is_durable(&self, members: [&Member; 4]) -> bool {
        let has_all = |disk| members[Name::of(disk) as usize].durable().starts_with(&self.committed);
        let (voters, holders) =
            (self.membership.voters(), self.membership.voters().filter(|it| has_all(*it)));
        // Counted here, so that the property does not rest on the core's idea of a majority.
        self.committed.is_empty() || 2 * holders.count() > voters.count()
    }
}

/// Whether the bytes are equal before the last position that both logs have.
fn logs_match(one: &[Stored], other: &[Stored]) -> bool {
    let shared = one.iter().rposition(|stored| other.iter().any(|it| it.end == stored.end));
    shared.is_none_or(|last| other.starts_with(&one[..=last]))
}
