//! Random faults that overlap. A failover may lose what its replica lacks. Nothing else may be lost.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use seawall_runtime::Runtime;
use seawall_scenario::Harm;

use super::run::ClusterRun;
use crate::cluster::Failovers;
use crate::faults::actions::Action;
use crate::faults::strike::Kind;
use crate::faults::{Fault, FaultInjector};
use crate::runtime::SimRuntime;

const FAULTS_LAST: Duration = Duration::from_secs(20);
/// These lead to failovers.
const OUTAGES: [Fault; 5] = [Fault::Partition, Fault::Cut, Fault::Pause, Fault::Crash, Fault::PowerLoss];
const HANDOVER: Action = Action::Command("CLUSTER FAILOVER", &["CLUSTER", "FAILOVER"]);
const OWN: [Action; 6] = [
    Action::Command("MEET of a member", &["CLUSTER", "MEET", "10.0.0.1", "6379"]),
    Action::Command("MEET of no node", &["CLUSTER", "MEET", "10.0.0.1", "6000"]),
    HANDOVER,
    Action::Command("SAVECONFIG", &["CLUSTER", "SAVECONFIG"]),
    Action::World(Kind::TornSave("nodes.conf")),
    Action::World(Kind::Disk(Harm::FullDisk)),
];

pub(super) async fn inject(run: &ClusterRun) -> Result<(), String> {
    SimRuntime::spawn(Failovers::new(&run.shared).with_synced_primaries().watch());
    let (stop, faults) = (Rc::new(Cell::new(false)), Fault::ALL_BUT_FAILOVER);
    // Clients reach both sides of a partition.
    let injector = |number| FaultInjector { others: Vec::new(), ..run.injector(number, faults, &stop) };
    let any = faults.iter().copied().map(Action::Fault).chain(OWN).collect();
    let leading = [OUTAGES.map(Action::Fault).to_vec(), any, vec![HANDOVER]];
    for (injector, leading) in (0..run.pick(&[2, 3])).map(injector).zip(leading) {
        run.inject(async move { injector.run_episodes(&leading, &OWN).await });
    }
    run.inject(injector(3).provoke());
    run.inject(strike_primaries(run.clone(), injector(4)));
    if run.has_atomic_moves() {
        let nodes = run.nodes.clone();
        run.inject(async move { _ = nodes.keep_migrating(FAULTS_LAST).await });
    }
    run.pass_with_writes(FAULTS_LAST, 0).await?;
    stop.set(true);
    run.finish_faults(Duration::ZERO).await?;
    run.repair_a_part_first().await?;
    run.restore().await
}

/// Injectors prefer the node that the run names as its primary. That is each of the cluster's in turn.
async fn strike_primaries(run: ClusterRun, injector: FaultInjector) {
    while !injector.stop.get() {
        let primaries = run.nodes.primaries();
        run.shared
            .primary
            .set(primaries.get(run.below(primaries.len() as u64) as usize).copied().unwrap_or(0));
        injector.strike_primary(&OUTAGES).await;
        SimRuntime::sleep(Duration::from_millis(1 + run.below(4000))).await;
    }
}
