//! A strong cluster: each shard is a group. Node n belongs to shard n modulo the number of shards.

use std::sync::atomic::AtomicBool;
use std::time::Duration;

use seawall_base::hash_slot::SLOT_COUNT;

use super::group::{Group, retry};
use super::member::Member;
use super::nodes::{Nodes, PORT};
use super::slot_map::SlotMap;
use super::{Belief, Topology, Way};
use crate::client::Fields;
use crate::network::{MachineId, at, machine_of};

/// Longest time for a group to join the cluster and get its slots.
const JOINING_MAX: Duration = Duration::from_secs(60);

pub(crate) struct StrongCluster {
    shards: Vec<Group>,
    node_count: usize,
}

impl StrongCluster {
    pub fn new(shards: usize, members: usize) -> StrongCluster {
        let node_count = shards * members;
        let group =
            |shard| Group::shard((shard..node_count).step_by(shards).collect(), format!("shard-{shard}"));
        StrongCluster { shards: (0..shards).map(group).collect(), node_count }
    }

    fn shard_of(&self, node: MachineId) -> &Group {
        &self.shards[node % self.shards.len()]
    }

    /// Takes the next step towards a shard that has its share of the slots. Fails until it has them.
    fn advance_forming(&self, nodes: &Nodes, shard: usize) -> Result<(), String> {
        let (first, primary) = (self.shards[0].primary(nodes)?.node, self.shards[shard].primary(nodes)?.node);
        let bound = |shard: usize| shard * usize::from(SLOT_COUNT) / self.shards.len();
        let (from, to) = (bound(shard).to_string(), (bound(shard + 1) - 1).to_string());
        let info = shard_info(nodes, primary)?;
        match (info.get("shard_state"), info.get("shard_slots")) {
            ("none", _) if shard == 0 => nodes.order(first, &["SHARD", "CREATE"])?,
            ("none", _) => {
                nodes.order(primary, &["SHARD", "JOIN", &nodes.text(first, &["SHARD", "STATE"])?])?
            }
            (_, "") => nodes.order(
                first,
                &["CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", &from, &to, "NODE", info.get("shard_id")],
            )?,
            _ => return Ok(()),
        }
        Err(format!("node {} has no slots", primary + 1))
    }

    /// Checks that each slot is owned by one of these primaries, and that all nodes name the same one.
    fn check_slots(&self, nodes: &Nodes, primaries: &[MachineId]) -> Result<(), String> {
        let maps =
            (0..self.node_count).map(|node| SlotMap::ask(nodes, node)).collect::<Result<Vec<_>, _>>()?;
        let own = primaries.iter().flat_map(|primary| maps[*primary].own_slots());
        let owned: usize = own.map(ExactSizeIterator::len).sum();
        match maps.iter().position(|map| !map.has_same_owners(&maps[0])) {
            _ if owned != usize::from(SLOT_COUNT) => Err(format!("the primaries own {owned} slots")),
            Some(node) => Err(format!("node {} names other owners of slots than node 1", node + 1)),
            None => Ok(()),
        }
    }
}

impl Topology for StrongCluster {
    fn groups(&self) -> &[Group] {
        &self.shards
    }

    fn server_lines(&self, node: MachineId) -> Vec<String> {
        [self.shard_of(node).server_lines(node), vec!["cluster-enabled yes".into()]].concat()
    }

    fn has_one_primary(&self) -> bool {
        false
    }

    fn form(&self, nodes: &Nodes) -> Result<(), String> {
        self.shards.iter().try_for_each(|shard| shard.form(nodes))?;
        let join = |shard| retry(JOINING_MAX, || self.advance_forming(nodes, shard));
        (0..self.shards.len()).try_for_each(join).map_err(|why| format!("the cluster is not formed: {why}"))
    }

    fn whole(&self, nodes: &Nodes) -> Result<Vec<MachineId>, String> {
        let primaries =
            self.shards.iter().map(|shard| shard.whole(nodes)).collect::<Result<Vec<_>, _>>()?.concat();
        (0..self.node_count).try_for_each(|node| check_idle(nodes, node))?;
        self.check_slots(nodes, &primaries).map(|()| primaries)
    }

    fn way(&self, seat: MachineId) -> Way {
        Way::Cluster((seat..seat + self.node_count).map(|node| at(node % self.node_count, PORT)).collect())
    }

    fn belief(&self, nodes: &Nodes, node: MachineId) -> Option<Belief> {
        let (epoch, info) = (Member::ask(nodes, node)?.epoch(), shard_info(nodes, node).ok()?);
        let address = info.get("shard_primary").split_once(':');
        Some(Belief { epoch, primary: address.and_then(|(host, _)| machine_of(host.parse().ok()?)) })
    }

    fn hand_over(&self, nodes: &Nodes, to: MachineId) -> Result<(MachineId, MachineId), String> {
        self.shard_of(to).hand_over(nodes, to)
    }

    fn tend(&self, nodes: &Nodes, is_over: &AtomicBool) {
        std::thread::scope(|scope| {
            for shard in &self.shards {
                scope.spawn(|| shard.tend(nodes, is_over));
            }
        });
    }
}

fn shard_info(nodes: &Nodes, node: MachineId) -> Result<Fields, String> {
    nodes.text(node, &["SHARD", "INFO"]).map(Fields)
}

/// Checks that a node's shard is in the cluster, and that nothing is left of its moves.
fn check_idle(nodes: &Nodes, node: MachineId) -> Result<(), String> {
    let info = shard_info(nodes, node)?;
    let expected = [("shard_state", "ok"), ("shard_job", "none"), ("shard_pending_drops", "0")];
    let wrong = expected.iter().find(|(name, value)| info.get(name) != *value);
    wrong.map_or(Ok(()), |(name, _)| Err(format!("node {} has {name}:{}", node + 1, info.get(name))))
}
