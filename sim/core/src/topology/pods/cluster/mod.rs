//! A cluster whose members change.

mod moves;
mod procedures;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use seawall_checker::loss::{Allowance, Cause, Kept};
use seawall_data::keyspace::hash_slot;
use seawall_ha::cluster::NodeId;
use seawall_runtime::Runtime;
use seawall_scenario::Scenario;

use super::Pods;
use crate::cluster::Nodes;
use crate::deployment::Number;
use crate::file_copies::{Files, NODES_CONF};
use crate::invariant::operated::{self, Record, Rise, Watched};
use crate::runtime::SimRuntime;
use crate::session::Way;
use crate::topology::{Cluster, Operated, Pending, Topology};
use crate::workload::replicated::Shared;

/// A healthy cluster serves within this time plus three node timeouts. Patience with a replica takes 10 s of it.
const SERVICE_MAX: Duration = Duration::from_secs(25);
/// A reply that was under way when data were dropped reaches its client within this time.
const REPLY_MAX: Duration = Duration::from_secs(2);

/// A cluster with an operator.
pub struct ClusterPods {
    pods: Pods,
    cluster: Cluster,
    /// The nodes.conf that each member had when it had joined.
    first_files: RefCell<BTreeMap<Number, Files>>,
    /// The ids of the nodes that were removed.
    gone: RefCell<Vec<NodeId>>,
    /// Until when keys have moved to other nodes. A node may lose what others have acknowledged until then.
    moved_until: Cell<Option<Duration>>,
    /// Whether a primary has gone back to an earlier state since a move. Keys that it had given away may be back.
    may_have_strays: Cell<bool>,
}

impl ClusterPods {
    /// There is a server for each machine of the scenario. None has run yet.
    pub fn start(cluster: Cluster, scenario: &Scenario) -> Rc<ClusterPods> {
        let topology = Rc::new(ClusterPods {
            pods: Pods::new(cluster.shared(), scenario, scenario.node_count()),
            cluster,
            first_files: RefCell::default(),
            gone: RefCell::default(),
            moved_until: Cell::new(None),
            may_have_strays: Cell::new(false),
        });
        SimRuntime::spawn(operated::watch(topology.clone()));
        topology
    }

    fn nodes(&self) -> &Nodes {
        &self.cluster.nodes
    }

    fn keep_first_file(&self, node: Number) {
        self.first_files.borrow_mut().insert(node, self.pods.files(node).only(&[NODES_CONF]));
    }

    /// Allows the loss of what any node has acknowledged until this time.
    fn allow_loss_until(&self, end: Duration) {
        let (mut ledger, time) =
            (self.pods.shared.ledger.borrow_mut(), Duration::ZERO..end.saturating_add(REPLY_MAX));
        for node in 0..self.pods.deployment().len() as u32 {
            ledger.allow(Allowance::Acknowledged { node, time: time.clone(), cause: Cause::Restarted });
        }
    }

    /// A slot of a node's shard.
    fn slot_of(&self, node: Number) -> Result<u16, String> {
        let slot = self.nodes().view(node, |cluster| cluster.my_head().slots.iter().next());
        slot.flatten().ok_or_else(|| format!("node {node} is down, or its shard has no slots"))
    }

    /// A key of a node's shard that no client of the scenario uses.
    fn own_key(&self, node: Number, purpose: &str) -> Result<String, String> {
        let slot = self.slot_of(node)?;
        let keys =
            (0..).map(|number| format!("set:{purpose}-{}-{number}", self.pods.shared.now().as_millis()));
        let is_its =
            |key: &String| hash_slot(key.as_bytes()) == slot || self.is_responsible(node, key.as_bytes());
        keys.into_iter().find(is_its).ok_or_else(String::new)
    }
}

impl Watched for ClusterPods {
    fn record(&self) -> &Record {
        &self.pods.record
    }

    fn check_service(&self) -> Result<(), String> {
        self.members().into_iter().try_for_each(|node| {
            let outage = |cluster: &seawall_ha::cluster::Cluster| match cluster.down() {
                Some((why, _)) => Some(why),
                None => cluster.delays_writes().then_some("its writes wait"),
            };
            match self.nodes().view(node, outage) {
                Some(None) => self.pods.check_unpaused(node),
                Some(Some(why)) => Err(format!("node {node} is down: {why}")),
                None => Err(format!("node {node} does not run")),
            }
        })?;
        self.nodes().check_owners()
    }

    fn service_max(&self) -> Duration {
        3 * self.nodes().layout.timeout + SERVICE_MAX
    }

    fn can_replace(&self, _primary: Number) -> bool {
        let voters =
            self.members().into_iter().filter_map(|node| self.nodes().view(node, |it| it.voters().count()));
        self.pods.protects_data && 2 * self.primaries().len() > voters.max().unwrap_or_default()
    }

    fn is_responsible(&self, node: Number, key: &[u8]) -> bool {
        self.nodes().sees(node, |cluster| cluster.my_head().slots.contains(hash_slot(key)))
    }

    fn on_rise(&self, node: Number, how: Rise) {
        let is_new = self.slot_of(node).is_err();
        let may_lack = !is_new && (how == Rise::Promoted || self.pods.shared.kept(node) != Kept::All);
        if let Some(until) = self.moved_until.get().filter(|_| may_lack) {
            self.may_have_strays.set(true);
            self.allow_loss_until(until.min(self.pods.shared.now()));
        }
    }
}

impl Topology for ClusterPods {
    fn shared(&self) -> &Shared {
        &self.pods.shared
    }

    fn operated(&self) -> Option<&dyn Operated> {
        Some(self)
    }

    fn form(&self) -> Pending<'_, Result<(), String>> {
        Box::pin(async {
            self.pods.record.during_fault(self.cluster.form()).await?;
            self.members().into_iter().for_each(|node| self.keep_first_file(node));
            Ok(())
        })
    }

    fn primaries(&self) -> Vec<Number> {
        self.cluster.primaries()
    }

    fn way(&self, client: usize) -> Way {
        Way::Cluster { nodes: self.pods.deployment().len(), entry: client % self.nodes().layout.nodes }
    }

    fn check_order(&self) -> Result<(), String> {
        self.cluster.check_order()
    }

    /// A node deletes no key at its start. `redis-cli --cluster fix` would have to deal with those of other shards.
    fn check_copies(&self) -> Result<(), String> {
        match self.may_have_strays.get() {
            true => self.nodes().check_calm().and_then(|()| self.nodes().check_copies()),
            false => self.cluster.check_copies(),
        }
    }

    fn copies(&self) -> Vec<Vec<Number>> {
        self.cluster.copies()
    }

    fn hand_over(&self, to: Number) -> Pending<'_, Option<Number>> {
        self.cluster.hand_over(to)
    }

    fn move_slots(&self, lasting: Duration) -> Pending<'_, usize> {
        self.moved_until.set(self.moved_until.get().max(Some(self.pods.shared.now() + lasting)));
        self.cluster.move_slots(lasting)
    }

    fn describe(&self) -> String {
        self.cluster.describe()
    }
}
