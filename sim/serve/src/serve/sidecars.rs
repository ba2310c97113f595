//! The one address: a proxy on the machine of the program, through which REDIS_URL leads to a group.

use std::net::SocketAddr;
use std::time::Duration;

use seawall_config::Config;

use crate::client::Client;
use crate::deployment::{address, config_of};
use crate::environment::NodeId;
use crate::run::Run;
use crate::server::Process;
use crate::topology::Topology;
use crate::world::World;

const PORT: u16 = 6390;
/// `proxy-to` takes no more addresses.
const MEMBERS_MAX: usize = 16;
const START_MAX: Duration = Duration::from_secs(10);

/// The configuration of a sidecar for the members of a run.
pub(super) fn config(run: &Run<dyn Topology>) -> Config {
    let members = (0..run.deployment.len().min(MEMBERS_MAX)).map(|node| format!(" {}", address(node)));
    let text = format!("proxy-port {PORT}\nprotected-mode no\nproxy-to{}\n", String::from_iter(members));
    config_of(Config::default(), text.as_bytes())
}

/// The process of a program's machine. Without a configuration it has no sidecar.
pub(super) async fn run(config: Option<Config>) {
    match config {
        Some(config) => _ = Process::default().run(None, config, |_| ()).await,
        None => std::future::pending().await,
    }
}

/// The address of the sidecar on a machine.
pub(super) fn address_on(machine: NodeId) -> SocketAddr {
    SocketAddr::new(World::current().on_env(|env| env.node(machine).ip), PORT)
}

/// Waits until the sidecars of these machines have found the primary.
pub(super) async fn await_start(run: &Run<dyn Topology>, machines: Vec<NodeId>) -> Result<(), String> {
    for machine in machines {
        run.pass(Duration::from_millis(50)).await?;
        let ask = async { Client::connect(address_on(machine), START_MAX).await?.call(&["PING"]).await };
        ask.await.map_err(|error| format!("the sidecar does not answer: {error}"))?;
    }
    Ok(())
}
