//! A deployment with Sentinel whose members change. A pod is a node with its server and its sentinel.
//!
//! An address never moves. A new pod takes a spare node, which has not run before.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard};

use super::in_step::primary_among;
use super::nodes::{Nodes, PORT, SENTINEL_PORT};
use super::{Belief, Sentinel, Topology};
use crate::client::{Endpoints, Way, refuse};
use crate::network::{MachineId, at, machine_of};

/// A key that only backups contain.
pub const BACKUP_KEY: &str = "jepsen:backup";

/// Pods, and which of them belong to the deployment now.
#[derive(Debug)]
pub struct Pods {
    /// The parameters of the sentinels. Its `nodes` are the pods with a server at the start.
    pub sentinel: Sentinel,
    /// A node without a server. It stands for a second sentinel on the machine of the node before it.
    second_sentinel: Option<MachineId>,
    members: Endpoints,
    spares: Mutex<Range<MachineId>>,
    is_restored: AtomicBool,
    operator: Mutex<()>,
}

impl Pods {
    /// The pods of `sentinel`, then the node of a second sentinel if there is one, then the spare nodes, up
    /// to `nodes` in all.
    pub fn new(sentinel: Sentinel, has_second_sentinel: bool, nodes: usize) -> Pods {
        let first = sentinel.nodes + usize::from(has_second_sentinel);
        Pods {
            second_sentinel: has_second_sentinel.then_some(sentinel.nodes),
            sentinel,
            members: Endpoints::new((0..first).map(|node| at(node, SENTINEL_PORT))),
            spares: Mutex::new(first..nodes),
            is_restored: AtomicBool::new(false),
            operator: Mutex::default(),
        }
    }

    /// Held during each action, since the operator does one thing at a time.
    pub fn operator(&self) -> MutexGuard<'_, ()> {
        self.operator.lock().expect("no thread panics in a procedure")
    }

    /// The nodes that belong to the deployment now.
    pub fn members(&self) -> Vec<MachineId> {
        let machine = |member: std::net::SocketAddr| match member {
            std::net::SocketAddr::V4(member) => machine_of(*member.ip()),
            std::net::SocketAddr::V6(_) => None,
        };
        self.members.all().into_iter().filter_map(machine).collect()
    }

    /// Makes a node a member, or ends that. Clients ask only the sentinels of members.
    pub fn set_member(&self, node: MachineId, is_member: bool) {
        self.members.set(at(node, SENTINEL_PORT), is_member);
    }

    /// Takes a node that has not run before.
    pub fn take_spare(&self) -> Result<MachineId, String> {
        let mut spares = self.spares.lock().expect("no thread panics while it holds the spares");
        spares.next().ok_or_else(|| "no spare node is left".into())
    }

    /// Whether the node has a server beside its sentinel.
    pub fn has_server(&self, node: MachineId) -> bool {
        self.second_sentinel != Some(node)
    }

    /// The nodes that stand for the same machine as this one, itself included.
    pub fn machine(&self, node: MachineId) -> Vec<MachineId> {
        [node].into_iter().chain(self.second_sentinel.filter(|second| *second == node + 1)).collect()
    }

    /// From now on the primary has to have the data of a backup.
    pub fn expect_backup(&self) {
        self.is_restored.store(true, Ordering::Relaxed);
    }

    /// Fails if a backup was restored, and this server does not have its data.
    pub fn check_backup(&self, nodes: &Nodes, primary: MachineId) -> Result<(), String> {
        if !self.is_restored.load(Ordering::Relaxed) {
            return Ok(());
        }
        let found = nodes.look(primary, PORT, |c| refuse(c.ask(&["EXISTS", BACKUP_KEY])?));
        match found.map_err(|e| format!("node {}, EXISTS: {e}", primary + 1))?.as_integer() {
            Some(1) => Ok(()),
            _ => Err(format!("the restore was undone: node {} does not have the backup", primary + 1)),
        }
    }

    /// The member to which the sentinel of this node sends clients.
    pub fn named_by(&self, nodes: &Nodes, node: MachineId) -> Option<MachineId> {
        self.belief(nodes, node)?.primary.filter(|primary| self.members().contains(primary))
    }

    /// The member to which the first sentinel that names one sends clients.
    pub fn named(&self, nodes: &Nodes) -> Option<MachineId> {
        self.members().into_iter().find_map(|node| self.named_by(nodes, node))
    }

    fn servers(&self) -> Vec<MachineId> {
        self.members().into_iter().filter(|node| self.has_server(*node)).collect()
    }

    /// Fails unless this sentinel names the primary and knows all other members. It may know former ones too.
    fn check_sentinel(&self, nodes: &Nodes, node: MachineId, primary: MachineId) -> Result<(), String> {
        if self.named_by(nodes, node) != Some(primary) {
            return Err(format!("the sentinel of node {} does not name node {}", node + 1, primary + 1));
        }
        for (list, all, except) in
            [("sentinels", self.members(), node), ("replicas", self.servers(), primary)]
        {
            let known = self.listed(nodes, node, list).unwrap_or_default();
            if let Some(other) = all.iter().find(|other| **other != except && !known.contains(other)) {
                return Err(format!(
                    "the sentinel of node {} lacks node {} in its {list}",
                    node + 1,
                    other + 1
                ));
            }
        }
        Ok(())
    }

    /// The nodes in a sentinel's reply to SENTINEL SENTINELS or SENTINEL REPLICAS.
    fn listed(&self, nodes: &Nodes, node: MachineId, list: &str) -> Option<BTreeSet<MachineId>> {
        let name = self.sentinel.name();
        let reply = nodes.look(node, SENTINEL_PORT, |c| c.ask(&["SENTINEL", list, &name])).ok()?;
        let fields =
            reply.as_values()?.iter().flat_map(|entry| entry.as_values().unwrap_or_default().chunks(2));
        let hosts = fields.filter(|pair| pair[0].as_bytes() == Some(b"ip"));
        let machine = |host: &[u8]| machine_of(std::str::from_utf8(host).ok()?.parse().ok()?);
        Some(hosts.filter_map(|pair| machine(pair.get(1)?.as_bytes()?)).collect())
    }
}

