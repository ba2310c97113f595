//! Decides about an address that leads to another node with each connection, as a Kubernetes Service does. Pure.

use std::collections::BTreeSet;

use super::history::{has_keys, shares};
use super::identity::proven;
use super::node::{Node, Role};
use crate::replies::Fields;

/// A balancer that chooses at random then misses a given node less than once in 100,000 times.
const TRIES_PER_NODE: usize = 12;
const TRIES_MAX: usize = 2000;

/// Bounds the connections to one address. The more nodes it has led to, the more are needed to meet each.
pub struct Tries {
    count: usize,
    run_ids: BTreeSet<Option<String>>,
}

impl Tries {
    /// `known` has answered at the address before.
    pub fn after(known: &Node) -> Tries {
        Tries { count: 0, run_ids: [known.run_id().map(String::from)].into() }
    }

    /// Counts a connection, and returns whether it has led to a new node.
    pub fn on_answer(&mut self, node: Option<&Node>) -> bool {
        self.count += 1;
        node.is_some_and(|it| self.run_ids.insert(it.run_id().map(String::from)))
    }

    pub fn are_left(&self) -> bool {
        self.count < TRIES_MAX.min(TRIES_PER_NODE * self.run_ids.len())
    }
}

/// Puts a node that has answered at the balancer under the address by which the others know it. A node whose address
/// cannot be told is left out, unless the search has it already.
pub fn place(nodes: &mut Vec<Node>, met: &Node, balancer: &str) {
    let witnesses = Vec::from_iter(nodes.iter().zip(proven(nodes)).filter(|it| it.1).map(|it| it.0));
    let is_free = |address: &String| !witnesses.iter().any(|it| it.is_at(address) && !it.is_same(met));
    let own = witnesses.iter().filter_map(|it| announced_by(it, met)).find(is_free);
    if let Some(own) = &own {
        nodes.retain(|it| !it.is_at(own) || it.is_same(met));
        nodes.extend((!nodes.iter().any(|it| it.is_same(met))).then(|| met.clone()));
    }
    let Some(node) = nodes.iter_mut().find(|it| it.is_same(met)) else { return };
    node.aliases.extend(own.filter(|it| !node.is_at(it)));
    if node.address == balancer && !node.aliases.is_empty() {
        (node.address, node.peer.ip) = (node.aliases.remove(0), None);
    }
    node.routes.retain(|it| it != balancer);
    node.balancer = Some(balancer.into());
}

/// The address that a witness has for the node with these IDs.
fn announced_by(witness: &Node, node: &Node) -> Option<String> {
    let is_own = |id: &str| Some(id) == node.run_id() || node.sentinel_id() == Some(id);
    let mut monitored = witness.monitored.iter().flat_map(|it| it.servers().chain(&it.sentinels));
    if let Some(own) = node.myself() {
        witness.cluster.iter().find(|line| line.id == own.id)?.address.clone()
    } else if let Some(disk) = node.group.get("group_disk") {
        witness.group.numbered("member").find(|it| it.is("disk", disk))?.get("address").map(String::from)
    } else if shares(&witness.info, &node.info, "master_replid") {
        in_replication(witness, node)
    } else {
        monitored.find(|it| it.get("runid").is_some_and(is_own))?.address("ip", "port")
    }
}

/// A primary lists no IDs of its replicas, so only their ports can tell them apart.
fn in_replication(witness: &Node, node: &Node) -> Option<String> {
    let links = Vec::from_iter(witness.info.numbered("slave"));
    let may_be = |link: &&Fields| links.len() == 1 || link.get("port") == node.info.get("tcp_port");
    match (node.role(), witness.role(), &Vec::from_iter(links.iter().filter(may_be))[..]) {
        (Role::Primary, ..) => witness.primary_address(),
        (_, Role::Primary, [link]) => link.address("ip", "port"),
        _ => None,
    }
}

/// Whether the node has no keys and serves none, as a new pod that has yet to join. The operator cannot have meant it.
pub fn is_idle(node: &Node) -> bool {
    let serves = match node.is_in_cluster() {
        true => node.cluster.iter().any(|line| !line.slots.is_empty()),
        false => node.role() != Role::Replica || node.is_following(),
    };
    !serves && !has_keys(&node.info)
}

/// Fails if the balancer also leads out of the deployment. Then chance has decided which one the search has found.
pub fn check_one_deployment(nodes: &[Node], met: &[Node], balancer: &str) -> Result<(), String> {
    let is_proven = proven(&[nodes, met].concat()).split_off(nodes.len());
    let other = met.iter().zip(is_proven).find(|(node, is_proven)| !is_proven && !is_idle(node));
    let Some((first, (other, _))) = nodes.first().zip(other) else { return Ok(()) };
    let [first, other] = [first, other].map(|it| it.run_id().unwrap_or("none"));
    Err(format!(
        "{balancer} leads to several servers that share no ID, such as those with the run IDs {first:.8} and \
         {other:.8}. Name a node itself, or try again if one has just restarted."
    ))
}
