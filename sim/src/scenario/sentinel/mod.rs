//! One primary with replicas, watched by sentinels on machines of their own. Clients find the primary through
//! the sentinels. The network, servers and sentinels, their clocks and disks fail.
//!
//! The loss meter judges the promises of docs/promises.md by what the clients were told.

mod changes;
mod circumstance;
pub(super) mod groups;
mod incidents;
pub(super) mod limits;

use std::cell::Cell;
use std::ops::Deref;
use std::rc::Rc;
use std::time::Duration;

use seawall_checker::loss::Kept;
use seawall_runtime::Runtime;
use seawall_scenario::Harm;

use super::metered::{Seen, judge};
use super::{Scenario, harness};
use crate::bugs::Bug;
use crate::deployment::Deployment;
use crate::faults::{Fault, FaultInjector, Persistence, SentinelInjector, apply};
use crate::random::Random;
use crate::run::Run;
use crate::runtime::SimRuntime;
use crate::sentinels::{Finder, Options, Sentinels, stranger};
use crate::simulation::Simulation;
use crate::topology::Sentinel;
use crate::workload::replicated::{Asks, Reader, Shared, Writer, lay_ballast};
use crate::workload::wild;
use circumstance::Circumstance;

/// A run of servers with sentinels, with the steps that only these scenarios have. Cheap to clone.
#[derive(Clone)]
struct SentinelRun(Run<Sentinel>);

impl Deref for SentinelRun {
    type Target = Run<Sentinel>;

    fn deref(&self) -> &Run<Sentinel> {
        &self.0
    }
}

/// Failovers by sentinels.
pub(super) const FAILOVER: Scenario = Scenario {
    name: "sentinel-failover",
    about: "Three or four servers with an AOF, and three or five sentinels. All meet kills, power loss, \
        pauses, partitions, clock steps and slow disks. The invariants of sentinels hold, and no write \
        is lost that had to survive.",
    run: |settings| harness::run("sentinel-failover", settings, simulate, judge),
};

/// Faults at the steps of failovers.
pub(super) const INCIDENTS: Scenario = Scenario {
    name: "sentinel-incidents",
    about: "Failovers in a calm deployment, with one or two faults at each new step of a server or sentinel. The \
        checks are those of sentinel-failover.",
    run: |settings| harness::run("sentinel-incidents", settings, simulate_incidents, judge),
};

/// Changes around the sentinels.
pub(super) const CHANGES: Scenario = Scenario {
    name: "sentinel-changes",
    about: "One change, and a failure of the primary: late hello messages, RESET, names that vanish, slow \
        lookups, copied or new files, a primary that restarts without its data. The checks are those \
        of sentinel-failover. Without a failure nothing happens.",
    run: |settings| harness::run("sentinel-changes", settings, simulate_changes, judge),
};

/// What each writer asks for after its writes.
const ASKS: [Asks; 3] = [Asks::Nothing, Asks::Wait(1), Asks::Wait(2)];
/// How long the phase with faults takes.
const FAULTS_LAST: Duration = Duration::from_secs(40);
/// The number of faults that are aimed at the primary: with other faults around them, and without.
const STRIKES: u64 = 6;
const CALM_STRIKES: u64 = 2;
/// How much slower clients are between faults.
const SLOWDOWN: u32 = 6;
const STRIKE_WITH: &[Fault] = &[Fault::Crash, Fault::PowerLoss, Fault::Pause, Fault::Partition];
/// The longest pause of a client between its requests.
const THINK_MAX: Duration = Duration::from_millis(400);
const WILD_PAUSE_MAX: Duration = Duration::from_secs(2);
/// A run in which fewer atomic batches were answered proves nothing.
const ANSWERED_MIN: usize = 50;

async fn simulate(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, Seen) {
    simulate_with(sim, bug, circumstance::ALL, async |run, circumstance| run.fail(circumstance).await).await
}

async fn simulate_incidents(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, Seen) {
    simulate_with(sim, bug, &[Circumstance::None], async |run, _| run.incidents().await).await
}

async fn simulate_changes(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, Seen) {
    let circumstances = [Circumstance::None, Circumstance::None, Circumstance::None, Circumstance::Names];
    let change = async |run: &SentinelRun, circumstance| run.change(circumstance).await;
    let (outcome, seen) = simulate_with(sim, bug, &circumstances, change).await;
    // Some changes must not lead to a failover.
    (outcome, Seen { missed: None, ..seen })
}

