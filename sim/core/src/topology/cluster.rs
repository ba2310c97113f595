//! A cluster: primaries with replicas, each with a part of the hash slots.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use seawall_checker::loss::Ledger;

use super::{Pending, Topology};
use crate::cluster::Nodes;
use crate::deployment::Number;
use crate::invariant::cluster::{self, Rules};
use crate::session::Way;
use crate::workload::replicated::Shared;

/// Nodes give up CLUSTER FAILOVER after five seconds.
const HANDOVER_MAX: Duration = Duration::from_secs(6);

/// The nodes of a cluster. Its ledger allows no loss until the scenario says which.
pub struct Cluster {
    pub nodes: Nodes,
    pub rules: Rc<RefCell<Rules>>,
    shared: Shared,
}

impl Cluster {
    pub fn new(nodes: Nodes) -> Cluster {
        let (shared, rules) = (Shared::watched(&nodes.deployment), Rc::<RefCell<Rules>>::default());
        shared.ledger.replace(Ledger::of_cluster(nodes.layout.nodes as u32));
        cluster::watch(&nodes, &rules, &shared.onlooker);
        Cluster { nodes, rules, shared }
    }

    async fn fail_over(&self, to: Number) -> Option<Number> {
        self.nodes.call(to, "CLUSTER FAILOVER").await.ok()?;
        let is_primary = || self.nodes.primaries().contains(&to).then_some(()).ok_or_else(String::new);
        self.shared.wait(HANDOVER_MAX, "after CLUSTER FAILOVER", is_primary).await.ok().map(|()| to)
    }
}

impl Topology for Cluster {
    fn shared(&self) -> &Shared {
        &self.shared
    }

    fn form(&self) -> Pending<'_, Result<(), String>> {
        Box::pin(self.nodes.form())
    }

    fn primaries(&self) -> Vec<Number> {
        self.nodes.primaries()
    }

    fn way(&self, client: usize) -> Way {
        Way::Cluster { nodes: self.nodes.layout.nodes, entry: client % self.nodes.layout.nodes }
    }

    fn check_order(&self) -> Result<(), String> {
        self.nodes.check_order()
    }

    fn check_copies(&self) -> Result<(), String> {
        self.nodes.check_calm()?;
        self.nodes.check_jobs_ended()?;
        self.nodes.check_copies()?;
        self.nodes.check_strays()
    }

    fn copies(&self) -> Vec<Vec<Number>> {
        vec![self.nodes.primaries()]
    }

    fn hand_over(&self, to: Number) -> Pending<'_, Option<Number>> {
        Box::pin(self.fail_over(to))
    }

    fn move_slots(&self, lasting: Duration) -> Pending<'_, usize> {
        Box::pin(self.nodes.keep_migrating(lasting))
    }

    fn describe(&self) -> String {
        self.nodes.describe()
    }
}
