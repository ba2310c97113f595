//! Random faults that overlap. Writes of that time may be lost, earlier and later ones may not.

use std::time::Duration;

use seawall::runtime::Runtime;
use seawall_scenario::{BadLink, Harm};

use super::run::ClusterRun;
use crate::cluster::pass;
use crate::deployment::Number;
use crate::disk::{Effect, Operation, Trap, When};
use crate::environment::{NodeId, Status};
use crate::faults::apply::{self, LinkFault, SlowDisk};
use crate::runtime::SimRuntime;

const FAULTS_LAST: Duration = Duration::from_secs(8);
const SLOW_DISK: SlowDisk = SlowDisk {
    sync: Duration::from_millis(20)..Duration::from_millis(400),
    block: Duration::ZERO..Duration::ZERO,
};

#[derive(Clone, Copy, Debug)]
enum Fault {
    Partition,
    /// Some of the node's links are cut, slow or lossy, in one direction or both.
    Links(Option<Harm>),
    Reset,
    Pause,
    End(Harm),
    /// The power fails at some step of the next save of nodes.conf.
    TornSave,
    Disk(Harm),
    Clock,
}

const OF_PRIMARIES: &[Fault] = &[
    Fault::Partition,
    Fault::Links(None),
    Fault::Pause,
    Fault::End(Harm::Kill),
    Fault::End(Harm::PowerLoss),
];
const OF_ANY_NODE: &[Fault] = &[
    Fault::Partition,
    Fault::Links(None),
    Fault::Links(Some(Harm::Slow)),
    Fault::Links(Some(Harm::Lossy)),
    Fault::Reset,
    Fault::Pause,
    Fault::End(Harm::Kill),
    Fault::TornSave,
    Fault::Disk(Harm::SlowDisk),
    Fault::Disk(Harm::FullDisk),
    Fault::Clock,
];

pub(super) async fn inject(run: &ClusterRun) -> Result<(), String> {
    let (start, other) = (run.now(), run.clone());
    let beside = run
        .sim
        .run_on(NodeId::SCENARIO, async move { strike_until(&other, start + FAULTS_LAST, false).await });
    strike_until(run, start + FAULTS_LAST, true).await;
    beside.await;
    run.restore().await?;
    run.nodes.all().for_each(|node| run.allow_loss(node, start - Duration::from_millis(50)..run.now()));
    Ok(())
}

async fn strike_until(run: &ClusterRun, end: Duration, aims_at_primaries: bool) {
    while run.now() < end {
        let primaries = run.nodes.primaries();
        let (fault, node) = match aims_at_primaries && !primaries.is_empty() {
            true => (run.pick(OF_PRIMARIES), run.pick(&primaries)),
            false => (run.pick(OF_ANY_NODE), run.any_node()),
        };
        if run.sim.status(run.machine(node)) == Status::Running {
            run.sim.count(&format!("fault {fault:?}"));
            strike(run, fault, node, run.timeout() * (1 + run.below(25) as u32) / 10).await;
        }
        pass(1 + run.below(1000)).await;
    }
}

async fn strike(run: &ClusterRun, fault: Fault, node: Number, lasting: Duration) {
    let (sim, machine) = (&run.sim, run.machine(node));
    let [group, others] = run.sides(&[node, run.pick(&[node, run.any_node()])]);
    tracing::info!("{fault:?} strikes server-{node} for {lasting:?}");
    match fault {
        Fault::Partition => apply::part(sim, &group, &others, lasting).await,
        Fault::Links(harm) => break_links(run, machine, &others, harm, lasting).await,
        Fault::Reset => others.iter().for_each(|other| _ = sim.reset_connections(machine, *other)),
        Fault::Pause => apply::pause(sim, &[machine], lasting).await,
        Fault::Clock => {
            sim.jump_wall_clock(machine, run.below(200_000_000) as i64 - 100_000_000);
            sim.set_clock_drift(machine, run.below(20_000_000) as i64 - 10_000_000);
        }
        Fault::End(_) | Fault::TornSave | Fault::Disk(_) => break_machine(run, fault, node, lasting).await,
    }
}

async fn break_links(
    run: &ClusterRun,
    machine: NodeId,
    others: &[NodeId],
    harm: Option<Harm>,
    lasting: Duration,
) {
    let links = others.iter().flat_map(|other| apply::directions(machine, *other, run.below(4))).collect();
    let fault = LinkFault { links, harm, bad: BadLink::default() };
    fault.begin(&run.sim);
    SimRuntime::sleep(lasting).await;
    fault.end(&run.sim);
}

async fn break_machine(run: &ClusterRun, fault: Fault, node: Number, lasting: Duration) {
    let (sim, machine) = (&run.sim, run.machine(node));
    match fault {
        Fault::End(harm) => apply::end_process(sim, machine, harm),
        Fault::Disk(harm) => apply::break_disk(sim, machine, harm, &SLOW_DISK),
        _ => sim.set_trap(machine, torn_save(run)),
    }
    SimRuntime::sleep(lasting).await;
    if let Fault::Disk(harm) = fault {
        apply::mend_disk(sim, machine, harm);
    }
    sim.clear_traps(machine);
    run.revive(node);
}

fn torn_save(run: &ClusterRun) -> Trap {
    let effect = Effect::PowerLoss(run.pick(&[When::Before, When::Midway, When::After]));
    Trap { operations: Operation::CHANGES, path: "nodes.conf".into(), skip: run.below(12), times: 1, effect }
}
