//! Clients of a deployment with replication: writers, which ask by WAIT or WAITAOF how durable their writes
//! are, and readers of replicas.
//!
//! A writer connects to the node that the operator names as the primary, and stays with it as long as it
//! answers. So after a failover some writers still use the deposed primary. Every value is written only once.
//! All writes are recorded in the loss meter's ledger, by true time.

use std::cell::Cell;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::durability::{Effect, Reading};
use seawall_checker::loss::{Durability, WriteId};
use seawall_runtime::Runtime;

use super::batch::{Answer, Batch, load_function};
use super::durable::PATIENCE;
use super::reading::{call, read_database};
pub use super::shared::Shared;
use crate::client::Client;
use crate::deployment::{Number, address};
use crate::events::Rule;
use crate::invariant::ATOMIC;
use crate::random::Random;
#[allow(deprecated, reason = "programs of earlier versions use them")]
pub use crate::released::{Office, glance};
use crate::runtime::SimRuntime;
use crate::sentinels::Finder;

const HIDDEN: Rule =
    Rule::new("expired-hidden", "No node shows a key that has expired by its own clock.").of("P13");

/// Number of keys of each kind in a database.
const KEYS: u64 = 3;
/// Number of databases in use.
pub const DATABASES: usize = 2;
/// The keys of a database are numbered from this number times the database's.
const KEYS_APART: u64 = 100;
/// Number of keys that [`lay_ballast`] writes, the first of their numbers, and the length of their values in
/// bytes.
const BALLAST_KEYS: u64 = 30;
const BALLAST_FROM: u64 = 1000;
const BALLAST_BYTES: usize = 1000;
/// Numbers of two lists to which elements are only ever appended together.
const PAIR: [u64; 2] = [90, 91];
/// The most atomic batches that are sent at once.
const PIPELINE_MAX: u64 = 3;
/// The longest time between a reader's queued commands and EXEC.
const EXEC_MICROS_MAX: u64 = 800_000;
/// How often a reader asks an empty node again, and the longest time before EXEC in that case.
const EMPTY_READS_MAX: u32 = 40;
const EMPTY_MICROS_MAX: u64 = 100_000;
/// The longest TTL, in milliseconds.
const TTL_MS_MAX: u64 = 6000;
/// Values are padded up to this number of bytes.
const PADDING_MAX: u64 = 300;

/// What a writer sends after its writes, to learn how durable they are.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Asks {
    /// Nothing.
    Nothing,
    /// WAIT for this number of replicas.
    Wait(u32),
    /// WAITAOF for this number of local copies and of replicas.
    WaitAof(u32, u32),
}

/// A client that writes to the primary.
#[derive(Debug)]
pub struct Writer {
    /// State shared with the other clients.
    pub shared: Shared,
    /// Its own random numbers.
    pub random: Random,
    /// What it asks for after its writes.
    pub asks: Asks,
    /// The database that it uses.
    pub db: usize,
    /// Whether it writes only through scripts and functions.
    pub only_scripts: bool,
    /// Number of atomic batches that were acknowledged.
    pub rounds: Rc<Cell<u64>>,
}

/// A batch that was sent.
struct Sent {
    batch: Batch,
    id: WriteId,
    at: Duration,
    is_acknowledged: bool,
}

impl Writer {
    /// Works until `stop` is set. A connection that fails is replaced by a new one.
    pub async fn work(mut self) {
        while !self.shared.stop.get() {
            let primary = self.shared.primary.get();
            if let Ok(client) = Client::connect(address(primary), PATIENCE).await {
                // Any error just ends this connection.
                let _ = self.use_connection(client, primary).await;
            }
            self.shared.pace.pause(Duration::from_millis(1) + self.shared.pause(&mut self.random)).await;
        }
    }

    /// Works until `stop` is set. It asks sentinels for the primary whenever a connection fails, or a write is
    /// refused.
    pub async fn work_with(mut self, mut finder: Finder) {
        while !self.shared.stop.get() {
            if let Ok((client, primary)) = finder.connect(PATIENCE).await {
                // Any error just ends this connection.
                let _ = self.use_connection(client, primary).await;
            }
            self.shared.pace.pause(Duration::from_millis(1) + self.shared.pause(&mut self.random)).await;
        }
    }

    async fn use_connection(&mut self, mut client: Client, primary: Number) -> io::Result<()> {
        let number = self.shared.new_connection();
        call(&mut client, &["SELECT", &self.db.to_string()]).await?;
        load_function(&mut client).await?;
        while !self.shared.stop.get() {
            let mut sent = self.send(number, &mut client, primary).await?;
            let refused = self.receive(&mut client, &mut sent).await?;
            if refused {
                // The node may be a replica now. A new connection goes to the current primary.
                return Ok(());
            }
            self.ask(&mut client, &sent, primary).await?;
            self.shared.pace.pause(self.shared.pause(&mut self.random)).await;
        }
        Ok(())
    }

