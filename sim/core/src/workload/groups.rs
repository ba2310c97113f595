//! A stream and its consumer group. Some clients add entries. Others read them as consumers, acknowledge
//! them, and claim entries that other consumers have left pending.

use std::cell::{Cell, RefCell};
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::streams::{Id, Log};
use seawall_runtime::Runtime;

use crate::client::Client;
use crate::random::Random;
use crate::runtime::SimRuntime;

const PATIENCE: Duration = Duration::from_millis(1500);
const THINK_MICROS_MAX: u64 = 40_000;
/// Entries that have been pending for this time, in milliseconds, are claimed by other consumers.
const IDLE_MILLIS: &str = "400";

/// A client that works until `stop` is set.
pub struct Worker {
    /// Its number. Even ones add entries, odd ones consume them.
    pub number: u8,
    /// The node's address.
    pub address: SocketAddr,
    /// Records the operations of all clients.
    pub log: Rc<RefCell<Log>>,
    /// Its own random numbers.
    pub random: Random,
    /// Set to make it stop.
    pub stop: Rc<Cell<bool>>,
    /// Number of requests that were answered.
    pub rounds: Rc<Cell<u64>>,
}

/// Creates the group, before any entries are added.
pub async fn create(address: SocketAddr) -> io::Result<()> {
    let mut client = Client::connect(address, PATIENCE).await?;
    client.call(&["XGROUP", "CREATE", "stream", "group", "0", "MKSTREAM"]).await.map(drop)
}

impl Worker {
    /// Works until `stop` is set. A connection that fails is replaced by a new one.
    pub async fn work(mut self) {
        while !self.stop.get() {
            if let Ok(mut client) = Client::connect(self.address, PATIENCE).await {
                // Any error just ends this connection.
                while !self.stop.get()
                    && (!crate::variation::keeps_round() || self.turn(&mut client).await.is_ok())
                {
                    self.rounds.set(self.rounds.get() + 1);
                    SimRuntime::sleep(Duration::from_micros(self.random.below(THINK_MICROS_MAX))).await;
                }
            }
            SimRuntime::sleep(Duration::from_micros(1000 + self.random.below(THINK_MICROS_MAX))).await;
        }
    }

    async fn turn(&mut self, client: &mut Client) -> io::Result<()> {
        if self.number.is_multiple_of(2) {
            return self.add(client).await;
        }
        match self.random.below(4) {
            0 => self.take_over(client).await,
            _ => self.consume(client).await,
        }
    }

    async fn add(&mut self, client: &mut Client) -> io::Result<()> {
        let text = format!("{}.{:x}", self.number, self.random.below(1 << 40));
        match client.call(&["XADD", "stream", "*", "text", &text]).await {
            Ok(value) => {
                let id = value.as_bytes().and_then(id).ok_or_else(|| unexpected(&value))?;
                self.log.borrow_mut().added.push((id, text.into_bytes()));
                Ok(())
            }
            Err(e) => {
                self.log.borrow_mut().maybe_added.push(text.into_bytes());
                Err(e)
            }
        }
    }

    fn name(&self) -> String {
        format!("consumer {}", self.number)
    }

    async fn consume(&mut self, client: &mut Client) -> io::Result<()> {
        let consumer = self.name();
        let read = [
            "XREADGROUP",
            "GROUP",
            "group",
            &consumer,
            "COUNT",
            "3",
            "BLOCK",
            "100",
            "STREAMS",
            "stream",
            ">",
        ];
        let reply = client.call(&read).await.inspect_err(|_| self.log.borrow_mut().lost_answers = true)?;
        let streams = reply.as_values().unwrap_or_default();
        let entries =
            streams.first().and_then(|stream| stream.as_values()?.get(1)).map(entries).unwrap_or_default();
        let ids: Vec<Id> = entries.iter().map(|(id, _)| *id).collect();
        let given = entries.into_iter().map(|(id, text)| (consumer.clone(), id, text));
        self.log.borrow_mut().delivered.extend(given);
        // Some entries are left pending, so that others can claim them.
        if self.random.below(4) > 0 { self.acknowledge(&ids, client).await } else { Ok(()) }
    }

    async fn take_over(&mut self, client: &mut Client) -> io::Result<()> {
        let consumer = self.name();
        let claim = ["XAUTOCLAIM", "stream", "group", &consumer, IDLE_MILLIS, "0", "COUNT", "5"];
        let reply = client.call(&claim).await?;
        let claimed = reply.as_values().and_then(|parts| parts.get(1)).map(entries).unwrap_or_default();
        let ids: Vec<Id> = claimed.iter().map(|(id, _)| *id).collect();
        self.log.borrow_mut().claimed.extend(ids.iter().map(|id| (consumer.clone(), *id)));
        self.acknowledge(&ids, client).await
    }

    /// Acknowledges entries one by one. The reply 1 means that this command did it.
    async fn acknowledge(&mut self, ids: &[Id], client: &mut Client) -> io::Result<()> {
        for id in ids {
            match client.call(&["XACK", "stream", "group", &format!("{}-{}", id.0, id.1)]).await {
                Ok(Value::Integer(1)) => self.log.borrow_mut().acknowledged.push(*id),
                Ok(_) => {}
                Err(e) => {
                    self.log.borrow_mut().maybe_acknowledged.push(*id);
                    return Err(e);
                }
            }
        }
        Ok(())
    }
}

fn unexpected(value: &Value) -> io::Error {
    io::Error::other(format!("{value:?}"))
}

/// Parses an entry ID such as `5-0`.
fn id(text: &[u8]) -> Option<Id> {
    let (millis, sequence) = std::str::from_utf8(text).ok()?.split_once('-')?;
    Some((millis.parse().ok()?, sequence.parse().ok()?))
}

/// Parses entries as XRANGE returns them. Each has one field, whose value is returned.
fn entries(value: &Value) -> Vec<(Id, Vec<u8>)> {
    let entry = |entry: &Value| {
        let [name, fields] = entry.as_values()? else { return None };
        Some((id(name.as_bytes()?)?, fields.as_values()?.get(1)?.as_bytes()?.to_vec()))
    };
    value.as_values().unwrap_or_default().iter().filter_map(entry).collect()
}

/// Records the final state of the stream and its group.
pub async fn read_all(address: SocketAddr, log: &Rc<RefCell<Log>>) -> io::Result<()> {
    let mut client = Client::connect(address, PATIENCE).await?;
    let all = client.call(&["XRANGE", "stream", "-", "+"]).await?;
    let pending = client.call(&["XPENDING", "stream", "group", "-", "+", "1000000"]).await?;
    let groups = client.call(&["XINFO", "GROUPS", "stream"]).await?;
    let mut log = log.borrow_mut();
    log.entries = entries(&all);
    let first = |row: &Value| row.as_values()?.first()?.as_bytes().and_then(id);
    log.pending = pending.as_values().unwrap_or_default().iter().filter_map(first).collect();
    let group = groups.as_values().and_then(|groups| groups.first()?.as_values()).unwrap_or_default();
    let at = group.iter().position(|name| name.as_bytes() == Some(b"last-delivered-id"));
    let last = at.and_then(|at| group.get(at + 1)?.as_bytes().and_then(id));
    log.last_delivered = last.ok_or_else(|| unexpected(&groups))?;
    Ok(())
}
