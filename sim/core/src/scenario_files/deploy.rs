//! Starts the servers of a written scenario, as the harness would start real ones.

use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use seawall_checker::loss::Kept;
use seawall_runtime::Runtime;
use seawall_scenario::conf::{Settings, check_ranges};
use seawall_scenario::{Arrangement, Harm, Procedure, Scenario};

use super::leeway::Leeway;
use crate::bugs::Bug;
use crate::cluster::{Failovers, Layout, Nodes};
use crate::deployment::{Deployment, Number, address};
use crate::faults::Persistence;
use crate::run::Run;
use crate::runtime::SimRuntime;
use crate::sentinels::{Options, Sentinels, primary_name};
use crate::simulation::Simulation;
use crate::topology::pods::{ClusterPods, SentinelPods};
use crate::topology::regions::{self, Shape};
use crate::topology::{
    Cluster, Group, Independent, OperatedGroup, OperatorTask, Regions, Replicated, Sentinel, StrongCluster,
    Topology,
};
use crate::world::World;

/// Sentinel's `failover-timeout`, as in the harness.
const FAILOVER_TIMEOUT_MS: u64 = 20_000;

/// The time that a packet takes from one region to another.
const DISTANCE: Range<Duration> = Duration::from_millis(30)..Duration::from_millis(32);

/// An address has one byte for the number of a machine.
const MACHINES_MAX: usize = 200;

/// Refuses a deployment that cannot be started.
pub fn check(scenario: &Scenario) -> Result<(), String> {
    check_ranges(scenario)?;
    Settings::of(scenario)?;
    if scenario.node_count() > MACHINES_MAX {
        return Err(format!("the simulator runs at most {MACHINES_MAX} servers"));
    }
    if scenario.has_regions() && scenario.sentinels() * scenario.region_count() > MACHINES_MAX {
        return Err(format!("the simulator runs at most {MACHINES_MAX} sentinels"));
    }
    if scenario.has_pods() && scenario.sentinels() != scenario.nodes + usize::from(scenario.second_sentinel) {
        return Err(
            "with the faults of operators each node has one sentinel, so --sentinel-count must fit".into()
        );
    }
    Ok(())
}

/// Starts the servers, and the sentinels if there are any.
pub fn start(sim: &Simulation, scenario: &Scenario, bug: Option<Bug>) -> Run<dyn Topology> {
    let topology: Rc<dyn Topology> = match scenario.topology {
        _ if scenario.has_regions() => Rc::new(regions(sim, scenario, bug)),
        Arrangement::Single if scenario.node_count() > 1 => {
            let nodes = vec![(config(scenario), None); scenario.node_count()];
            Rc::new(Independent::new(&Deployment::start(sim, bug, &nodes)))
        }
        Arrangement::Single | Arrangement::Replicated => Rc::new(replicated(sim, scenario, bug)),
        Arrangement::Sentinel => sentinel(sim, scenario, bug),
        Arrangement::StrongCluster => {
            let sizes = (scenario.primaries, 1 + scenario.replicas);
            Rc::new(StrongCluster::start(sim, bug, sizes, group_timeout(scenario), |_| config(scenario)))
        }
        Arrangement::Cluster => cluster(sim, scenario, bug),
        Arrangement::Group => {
            let nodes = vec![(config(scenario) + &group_lines(scenario), None); scenario.nodes];
            let group = Group::new(&Deployment::start(sim, bug, &nodes), Vec::new());
            Rc::new(OperatedGroup::new(group, group_timeout(scenario)))
        }
    };
    let persistence = match scenario.kept() {
        Kept::Nothing => Persistence::None,
        Kept::Synced => Persistence::Synced,
        Kept::All => Persistence::Always,
    };
    Run::new(topology, persistence)
}

/// The seed of this run.
pub fn seed() -> u64 {
    World::current().on_env(|env| env.seeds.0)
}

pub fn has_fault(scenario: &Scenario, harm: Harm) -> bool {
    scenario.strikes(seed()).iter().any(|strike| strike.fault.harm() == Some(harm))
}

/// The number of machines, with the spare ones, if members come and go.
fn pod_count(scenario: &Scenario) -> Option<usize> {
    let has_pods = scenario.has_pods() || has_fault(scenario, Harm::Leave);
    let first = scenario.node_count() + usize::from(scenario.second_sentinel);
    has_pods.then(|| scenario.machine_count(seed()).min(MACHINES_MAX).max(first))
}

pub fn config(scenario: &Scenario) -> String {
    format!("repl-diskless-sync-delay 0\n{}\n", scenario.server_lines().join("\n"))
}