    async fn send(&mut self, number: u32, client: &mut Client, primary: Number) -> io::Result<Vec<Sent>> {
        let count = 1 + self.random.below(PIPELINE_MAX);
        let batches: Vec<Batch> = (0..count).map(|_| self.choose(primary)).collect();
        let commands: Vec<_> = batches.iter().flat_map(Batch::commands).collect();
        let at = self.shared.now();
        let note = |batch: Batch| {
            let effects = batch.effects.clone();
            let id = self.shared.ledger.borrow_mut().begin(number, primary as u32, effects, at);
            Sent { batch, id, at, is_acknowledged: false }
        };
        let sent = batches.into_iter().map(note).collect();
        client.send(&commands).await?;
        Ok(sent)
    }

    /// Receives the replies. Returns whether a write was refused.
    async fn receive(&self, client: &mut Client, sent: &mut [Sent]) -> io::Result<bool> {
        let mut refused = false;
        for write in sent {
            let answer = write.batch.receive(client).await?;
            let (mut ledger, now) = (self.shared.ledger.borrow_mut(), self.shared.now());
            match answer {
                Answer::Done(numbers) => {
                    ledger.acknowledge(write.id, &numbers, now);
                    write.is_acknowledged = true;
                    self.rounds.set(self.rounds.get() + 1);
                }
                Answer::Refused => {
                    ledger.refuse(write.id);
                    refused = true;
                }
                Answer::Unclear => {}
            }
        }
        Ok(refused)
    }

    /// Asks how many nodes have the writes, and records the answer.
    async fn ask(&mut self, client: &mut Client, sent: &[Sent], primary: Number) -> io::Result<()> {
        let timeout = (100 + self.random.below(900)).to_string();
        let durability = match self.asks {
            Asks::Nothing => return Ok(()),
            Asks::Wait(replicas) => {
                let reply = call(client, &["WAIT", &replicas.to_string(), &timeout]).await?;
                let Value::Integer(counted) = reply else { return Err(io::ErrorKind::InvalidData.into()) };
                self.check(sent, primary, counted);
                Durability::Wait(counted as u32)
            }
            Asks::WaitAof(local, replicas) => {
                let words = ["WAITAOF", &local.to_string(), &replicas.to_string(), &timeout];
                match call(client, &words).await? {
                    Value::Array(counts) => match &counts[..] {
                        [Value::Integer(local), Value::Integer(replicas)] => {
                            self.check(sent, primary, *replicas);
                            Durability::WaitAof { local: *local as u32, replicas: *replicas as u32 }
                        }
                        _ => return Err(io::ErrorKind::InvalidData.into()),
                    },
                    _ => return Err(io::ErrorKind::InvalidData.into()),
                }
            }
        };
        let (mut ledger, now) = (self.shared.ledger.borrow_mut(), self.shared.now());
        sent.iter()
            .filter(|sent| sent.is_acknowledged)
            .for_each(|sent| ledger.assure(sent.id, durability, now));
        if durability.replicas() > 0 {
            self.shared.deployment.sim().count("writes that replicas have confirmed");
        }
        Ok(())
    }

    fn check(&self, sent: &[Sent], primary: Number, counted: i64) {
        for one in sent.iter().filter(|one| one.is_acknowledged) {
            self.shared.onlooker.check_wait(primary, &one.batch.effects, self.db, one.at, counted);
        }
    }

    /// Chooses a single write, or several writes on different keys as one atomic batch.
    fn choose(&mut self, primary: Number) -> Batch {
        let effects = match self.random.below(8) {
            0 => {
                let value = self.value();
                let key = |number| format!("list:{}", number + self.db as u64 * KEYS_APART).into_bytes();
                PAIR.map(|number| Effect::Append { key: key(number), element: value.clone() }).to_vec()
            }
            1 => {
                let mut effects: Vec<Effect> = Vec::new();
                for _ in 0..2 + self.random.below(3) {
                    let effect = self.effect(primary);
                    if effects.iter().all(|other| other.key() != effect.key()) {
                        effects.push(effect);
                    }
                }
                effects
            }
            _ => vec![self.effect(primary)],
        };
        let form = if self.only_scripts { Batch::by_script } else { Batch::new };
        form(effects, &mut self.random)
    }

