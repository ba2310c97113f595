//! Decides whether the primary of a shard may have been replaced. Pure.

use super::{Deployment, Failure, Kind, Node, Role, Shard};
use crate::replies::Fields;

/// Replicas acknowledge each second.
const LAG_SECONDS_MAX: u64 = 2;

/// Why a tool cannot go on.
#[derive(Debug, PartialEq)]
pub enum Obstacle {
    /// A failover or a little time may remove it.
    Transient(String),
    Final(String),
}

impl From<String> for Obstacle {
    fn from(why: String) -> Obstacle {
        Obstacle::Final(why)
    }
}

impl From<Obstacle> for String {
    fn from(obstacle: Obstacle) -> String {
        let (Obstacle::Transient(why) | Obstacle::Final(why)) = obstacle;
        why
    }
}

/// Whether it replaces a primary without an operator.
pub fn is_automatic(kind: Kind) -> bool {
    matches!(kind, Kind::Sentinel | Kind::Cluster | Kind::Group)
}

/// Why this primary may lack writes of its shard, or may lose those that it gets now.
pub fn doubt(found: &Deployment, shard: &Shard, primary: &Node) -> Option<String> {
    let why = match () {
        () if primary.info.is("loading", "1") => "is loading data",
        () if is_being_replaced(found, shard, primary) => "is being replaced in a failover",
        () if is_cut_off(found, shard, primary) => {
            "may have been replaced: a replica and most sentinels do not answer"
        }
        () => return None,
    };
    Some(format!("The primary {} {why}.", primary.address))
}

/// Sentinels name the old primary for a while after they have promoted a replica.
fn is_being_replaced(found: &Deployment, shard: &Shard, primary: &Node) -> bool {
    let stream = primary.info.get("master_replid").unwrap_or_default();
    let is_successor = |node: &Node| node.role() == Role::Primary && node.info.is("master_replid2", stream);
    let is_failing_over = |view: &Fields| {
        names(view, primary) && view.get("flags").is_some_and(|it| it.contains("failover_in_progress"))
    };
    is_automatic(found.kind) && shard.replicas.iter().any(|place| is_successor(&found.nodes[*place]))
        || found.views_of(&shard.name).any(|(_, view)| is_failing_over(&view.primary))
}

/// Through a tunnel the others do not answer either, but then the primary hears its replicas.
fn is_cut_off(found: &Deployment, shard: &Shard, primary: &Node) -> bool {
    let silent = |places: &[usize]| {
        Vec::from_iter(places.iter().map(|it| &found.nodes[*it]).filter(|it| is_silent(it)))
    };
    let is_recent = |link: &Fields| link.number::<u64>("lag").is_some_and(|lag| lag <= LAG_SECONDS_MAX);
    let is_heard = |node: &&Node| primary.info.numbered("slave").any(|it| names(&it, node) && is_recent(&it));
    2 * silent(&shard.sentinels).len() > shard.sentinels.len()
        && !silent(&shard.replicas).iter().all(is_heard)
}

fn names(fields: &Fields, node: &Node) -> bool {
    fields.address("ip", "port").is_some_and(|address| node.is_at(&address))
}

fn is_silent(node: &Node) -> bool {
    matches!(node.failure, Some(Failure::Silent(_)))
}
