//! A strong cluster: each shard is a group. Node n belongs to shard n modulo their number.
//!
//! | file | what it does |
//! |---|---|
//! | `moves` | the operator moves slots |
//! | `procedures` | it forms the cluster, adds and removes shards, and repairs it |
//! | `order` | checks that jobs have ended and hints agree |

mod moves;
mod order;
mod procedures;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::loss::Ledger;
use seawall_ha::cluster::SlotSet;
use seawall_ha::shard::ShardState;

use super::{Group, OperatedGroup, Pending, Topology};
use crate::bugs::Bug;
use crate::deployment::{Deployment, Number, address};
use crate::invariant::Onlooker;
use crate::invariant::shards::{Shards, check_copy};
use crate::session::{Outcome, Session, Way};
use crate::simulation::Simulation;
use crate::workload::replicated::Shared;
use crate::world::World;

/// The number of a shard.
pub type Shard = usize;

/// The groups of a cluster, also those that have left it. Its ledger allows no loss.
pub struct StrongCluster {
    shared: Shared,
    groups: Vec<OperatedGroup>,
    /// `group-timeout`.
    pub timeout: Duration,
    pub rules: Rc<RefCell<Shards>>,
    /// The slots of the operator's latest job.
    pub moving: RefCell<SlotSet>,
}

impl StrongCluster {
    /// Starts this number of groups with this number of members. `config` gives a node's other lines.
    pub fn start(
        sim: &Simulation,
        bug: Option<Bug>,
        (shards, members): (usize, usize),
        timeout: Duration,
        config: impl FnMut(Number) -> String,
    ) -> StrongCluster {
        StrongCluster::start_at_sites(sim, bug, (1, shards, members), timeout, config)
    }

    /// Each site has machines for the whole cluster, with `group` lines of their own. Only those of the first run.
    pub fn start_at_sites(
        sim: &Simulation,
        bug: Option<Bug>,
        (sites, shards, members): (usize, usize, usize),
        timeout: Duration,
        mut config: impl FnMut(Number) -> String,
    ) -> StrongCluster {
        let size = shards * members;
        let nodes_of = |shard: Shard| (shard..sites * size).step_by(shards).collect::<Vec<_>>();
        let lines_of = |node| {
            lines(node % shards, &nodes_of(node % shards)[node / size * members..][..members], timeout)
        };
        let nodes =
            Vec::from_iter((0..sites * size).map(|node| (config(node % size) + &lines_of(node), None)));
        let deployment = Deployment::start(sim, bug, &nodes);
        for spare in size..sites * size {
            deployment.set_member(spare, false);
            sim.crash(deployment.id(spare));
        }
        let shared = Shared::new(&deployment, &Onlooker::new(&deployment));
        shared.ledger.replace(Ledger::of_cluster(deployment.len() as u32));
        let groups =
            (0..shards).map(|it| OperatedGroup::new(Group::among(&shared, nodes_of(it)), timeout)).collect();
        let cluster =
            StrongCluster { shared, groups, timeout, rules: Rc::default(), moving: RefCell::default() };
        if !crate::overrides::skips_invariants() {
            cluster.watch();
        }
        cluster
    }

    /// It looks after the observers of the groups, which note the commits.
    fn watch(&self) {
        let (shared, rules) = (self.shared.clone(), self.rules.clone());
        let groups: Vec<_> = self.groups.iter().map(|it| it.group.rules.clone()).collect();
        let nodes: BTreeMap<_, Number> = shared.deployment.ids().into_iter().zip(0..).collect();
        World::current().observers.add(move |moment| {
            let Some(&node) = nodes.get(&moment.polled).filter(|_| !shared.onlooker.is_broken()) else {
                return;
            };
            let shard = node % groups.len();
            let checked = shared.deployment.inspect(node, |it| match &mut *groups[shard].borrow_mut() {
                group if group.outsiders.contains(&node) => check_copy(it),
                group => rules.borrow_mut().check(shard, group, it),
            });
            if let Some(Err(finding)) = checked {
                shared.onlooker.accuse(finding.servers([node]).into());
            }
        });
    }

    pub fn shards(&self) -> Range<Shard> {
        0..self.groups.len()
    }

    pub fn shard_of(&self, node: Number) -> Shard {
        node % self.groups.len()
    }

