//! The clients of a written scenario. Each operation has its own time, as in the harness.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use seawall_checker::durability::{Effect, Reading};
use seawall_checker::jobs::Event;
use seawall_checker::locks::Hold;
use seawall_runtime::Runtime;
use seawall_scenario::work::{self, Settings, jobs, lock};
use seawall_scenario::{Harm, Scenario, Seats, Task};

use super::findings::Findings;
use super::group;
use super::regions::{self, Streams};
use crate::run::Run;
use crate::runtime::SimRuntime;
use crate::scenario::Judgement;
use crate::session::{Session, Way};
use crate::topology::Topology;
use crate::workload::batch::Batch;
use crate::workload::caller::Caller;
use crate::workload::lua::{Scripts, Stop};
use crate::workload::recorded::write;
use crate::workload::replicated::Shared;

/// The most operations of one client at a time. Each uses a connection of its own.
const IN_FLIGHT: usize = 8;
/// The timeout for a connection and for each reply. The time that WAIT may take is added.
const PATIENCE: Duration = Duration::from_secs(1);
/// Redlock must not spend its lease on a server that does not answer.
const REDLOCK_PATIENCE: Duration = Duration::from_millis(50);
/// The timeout for reading the healed deployment.
const READING_MAX: Duration = Duration::from_secs(20);

/// The clients of a written scenario. Cheap to clone.
#[derive(Clone)]
pub(super) struct Clients {
    scenario: Arc<Scenario>,
    shared: Shared,
    began: Duration,
    /// Those of the servers at that time.
    streams: Rc<Streams>,
    /// The user's script, which takes the place of a workload.
    scripts: Option<Scripts>,
    record: Rc<Record>,
}

#[derive(Default)]
struct Record {
    /// The number of tasks that have not ended.
    working: Cell<usize>,
    holds: RefCell<Vec<Hold>>,
    jobs: RefCell<Vec<Event>>,
}

impl Clients {
    /// Starts all clients.
    pub fn start(run: &Run<dyn Topology>, scenario: &Arc<Scenario>) -> Clients {
        let (shared, scripts) = (run.shared.clone(), Scripts::of(scenario, &run.shared));
        let clients = Clients {
            scenario: scenario.clone(),
            shared,
            began: run.now(),
            streams: Rc::new(Streams::of(run)),
            scripts,
            record: Rc::default(),
        };
        if scenario.has_own_checker() || scenario.has_regions() {
            run.read_by(|_| Reading::default());
        }
        (0..scenario.clients).for_each(|client| clients.add(run, client));
        clients
    }

    fn add(&self, run: &Run<dyn Topology>, client: usize) {
        let own = if self.scenario.has_regions() {
            run.topology.node_of_client(client)
        } else {
            client % self.scenario.node_count()
        };
        let way = if self.scenario.own_node { Way::Fixed(own) } else { run.topology.way(client) };
        let worker = Worker { clients: self.clone(), client, way, next: Rc::default() };
        let tasks = if self.scripts.is_some() { 1 } else { IN_FLIGHT };
        self.record.working.update(|working| working + tasks);
        let seat = (self.scenario.clients_sit == Seats::Nodes).then_some(own);
        run.add_client(&format!("client {client}"), seat, move || {
            (0..tasks).for_each(|_| SimRuntime::spawn(worker.clone().work()));
            std::future::pending()
        });
    }

    /// Checks that all clients have done their operations.
    pub fn check_done(&self) -> Result<(), String> {
        (self.record.working.get() == 0).then_some(()).ok_or_else(|| "the clients still work".into())
    }

    /// Judges a run that has this outcome. `None` if the loss meter does that, or the outcome says it all. A mistake in
    /// a script counts even if the deployment has not healed, since it may be the reason.
    pub async fn findings(
        clients: Option<&Clients>,
        run: &Run<dyn Topology>,
        outcome: &Result<(), String>,
    ) -> Option<Findings> {
        let is_wrong = |scripts: &Scripts| matches!(scripts.journal.borrow().stop, Some(Stop::Mistake(_)));
        clients
            .filter(|clients| outcome.is_ok() || clients.scripts.as_ref().is_some_and(is_wrong))?
            .conclude(run)
            .await
    }

