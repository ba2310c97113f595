//! The clients of a written scenario. Each operation has its own time, as in the harness.

use std::cell::Cell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use seawall::runtime::Runtime;
use seawall_checker::durability::Effect;
use seawall_scenario::{Scenario, Seats};

use crate::run::Run;
use crate::runtime::SimRuntime;
use crate::session::{Session, Way};
use crate::topology::Topology;
use crate::workload::batch::Batch;
use crate::workload::recorded::write;
use crate::workload::replicated::Shared;

/// The most operations of one client at a time. Each uses a connection of its own.
const IN_FLIGHT: usize = 8;
/// The timeout for a connection and for each reply. The time that WAIT may take is added.
const PATIENCE: Duration = Duration::from_secs(1);

/// The clients of a written scenario.
pub(super) struct Clients {
    working: Rc<Cell<usize>>,
}

impl Clients {
    /// Starts all clients.
    pub fn start(run: &Run<dyn Topology>, scenario: &Arc<Scenario>) -> Clients {
        let working = Rc::new(Cell::new(scenario.clients * IN_FLIGHT));
        for client in 0..scenario.clients {
            let own = client % scenario.node_count();
            let worker = Worker {
                client,
                scenario: scenario.clone(),
                shared: run.shared.clone(),
                way: if scenario.own_node { Way::Fixed(own) } else { run.topology.way(client) },
                next: Rc::default(),
                began: run.now(),
                working: working.clone(),
            };
            run.add_client(
                &format!("client {client}"),
                (scenario.clients_sit == Seats::Nodes).then_some(own),
                move || {
                    (0..IN_FLIGHT).for_each(|_| SimRuntime::spawn(worker.clone().work()));
                    std::future::pending()
                },
            );
        }
        Clients { working }
    }

    /// Checks that all clients have done their operations.
    pub fn check_done(&self) -> Result<(), String> {
        (self.working.get() == 0).then_some(()).ok_or_else(|| "the clients still work".into())
    }
}

/// One connection of a client.
#[derive(Clone)]
struct Worker {
    client: usize,
    scenario: Arc<Scenario>,
    shared: Shared,
    way: Way,
    /// Counts the client's operations. All of its connections share it.
    next: Rc<Cell<u64>>,
    began: Duration,
    working: Rc<Cell<usize>>,
}

impl Worker {
    async fn work(self) {
        let waiting =
            Duration::from_millis(self.scenario.copies().map_or(0, |copies| copies.timeout_ms.into()));
        let mut session = Session::new(self.way.clone(), PATIENCE + waiting);
        while let Some(number) = self.next_operation().await {
            self.add(&mut session, number).await;
        }
        self.working.set(self.working.get() - 1);
    }

    /// Waits until the client's next operation is due, and returns its number.
    async fn next_operation(&self) -> Option<u64> {
        let number =
            self.next.replace(self.next.get() + 1) * self.scenario.clients as u64 + self.client as u64;
        if number >= self.scenario.operations {
            return None;
        }
        let due = self.began + Duration::from_secs_f64(number as f64 / self.scenario.rate);
        SimRuntime::sleep(due.saturating_sub(self.shared.now())).await;
        Some(number)
    }

    /// Adds a number to a set.
    async fn add(&self, session: &mut Session, number: u64) {
        let key = format!("set:{}", number % self.scenario.keys.unwrap_or(1)).into_bytes();
        let batch = Batch::plain(Effect::Append { key, element: number.to_string().into_bytes() });
        let (commands, copies) = (batch.commands(), self.scenario.copies());
        write(&self.shared, session, self.client as u32, batch.effects, &commands, copies).await;
    }
}
