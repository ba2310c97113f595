//! One primary with two to four replicas, clients that write and read, and an operator that promotes
//! replicas. The network, the nodes, their clocks and their disks fail.
//!
//! A run has these phases:
//!
//! 1. All replicas connect to the primary.
//! 2. Faults occur.
//! 3. The network and most nodes work again, while one node still fails. The working nodes have to converge
//!    within a time limit. If they do not, the run reports what is missing.
//! 4. All nodes work, and have to converge as well.
//!
//! The invariants of [`crate::invariant`] are checked all the time. The loss meter judges the promises P4 to
//! P7, P10 and P12 of docs/promises.md by what the clients were told.

mod conditions;
mod modes;

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use seawall::runtime::Runtime;
use seawall_checker::History;
use seawall_checker::loss::{self, Ledger};

use super::harness::{self, Judged};
use super::{Judgement, Report, Scenario, Settings, convergence};
use crate::NodeId;
use crate::bugs::Bug;
use crate::deployment::{Deployment, Number};
use crate::failover::{Operator, Rule};
use crate::faults::{Fault, FaultInjector, Persistence};
use crate::invariant::Onlooker;
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::simulation::Simulation;
use crate::workload::producer::Producer;
use crate::workload::reading::read_node;
use crate::workload::replicated::{DATABASES, Reader, Shared, Writer, read_all};
use crate::workload::waiting::Waiter;
use modes::Mode;