/// Plays a run in one of these circumstances.
async fn simulate_with(
    sim: Simulation,
    bug: Option<Bug>,
    circumstances: &[Circumstance],
    faults: impl AsyncFnOnce(&SentinelRun, Circumstance) -> Result<(), String>,
) -> (Result<(), String>, Seen) {
    let mut random = sim.random("sentinel", 0);
    let circumstance = random.pick(circumstances);
    sim.count(&format!("circumstance {circumstance:?}").to_lowercase());
    let run = start(&sim, bug, circumstance, &mut random);
    run.add_clients();
    let outcome = match lay_ballast(&run.shared).await {
        Ok(()) => run.play(async |_| faults(&run, circumstance).await).await,
        Err(e) => Err(format!("the first writes fail: {e}")),
    };
    let has_met = ["sentinel failover", "replicas emptied", "incidents"]
        .map(|name| sim.counted_by_name(name))
        != [0; 3];
    let missed = (!has_met).then_some("there was no failover");
    (outcome, Seen { missed, ..Seen::of(&run.shared, ANSWERED_MIN) })
}

fn start(sim: &Simulation, bug: Option<Bug>, circumstance: Circumstance, random: &mut Random) -> SentinelRun {
    let (nodes, persistence) = servers(circumstance, random);
    let deployment = Deployment::start_with_files(sim, bug, &nodes);
    let count = random.pick(&[3, 3, 5]);
    let options = options(circumstance, count, random);
    let sentinels = Sentinels::start(sim, bug, count, &options);
    if circumstance == Circumstance::Stranger {
        stranger::start(sim, deployment.len());
    }
    let topology = Sentinel::new(&deployment, sentinels, Duration::from_millis(options.down_after_ms));
    let mut run = Run::new(Rc::new(topology), persistence);
    run.shared.think_max = THINK_MAX;
    SentinelRun(run)
}

/// The configuration of each server, and the one that it follows. They keep their data on disk, so a primary
/// that restarts quickly is as good as before.
fn servers(circumstance: Circumstance, random: &mut Random) -> (Vec<(String, Option<usize>)>, Persistence) {
    let is_always = random.below(2) == 0;
    let sync = if is_always { "always" } else { "everysec" };
    let config = format!(
        "save \"\"\nappendonly yes\nappendfsync {sync}\nrepl-ping-replica-period 1\nrepl-timeout 4\nrepl-diskless-sync-delay 0\n{}",
        circumstance.config()
    );
    let count = 3 + random.below(2) as usize;
    let nodes = (0..count).map(|node| (config.clone(), (node > 0).then_some(0)));
    (nodes.collect(), if is_always { Persistence::Always } else { Persistence::Synced })
}

fn options(circumstance: Circumstance, sentinels: usize, random: &mut Random) -> Options {
    Options {
        quorum: sentinels / 2 + random.below(2) as usize,
        down_after_ms: 1000 + random.below(1000),
        failover_timeout_ms: 5000 + random.below(10_000),
        parallel_syncs: 1 + random.below(2) as u32,
        has_names: circumstance == Circumstance::Names,
    }
}

/// Strikes the primary several times, while other faults occur.
async fn strike(striker: FaultInjector, circumstance: Circumstance) {
    for _ in (0..STRIKES).take_while(|_| !crate::variation::has_ended()) {
        let wait = striker.random.borrow_mut().below(3000);
        SimRuntime::sleep(Duration::from_millis(500 + wait)).await;
        striker.shared.hurry_before_fault().await;
        if circumstance == Circumstance::EmptyReplicas {
            SimRuntime::spawn(empty_replicas(striker.shared.clone()));
        }
        striker.strike_primary(STRIKE_WITH).await;
    }
}

