//! A simulated operator that keeps one primary in a deployment. It stands in for Sentinel.
//!
//! It runs on a machine of its own, and knows only what the nodes answer. When the primary has been silent
//! for some time, it asks all other nodes for their replication offsets. It promotes one of them by its rule,
//! and tells all others to follow the new primary. A node that comes back with another role is told again.
//!
//! A replica may refuse a primary that has lost its data (promise P15 in docs/promises.md). Then the operator
//! either promotes a replica, or confirms that the primary's data are the right ones.
//!
//! It records its decisions in the loss meter's ledger. A promotion is recorded before the command is sent.

use std::cell::Cell;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::loss::Promotion;
use seawall_runtime::Runtime;
pub use seawall_scenario::Successor as Rule;
use seawall_scenario::{Candidates, Silence, State, View, is_failing_over};

use crate::client::Client;
use crate::deployment::{Number, address, number_of};
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::workload::replicated::Shared;

/// Which node follows which.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Shape {
    /// All replicas follow the primary.
    Star,
    /// Each replica follows the node with the next lower number. The first one follows the primary.
    Chain,
}

/// A simulated operator, which does failovers without Sentinel.
#[derive(Debug)]
pub struct Operator {
    /// State shared with the clients.
    pub shared: Shared,
    /// Its own random numbers.
    pub random: Random,
    /// Which replica it promotes.
    pub rule: Rule,
    /// How the nodes should follow each other.
    pub shape: Shape,
    /// Whether it promotes replicas at all.
    pub promotes: bool,
    /// How long the primary may be silent before a replica is promoted.
    pub down_after: Duration,
    /// Set while a FAILOVER or an orderly stop of the primary is under way. The operator does nothing then.
    pub busy: Rc<Cell<bool>>,
    /// The replication ID by which it compares offsets. It is the one of the last primary when that last
    /// answered, or the one whose data the last promotion was meant to keep.
    pub replication_id: String,
}

/// The timeout for answers of a node.
const PATIENCE: Duration = Duration::from_millis(400);
/// The time between two checks.
const PERIOD: Duration = Duration::from_millis(200);

impl Operator {
    /// Runs until the end of the simulation.
    pub async fn keep_watch(mut self) {
        let mut silence = Silence::new(self.down_after);
        loop {
            SimRuntime::sleep(PERIOD).await;
            if self.busy.get() {
                silence.end();
                continue;
            }
            let primary = self.shared.primary.get();
            let answer = ask(primary, PATIENCE).await;
            if self.shared.primary.get() != primary || self.busy.get() {
                continue;
            }
            match answer {
                Ok(answer) => {
                    silence.end();
                    if !answer.is_primary {
                        self.confirm(primary).await;
                        continue;
                    }
                    self.replication_id = answer.id;
                }
                Err(_) => {
                    if silence.is_dead(self.shared.deployment.now()) && self.promotes {
                        self.promote("promotion after silence").await;
                        silence.end();
                        continue;
                    }
                }
            }
            self.tell_all().await;
        }
    }

    /// The primary reports that it is a replica. It has not got the last order, or came back with an older
    /// configuration. It is promoted again.
    async fn confirm(&mut self, primary: Number) {
        let decided = self.shared.deployment.now();
        self.note(primary, Vec::new(), false, decided);
        let _ = order(primary, &["REPLICAOF", "NO", "ONE"]).await;
        self.shared.deployment.told(primary, None);
    }

    /// Tells every other node which one to follow.
    async fn tell_all(&mut self) {
        for node in 0..self.shared.deployment.len() {
            let primary = self.shared.primary.get();
            if node == primary || self.busy.get() {
                continue;
            }
            let wanted = self.upstream_of(node, primary);
            let host = self.shared.deployment.host(wanted);
            let Ok(view) = ask(node, PATIENCE).await else { continue };
            if self.shared.primary.get() != primary || self.busy.get() {
                return;
            }
            let is_told = !view.is_primary && view.follows == Some(wanted);
            if !is_told {
                if view.is_primary {
                    self.shared.deployment.sim().count("primary made a replica");
                }
                if order(node, &["REPLICAOF", &host, "6379"]).await.is_ok() {
                    self.shared.deployment.told(node, Some(wanted));
                }
            }
        }
    }

    fn upstream_of(&self, node: Number, primary: Number) -> Number {
        let before = (0..node).rev().find(|other| *other != primary);
        match self.shape {
            Shape::Chain => before.unwrap_or(primary),
            Shape::Star => primary,
        }
    }

    /// Promotes one of the other nodes, if any answers.
    async fn promote(&mut self, why: &str) {
        let old = self.shared.primary.get();
        let decided = self.shared.deployment.now();
        let mut answers = Vec::new();
        for node in self.shuffled() {
            if let (true, Ok(view)) = (node != old, ask(node, PATIENCE).await) {
                answers.push((node, view));
            }
        }
        // When the clients have stopped, the data are about to be read.
        if self.shared.primary.get() != old || self.busy.get() || self.shared.stop.get() {
            return;
        }
        let candidates = Candidates::new(answers);
        let Some(chosen) = candidates.choose(self.rule, &self.replication_id, &mut self.random) else {
            return;
        };
        let compared = candidates.with_id(&self.replication_id);
        // A replica may have started a full resync since it answered.
        let is_steady = |node: &Number| self.shared.onlooker.is_steady_since(*node, decided);
        let steady: Vec<Number> = compared.numbers().into_iter().filter(is_steady).collect();
        let is_furthest = compared.is_furthest(chosen) && steady.len() == compared.numbers().len();
        let sim = self.shared.deployment.sim();
        sim.count(why);
        sim.count(if is_furthest { "promoted the furthest" } else { "promoted another" });
        self.note(chosen, steady, is_furthest, decided);
        // This is set before the order is sent, since the node may obey although its reply is lost.
        self.shared.primary.set(chosen);
        if order(chosen, &["REPLICAOF", "NO", "ONE"]).await.is_ok() {
            self.shared.deployment.told(chosen, None);
        }
    }

    fn note(&self, node: Number, compared: Vec<Number>, is_furthest: bool, decided: Duration) {
        self.shared.ledger.borrow_mut().promoted(Promotion {
            node: node as u32,
            compared: compared.into_iter().map(|node| node as u32).collect(),
            is_furthest,
            decided,
            done: self.shared.deployment.now(),
            handed_over_by: None,
        });
    }

    fn shuffled(&mut self) -> Vec<Number> {
        let mut nodes: Vec<Number> = (0..self.shared.deployment.len()).collect();
        for last in (1..nodes.len()).rev() {
            nodes.swap(last, self.random.below(last as u64 + 1) as usize);
        }
        nodes
    }
}

/// Asks a node for its replication state.
pub(crate) async fn ask(node: Number, patience: Duration) -> io::Result<View> {
    let mut client = Client::connect(address(node), patience).await?;
    let reply = client.call(&["INFO", "replication"]).await?;
    let info = reply.as_bytes().ok_or_else(|| io::Error::other(format!("{reply:?}")))?;
    Ok(State::of_info(&String::from_utf8_lossy(info)).view(number_of))
}

/// Sends a command to a node. An error reply is an error.
async fn order(node: Number, words: &[&str]) -> io::Result<()> {
    let mut client = Client::connect(address(node), PATIENCE).await?;
    match client.call(words).await? {
        Value::Error(text) => {
            if is_failing_over(&text) {
                client.call(&["FAILOVER", "ABORT"]).await?;
            }
            Err(io::Error::other(String::from_utf8_lossy(&text).into_owned()))
        }
        _ => Ok(()),
    }
}