macro_rules! scenarios {
    ($($(#[$doc:meta])* $name:ident: $about:literal;)*) => {
        $($(#[$doc])* pub(super) const $name: Scenario = Scenario {
            name: modes::$name.name,
            about: $about,
            run: |settings| run(&modes::$name, settings, |sim, bug| simulate(sim, bug, &modes::$name)),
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

const WRITERS: u8 = 4;
const PRODUCERS: u8 = 2;
/// The number of the first producer's stream. The others follow it.
const PRODUCERS_FROM: u8 = 50;
/// How long the phase with faults takes.
const FAULTS_LAST: Duration = Duration::from_secs(25);
/// The most faults that are aimed at the primary in one run, besides random ones.
const STRIKES_MAX: u64 = 4;
/// A run in which fewer atomic batches were answered proves nothing.
const ANSWERED_MIN: usize = 100;
/// The limit of [`ANSWERED_MIN`] for runs in which writes are refused unless all replicas keep up.
const ANSWERED_MIN_BOUNDED: usize = 30;

/// What is left of a run to be judged.
#[derive(Default)]
struct Seen {
    ledger: Ledger,
    window_max: Option<Duration>,
    /// Whether an event that the mode is meant to test has occurred.
    has_met: bool,
}

fn run<F>(mode: &Mode, settings: Settings, simulate: fn(Simulation, Option<Bug>) -> F) -> Report
where
    F: Future<Output = (Result<(), String>, Seen)> + 'static,
{
    harness::run(mode.name, settings, simulate, judge)
}

fn judge(seen: Seen) -> Judged {
    let report = loss::measure(&seen.ledger, &loss::Settings { window_max: seen.window_max });
    let total = report.total();
    let answered_min = if seen.window_max.is_some() { ANSWERED_MIN_BOUNDED } else { ANSWERED_MIN };
    let judgement = match report.broken.first() {
        Some(broken) => Judgement::Failed(format!("{broken}\n{} broken in all", report.broken.len())),
        None if total.acknowledged < answered_min => Judgement::Inconclusive(format!(
            "only {} batches were answered: nothing was tried",
            total.acknowledged
        )),
        None if !seen.has_met => Judgement::Inconclusive("nothing happened that this is there for".into()),
        None => Judgement::Passed,
    };
    let summary = format!(
        "{} batches acknowledged, {} lost ({:.2} %), the oldest {:.3} s before its failover",
        total.acknowledged,
        total.lost,
        total.lost_percent(),
        report.oldest().as_secs_f64()
    );
    Judged { judgement, summary, history: History::new(), loss: Some(report) }
}

/// The state of a run.
struct Run {
    sim: Simulation,
    mode: &'static Mode,
    deployment: Deployment,
    shared: Shared,
    onlooker: Onlooker,
    /// The machines of clients and the operator.
    others: Vec<NodeId>,
    rounds: Vec<Rc<Cell<u64>>>,
    busy: Rc<Cell<bool>>,
    persistence: Persistence,
}

/// Runs the scenario. Returns `Err` if an invariant is broken, or if the nodes do not converge.
async fn simulate(sim: Simulation, bug: Option<Bug>, mode: &'static Mode) -> (Result<(), String>, Seen) {
    let mut random = sim.random("replication", 0);
    let (nodes, persistence) = nodes(mode, &sim, &mut random);
    let deployment = Deployment::start(&sim, bug, &nodes);
    if mode.has_names {
        deployment.follow_by_name();
        sim.change_lookups(|lookups| lookups.failure = 0.1);
    }
    let onlooker = Onlooker::new(&deployment);
    let shared = Shared::new(&deployment, &onlooker);
    let (others, rounds, busy) = Default::default();
    let mut run = Run { sim, mode, deployment, shared, onlooker, others, rounds, busy, persistence };
    SimRuntime::spawn(run.onlooker.clone().watch());
    run.add_clients(&mut random);
    let outcome = run.phases().await;
    run.shared.stop.set(true);
    let has_met = mode.has_met(&run.sim);
    let ledger = run.shared.ledger.borrow().clone();
    (outcome, Seen { ledger, window_max: mode.window_max, has_met })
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

impl Run {
    /// Adds the machines of the clients and the operator.
    fn add_clients(&mut self, random: &mut Random) {
        for number in 0..WRITERS {
            let done = Rc::new(Cell::new(0));
            self.rounds.push(done.clone());
            let (world, shared, mode) = (self.sim.clone(), self.shared.clone(), self.mode);
            let writer = self.sim.add_node(&format!("writer {number}"), [10, 0, 1, number + 1], move || {
                let random = world.random("writer", number.into());
                let (asks, db) = (mode.asks[number as usize % mode.asks.len()], number as usize % DATABASES);
                let only_scripts = number < mode.scripters;
                Writer { shared: shared.clone(), random, asks, db, only_scripts, rounds: done.clone() }.work()
            });
            self.others.push(writer);
        }
        let (world, shared) = (self.sim.clone(), self.shared.clone());
        let reader = self.sim.add_node("reader", [10, 0, 2, 1], move || {
            Reader { shared: shared.clone(), random: world.random("reader", 0) }.work()
        });
        let (world, shared) = (self.sim.clone(), self.shared.clone());
        let waiter = self.sim.add_node("waiter", [10, 0, 2, 2], move || {
            Waiter { shared: shared.clone(), random: world.random("waiter", 0) }.work()
        });
        self.others.extend([reader, waiter]);
        for number in 0..PRODUCERS {
            let (world, shared) = (self.sim.clone(), self.shared.clone());
            let name = format!("producer {number}");
            let producer = self.sim.add_node(&name.clone(), [10, 0, 4, number + 1], move || {
                let random = world.random("producer", number.into());
                let stream = format!("stream:{}", PRODUCERS_FROM + number);
                Producer { shared: shared.clone(), random, name: name.clone(), stream }.work()
            });
            self.others.push(producer);
        }
        self.add_operator(random);
    }

    fn add_operator(&mut self, random: &mut Random) {
        let rules = self.mode.rules;
        let rule = rules.get(random.below(rules.len() as u64) as usize).copied();
        if let Some(rule) = rule {
            self.sim.count(&format!("promotion by rule {rule:?}").to_lowercase());
        }
        let down_after = Duration::from_millis(500 + random.below(1500));
        let (world, shared, busy, shape) =
            (self.sim.clone(), self.shared.clone(), self.busy.clone(), self.mode.shape);
        let operator = self.sim.add_node("operator", [10, 0, 3, 1], move || {
            let operator = Operator {
                shared: shared.clone(),
                random: world.random("operator", 0),
                rule: rule.unwrap_or(Rule::Furthest),
                shape,
                promotes: rule.is_some(),
                down_after,
                busy: busy.clone(),
                replication_id: String::new(),
            };
            operator.keep_watch()
        });
        self.others.push(operator);
    }

    async fn phases(&self) -> Result<(), String> {
        self.come_together().await?;
        self.record_primaries();
        let stop = Rc::new(Cell::new(false));
        let injectors: Vec<FaultInjector> = self
            .mode
            .injectors
            .iter()
            .enumerate()
            .map(|(i, faults)| {
                let spared = if self.mode.spares_primary && i > 0 { vec![0] } else { Vec::new() };
                self.injector(i as u64, faults, spared, &stop)
            })
            .collect();
        let running = self.start(injectors);
        self.strike(&running);
        self.pass(FAULTS_LAST).await?;
        stop.set(true);
        conditions::ended(self, running).await?;
        self.heal();
        self.become_sound().await
    }

    fn injector(
        &self,
        number: u64,
        faults: &'static [Fault],
        spared: Vec<Number>,
        stop: &Rc<Cell<bool>>,
    ) -> FaultInjector {
        FaultInjector {
            shared: self.shared.clone(),
            others: self.others.clone(),
            faults,
            random: Rc::new(RefCell::new(self.sim.random("breaker", number))),
            spared,
            persistence: self.persistence,
            busy: self.busy.clone(),
            stop: stop.clone(),
            pause_max: Duration::from_millis(1200),
        }
    }

    /// Starts fault injectors. Returns the number of those that still run.
    fn start(&self, injectors: Vec<FaultInjector>) -> Rc<Cell<usize>> {
        let at_it = Rc::new(Cell::new(injectors.len()));
        for injector in injectors {
            let at_it = at_it.clone();
            SimRuntime::spawn(async move {
                injector.run().await;
                at_it.set(at_it.get() - 1);
            });
        }
        at_it
    }

    /// Records the primary's data after each promotion and restart. With them the loss meter can tell which
    /// of these events has lost a write.
    fn record_primaries(&self) {
        let shared = self.shared.clone();
        SimRuntime::spawn(async move {
            let mut events = 0;
            while !shared.stop.get() {
                let primary = shared.primary.get();
                let count = shared.ledger.borrow().event_count();
                let look = shared.deployment.look(primary);
                let reigns =
                    look.is_some_and(|look| look.upstream.is_none() && look.is_settled && !look.is_in_script);
                if count != events && reigns {
                    events = count;
                    let reading = shared.deployment.inspect(primary, read_node).unwrap_or_default();
                    shared.ledger.borrow_mut().glance(shared.deployment.now(), reading);
                }
                SimRuntime::sleep(Duration::from_millis(50)).await;
            }
        });
    }

    /// Injects at least two faults into the primary. More follow until an event that the scenario is meant to
    /// test has occurred.
    fn strike(&self, running: &Rc<Cell<usize>>) {
        let (mode, running, sim) = (self.mode, running.clone(), self.sim.clone());
        let injector = self.injector(40, &[], Vec::new(), &Rc::default());
        if mode.strikes.is_empty() {
            return;
        }
        running.set(running.get() + 1);
        let until = self.deployment.now() + FAULTS_LAST;
        SimRuntime::spawn(async move {
            for strike in 0..STRIKES_MAX {
                // A fault that began later than this would not end before the recovery phase.
                if strike >= 2 && (mode.has_met(&sim) || sim.true_time() > until) {
                    break;
                }
                let wait = match strike {
                    0 | 1 => injector.random.borrow_mut().below(8_000) + 1500 * strike,
                    _ => 1500,
                };
                SimRuntime::sleep(Duration::from_millis(wait)).await;
                injector.strike_primary(mode.strikes).await;
            }
            running.set(running.get() - 1);
        });
    }

    /// Waits for this time. Returns `Err` as soon as an invariant is broken.
    async fn pass(&self, lasting: Duration) -> Result<(), String> {
        let until = self.deployment.now() + lasting;
        while self.deployment.now() < until {
            if let Some(broken) = self.onlooker.broken() {
                return Err(broken);
            }
            SimRuntime::sleep(Duration::from_millis(20)).await;
        }
        Ok(())
    }

    /// Repairs the network, and resumes or restarts all nodes.
    fn heal(&self) {
        self.sim.set_short_io(0.0);
        self.sim.heal();
        let injector = self.injector(99, &[], Vec::new(), &Rc::default());
        for node in 0..self.deployment.len() {
            self.sim.resume_if_paused(self.deployment.id(node));
            injector.come_back(node, node == self.shared.primary.get());
        }
    }

    /// Runs the recovery phases. First most nodes work while one still fails, then all work.
    async fn become_sound(&self) -> Result<(), String> {
        self.pass(Duration::from_secs(3)).await?;
        let left_out = self.left_out();
        let stop = Rc::new(Cell::new(false));
        let core: Vec<Number> = (0..self.deployment.len()).filter(|node| Some(*node) != left_out).collect();
        let running = match left_out {
            Some(_) => {
                let mut injector = self.injector(50, Fault::ALL_BUT_FAILOVER, core.clone(), &stop);
                injector.pause_max = Duration::from_millis(500);
                self.start(vec![injector])
            }
            None => Rc::default(),
        };
        let converged = conditions::converge(self, &core).await;
        stop.set(true);
        conditions::ended(self, running).await?;
        converged?;
        self.heal();
        conditions::all_served(self).await?;
        self.shared.stop.set(true);
        self.pass(Duration::from_secs(3)).await?;
        convergence::all_equal(&self.shared).await?;
        self.read().await
    }

    /// A node that still fails in the first recovery phase. There is one only if three others are left.
    fn left_out(&self) -> Option<Number> {
        let primary = self.shared.primary.get();
        let can_be = |node: &Number| {
            // Replicas of a failing node would fail with it, so it must not have any.
            *node != primary
                && (0..self.deployment.len()).all(|other| self.deployment.follows(other) != Some(*node))
        };
        (self.deployment.len() >= 4).then(|| (0..self.deployment.len()).rev().find(can_be)).flatten()
    }

    /// Reads the final data of all nodes, the primary last.
    async fn read(&self) -> Result<(), String> {
        let primary = self.shared.primary.get();
        let others = (0..self.deployment.len()).filter(|node| *node != primary);
        for node in others.chain([primary]) {
            let began = self.deployment.now();
            let reading = read_all(&self.shared, node).await;
            let reading = reading.map_err(|e| format!("node {node} cannot be read in the end: {e}"))?;
            self.shared.ledger.borrow_mut().read(began, reading);
        }
        Ok(())
    }
}
