//! The servers that have the data of a run of `pairs`, as an operator sees them.

use std::cell::Cell;
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_engine::Engine;
use seawall_runtime::Runtime;

use super::super::commands::Commands;
use super::super::layout::Kind;
use crate::client::Client;
use crate::deployment::{self, Number};
use crate::runtime::SimRuntime;
use crate::topology::Region;

/// Each request must be answered, or its connection closed, within this time.
const REPLY_MAX: Duration = Duration::from_secs(30);

pub(super) struct Servers {
    pub commands: Rc<Commands>,
    pub subject: Number,
    /// A primary has been cut off from replicas that do not wait for it, so its last writes may be lost.
    pub may_lose_writes: Cell<bool>,
    /// Whether the server to which MIGRATE sends has been started.
    pub has_target: Cell<bool>,
    /// The least and the most elements that a module has pushed.
    pub pushed: Cell<(i64, i64)>,
}

impl Servers {
    pub fn new(commands: Rc<Commands>, subject: Number) -> Servers {
        Servers {
            commands,
            subject,
            may_lose_writes: Cell::default(),
            has_target: Cell::default(),
            pushed: Cell::default(),
        }
    }

    pub fn is_cluster(&self) -> bool {
        matches!(self.commands.layout.kind, Kind::Cluster { .. })
    }

    /// The primary of the data, and its replicas.
    pub fn shard(&self) -> Vec<Number> {
        if self.is_cluster() { vec![0, 3] } else { (0..self.commands.layout.region_size()).collect() }
    }

    /// The primary of the other region, if there is one.
    pub fn peer(&self) -> Option<Number> {
        self.commands.run.topology.regions().get(1).map(Region::primary)
    }

    pub fn primary(&self) -> Number {
        self.shard().into_iter().find(|node| self.is_primary(*node)).unwrap_or(0)
    }

    /// The first server of the shard that is not this one.
    pub fn other_than(&self, node: Number) -> Number {
        self.shard()[usize::from(node == 0)]
    }

    fn is_primary(&self, node: Number) -> bool {
        self.holds(node, |engine| !engine.replication.is_replica())
    }

    /// Whether a server runs, and meets a condition.
    pub fn holds(&self, node: Number, condition: impl FnOnce(&Engine) -> bool) -> bool {
        self.commands.run.deployment.inspect(node, condition) == Some(true)
    }

    /// Waits as long as a server runs and meets a condition, which `what` describes.
    pub async fn wait_while(
        &self,
        node: Number,
        what: &str,
        condition: fn(&Engine) -> bool,
    ) -> Result<(), String> {
        self.commands
            .wait(|| if self.holds(node, condition) { Err(format!("n{node} {what}")) } else { Ok(()) })
            .await
    }

    /// [`ask`] at a server of the deployment.
    pub async fn ask(&self, node: Number, requests: &str) -> Result<Option<Value>, String> {
        ask(deployment::address(node), requests).await
    }

    /// [`Servers::ask`] for requests that may be refused.
    pub async fn tell(&self, node: Number, requests: &str) -> Result<(), String> {
        self.ask(node, requests).await.map(drop)
    }

    pub async fn crash_subject(&self) -> Result<(), String> {
        self.commands.signal("kill", &format!("n{}", self.subject))?;
        self.start_subject().await
    }

    /// Starts the subject if it has ended.
    pub async fn start_subject(&self) -> Result<(), String> {
        let other = self.other_than(self.subject);
        self.wait_while(other, "fails over", |engine| engine.replication.failover.is_under_way()).await?;
        if self.commands.run.deployment.is_up(self.subject) {
            return Ok(());
        }
        if self.commands.layout.kind == Kind::Replicated {
            self.configure_role(self.is_primary(other).then_some(other)).map_err(|e| e.to_string())?;
        }
        self.commands.signal("start", &format!("n{}", self.subject))?;
        // The others must notice that the old process has gone.
        pass(50).await;
        Ok(())
    }

    /// Without sentinels, it is the operator who writes the role into the file after a failover.
    fn configure_role(&self, primary: Option<Number>) -> io::Result<()> {
        let Commands { run, layout, .. } = &*self.commands;
        let line = primary.map(|node| format!("replicaof {} 6379\n", deployment::address(node).ip()));
        let text = layout.servers[self.subject].clone() + &line.unwrap_or_default();
        run.sim.write_file(run.machine(self.subject), "/redis.conf".as_ref(), text.as_bytes())
    }
}

/// Sends requests, one a line, on a new connection. A word in backticks may have spaces. Returns the last reply, or
/// `None` if the server is gone or has closed the connection.
pub(super) async fn ask(address: SocketAddr, requests: &str) -> Result<Option<Value>, String> {
    match exchange(address, requests).await {
        Err(e) if e.kind() == io::ErrorKind::TimedOut => {
            Err(format!("{address} does not answer {requests:?}"))
        }
        reply => Ok(reply.ok()),
    }
}

async fn exchange(address: SocketAddr, requests: &str) -> io::Result<Value> {
    let mut client = Client::connect(address, REPLY_MAX).await?;
    client.send(&requests.lines().map(words_of).collect::<Vec<_>>()).await?;
    for _ in requests.lines().skip(1) {
        client.receive().await?;
    }
    client.receive().await
}

fn words_of(line: &str) -> Vec<Vec<u8>> {
    let parts = line.split('`').enumerate();
    let words =
        parts.flat_map(|(i, part)| if i % 2 == 1 { vec![part] } else { part.split_whitespace().collect() });
    words.map(Vec::from).collect()
}

pub(super) async fn pass(millis: u64) {
    SimRuntime::sleep(Duration::from_millis(millis)).await;
}
