//! The nodes of a cluster. They are changed by commands, as an operator would. Their state is read directly.

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_data::keyspace::SLOT_COUNT;
use seawall_ha::cluster::{Cluster, NodeId};
use seawall_runtime::Runtime;

use crate::bugs::Bug;
use crate::client::Client;
use crate::deployment::{Deployment, Number, address};
use crate::events::Rule;
use crate::runtime::SimRuntime;
use crate::simulation::Simulation;

const IN_TIME: Rule = Rule::new(
    "cluster-in-time",
    "A failover, a move or a command of the operator completes within its time limit.",
)
.of("P9");

const PATIENCE: Duration = Duration::from_secs(5);
const RETRY: Duration = Duration::from_millis(50);
/// What an operator waits for has to happen within this time.
pub(super) const WAIT_MAX: Duration = Duration::from_secs(60);

/// The size and the parameters of a cluster. At first, node `n` is in shard `n % shards`.
#[derive(Clone, Debug)]
pub struct Layout {
    pub shards: usize,
    pub nodes: usize,
    /// `cluster-node-timeout`
    pub timeout: Duration,
}

impl Layout {
    /// The redis.conf of a node, with these further lines.
    pub fn config(&self, lines: &str) -> String {
        format!("cluster-enabled yes\ncluster-node-timeout {}\n{lines}", self.timeout.as_millis())
    }
}

/// The nodes of a cluster. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Nodes {
    pub deployment: Deployment,
    pub layout: Layout,
}

pub async fn pass(millis: u64) {
    SimRuntime::sleep(Duration::from_millis(millis)).await;
}

impl Nodes {
    /// Starts nodes that do not know each other yet. Each has these further lines of redis.conf.
    pub fn start(sim: &Simulation, bug: Option<Bug>, layout: Layout, lines: &str) -> Nodes {
        let nodes = vec![(layout.config(lines), None); layout.nodes];
        Nodes { deployment: Deployment::start(sim, bug, &nodes), layout }
    }

    /// Makes a cluster of them. All primaries begin in the same epoch, so they have collisions to resolve.
    pub async fn form(&self) -> Result<(), String> {
        let shards = self.layout.shards;
        for shard in 0..shards {
            let [first, end] = [shard, shard + 1].map(|shard| shard * usize::from(SLOT_COUNT) / shards);
            self.insist(shard, &format!("CLUSTER ADDSLOTSRANGE {first} {}", end - 1)).await?;
        }
        for node in self.all().skip(1) {
            self.meet(node, 0).await?;
        }
        for node in self.all().skip(shards) {
            self.replicate(node, node % shards).await?;
        }
        self.wait_for_order().await
    }

    pub async fn meet(&self, node: Number, other: Number) -> Result<(), String> {
        self.insist(node, &format!("CLUSTER MEET {} 6379", address(other).ip())).await
    }

    pub async fn replicate(&self, node: Number, primary: Number) -> Result<(), String> {
        self.insist(node, &format!("CLUSTER REPLICATE {}", self.name(primary)?)).await
    }

    /// The nodes that belong to the cluster now.
    pub fn all(&self) -> std::vec::IntoIter<Number> {
        self.deployment.members().into_iter()
    }

    /// Reads what a node knows about the cluster, if its process runs.
    pub fn view<T>(&self, node: Number, look: impl FnOnce(&Cluster) -> T) -> Option<T> {
        self.deployment.inspect(node, |engine| engine.cluster.as_deref().map(look)).flatten()
    }

    /// Whether a node runs and its view meets a condition.
    pub fn sees(&self, node: Number, condition: impl FnOnce(&Cluster) -> bool) -> bool {
        self.view(node, condition) == Some(true)
    }

    pub fn name(&self, node: Number) -> Result<NodeId, String> {
        self.view(node, |cluster| cluster.myself().id).ok_or_else(|| format!("node {node} is down"))
    }

    /// The running nodes that take themselves for owners of slots.
    pub fn primaries(&self) -> Vec<Number> {
        self.all().filter(|node| self.sees(*node, |cluster| cluster.myself().is_voter())).collect()
    }

    /// The running nodes that follow a running one.
    pub fn replicas(&self, primary: Number) -> Vec<Number> {
        let Ok(name) = self.name(primary) else { return Vec::new() };
        self.all()
            .filter(|node| self.sees(*node, |cluster| cluster.myself().primary() == Some(name)))
            .collect()
    }

    /// The running node that claims a slot with the highest epoch.
    pub fn owner(&self, slot: u16) -> Result<Number, String> {
        let claimants =
            self.all().filter(|node| self.sees(*node, |cluster| cluster.myself().slots.contains(slot)));
        let owner = claimants.max_by_key(|node| self.view(*node, |cluster| cluster.myself().config_epoch));
        owner.ok_or_else(|| format!("slot {slot} has no owner"))
    }

    /// Sends a command, whose words are separated by single blanks.
    pub async fn call(&self, node: Number, command: &str) -> Result<Value, String> {
        self.call_words(node, &Vec::from_iter(command.split(' '))).await
    }

    /// [`Nodes::call`] for a command whose arguments may contain spaces.
    pub(super) async fn call_words(&self, node: Number, words: &[&str]) -> Result<Value, String> {
        let command = words.join(" ");
        let reply = async { Client::connect(address(node), PATIENCE).await?.call(words).await }.await;
        match reply.map_err(|e| format!("{command} at node {node}: {e}"))? {
            Value::Error(text) => {
                Err(format!("{command} at node {node}: {}", String::from_utf8_lossy(&text)))
            }
            value => Ok(value),
        }
    }

    /// Sends a command until it succeeds.
    pub async fn insist(&self, node: Number, command: &str) -> Result<(), String> {
        self.within(WAIT_MAX, async || self.call(node, command).await.map(drop)).await
    }

    /// Repeats an attempt until it succeeds, or until the time is over.
    pub async fn within(
        &self,
        limit: Duration,
        attempt: impl AsyncFn() -> Result<(), String>,
    ) -> Result<(), String> {
        let end = self.deployment.now() + limit;
        loop {
            match attempt().await {
                Err(_) if self.deployment.now() < end => SimRuntime::sleep(RETRY).await,
                Err(why) => {
                    return Err(IN_TIME.broken(format!("after {limit:?}, {why}")).since(end - limit).into());
                }
                Ok(()) => return Ok(()),
            }
        }
    }

    /// Describes each node's view of itself.
    pub fn describe(&self) -> String {
        let own = |node: Number, cluster: &Cluster| {
            let (line, down) =
                (cluster.describe(cluster.myself(), false), cluster.down().map_or("ok", |(why, _)| why));
            format!("  node {node}: {line}; {down}; {}\n", cluster.report.obstacle)
        };
        self.all().filter_map(|node| self.view(node, |cluster| own(node, cluster))).collect()
    }
}