    fn effect(&mut self, primary: Number) -> Effect {
        if let Some(kind) = crate::loadable::draw_kind(&mut self.random) {
            return Effect::Append { key: self.key(kind), element: self.value() };
        }
        match self.random.below(12) {
            0 => Effect::Delete { key: self.key("register") },
            1 => Effect::Write { key: self.key("field"), value: self.value(), deadline_ms: None },
            2 | 3 => Effect::Write { key: self.key("register"), value: self.value(), deadline_ms: None },
            4 | 5 => {
                let deployment = &self.shared.deployment;
                let now = deployment.sim().wall_clock_of(deployment.id(primary)).millis();
                let expiry_ms = now + self.random.below(TTL_MS_MAX) as i64;
                Effect::Write { key: self.key("short"), value: self.value(), deadline_ms: Some(expiry_ms) }
            }
            6 | 7 => Effect::Increment { key: self.key("counter"), reply: None },
            8..=10 => Effect::Append { key: self.key("list"), element: self.value() },
            _ => {
                let kind = ["set", "zset", "stream"][self.random.below(3) as usize];
                Effect::Append { key: self.key(kind), element: self.value() }
            }
        }
    }

    fn key(&mut self, kind: &str) -> Vec<u8> {
        format!("{kind}:{}", self.random.below(KEYS) + self.db as u64 * KEYS_APART).into_bytes()
    }

    /// A value that no other write of this run has. Some are long.
    fn value(&mut self) -> Vec<u8> {
        let mut value = self.shared.new_value().into_bytes();
        if self.random.below(6) == 0 {
            value.resize(value.len() + self.random.below(PADDING_MAX) as usize, b'.');
        }
        value
    }
}

/// A client that reads from any node. It must never see a part of a transaction (promise P12 in
/// docs/promises.md) or an expired key (P13).
#[derive(Debug)]
pub struct Reader {
    /// State shared with the other clients.
    pub shared: Shared,
    /// Its own random numbers.
    pub random: Random,
}

impl Reader {
    /// Reads until `stop` is set.
    pub async fn work(mut self) {
        let mut absent = None;
        while !self.shared.stop.get() {
            // A node that was down is the most likely to show errors when it comes back.
            let any = self.random.below(self.shared.deployment.len() as u64) as usize;
            let node = absent.take().filter(|_| self.random.below(8) > 0).unwrap_or(any);
            match Client::connect(address(node), PATIENCE).await {
                // Any error just ends this connection.
                Ok(client) => drop(self.use_connection(client, node).await),
                Err(_) => absent = Some(node),
            }
            SimRuntime::sleep(Duration::from_millis(1) + self.shared.pause(&mut self.random)).await;
        }
    }

    async fn use_connection(&mut self, mut client: Client, node: Number) -> io::Result<()> {
        for _ in 0..20 {
            if self.shared.stop.get() {
                break;
            }
            let db = self.random.below(DATABASES as u64);
            call(&mut client, &["SELECT", &db.to_string()]).await?;
            self.read_pair(&mut client, node, db).await?;
            if db == 0 {
                self.count_ballast(&mut client, node).await?;
            }
            self.read_short(&mut client, node, db).await?;
            self.shared.pace.pause(self.shared.pause(&mut self.random)).await;
        }
        Ok(())
    }

    /// Reads both lists of the pair in one transaction. They must have the same length and the same last
    /// element.
    async fn read_pair(&mut self, client: &mut Client, node: Number, db: u64) -> io::Result<()> {
        let [one, other] = PAIR.map(|number| format!("list:{}", number + db * KEYS_APART));
        let reads: [&[&str]; 4] =
            [&["LLEN", &one], &["LLEN", &other], &["LINDEX", &one, "-1"], &["LINDEX", &other, "-1"]];
        let replies = transaction(client, &reads, self.pause_before_exec()).await?;
        let [length, other_length, last, other_last] = &replies[..] else { return Ok(()) };
        if (length, last) != (other_length, other_last) {
            let text = format!("a reader of node {node} has seen half a transaction: {replies:?}");
            self.shared.onlooker.accuse(ATOMIC.broken(text).servers([node]).key(one).key(other).into());
        }
        Ok(())
    }

    /// Counts the keys of [`lay_ballast`]. All of them must be there, or none, even while the node loads a
    /// snapshot. An empty node is about to load one, so it is asked again.
    async fn count_ballast(&mut self, client: &mut Client, node: Number) -> io::Result<()> {
        let keys: Vec<String> = (0..BALLAST_KEYS).map(ballast_key).collect();
        let count: Vec<&str> = ["EXISTS"].into_iter().chain(keys.iter().map(String::as_str)).collect();
        let mut pause = self.pause_before_exec();
        for _ in 0..EMPTY_READS_MAX {
            match transaction(client, &[&count], pause).await?.first() {
                Some(Value::Integer(0)) => {}
                Some(Value::Integer(all)) if *all == BALLAST_KEYS as i64 => break,
                None => break,
                part => {
                    let what = format!("a reader of node {node} has seen half a transaction: {part:?} keys");
                    self.shared.onlooker.accuse(ATOMIC.broken(what).servers([node]).into());
                }
            }
            pause = Duration::from_micros(self.random.below(EMPTY_MICROS_MAX));
        }
        Ok(())
    }

