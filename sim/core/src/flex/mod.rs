//! Cold values (`enable-flex`) in the named scenarios: the seed turns them on for some servers. All other checks apply
//! as they are, so the model is the server without them.

mod faults;
mod invariants;

use std::cell::Cell;
use std::path::Path;

use seawall_config::Config;
use seawall_engine::Engine;

use crate::bugs::AnyBug;
use crate::deployment::config_of;
use crate::disk::ssd::Ssd;
use crate::environment::NodeId;
use crate::probe;
use crate::resources;
use crate::variation::Variation;
use crate::world::World;
pub(crate) use faults::{break_ssd, mend_ssd};
pub use invariants::{EXITS, add_server};

const RUNS_PERCENT: u64 = 20;
/// In such a run, this many of the servers have cold values.
const SERVERS_PERCENT: u64 = 70;
const SMALL_SIZES_PERCENT: u64 = 90;
/// Without a `maxmemory` these are parts of 8 GB. The last two keep about 40 and 170 KB hot.
const THRESHOLDS: [&str; 6] = [
    "flex-all-cold yes",
    "flex-all-cold yes",
    "flex-hot-threshold 0",
    "flex-hot-threshold 0",
    "flex-hot-threshold 0.000005",
    "flex-hot-threshold 0.00002",
];
/// Half of the memory that a server assumes where the system does not tell it.
const DEFAULT_LIMIT_BYTES: u64 = 8 << 30;
pub const ENABLED: &str = "enable-flex yes\nflex-storage-path /ssd\n";

thread_local!(static IS_ON: Cell<bool> = const { Cell::new(false) });
thread_local!(static ONLY_PORT: Cell<Option<u16>> = const { Cell::new(None) });

/// Decides about the run of this thread. Transcripts have figures of memory, and a bug has to be found by known seeds.
pub fn begin(scenario: &str, bug: Option<AnyBug>) {
    let mut random = World::current().on_env(|env| env.seeds.stream("flex run", 0));
    let is_drawn = random.percent(RUNS_PERCENT)
        && bug.is_none()
        && !crate::loadable::has_type()
        && scenario != "transcripts"
        && !["flex-", "large-", "hour-"].iter().any(|name| scenario.starts_with(name));
    IS_ON.set(Variation::current().and_then(|it| it.has_flex).unwrap_or(is_drawn || resources::is_tight()));
    if IS_ON.get() && (random.percent(SMALL_SIZES_PERCENT) || resources::is_tight()) {
        probe::shrink_flex_sizes();
    }
    invariants::watch();
}

/// Whether servers of this run get cold values.
pub(crate) fn is_on() -> bool {
    IS_ON.get()
}

/// For machines with several servers: an SSD has one file, so only the servers at one of these ports may use it.
pub fn choose_port(ports: &[u16]) {
    if is_on() {
        ONLY_PORT.set(Some(World::current().on_env(|env| env.seeds.stream("flex port", 0)).pick(ports)));
    }
}

/// Adds the lines that the seed has for a machine, as a command line would.
pub(crate) fn add_options(node: NodeId, mut config: Config) -> Config {
    let mut random = World::current().on_env(|env| env.seeds.stream("flex", node.0.into())).fixed();
    // The first machine may be the only server.
    let is_drawn = IS_ON.get() && (random.percent(SERVERS_PERCENT) || node.0 == 1);
    let has_data = config.sentinel.is_none() && !config.proxy.is_sidecar();
    let is_possible = has_data && !config.region.is_enabled() && !crate::loadable::loads_type(&config);
    if is_drawn && is_possible && config.flex().is_none() {
        config = config_of(config, format!("{ENABLED}{}\n", random.pick(&THRESHOLDS)).as_bytes());
        resources::add_options(&mut config);
    }
    config
}

/// Adds the options of the server that starts, and mounts its SSD.
pub(crate) fn configure(config: Config) -> Config {
    if ONLY_PORT.get().is_some_and(|port| port != config.port) {
        return config;
    }
    let node = World::current().life().node;
    let config = add_options(node, config);
    let is_apart = |path: &Path| path != config.in_directory("") && path != Path::new(&config.dir);
    on_ssd(node, |ssd| ssd.mount = config.flex().map(|it| it.directory).filter(|it| is_apart(it)));
    config
}

/// The memory that a server's machine has, if that binds. A small `maxmemory` gets a machine on which the program's code
/// takes all the rest.
pub(crate) fn machine_memory_bytes(config: &Config) -> Option<u64> {
    (config.flex().is_some()
        && (1..if resources::is_tight() { 4 << 20 } else { 1 << 20 }).contains(&config.maxmemory_bytes))
    .then_some(16 << 20)
}

/// `maxmemory` as it was set. A server with cold values turns 0 into half of the machine's memory.
pub fn memory_limit(engine: &Engine) -> u64 {
    Some(engine.config.maxmemory_bytes)
        .filter(|it| engine.flex.is_none() || *it != DEFAULT_LIMIT_BYTES)
        .unwrap_or(0)
}

/// The configuration that a server has after it has started with this one.
pub(crate) fn in_force(mut config: Config) -> Config {
    if config.maxmemory_bytes == 0 && config.flex().is_some() {
        config.maxmemory_bytes = DEFAULT_LIMIT_BYTES;
    }
    config
}

/// Reads or changes the SSD of a machine.
pub fn on_ssd<T>(node: NodeId, action: impl FnOnce(&mut Ssd) -> T) -> T {
    World::current().on_disk(node, |disk, _| action(&mut disk.ssd))
}
