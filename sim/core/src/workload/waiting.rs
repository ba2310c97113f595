//! A client that waits in blocking commands for data that a second connection adds. It also uses consumer
//! groups, PUBLISH, HyperLogLogs and short TTLs, which the ledger does not cover.
//!
//! An element that BLMOVE moves is recorded in the ledger like any other write. Everything else goes into
//! keys that are not recorded. The onlooker checks that all nodes hold the same data in them.

use std::io;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::durability::Effect;

use super::durable::PATIENCE;
use super::reading::UNNOTED;
use super::replicated::Shared;
use crate::client::Client;
use crate::deployment::{Number, address};
use crate::random::Random;

/// The longest pause between two rounds, and between a blocking command and the data that it waits for.
const PAUSE_MICROS_MAX: u64 = 150_000;
/// The timeout of blocking commands, in seconds and in milliseconds.
const BLOCK_SECONDS: &str = "0.4";
const BLOCK_MILLIS: &str = "400";

/// A client that waits in blocking commands, with a second connection that adds what it waits for.
#[derive(Debug)]
pub struct Waiter {
    /// State shared with all clients.
    pub shared: Shared,
    /// Its own random numbers.
    pub random: Random,
}

/// Two connections to the primary.
struct Connections {
    number: u32,
    primary: Number,
    waiting: Client,
    giving: Client,
}

impl Waiter {
    /// Works until `stop` is set, over as many connections as necessary.
    pub async fn work(mut self) {
        while !self.shared.stop.get() {
            // After any error new connections are made, perhaps to another node.
            let _ = self.use_connections().await;
            self.pause().await;
        }
    }

    async fn pause(&mut self) {
        self.shared.pace.pause(Duration::from_micros(self.random.below(PAUSE_MICROS_MAX))).await;
    }

    async fn use_connections(&mut self) -> io::Result<()> {
        let primary = self.shared.primary.get();
        let mut connections = Connections {
            number: self.shared.new_connection(),
            primary,
            waiting: Client::connect(address(primary), PATIENCE).await?,
            giving: Client::connect(address(primary), PATIENCE).await?,
        };
        while !self.shared.stop.get() {
            match self.random.below(4) {
                0 | 1 => self.move_element(&mut connections).await?,
                2 => self.consume(&mut connections).await?,
                _ => self.use_the_rest(&mut connections.giving).await?,
            }
            self.pause().await;
        }
        Ok(())
    }

    /// Waits with BLMOVE for an element. Each element has a source list of its own, so only this command can
    /// move it.
    async fn move_element(&mut self, connections: &mut Connections) -> io::Result<()> {
        let element = self.shared.new_value();
        let (from, to) = (format!("{UNNOTED}queue:{element}"), format!("list:{}", self.random.below(3)));
        let effect = Effect::Append { key: to.clone().into_bytes(), element: element.clone().into_bytes() };
        let (shared, node) = (self.shared.clone(), connections.primary as u32);
        let write = shared.ledger.borrow_mut().begin(connections.number, node, vec![effect], shared.now());
        let command = ["BLMOVE", &from, &to, "LEFT", "RIGHT", BLOCK_SECONDS];
        connections.waiting.send(&[command.map(|word| word.as_bytes().to_vec()).to_vec()]).await?;
        self.pause().await;
        refuse(connections.giving.call(&["RPUSH", &from, &element]).await?)?;
        match connections.waiting.receive().await? {
            Value::Bulk(_) => {
                shared.deployment.sim().count("elements moved to a waiting client");
                shared.ledger.borrow_mut().acknowledge(write, &[], shared.now());
            }
            Value::Null => shared.ledger.borrow_mut().refuse(write),
            // The node has become a replica in the meantime.
            _ => return Err(io::ErrorKind::PermissionDenied.into()),
        }
        Ok(())
    }

    /// Waits with XREADGROUP for an entry, and acknowledges some entries.
    async fn consume(&mut self, connections: &mut Connections) -> io::Result<()> {
        let stream = format!("{UNNOTED}stream");
        // This fails if the group exists, which is so every time but the first.
        connections.giving.call(&["XGROUP", "CREATE", &stream, "group", "0", "MKSTREAM"]).await?;
        let read =
            ["XREADGROUP", "GROUP", "group", "consumer", "BLOCK", BLOCK_MILLIS, "STREAMS", &stream, ">"];
        connections.waiting.send(&[read.map(|word| word.as_bytes().to_vec()).to_vec()]).await?;
        self.pause().await;
        let id = refuse(connections.giving.call(&["XADD", &stream, "MAXLEN", "20", "*", "a", "b"]).await?)?;
        refuse(connections.waiting.receive().await?)?;
        if self.random.below(2) == 0 {
            let id = String::from_utf8_lossy(id.as_bytes().unwrap_or_default()).into_owned();
            refuse(connections.giving.call(&["XACK", &stream, "group", &id]).await?)?;
        }
        Ok(())
    }

    /// Uses commands that write although they lack the write flag, and a key with a short TTL.
    async fn use_the_rest(&mut self, client: &mut Client) -> io::Result<()> {
        let (counted, short) = (format!("{UNNOTED}counted"), format!("{UNNOTED}short"));
        let (value, expiry) = (self.shared.new_value(), (1 + self.random.below(500)).to_string());
        // PFCOUNT caches its result in the key. Alone it would do that on a node that has become a replica,
        // too. Such a node refuses the whole transaction because of PFADD.
        let commands: [&[&str]; 6] = [
            &["MULTI"],
            &["PFADD", &counted, &value],
            &["PFCOUNT", &counted],
            &["EXEC"],
            &["PUBLISH", "news", &value],
            &["SET", &short, &value, "PX", &expiry],
        ];
        for command in commands {
            refuse(client.call(command).await?)?;
        }
        Ok(())
    }
}

/// Returns an error reply as an error.
fn refuse(value: Value) -> io::Result<Value> {
    if matches!(value, Value::Error(_)) { Err(io::ErrorKind::PermissionDenied.into()) } else { Ok(value) }
}
