//! One primary with replicas, watched by sentinels.

use std::time::Duration;

use seawall_runtime::Runtime;

use super::{Machine, Pending, Topology, check_followers};
use crate::client::Client;
use crate::deployment::{Deployment, Number};
use crate::invariant::sentinel::agreement;
use crate::runtime::SimRuntime;
use crate::sentinels::{Sentinels, Watcher, primary_name};
use crate::session::Way;
use crate::workload::replicated::Shared;

/// The longest wait for a failover that was requested.
const HANDOVER_MAX: Duration = Duration::from_secs(15);
const PATIENCE: Duration = Duration::from_secs(1);

/// Servers and their sentinels.
pub struct Sentinel {
    pub sentinels: Sentinels,
    shared: Shared,
}

impl Sentinel {
    /// `down_after` is `down-after-milliseconds`.
    pub fn new(deployment: &Deployment, sentinels: Sentinels, down_after: Duration) -> Sentinel {
        Sentinel::among(Shared::watched(deployment), sentinels, down_after)
    }

    /// Only the nodes of this state belong to it.
    pub fn among(shared: Shared, sentinels: Sentinels, down_after: Duration) -> Sentinel {
        SimRuntime::spawn(Watcher::new(&shared, &sentinels, down_after).watch());
        Sentinel { sentinels, shared }
    }

    /// Checks that no server is a replica of a replica. Sentinels would close its clients when they correct that.
    fn check_star(&self) -> Result<(), String> {
        let primary = self.shared.primary.get();
        let followed = |node| Some(self.shared.deployment.look(node)?.upstream?.0);
        let stray =
            self.members().into_iter().find(|node| *node != primary && followed(*node) != Some(primary));
        stray.map_or(Ok(()), |stray| Err(format!("node {stray} does not follow node {primary} itself")))
    }

    async fn fail_over(&self, sentinel: usize) -> Option<Number> {
        let old = self.shared.primary.get();
        let mut client = Client::connect(self.sentinels.address(sentinel), PATIENCE).await.ok()?;
        client
            .call(&["SENTINEL", "FAILOVER", &primary_name()])
            .await
            .ok()
            .filter(|reply| reply.as_error().is_none())?;
        let is_replaced = || (self.shared.primary.get() != old).then_some(()).ok_or_else(String::new);
        self.shared.wait(HANDOVER_MAX, "after SENTINEL FAILOVER", is_replaced).await.ok()?;
        Some(self.shared.primary.get())
    }
}

impl Topology for Sentinel {
    fn shared(&self) -> &Shared {
        &self.shared
    }

    /// The first sentinels share the partitions of the node with their number, the others those of the last node.
    fn machines(&self) -> Vec<Machine> {
        let (first, last) = (self.shared.nodes.start, self.shared.nodes.end - 1);
        let machine = |(number, id): (usize, _)| Machine { id, seat: Some(last.min(first + number)) };
        self.sentinels.ids().into_iter().enumerate().map(machine).collect()
    }

    fn way(&self, client: usize) -> Way {
        let seat = client % self.shared.nodes.len();
        Way::Sentinel(self.sentinels.address(seat % self.sentinels.len()))
    }

    fn check_awake(&self) -> Result<(), String> {
        let sights = self.sentinels.look_at_all();
        let asleep = sights.iter().position(|sight| sight.as_ref().is_none_or(|sight| sight.is_in_tilt));
        asleep.map_or(Ok(()), |number| Err(format!("sentinel {number} is down or in TILT mode")))
    }

    fn check_order(&self) -> Result<(), String> {
        let members = self.members();
        self.check_star()?;
        agreement::check(&self.sentinels, self.shared.primary.get(), members.len())?;
        check_followers(&self.shared, &members)
    }

    /// The sentinels choose the new primary themselves.
    fn hand_over(&self, to: Number) -> Pending<'_, Option<Number>> {
        Box::pin(self.fail_over(to % self.sentinels.len()))
    }

    fn describe(&self) -> String {
        self.sentinels.describe_all()
    }
}
