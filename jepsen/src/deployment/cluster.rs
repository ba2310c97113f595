//! A cluster: primaries with replicas. Each primary owns a part of the hash slots.

use std::time::{Duration, Instant};

use seawall_base::hash_slot::SLOT_COUNT;

use super::nodes::{Nodes, PORT};
use super::{Belief, Migration, Topology, Way};
use crate::client::State;
use crate::network::{MachineId, address, at, machine_of};

/// How long nodes may take to get to know each other.
const PATIENCE: Duration = Duration::from_secs(30);
/// Longest wait for a failover. Nodes themselves give up after five seconds.
const HANDOVER_MAX: Duration = Duration::from_secs(6);

/// A cluster's shape and timeout. The first nodes become the primaries.
#[derive(Clone, Debug)]
pub struct Cluster {
    /// Number of primaries.
    pub primaries: usize,
    /// Number of replicas of each primary.
    pub replicas: usize,
    /// `cluster-node-timeout`, in milliseconds.
    pub node_timeout_ms: u64,
}

impl Cluster {
    fn len(&self) -> usize {
        self.primaries * (1 + self.replicas)
    }

    /// The hash slots of a primary. All primaries get about the same number.
    fn slots(&self, primary: usize) -> Vec<String> {
        let bound = |primary: usize| primary * usize::from(SLOT_COUNT) / self.primaries;
        (bound(primary)..bound(primary + 1)).map(|slot| slot.to_string()).collect()
    }

    fn id(nodes: &Nodes, node: MachineId) -> Result<String, String> {
        nodes.text(node, &["CLUSTER", "MYID"])
    }

    /// Waits until each node knows all others.
    fn await_acquaintance(&self, nodes: &Nodes) -> Result<(), String> {
        let deadline = Instant::now() + PATIENCE;
        let known = |node| {
            nodes.look(node, PORT, |c| Ok(c.fields(&["CLUSTER", "INFO"])?.number("cluster_known_nodes")))
        };
        while (0..self.len()).any(|node| known(node).ok() != Some(self.len() as u64)) {
            if Instant::now() > deadline {
                return Err("the nodes do not come to know each other".into());
            }
            std::thread::sleep(Duration::from_millis(100));
        }
        Ok(())
    }
}

impl Topology for Cluster {
    fn server_lines(&self, _: MachineId) -> Vec<String> {
        vec!["cluster-enabled yes".into(), format!("cluster-node-timeout {}", self.node_timeout_ms)]
    }

    fn has_one_primary(&self) -> bool {
        false
    }

    fn form(&self, nodes: &Nodes) -> Result<(), String> {
        for node in 0..self.len() {
            nodes.order(node, &["CLUSTER", "SET-CONFIG-EPOCH", &(node + 1).to_string()])?;
            if node < self.primaries {
                let slots = self.slots(node);
                let words = ["CLUSTER", "ADDSLOTS"].into_iter().chain(slots.iter().map(String::as_str));
                nodes.order(node, &words.collect::<Vec<_>>())?;
            }
        }
        for node in 1..self.len() {
            nodes.order(0, &["CLUSTER", "MEET", &address(node).to_string(), &PORT.to_string()])?;
        }
        self.await_acquaintance(nodes)?;
        for node in self.primaries..self.len() {
            nodes.order(node, &["CLUSTER", "REPLICATE", &Cluster::id(nodes, node % self.primaries)?])?;
        }
        Ok(())
    }

    fn whole(&self, nodes: &Nodes) -> Result<Vec<MachineId>, String> {
        for node in 0..self.len() {
            let info = nodes.look(node, PORT, |connection| connection.fields(&["CLUSTER", "INFO"]));
            let info = info.map_err(|_| format!("node {} does not answer", node + 1))?;
            let failing = info.number("cluster_slots_pfail") + info.number("cluster_slots_fail");
            if info.get("cluster_state") != "ok" || failing > 0 {
                return Err(format!("node {} finds the cluster broken", node + 1));
            }
            // Not every server has the command.
            if Migration::all(nodes, node).is_ok_and(|jobs| jobs.iter().any(Migration::is_running)) {
                return Err(format!("node {} still moves slots", node + 1));
            }
        }
        self.in_step(nodes)
    }

