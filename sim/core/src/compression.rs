//! Compressed values (`value-compression`) in the named scenarios: the seed turns them on for some servers. All other checks
//! apply as they are, so the model is the server without them.

use std::cell::Cell;

use seawall_config::Config;

use crate::bugs::AnyBug;
use crate::deployment::config_of;
use crate::environment::NodeId;
use crate::variation::Variation;
use crate::world::World;

const RUNS_PERCENT: u64 = 20;
/// In such a run, this many of the servers compress.
const SERVERS_PERCENT: u64 = 70;
/// Most values of a simulation are too short to shrink, so most servers compress them all the same.
const SETTINGS: [&str; 4] = [
    "value-compression-all yes",
    "value-compression-all yes",
    "value-compression-idle-time 0",
    "value-compression-idle-time 2",
];

thread_local!(static IS_ON: Cell<bool> = const { Cell::new(false) });

/// Decides about the run of this thread. Transcripts have figures of memory, and a bug has to be found by known seeds.
pub fn begin(scenario: &str, bug: Option<AnyBug>) {
    let is_drawn =
        World::current().on_env(|env| env.seeds.stream("compression run", 0)).percent(RUNS_PERCENT);
    let is_wanted = match bug {
        Some(bug) => bug.has_line("compression-clears-mark"),
        None => is_drawn && scenario != "transcripts",
    };
    IS_ON.set(Variation::current().and_then(|it| it.has_compression).unwrap_or(is_wanted));
}

/// Adds the lines that the seed has for a machine, as a command line would.
pub(crate) fn add_options(node: NodeId, config: Config) -> Config {
    let mut random = World::current().on_env(|env| env.seeds.stream("compression", node.0.into())).fixed();
    // The first machine may be the only server.
    let is_drawn = IS_ON.get() && (random.percent(SERVERS_PERCENT) || node.0 == 1);
    match is_drawn && config.sentinel.is_none() && !config.proxy.is_sidecar() {
        true => config_of(config, format!("value-compression yes\n{}\n", random.pick(&SETTINGS)).as_bytes()),
        false => config,
    }
}
