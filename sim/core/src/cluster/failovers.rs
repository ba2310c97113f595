//! Tells the loss meter which writes the failovers and restarts of a cluster may lose.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use seawall_checker::loss::{Allowance, Cause, Kept};

use super::nodes::pass;
use crate::deployment::{Look, Number};
use crate::workload::replicated::Shared;

const PERIOD_MS: u64 = 10;
/// A reply of a primary that was replaced reaches its client within this time, or the client has given up.
const REPLY_MAX: Duration = Duration::from_secs(5);

/// What has been seen of one node.
#[derive(Clone, Default)]
struct Seen {
    /// Its last state while it ran.
    look: Option<Look>,
    /// The time of that state. It may have written more before it ended.
    looked_at: Duration,
    /// As a replica, it has all that its shard had written until this time.
    complete_until: Duration,
    /// It has been replaced at this time, and may still take itself for a primary.
    deposed_at: Option<Duration>,
    /// The node that has replaced it, until one of the two has given way.
    rival: Option<Number>,
}

/// Watches the roles of a cluster's nodes.
pub struct Failovers {
    shared: Shared,
    seen: Vec<Seen>,
    /// Pairs of a replica and its primary, at any time. They connect the nodes of a shard.
    links: BTreeSet<(Number, Number)>,
    /// The nodes that have taken part in an atomic migration.
    migrating: BTreeSet<Number>,
    has_synced_primaries: bool,
}

impl Failovers {
    pub fn new(shared: &Shared) -> Failovers {
        let seen = vec![Seen::default(); shared.deployment.len()];
        Failovers {
            shared: shared.clone(),
            seen,
            links: BTreeSet::new(),
            migrating: BTreeSet::new(),
            has_synced_primaries: false,
        }
    }

    /// No restart of a primary may lose a write.
    pub fn with_synced_primaries(self) -> Failovers {
        Failovers { has_synced_primaries: true, ..self }
    }

    pub async fn watch(mut self) {
        loop {
            let looks: Vec<_> = (0..self.seen.len()).map(|node| self.shared.deployment.look(node)).collect();
            let running = || looks.iter().enumerate().filter_map(|(node, look)| Some((node, look.as_ref()?)));
            running().for_each(|(node, look)| self.compare(node, look));
            for (node, look) in running() {
                self.seen[node].look = Some(look.clone());
                self.seen[node].looked_at = self.shared.now();
            }
            pass(PERIOD_MS).await;
        }
    }

    fn compare(&mut self, node: Number, look: &Look) {
        if self.shared.deployment.inspect(node, |engine| engine.slot_jobs.all().next().is_some())
            == Some(true)
        {
            self.migrating.insert(node);
        }
        let Some(before) = self.seen[node].look.clone() else { return };
        if look.life != before.life {
            self.on_restart(node, &before);
        }
        match (before.upstream, look.upstream) {
            (_, Some((primary, _))) => self.on_following(node, look, primary),
            (Some((primary, _)), None) => self.on_promotion(node, primary),
            (None, None) => {}
        }
    }

    fn on_restart(&mut self, node: Number, before: &Look) {
        if before.upstream.is_some() {
            self.seen[node].complete_until = Duration::ZERO;
        } else if self.may_have_lost_data(node) {
            self.allow(self.shard_and_sources(node), Duration::ZERO..self.shared.now(), Cause::Restarted);
        }
    }

    fn on_following(&mut self, node: Number, look: &Look, primary: Number) {
        let Some(theirs) = self.seen.get(primary).and_then(|seen| seen.look.as_ref()) else { return };
        let has_caught_up = look.is_settled && look.id() == theirs.id() && look.offset >= theirs.offset;
        self.seen[node].rival = None;
        self.seen[primary].rival.take_if(|rival| *rival == node);
        // A primary that has been replaced lacks the writes of its successor, and so do its replicas.
        if has_caught_up && self.seen[primary].rival.is_none() {
            self.seen[node].complete_until = self.seen[primary].looked_at;
        }
        self.links.insert((node, primary));
        if let Some(deposed_at) = self.seen[node].deposed_at.take() {
            self.allow([node], deposed_at..self.shared.now() + REPLY_MAX, Cause::Deposed);
        }
    }

    fn on_promotion(&mut self, node: Number, old: Number) {
        self.shared.deployment.sim().count("cluster failover");
        let now = self.shared.now();
        let since = self.seen[node].complete_until;
        // A job waits for the target's replicas. So only a restart can make one lack imported keys.
        let has_lost_data = since.is_zero() && self.may_have_lost_data(node);
        let losers = if has_lost_data { self.shard_and_sources(node) } else { self.shard(node) };
        self.allow(losers, since..now, Cause::PromotedBehind);
        if let Some(old) = self.seen.get_mut(old) {
            old.deposed_at.get_or_insert(now);
            old.rival = Some(node);
        }
    }

    fn may_have_lost_data(&self, node: Number) -> bool {
        self.shared.kept(node) != Kept::All && !self.has_synced_primaries
            || self.shared.gone_back.borrow().contains(&node)
    }

    /// The nodes that have ever been in one shard with this one.
    fn shard(&self, node: Number) -> BTreeSet<Number> {
        let mut shard = BTreeSet::from([node]);
        while let Some((one, other)) =
            self.links.iter().find(|(one, other)| shard.contains(one) != shard.contains(other))
        {
            shard.extend([one, other]);
        }
        shard
    }

    /// The nodes whose writes a node may hold.
    fn shard_and_sources(&self, node: Number) -> BTreeSet<Number> {
        let shard = self.shard(node);
        if shard.is_disjoint(&self.migrating) {
            shard
        } else {
            self.migrating.iter().flat_map(|it| self.shard(*it)).collect()
        }
    }

    fn allow(&self, nodes: impl IntoIterator<Item = Number>, time: Range<Duration>, cause: Cause) {
        let mut ledger = self.shared.ledger.borrow_mut();
        nodes.into_iter().for_each(|node| {
            ledger.allow(Allowance::Acknowledged { node: node as u32, time: time.clone(), cause })
        });
    }
}