    pub fn group(&self, shard: Shard) -> &Rc<Group> {
        &self.groups[shard].group
    }

    /// The latest member that has served.
    pub fn primary(&self, shard: Shard) -> Number {
        self.group(shard).shared().primary.get()
    }

    /// Reads the state at a shard's primary, which need not be committed. `None` if that is down, or in no cluster.
    pub fn state<T>(&self, shard: Shard, look: impl FnOnce(&ShardState) -> T) -> Option<T> {
        self.shared.deployment.inspect(self.primary(shard), |engine| {
            engine.strong.state().filter(|it| !it.is_removed()).map(look)
        })?
    }

    /// The shards that are known to be in the cluster.
    fn joined(&self) -> Vec<Shard> {
        self.shards().filter(|shard| self.state(*shard, |_| ()).is_some()).collect()
    }

    fn owned(&self, shard: Shard) -> SlotSet {
        self.state(shard, |state| state.owned.clone()).unwrap_or_default()
    }

    /// Sends a command to a shard's primary.
    pub async fn call(&self, shard: Shard, words: &[impl AsRef<[u8]>]) -> Result<Value, String> {
        let (node, command) = (self.primary(shard), words.iter().map(|it| it.as_ref().to_vec()).collect());
        let outcome = Session::new(Way::Fixed(node), self.timeout).request_at(node, &[command]).await;
        let Outcome::Answered { mut replies, .. } = outcome else {
            return Err(format!("node {node} does not answer"));
        };
        match replies.remove(0) {
            Value::Error(text) => Err(format!("node {node} answers {}", text.escape_ascii()))
                .inspect_err(|why| tracing::info!("{why}")),
            reply => Ok(reply),
        }
    }
}

/// The lines that make these servers a shard. They come last, so that they replace those of the user.
fn lines(shard: Shard, nodes: &[Number], timeout: Duration) -> String {
    let hosts: Vec<String> = nodes.iter().map(|node| address(*node).ip().to_string()).collect();
    format!(
        "\ncluster-enabled yes\nappendonly yes\ngroup shard{shard} {}\ngroup-timeout {}\n",
        hosts.join(" "),
        timeout.as_millis()
    )
}

impl Topology for StrongCluster {
    fn shared(&self) -> &Shared {
        &self.shared
    }

    fn has_own_limits(&self) -> bool {
        true
    }

    fn form(&self) -> Pending<'_, Result<(), String>> {
        Box::pin(self.create())
    }

    fn groups(&self) -> &[OperatedGroup] {
        &self.groups
    }

    fn restore_groups<'a>(&'a self, revive: &'a dyn Fn()) -> Pending<'a, ()> {
        Box::pin(async move {
            OperatedGroup::restore_all(&self.groups, revive).await;
            if self.groups.iter().any(|group| group.successor().is_some()) {
                self.repair(true).await.unwrap_or_else(|why| self.shared.onlooker.accuse(why));
            }
        })
    }

    fn primaries(&self) -> Vec<Number> {
        self.shards().map(|shard| self.primary(shard)).collect()
    }

    fn way(&self, client: usize) -> Way {
        let nodes = self.shared.deployment.len();
        Way::Cluster { nodes, entry: client % nodes }
    }

    fn check_order(&self) -> Result<(), String> {
        self.check_groups().and_then(|()| self.check_settled())
    }

    fn check_copies(&self) -> Result<(), String> {
        self.check_settled()?;
        self.shards().try_for_each(|shard| self.check_data(shard))
    }

    fn copies(&self) -> Vec<Vec<Number>> {
        vec![self.joined().into_iter().map(|shard| self.primary(shard)).collect()]
    }

    fn hand_over(&self, to: Number) -> Pending<'_, Option<Number>> {
        self.groups[self.shard_of(to)].hand_over(to)
    }

    fn move_slots(&self, lasting: Duration) -> Pending<'_, usize> {
        let until = self.shared.now() + lasting;
        Box::pin(self.keep_moving(until.as_micros() as u64, move || self.shared.now() >= until))
    }

    fn describe(&self) -> String {
        let state = |shard| self.state(shard, order::describe).unwrap_or("no state".into());
        self.shards()
            .map(|shard| format!("  shard {shard}: {}\n{}", state(shard), self.group(shard).describe()))
            .collect()
    }
}
