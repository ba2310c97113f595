//! The named scenarios. Each builds a world with nodes, clients and faults, and judges the run at its end.
//!
//! A scenario is a function of its seed. Its report says whether the promises held, and which events and
//! faults occurred. A run in which no fault occurred proves nothing.

mod access;
mod backup;
mod closing;
mod cluster;
mod consumer_groups;
mod data_types;
mod durability;
mod few_nodes;
mod flex;
mod flush;
mod group;
mod harness;
mod io_threads;
mod joining;
mod large;
mod loadable;
mod loading;
mod metered;
mod proxy;
mod regions;
mod replicas_first;
mod replication;
mod sentinel;
mod single_node;
mod strong_cluster;
mod tls;
pub mod transcripts;
mod wild;
mod witness;
pub mod written;

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use seawall_checker::{History, loss};

use crate::bugs::{AnyBug, Bug};
use crate::variation::Variation;

/// The input of a scenario.
#[derive(Clone, Copy, Debug, Default)]
pub struct Settings {
    /// The seed, which decides everything that is random in the run.
    pub seed: u64,
    /// A bug to inject into the node.
    pub plant: Option<Bug>,
}

/// The verdict on a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Judgement {
    /// Every promise that was checked held.
    Passed,
    /// A promise was broken, for this reason.
    Failed(String),
    /// The run allows no verdict, for this reason. It must not count as passed.
    Inconclusive(String),
}

/// A judged run.
#[derive(Clone, Debug)]
pub struct Report {
    /// The scenario's name.
    pub scenario: &'static str,
    /// The settings that the run was started with.
    pub settings: Settings,
    /// The verdict.
    pub judgement: Judgement,
    /// Equal for runs that did the same things at the same virtual times.
    pub trace_hash: u64,
    /// Number of entries in the trace.
    pub trace_entries: u64,
    /// Virtual time that the run took.
    pub virtual_time: Duration,
    /// What happened, in one line.
    pub summary: String,
    /// How often each event or fault occurred, by its name.
    pub coverage: BTreeMap<String, u64>,
    /// The operations of all clients, with their replies.
    pub history: History,
    /// Which acknowledged writes were lost, if the scenario measures that.
    pub loss: Option<loss::Report>,
}

/// A scenario with its name and description.
#[derive(Clone, Copy)]
pub struct Scenario {
    /// Its name on the command line.
    pub name: &'static str,
    /// What it tests, in one line.
    pub about: &'static str,
    /// Runs it.
    pub run: fn(Settings) -> Report,
}

impl fmt::Debug for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Scenario").field("name", &self.name).finish_non_exhaustive()
    }
}

/// All scenarios of a sweep.
pub const ALL: &[Scenario] = &[
    single_node::SCENARIO,
    data_types::SCENARIO,
    consumer_groups::SCENARIO,
    durability::NONE,
    durability::RDB,
    durability::SAVE_POINTS,
    durability::ALWAYS,
    durability::EVERY_SECOND,
    durability::UNSYNCED,
    durability::BOTH,
    durability::REWRITE_UNSYNCED,
    durability::SWITCHED,
    flush::SCENARIO,
    closing::SCENARIO,
    backup::SCENARIO,
    loading::SCENARIO,
    replication::PLAIN,
    replication::ASYNC,
    replication::WAIT,
    replication::PERSISTENT,
    replication::DUMPS,
    replication::FAILOVER,
    replication::STOP,
    replication::CHAIN,
    replication::BOUNDED,
    replicas_first::SCENARIO,
    replication::wild::SCENARIO,
    replication::wild::MODULES,
    flex::PRESSURE,
    flex::DISK,
    sentinel::FAILOVER,
    sentinel::INCIDENTS,
    sentinel::CHANGES,
    sentinel::limits::SCENARIO,
    sentinel::groups::SCENARIO,
    cluster::FAILOVER,
    cluster::FAILURES,
    cluster::LIMITS,
    cluster::HANDOVERS,
    cluster::MOVES,
    cluster::MIGRATIONS,
    cluster::MEMBERSHIP,
    cluster::size::SCENARIO,
    written::operators::SENTINEL,
    written::operators::CLUSTER,
    cluster::wild::SCENARIO,
    cluster::wild::MODULES,
    group::NETWORK,
    group::RESTARTS,
    group::DISKS,
    group::MEMBERSHIP,
    group::REPLICAS,
    group::operations::SCENARIO,
    group::wild::SCENARIO,
    strong_cluster::FAULTS,
    strong_cluster::STEPS,
    strong_cluster::DISKS,
    strong_cluster::WILD,
    strong_cluster::ADDRESSES,
    strong_cluster::resources::SCENARIO,
    joining::SCENARIO,
    proxy::GROUP,
    proxy::CLUSTER,
    regions::SINGLE,
    regions::SENTINEL,
    regions::GROUP,
    regions::WILD,
    regions::OPERATOR,
    large::REPLICATION,
    large::SENTINEL,
    large::CLUSTER,
    large::GROUP,
    large::STRONG_CLUSTER,
    large::REGIONS,
    written::health::SCENARIO,
    access::SCENARIO,
    tls::SCENARIO,
    io_threads::SCENARIO,
    transcripts::SCENARIO,
    transcripts::starts::SCENARIO,
    transcripts::pairs::SCENARIO,
    transcripts::pairs::IN_REGIONS,
    written::swarm::SCENARIO,
    loadable::DURABILITY,
    loadable::REPLICATION,
    loadable::CLUSTER,
    loadable::GROUP,
    transcripts::pairs::WITH_MODULES,
];

