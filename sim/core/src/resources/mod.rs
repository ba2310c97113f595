//! The memory, the disk and the time that a server has.
//!
//! Memory is limited in every run. In a *tight* run the limits also bind: servers with cold values get a small
//! `maxmemory`, disks have the manual's size, one command is costly, and a client writes more than that memory holds.

mod memory;

use std::cell::Cell;
use std::time::Duration;

use seawall_config::Config;
use seawall_data::keyspace::{Value, View};
use seawall_engine::Call;
use seawall_engine::command::{Category, Command, Flag};

use crate::bugs::AnyBug;
use crate::cpu::Work;
use crate::deployment::config_of;
use crate::environment::NodeId;
use crate::events::Rule;
use crate::variation::Variation;
use crate::world::World;

const SLICE: Rule = Rule::new("slice", "No slice of any type exceeds its work limit by more than one step.");
const UNIT_NANOS: u64 = 10;

const TIGHT_RUNS_PERCENT: u64 = 8;
/// One or more of each topology. The others demand exact times or contents, which a long batch would upset.
const TIGHT_SCENARIOS: [&str; 14] = [
    "replication-async",
    "replication-persistent",
    "replication-dumps",
    "replication-failover",
    "replication-chain",
    "sentinel-failover",
    "cluster-failover",
    "cluster-moves",
    "group",
    "group-restarts",
    "group-replicas",
    "strong-cluster",
    "strong-cluster-steps",
    "swarm",
];
const MAXMEMORY_BYTES: u64 = 512 << 10;
/// What an empty node of a cluster needs for its slots.
const SLOTS_BYTES: u64 = 2600 << 10;
/// The most that all clients of a tight run store.
const DATA_BYTES: u64 = 3 * MAXMEMORY_BYTES;
/// What the manual adds to the multiples of a group's data. It is also twice the longest AOF outside a group.
const SPARE_DISK_BYTES: u64 = 8 << 20;

thread_local!(static IS_TIGHT: Cell<bool> = const { Cell::new(false) });
thread_local!(static HAS_SMALL_STEPS: Cell<bool> = const { Cell::new(false) });
thread_local!(static COSTLY: Cell<(&'static str, Duration)> = const { Cell::new(("", Duration::ZERO)) });

/// Decides about the run of this thread. Of the injected bugs, only those of cold values need a tight run.
pub fn begin(scenario: &str, bug: Option<AnyBug>) {
    let mut random = World::current().on_env(|env| env.seeds.stream("resources", 0));
    let is_drawn = bug.map_or(random.percent(TIGHT_RUNS_PERCENT), |bug| bug.name().starts_with("flex-"));
    let is_wanted = Variation::current().and_then(|it| it.is_tight).unwrap_or(is_drawn);
    if is_wanted && TIGHT_SCENARIOS.contains(&scenario) && !crate::loadable::has_type() {
        IS_TIGHT.set(true);
        set_time_of_command("setrange", Duration::from_micros(random.pick(&[0, 50, 500])));
        World::current().on_env(|env| env.coverage.count_named("tight runs"));
    }
    // Transcripts exceed limits on purpose. The limits are scaled down, so large runs have checks of their own.
    if !["transcript", "large-", "hour-"].iter().any(|name| scenario.starts_with(name)) {
        memory::watch();
    }
}

pub fn is_tight() -> bool {
    IS_TIGHT.get()
}

/// Sets the limits on the memory of a server with cold values, as a command line would.
pub(crate) fn add_options(config: &mut Config) {
    if is_tight() {
        config.maxmemory_bytes = MAXMEMORY_BYTES + SLOTS_BYTES * u64::from(config.cluster.enabled);
        *config = config_of(config.clone(), b"client-output-buffer-limit replica 1mb 64kb 2\n");
        config.repl_backlog_size_bytes = config.repl_backlog_size_bytes.min(MAXMEMORY_BYTES / 8);
    }
}

/// Gives the disk of a server that starts its size.
pub(crate) fn size_disk(node: NodeId, config: &Config) {
    if is_tight() {
        // Episodes save also without save points.
        let rdb_bytes = if config.sentinel.is_none() { 2 * DATA_BYTES } else { 0 };
        World::current().on_disk(node, |disk, _| disk.size_bytes = disk_bytes(DATA_BYTES) + rdb_bytes);
    }
}

/// The disk that the manual asks for, for the AOF of these data.
pub fn disk_bytes(data_bytes: u64) -> u64 {
    3 * data_bytes + SPARE_DISK_BYTES
}

/// From now on this command takes such a time at each server that runs or applies it.
pub fn set_time_of_command(name: &'static str, time: Duration) {
    COSTLY.set((name, time));
}

/// Lets a command take time by the bytes that it has taken and given, and by its elements. Its reply begins at `start`.
pub(crate) fn charge_command(command: &Command, call: &Call<'_>, start: usize) {
    let bytes =
        call.request.iter().map(<[u8]>::len).sum::<usize>() + call.reply.position().saturating_sub(start);
    crate::runtime::work(Work::Call(bytes));
    crate::runtime::work(Work::Elements(elements_of(command, call)));
    if COSTLY.get().0 == command.name {
        crate::runtime::block(COSTLY.get().1.as_nanos() as u64);
    }
}

/// A command that is not in the category `fast` may touch all elements of its keys. Those of a script count one by one.
fn elements_of(command: &Command, call: &Call<'_>) -> usize {
    let keyspace = &call.engine.keyspace;
    let length =
        |key| match keyspace.databases[call.db_index()].get(&keyspace.hasher().key(key))?.hot_value()? {
            Value::Object(object) => Some(object.len()),
            _ => None,
        };
    let is_linear = command.is_in(Category::Slow) && !command.has(Flag::RunsScript);
    command.keys_of(call.request).map(|(key, _)| is_linear.then(|| length(key)).flatten().unwrap_or(1)).sum()
}

/// A step is as long as its value, so the bound on slices holds only where the values are those of the wild client.
pub(crate) fn judge_slices() {
    HAS_SMALL_STEPS.set(true);
}

/// Lets a slice take the time of its work, and compares that with its bound.
pub(crate) fn on_slice(server: NodeId, name: &str, units: usize, bound_units: usize) {
    if HAS_SMALL_STEPS.get() && units > bound_units {
        let text = format!("{name} exceeds its work limit: {units} units, not {bound_units}");
        crate::replies::accuse(server, SLICE.broken(text));
    } else if HAS_SMALL_STEPS.get() {
        crate::runtime::block(units as u64 * UNIT_NANOS);
    }
}