impl Topology for Pods {
    fn pods(&self) -> Option<&Pods> {
        Some(self)
    }

    fn runs_server(&self, node: MachineId) -> bool {
        self.servers().contains(&node)
    }

    fn runs_sentinel(&self, node: MachineId) -> bool {
        self.members().contains(&node)
    }

    fn server_lines(&self, node: MachineId) -> Vec<String> {
        if self.runs_server(node) { self.sentinel.server_lines(node) } else { Vec::new() }
    }

    fn sentinel_conf(&self) -> Option<String> {
        self.sentinel.sentinel_conf()
    }

    fn whole(&self, nodes: &Nodes) -> Result<Vec<MachineId>, String> {
        let before = nodes.states();
        let primary = primary_among(&self.servers(), &before, &nodes.states())?;
        self.members().into_iter().try_for_each(|node| self.check_sentinel(nodes, node, primary))?;
        // A write that changes nothing. A primary whose writes are paused looks healthy otherwise.
        let written = nodes.order(primary, &["DEL", "jepsen:absent"]);
        written.map_err(|why| format!("the primary takes no writes: {why}"))?;
        Ok(vec![primary])
    }

    fn hand_over(&self, nodes: &Nodes, to: MachineId) -> Result<(MachineId, MachineId), String> {
        self.sentinel.hand_over(nodes, to)
    }

    fn belief(&self, nodes: &Nodes, node: MachineId) -> Option<Belief> {
        self.sentinel.belief(nodes, node)
    }

    /// Client libraries differ in when they ask again, and only both kinds together find two primaries.
    fn way(&self, seat: MachineId) -> Way {
        let (sentinels, name) = (self.members.clone(), self.sentinel.name());
        Way::Service { sentinels, seat, name, keeps_primary: seat % 2 == 1 }
    }
}
