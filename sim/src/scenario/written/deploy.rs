//! Starts the servers of a written scenario, as the harness would start real ones.

use std::rc::Rc;
use std::time::Duration;

use seawall::runtime::Runtime;
use seawall_checker::loss::Kept;
use seawall_scenario::{Arrangement, Scenario};

use crate::bugs::Bug;
use crate::cluster::{Failovers, Layout, Nodes};
use crate::deployment::{Deployment, Number};
use crate::faults::Persistence;
use crate::run::Run;
use crate::runtime::SimRuntime;
use crate::sentinels::{Options, Sentinels};
use crate::simulation::Simulation;
use crate::topology::{Cluster, Independent, OperatorTask, Replicated, Sentinel, Topology};

/// Sentinel's `failover-timeout`, as in the harness.
const FAILOVER_TIMEOUT_MS: u64 = 20_000;

/// Starts the servers, and the sentinels if there are any.
pub(crate) fn start(sim: &Simulation, scenario: &Scenario, bug: Option<Bug>) -> Run<dyn Topology> {
    let topology: Rc<dyn Topology> = match scenario.topology {
        Arrangement::Single if scenario.node_count() > 1 => {
            let nodes = vec![(config(scenario), None); scenario.node_count()];
            Rc::new(Independent::new(&Deployment::start(sim, bug, &nodes)))
        }
        Arrangement::Single | Arrangement::Replicated => Rc::new(replicated(sim, scenario, bug)),
        Arrangement::Sentinel => Rc::new(sentinel(sim, scenario, bug)),
        Arrangement::Cluster => Rc::new(cluster(sim, scenario, bug)),
    };
    let persistence = match scenario.kept() {
        Kept::Nothing => Persistence::None,
        Kept::Synced => Persistence::Synced,
        Kept::All => Persistence::Always,
    };
    Run::new(topology, persistence)
}

fn config(scenario: &Scenario) -> String {
    format!("repl-diskless-sync-delay 0\n{}\n", scenario.server_lines().join("\n"))
}

/// The first node is the primary of all others.
fn star(scenario: &Scenario) -> Vec<(String, Option<Number>)> {
    (0..scenario.node_count()).map(|node| (config(scenario), (node > 0).then_some(0))).collect()
}

fn replicated(sim: &Simulation, scenario: &Scenario, bug: Option<Bug>) -> Replicated {
    let down_after = Duration::from_millis(scenario.down_after_ms);
    let topology = Replicated::new(&Deployment::start(sim, bug, &star(scenario)));
    topology.with_operator(|shared| OperatorTask::new(shared, scenario.rule(), down_after))
}

fn sentinel(sim: &Simulation, scenario: &Scenario, bug: Option<Bug>) -> Sentinel {
    let deployment = Deployment::start_with_files(sim, bug, &star(scenario));
    let options = Options {
        quorum: scenario.quorum,
        down_after_ms: scenario.down_after_ms,
        failover_timeout_ms: FAILOVER_TIMEOUT_MS,
        parallel_syncs: 1,
        has_names: false,
    };
    let sentinels = Sentinels::start(sim, bug, scenario.sentinels(), &options);
    Sentinel::new(&deployment, sentinels, Duration::from_millis(scenario.down_after_ms))
}

fn cluster(sim: &Simulation, scenario: &Scenario, bug: Option<Bug>) -> Cluster {
    let timeout = Duration::from_millis(scenario.node_timeout_ms);
    let layout = Layout { shards: scenario.primaries, nodes: scenario.node_count(), timeout };
    let topology = Cluster::new(Nodes::start(sim, bug, layout, &config(scenario)));
    SimRuntime::spawn(Failovers::new(topology.shared()).watch());
    topology
}
