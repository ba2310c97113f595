//! The operator of written scenarios, in the simulated world. `seawall_scenario::Operator` makes the
//! decisions. This module asks the nodes and sends the orders.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::loss::Promotion;
use seawall_runtime::Runtime;
use seawall_scenario::{Operator, Order, Rule, View, is_failing_over};

use super::Machine;
use crate::client::Client;
use crate::deployment::{Number, address};
use crate::failover;
use crate::runtime::SimRuntime;
use crate::workload::replicated::Shared;

/// Time between two checks. A node that does not answer within this time counts as silent.
const PERIOD: Duration = Duration::from_millis(500);
/// The timeout of FAILOVER. After it the old primary stays the primary.
const HANDOVER_MAX: Duration = Duration::from_secs(3);

/// The operator, with its decisions so far.
#[derive(Clone)]
pub struct OperatorTask {
    shared: Shared,
    operator: Rc<RefCell<Operator>>,
    /// Set while a FAILOVER is under way. The operator does nothing then.
    is_busy: Rc<Cell<bool>>,
}

impl OperatorTask {
    pub fn new(shared: &Shared, rule: Rule, down_after: Duration) -> OperatorTask {
        let operator = Rc::new(RefCell::new(Operator::new(rule, down_after)));
        OperatorTask { shared: shared.clone(), operator, is_busy: Rc::default() }
    }

    /// Starts the operator, unless there is only one node. It shares the partitions of the last node.
    pub fn start(&self) -> Option<Machine> {
        let sim = self.shared.deployment.sim();
        let (task, last) = (self.clone(), self.shared.deployment.len() - 1);
        let keep_watch = move || task.clone().keep_watch();
        (last > 0)
            .then(|| Machine { id: sim.add_node("operator", [10, 0, 3, 1], keep_watch), seat: Some(last) })
    }

    async fn keep_watch(self) {
        loop {
            SimRuntime::sleep(PERIOD).await;
            if self.is_busy.get() {
                continue;
            }
            let decided = self.shared.now();
            let mut views = Vec::new();
            for node in 0..self.shared.deployment.len() {
                views.push(ask(node).await.ok());
            }
            if self.is_busy.get() {
                continue;
            }
            let orders = self.operator.borrow_mut().look(decided, &views);
            let primary = self.operator.borrow().primary;
            for order in orders {
                if let Order::Promote { node, compared } = &order {
                    self.note(*node, compared, None, decided);
                }
                self.carry_out(&order, primary).await;
            }
            self.shared.primary.set(primary);
        }
    }

    /// Sends an order to a node. If it does not arrive, the next check repeats it.
    async fn carry_out(&self, order: &Order, primary: Number) {
        let (node, host) = (order.node(), address(primary).ip().to_string());
        let follows = matches!(order, Order::Follow(_)).then_some(primary);
        match call(node, &order.request(&host, "6379")).await {
            Ok(reply) if reply.as_error().is_none() => self.shared.deployment.told(node, follows),
            Ok(reply) if reply.as_error().is_some_and(is_failing_over) => {
                let _ = call(node, &["FAILOVER", "ABORT"]).await;
            }
            _ => {}
        }
    }

    fn note(&self, node: Number, compared: &[Number], from: Option<Number>, decided: Duration) {
        self.shared.ledger.borrow_mut().promoted(Promotion {
            node: node as u32,
            compared: compared.iter().map(|node| *node as u32).collect(),
            is_furthest: !compared.is_empty(),
            decided,
            done: self.shared.now(),
            handed_over_by: from.map(|node| node as u32),
        });
    }

    /// Makes the primary hand over to this replica by FAILOVER. Returns whether it succeeded.
    pub async fn hand_over(&self, to: Number) -> bool {
        self.is_busy.set(true);
        let (from, decided) = (self.operator.borrow().primary, self.shared.now());
        let is_done = from != to && fail_over(from, to).await;
        if is_done {
            self.operator.borrow_mut().primary = to;
            self.shared.primary.set(to);
            let all: Vec<Number> = (0..self.shared.deployment.len()).collect();
            self.note(to, &all, Some(from), decided);
            self.shared.deployment.told(to, None);
            self.shared.deployment.told(from, Some(to));
        }
        self.is_busy.set(false);
        is_done
    }
}

async fn fail_over(from: Number, to: Number) -> bool {
    let (host, timeout) = (address(to).ip().to_string(), HANDOVER_MAX.as_millis().to_string());
    let asked = call(from, &["FAILOVER", "TO", &host, "6379", "TIMEOUT", &timeout]).await;
    if !matches!(asked, Ok(reply) if reply.as_error().is_none()) {
        return false;
    }
    let deadline = SimRuntime::now() + 2 * HANDOVER_MAX;
    while SimRuntime::now() < deadline {
        let (old, new) = (ask(from).await, ask(to).await);
        match (old.map(|view| view.is_primary), new.map(|view| view.is_primary)) {
            (Ok(false), Ok(true)) => return true,
            _ => SimRuntime::sleep(Duration::from_millis(20)).await,
        }
    }
    false
}

async fn call(node: Number, words: &[&str]) -> std::io::Result<Value> {
    Client::connect(address(node), PERIOD).await?.call(words).await
}

async fn ask(node: Number) -> std::io::Result<View> {
    failover::ask(node, PERIOD).await
}
