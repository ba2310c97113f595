//! One run of a deployment, whatever its topology:
//!
//! 1. *Form*: the servers are joined and come into order.
//! 2. *Faults*: the scenario does what it is there for, while clients work.
//! 3. *Heal*: all faults are undone. The order must come back, and every client be served.
//! 4. *Load*: a steady load has to make progress.
//! 5. *Read*: the replicas must have their primaries' data. The loss meter gets all of it.
//! 6. *Rest*: all clients leave, and no backlog may stay.
//!
//! [`crate::ending`] has the phases 4 and 6, and the repair of only a part with which most phases of faults end.
//!
//! Invariants are checked all the time, and the first broken one ends the run.

use std::cell::{Cell, OnceCell, RefCell};
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use seawall_checker::durability::Reading;
use seawall_runtime::Runtime;
use seawall_scenario::Harm;

use crate::deployment::{Deployment, Number};
use crate::environment::NodeId;
use crate::faults::{Fault, FaultInjector, Persistence};
use crate::features::{Clients, users};
use crate::probe::write_counts;
use crate::progress;
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::simulation::Simulation;
use crate::topology::{Machine, Topology};
use crate::variation::{self, Variation};
use crate::workload::pace::skip_rounds;
use crate::workload::replicated::{Shared, read_all};
use crate::world::World;

/// A sentinel that was stopped does nothing for 30 s (TILT), and a replica refuses an empty primary for 60 s.
const WAKING_MAX: Duration = Duration::from_secs(65);
/// All replicas have to hold their primaries' data within this time after the last write.
const COPYING_MAX: Duration = Duration::from_secs(60);
/// Fault injectors have to undo their faults within this time.
const UNDOING_MAX: Duration = Duration::from_secs(120);

/// A deployment with its clients. Cheap to clone.
pub struct Run<T: ?Sized> {
    pub sim: Simulation,
    pub deployment: Deployment,
    pub shared: Shared,
    pub topology: Rc<T>,
    /// Which data servers come back with after a crash.
    pub persistence: Persistence,
    state: Rc<State>,
}

struct State {
    random: RefCell<Random>,
    clients: RefCell<Vec<Machine>>,
    /// For each client that must be served in the end, the number of its answered requests.
    answers: RefCell<Vec<Rc<Cell<u64>>>>,
    /// The number of tasks that inject faults.
    injecting: Cell<usize>,
    is_failing_over: Rc<Cell<bool>>,
    reader: OnceCell<Box<dyn Fn(Number) -> Reading>>,
}

impl<T: ?Sized> Clone for Run<T> {
    fn clone(&self) -> Self {
        Run {
            sim: self.sim.clone(),
            deployment: self.deployment.clone(),
            shared: self.shared.clone(),
            topology: self.topology.clone(),
            persistence: self.persistence,
            state: self.state.clone(),
        }
    }
}

/// A search prefers runs that meet a point in a state in which few others have.
fn note_states(deployment: Deployment) {
    let servers = deployment.ids();
    World::current().observers.add(move |moment| {
        let sum_up = |engine: &seawall_engine::Engine| {
            let is_cut_off = servers.iter().any(|other| deployment.sim().is_cut(moment.polled, *other));
            let (is_replica, has_tail) =
                (engine.replication.is_replica(), engine.replication_offset() > engine.committed_offset());
            let is_working = engine.persistence.is_saving() || engine.persistence.loading().is_some();
            let facts = [
                is_replica,
                has_tail,
                is_working,
                engine.aof.policy.has_unsynced(),
                engine.is_script_suspended(),
                is_cut_off,
            ];
            variation::note_state(
                moment.polled,
                facts.into_iter().fold(0, |bits, fact| 2 * bits + u8::from(fact)),
            );
        };
        servers.iter().position(|id| *id == moment.polled).and_then(|node| deployment.inspect(node, sum_up));
    });
}

