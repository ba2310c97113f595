//! Random faults that overlap. Writes of that time may be lost, earlier and later ones may not.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use seawall_scenario::Harm;

use super::run::ClusterRun;
use crate::cluster::pass;
use crate::deployment::Number;
use crate::environment::Status;
use crate::faults::strike::{Kind, Severity, Striker, Target};
use crate::faults::{Fault, FaultInjector};
use crate::probe::Buggifier;

const FAULTS_LAST: Duration = Duration::from_secs(8);
const SEVERITY: Severity =
    Severity { jump_max: Duration::from_secs(100), has_blocking_disks: false, ..Severity::USUAL };

const OF_PRIMARIES: &[Kind] =
    &[Kind::Partition, Kind::Links(None), Kind::Pause, Kind::End(Harm::Kill), Kind::End(Harm::PowerLoss)];
const OF_ANY_NODE: &[Kind] = &[
    Kind::Partition,
    Kind::Links(None),
    Kind::Links(Some(Harm::Slow)),
    Kind::Links(Some(Harm::Lossy)),
    Kind::Reset,
    Kind::Pause,
    Kind::End(Harm::Kill),
    Kind::TornSave("nodes.conf"),
    Kind::Disk(Harm::SlowDisk),
    Kind::Disk(Harm::FullDisk),
    Kind::Jump,
    Kind::Drift,
];

pub(super) async fn inject(run: &ClusterRun) -> Result<(), String> {
    let (start, stop, buggifier) = (run.now(), Rc::new(Cell::new(false)), Buggifier::new());
    run.inject(strike_until(run.clone(), stop.clone(), false));
    run.inject(strike_until(run.clone(), stop.clone(), true));
    if run.below(2) == 0 {
        run.inject(request_handovers(run.clone(), stop.clone()));
    }
    // Clients reach both sides of a partition.
    run.inject(
        FaultInjector { others: Vec::new(), ..run.injector(2, Fault::ALL_BUT_FAILOVER, &stop) }.run_aimed(),
    );
    run.pass(FAULTS_LAST).await?;
    stop.set(true);
    drop(buggifier);
    run.finish_faults(Duration::ZERO).await?;
    run.restore().await?;
    run.nodes.all().for_each(|node| run.allow_loss(node, start - Duration::from_millis(50)..run.now()));
    Ok(())
}

/// Faults then fall between the steps of a handover, too.
async fn request_handovers(run: ClusterRun, stop: Rc<Cell<bool>>) {
    while !stop.get() {
        // A primary refuses it, and a node may be down.
        let _ = run.nodes.call(run.any_node(), "CLUSTER FAILOVER").await;
        pass(1 + run.below(1500)).await;
    }
}

async fn strike_until(run: ClusterRun, stop: Rc<Cell<bool>>, aims_at_primaries: bool) {
    let striker = Striker::new(&run.sim, run.sim.random("faults", aims_at_primaries.into()), SEVERITY);
    while !stop.get() {
        let primaries = run.nodes.primaries();
        let (kind, node) = match aims_at_primaries && !primaries.is_empty() {
            true => (striker.pick(OF_PRIMARIES), striker.pick(&primaries)),
            false => (striker.pick(OF_ANY_NODE), run.any_node()),
        };
        if run.sim.status(run.machine(node)) == Status::Running {
            strike(&run, &striker, kind, node).await;
        }
        pass(1 + striker.below(1000)).await;
    }
}

async fn strike(run: &ClusterRun, striker: &Striker, kind: Kind, node: Number) {
    let [group, peers] = run.sides(&[node, striker.pick(&[node, run.any_node()])]);
    let victims = if kind == Kind::Partition { group } else { vec![run.machine(node)] };
    let lasting = run.timeout() * (1 + striker.below(25) as u32) / 10;
    run.sim.count(&format!("fault {}", kind.name()));
    striker.strike(kind, &Target { victims, peers }, lasting, &|_| run.revive(node)).await;
}
