//! One primary with two to four replicas, clients that write and read, and an operator that promotes
//! replicas. The network, the nodes, their clocks and their disks fail.
//!
//! The invariants of [`crate::invariant`] are checked all the time. The loss meter judges the promises P4 to
//! P7, P10 and P12 of docs/promises.md by what the clients were told.

mod clients;
mod modes;
pub(super) mod wild;

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use seawall_runtime::Runtime;

use super::metered::{Seen, judge};
use super::{Scenario, harness};
use crate::bugs::Bug;
use crate::deployment::{Deployment, Number};
use crate::faults::{FaultInjector, Persistence};
use crate::random::Random;
use crate::run::Run;
use crate::runtime::SimRuntime;
use crate::simulation::Simulation;
use crate::topology::Replicated;
use crate::workload::reading::read_node;
use crate::workload::replicated::{Shared, lay_ballast};
use modes::Mode;

macro_rules! scenarios {
    ($($(#[$doc:meta])* $name:ident: $about:literal;)*) => {
        $($(#[$doc])* pub(super) const $name: Scenario = Scenario {
            name: modes::$name.name,
            about: $about,
            run: |settings| harness::run(modes::$name.name, settings, |sim, bug| simulate(sim, bug, &modes::$name), judge),
        };)*
    };
}

scenarios! {
    /// One primary all the time, and replicas that come and go.
    PLAIN:
        "One primary that stays, and two to four replicas that are cut off, reset, paused and killed. \
        Clients use WAIT. No acknowledged write is lost.";
    /// Failovers by any rule.
    ASYNC:
        "Failovers to the replica with the highest offset, to a random one, or to the first that answers. \
        Nothing is on disk. What must survive does, and the loss is measured.";
    /// Failovers to the furthest replica, with clients that use WAIT.
    WAIT:
        "Failovers to the replica with the highest offset, and clients that use WAIT. What WAIT guarantees \
        survives.";
    /// The AOF on all nodes, with power losses, and clients that use WAITAOF.
    PERSISTENT:
        "The AOF on all nodes, clients that use WAITAOF, power losses and failovers. What WAITAOF \
        guarantees survives.";
    /// Nodes that come back with an older snapshot.
    DUMPS:
        "Nodes that restart with an older RDB file, and partial resyncs after restarts. What WAIT \
        guarantees survives.";
    /// The command FAILOVER.
    FAILOVER:
        "FAILOVER in all its forms, at any moment, with faults while it runs. No acknowledged write is \
        lost by one without FORCE.";
    /// Orderly stops by SIGTERM and SHUTDOWN.
    STOP:
        "SIGTERM and SHUTDOWN in all their forms, of any node, then a restart or a promotion. No \
        acknowledged write is lost. A stop within shutdown-timeout leaves no replica behind.";
    /// Replicas of replicas.
    CHAIN:
        "Replicas of replicas, and failovers among them. They know their primaries by host name, and some \
        lookups fail. What must survive does, and the loss is measured.";
    /// A bound on lost writes by `min-replicas-to-write` (promise P5 in docs/promises.md).
    BOUNDED:
        "Failovers with a min-replicas-to-write that counts all replicas. The age of lost writes is \
        bounded.";
}

/// How long the phase with faults takes.
const FAULTS_LAST: Duration = Duration::from_secs(25);
/// The shortest fault that is aimed at the primary, and the longest pause between two.
const STRIKE_LASTS_MIN: Duration = Duration::from_secs(3);
const STRIKE_PAUSE_MAX_MS: u64 = 2500;
/// How much slower clients are between faults. The seed chooses one.
const SLOWDOWNS: [u32; 8] = [2, 8, 8, 16, 16, 16, 16, 16];
/// A run in which fewer atomic batches were answered proves nothing.
const ANSWERED_MIN: usize = 40;
/// The limit of [`ANSWERED_MIN`] for runs in which writes are refused unless all replicas keep up.
const ANSWERED_MIN_BOUNDED: usize = 10;

/// Runs the scenario. Returns `Err` if an invariant is broken, or if the nodes do not converge.
async fn simulate(sim: Simulation, bug: Option<Bug>, mode: &'static Mode) -> (Result<(), String>, Seen) {
    let run = start(&sim, bug, mode);
    let outcome = match lay_ballast(&run.shared).await {
        Ok(()) => run.play(async |run| fail(run, mode).await).await,
        Err(e) => Err(format!("the first writes fail: {e}")),
    };
    let answered_min = if mode.window_max.is_some() { ANSWERED_MIN_BOUNDED } else { ANSWERED_MIN };
    let missed = (!mode.has_met(&sim)).then_some("nothing happened that this is there for");
    (outcome, Seen { window_max: mode.window_max, missed, ..Seen::of(&run.shared, answered_min) })
}

fn start(sim: &Simulation, bug: Option<Bug>, mode: &'static Mode) -> Run<Replicated> {
    let mut random = sim.random("replication", 0);
    let (nodes, persistence) = nodes(mode, sim, &mut random);
    let deployment = Deployment::start(sim, bug, &nodes);
    if mode.has_names {
        deployment.follow_by_name();
        sim.change_lookups(|lookups| lookups.failure = 0.1);
    }
    let run = Run::new(Rc::new(Replicated::new(&deployment)), persistence);
    run.shared.slow_clients_down(random.pick(&SLOWDOWNS));
    clients::add_all(&run, mode, &mut random);
    run
}

/// Each node's configuration, and the node that it follows.
fn nodes(mode: &Mode, sim: &Simulation, random: &mut Random) -> (Vec<(String, Option<Number>)>, Persistence) {
    // An uncompressed snapshot takes several segments. Idempotent IDs are kept for longer than the clocks
    // ever jump.
    let mut config = format!(
        "save \"\"\nrdbcompression no\nrepl-ping-replica-period 1\nstream-idmp-duration 3600\nstream-idmp-maxsize 10000\n{}\n",
        mode.config
    );
    for among in mode.variants {
        let chosen = among[random.below(among.len() as u64) as usize];
        sim.count(&format!("with {chosen}"));
        config.push_str(&format!("{chosen}\n"));
    }
    let mut persistence = mode.persistence;
    if persistence != Persistence::None {
        let always = random.below(2) == 0;
        config.push_str(if always { "appendfsync always\n" } else { "appendfsync everysec\n" });
        persistence = if always { Persistence::Always } else { Persistence::Synced };
    }
    let (least, most) = mode.replicas;
    let replicas = least + random.below((most - least) as u64 + 1) as usize;
    let replica = format!("{config}{}\n", mode.replica_config);
    let upstream = |node: Number| match mode.shape {
        crate::failover::Shape::Star => 0,
        crate::failover::Shape::Chain => node - 1,
    };
    let all = (0..=replicas).map(|node| match node {
        0 => (config.clone(), None),
        node => (replica.clone(), Some(upstream(node))),
    });
    (all.collect(), persistence)
}

/// Injects faults. Then a part of the nodes has to recover while the others still fail.
async fn fail(run: &Run<Replicated>, mode: &'static Mode) -> Result<(), String> {
    SimRuntime::spawn(record_primaries(run.shared.clone()));
    let stop = Rc::new(Cell::new(false));
    for (number, faults) in (0..).zip(mode.injectors) {
        let spared = if mode.spares_primary && number > 0 { vec![0] } else { Vec::new() };
        let injector =
            |number| FaultInjector { spared: spared.clone(), ..run.injector(number, faults, &stop) };
        run.inject(injector(number).run());
        run.inject(injector(60 + number).provoke());
    }
    if !mode.strikes.is_empty() {
        run.inject(strike(run.clone(), mode));
    }
    run.pass_with_writes(FAULTS_LAST, ANSWERED_MIN_BOUNDED).await?;
    // By chance, no strike may have lasted long enough for a failover.
    if !mode.strikes.is_empty() && !mode.has_met(&run.sim) && !crate::variation::has_ended() {
        run.inject(strike(run.clone(), mode));
        run.pass(FAULTS_LAST).await?;
    }
    stop.set(true);
    run.finish_faults(Duration::ZERO).await?;
    // The operator may be in the middle of a failover.
    run.heal();
    run.pass(Duration::from_secs(3)).await?;
    run.repair_a_part_first().await
}

/// Records the primary's data after each promotion and restart. With them the loss meter can tell which of these
/// events has lost a write.
async fn record_primaries(shared: Shared) {
    let mut events = 0;
    while !shared.stop.get() {
        let (primary, count) = (shared.primary.get(), shared.ledger.borrow().event_count());
        let look = shared.deployment.look(primary);
        if count != events
            && look.is_some_and(|look| look.upstream.is_none() && look.is_settled && !look.is_in_script)
        {
            events = count;
            let reading = shared.deployment.inspect(primary, read_node).unwrap_or_default();
            shared.ledger.borrow_mut().glance(shared.now(), reading);
        }
        SimRuntime::sleep(Duration::from_millis(50)).await;
    }
}

/// Injects one fault after the other into the primary, until the phase with faults is over.
async fn strike(run: Run<Replicated>, mode: &'static Mode) {
    let (injector, until) =
        (run.injector(40, &[], &Rc::default()), run.now() + FAULTS_LAST - STRIKE_LASTS_MIN);
    while run.now() < until && !crate::variation::has_ended() {
        SimRuntime::sleep(Duration::from_millis(run.below(STRIKE_PAUSE_MAX_MS))).await;
        run.shared.hurry_before_fault().await;
        injector.strike_primary(mode.strikes).await;
    }
}