    fn hand_over(&self, nodes: &Nodes, to: MachineId) -> Result<(MachineId, MachineId), String> {
        let role = |node| nodes.look(node, PORT, State::ask).ok();
        let from = role(to).and_then(|state| state.follows.parse().ok()).and_then(machine_of);
        let from = from.ok_or("it follows nobody")?;
        nodes.order(to, &["CLUSTER", "FAILOVER"])?;
        let deadline = Instant::now() + HANDOVER_MAX;
        while Instant::now() < deadline {
            if role(to).is_some_and(|state| state.is_primary) {
                return Ok((from, to));
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        Err("the nodes have given up the failover".into())
    }

    fn forget(&self, nodes: &Nodes, node: MachineId) -> Result<(), String> {
        let host = format!("{}:", address(node));
        for other in (0..self.len()).filter(|other| *other != node) {
            let all = nodes.text(other, &["CLUSTER", "NODES"])?;
            let mut lines = all.lines().map(|line| line.split(' ').collect::<Vec<_>>());
            let id = lines.find(|words| words.get(1).is_some_and(|place| place.starts_with(&host)));
            // A node that was cut off may not know the one that left.
            id.map_or(Ok(()), |words| nodes.order(other, &["CLUSTER", "FORGET", words[0]]))?;
        }
        Ok(())
    }

    fn welcome(&self, nodes: &Nodes, node: MachineId) -> Result<(), String> {
        nodes.start(node, &nodes.all[node].server)?;
        let states = nodes.states();
        let followers =
            |primary: &MachineId| states[*primary].as_ref().map_or(u64::MAX, |state| state.replicas);
        let is_primary = |other: &MachineId| {
            *other != node && states[*other].as_ref().is_some_and(|state| state.is_primary)
        };
        let poorest =
            (0..self.len()).filter(is_primary).min_by_key(followers).ok_or("there is no primary")?;
        nodes.order(node, &["CLUSTER", "MEET", &address(poorest).to_string(), &PORT.to_string()])?;
        let id = Cluster::id(nodes, poorest)?;
        // A node can follow only a node that it knows.
        let deadline = Instant::now() + PATIENCE;
        while let Err(why) = nodes.order(node, &["CLUSTER", "REPLICATE", &id]) {
            if Instant::now() > deadline {
                return Err(why);
            }
            std::thread::sleep(Duration::from_millis(100));
        }
        Ok(())
    }

    fn belief(&self, nodes: &Nodes, node: MachineId) -> Option<Belief> {
        let info = nodes.look(node, PORT, |connection| connection.fields(&["CLUSTER", "INFO"]));
        Some(Belief { epoch: info.ok()?.number("cluster_my_epoch"), primary: None })
    }

    fn way(&self, seat: MachineId) -> Way {
        let own = seat % self.len();
        Way::Cluster((0..self.len()).map(|step| at((own + step) % self.len(), PORT)).collect())
    }
}

impl Cluster {
    /// The primaries, if each has its replicas and each replica has what its primary had. Else what is
    /// missing.
    fn in_step(&self, nodes: &Nodes) -> Result<Vec<MachineId>, String> {
        let (before, after) = (nodes.states(), nodes.states());
        let mut primaries = Vec::new();
        let mut followers = 0;
        for (node, state) in after.iter().enumerate() {
            let Some(state) = state else { return Err(format!("node {} does not answer", node + 1)) };
            if state.is_primary {
                primaries.push(node);
                continue;
            }
            let upstream = (0..self.len()).find(|other| address(*other).to_string() == state.follows);
            let goal =
                upstream.and_then(|upstream| before[upstream].as_ref()).map(|upstream| upstream.offset);
            if !state.is_up || state.is_syncing || goal.is_none_or(|goal| state.offset < goal) {
                return Err(format!("node {} has not caught up", node + 1));
            }
            followers += 1;
        }
        if followers < self.primaries * self.replicas {
            return Err(format!("{} primaries", primaries.len()));
        }
        Ok(primaries)
    }
}
