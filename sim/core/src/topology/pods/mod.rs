//! Deployments in which an operator acts, as in the harness's `deployment/pods.rs`. A *pod* is a machine with a
//! server, and with Sentinel also its sentinel.
//!
//! An address never moves. A new pod takes a *spare* machine, which is off until then.
//!
//! | file | what it does |
//! |---|---|
//! | this one | members, spares and processes |
//! | `files` | a copy of a machine's files |
//! | `data` | procedures that change a server's data, in any topology |
//! | `sentinel`, `cluster` | the two topologies, each with its other procedures |

mod cluster;
mod data;
mod sentinel;

use std::cell::RefCell;
use std::net::SocketAddr;
use std::ops::Range;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::loss::Kept;
use seawall_runtime::Runtime;
use seawall_scenario::{Persistence, Procedure, Scenario};
use tokio::sync::Mutex;

pub use cluster::ClusterPods;
pub use sentinel::SentinelPods;

use super::{Pending, Topology};
use crate::client::Client;
use crate::deployment::{Deployment, Number, address};
use crate::environment::NodeId;
use crate::invariant::operated::{Record, Watched};
use crate::runtime::SimRuntime;
use crate::simulation::Simulation;
use crate::workload::replicated::Shared;

/// The longest wait for a healthy deployment, or for a new primary.
const PATIENCE: Duration = Duration::from_secs(40);
/// The timeout of one request.
const REPLY_MAX: Duration = Duration::from_secs(5);
/// Time between two attempts.
const RETRY: Duration = Duration::from_millis(50);
/// A process that has not ended this long after SIGTERM is killed, as in Kubernetes.
const GRACE: Duration = Duration::from_secs(30);
/// How long a machine is still on the network after its processes have ended, so that their last packets arrive.
const LAST_PACKETS: Duration = Duration::from_millis(100);
/// How long a pod is away in a rolling restart.
const RESTART_GAP: Duration = Duration::from_secs(1);

/// What a procedure has done, or why it was given up.
pub type Done = Result<String, String>;

/// A topology whose operator carries out procedures.
pub trait Operated: Topology + Watched {
    fn pods(&self) -> &Pods;

    /// Carries out a procedure on one member or, where it says so, on all.
    fn carry_out<'a>(
        &'a self,
        procedure: Procedure,
        nodes: &'a [Number],
        lasting: Duration,
    ) -> Pending<'a, Done>;

    /// Removes a replica in the documented way. After `lasting` it joins again, with new ids and without data.
    fn leave(&self, node: Number, lasting: Duration) -> Pending<'_, Done>;
}

/// What all deployments of pods have.
pub struct Pods {
    shared: Shared,
    record: Record,
    /// What a server still has after it was killed.
    kept: Kept,
    /// Whether the configuration lets a replica take over from an empty primary.
    protects_data: bool,
    spares: RefCell<Range<Number>>,
    /// Held during each procedure, since the operator does one thing at a time.
    pub turn: Mutex<()>,
}

impl Pods {
    /// The scenario's nodes are the members. All machines from `first_spare` on are spares. None may have run yet.
    fn new(shared: &Shared, scenario: &Scenario, first_spare: Number) -> Pods {
        let deployment = &shared.deployment;
        for node in scenario.node_count()..deployment.len() {
            deployment.set_member(node, false);
            deployment.sim().power_loss(deployment.id(node));
        }
        let is_off = |line: &String| {
            let words: Vec<String> = line.split_whitespace().map(str::to_lowercase).collect();
            matches!(&words[..], [name, value] if name.ends_with("-priority") && value == "0"
                || (name.ends_with("-no-failover") || name == "replica-accept-empty-primary") && value == "yes")
        };
        Pods {
            shared: shared.clone(),
            record: Record::new(shared, scenario.persistence != Persistence::None),
            kept: scenario.kept(),
            protects_data: !scenario.server_lines().iter().any(is_off),
            spares: RefCell::new(first_spare..deployment.len()),
            turn: Mutex::default(),
        }
    }

    fn deployment(&self) -> &Deployment {
        &self.shared.deployment
    }