/// The phases.
impl<T: Topology + ?Sized + 'static> Run<T> {
    pub fn new(topology: Rc<T>, persistence: Persistence) -> Run<T> {
        let shared = topology.shared().clone();
        let (deployment, sim) = (shared.deployment.clone(), shared.deployment.sim().clone());
        if !topology.has_own_limits() && !crate::overrides::skips_invariants() {
            shared.onlooker.watch_limits(&shared.ledger);
        }
        Variation::current().into_iter().for_each(|_| note_states(deployment.clone()));
        let state = Rc::new(State {
            random: RefCell::new(sim.random("run", 0)),
            clients: RefCell::default(),
            answers: RefCell::default(),
            injecting: Cell::new(0),
            is_failing_over: Rc::default(),
            reader: OnceCell::new(),
        });
        Run { sim, deployment, shared, topology, persistence, state }
    }

    /// Goes through all phases. Returns `Err` if an invariant is broken, or the deployment does not recover.
    pub async fn play(&self, faults: impl AsyncFnOnce(&Self) -> Result<(), String>) -> Result<(), String> {
        let outcome = self.phases(faults).await;
        self.shared.stop.set(true);
        let outcome = self.shared.onlooker.broken().map_or(outcome, Err);
        outcome.map_err(|why| format!("{}\n{}", why.trim_end(), self.topology.describe()))
    }

    async fn phases(&self, faults: impl AsyncFnOnce(&Self) -> Result<(), String>) -> Result<(), String> {
        self.topology.form().await?;
        self.await_recovery("at the start", || self.topology.check_order()).await?;
        write_counts::during(faults(self)).await?;
        variation::note_healed();
        self.heal();
        self.recover().await?;
        self.keep_steady_load().await?;
        self.shared.stop.set(true);
        self.shared
            .wait(COPYING_MAX, "after the last write", || {
                users::check_agreement(&self.deployment, &self.topology.copies())
            })
            .await?;
        self.read_at_rest().await?;
        self.come_to_rest().await
    }

    /// Repairs the network, and resumes or restarts all members.
    pub fn heal(&self) {
        self.sim.set_short_io(0.0);
        self.sim.heal();
        self.topology.members().into_iter().for_each(|node| self.revive(node));
    }

    /// Resumes or restarts a server, if it does not run.
    pub fn revive(&self, node: Number) {
        self.sim.resume_if_paused(self.machine(node));
        self.shared.restart(node, self.persistence.kept(node == self.shared.primary.get()));
    }

    /// Waits until the deployment is in order, and every client is served.
    pub async fn recover(&self) -> Result<(), String> {
        self.await_awake().await?;
        self.serve("after the last fault", || self.topology.check_order()).await
    }

    pub(crate) async fn await_awake(&self) -> Result<(), String> {
        self.shared.wait(WAKING_MAX, "after the last fault", || self.topology.check_awake()).await
    }

    /// Waits until a condition holds, and every client has got two more answers.
    pub async fn serve(&self, when: &str, condition: impl Fn() -> Result<(), String>) -> Result<(), String> {
        let check_served = self.check_served_from_now();
        self.await_recovery(when, || condition().and_then(|()| check_served())).await
    }

    /// Waits until every client has got two more answers, or is no longer promised any.
    pub(crate) async fn serve_unless(&self, when: &str, is_excused: impl Fn() -> bool) -> Result<(), String> {
        let check_served = self.check_served_from_now();
        self.await_recovery(when, || if is_excused() { Ok(()) } else { check_served() }).await
    }

    fn check_served_from_now(&self) -> impl Fn() -> Result<(), String> {
        let answers = self.state.answers.borrow().clone();
        let before: Vec<u64> = answers.iter().map(|count| count.get()).collect();
        move || {
            let stuck = Vec::from_iter((0..answers.len()).filter(|i| answers[*i].get() < before[*i] + 2));
            if stuck.is_empty() || self.shared.stop.get() {
                Ok(())
            } else {
                Err(format!("writers {stuck:?} are not served"))
            }
        }
    }

    /// Waits until a condition holds, for as long as the [timeouts and reasons](crate::progress) allow.
    pub async fn await_recovery(
        &self,
        when: &str,
        check: impl Fn() -> Result<(), String>,
    ) -> Result<(), String> {
        progress::await_recovery(&self.shared, when, || self.state.injecting.get() > 0, check).await
    }

    /// In the end the loss meter gets what this function reads of a node, instead of all its keys.
    pub fn read_by(&self, read: impl Fn(Number) -> Reading + 'static) {
        self.state.reader.get_or_init(|| Box::new(read));
    }

    /// A write that was under way may still arrive, and a link that a fault has stalled may still time out. A reading
    /// that overlaps with either shows no single moment, and is repeated.
    async fn read_at_rest(&self) -> Result<(), String> {
        let acknowledged =
            || self.shared.ledger.borrow().writes().iter().filter_map(|it| it.acknowledged).max();
        for attempt in 1.. {
            self.shared.wait(COPYING_MAX, "after the last write", || self.topology.check_copies()).await?;
            let before = acknowledged();
            match self.read().await {
                Ok(_) if acknowledged() != before => {}
                Ok(all) => {
                    all.into_iter().for_each(|(began, it)| self.shared.ledger.borrow_mut().read(began, it));
                    break;
                }
                Err(why) if attempt > 1 || self.check_readable().is_ok() => return Err(why),
                Err(_) => self.shared.wait(COPYING_MAX, "in the end", || self.check_readable()).await?,
            }
            self.sim.count("last reading repeated");
        }
        Ok(())
    }

    /// A server has its role while it still loads its files.
    pub fn check_readable(&self) -> Result<(), String> {
        self.topology.check_order()?;
        let mut nodes = self.topology.copies().into_iter().flatten();
        let loading = nodes.find(|node| self.shared.deployment.look(*node).is_some_and(|it| !it.is_settled));
        loading.map_or(Ok(()), |node| Err(format!("node {node} is loading its data")))
    }

    /// Each copy of the data, with the time at which its reading began.
    async fn read(&self) -> Result<Vec<(Duration, Reading)>, String> {
        let mut copies = Vec::new();
        for group in self.topology.copies() {
            let (began, mut all) = (self.now(), Reading::default());
            for node in group {
                let reading = match self.state.reader.get() {
                    Some(read) => Ok(read(node)),
                    None => read_all(&self.shared, node).await,
                };
                let reading = reading.map_err(|e| format!("node {node} cannot be read in the end: {e}"))?;
                all.ended_ms = reading.ended_ms;
                all.keys.extend(reading.keys);
            }
            copies.push((began, all));
        }
        Ok(copies)
    }

    /// Lets faults go on for this time, and up to three times as long while too few writes are acknowledged.
    pub async fn pass_with_writes(&self, lasting: Duration, writes: usize) -> Result<(), String> {
        let count = || self.shared.ledger.borrow().writes().iter().filter_map(|it| it.acknowledged).count();
        self.let_faults_strike(lasting..3 * lasting, || count() >= writes).await
    }

    /// Lets faults go on for the least of these times, and up to the longest until enough has happened. A variation's
    /// ending cuts that short.
    pub async fn let_faults_strike(
        &self,
        lasting: Range<Duration>,
        is_enough: impl Fn() -> bool,
    ) -> Result<(), String> {
        let began = self.now();
        let is_over = || {
            let passed = self.now() - began;
            variation::has_ended() || passed >= lasting.end || passed >= lasting.start && is_enough()
        };
        self.shared
            .wait(lasting.end * 2, "while faults strike", || is_over().then_some(()).ok_or_else(String::new))
            .await
    }

    /// Waits for this time. Returns `Err` as soon as an invariant is broken.
    pub async fn pass(&self, lasting: Duration) -> Result<(), String> {
        let until = self.now() + lasting;
        let is_over = || (self.now() >= until).then_some(()).ok_or_else(String::new);
        self.shared.wait(lasting * 2, "while time passes", is_over).await
    }
}

