//! Counts who has voted, and who has heard a round, without the server's own arithmetic.

use std::collections::BTreeMap;

use seawall_ha::group::raft::Raft;
use seawall_ha::group::{DiskId, Epoch, Group, Membership, STATE_FILE, SavedState};

use super::Checked;
use crate::deployment::{Deployment, Number};
use crate::events::Rule;
use crate::world::World;

const HEARD: Rule =
    Rule::new("round-heard", "A primary confirms a round only when a majority has heard of it.").of("P14");

pub(super) fn is_majority(members: &Membership, agrees: impl Fn(DiskId) -> bool) -> bool {
    members.iter().filter(|it| it.is_voter).map(|it| if agrees(it.disk) { 1 } else { -1 }).sum::<i32>() > 0
}

/// A disk that is gone, or that has seen a later epoch, no longer tells.
pub(super) fn may_have_voted(deployment: &Deployment, voter: DiskId, epoch: Epoch, winner: DiskId) -> bool {
    let saved = |node| {
        World::current()
            .on_disk(deployment.id(node), |disk, _| SavedState::parse(disk.durable(STATE_FILE.as_ref())?))
    };
    let mut states = (0..deployment.len()).filter_map(saved).filter(|state| state.disk == voter).peekable();
    let has_voted = |state: SavedState| {
        state.ballot.epoch > epoch || state.ballot.epoch == epoch && state.ballot.vote == Some(winner)
    };
    states.peek().is_none() || states.any(has_voted)
}

/// For each member and epoch, the latest round that it has heard of, or has confirmed as the primary.
#[derive(Default)]
pub(super) struct Rounds {
    latest: BTreeMap<(DiskId, Epoch), u64>,
    /// The members that each primary had at the last look.
    members: BTreeMap<(DiskId, Epoch), Membership>,
}

impl Rounds {
    pub fn check(&mut self, node: Number, group: &Group, raft: &Raft) -> Checked {
        let (own, epoch) = (group.disk(), raft.ballot().epoch);
        let round = if raft.is_primary() { raft.confirmed_round() } else { raft.heard_round().unwrap_or(0) };
        let latest = self.latest.entry((own, epoch)).or_insert(round);
        let has_risen = round > std::mem::replace(latest, round.max(*latest));
        let before =
            raft.is_primary().then(|| self.members.insert((own, epoch), group.membership())).flatten();
        let Some(before) = before.filter(|_| has_risen) else { return Ok(()) };
        // A member may hear of a round and leave its epoch between two looks.
        let has_heard = |voter| {
            self.latest
                .range((voter, epoch)..=(voter, Epoch::MAX))
                .any(|(at, it)| (at.1, *it) >= (epoch, round))
        };
        match is_majority(&before, has_heard) || is_majority(&group.membership(), has_heard) {
            true => Ok(()),
            false => Err(HEARD
                .broken(format!(
                    "node {node} confirms round {round} without a majority, so it may answer a stale read"
                ))
                .into()),
        }
    }
}
