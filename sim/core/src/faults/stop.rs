//! An orderly stop as a fault: SIGTERM or SHUTDOWN. Then the node is started again, or a replica that has all
//! its data is promoted.
//!
//! After a successful stop, nothing that the node had acknowledged may be missing. This holds for its own
//! files, if it keeps any, and for a replica at its offset. A primary that stopped before `shutdown-timeout`
//! was over must have waited for its replicas.

use std::time::Duration;

use seawall_checker::loss::{Kept, Promotion};
use seawall_runtime::Runtime;
use seawall_scenario::Harm;

use super::{FaultInjector, apply};
use crate::client::Client;
use crate::deployment::{Look, Number, Stopped, address};
use crate::environment::Status;
use crate::events::{Rule, Step};
use crate::runtime::SimRuntime;

const ORDERLY: Rule =
    Rule::new("orderly-stop", "A stop within shutdown-timeout leaves no connected replica behind.")
        .after(Step::End);

/// How a node is told to stop.
#[derive(Clone, Copy, Debug)]
struct Order {
    /// The command. If it is empty, the node gets SIGTERM.
    words: &'static [&'static str],
    /// Whether the node waits for its replicas.
    waits: bool,
    /// Whether the node saves a snapshot. `None` means that it does if it has save points.
    saves: Option<bool>,
    /// Whether the node stops even if its files do not hold all data.
    is_forced: bool,
    /// Whether SHUTDOWN ABORT follows.
    is_aborted: bool,
}

const SIGTERM: Order = Order { words: &[], waits: true, saves: None, is_forced: false, is_aborted: false };
const SHUTDOWN: Order = Order { words: &["SHUTDOWN"], ..SIGTERM };
const ORDERS: [Order; 10] = [
    SIGTERM,
    SIGTERM,
    SIGTERM,
    SHUTDOWN,
    SHUTDOWN,
    Order { words: &["SHUTDOWN", "SAVE"], saves: Some(true), ..SHUTDOWN },
    Order { words: &["SHUTDOWN", "NOSAVE"], saves: Some(false), ..SHUTDOWN },
    Order { words: &["SHUTDOWN", "NOW"], waits: false, ..SHUTDOWN },
    Order { words: &["SHUTDOWN", "FORCE"], is_forced: true, ..SHUTDOWN },
    Order { is_aborted: true, ..SHUTDOWN },
];

/// The default `shutdown-timeout` of 10 seconds, minus a margin for clocks that drift.
const TIMEOUT: Duration = Duration::from_secs(9);
/// The node is given this time to stop. After it, the node counts as still running.
const PATIENCE: Duration = Duration::from_secs(12);

impl FaultInjector {
    /// Tells a node to stop. Then it is started again, or replaced by a replica.
    pub(super) async fn stop(&self, victim: Number) {
        let is_primary = victim == self.shared.primary.get();
        let is_running = self.sim().status(self.shared.deployment.id(victim)) == Status::Running;
        // A failover or another stop of the primary has to end first.
        if !is_running || is_primary && self.busy.get() {
            return;
        }
        if is_primary {
            self.busy.set(true);
        }
        // This makes the last save or the last sync of the AOF slow. A write that got past the pause of
        // writes in that time would be lost.
        let is_slow = self.below(2) == 0;
        if is_slow {
            self.striker().break_disk(self.shared.deployment.id(victim), Harm::SlowDisk);
        }
        self.stop_and_go_on(victim, is_primary).await;
        if is_slow {
            apply::mend_disk(self.sim(), self.shared.deployment.id(victim), Harm::SlowDisk);
        }
        if is_primary {
            self.busy.set(false);
        }
    }

    async fn stop_and_go_on(&self, victim: Number, is_primary: bool) {
        let (deployment, order) = (&self.shared.deployment, ORDERS[self.below(ORDERS.len() as u64) as usize]);
        let Some(before) = deployment.look(victim) else { return };
        let keeps_all = deployment.inspect(victim, |engine| {
            let saves = order.saves.unwrap_or(!engine.config.save.0.is_empty());
            !order.is_forced && (engine.config.appendonly || saves)
        });
        let asked = deployment.now();
        self.send(victim, order).await;
        // A shutdown that a pause has delayed may outlast the patience. Then nobody else would start the node again.
        let is_ending = || deployment.inspect(victim, |engine| engine.shutdown.is_under_way()) == Some(true);
        while deployment.is_up(victim)
            && deployment.now() < asked + PATIENCE * if is_ending() { 2 } else { 1 }
        {
            SimRuntime::sleep(Duration::from_millis(1)).await;
        }
        if deployment.is_up(victim) {
            self.sim().count("orderly stop not done");
            return;
        }
        let Some(last) = deployment.stopped(victim).filter(|last| last.look.life == before.life) else {
            // Another fault has ended the process first.
            return self.come_back(victim, is_primary);
        };
        self.sim().count("orderly stop done");
        if order.waits && deployment.now() < asked + TIMEOUT {
            self.check_replicas(victim, asked, (&before, &last));
        }
        // Data that are under way may still arrive.
        SimRuntime::sleep(self.millis(1, 400)).await;
        let successor = self.successor(victim, &last.look).filter(|_| is_primary && self.below(2) == 0);
        // If another fault has started the node again, it has taken writes that no replica has.
        let successor = successor.filter(|_| !deployment.is_up(victim));
        if let Some(successor) = successor {
            self.promote_after_stop(victim, successor, asked).await;
        }
        SimRuntime::sleep(self.millis(1, 3000)).await;
        if keeps_all == Some(true) && last.look.is_settled {
            self.shared.restart(victim, Kept::All);
        } else {
            self.come_back(victim, is_primary && successor.is_none());
        }
    }

