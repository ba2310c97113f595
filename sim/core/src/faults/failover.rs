//! FAILOVER as a fault. The injector sends one of its forms. Then it watches until another node is the
//! primary, or the failover has ended without that.

use std::time::Duration;

use seawall_checker::loss::Promotion;
use seawall_runtime::Runtime;

use super::FaultInjector;
use crate::client::Client;
use crate::deployment::{Number, address};
use crate::runtime::SimRuntime;

impl FaultInjector {
    /// Sends FAILOVER to the primary, and records the result.
    pub(super) async fn failover(&self) {
        let (deployment, old) = (&self.shared.deployment, self.shared.primary.get());
        if self.busy.get() {
            return;
        }
        let target = (old + 1 + self.below(deployment.len() as u64 - 1) as usize) % deployment.len();
        let (host, timeout) = (
            address(target).ip().to_string(),
            (1 + self.below(self.striker().pick(&[20, 2000]))).to_string(),
        );
        let form = self.below(6);
        let words: Vec<&str> = match form {
            0 => vec!["FAILOVER"],
            1 => vec!["FAILOVER", "TIMEOUT", &timeout],
            2 => vec!["FAILOVER", "TO", &host, "6379"],
            4.. => vec!["FAILOVER", "TO", &host, "6379", "TIMEOUT", &timeout],
            3 => vec!["FAILOVER", "TO", &host, "6379", "FORCE", "TIMEOUT", &timeout],
        };
        let is_forced = form == 3;
        // A server that is a primary already, after an aborted failover for example, is not the successor.
        let others: Vec<Number> =
            (0..deployment.len()).filter(|node| *node != old && !self.is_primary(*node)).collect();
        let decided = deployment.now();
        self.busy.set(true);
        let order = async {
            let mut client = Client::connect(address(old), Duration::from_millis(500)).await?;
            client.call(&words).await
        };
        // The failover may have started although the reply is lost.
        let _ = order.await;
        self.follow_failover(old, &others, is_forced, decided).await;
        self.busy.set(false);
    }

    fn is_primary(&self, node: Number) -> bool {
        self.shared.deployment.look(node).is_some_and(|look| look.upstream.is_none())
    }

    /// Watches until one of the others is the primary, the old one has given up the failover, or the time is over.
    async fn follow_failover(&self, old: Number, others: &[Number], is_forced: bool, decided: Duration) {
        let deployment = &self.shared.deployment;
        let abort_at = decided + self.millis(100, 4000);
        let give_up_at = decided + Duration::from_secs(6);
        let mut aborted = None;
        while deployment.now() < give_up_at {
            let is_promoted = |node: &Number| deployment.follows(*node).is_some() && self.is_primary(*node);
            if let Some(new) = others.iter().copied().find(is_promoted) {
                self.handed_over(old, new, is_forced, aborted, decided);
                return;
            }
            if deployment.now() > abort_at && aborted.is_none() {
                aborted = Some(deployment.now());
                if let Ok(mut client) = Client::connect(address(old), Duration::from_millis(500)).await {
                    let _ = client.call(&["FAILOVER", "ABORT"]).await;
                }
            }
            SimRuntime::sleep(Duration::from_millis(2)).await;
            if aborted.is_some() && deployment.now() > abort_at + Duration::from_secs(1) {
                break;
            }
        }
        self.sim().count("failover not done");
    }

    /// Records a finished failover. `aborted` is when the old primary was told to abort, if it was. From then
    /// on it may have accepted writes beside the new one, as Redis's documentation warns. All that it had
    /// acknowledged before must be there.
    fn handed_over(
        &self,
        old: Number,
        new: Number,
        is_forced: bool,
        aborted: Option<Duration>,
        decided: Duration,
    ) {
        let deployment = &self.shared.deployment;
        self.sim().count(if is_forced { "failover forced" } else { "failover done" });
        self.shared.ledger.borrow_mut().promoted(Promotion {
            node: new as u32,
            compared: if is_forced { Vec::new() } else { (0..deployment.len() as u32).collect() },
            is_furthest: !is_forced,
            decided,
            done: aborted.unwrap_or(deployment.now()),
            handed_over_by: (!is_forced).then_some(old as u32),
        });
        deployment.told(new, None);
        deployment.told(old, Some(new));
        self.shared.primary.set(new);
    }
}
