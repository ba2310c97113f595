//! An operator makes a group of a running server, and adds and removes members.

use std::time::Duration;

use crate::deployment::Number;
use crate::faults::apply;
use crate::run::Run;
use crate::topology::{Group, Pending, Topology, ask};

/// Faults go on meanwhile, so this may take long.
const CHANGE_MAX: Duration = Duration::from_secs(120);
/// An operator repeats a command after this time, since a restart forgets it.
const REPEAT: Duration = Duration::from_millis(700);
/// A primary leaves its role to no member with a wrong clock. After this time the operator sets the clocks.
const CLOCKS_AFTER: Duration = Duration::from_secs(15);
const CLOCK_ERROR_MAX_MS: i64 = 1000;

/// The first member follows a primary outside the group, which then hands its role over while clients write.
pub(super) async fn migrate(run: &Run<Group>) -> Result<(), String> {
    let old = run.topology.replicas[0];
    run.shared.primary.set(old);
    let follows = || {
        run.deployment
            .look(0)
            .filter(|look| look.is_connected())
            .map(drop)
            .ok_or("node 0 does not follow".into())
    };
    run.shared.wait(CHANGE_MAX, "before the group is formed", follows).await?;
    run.pass(Duration::from_secs(2)).await?;
    let reply = ask(old, &["FAILOVER", "TO", &run.deployment.host(0), "6379"]).await;
    reply.filter(|reply| reply.as_error().is_none()).ok_or("the old primary refuses FAILOVER")?;
    run.deployment.told(old, Some(0));
    Ok(())
}

/// Adds a server, or takes one out. There are always at least three members.
pub(super) fn change(run: &Run<Group>) -> Pending<'_, Result<(), String>> {
    Box::pin(async {
        let members = run.topology.members();
        let node = match members.len() {
            3 => run
                .pick(&(0..run.deployment.len()).filter(|node| !members.contains(node)).collect::<Vec<_>>()),
            _ => run.pick(&[run.shared.primary.get(), run.any_node()]),
        };
        let (joins, began) = (!members.contains(&node), run.now());
        let how = if joins { "JOIN" } else { run.pick(&["LEAVE", "REMOVE"]) };
        run.sim.count(&format!("GROUP {how}"));
        while has_vote(run, node) != Some(joins) {
            if run.now() > began + CHANGE_MAX {
                return Err(format!("GROUP {how} of node {node} has had no effect within {CHANGE_MAX:?}"));
            }
            if run.now() > began + CLOCKS_AFTER {
                apply::correct_clocks(&run.sim, &run.deployment.ids(), CLOCK_ERROR_MAX_MS);
            }
            order(run, node, how).await;
            run.pass(REPEAT).await?;
        }
        run.deployment.set_member(node, joins);
        Ok(())
    })
}

async fn order(run: &Run<Group>, node: Number, how: &str) {
    let primary = run.shared.primary.get();
    match how {
        "REMOVE" if node != primary => ask(primary, &["GROUP", how, &run.deployment.host(node)]).await,
        "REMOVE" => ask(node, &["GROUP", "LEAVE"]).await,
        _ => ask(node, &["GROUP", how]).await,
    };
}

/// By what the primary has committed. `None` while that is not known, or the node is a learner.
fn has_vote(run: &Run<Group>, node: Number) -> Option<bool> {
    let host = run.deployment.host(node);
    run.deployment.inspect(run.shared.primary.get(), |engine| {
        let group = &engine.group.as_ref()?.group;
        let members = group.raft().filter(|raft| raft.may_change())?.log().membership();
        let member = members.iter().find(|member| member.address.host == host);
        member.map_or(Some(false), |member| member.is_voter.then_some(true))
    })?
}
