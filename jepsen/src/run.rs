//! One run: starts a deployment, runs clients and faults, heals everything, and reads the final state.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use seawall_checker::loss::{Durability, Kept};
use seawall_scenario::{Copies, Strike};

use crate::client::{Session, Way};
use crate::deployment::{Change, Choice, Deployment, PORT, Plan, Pods, Topology, Turn, watch, watch_beliefs};
use crate::nemesis::{Nemesis, Window};
use crate::network::{MachineId, at};
use crate::record::{Kind, Operation, Record, Rise};
use crate::tally::Counts;
use crate::workload::Workload;
use crate::workload::account::Account;

/// Longest time for new servers to form a healthy deployment.
const START_MAX: Duration = Duration::from_secs(90);
/// How often progress is checked while clients work.
const PERIOD: Duration = Duration::from_millis(50);

/// The clients, and how fast they work.
#[derive(Clone, Debug)]
pub struct Load {
    /// Number of clients.
    pub clients: usize,
    /// The machines on which clients run, in turn.
    pub seats: Vec<MachineId>,
    /// Most operations that one client has under way at a time. Each has its own connection.
    pub in_flight: usize,
    /// Number of operations, for all clients together.
    pub operations: u64,
    /// Operations per second, for all clients together.
    pub rate: f64,
    /// Timeout for connecting, and for each reply.
    pub patience: Duration,
    /// The acknowledgements that clients wait for after each write.
    pub copies: Option<Copies>,
    /// Faults go on for this time, even if the clients are done before.
    pub lasting_min: Duration,
}

/// The results of a run.
#[derive(Clone, Debug)]
pub struct Outcomes {
    /// Everything that happened.
    pub record: Record,
    /// Changes of what nodes believed about the deployment.
    pub beliefs: Vec<Turn>,
    /// The fates of the writes.
    pub account: Account,
    /// How long clients worked.
    pub worked: Duration,
    /// Longest time that the harness itself was stalled meanwhile.
    pub stalled: Duration,
    /// How long it took until the deployment was healthy again.
    pub healed: Duration,
    /// The primaries at the end.
    pub primaries: Vec<MachineId>,
}

/// What is known once the deployment has healed. Role changes are recorded separately.
#[derive(Default)]
struct Played {
    operations: Vec<Operation>,
    faults: Vec<Window>,
    beliefs: Vec<Turn>,
    stalled: Duration,
    worked: Duration,
    healed: Duration,
    /// What breaks any promise: crashes, and pods that end in a wrong state.
    violations: Vec<String>,
    primaries: Vec<MachineId>,
}

/// After an operator's work the pods have to serve, with one primary and with the data of a restore. Adds
/// what is wrong to `violations`. Returns the server to which clients are sent, whose data count.
fn judge_pods(
    deployment: &Deployment,
    pods: &Pods,
    healthy: Result<Vec<MachineId>, String>,
    violations: &mut Vec<String>,
) -> Result<Vec<MachineId>, String> {
    let primaries = healthy.or_else(|why| {
        violations.push(why.clone());
        let named = pods.named(&deployment.nodes).or(deployment.primaries().first().copied());
        named.map(|primary| vec![primary]).ok_or(why)
    })?;
    violations.extend(pods.check_backup(&deployment.nodes, primaries[0]).err());
    Ok(primaries)
}

/// Further work on the deployment of a run.
pub(crate) trait Hooks: Send {
    /// Called once the new deployment is healthy.
    fn prepare(&mut self, _deployment: &Deployment) -> Result<(), String> {
        Ok(())
    }

    /// Runs beside clients and faults, which start at `began`. Healing waits for it.
    fn work(&mut self, _deployment: &Deployment, _began: Instant) -> Result<(), String> {
        Ok(())
    }

    /// Called once the deployment has healed.
    fn conclude(&mut self, _deployment: &Deployment, _outcomes: &Outcomes) -> Result<(), String> {
        Ok(())
    }
}

impl Hooks for () {}

/// The parameters of a run.
pub struct Run<'a> {
    /// How the servers are started.
    pub plan: &'a Plan,
    /// What clients do.
    pub workload: &'a dyn Workload,
    /// Number and speed of the clients.
    pub load: &'a Load,
    /// The schedule of faults.
    pub strikes: &'a [Strike],
    /// What a process still has after it was killed.
    pub kept: Kept,
    /// Longest time for the deployment to heal.
    pub heal_max: Duration,
    /// Called with progress messages.
    pub tell: &'a (dyn Fn(&str) + Sync),
}