    /// A random pause before EXEC, so that the node's state may change after the commands were queued. For
    /// example, it may start to load a snapshot.
    fn pause_before_exec(&mut self) -> Duration {
        match self.random.below(3) {
            0 => Duration::from_micros(self.random.below(EXEC_MICROS_MAX)),
            _ => Duration::ZERO,
        }
    }

    /// Reads a key with an expiry, and the node's time. The key must not have expired.
    async fn read_short(&mut self, client: &mut Client, node: Number, db: u64) -> io::Result<()> {
        let key = format!("short:{}", self.random.below(KEYS) + db * KEYS_APART);
        let replies =
            transaction(client, &[&["GET", &key], &["PEXPIRETIME", &key], &["TIME"]], Duration::ZERO).await?;
        let [Value::Bulk(value), Value::Integer(expiry_ms), Value::Array(time)] = &replies[..] else {
            return Ok(());
        };
        let [Value::Bulk(seconds), Value::Bulk(micros)] = &time[..] else { return Ok(()) };
        let number = |text: &[u8]| std::str::from_utf8(text).ok()?.parse::<i64>().ok();
        let (Some(seconds), Some(micros)) = (number(seconds), number(micros)) else { return Ok(()) };
        if *expiry_ms >= 0 && seconds * 1000 + micros / 1000 > *expiry_ms {
            let text = format!(
                "node {node} shows {} of {key} at {seconds}.{micros:06}, and its expiry was {expiry_ms} ms",
                String::from_utf8_lossy(value)
            );
            self.shared.onlooker.accuse(HIDDEN.broken(text).servers([node]).key(key).into());
        }
        Ok(())
    }
}

/// Runs requests as a transaction, with a pause before EXEC. Returns nothing if it was refused.
async fn transaction(client: &mut Client, requests: &[&[&str]], pause: Duration) -> io::Result<Vec<Value>> {
    let words = |words: &[&str]| words.iter().map(|word| word.as_bytes().to_vec()).collect::<Vec<_>>();
    let begin = std::iter::once(words(&["MULTI"]));
    client.send(&begin.chain(requests.iter().map(|request| words(request))).collect::<Vec<_>>()).await?;
    if pause > Duration::ZERO {
        SimRuntime::sleep(pause).await;
    }
    client.send(&[words(&["EXEC"])]).await?;
    for _ in 0..requests.len() + 1 {
        client.receive().await?;
    }
    match client.receive().await? {
        Value::Array(replies) => Ok(replies),
        _ => Ok(Vec::new()),
    }
}

/// Writes the first data. They make a snapshot large enough to arrive in several pieces. All are written in
/// one transaction, so a node must have all of them or none.
pub async fn lay_ballast(shared: &Shared) -> io::Result<()> {
    let mut client = Client::connect(address(0), PATIENCE).await?;
    let write = |number: u64| {
        let mut value = format!("b{number}").into_bytes();
        value.resize(BALLAST_BYTES, b'.');
        Effect::Write { key: ballast_key(number).into_bytes(), value, deadline_ms: None }
    };
    let batch = Batch::transaction((0..BALLAST_KEYS).map(write).collect());
    let write = shared.ledger.borrow_mut().begin(0, 0, batch.effects.clone(), shared.now());
    client.send(&batch.commands()).await?;
    if let Answer::Done(numbers) = batch.receive(&mut client).await? {
        shared.ledger.borrow_mut().acknowledge(write, &numbers, shared.now());
    }
    Ok(())
}

fn ballast_key(number: u64) -> String {
    format!("register:{}", BALLAST_FROM + number)
}

/// Reads all data of a node. Requests of clients that have given up may still arrive late, so it reads again
/// if the data have changed meanwhile: half of a batch must not be seen.
pub async fn read_all(shared: &Shared, node: Number) -> io::Result<Reading> {
    let deployment = &shared.deployment;
    // A reply may wait for a sync that has begun just before a slow disk was mended.
    let mut client = Client::connect(address(node), PATIENCE + seawall_scenario::SLOW_SYNC.end).await?;
    let databases = deployment
        .inspect(node, |engine| if engine.strong.is_enabled { 1 } else { engine.keyspace.databases.len() })
        .unwrap_or(1)
        .min(DATABASES);
    loop {
        let before = deployment.fingerprint(node);
        let mut reading = Reading::default();
        for db in 0..databases {
            call(&mut client, &["SELECT", &db.to_string()]).await?;
            read_database(&mut client, &mut reading).await?;
        }
        if deployment.fingerprint(node) == before {
            let clocks = deployment.ids().into_iter().map(|id| deployment.sim().wall_clock_of(id).millis());
            reading.ended_ms = clocks.max().unwrap_or_default();
            return Ok(reading);
        }
    }
}