/// Clients.
impl<T: Topology + ?Sized + 'static> Run<T> {
    /// Starts a client on a machine of its own, which shares the partitions of `seat`.
    pub fn add_client<F: Future<Output = ()> + 'static>(
        &self,
        name: &str,
        seat: Option<Number>,
        work: impl Fn() -> F + 'static,
    ) -> NodeId {
        let [high, low] = (1 + self.state.clients.borrow().len() as u16).to_be_bytes();
        // Clients pause after a round, so a variation could not leave out their first one otherwise.
        let work = move || {
            let rounds = work();
            async {
                skip_rounds().await;
                rounds.await
            }
        };
        let id = self.sim.add_node(name, [10, 1, high, low], work);
        self.state.clients.borrow_mut().push(Machine { id, seat });
        id
    }

    /// Starts the clients of the features that the seed has drawn. They send while the run's clients do, and `may_send` holds.
    pub fn add_feature_clients(&self, tags: &'static [&'static str], may_send: impl Fn() -> bool + 'static) {
        let (sim, servers, stop) = (self.sim.clone(), self.deployment.ids().into(), self.shared.stop.clone());
        let may_send = Rc::new(move || !stop.get() && may_send());
        Clients { sim, servers, way: self.topology.way(0), tags, may_send }.start();
    }

    /// From the next partition on, a client shares those of this node.
    pub fn move_client(&self, id: NodeId, seat: Option<Number>) {
        self.state.clients.borrow_mut().iter_mut().filter(|it| it.id == id).for_each(|it| it.seat = seat);
    }

    /// A counter for the answers of a client. It has to rise after the faults.
    pub fn expect_answers(&self) -> Rc<Cell<u64>> {
        let answers = Rc::new(Cell::new(0));
        self.state.answers.borrow_mut().push(answers.clone());
        answers
    }

    /// All machines that run no server. The client that was added last comes last.
    pub fn machines(&self) -> Vec<Machine> {
        self.topology.machines().into_iter().chain(self.state.clients.borrow().iter().copied()).collect()
    }
}

