//! What a primary reports about a handoff, and what it does about the other shard's report.

use seawall_base::injected;

/// The record that a shard has of a handoff.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Stage {
    /// The target has all data. It neither claims nor trims without the source's report.
    Ready,
    /// The source does not serve the slots again without the target's report.
    Given,
}

/// What a node says about a handoff.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Report {
    /// Nothing is certain yet.
    Pending,
    /// The target may claim the slots.
    Given,
    /// The source could not make GIVEN safe, and asks the target to give up.
    Withdrawn,
    /// The target serves the slots, and any successor will.
    Owned,
    /// The shard has no record, and will get none.
    Ended,
}

/// A recent answer of the other shard's primary.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Answer {
    /// What it says.
    pub report: Report,
    /// Whether the same message claims the slots.
    pub claims: bool,
    /// Whether its epoch is above the asker's. The source trims only when the target's is, since a former primary of
    /// the source may have a claim on disk that no node has heard.
    pub is_later: bool,
}

/// The owner of the slots, as a node sees it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Owner {
    /// This node.
    Me,
    /// Another node of its shard, which has been replaced.
    Mate,
    /// A node of the other shard.
    Partner,
    /// A node of neither shard.
    Third,
    /// No node.
    Nobody,
}

/// What a primary does next.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Step {
    /// The target takes the slots in a new epoch. Its record stays, so it does that again if it loses them.
    Claim,
    /// The slots have moved. The source trims, and either side ends its record.
    Complete,
    /// The slots stay. Either side ends its record. The target then trims, and the source serves in a new epoch.
    Abandon,
}

/// One node's part in one handoff.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Party {
    /// Its record.
    pub stage: Option<Stage>,
    /// The job's connection is in use. Only then can a record begin.
    pub is_linked: bool,
    /// It has recorded GIVEN itself, has been the primary since, and has ended the link without a grant.
    pub is_withdrawn: bool,
    /// It is a primary that cannot have been replaced.
    pub is_confirmed: bool,
    /// The beginning or the end of its record is on its disk, and at each replica that could be elected.
    pub is_safe: bool,
    /// The owner in its view.
    pub owner: Owner,
    /// Its nodes.conf and its working replicas agree with it on whether it owns the slots. If it does, so has a
    /// majority of the voters.
    pub is_known: bool,
}

impl Party {
    /// What it answers to a node with this record.
    pub fn report(self, asker: Stage) -> Report {
        match self.stage {
            _ if self.is_linked || !self.is_confirmed => Report::Pending,
            Some(Stage::Given) if self.is_withdrawn => Report::Withdrawn,
            Some(Stage::Given) if self.is_safe => Report::Given,
            Some(Stage::Ready) if self.serves() => Report::Owned,
            // A replica that still has READY could be elected, and claim slots that the source serves again.
            None if self.is_safe || asker == Stage::Ready => Report::Ended,
            _ => Report::Pending,
        }
    }

    /// Whether the handoff lets it serve the slots.
    pub fn serves(self) -> bool {
        self.owner == Owner::Me && self.stage.is_none_or(|stage| stage == Stage::Ready && self.is_known)
    }

    /// What it does about an answer.
    pub fn step(self, answer: Answer) -> Option<Step> {
        match self.stage? {
            _ if self.is_linked => None,
            Stage::Ready if self.is_confirmed => self.step_of_target(answer),
            Stage::Given if self.is_confirmed => self.step_of_source(answer),
            _ => None,
        }
    }

    fn step_of_target(self, Answer { report, claims, is_later }: Answer) -> Option<Step> {
        match (report, self.owner) {
            (Report::Ended, Owner::Me) => (self.is_known && !claims).then_some(Step::Complete),
            (_, Owner::Me) => (report == Report::Given && is_later).then_some(Step::Claim),
            (Report::Given, _) => Some(Step::Claim),
            (Report::Withdrawn, _) | (Report::Ended, Owner::Third) => Some(Step::Abandon),
            // If the source does not have the slots either, these keys may be the only ones.
            (Report::Ended, _) => claims.then_some(Step::Abandon),
            _ => None,
        }
    }

    fn step_of_source(self, Answer { report, claims, is_later }: Answer) -> Option<Step> {
        match (report, self.owner, claims) {
            (_, Owner::Partner, _) if injected!("migration-trims-at-once") => Some(Step::Complete),
            (Report::Ended, Owner::Me | Owner::Nobody, false) => Some(Step::Abandon),
            (Report::Owned, ..) if !is_later => None,
            (Report::Owned | Report::Ended, Owner::Partner, true) | (Report::Ended, Owner::Third, _) => {
                self.is_known.then_some(Step::Complete)
            }
            _ => None,
        }
    }
}
