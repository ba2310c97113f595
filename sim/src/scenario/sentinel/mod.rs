//! One primary with replicas, watched by sentinels on machines of their own. Clients find the primary through
//! the sentinels. The network, servers and sentinels, their clocks and disks fail.
//!
//! A run has these phases:
//!
//! 1. All replicas follow the primary, and the sentinels discover them and each other.
//! 2. Faults occur. At least two strike the primary, for long enough to be noticed.
//! 3. Everything works again. Within a time limit all sentinels have to name one primary, which all others
//!    follow, and every client has to be served.
//!
//! The loss meter judges the promises of docs/promises.md by what the clients were told.

mod changes;
mod circumstance;
mod conditions;
pub(super) mod groups;
mod incidents;

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use seawall::runtime::Runtime;
use seawall_checker::History;
use seawall_checker::loss::{self, Kept, Ledger};
use seawall_scenario::Harm;

use super::harness::{self, Judged};
use super::{Judgement, Scenario};
use crate::NodeId;
use crate::bugs::Bug;
use crate::deployment::Deployment;
use crate::faults::{Fault, FaultInjector, Persistence, SentinelInjector, apply};
use crate::invariant::Onlooker;
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::sentinels::{Finder, Options, Sentinels, Watcher, stranger};
use crate::simulation::Simulation;
use crate::workload::replicated::{Asks, Reader, Shared, Writer};
use circumstance::Circumstance;

/// Failovers by sentinels.
pub(super) const FAILOVER: Scenario = Scenario {
    name: "sentinel-failover",
    about: "Three or four servers with an AOF, and three or five sentinels. All meet kills, power loss, \
        pauses, partitions, clock steps and slow disks. The invariants of sentinels hold, and no write \
        is lost that had to survive.",
    run: |settings| harness::run("sentinel-failover", settings, simulate, judge),
};