impl Run<'_> {
    /// Executes the run. Fails if it could not be executed, or if the final state could not be read.
    pub fn execute(&self, topology: Box<dyn Topology>) -> Result<Outcomes, String> {
        self.execute_with(topology, &mut ())
    }

    pub(crate) fn execute_with(
        &self,
        topology: Box<dyn Topology>,
        hooks: &mut dyn Hooks,
    ) -> Result<Outcomes, String> {
        (self.tell)(&format!("starting {} nodes", self.plan.nodes));
        let deployment = Deployment::start(self.plan, topology)?;
        let is_over = AtomicBool::new(false);
        std::thread::scope(|scope| {
            scope.spawn(|| deployment.topology.tend(&deployment.nodes, &is_over));
            let outcomes = self.execute_on(&deployment, hooks);
            let outcomes = outcomes.and_then(|it| hooks.conclude(&deployment, &it).map(|()| it));
            is_over.store(true, Ordering::Relaxed);
            outcomes
        })
    }

    fn execute_on(&self, deployment: &Deployment, hooks: &mut dyn Hooks) -> Result<Outcomes, String> {
        let primaries = deployment.wait_until_healthy(START_MAX);
        let primaries = primaries.map_err(|why| format!("the servers do not come together: {why}"))?;
        self.try_waiting(deployment, primaries[0])?;
        hooks.prepare(deployment)?;
        let (began, is_whole) = (Instant::now(), AtomicBool::new(false));
        // Roles are recorded until the deployment has healed, because a failover in that time can lose writes
        // too.
        let (roles, played) = std::thread::scope(|scope| {
            let roles = scope.spawn(|| watch(&deployment.nodes, began, &is_whole));
            let played = self.work_and_heal(deployment, began, hooks);
            is_whole.store(true, Ordering::Relaxed);
            (roles.join().expect("it only looks"), played)
        });
        let Played { operations, faults, beliefs, stalled, worked, healed, violations, primaries } = played?;
        let record = self.record(deployment, began, operations, faults, roles);
        // The sentinels of pods that have not healed may disagree.
        let way = match deployment.topology.pods() {
            Some(_) => Way::Fixed(at(primaries[0], PORT)),
            None => deployment.topology.way(primaries[0]),
        };
        let account = deployment.nodes.network.machines[primaries[0]].inside(|| {
            let mut reader = Session::new(way, Duration::from_secs(20));
            self.workload.conclude(&mut reader, &record.excusing_restores())
        });
        let mut account = account.map_err(|e| e.to_string())??;
        account.broken.splice(..0, violations);
        Ok(Outcomes { record, beliefs, account, worked, stalled, healed, primaries })
    }

    fn work_and_heal(
        &self,
        deployment: &Deployment,
        began: Instant,
        hooks: &mut dyn Hooks,
    ) -> Result<Played, String> {
        let mut played = std::thread::scope(|scope| {
            let beside = scope.spawn(|| hooks.work(deployment, began));
            let played = self.work(deployment, began);
            beside.join().expect("it returns its errors").map(|()| played)
        })?;
        played.worked = began.elapsed();
        (self.tell)("healing");
        deployment.nodes.network.switch.links().heal();
        played.violations = deployment.nodes.crashes();
        played.violations.extend(deployment.topology.judge_clients(&deployment.nodes, &played.operations));
        deployment.start_all()?;
        let healing = Instant::now();
        let healthy = deployment.wait_until_healthy(self.heal_max).map_err(|why| {
            format!("not whole again {:?} after all faults were undone: {why}", self.heal_max)
        });
        played.primaries = match deployment.topology.pods() {
            Some(pods) => judge_pods(deployment, pods, healthy, &mut played.violations)?,
            None => healthy?,
        };
        played.healed = healing.elapsed();
        Ok(played)
    }

    /// Checks that the server supports the requested WAIT or WAITAOF. Without that, for example without an
    /// AOF, every write's outcome would be unknown.
    fn try_waiting(&self, deployment: &Deployment, primary: MachineId) -> Result<(), String> {
        let Some(copies) = self.load.copies else { return Ok(()) };
        let request = Copies { timeout_ms: 1, ..copies }.request();
        let request: Vec<&str> = request.iter().map(String::as_str).collect();
        let tried = deployment.nodes.order(primary, &request);
        tried.map_err(|why| format!("clients cannot wait for copies: {why}"))
    }

    /// Runs clients and faults until all operations are done.
    fn work(&self, deployment: &Deployment, began: Instant) -> Played {
        let nemesis = Nemesis::new(deployment, began, self.plan.seed);
        let (operations, is_over) = (Mutex::new(Vec::new()), AtomicBool::new(false));
        let believes = |node| deployment.topology.belief(&deployment.nodes, node);
        let (beliefs, stalled) = std::thread::scope(|scope| {
            scope.spawn(|| nemesis.run(self.strikes, &is_over));
            let beliefs = scope.spawn(|| watch_beliefs(deployment.nodes.len(), believes, began, &is_over));
            let report = scope.spawn(|| self.report(&operations, began, &is_over));
            self.serve_all(deployment, began, &operations);
            std::thread::sleep(self.load.lasting_min.saturating_sub(began.elapsed()));
            is_over.store(true, Ordering::Relaxed);
            (beliefs.join().expect("it only looks"), report.join().expect("it only counts"))
        });
        let operations = operations.into_inner().expect("no thread panics while it holds the record");
        Played { operations, faults: nemesis.windows(), beliefs, stalled, ..Played::default() }
    }

    fn record(
        &self,
        deployment: &Deployment,
        began: Instant,
        mut operations: Vec<Operation>,
        faults: Vec<Window>,
        roles: Vec<Change>,
    ) -> Record {
        operations.sort_by_key(|operation| operation.from);
        let (nodes, has_one_primary) = (deployment.nodes.len(), deployment.topology.has_one_primary());
        let since = |choice: Choice| {
            let at = choice.decided.saturating_duration_since(began);
            let Choice { node, compared, handed_over_by, .. } = choice;
            Rise { node, after: at, at, compared, handed_over_by }
        };
        let choices = deployment.topology.choices().into_iter().map(since).collect();
        Record { nodes, has_one_primary, kept: self.kept, operations, faults, roles, choices }
    }

    fn serve_all(&self, deployment: &Deployment, began: Instant, operations: &Mutex<Vec<Operation>>) {
        let next: Vec<AtomicU64> = (0..self.load.clients).map(|_| AtomicU64::new(0)).collect();
        std::thread::scope(|scope| {
            for worker in 0..self.load.clients * self.load.in_flight {
                let (client, next) = (worker % self.load.clients, &next);
                scope.spawn(move || self.serve(deployment, began, client, &next[client], operations));
            }
        });
    }

    /// One connection of a client. It takes the client's next operation when that is due.
    fn serve(
        &self,
        deployment: &Deployment,
        began: Instant,
        client: usize,
        next: &AtomicU64,
        operations: &Mutex<Vec<Operation>>,
    ) {
        let seat = self.load.seats[client % self.load.seats.len()];
        deployment.nodes.network.machines[seat].enter().expect("the machine is there as long as the run");
        let (way, resends) = deployment.topology.way_of_client(client);
        let mut session = Session::new(way, self.load.patience).resending(resends);
        let timetable = self.workload.timetable(client);
        let by_rate = |turn: u64| {
            let number = turn * self.load.clients as u64 + client as u64;
            (number < self.load.operations)
                .then(|| (number, Duration::from_secs_f64(number as f64 / self.load.rate)))
        };
        let operation =
            |turn| timetable.as_ref().map_or_else(|| by_rate(turn), |all| all.get(turn as usize).copied());
        while let Some((number, due)) = operation(next.fetch_add(1, Ordering::Relaxed)) {
            std::thread::sleep(due.saturating_sub(began.elapsed()));
            let from = began.elapsed();
            let (mut answer, kind) =
                (self.workload.operate(&mut session, number), self.workload.kind(number));
            // WAIT covers only writes of its own connection, so it says nothing about data that was only
            // read.
            let copies = self.load.copies.filter(|_| kind != Kind::Read && !self.workload.waits_itself());
            let durability = copies.map_or(Durability::Async, |copies| session.assure(&mut answer, copies));
            let until = began.elapsed();
            let operation = Operation { client, number, kind, from, until, answer, durability };
            operations.lock().expect("no thread panics while it holds the record").push(operation);
        }
    }

    /// Prints progress. Returns the longest time by which this thread woke up late, which shows how long the
    /// harness was stalled.
    fn report(&self, operations: &Mutex<Vec<Operation>>, began: Instant, is_over: &AtomicBool) -> Duration {
        let (mut last, mut stalled) = (Duration::ZERO, Duration::ZERO);
        let (mut now, mut seen) = (Counts::default(), 0);
        while !is_over.load(Ordering::Relaxed) {
            let slept = Instant::now();
            std::thread::sleep(PERIOD);
            stalled = stalled.max(slept.elapsed() - PERIOD);
            if began.elapsed() < last + Duration::from_secs(1) {
                continue;
            }
            last = began.elapsed();
            let all = operations.lock().expect("no thread panics while it holds the record");
            now.add(&all[seen..]);
            seen = all.len();
            drop(all);
            let (refused, unknown) = (now.refused.values().sum::<u64>(), now.unknown.values().sum::<u64>());
            let until = |strike: &&Strike| strike.at <= last && last < strike.at + strike.lasting;
            let faults: Vec<String> =
                self.strikes.iter().filter(until).map(|strike| strike.fault.to_string()).collect();
            (self.tell)(&format!(
                "{:>4} s  {} acknowledged, {refused} refused, {unknown} unknown  {}",
                last.as_secs(),
                now.done,
                faults.join(", ")
            ));
        }
        stalled
    }
}
