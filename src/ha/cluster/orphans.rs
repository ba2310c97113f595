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
        let has_changed = |member: &Member| {
            self.is_orphan(member) != member.orphaned_since.is_some()
                || !member.had_replicas && self.replicas_of(member.id).next().is_some()
        };
        let watched = self.in_turn(|member| member.orphaned_since.is_some() || has_changed(member));
        watched.iter().for_each(|id| self.note_replicas(*id));
        let has_waited =
            |id: &NodeId| self.members[id].orphaned_since.is_some_and(|since| self.age(since) > ORPHAN_DELAY);
        if let Some(orphan) = watched.into_iter().find(has_waited).filter(|_| self.is_spare()) {
            warn!("Migrating to orphaned master {orphan}");
            sometimes!("cluster: replica migrates to an orphaned primary");
            self.follow(orphan, false);
        }
    }

    fn is_orphan(&self, member: &Member) -> bool {
        member.is_voter()
            && !member.has_failed()
            && member.had_replicas
            && self.replicas_of(member.id).all(Member::has_failed)
    }

    fn note_replicas(&mut self, id: NodeId) {
        let has_replicas = self.replicas_of(id).next().is_some();
        self.members.update(id, |member| member.had_replicas |= has_replicas);
        let member = &self.members[&id];
        let since = self.is_orphan(member).then(|| member.orphaned_since.unwrap_or(self.now.mono));
        self.members.update(id, |member| member.orphaned_since = since);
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
    fn is_spare(&self) -> bool {
        let own = self
            .myself()
            .primary()
            .map_or(0, |id| self.replicas_of(id).filter(|it| !it.has_failed()).count());
        self.settings.allow_replica_migration
            && self.service.down.is_none()
            && self.candidacy.is_none()
            && own > self.settings.migration_barrier.max(1)
            && self.first_spare() == Some(self.id)
    }

    fn first_spare(&self) -> Option<NodeId> {
        let working = self.working_replicas();
        let most = working.values().copied().max()?;
        let is_among_most = |member: &&Member| {
            !member.has_failed() && member.primary().is_some_and(|id| working[&id] == most)
        };
        self.members().find(is_among_most).map(|member| member.id)
    }
}
