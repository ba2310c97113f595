//! Deployments of real servers: the nodes, and how they are connected to each other.
//!
//! A [`Topology`] decides how servers are configured and joined, when the deployment is healthy, and how
//! clients find the right server. [`Deployment`] holds what all topologies have in common.

mod clock;
mod cluster;
pub(crate) mod conf;
mod group;
mod in_step;
mod member;
mod nodes;
mod pods;
mod process;
mod proxied;
mod replicated;
mod sentinel;
mod single;
mod slot_map;
mod strong_cluster;
mod watch;

use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

pub use clock::Clock;
pub use cluster::Cluster;
pub use group::Group;
pub(crate) use group::retry;
pub use nodes::{Node, Nodes, PORT, SENTINEL_PORT, Service, data};
pub use pods::{BACKUP_KEY, Pods};
pub use process::Process;
pub(crate) use process::Program;
pub(crate) use proxied::{Front, PROXY_TIMEOUT, Proxied};
pub use replicated::Replicated;
pub use sentinel::Sentinel;
pub use single::Single;
pub(crate) use slot_map::{Migration, SlotMap};
pub(crate) use strong_cluster::StrongCluster;
pub use watch::{Belief, Change, Role, Turn, watch, watch_beliefs};

use crate::client::Way;
use crate::network::{MachineId, Network};

/// The deployment must be healthy in this many checks in a row, a second apart. Otherwise a change that
/// servers are about to notice could still follow.
const CALM_LOOKS: usize = 3;

/// How the nodes of a deployment belong together.
pub trait Topology: Send + Sync {
    /// The pods, if the deployment consists of such.
    fn pods(&self) -> Option<&Pods> {
        None
    }

    /// The group, if the deployment is one.
    fn group(&self) -> Option<&Group> {
        None
    }

    /// The shards of a strong cluster, or the one group.
    #[doc(hidden)]
    fn groups(&self) -> &[Group] {
        self.group().map_or(&[], std::slice::from_ref)
    }

    /// Whether this node's server belongs to the deployment now.
    fn runs_server(&self, _node: MachineId) -> bool {
        true
    }

    /// Whether this node's sentinel, if it has one, belongs to the deployment now.
    fn runs_sentinel(&self, _node: MachineId) -> bool {
        true
    }

    /// Lines for a node's redis.conf.
    fn server_lines(&self, _node: MachineId) -> Vec<String> {
        Vec::new()
    }

    /// The sentinels' configuration, if there are sentinels.
    fn sentinel_conf(&self) -> Option<String> {
        None
    }

    /// Whether one node is the primary for all keys. In a cluster there are several.
    fn has_one_primary(&self) -> bool {
        true
    }

    /// Joins the started servers to a deployment.
    fn form(&self, _nodes: &Nodes) -> Result<(), String> {
        Ok(())
    }

    /// The primaries, if the deployment is healthy: every node answers, has its role, and has caught up.
    /// Otherwise the error says what is missing.
    fn whole(&self, nodes: &Nodes) -> Result<Vec<MachineId>, String>;

    /// How a client on this machine finds the server to write to.
    fn way(&self, seat: MachineId) -> Way;

    /// The way of a workload's client, and whether it sends a request again until it is answered.
    #[doc(hidden)]
    fn way_of_client(&self, client: usize) -> (Way, bool) {
        (self.way(client), false)
    }

    /// What clients have seen although this deployment promises to hide it.
    #[doc(hidden)]
    fn judge_clients(&self, _nodes: &Nodes, _operations: &[crate::record::Operation]) -> Vec<String> {
        Vec::new()
    }

    /// What a node, or its sentinel, believes about the deployment, if there are epochs. It is asked on its
    /// own machine.
    fn belief(&self, _nodes: &Nodes, _node: MachineId) -> Option<Belief> {
        None
    }

    /// The promotions so far for which the compared nodes are known.
    fn choices(&self) -> Vec<Choice> {
        Vec::new()
    }

    /// Makes this replica take over from its primary, in the way that the topology provides. Returns the old
    /// and the new primary.
    fn hand_over(&self, _nodes: &Nodes, _to: MachineId) -> Result<(MachineId, MachineId), String> {
        Err("there is nobody to take over from".into())
    }

    /// Removes a replica that has ended from the deployment.
    fn forget(&self, _nodes: &Nodes, _node: MachineId) -> Result<(), String> {
        Ok(())
    }

    /// Starts a node as a new replica without data.
    fn welcome(&self, nodes: &Nodes, node: MachineId) -> Result<(), String> {
        nodes.start(node, &nodes.all[node].server)
    }

    /// Runs on a thread of its own until `is_over`, and looks after the deployment, like an operator.
    fn tend(&self, _nodes: &Nodes, _is_over: &AtomicBool) {}
}

