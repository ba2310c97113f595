//! A decision rests only on answers to its own questions. The network knows what each segment can answer, so this needs
//! no second fault that turns an old answer into a loss.
//!
//! This file has the leases of Cluster and the elections of sentinels. `replies` has the output of a group.

use std::collections::BTreeMap;

use seawall_engine::Engine;
use seawall_ha::cluster::NodeId as Name;
use seawall_ha::sentinel::{Group, Stage};
use seawall_runtime::Monotonic;

use crate::environment::Life;
use crate::events::{Finding, Rule};
use crate::server;
use crate::world::World;

pub(crate) const OWN_ANSWERS: Rule =
    Rule::new("own-answers", "A decision rests only on answers that were given after its question.");

/// Whether the machine at a host has answered anything that a process has sent at this time of its clock, or later. The
/// process's own machine has, and so has one that cannot be told by this name.
pub(crate) fn has_answered(host: &str, asker: Life, since: Monotonic) -> bool {
    World::current().on_network(|network, env| {
        let named = || env.node_ids().find(|it| env.node(*it).name == host);
        let other = host.parse().map_or_else(|_| named(), |ip| env.node_at(asker.node, ip));
        other.is_none_or(|other| other == asker.node || network.history.has_answered(other, asker, since))
    })
}

/// The questions of one process.
#[derive(Default)]
struct Questions {
    /// For each node of its cluster, when the last PING was sent that it counts for its lease.
    granted: BTreeMap<Name, Monotonic>,
    /// The epoch of its election as a sentinel, and when that began.
    election: Option<(u64, Monotonic)>,
}

pub fn watch() {
    let mut all = BTreeMap::<Life, Questions>::new();
    let check = move |life, engine: &Engine| {
        let own = all.entry(life).or_default();
        own.check_lease(life, engine)
            .or_else(|| own.check_election(life, engine.sentinel.as_ref()?.groups().next()?))
    };
    server::watch(check, |_, _| ());
}

impl Questions {
    fn check_lease(&mut self, life: Life, engine: &Engine) -> Option<Finding> {
        engine.cluster.as_ref()?.voters().find_map(|voter| {
            let since = voter.granted_at().filter(|at| self.granted.insert(voter.id, *at) != Some(*at))?;
            let host = Some(&voter.address.host).filter(|host| !has_answered(host, life, since))?;
            Some(OWN_ANSWERS.broken(format!("its lease counts a PING that {host} has not answered")))
        })
    }

    fn check_election(&mut self, life: Life, group: &Group) -> Option<Finding> {
        let failover = group.failover()?;
        if matches!(failover.stage, Stage::Election { .. }) {
            self.election.take_if(|(epoch, _)| *epoch != failover.epoch);
            self.election.get_or_insert((failover.epoch, failover.since));
            return None;
        }
        let (epoch, since) = self.election.take().filter(|(epoch, _)| *epoch == failover.epoch)?;
        let answers = World::current().on_network(|network, env| {
            Vec::from_iter(
                env.node_ids()
                    .filter(|it| *it != life.node && network.history.has_answered(*it, life, since)),
            )
        });
        let count = answers
            .into_iter()
            .filter(|it| server::inspect(*it, |it| it.sentinel.is_some()) != Some(false))
            .count();
        let text =
            || format!("it leads in epoch {epoch}, and {count} sentinels have answered since it stood");
        (2 * count < group.members().len()).then(|| OWN_ANSWERS.broken(text()))
    }
}
