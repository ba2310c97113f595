//! Conditions that a deployment has to reach within a time once its nodes are sound. If it does not, the
//! error names what is missing.

use std::time::Duration;

use seawall::runtime::Runtime;

use crate::deployment::Number;
use crate::runtime::SimRuntime;
use crate::workload::replicated::Shared;

/// All nodes have to hold equal data within this time after the last write.
const EQUALITY_MAX: Duration = Duration::from_secs(60);
const PERIOD: Duration = Duration::from_millis(20);

/// Waits until all nodes hold the same data. No client may write any more.
pub(super) async fn all_equal(shared: &Shared) -> Result<(), String> {
    let done = || {
        let places: Vec<_> = (0..shared.deployment.len())
            .map(|node| shared.deployment.look(node).map(|look| (look.id(), look.offset)))
            .collect();
        if places.iter().any(|place| place.is_none() || *place != places[0]) {
            return Err("the nodes are not at one offset of one replication stream".to_owned());
        }
        let data: Vec<_> =
            (0..shared.deployment.len()).map(|node| shared.deployment.fingerprint(node)).collect();
        if data.iter().any(|sum| *sum != data[0]) {
            return Err("the nodes hold different data".to_owned());
        }
        Ok(())
    };
    wait(shared, EQUALITY_MAX, "after the last write", done).await
}

/// Checks that the operator's primary is the only one among these nodes, and that the others follow it,
/// directly or through other replicas.
pub(super) fn in_order(shared: &Shared, nodes: &[Number]) -> Result<(), String> {
    let primary = shared.primary.get();
    for node in nodes {
        let look = shared.deployment.look(*node).ok_or(format!("node {node} does not run"))?;
        if *node == primary {
            if look.upstream.is_some() {
                return Err(format!("node {node} is to be the primary, and is a replica"));
            }
        } else if look.upstream.is_none() {
            return Err(format!("node {node} is to be a replica, and is a primary"));
        } else if !look.is_connected() || !look.is_settled {
            return Err(format!("node {node} does not follow its primary yet"));
        }
    }
    let id = shared.deployment.look(primary).map(|look| look.id());
    let strays = nodes.iter().filter(|node| shared.deployment.look(**node).map(|look| look.id()) != id);
    match strays.into_iter().next() {
        Some(stray) => Err(format!("node {stray} follows another replication stream than the primary's")),
        None => Ok(()),
    }
}

pub(super) async fn wait(
    shared: &Shared,
    max: Duration,
    when: &str,
    done: impl Fn() -> Result<(), String>,
) -> Result<(), String> {
    let deadline = shared.deployment.now() + max;
    loop {
        if let Some(broken) = shared.onlooker.broken() {
            return Err(broken);
        }
        let Err(what) = done() else { return Ok(()) };
        if shared.deployment.now() > deadline {
            let nodes = shared.deployment.describe_all();
            let primary = shared.primary.get();
            return Err(format!(
                "no convergence {when} within {max:?}: {what}\nthe primary is node {primary}\n{nodes}"
            ));
        }
        SimRuntime::sleep(PERIOD).await;
    }
}