/// A promotion of a replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Choice {
    /// The replica that was promoted.
    pub node: MachineId,
    /// Nodes with the last primary's replication ID. None had a higher offset than the promoted one. Empty if
    /// offsets were not compared.
    pub compared: Vec<MachineId>,
    /// When the first of them was asked for its offset.
    pub decided: Instant,
    /// The old primary, if it handed over itself (FAILOVER).
    pub handed_over_by: Option<MachineId>,
}

/// What is needed to start a deployment, whatever its topology.
#[derive(Clone, Debug)]
pub struct Plan {
    /// Path of the server program.
    pub server: String,
    /// Paths of other server programs, one for each node in turn. If there are none, all nodes run `server`.
    pub servers: Vec<String>,
    /// Paths of the sentinel programs, one for each node in turn.
    pub sentinels: Vec<String>,
    /// Lines of redis.conf for all servers.
    pub lines: Vec<String>,
    /// Number of nodes.
    pub nodes: usize,
    /// Number of further machines, for clients.
    pub outside: usize,
    /// The directory that holds the nodes' directories.
    pub home: PathBuf,
    /// The settings of the simulated disks for the nodes' data; `None` for this machine's disk.
    pub disk: Option<seawall_disk::Settings>,
    /// The library that gives each node its own wall clock; `None` for this machine's clock.
    pub clock: Option<PathBuf>,
    /// Seed of the random behaviour of network links.
    pub seed: u64,
}

/// A running deployment.
pub struct Deployment {
    /// Its nodes.
    pub nodes: Nodes,
    /// How the nodes belong together.
    pub topology: Box<dyn Topology>,
}

impl Deployment {
    /// Creates the network and all nodes, and starts them.
    pub fn start(plan: &Plan, topology: Box<dyn Topology>) -> Result<Deployment, String> {
        let network =
            Network::make(plan.nodes + plan.outside, plan.seed).map_err(|e| format!("no network: {e}"))?;
        let sentinel = topology.sentinel_conf();
        let mut all = Vec::new();
        for node in 0..plan.nodes {
            let home = plan.home.join(format!("n{}", node + 1));
            let data = [format!("dir {}", data(&home).display())];
            let lines = [&plan.lines[..], &topology.server_lines(node), &data].concat();
            let conf = conf::server(&lines);
            let program = &plan.sentinels[node % plan.sentinels.len()];
            let laid_out = Node::lay_out(
                home.clone(),
                plan.disk.as_ref(),
                plan.clock.as_deref(),
                (plan.servers.iter().cycle().nth(node).unwrap_or(&plan.server), &conf),
                sentinel.as_deref().map(|conf| (program.as_str(), conf)),
            );
            all.push(laid_out.map_err(|e| format!("{}: {e}", home.display()))?);
        }
        let deployment = Deployment { nodes: Nodes::new(network, all), topology };
        deployment.start_all()?;
        deployment.topology.form(&deployment.nodes)?;
        Ok(deployment)
    }

    /// Starts all servers and sentinels that belong to the deployment and do not run.
    pub fn start_all(&self) -> Result<(), String> {
        let all = || self.nodes.all.iter().enumerate();
        for (number, node) in all().filter(|(number, _)| self.topology.runs_server(*number)) {
            self.nodes.start(number, &node.server)?;
        }
        for (number, node) in all().filter(|(number, _)| self.topology.runs_sentinel(*number)) {
            node.sentinel.as_ref().map_or(Ok(()), |sentinel| self.nodes.start(number, sentinel))?;
        }
        Ok(())
    }

    /// Waits until the deployment has stayed healthy for a while. Returns its primaries.
    pub fn wait_until_healthy(&self, patience: Duration) -> Result<Vec<MachineId>, String> {
        let deadline = Instant::now() + patience;
        let mut calm = 0;
        loop {
            match self.topology.whole(&self.nodes) {
                Ok(primaries) if calm + 1 == CALM_LOOKS => return Ok(primaries),
                Ok(_) => calm += 1,
                Err(why) if Instant::now() > deadline => return Err(why),
                Err(_) => calm = 0,
            }
            std::thread::sleep(Duration::from_secs(1));
        }
    }

    /// The group to which a node belongs, in strong mode.
    pub(crate) fn group_of(&self, node: MachineId) -> Option<&Group> {
        self.topology.groups().iter().find(|group| group.has(node))
    }

    /// The nodes that currently claim to be a primary.
    pub fn primaries(&self) -> Vec<MachineId> {
        let states = self.nodes.states();
        (0..states.len())
            .filter(|node| self.topology.runs_server(*node))
            .filter(|node| states[*node].as_ref().is_some_and(|state| state.is_primary))
            .collect()
    }
}
