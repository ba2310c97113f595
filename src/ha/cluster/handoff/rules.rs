//! What a primary reports about a handoff, and what it does about the other shard's report.
//!
//! A *handoff* passes slots from a source to a target at the end of an atomic slot migration:
//!
//! 1. The target has all keys, and records READY.
//! 2. The source stops serving the slots, records GIVEN, and reports `Given`.
//! 3. The target *claims* the slots: it announces them as its own in a new epoch. When that is known, it serves them,
//!    and reports `Owned`.
//! 4. The source *trims*: it deletes its keys. It ends its record, and reports `Ended`.
//! 5. The target ends its record.
//!
//! A record is *safe* when it is on disk, and at each replica that could be elected. The *link* is the job's
//! connection, over which the source *grants* the slots if nothing fails.
//!
//! What must hold: the two shards never both serve the slots, and neither trims the last copy of the keys. So a node
//! reports only what no restart or failover of its shard can undo, and no timer decides.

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
    /// Whether the message that carries the report also claims the slots for its sender.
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
    /// The record that this node has of the handoff. `None` if it has not begun one, or has ended it.
    pub stage: Option<Stage>,
    /// The job's connection is in use. Only then can a record begin.
    pub is_linked: bool,
    /// It has recorded GIVEN itself, has been the primary since, and has ended the link without a grant.
    pub is_withdrawn: bool,
    /// It is a primary that cannot have been replaced.
    pub is_confirmed: bool,
    /// The beginning or the end of its record is on its disk, and at each replica that could be elected.
    pub is_safe: bool,
    /// The owner of the slots, as this node sees it.
    pub owner: Owner,
    /// Its nodes.conf and its working replicas agree with it on whether it owns the slots. If it does, so has a
    /// majority of the voters.
    pub is_known: bool,
}

impl Party {
    /// What this node answers to a node of the other shard that has the record `asker`.
    pub fn report(self, asker: Stage) -> Report {
        match self.stage {
            // With a link it may still begin a record. If it may have been replaced, its successor could report
            // otherwise.
            _ if self.is_linked || !self.is_confirmed => Report::Pending,
            // It has told the target nothing, and never will, even if GIVEN becomes safe later.
            Some(Stage::Given) if self.is_withdrawn => Report::Withdrawn,
            // Before GIVEN is safe, a successor without it could serve the slots beside the target.
            Some(Stage::Given) if self.is_safe => Report::Given,
            Some(Stage::Ready) if self.serves() => Report::Owned,
            // A target must wait until the end of its record is safe. A replica that still has READY could be elected,
            // and claim slots that the source serves again.
            None if self.is_safe || asker == Stage::Ready => Report::Ended,
            _ => Report::Pending,
        }
    }

    /// Whether the handoff lets this node serve the slots.
    pub fn serves(self) -> bool {
        if self.owner != Owner::Me {
            return false;
        }
        match self.stage {
            None => true,
            // A claim that only this node knows would be gone after a failover, and its writes with it.
            Some(Stage::Ready) => self.is_known,
            // The target may serve them already, although its claim has not arrived here.
            Some(Stage::Given) => false,
        }
    }

    /// What this node does about an answer of the other shard's primary. `None` if it goes on waiting.
    pub fn step(self, answer: Answer) -> Option<Step> {
        let stage = self.stage?;
        // While the link is in use, it decides. A primary that may have been replaced could act against its successor.
        if self.is_linked || !self.is_confirmed {
            return None;
        }
        match stage {
            Stage::Ready => self.step_of_target(answer),
            Stage::Given => self.step_of_source(answer),
        }
    }

    /// What a node with READY does about the source's answer.
    fn step_of_target(self, Answer { report, claims, is_later }: Answer) -> Option<Step> {
        match (report, self.owner) {
            // READY protects the keys if the slots are lost again. So it stays while the source claims them, or a
            // successor here might not.
            (Report::Ended, Owner::Me) if self.is_known && !claims => Some(Step::Complete),
            // The source has overtaken the claim, as by a failover. It trims only for an epoch above its own.
            (Report::Given, Owner::Me) if is_later => Some(Step::Claim),
            (_, Owner::Me) => None,
            (Report::Given, _) => Some(Step::Claim),
            // The source will not give the slots, or they have moved on. These keys are only an outdated copy.
            (Report::Withdrawn, _) | (Report::Ended, Owner::Third) => Some(Step::Abandon),
            // If the source does not have the slots either, these keys may be the only ones.
            (Report::Ended, _) if claims => Some(Step::Abandon),
            _ => None,
        }
    }

    /// What a node with GIVEN does about the target's answer.
    fn step_of_source(self, Answer { report, claims, is_later }: Answer) -> Option<Step> {
        match (report, self.owner, claims) {
            (_, Owner::Partner, _) if injected!("migration-trims-at-once") => Some(Step::Complete),
            // The target has no record and no claim, so it will never serve the slots.
            (Report::Ended, Owner::Me | Owner::Nobody, false) => Some(Step::Abandon),
            // A former primary of this shard could return with a claim that beats the target's, and has no keys after a
            // trim.
            (Report::Owned, ..) if !is_later => None,
            // The slots have moved. The trim waits until nodes.conf and the replicas know that, or a restart or a
            // failover would claim them without their keys.
            (Report::Owned | Report::Ended, Owner::Partner, true) | (Report::Ended, Owner::Third, _)
                if self.is_known =>
            {
                Some(Step::Complete)
            }
            _ => None,
        }
    }
}
