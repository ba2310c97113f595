//! Requests to a Redis of this cluster. Its internal secret permits them all.

use seawall_base::protocol::client::Value;
use seawall_engine::slot_jobs::INTERNAL_USER;
use seawall_ha::cluster::NodeId;
use seawall_runtime::Runtime;

use crate::handoff::link;
use crate::handoff::replies::{ask, field, unless_error};
use crate::peer::Connection;
use crate::shared::Shared;

pub(in crate::handoff) fn is_redis<R: Runtime>(shared: &Shared<R>, node: NodeId) -> bool {
    secret_of(shared, node).is_some()
}

fn secret_of<R: Runtime>(shared: &Shared<R>, node: NodeId) -> Option<Vec<u8>> {
    Some(shared.engine.borrow().cluster.as_ref()?.member(node)?.internal_secret()?.to_vec())
}

/// A connection that is logged in. An error reply is an error.
pub(super) struct Client<R: Runtime>(pub Connection<R>);

impl<R: Runtime> Client<R> {
    pub async fn connect(shared: &Shared<R>, node: NodeId) -> Result<Self, String> {
        let found = link::peer(shared, node).zip(secret_of(shared, node));
        let ((peer, _), secret) = found.ok_or_else(|| format!("Node {node} is not known to run Redis 8"))?;
        let mut client =
            Client(peer.connect::<R>().await.map_err(|e| format!("Unable to connect to node {node}: {e}"))?);
        client.call(&[b"AUTH", INTERNAL_USER, &secret]).await?;
        Ok(client)
    }

    pub async fn call(&mut self, words: &[&[u8]]) -> Result<Value, String> {
        unless_error(ask(&mut self.0, words).await?).map_err(|why| format!("Redis has answered: {why}"))
    }

    /// Sends a request whose words have no spaces.
    pub async fn ask(&mut self, request: &str) -> Result<Value, String> {
        self.call(&request.split(' ').map(str::as_bytes).collect::<Vec<_>>()).await
    }

    /// Sends a subcommand of CLUSTER SYNCSLOTS. What follows its reply stays in the connection.
    pub async fn open_channel(&mut self, request: &str, expected: &str) -> Result<(), String> {
        let words: Vec<&str> = ["CLUSTER", "SYNCSLOTS"].into_iter().chain(request.split(' ')).collect();
        let mut line = self.0.ask(&words).await;
        // While Redis waits for a fork, it sends empty lines.
        while line.as_ref().is_ok_and(Vec::is_empty) {
            line = self.0.line().await;
        }
        match line.map_err(|e| format!("Connection lost to source: {e}"))? {
            line if line == expected.as_bytes() => Ok(()),
            line => Err(format!("Redis has answered: {}", String::from_utf8_lossy(&line[1..]))),
        }
    }

    /// A field of INFO.
    pub async fn info(&mut self, section: &str, name: &str) -> Result<String, String> {
        let reply = self.ask(&format!("INFO {section}")).await?;
        let text = String::from_utf8_lossy(reply.as_bytes().unwrap_or_default());
        let value = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
        value.map(str::to_owned).ok_or_else(|| format!("Redis does not show {name} in INFO"))
    }

    /// A parameter that is a number. `None` if Redis does not tell it: CONFIG is often renamed.
    pub async fn parameter(&mut self, name: &str) -> Option<u64> {
        let reply = self.ask(&format!("CONFIG GET {name}")).await.ok()?;
        str::from_utf8(field(&reply, name.as_bytes())?).ok()?.parse().ok()
    }
}

/// Ends a task at a Redis, if that can be reached. A source then resumes its writes, and a target does not try again.
pub(super) async fn cancel<R: Runtime>(shared: &Shared<R>, node: NodeId, name: NodeId) {
    if let Ok(mut client) = Client::connect(shared, node).await {
        let _ = client.ask(&format!("CLUSTER MIGRATION CANCEL ID {name}")).await;
    }
}
