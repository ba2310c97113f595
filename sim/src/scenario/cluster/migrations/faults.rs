//! Faults at the steps of a job. A job takes milliseconds, so a fault at a random time would hardly meet one.

use std::time::Duration;

use seawall_runtime::Runtime;
use seawall_scenario::Harm;

use super::Move;
use crate::cluster::pass;
use crate::deployment::Number;
use crate::faults::strike::{Kind, Severity, Striker, Target};
use crate::runtime::SimRuntime;

/// The names of the server's points at the steps of a job begin with this.
pub(super) const STEP: &str = "migration:";
/// About the number of those that a job without faults meets.
const STEPS: u64 = 14;

#[derive(Clone, Copy, Debug)]
enum Fault {
    /// It strikes one node, and its links to all others.
    Node(Kind),
    /// It strikes the links between the two primaries.
    Between(Kind),
    /// All nodes of one side lose their power.
    Blackout,
    /// A replica takes over by CLUSTER FAILOVER.
    Handover,
    Command(&'static str),
    /// The node restarts from a base that it has written in the middle of the job.
    Rewrite,
}

const FAULTS: [Fault; 21] = [
    Fault::Node(Kind::HeldOperation),
    Fault::Node(Kind::HeldConnection),
    Fault::Node(Kind::Repeat),
    Fault::Node(Kind::End(Harm::Kill)),
    Fault::Node(Kind::End(Harm::Kill)),
    Fault::Node(Kind::End(Harm::PowerLoss)),
    Fault::Node(Kind::End(Harm::PowerLoss)),
    Fault::Node(Kind::Pause),
    Fault::Node(Kind::Pause),
    Fault::Node(Kind::Partition),
    Fault::Node(Kind::Partition),
    Fault::Node(Kind::TornSave("nodes.conf")),
    Fault::Node(Kind::Disk(Harm::SlowDisk)),
    Fault::Between(Kind::Links(None)),
    Fault::Between(Kind::Links(Some(Harm::Slow))),
    Fault::Between(Kind::Reset),
    Fault::Blackout,
    Fault::Handover,
    Fault::Command("CLUSTER BUMPEPOCH"),
    Fault::Command("CLUSTER CANCELSLOTMIGRATIONS"),
    Fault::Rewrite,
];

/// One fault at a step, and often a second one at a later step, which may be one of the recovery.
pub(super) async fn strike_steps(moving: &Move<'_>) {
    let sides = [moving.from, moving.to].map(|node| moving.side(node));
    if reach_step(moving, STEPS).await {
        let second = async {
            if moving.run.below(2) == 0 && reach_step(moving, STEPS / 3).await {
                moving.run.sim.count("migration struck twice");
                strike(moving, &sides).await;
            }
        };
        tokio::join!(strike(moving, &sides), second);
    }
}

/// In some moves a replica is cut off from its primary, or from all nodes.
pub(super) async fn lag(moving: &Move<'_>) {
    let run = moving.run;
    let side = moving.side(run.pick(&[moving.from, moving.to]));
    if side.len() > 1 && run.below(3) == 0 && (run.below(2) == 0 || reach_step(moving, STEPS / 2).await) {
        run.sim.count("migration with a lagging replica");
        let [victims, all] = run.sides(&[run.pick(&side[1..])]);
        let peers = if run.below(3) == 0 { all } else { vec![run.machine(side[0])] };
        apply(moving, Kind::Partition, Target { victims, peers }).await;
    }
}

/// Waits for one of the next steps. False if the job has none left.
pub(super) async fn reach_step(Move { run, .. }: &Move<'_>, among: u64) -> bool {
    let mut skipped = 0..run.below(among);
    let step = run.sim.next_event(move |met| met.name.starts_with(STEP) && skipped.next().is_none());
    let met = SimRuntime::timeout(3 * run.timeout(), step).await;
    met.inspect(|met| tracing::info!("the next fault is aimed at \"{}\"", met.name)).is_ok()
}

async fn strike(moving: &Move<'_>, sides: &[Vec<Number>; 2]) {
    let (run, fault) = (moving.run, moving.run.pick(&FAULTS));
    let [side, other] = run.pick(&[[&sides[0], &sides[1]], [&sides[1], &sides[0]]]);
    let primary_of =
        |side: &[Number]| side.iter().rev().find_map(|node| run.nodes.head_of(*node).ok()).unwrap_or(side[0]);
    let victim = if run.below(5) == 0 { run.pick(side) } else { primary_of(side) };
    let [victims, peers] = run.sides(&[victim]);
    if let longest @ 1.. = run.pick(&[0, 0, 5, 50]) {
        pass(run.below(longest)).await;
    }
    tracing::info!("{fault:?} at server-{victim}");
    match fault {
        Fault::Node(kind) => apply(moving, kind, Target { victims, peers }).await,
        Fault::Between(kind) => {
            apply(moving, kind, Target { victims, peers: vec![run.machine(primary_of(other))] }).await
        }
        Fault::Blackout => {
            let [victims, peers] = run.sides(side);
            apply(moving, Kind::End(Harm::PowerLoss), Target { victims, peers }).await
        }
        Fault::Handover => {
            send(moving, moving.side(victim).pop().unwrap_or(victim), "CLUSTER FAILOVER").await
        }
        // At a primary that was replaced, a new epoch would overrule the cluster.
        Fault::Command(_) if !run.sim.is_network_sound() || run.nodes.check_order().is_err() => {}
        Fault::Command(command) => send(moving, victim, command).await,
        Fault::Rewrite => {
            send(moving, victim, "BGREWRITEAOF").await;
            pass(run.below(200)).await;
            apply(moving, Kind::End(Harm::Kill), Target { victims, peers }).await
        }
    }
}

async fn send(Move { run, .. }: &Move<'_>, node: Number, command: &str) {
    if run.nodes.call(node, command).await.is_ok() {
        run.sim.count(&format!("migration struck by {command}"));
    }
}

/// A fault goes unnoticed, or ends a pause, or leads to a failover, or outlasts all timeouts.
async fn apply(Move { run, .. }: &Move<'_>, kind: Kind, target: Target) {
    let (least, most) = run.pick(&[(1, 300), (300, 2500), (3000, 6000), (3000, 6000), (12_000, 16_000)]);
    let lasting = Duration::from_millis(least + run.below(most - least));
    let striker = Striker::new(&run.sim, run.sim.random("striker", run.below(u64::MAX)), Severity::USUAL);
    let restart = |machine| {
        run.nodes.all().filter(|node| run.machine(*node) == machine).for_each(|node| run.revive(node))
    };
    run.sim.count(&format!("migration struck by {}", kind.name()));
    striker.strike(kind, &target, lasting, &restart).await;
}
