//! Counts and lists of members that decisions need after each input. They are adjusted when a member changes.

use std::collections::BTreeSet;

use foldhash::fast::FixedState;
use indexmap::{IndexMap, IndexSet};
use seawall_base::time::Monotonic;

use super::id::NodeId;
use super::member::{Health, Member, Number};

/// All that the census knows of one member.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Entry {
    id: NodeId,
    primary: Option<NodeId>,
    slots: usize,
    health: Health,
    is_foreign: bool,
    has_joined: bool,
    is_unheard: bool,
    granted_at: Option<Monotonic>,
}

impl Entry {
    pub fn of(member: &Member) -> Entry {
        Entry {
            id: member.id,
            primary: member.primary(),
            slots: member.slots.len(),
            health: member.health,
            is_foreign: member.status.is_none() && member.contact.answered_at.is_some(),
            has_joined: member.has_joined(),
            is_unheard: member.is_unheard,
            granted_at: member.contact.granted_at.filter(|_| member.is_voter()),
        }
    }
}

/// Counts and lists of members.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Census {
    /// The nodes that follow no known one.
    pub primaries: usize,
    pub voters: usize,
    pub failed_voters: usize,
    /// Voters that have answered, and are not Seawall.
    pub foreign_voters: usize,
    pub assigned_slots: usize,
    pub handshakes: usize,
    /// Nodes from gossip that have sent nothing.
    pub unheard: usize,
    /// The voters that are suspected or have failed.
    pub down_voters: BTreeSet<NodeId>,
    /// The nodes that are suspected, and have not failed.
    pub suspects: IndexSet<Number, FixedState>,
    /// For each primary that has replicas, these by ID.
    replicas: IndexMap<NodeId, Vec<(NodeId, Number)>, FixedState>,
    /// The newest confirmations of this node by voters: as many as make a majority with it.
    newest_grants: BTreeSet<(Monotonic, Number)>,
    older_grants: BTreeSet<(Monotonic, Number)>,
}

impl Census {
    /// The members must come in the order of their numbers.
    pub fn of<'a>(members: impl Iterator<Item = &'a Member>) -> Census {
        let mut census = Census::default();
        members.zip(0..).for_each(|(member, number)| census.replace(number, None, Some(Entry::of(member))));
        census
    }

    pub fn replicas_of(&self, primary: NodeId) -> impl Iterator<Item = Number> + Clone {
        self.replicas.get(&primary).into_iter().flatten().map(|(_, number)| *number)
    }

    /// The last moment after which enough other voters have heard this node to make a majority with it.
    pub fn confirmed_at(&self) -> Option<Monotonic> {
        let (at, _) = self.newest_grants.first()?;
        (self.newest_grants.len() == self.voters / 2).then_some(*at)
    }

    /// A member has changed, or has been added or removed.
    pub fn replace(&mut self, number: Number, before: Option<Entry>, after: Option<Entry>) {
        before.iter().for_each(|entry| self.remove(number, entry));
        after.iter().for_each(|entry| self.add(number, entry));
        while self.newest_grants.len() > self.voters / 2 {
            self.older_grants.extend(self.newest_grants.pop_first());
        }
        while self.newest_grants.len() < self.voters / 2 && !self.older_grants.is_empty() {
            self.newest_grants.extend(self.older_grants.pop_last());
        }
    }

    fn add(&mut self, number: Number, entry: &Entry) {
        self.counts_of(entry).into_iter().for_each(|(count, share)| *count += share);
        self.down_voters.extend((entry.slots > 0 && entry.health != Health::Up).then_some(entry.id));
        if entry.health == Health::Suspected {
            self.suspects.insert(number);
        }
        if let Some(primary) = entry.primary {
            let replicas = self.replicas.entry(primary).or_default();
            replicas.insert(replicas.partition_point(|(id, _)| *id < entry.id), (entry.id, number));
        }
        if let Some(grant) = entry.granted_at.map(|at| (at, number)) {
            let is_old = self.older_grants.last().is_some_and(|last| grant < *last);
            if is_old { &mut self.older_grants } else { &mut self.newest_grants }.insert(grant);
        }
    }

    fn remove(&mut self, number: Number, entry: &Entry) {
        self.counts_of(entry).into_iter().for_each(|(count, share)| *count -= share);
        if entry.health != Health::Up {
            self.down_voters.remove(&entry.id);
            self.suspects.swap_remove(&number);
        }
        if let Some(primary) = entry.primary
            && let Some(replicas) = self.replicas.get_mut(&primary)
        {
            replicas.retain(|(id, _)| *id != entry.id);
            if replicas.is_empty() {
                self.replicas.swap_remove(&primary);
            }
        }
        if let Some(grant) = entry.granted_at.map(|at| (at, number))
            && !self.older_grants.remove(&grant)
        {
            self.newest_grants.remove(&grant);
        }
    }

    /// Each count, and what a member adds to it.
    fn counts_of(&mut self, entry: &Entry) -> [(&mut usize, usize); 7] {
        let is_voter = entry.slots > 0;
        [
            (&mut self.primaries, entry.primary.is_none().into()),
            (&mut self.voters, is_voter.into()),
            (&mut self.failed_voters, (is_voter && matches!(entry.health, Health::Failed(_))).into()),
            (&mut self.foreign_voters, (is_voter && entry.is_foreign).into()),
            (&mut self.assigned_slots, entry.slots),
            (&mut self.handshakes, (!entry.has_joined).into()),
            (&mut self.unheard, entry.is_unheard.into()),
        ]
    }
}
