//! What the scenarios of access control and TLS share: a few nodes from lines of redis.conf, and plain requests.

use std::net::SocketAddr;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::History;
use seawall_runtime::Runtime;

use super::Judgement;
use super::harness::{self, Judged};
use crate::NodeId;
use crate::bugs::Bug;
use crate::client::Client;
use crate::events::Rule;
use crate::runtime::SimRuntime;
use crate::simulation::Simulation;

const COPIED: Rule =
    Rule::new("replica-converges", "In the end a replica holds the data of its primary.").of("P4");

/// No fault of these scenarios lasts as long.
const PATIENCE: Duration = Duration::from_secs(60);

/// Adds the node with the address 10.0.0.`number`.
pub(super) fn add(sim: &Simulation, number: u8, lines: &str, bug: Option<Bug>) -> NodeId {
    let mut config = harness::in_memory();
    let text = format!("enable-debug-command yes\nrepl-diskless-sync-delay 0\n{lines}");
    config.load("a scenario", text.as_bytes(), &mut |_| Ok(Vec::new())).expect("it is valid");
    sim.add_node(&format!("server-{number}"), [10, 0, 0, number], move || harness::serve(bug, config.clone()))
}

pub(super) async fn connect(number: u8) -> Result<Client, String> {
    let address = SocketAddr::from(([10, 0, 0, number], 6379));
    Client::connect(address, PATIENCE).await.map_err(|e| format!("node {number} accepts no client: {e}"))
}

/// Sends a request that must succeed.
pub(super) async fn demand(client: &mut Client, line: &str) -> Result<Value, String> {
    match client.call(&line.split(' ').collect::<Vec<_>>()).await {
        Ok(Value::Error(text)) => Err(format!("{line:.200}: {}", text.escape_ascii())),
        other => other.map_err(|e| format!("{line:.200}: {e}")),
    }
}

/// Waits until a replica has the data of its primary.
pub(super) async fn compare(primary: &mut Client, replica: &mut Client) -> Result<(), String> {
    let (digest, deadline) = (demand(primary, "DEBUG DIGEST").await?, SimRuntime::now() + PATIENCE);
    while demand(replica, "DEBUG DIGEST").await? != digest {
        if SimRuntime::now() > deadline {
            return Err(COPIED.broken("the replica does not get the data of its primary").into());
        }
        SimRuntime::sleep(Duration::from_millis(100)).await;
    }
    Ok(())
}

/// A run proves something only if some of its attempts succeeded and some did not.
pub(super) fn judge([succeeded, refused]: [u64; 2]) -> Judged {
    let summary = format!("{succeeded} attempts succeeded, {refused} did not");
    let judgement = if succeeded > 0 && refused > 0 {
        Judgement::Passed
    } else {
        Judgement::Inconclusive(summary.clone())
    };
    Judged { judgement, summary, history: History::new(), loss: None }
}
