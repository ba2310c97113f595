//! Another deployment whose sentinels use the same name for their group. It once had the addresses of our
//! servers, so its sentinel still sends its hello messages through them.

use std::time::Duration;

use seawall_config::Config;
use seawall_runtime::Runtime;

use super::GROUP;
use crate::client::Client;
use crate::deployment::{address, config_of};
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::server;
use crate::simulation::Simulation;

/// The machines of the foreign sentinel and of its primary.
const SENTINEL: [u8; 4] = [10, 0, 6, 1];
const PRIMARY: [u8; 4] = [10, 0, 6, 2];
/// Its configuration is newer than any that our sentinels reach.
const EPOCH: u64 = 1000;

/// Starts a foreign primary, and a sentinel that tells our servers of it.
#[doc(hidden)]
pub fn start(sim: &Simulation, servers: usize) {
    sim.add_node("foreign primary", PRIMARY, || async {
        let node = server::start(None, config_of(Config::default(), b"save \"\"\n"));
        if let Ok(node) = node {
            // It never fails, and the world ends it.
            let _ = node.stopped().await;
        }
    });
    let world = sim.clone();
    sim.add_node("foreign sentinel", SENTINEL, move || tell(world.random("stranger", 0), servers));
}

async fn tell(mut random: Random, servers: usize) {
    let host = |ip: [u8; 4]| std::net::IpAddr::from(ip).to_string();
    let id = "f".repeat(40);
    let hello = format!("{},26379,{id},{EPOCH},{GROUP},{},6379,{EPOCH}", host(SENTINEL), host(PRIMARY));
    loop {
        SimRuntime::sleep(Duration::from_secs(2)).await;
        let server = address(random.below(servers as u64) as usize);
        if let Ok(mut client) = Client::connect(server, Duration::from_millis(500)).await {
            // The server may be down or paused.
            let _ = client.call(&["PUBLISH", "__sentinel__:hello", &hello]).await;
        }
    }
}