    fn sim(&self) -> &Simulation {
        self.deployment().sim()
    }

    fn machine(&self, node: Number) -> NodeId {
        self.deployment().id(node)
    }

    fn take_spare(&self) -> Result<Number, String> {
        self.spares.borrow_mut().next().ok_or_else(|| "no spare machine is left".into())
    }

    /// The members that run and take themselves for primaries.
    fn acting_primaries(&self) -> Vec<Number> {
        self.deployment().members().into_iter().filter(|node| self.is_primary(*node)).collect()
    }

    fn is_primary(&self, node: Number) -> bool {
        self.deployment().look(node).is_some_and(|look| look.upstream.is_none())
    }

    fn is_replica(&self, node: Number) -> bool {
        self.deployment().look(node).is_some_and(|look| look.upstream.is_some())
    }

    /// Checks that no pause delays a server's writes.
    fn check_unpaused(&self, node: Number) -> Result<(), String> {
        let now = self.sim().monotonic_clock_of(self.machine(node));
        match self.deployment().inspect(node, |engine| engine.pause.active(now).is_some()) {
            Some(true) => Err(format!("the writes of node {node} are paused")),
            _ => Ok(()),
        }
    }

    /// Ends a server by SIGTERM.
    async fn stop(&self, node: Number) {
        stop(self.deployment(), node).await;
    }

    fn start(&self, node: Number) {
        self.shared.restart(node, self.kept);
    }

    /// The server stops in order, and is no member any more. Then its address is silent.
    async fn switch_off(&self, node: Number) {
        self.deployment().set_member(node, false);
        self.stop(node).await;
        SimRuntime::sleep(LAST_PACKETS).await;
        self.sim().power_loss(self.machine(node));
    }

    fn switch_on(&self, node: Number, kept: Kept) {
        self.deployment().set_member(node, true);
        self.shared.restart(node, kept);
    }

    async fn order(&self, node: Number, words: &[&str]) -> Result<Value, String> {
        call(address(node), words).await.map_err(|why| format!("{} at {}: {why}", words[0], name(node)))
    }
}

/// Ends a server by SIGTERM, or by SIGKILL if that takes too long.
pub async fn stop(deployment: &Deployment, node: Number) {
    deployment.terminate(node);
    await_end(deployment, node, life(deployment, node)).await;
    // Another fault may have started it again.
    if deployment.is_up(node) {
        deployment.sim().crash(deployment.id(node));
    }
}

/// The number of a server's process, if one runs.
pub fn life(deployment: &Deployment, node: Number) -> Option<u32> {
    deployment.look(node).map(|look| look.life)
}

/// Waits until a process that has got SIGTERM has ended, for at most `GRACE`.
pub async fn await_end(deployment: &Deployment, node: Number, process: Option<u32>) {
    let deadline = deployment.now() + GRACE;
    while process.is_some() && life(deployment, node) == process && deployment.now() < deadline {
        SimRuntime::sleep(RETRY).await;
    }
}

/// Waits until a deployment is in order. An operator begins nothing before that.
pub async fn await_order(topology: &dyn Topology) -> Result<(), String> {
    retry(async || topology.check_order()).await.map_err(|why| format!("the operator does not go on: {why}"))
}

/// Tries until it succeeds, for at most [`PATIENCE`].
async fn retry<T>(attempt: impl AsyncFn() -> Result<T, String>) -> Result<T, String> {
    let deadline = SimRuntime::now() + PATIENCE;
    loop {
        match attempt().await {
            Err(_) if SimRuntime::now() < deadline => SimRuntime::sleep(RETRY).await,
            outcome => return outcome,
        }
    }
}

/// Sends one command on a connection of its own. An error reply is an error.
async fn call(to: SocketAddr, words: &[&str]) -> Result<Value, String> {
    let reply = async { Client::connect(to, REPLY_MAX).await?.call(words).await }.await;
    match reply.map_err(|e| e.to_string())? {
        Value::Error(text) => Err(String::from_utf8_lossy(&text).into_owned()),
        value => Ok(value),
    }
}

/// A node as scenario files count them.
fn name(node: Number) -> String {
    format!("n{}", node + 1)
}
