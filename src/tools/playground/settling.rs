//! Decides whether the nodes have dealt with a fault, will do so, or cannot.

use std::time::Instant;

use super::observation::Role;
use super::plan::{NodeId, Topology, listed};
use super::view::{Node, State, View};

#[derive(PartialEq, Eq, Debug)]
pub enum Unsettled {
    /// The nodes are at work. The text continues "Waiting for".
    Pending(String),
    /// Nothing will change without a command. The text is a sentence.
    Stuck(String),
}

use Unsettled::{Pending, Stuck};

/// Answers count only if they were asked for after `since`.
pub fn check(view: &View, since: Instant) -> Result<(), Unsettled> {
    if !view.topology.fails_over() {
        return check_by_hand(view, since);
    } else if view.topology == Topology::StrongCluster {
        return first_pending(view.groups().map(|group| check(&group, since)));
    }
    let majority = majority(view)?;
    let primaries = view.primaries();
    if primaries.is_empty() {
        return Err(replacement(view, &majority, None));
    }
    let failed = primaries.iter().filter(|primary| !majority.contains(primary));
    first_pending(failed.map(|primary| Err(replacement(view, &majority, Some(*primary)))))?;
    first_pending(majority.iter().map(|id| {
        let node = answering(view, *id, since)?;
        check_role(view, *id, node, &primaries)?;
        check_opinions(view, *id, node, &majority)
    }))
}

/// As long as anything is pending, it is too early to say that the nodes are stuck.
pub fn first_pending(results: impl Iterator<Item = Result<(), Unsettled>>) -> Result<(), Unsettled> {
    results.filter_map(Result::err).min_by_key(|it| matches!(it, Stuck(_))).map_or(Ok(()), Err)
}

/// The running nodes on the side that has most voters.
fn majority(view: &View) -> Result<Vec<NodeId>, Unsettled> {
    let mut voters = view.voters();
    voters.sort();
    if voters.is_empty() {
        return Err(Pending("a primary".into()));
    }
    let mut sides = voters.iter().map(|voter| with(view, *voter));
    let has_majority =
        |nodes: &Vec<NodeId>| 2 * voters.iter().filter(|it| nodes.contains(it)).count() > voters.len();
    sides.find(has_majority).ok_or_else(|| {
        Stuck(format!("No failover is possible: most of {} must run, and reach each other.", listed(&voters)))
    })
}

/// The running nodes on the side of this one.
pub fn with(view: &View, id: NodeId) -> Vec<NodeId> {
    let side = view.nodes.get(&id).map(|node| node.side);
    view.select(|_, node| node.state == State::Running && Some(node.side) == side)
}

/// Whether the majority can replace a primary that it has lost.
fn replacement(view: &View, majority: &[NodeId], failed: Option<NodeId>) -> Unsettled {
    let obstacles = majority.iter().filter_map(|id| view.nodes[id].observation.obstacle.clone());
    let Some(failed) = failed.filter(|_| view.topology != Topology::Group) else {
        let mut without_majority = obstacles.filter(|text| text.contains("see GROUP FORCE"));
        return without_majority.next().map_or(Pending("an election".into()), Stuck);
    };
    let can_take_over = |id: &NodeId| match view.topology {
        Topology::Cluster => view.follows(*id, failed),
        _ => !id.is_sentinel(),
    };
    match majority.iter().any(can_take_over) {
        true => Pending(format!("a replica to replace {failed}")),
        false => Stuck(format!("There is no replica that could replace {failed}.")),
    }
}

pub fn answering(view: &View, id: NodeId, since: Instant) -> Result<&Node, Unsettled> {
    let node = &view.nodes[&id];
    node.answered_at.filter(|at| *at >= since).map(|_| node).ok_or_else(|| Pending(format!("{id} to answer")))
}

fn check_role(view: &View, id: NodeId, node: &Node, primaries: &[NodeId]) -> Result<(), Unsettled> {
    let seen = &node.observation;
    let fits = match &seen.role {
        // A node of a cluster may have given all its slots away.
        Role::Primary => {
            primaries.contains(&id) || view.topology == Topology::Cluster && seen.claim.is_none()
        }
        Role::Replica(primary) => primary.is_some_and(|primary| primaries.contains(&primary)),
        Role::Sentinel => seen.claim.as_ref().is_some_and(|claim| primaries.contains(&claim.primary)),
        Role::Other(_) | Role::Unknown => false,
    };
    match (seen.trouble, &seen.obstacle) {
        (_, Some(obstacle)) if view.topology == Topology::Group => Err(Stuck(obstacle.clone())),
        _ if !fits => Err(Pending(format!("{id} to follow the primary"))),
        (Some(trouble), _) => Err(Pending(format!("{id} ({trouble})"))),
        (None, _) => Ok(()),
    }
}

/// A voter that does not know a replica yet could not handle the next fault.
fn check_opinions(view: &View, id: NodeId, node: &Node, majority: &[NodeId]) -> Result<(), Unsettled> {
    let knows =
        |other: &&NodeId| match (node.observation.sees.get(other), &view.nodes[other].observation.role) {
            (Some(Role::Replica(None)), Role::Replica(_)) => true,
            (seen, role) => seen == Some(role) || **other == id,
        };
    let has_opinions = id.is_sentinel() || view.topology == Topology::Cluster;
    let unknown = majority.iter().find(|other| has_opinions && !knows(other));
    unknown.map_or(Ok(()), |other| Err(Pending(format!("{id} to see {other}"))))
}

fn check_by_hand(view: &View, since: Instant) -> Result<(), Unsettled> {
    let running = view.in_state(State::Running);
    first_pending(running.iter().map(|id| check_link(view, *id, answering(view, *id, since)?)))?;
    let advice = view.replicas().into_iter().find(|replica| running.contains(replica));
    let advice = advice.map(|replica| format!(" To promote a replica, type: {replica} REPLICAOF NO ONE"));
    let advice = advice.unwrap_or_default();
    match view.primary_of(0) {
        Some(primary) if running.contains(&primary) => Ok(()),
        Some(_) => Err(Stuck(format!("Nothing replaces the primary by itself.{advice}"))),
        None => Err(Stuck(format!(
            "All nodes are replicas. After a restart a node has its first role again.{advice}"
        ))),
    }
}

/// Whether the node follows a primary that runs on its side, directly or through other replicas that do.
fn reaches_primary(view: &View, id: NodeId) -> bool {
    let reached = with(view, id);
    let role = |id: &NodeId| &view.nodes[id].observation.role;
    let upstream = |id: &NodeId| match role(id) {
        Role::Replica(primary) => primary.filter(|it| reached.contains(it)),
        _ => None,
    };
    // Replicas can follow each other in a circle.
    std::iter::successors(Some(id), upstream)
        .take(reached.len())
        .any(|id| !matches!(role(&id), Role::Replica(_)))
}

fn check_link(view: &View, id: NodeId, node: &Node) -> Result<(), Unsettled> {
    let seen = &node.observation;
    match (seen.trouble.filter(|_| reaches_primary(view, id)), &seen.obstacle) {
        (None, _) => Ok(()),
        (_, Some(obstacle)) => Err(Stuck(format!("{obstacle}. To promote it, type: {id} REPLICAOF NO ONE"))),
        (Some(trouble), None) => Err(Pending(format!("{id} ({trouble})"))),
    }
}