/// Ends or pauses the primary several times, for long enough to see how soon there is another one.
async fn strike_calmly(striker: FaultInjector) {
    let (shared, sim) = (&striker.shared, striker.shared.deployment.sim().clone());
    for _ in 0..CALM_STRIKES {
        let wait = striker.random.borrow_mut().below(5000);
        let kind = striker.random.borrow_mut().below(3);
        SimRuntime::sleep(Duration::from_millis(12_000 + wait)).await;
        shared.hurry_before_fault().await;
        let (primary, lasting) = (shared.primary.get(), Duration::from_secs(14));
        let id = shared.deployment.id(primary);
        if kind == 0 {
            apply::pause(&sim, &[id], lasting).await;
            continue;
        }
        apply::end_process(&sim, id, if kind == 1 { Harm::Kill } else { Harm::PowerLoss });
        SimRuntime::sleep(lasting).await;
        striker.come_back(primary, true);
    }
}

/// Restarts all replicas without their data, soon after the primary has failed.
async fn empty_replicas(shared: Shared) {
    let (deployment, primary) = (&shared.deployment, shared.primary.get());
    SimRuntime::sleep(Duration::from_millis(300)).await;
    if deployment.is_up(primary) {
        return;
    }
    deployment.sim().count("replicas emptied");
    for node in (0..deployment.len()).filter(|node| *node != primary) {
        apply::end_process(deployment.sim(), deployment.id(node), Harm::Wipe);
        shared.restart(node, Kept::Nothing);
    }
}

impl SentinelRun {
    fn add_clients(&self) {
        for (number, asks) in (0..).zip(ASKS) {
            let (run, answers) = (self.clone(), self.expect_answers());
            self.add_client(&format!("writer {number}"), None, move || {
                let (shared, random, rounds) =
                    (run.shared.clone(), run.sim.random("writer", number), answers.clone());
                Writer { shared, random, asks, db: 0, only_scripts: false, rounds }
                    .work_with(Finder::new(&run.topology.sentinels))
            });
        }
        self.add_wild_client(wild::Options::pausing(WILD_PAUSE_MAX));
        let run = self.clone();
        self.add_client("reader", None, move || {
            Reader { shared: run.shared.clone(), random: run.sim.random("reader", 0) }.work()
        });
    }

    /// Injects faults, and waits until all have ended. At least two strike the primary, for long enough to be noticed.
    async fn fail(&self, circumstance: Circumstance) -> Result<(), String> {
        self.shared.slow_clients_down(SLOWDOWN);
        let stop = Rc::new(Cell::new(false));
        let injector = |number, faults| FaultInjector {
            pause_max: Duration::from_secs(3),
            ..self.injector(number, faults, &stop)
        };
        if circumstance == Circumstance::StaleReplicas {
            self.fail_beside_stale_replicas(&injector(3, &[])).await?;
        }
        if circumstance.is_calm() {
            self.inject(strike_calmly(injector(1, &[])));
        } else {
            self.inject(strike(injector(1, &[]), circumstance));
            self.inject(injector(0, Fault::ALL_BUT_FAILOVER).run());
            self.inject(injector(2, Fault::ALL_BUT_FAILOVER).provoke());
            self.inject(self.sentinel_injector().run(self.now() + FAULTS_LAST));
        }
        self.pass_with_writes(FAULTS_LAST, 0).await?;
        stop.set(true);
        self.finish_faults(Duration::ZERO).await?;
        self.repair_a_part_first().await
    }

    /// The replicas that have kept up are down when the primary fails, and return at any time.
    async fn fail_beside_stale_replicas(&self, injector: &FaultInjector) -> Result<(), String> {
        let (stale, current): (Vec<_>, Vec<_>) =
            (1..self.deployment.len()).partition(|it| *it == 1 || self.below(2) == 0);
        self.sim.partition(&[self.machine(0)], &Vec::from_iter(stale.iter().map(|it| self.machine(*it))));
        self.pass(Duration::from_secs(self.pick(&[6, 32, 32]))).await?;
        current.iter().chain([&0]).for_each(|node| self.sim.crash(self.machine(*node)));
        for node in current.into_iter().chain([0]) {
            self.pass(Duration::from_secs(1 + self.below(16))).await?;
            injector.come_back(node, node == 0);
        }
        self.heal();
        Ok(())
    }

    fn sentinel_injector(&self) -> SentinelInjector {
        SentinelInjector {
            shared: self.shared.clone(),
            machines: self.topology.sentinels.ids(),
            random: self.sim.random("sentinel faults", 0),
            pause_max: Duration::from_secs(4),
        }
    }
}