    async fn conclude(&self, run: &Run<dyn Topology>) -> Option<Findings> {
        let (way, workload) = (run.topology.way(0), self.scenario.workload);
        match (&self.scripts, workload) {
            (Some(scripts), _) => {
                let checked = scripts.check(way).await;
                Some(Findings::of_script(&scripts.journal.borrow(), checked))
            }
            (None, Task::Lock | Task::Redlock) => Some(Findings::of_locks(
                &self.record.holds.borrow(),
                workload == Task::Lock,
                self.lossy_from(run),
            )),
            (None, Task::Jobs) => Some(self.conclude_jobs(run, way).await),
            (None, _) if self.scenario.has_regions() => {
                Some(regions::conclude(run, &self.scenario, &self.streams).await)
            }
            (None, _) => None,
        }
    }

    async fn conclude_jobs(&self, run: &Run<dyn Topology>, way: Way) -> Findings {
        let mut reader = Caller::new(Session::new(way, READING_MAX), &self.shared, self.began);
        match jobs::read_left(&Settings::of(&self.scenario), &mut reader, self.scenario.operations).await {
            Ok(left) => Findings::of_jobs(&self.record.jobs.borrow(), &left, self.lossy_from(run)),
            Err(why) => Findings::of(Judgement::Failed(why)),
        }
    }

    fn lossy_from(&self, run: &Run<dyn Topology>) -> Option<Duration> {
        // Regions can grant a lock or hand out a job twice without any fault.
        if self.scenario.has_regions() {
            return Some(Duration::ZERO);
        }
        // A group loses no write, but the TTL of a lock follows the clock of its primary.
        let ends_locks =
            |name: &str| self.scenario.workload == Task::Lock && name.starts_with(Harm::Clock.name());
        let (ledger, keeps_all) = (self.shared.ledger.borrow(), group::keeps_all(&*run.topology));
        let faults = ledger.faults().filter(|(name, _)| !keeps_all || ends_locks(name));
        let faults = faults.map(|(name, from)| (name, from.saturating_sub(self.began)));
        work::lossy_from(faults, 1 + self.scenario.replica_count(), self.scenario.kept())
    }
}

/// One connection of a client.
#[derive(Clone)]
struct Worker {
    clients: Clients,
    client: usize,
    way: Way,
    /// Counts the client's operations. All of its connections share it.
    next: Rc<Cell<u64>>,
}

impl Worker {
    async fn work(self) {
        match &self.clients.scripts {
            Some(scripts) => scripts.run(self.client + 1, self.way.clone()).await,
            None => self.operate_all().await,
        }
        self.clients.record.working.update(|working| working - 1);
    }

    async fn operate_all(&self) {
        let session = Session::new(self.way.clone(), self.patience());
        let mut caller = Caller::new(session, &self.clients.shared, self.clients.began);
        while let Some(number) = self.next_operation().await {
            if crate::variation::keeps_round() {
                self.operate(&mut caller, number).await;
            }
        }
    }

    fn patience(&self) -> Duration {
        let scenario = &self.clients.scenario;
        let waiting = Duration::from_millis(scenario.copies().map_or(0, |copies| copies.timeout_ms.into()));
        if scenario.workload == Task::Redlock { REDLOCK_PATIENCE } else { PATIENCE + waiting }
    }

    /// Waits until the client's next operation is due, and returns its number.
    async fn next_operation(&self) -> Option<u64> {
        let Clients { scenario, shared, began, .. } = &self.clients;
        let number = self.next.replace(self.next.get() + 1) * scenario.clients as u64 + self.client as u64;
        if number >= scenario.operations {
            return None;
        }
        let due = *began + Duration::from_secs_f64(number as f64 / scenario.rate);
        SimRuntime::sleep(due.saturating_sub(shared.now())).await;
        Some(number)
    }

    async fn operate(&self, caller: &mut Caller, number: u64) {
        let Clients { scenario, record, .. } = &self.clients;
        let settings = &Settings::of(scenario);
        let (hold, events) = match scenario.workload {
            Task::Lock => (lock::operate(settings, caller, number).await, Vec::new()),
            Task::Redlock => (lock::operate_redlock(settings, caller, number).await, Vec::new()),
            Task::Jobs => (None, jobs::operate(settings, caller, number).await),
            _ => return self.add(&mut caller.session, number).await,
        };
        record.holds.borrow_mut().extend(hold);
        record.jobs.borrow_mut().extend(events);
    }

    /// Adds a number to a set.
    async fn add(&self, session: &mut Session, number: u64) {
        let Clients { scenario, shared, .. } = &self.clients;
        let key = format!("set:{}", number % scenario.keys.unwrap_or(1)).into_bytes();
        let batch = Batch::plain(Effect::Append { key, element: number.to_string().into_bytes() });
        let (commands, copies) = (batch.commands(), scenario.copies());
        write(shared, session, self.client as u32, batch.effects, &commands, copies).await;
    }
}