/// The scenarios that take too long for a sweep of all. They run only if they are named.
pub const ON_DEMAND: &[Scenario] = &[
    cluster::size::OF_200,
    cluster::size::OF_1000,
    cluster::size::OF_2000,
    strong_cluster::size::SCENARIO,
    large::HOUR_OF_REPLICATION,
    large::HOUR_OF_SENTINEL,
    large::HOUR_OF_CLUSTER,
    large::HOUR_OF_GROUP,
    large::HOUR_OF_STRONG_CLUSTER,
    large::HOUR_OF_REGIONS,
];

/// [`ALL`] for other crates. Each crate that names the constant itself compiles all scenarios again.
#[doc(hidden)]
#[inline(never)]
pub fn all() -> &'static [Scenario] {
    ALL
}

/// [`ON_DEMAND`] for other crates, which then need not compile these scenarios again.
#[doc(hidden)]
#[inline(never)]
pub fn on_demand() -> &'static [Scenario] {
    ON_DEMAND
}

/// The scenario of this name.
pub fn find(name: &str) -> Option<&'static Scenario> {
    all().iter().chain(on_demand()).find(|scenario| scenario.name == name)
}

impl Report {
    /// The command line that repeats this run. A seed holds for a commit in every cargo profile. The command
    /// names this build's, so that nothing has to be compiled again.
    pub fn replay(&self) -> String {
        let Settings { seed, plant } = self.settings;
        let bug = AnyBug::of_run(plant).map(|bug| format!(" --bug {}", bug.name())).unwrap_or_default();
        let name = self.scenario;
        let varied =
            Variation::current().filter(|it| *it != Variation::default()).map(|it| format!(" --vary {it}"));
        format!("{} run --scenario {name} --seed {seed}{bug}{}", program(), varied.unwrap_or_default())
    }
}

/// The command that starts this build of the simulator.
pub fn program() -> String {
    match env!("SEAWALL_SIM_PROFILE") {
        "release" => "cargo run --release -p seawall-sim --".to_owned(),
        other => format!("cargo run --profile {other} -p seawall-sim --"),
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verdict = match &self.judgement {
            Judgement::Passed => "PASSED",
            Judgement::Failed(_) => "FAILED",
            Judgement::Inconclusive(_) => "INCONCLUSIVE",
        };
        writeln!(f, "{} seed {}: {verdict}", self.scenario, self.settings.seed)?;
        if let Judgement::Failed(why) | Judgement::Inconclusive(why) = &self.judgement {
            writeln!(f, "\n{}\n", why.trim_end())?;
        }
        let seconds = self.virtual_time.as_secs_f64();
        let (hash, entries) = (self.trace_hash, self.trace_entries);
        writeln!(f, "  trace     {hash:016x} ({entries} entries, {seconds:.1} simulated seconds)")?;
        writeln!(f, "  history   {}", self.summary)?;
        writeln!(f, "  coverage  {}", crate::probe::summary(&self.coverage))?;
        if let Some(loss) = &self.loss {
            loss.to_string().lines().try_for_each(|line| writeln!(f, "  {line}"))?;
        }
        write!(f, "  replay    {}", self.replay())
    }
}