    async fn send(&self, victim: Number, order: Order) {
        if order.words.is_empty() {
            return self.shared.deployment.terminate(victim);
        }
        SimRuntime::spawn(async move {
            if let Ok(mut client) = Client::connect(address(victim), PATIENCE).await {
                // There is a reply only if the node does not stop.
                let _ = client.call(order.words).await;
            }
        });
        if order.is_aborted {
            SimRuntime::sleep(self.millis(1, 1500)).await;
            if let Ok(mut client) = Client::connect(address(victim), Duration::from_millis(500)).await {
                // It may have stopped already, or return an error.
                let _ = client.call(&["SHUTDOWN", "ABORT"]).await;
            }
        }
    }

    /// Checks that replicas have all data of the stopped node, if they followed its replication stream all
    /// the time.
    fn check_replicas(&self, victim: Number, asked: Duration, (before, last): (&Look, &Stopped)) {
        let deployment = &self.shared.deployment;
        let followed = |look: &Look, node: Number| look.streaming.iter().any(|(replica, _)| *replica == node);
        let has_new_links = before.answered != last.look.answered;
        if last.look.is_in_script {
            self.sim().count("orderly stop in the middle of a script");
        }
        let behind = (0..deployment.len()).find(|node| {
            followed(before, *node)
                && followed(&last.look, *node)
                && self.shared.onlooker.is_steady_since(*node, asked)
                && self.lacks_something(*node, last)
        });
        if let Some(behind) = behind.filter(|_| !has_new_links) {
            let text = format!(
                "node {victim} has stopped in order before its timeout, and node {behind} lacks what it had\n{:?}",
                last.look
            );
            self.shared.onlooker.accuse(ORDERLY.broken(text).servers([victim, behind]).since(asked).into());
        }
    }

    /// Whether a replica lacks data that the node had when it stopped.
    fn lacks_something(&self, replica: Number, last: &Stopped) -> bool {
        let deployment = &self.shared.deployment;
        if last.look.is_in_script {
            // The node also has the first part of a suspended script's writes, so the data differ. That part
            // was neither acknowledged nor replicated, so only the offsets are compared.
            let has = deployment.look(replica).map(|look| look.stream.offset());
            return has.is_some_and(|has| has < last.look.stream.offset());
        }
        deployment.fingerprint(replica).is_some_and(|data| data != last.fingerprint)
    }

    /// Picks a replica that has all data that the node had when it stopped.
    fn successor(&self, stopped: Number, last: &Look) -> Option<Number> {
        let deployment = &self.shared.deployment;
        let has_all = |node: &Number| {
            deployment
                .look(*node)
                .is_some_and(|look| look.is_settled && look.id() == last.id() && look.offset >= last.offset)
        };
        let all: Vec<Number> =
            (0..deployment.len()).filter(|node| *node != stopped).filter(has_all).collect();
        all.get(self.below(all.len() as u64) as usize).copied()
    }

    async fn promote_after_stop(&self, old: Number, new: Number, asked: Duration) {
        let deployment = &self.shared.deployment;
        self.sim().count("promotion after an orderly stop");
        self.shared.ledger.borrow_mut().promoted(Promotion {
            node: new as u32,
            compared: (0..deployment.len() as u32).collect(),
            is_furthest: true,
            decided: asked,
            done: deployment.now(),
            handed_over_by: Some(old as u32),
        });
        deployment.told(old, Some(new));
        // This is set before the order is sent, since the node may obey although its reply is lost.
        self.shared.primary.set(new);
        let order = async {
            let mut client = Client::connect(address(new), Duration::from_millis(500)).await?;
            client.call(&["REPLICAOF", "NO", "ONE"]).await
        };
        if order.await.is_ok() {
            deployment.told(new, None);
        }
    }
}
