//! Decides whether the server at an address belongs to the deployment that has named the address. Pure.
//!
//! An address is no identity: through a tunnel or NAT it can lead to any server. The node that the operator has named
//! is trusted. Another is *proven* if it shares a random ID with a proven node: a run ID, a replication ID, or the ID
//! of a sentinel, of a cluster's node or of a group. Only proven nodes are witnesses, so that a stranger and its own
//! replicas cannot prove each other.

use std::collections::BTreeSet;
use std::time::Duration;

use super::node::{Node, Role};
use crate::replies::Fields;

/// A search can ask a node this much later than its witness.
const SEARCH_SECONDS: u64 = 10;
/// Uptimes are in whole seconds.
const ROUNDING_SECONDS: u64 = 2;

/// What the IDs show of a node. The texts say why, and have the node as their subject.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Identity {
    Proven,
    /// It may be the right server, as just after a restart. A later search may prove that.
    Unproven(String),
    /// A proven node knows that another server has this address.
    Stranger(String),
}

/// The IDs of one deployment.
#[derive(Default)]
pub struct Ids(BTreeSet<String>);

impl Ids {
    pub fn add(&mut self, node: &Node) {
        let new = Vec::from_iter(ids_of(node).filter(|id| !self.0.contains(*id)).map(String::from));
        self.0.extend(new);
    }

    /// A proxy may show no IDs. Then there is nothing to compare, and every node passes.
    pub fn include(&self, node: &Node) -> bool {
        self.0.is_empty() || ids_of(node).any(|id| self.0.contains(id))
    }

    /// Whether the node has taken over a replication stream of the deployment. So has any server that was started
    /// from one of its snapshots.
    pub fn are_inherited_by(&self, node: &Node) -> bool {
        node.info.get("master_replid2").is_some_and(|id| self.0.contains(id))
    }
}

/// The identity of each node. The first is the one at which the search has begun.
pub fn identities(nodes: &[Node]) -> Vec<Identity> {
    let is_proven = proven(nodes);
    let witnesses = Vec::from_iter(nodes.iter().zip(&is_proven).filter(|it| *it.1).map(|it| it.0));
    let identity = |(node, is_proven): (&Node, &bool)| match *is_proven || node.failure.is_some() {
        true => Identity::Proven,
        false => without_proof(&witnesses, node),
    };
    nodes.iter().zip(&is_proven).map(identity).collect()
}

/// Whether the process has started within this time.
pub fn has_started_within(node: &Node, time: Duration) -> bool {
    let limit = time.as_secs().saturating_add(ROUNDING_SECONDS);
    node.info.number("uptime_in_seconds").is_some_and(|uptime: u64| uptime <= limit)
}

/// Whether each node has answered and is proven.
pub fn proven(nodes: &[Node]) -> Vec<bool> {
    let (mut is_proven, mut ids, mut witnesses) = (vec![false; nodes.len()], Ids::default(), Vec::new());
    let mut next = Vec::from_iter((!nodes.is_empty()).then_some(0));
    while !next.is_empty() {
        for place in next {
            is_proven[place] = true;
            ids.add(&nodes[place]);
            witnesses.push(&nodes[place]);
        }
        let open = (0..nodes.len()).filter(|place| !is_proven[*place] && nodes[*place].failure.is_none());
        next = open.filter(|at| ids.include(&nodes[*at]) || is_linking(&witnesses, &nodes[*at])).collect();
    }
    is_proven
}

/// The IDs by which a node knows itself and its deployment. Some proxies fill them with zeros.
fn ids_of(node: &Node) -> impl Iterator<Item = &str> {
    let own = [node.info.get("run_id"), node.info.get("master_replid"), node.group_id()];
    let monitored = node.monitored.iter().flat_map(|it| it.servers().chain(&it.sentinels));
    own.into_iter()
        .flatten()
        .chain(monitored.filter_map(|it| it.get("runid")))
        .chain(node.sentinel_ids.iter().map(String::as_str))
        .chain(node.cluster.iter().map(|line| line.id.as_str()))
        .chain(disks_of(node))
        .filter(|id| id.bytes().any(|digit| digit != b'0'))
}

/// A member keeps its disk's ID when GROUP FORCE gives its group a new one. Only those that were left behind vouch
/// for the disks of others, since a forced copy of a member's directory has such an ID too.
fn disks_of(node: &Node) -> impl Iterator<Item = &str> {
    let is_left_behind = node.info.is("group_state", "replaced");
    let members = node.group.0.iter().filter(move |(name, _)| is_left_behind && name.starts_with("member"));
    let listed = members.filter_map(|(_, list)| list.split(',').find_map(|it| it.strip_prefix("disk=")));
    listed.chain(node.group.get("group_disk"))
}

/// A replica without a link does not have its primary's replication ID yet. Both still show that they belong together.
fn is_linking(witnesses: &[&Node], node: &Node) -> bool {
    let is_pair = |it: &&Node| is_resyncing(it, node) || is_resyncing(node, it) || is_successor(it, node);
    witnesses.iter().any(is_pair) && witnesses.iter().all(|it| objection(it, node).is_none())
}

