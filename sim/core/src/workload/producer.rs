//! A producer that adds entries to a stream with idempotent IDs. It sends each entry until it is
//! acknowledged, over other connections if necessary, and to another node after a failover. The entry must be
//! in the stream exactly once, however often it was sent.
//!
//! Now and then the producer drops a connection right after it has sent an entry, as if the reply had been
//! lost.

use std::io;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::durability::Effect;
use seawall_checker::loss::{Durability, WriteId};

use super::durable::PATIENCE;
use super::reading::call;
use super::replicated::Shared;
use crate::client::Client;
use crate::deployment::{Number, address};
use crate::events::Rule;
use crate::random::Random;

const IDEMPOTENT: Rule =
    Rule::new("idempotent-xadd", "An entry that is sent again with the same idempotent ID is stored once.");

/// The longest pause between two entries, and before an entry is sent again.
const PAUSE_MICROS_MAX: u64 = 100_000;
/// Number of the latest entries in which a duplicate is looked for. No other client adds to the stream, so an
/// acknowledged entry is the last one.
const LATEST: &str = "10";

/// A client that sends each entry of its stream until it is acknowledged.
#[derive(Debug)]
pub struct Producer {
    /// State shared with all clients.
    pub shared: Shared,
    /// Its own random numbers.
    pub random: Random,
    /// Its producer ID.
    pub name: String,
    /// The stream that only this producer writes to.
    pub stream: String,
}

/// An entry that should be added.
struct Entry {
    element: String,
    /// Whether the server computes the idempotent ID.
    is_auto: bool,
    /// The last attempt to add it.
    write: Option<WriteId>,
    /// When it was first sent. A replica may have it since then.
    first_sent: Option<Duration>,
}

/// A connection to the primary.
struct Connection {
    client: Client,
    number: u32,
    primary: Number,
}

impl Producer {
    /// Works until `stop` is set, over as many connections as necessary.
    pub async fn work(mut self) {
        let mut entry = self.new_entry();
        while !self.shared.stop.get() {
            // After any error a new connection is made, perhaps to another node.
            let _ = self.use_connection(&mut entry).await;
            self.pause().await;
        }
    }

    fn new_entry(&mut self) -> Entry {
        Entry {
            element: self.shared.new_value(),
            is_auto: self.random.below(3) == 0,
            write: None,
            first_sent: None,
        }
    }

    async fn pause(&mut self) {
        self.shared.pace.pause(Duration::from_micros(self.random.below(PAUSE_MICROS_MAX))).await;
    }

    async fn use_connection(&mut self, entry: &mut Entry) -> io::Result<()> {
        let primary = self.shared.primary.get();
        let client = Client::connect(address(primary), PATIENCE).await?;
        let mut connection = Connection { client, number: self.shared.new_connection(), primary };
        while !self.shared.stop.get() {
            self.add(&mut connection, entry).await?;
            *entry = self.new_entry();
            self.pause().await;
        }
        Ok(())
    }

    /// Sends an entry. An error means that it was not acknowledged.
    async fn add(&mut self, connection: &mut Connection, entry: &mut Entry) -> io::Result<()> {
        let invoked = self.shared.now();
        let write = self.note_attempt(connection, entry, invoked);
        let first_sent = *entry.first_sent.get_or_insert(invoked);
        let add = self.command(entry);
        let add: Vec<&str> = add.iter().map(String::as_str).collect();
        if self.random.below(4) == 0 {
            connection.client.send(&[words(&add)]).await?;
            return Err(io::ErrorKind::ConnectionAborted.into());
        }
        if self.random.below(2) == 0 {
            call(&mut connection.client, &add).await?;
        } else {
            self.add_and_look(connection, &add, entry).await?;
        }
        self.shared.ledger.borrow_mut().acknowledge(write, &[], self.shared.now());
        self.ask(connection, write, entry, first_sent).await
    }

    fn note_attempt(&self, connection: &Connection, entry: &mut Entry, at: Duration) -> WriteId {
        let (client, node) = (connection.number, connection.primary as u32);
        let mut ledger = self.shared.ledger.borrow_mut();
        let write = match entry.write {
            Some(before) => {
                self.shared.deployment.sim().count("entries sent again");
                ledger.begin_again(before, client, node, at)
            }
            None => ledger.begin(client, node, vec![self.effect(entry)], at),
        };
        entry.write = Some(write);
        write
    }

    fn effect(&self, entry: &Entry) -> Effect {
        let element = entry.element.clone().into_bytes();
        Effect::Append { key: self.stream.clone().into_bytes(), element }
    }

    fn command(&self, entry: &Entry) -> Vec<String> {
        let identity: &[&str] = match entry.is_auto {
            true => &["IDMPAUTO", &self.name],
            false => &["IDMP", &self.name, &entry.element],
        };
        let words = [&["XADD", &self.stream], identity, &["*", "element", &entry.element]].concat();
        words.into_iter().map(str::to_owned).collect()
    }

    /// Adds an entry, and reads the stream in the same transaction. The entry must be there exactly once.
    async fn add_and_look(&self, connection: &mut Connection, add: &[&str], entry: &Entry) -> io::Result<()> {
        let look = ["XREVRANGE", &self.stream, "+", "-", "COUNT", LATEST];
        let requests = [words(&["MULTI"]), words(add), words(&look), words(&["EXEC"])];
        connection.client.send(&requests).await?;
        for _ in 1..requests.len() {
            connection.client.receive().await?;
        }
        let Value::Array(replies) = connection.client.receive().await? else {
            return Err(io::ErrorKind::PermissionDenied.into());
        };
        let [Value::Bulk(_), Value::Array(latest)] = &replies[..] else {
            return Err(io::ErrorKind::PermissionDenied.into());
        };
        let count = latest.iter().filter(|found| holds(found, &entry.element)).count();
        if count != 1 {
            let text = format!(
                "node {} has acknowledged {} of {}, and holds it {count} times",
                connection.primary, entry.element, self.stream
            );
            self.shared
                .onlooker
                .accuse(IDEMPOTENT.broken(text).servers([connection.primary]).key(&self.stream).into());
        }
        Ok(())
    }

    /// Now and then asks by WAIT how many replicas have the entry.
    async fn ask(
        &mut self,
        connection: &mut Connection,
        write: WriteId,
        entry: &Entry,
        invoked: Duration,
    ) -> io::Result<()> {
        if self.random.below(2) == 0 {
            return Ok(());
        }
        let reply = call(&mut connection.client, &["WAIT", "1", "300"]).await?;
        let Value::Integer(counted) = reply else { return Err(io::ErrorKind::InvalidData.into()) };
        self.shared.onlooker.check_wait(connection.primary, &[self.effect(entry)], 0, invoked, counted);
        let durability = Durability::Wait(counted as u32);
        self.shared.ledger.borrow_mut().assure(write, durability, self.shared.now());
        Ok(())
    }
}

/// Whether an entry of a stream has this as its only value.
fn holds(entry: &Value, element: &str) -> bool {
    let fields = entry.as_values().and_then(|entry| entry.get(1)?.as_values());
    fields.and_then(|fields| fields.last()?.as_bytes()).is_some_and(|value| value == element.as_bytes())
}

fn words(words: &[&str]) -> Vec<Vec<u8>> {
    words.iter().map(|word| word.as_bytes().to_vec()).collect()
}