/// The first node is the primary of all others.
fn star(scenario: &Scenario, nodes: usize) -> Vec<(String, Option<Number>)> {
    (0..nodes).map(|node| (config(scenario), (node > 0).then_some(0))).collect()
}

fn replicated(sim: &Simulation, scenario: &Scenario, bug: Option<Bug>) -> Replicated {
    let down_after = Duration::from_millis(scenario.down_after_ms);
    let topology = Replicated::new(&Deployment::start(sim, bug, &star(scenario, scenario.node_count())));
    topology.with_operator(|shared| OperatorTask::new(shared, scenario.rule(), down_after))
}

fn sentinel(sim: &Simulation, scenario: &Scenario, bug: Option<Bug>) -> Rc<dyn Topology> {
    let (pods, has_names) =
        (pod_count(scenario), has_fault(scenario, Harm::Operator(Procedure::ChangeAddress)));
    let deployment =
        Deployment::start_with_files(sim, bug, &star(scenario, pods.unwrap_or(scenario.node_count())));
    if has_names {
        deployment.follow_by_name();
    }
    let text = sentinel_file(scenario, has_names);
    let sentinels = Sentinels::start_with_file(sim, bug, 0..pods.unwrap_or(scenario.sentinels()), &text);
    match pods {
        Some(_) => SentinelPods::start(&deployment, sentinels, scenario),
        None => Rc::new(Sentinel::new(&deployment, sentinels, Leeway::of(scenario).down_after(scenario))),
    }
}

pub fn sentinel_file(scenario: &Scenario, has_names: bool) -> String {
    let options = Options {
        quorum: scenario.quorum,
        down_after_ms: scenario.down_after_ms,
        failover_timeout_ms: FAILOVER_TIMEOUT_MS,
        parallel_syncs: 1,
        has_names,
    };
    options.text() + &scenario.sentinel_lines(&primary_name()).join("\n")
}

fn cluster(sim: &Simulation, scenario: &Scenario, bug: Option<Bug>) -> Rc<dyn Topology> {
    let timeout = Duration::from_millis(scenario.node_timeout_ms);
    let layout = Layout { shards: scenario.primaries, nodes: scenario.node_count(), timeout };
    let topology = Cluster::new(match pod_count(scenario) {
        Some(pods) => {
            let nodes = vec![(layout.config(&config(scenario)), None); pods];
            Nodes { deployment: Deployment::start_with_files(sim, bug, &nodes), layout }
        }
        None => Nodes::start(sim, bug, layout, &config(scenario)),
    });
    SimRuntime::spawn(Failovers::new(topology.shared()).watch());
    if pod_count(scenario).is_some() { ClusterPods::start(topology, scenario) } else { Rc::new(topology) }
}

/// The lines that make the servers members. They come last, so that they replace those of the user.
fn group_lines(scenario: &Scenario) -> String {
    let hosts: Vec<String> = (0..scenario.nodes).map(|node| address(node).ip().to_string()).collect();
    format!("appendonly yes\ngroup {} {}\ngroup-sentinel-port 0\n", primary_name(), hosts.join(" "))
}

/// The members' `group-timeout`.
pub fn group_timeout(scenario: &Scenario) -> Duration {
    Duration::from_millis(Settings::of(scenario).map_or(0, |settings| settings.server.group.timeout_ms))
}

fn regions(sim: &Simulation, scenario: &Scenario, bug: Option<Bug>) -> Regions {
    let (servers, down_after) = (scenario.nodes, Leeway::of(scenario).down_after(scenario));
    let (shape, timeout, lines) = match scenario.topology {
        Arrangement::Group => (Shape::Group(servers), group_timeout(scenario), "group-sentinel-port 0\n"),
        Arrangement::Sentinel => {
            (Shape::Sentinel { servers, sentinels: scenario.sentinels() }, down_after, "")
        }
        _ => (Shape::SERVER, down_after, ""),
    };
    let (layout, sentinel_file) =
        (regions::Layout(vec![shape; scenario.region_count()]), sentinel_file(scenario, false));
    let regions = Regions::start((sim, bug), &layout, |_| config(scenario) + lines, &sentinel_file, timeout);
    set_distances(&regions);
    regions
}

/// Gives the links between regions their latency. The end of a fault of links takes it away.
pub fn set_distances(topology: &dyn Topology) {
    let deployment = &topology.shared().deployment;
    for region in topology.regions() {
        for other in (0..deployment.len()).filter(|node| !region.nodes.contains(node)) {
            let ends = region.nodes.clone().map(|own| (deployment.id(own), deployment.id(other)));
            ends.for_each(|(from, to)| {
                deployment.sim().change_link(from, to, |link| link.latency = DISTANCE)
            });
        }
    }
}