/// Incidents that are known from Redis's and Valkey's sentinels.
pub(super) const INCIDENTS: Scenario = Scenario {
    name: "sentinel-incidents",
    about: "Incidents that are known from the sentinels of Redis and Valkey, such as a leader that dies \
        after its election. The checks are those of sentinel-failover.",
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
/// The number of faults that are aimed at the primary.
const STRIKES: u64 = 3;
const STRIKE_WITH: &[Fault] = &[Fault::Crash, Fault::PowerLoss, Fault::Pause, Fault::Partition];
/// The longest pause of a client between its requests.
const THINK_MAX: Duration = Duration::from_millis(400);
/// A run in which fewer atomic batches were answered proves nothing.
const ANSWERED_MIN: usize = 100;

/// What is left of a run to be judged.
#[derive(Default)]
struct Seen {
    ledger: Ledger,
    failovers: u64,
    /// Whether there was a failover, or a reason to do none.
    has_met: bool,
}

fn judge(seen: Seen) -> Judged {
    let report = loss::measure(&seen.ledger, &loss::Settings::default());
    let total = report.total();
    let judgement = match report.broken.first() {
        Some(broken) => Judgement::Failed(format!("{broken}\n{} broken in all", report.broken.len())),
        None if total.acknowledged < ANSWERED_MIN => {
            Judgement::Inconclusive(format!("only {} batches were answered", total.acknowledged))
        }
        None if !seen.has_met => Judgement::Inconclusive("there was no failover".into()),
        None => Judgement::Passed,
    };
    let summary = format!(
        "{} failovers; {} batches acknowledged, {} lost ({:.2} %)",
        seen.failovers,
        total.acknowledged,
        total.lost,
        total.lost_percent()
    );
    Judged { judgement, summary, history: History::new(), loss: Some(report) }
}

/// The state of a run.
struct Run {
    sim: Simulation,
    circumstance: Circumstance,
    deployment: Deployment,
    sentinels: Sentinels,
    shared: Shared,
    clients: Vec<NodeId>,
    rounds: Vec<Rc<Cell<u64>>>,
    persistence: Persistence,
}

async fn simulate(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, Seen) {
    simulate_with(sim, bug, circumstance::ALL, async |run| run.fail().await).await
}

async fn simulate_incidents(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, Seen) {
    simulate_with(sim, bug, &[Circumstance::None], async |run| run.incidents().await).await
}

async fn simulate_changes(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, Seen) {
    let circumstances = [Circumstance::None, Circumstance::None, Circumstance::None, Circumstance::Names];
    let (outcome, seen) = simulate_with(sim, bug, &circumstances, async |run| run.change().await).await;
    // Some changes must not lead to a failover.
    (outcome, Seen { has_met: true, ..seen })
}

/// Runs all phases, in one of these circumstances. `trouble` is the phase with faults.
async fn simulate_with(
    sim: Simulation,
    bug: Option<Bug>,
    circumstances: &[Circumstance],
    trouble: impl AsyncFn(&Run) -> Result<(), String>,
) -> (Result<(), String>, Seen) {
    let mut random = sim.random("sentinel", 0);
    let circumstance = circumstances[random.below(circumstances.len() as u64) as usize];
    sim.count(&format!("circumstance {circumstance:?}").to_lowercase());
    let (nodes, persistence) = servers(circumstance, &mut random);
    let deployment = Deployment::start_with_files(&sim, bug, &nodes);
    let count = [3, 3, 5][random.below(3) as usize];
    let options = options(circumstance, count, &mut random);
    let sentinels = Sentinels::start(&sim, bug, count, &options);
    if circumstance == Circumstance::Stranger {
        stranger::start(&sim, deployment.len());
    }
    let onlooker = Onlooker::new(&deployment);
    let mut shared = Shared::new(&deployment, &onlooker);
    shared.think_max = THINK_MAX;
    SimRuntime::spawn(onlooker.watch());
    let down_after = Duration::from_millis(options.down_after_ms);
    SimRuntime::spawn(Watcher::new(&shared, &sentinels, down_after).watch());
    let (clients, rounds) = Default::default();
    let mut run = Run { sim, circumstance, deployment, sentinels, shared, clients, rounds, persistence };
    run.add_clients();
    let outcome = run.phases(trouble).await;
    run.shared.stop.set(true);
    let outcome = outcome.map_err(|why| format!("{}\n{}", why.trim_end(), run.sentinels.describe_all()));
    let ledger = run.shared.ledger.borrow().clone();
    let failovers = run.sim.counted_by_name("sentinel failover");
    let has_met = ["sentinel failover", "replicas emptied", "incidents"]
        .into_iter()
        .any(|name| run.sim.counted_by_name(name) > 0);
    (outcome, Seen { ledger, failovers, has_met })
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
    for _ in 0..STRIKES {
        let wait = striker.random.borrow_mut().below(8000);
        SimRuntime::sleep(Duration::from_millis(2000 + wait)).await;
        if circumstance == Circumstance::EmptyReplicas {
            SimRuntime::spawn(empty_replicas(striker.shared.clone()));
        }
        striker.strike_primary(STRIKE_WITH).await;
    }
}

/// Ends or pauses the primary several times, for long enough to see how soon there is another one.
async fn strike_calmly(striker: FaultInjector) {
    let (shared, sim) = (&striker.shared, striker.shared.deployment.sim().clone());
    for _ in 0..STRIKES {
        let wait = striker.random.borrow_mut().below(5000);
        let kind = striker.random.borrow_mut().below(3);
        SimRuntime::sleep(Duration::from_millis(12_000 + wait)).await;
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

impl Run {
    fn add_clients(&mut self) {
        for (number, asks) in (0..).zip(ASKS) {
            let done = Rc::new(Cell::new(0));
            self.rounds.push(done.clone());
            let (world, shared, finder) =
                (self.sim.clone(), self.shared.clone(), Finder::new(&self.sentinels));
            let writer = self.sim.add_node(&format!("writer {number}"), [10, 0, 1, number + 1], move || {
                let random = world.random("writer", number.into());
                let (shared, rounds) = (shared.clone(), done.clone());
                Writer { shared, random, asks, db: 0, only_scripts: false, rounds }.work_with(finder.clone())
            });
            self.clients.push(writer);
        }
        let (world, shared) = (self.sim.clone(), self.shared.clone());
        let reader = self.sim.add_node("reader", [10, 0, 2, 1], move || {
            Reader { shared: shared.clone(), random: world.random("reader", 0) }.work()
        });
        self.clients.push(reader);
    }

    async fn phases(&self, trouble: impl AsyncFn(&Run) -> Result<(), String>) -> Result<(), String> {
        conditions::come_together(self).await?;
        trouble(self).await?;
        self.heal();
        conditions::recover(self).await?;
        self.shared.stop.set(true);
        conditions::read(self).await
    }

    /// Injects faults, and waits until all have ended.
    async fn fail(&self) -> Result<(), String> {
        let (until, running) = (self.shared.now() + FAULTS_LAST, Rc::new(Cell::new(0)));
        let stop = Rc::new(Cell::new(false));
        let striker = self.injector(1, &[], &stop);
        if self.circumstance.is_calm() {
            self.spawn(&running, strike_calmly(striker));
        } else {
            self.spawn(&running, strike(striker, self.circumstance));
            self.spawn(&running, self.injector(0, Fault::ALL_BUT_FAILOVER, &stop).run());
            let sentinels = SentinelInjector {
                shared: self.shared.clone(),
                machines: self.sentinels.ids(),
                random: self.sim.random("sentinel faults", 0),
                pause_max: Duration::from_secs(4),
            };
            self.spawn(&running, sentinels.run(until));
        }
        while self.shared.now() < until || running.get() > 0 {
            self.shared.onlooker.broken().map_or(Ok(()), Err)?;
            stop.set(self.shared.now() > until);
            SimRuntime::sleep(Duration::from_millis(20)).await;
        }
        Ok(())
    }

    fn spawn(&self, running: &Rc<Cell<usize>>, faults: impl Future<Output = ()> + 'static) {
        let running = running.clone();
        running.set(running.get() + 1);
        SimRuntime::spawn(async move {
            faults.await;
            running.set(running.get() - 1);
        });
    }

    fn injector(&self, number: u64, faults: &'static [Fault], stop: &Rc<Cell<bool>>) -> FaultInjector {
        FaultInjector {
            shared: self.shared.clone(),
            others: self.sentinels.ids().into_iter().chain(self.clients.iter().copied()).collect(),
            faults,
            random: Rc::new(RefCell::new(self.sim.random("faults", number))),
            spared: Vec::new(),
            persistence: self.persistence,
            busy: Rc::default(),
            stop: stop.clone(),
            pause_max: Duration::from_secs(3),
        }
    }

    /// Repairs the network, and resumes or restarts all machines.
    fn heal(&self) {
        self.sim.set_short_io(0.0);
        self.sim.heal();
        let injector = self.injector(99, &[], &Rc::default());
        for node in 0..self.deployment.len() {
            self.sim.resume_if_paused(self.deployment.id(node));
            injector.come_back(node, node == self.shared.primary.get());
        }
    }
}
