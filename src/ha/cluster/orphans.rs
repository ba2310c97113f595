//! Replica migration: a spare replica moves to a primary that has lost all of its own.

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_base::sometimes;
use tracing::warn;

use super::id::NodeId;
use super::member::Member;
use super::state::Cluster;

/// After a failover, the other replicas of the shard get this time to follow the new primary.
const ORPHAN_DELAY: Duration = Duration::from_secs(5);

impl Cluster {
    /// Whether this node's shard has had replicas.
    pub fn expects_replicas(&self) -> bool {
        self.myself().had_replicas
    }

    pub(super) fn help_orphans(&mut self) {
        let working = self.working_replicas();
        let now = self.now.mono;
        for member in self.members.values_mut() {
            let count = working.get(&member.id);
            member.had_replicas |= count.is_some();
            let is_orphan = member.is_voter()
                && !member.has_failed()
                && member.had_replicas
                && count.is_none_or(|count| *count == 0);
            member.orphaned_since = is_orphan.then(|| member.orphaned_since.unwrap_or(now));
        }
        let orphan = self
            .members()
            .find(|member| member.orphaned_since.is_some_and(|since| now - since > ORPHAN_DELAY));
        if let Some(orphan) = orphan.map(|orphan| orphan.id).filter(|_| self.is_spare(&working)) {
            warn!("Migrating to orphaned master {orphan}");
            sometimes!("cluster: replica migrates to an orphaned primary");
            self.follow(orphan, false);
        }
    }

    /// For each primary with replicas, the number of those that have not failed.
    fn working_replicas(&self) -> BTreeMap<NodeId, usize> {
        let mut counts = BTreeMap::new();
        for (primary, replica) in self.members().filter_map(|member| Some((member.primary()?, member))) {
            *counts.entry(primary).or_default() += usize::from(!replica.has_failed());
        }
        counts
    }

    /// Only one replica moves: the one with the smallest ID in the shards that have the most.
    fn is_spare(&self, working: &BTreeMap<NodeId, usize>) -> bool {
        let most = working.values().copied().max().unwrap_or(0);
        let is_among_most = |member: &&Member| {
            !member.has_failed() && member.primary().is_some_and(|id| working[&id] == most)
        };
        self.settings.allow_replica_migration
            && self.service.down.is_none()
            && self.candidacy.is_none()
            && most > self.settings.migration_barrier.max(1)
            && self.members().find(is_among_most).is_some_and(|first| first.id == self.id)
    }
}
