//! The wild client alone, at a primary with one or two replicas.

use std::rc::Rc;
use std::time::Duration;

use seawall_scenario::Rule;

use crate::bugs::Bug;
use crate::client::Client;
use crate::deployment::{Deployment, Number, address};
use crate::faults::Persistence;
use crate::run::Run;
use crate::scenario::wild::{Plan, WildRun, judge, lines_of_node};
use crate::scenario::{Scenario, harness};
use crate::simulation::Simulation;
use crate::topology::{OperatorTask, Replicated, Topology, ask};
use crate::workload::wild::search_at;

pub(in crate::scenario) const SCENARIO: Scenario = Scenario {
    name: "replication-wild",
    about: "Every write command with random options, flushes and eviction, during resyncs, saves, rewrites and \
        FAILOVER. Replicas hold the same data as their primary, and each node the same after a restart.",
    run: |settings| {
        harness::run(
            "replication-wild",
            settings,
            |sim, bug| simulate(sim, bug, Plan::of_all_types(6)),
            judge,
        )
    },
};

pub(in crate::scenario) const MODULES: Scenario = Scenario {
    name: "replication-modules",
    about: "A short replication-wild with only the types of the built-in modules, such as JSON and search. Each node has \
        other parameters for them.",
    run: |settings| {
        harness::run(
            "replication-modules",
            settings,
            |sim, bug| simulate(sim, bug, Plan::of_modules(3)),
            judge,
        )
    },
};

const CONFIG: &str = "appendfsync always\nrepl-diskless-sync-delay 0\nrepl-backlog-size 8kb\n";
/// The operator only hands the role over: no primary is silent for this long.
const DOWN_AFTER: Duration = Duration::from_secs(3600);

async fn simulate(sim: Simulation, bug: Option<Bug>, plan: Plan) -> (Result<(), String>, u64) {
    let topology = Replicated::new(&Deployment::start(&sim, bug, &nodes(&sim)));
    let topology = topology.with_operator(|shared| OperatorTask::new(shared, Rule::Last, DOWN_AFTER));
    let run = Run::new(Rc::new(topology), Persistence::None);
    let wild = WildRun::new(&run, &["w"], plan);
    (run.play(async |run| phases(run, &wild, plan).await).await, wild.control.rounds.get())
}

fn nodes(sim: &Simulation) -> Vec<(String, Option<Number>)> {
    let mut random = sim.random("replication", 0);
    let count = 2 + random.below(2) as usize;
    let node = |node: Number| {
        let files = random.pick(&["save 3600 1", "save ''\nappendonly yes", "appendonly yes"]);
        let sync = random.pick(&["repl-diskless-sync no", "repl-diskless-load swapdb", ""]);
        (format!("{CONFIG}{files}\n{sync}\n{}", lines_of_node(&mut random)), (node > 0).then_some(0))
    };
    (0..count).map(node).collect()
}

async fn phases(run: &Run<Replicated>, wild: &WildRun<Replicated>, plan: Plan) -> Result<(), String> {
    for _ in 0..plan.phases {
        wild.phase(inject(run)).await?;
        if run.below(2) == 0 {
            wild.restart(run.pick(&[run.shared.primary.get(), run.any_node()])).await?;
        }
    }
    wild.check_expiry().await
}

/// Begins a fault. The end of the phase undoes it.
async fn inject(run: &Run<Replicated>) -> Result<(), String> {
    let (primary, count) = (run.shared.primary.get(), run.deployment.len());
    let replica = (primary + 1 + run.below(count as u64 - 1) as usize) % count;
    let fault = run.pick(&[
        "reset",
        "second primary",
        "crash",
        "clock jump",
        "FAILOVER",
        "BGSAVE",
        "BGREWRITEAOF",
        "BGREWRITEAOF",
    ]);
    run.sim.count(&format!("fault {fault}"));
    match fault {
        "reset" => _ = run.sim.reset_connections(run.machine(primary), run.machine(replica)),
        "second primary" => diverge(run, primary, replica).await,
        "crash" => run.sim.crash(run.machine(replica)),
        "clock jump" => {
            run.sim.jump_wall_clock(run.machine(run.any_node()), run.pick(&[-2_000_000, 2_000_000]))
        }
        "FAILOVER" => _ = run.topology.hand_over(replica).await,
        save => call(run.pick(&[primary, replica]), save).await?,
    }
    Ok(())
}

/// A replica is a primary for one round of search. A full resync then has to undo that.
async fn diverge(run: &Run<Replicated>, primary: Number, replica: Number) {
    ask(replica, &["REPLICAOF", "NO", "ONE"]).await;
    search_at(&run.shared, replica, run.below(u64::MAX)).await;
    ask(replica, &["REPLICAOF", &address(primary).ip().to_string(), "6379"]).await;
}

async fn call(node: Number, command: &str) -> Result<(), String> {
    let reply =
        async { Client::connect(address(node), Duration::from_secs(5)).await?.call(&[command]).await };
    reply.await.map(drop).map_err(|e| format!("{command} at node {node}: {e}"))
}