fn is_resyncing(replica: &Node, primary: &Node) -> bool {
    let is_listed = |link: &Fields| {
        names(link, replica) || replica.info.get("tcp_port").is_some_and(|port| link.is("port", port))
    };
    let is_unfinished =
        |link: Fields| !link.is("state", "online") || replica.info.is("master_sync_in_progress", "1");
    replica.info.is("master_link_status", "down")
        && primary.info.numbered("slave").filter(is_listed).any(is_unfinished)
}

fn is_successor(replica: &Node, primary: &Node) -> bool {
    follows(replica, primary)
        && replica.info.get("master_replid").is_some_and(|id| primary.info.is("master_replid2", id))
}

fn without_proof(witnesses: &[&Node], node: &Node) -> Identity {
    let objections = witnesses.iter().filter_map(|it| objection(it, node).or_else(|| as_replica(it, node)));
    match objections.max() {
        Some(Identity::Stranger(why)) if has_withheld_id(node) => Identity::Unproven(why),
        Some(identity) => identity,
        None => Identity::Unproven(format!(
            "it shares no ID with {}, which names this address",
            node.named_by.as_deref().unwrap_or("the node")
        )),
    }
}

/// The node may refuse the question, or may be a member that is joining with an empty disk.
fn has_withheld_id(node: &Node) -> bool {
    match node.role() {
        Role::Sentinel => node.sentinel_ids.is_empty() || !node.denied.is_empty(),
        _ if node.is_member() => node.group_id().is_none(),
        _ => node.is_in_cluster() && node.cluster.is_empty(),
    }
}

/// What a witness knows against a node that shares no ID with it.
fn objection(witness: &Node, node: &Node) -> Option<Identity> {
    [as_monitored, as_sentinel, as_member, as_cluster_node, as_primary]
        .iter()
        .find_map(|it| it(witness, node))
}

/// A sentinel asks for INFO every ten seconds, and learns of a restart only then.
fn as_monitored(sentinel: &Node, node: &Node) -> Option<Identity> {
    let entry = sentinel.monitored.iter().flat_map(|it| it.servers()).find(|it| names(it, node))?;
    let Some(known) = entry.get("runid").filter(|id| !id.is_empty()) else {
        let why = format!("the sentinel {} does not know the run ID of that server yet", sentinel.address);
        return Some(Identity::Unproven(why));
    };
    let why =
        differs("run ID", node.info.get("run_id"), &format!("the sentinel {}", sentinel.address), known);
    Some(unless_restarted(node, entry.number::<u64>("info-refresh").unwrap_or(0) / 1000, why))
}

fn as_sentinel(witness: &Node, node: &Node) -> Option<Identity> {
    let why = || format!("it does not have the ID of the sentinel that {} knows there", witness.address);
    witness.sentinel_addresses().any(|it| node.is_at(&it)).then(|| Identity::Stranger(why()))
}

fn as_member(member: &Node, node: &Node) -> Option<Identity> {
    let known = member.group_id().filter(|_| member.members().any(|it| node.is_at(&it)))?;
    Some(Identity::Stranger(differs("group ID", node.group_id(), &member.address, known)))
}

fn as_cluster_node(witness: &Node, node: &Node) -> Option<Identity> {
    let known = witness.cluster.iter().find(|line| line.address.as_ref().is_some_and(|it| node.is_at(it)))?;
    let own = node.myself().map(|line| line.id.as_str());
    Some(Identity::Stranger(differs("node ID", own, &witness.address, &known.id)))
}

fn as_primary(replica: &Node, node: &Node) -> Option<Identity> {
    let known =
        replica.info.get("master_replid").filter(|_| replica.is_following() && follows(replica, node))?;
    let witness = format!("the replica {}", replica.address);
    let why = differs("replication ID", node.info.get("master_replid"), &witness, known);
    Some(unless_restarted(node, replica.info.number("master_last_io_seconds_ago").unwrap_or(0), why))
}

fn as_replica(primary: &Node, node: &Node) -> Option<Identity> {
    let is_listed = primary.info.numbered("slave").any(|link| names(&link, node));
    let known = primary.info.get("master_replid").filter(|_| is_listed)?;
    let witness = format!("the primary {}", primary.address);
    Some(Identity::Stranger(differs("replication ID", node.info.get("master_replid"), &witness, known)))
}

/// A restart explains a new ID, unless the witness has heard from the right server since then.
fn unless_restarted(node: &Node, silence_seconds: u64, why: String) -> Identity {
    match has_started_within(node, Duration::from_secs(silence_seconds.saturating_add(SEARCH_SECONDS))) {
        true => Identity::Unproven(why),
        false => Identity::Stranger(why),
    }
}

fn differs(kind: &str, own: Option<&str>, witness: &str, known: &str) -> String {
    let own = own.map_or(format!("no {kind}"), |id| format!("the {kind} {id:.8}"));
    format!("it has {own}, and {witness} expects {known:.8}")
}

fn follows(replica: &Node, primary: &Node) -> bool {
    replica.primary_address().is_some_and(|address| primary.is_at(&address))
}

fn names(entry: &Fields, node: &Node) -> bool {
    entry.address("ip", "port").is_some_and(|address| node.is_at(&address))
}