/// Faults.
impl<T: Topology + ?Sized + 'static> Run<T> {
    /// An injector of these faults, with the random stream of this number.
    pub fn injector(&self, number: u64, faults: &'static [Fault], stop: &Rc<Cell<bool>>) -> FaultInjector {
        FaultInjector {
            shared: self.shared.clone(),
            others: self.machines().iter().map(|machine| machine.id).collect(),
            faults,
            random: Rc::new(RefCell::new(self.sim.random("faults", number))),
            spared: Vec::new(),
            persistence: self.persistence,
            busy: self.is_failing_over(),
            stop: stop.clone(),
            pause_max: Duration::from_millis(1200),
        }
    }

    /// Set while a FAILOVER, or an orderly stop of the primary, is under way.
    pub fn is_failing_over(&self) -> Rc<Cell<bool>> {
        self.state.is_failing_over.clone()
    }

    /// The caller erases or damages the files of this server next.
    pub fn before_destroying_disk(&self, node: Number, harm: Harm) {
        self.topology.group_of(node).into_iter().for_each(|group| group.on_destroyed_disk(node, harm));
    }

    /// Injects faults beside the caller.
    pub fn inject(&self, faults: impl Future<Output = ()> + 'static) {
        let state = self.state.clone();
        state.injecting.set(state.injecting.get() + 1);
        SimRuntime::spawn(async move {
            faults.await;
            state.injecting.set(state.injecting.get() - 1);
        });
    }

    /// Waits until all that [`Run::inject`] has started is over. That may take `longer` than undoing a fault.
    pub async fn finish_faults(&self, longer: Duration) -> Result<(), String> {
        let are_over = || match self.state.injecting.get() {
            0 => Ok(()),
            left => Err(format!("{left} faults have not ended")),
        };
        self.shared.wait(UNDOING_MAX + longer, "after the faults", are_over).await
    }
}

/// Shorthands.
impl<T: ?Sized> Run<T> {
    /// The same run, for code that deals with one part of its deployment.
    pub fn part<P: Topology + ?Sized>(&self, topology: Rc<P>) -> Run<P> {
        let Run { sim, deployment, persistence, state, .. } = self.clone();
        Run { sim, deployment, shared: topology.shared().clone(), topology, persistence, state }
    }

    pub fn machine(&self, node: Number) -> NodeId {
        self.deployment.id(node)
    }

    pub fn now(&self) -> Duration {
        self.sim.true_time()
    }

    pub fn below(&self, limit: u64) -> u64 {
        self.state.random.borrow_mut().below(limit)
    }

    pub fn pick<I: Copy>(&self, from: &[I]) -> I {
        self.state.random.borrow_mut().pick(from)
    }

    pub fn any_node(&self) -> Number {
        self.below(self.deployment.len() as u64) as Number
    }
}
