//! Clients whose writes can be recognised after a crash. Every value and element is written only once, and
//! counters return their new value. Some writes are sent as an atomic batch, and some keys have an expiry.
//!
//! Clients work only while a gate is open. After each restart a reader reads all data before the gate opens
//! again.

use std::cell::{Cell, RefCell};
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use seawall_checker::durability::{BatchId, Effect, Log, Promise, Reading, SaveId};
use seawall_runtime::Runtime;

use super::batch::{Answer, Batch, load_function};
use super::reading::read_database;
use crate::NodeId;
use crate::client::Client;
use crate::disk::Trouble;
use crate::invariant::AckQueue;
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::simulation::Simulation;

/// Number of keys of each kind. Fields of one hash are treated like keys named `field:N`.
const KEYS: u64 = 3;
/// The most atomic batches that are sent at once.
const PIPELINE_MAX: u64 = 4;
/// The timeout of a client.
pub(super) const PATIENCE: Duration = Duration::from_millis(1500);
/// The longest pause between two pipelines.
const THINK_MICROS_MAX: u64 = 60_000;
/// The longest TTL, in milliseconds.
const TTL_MS_MAX: u64 = 8000;

/// Records the writes of all clients of a run, by true time. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Journal {
    simulation: Simulation,
    node: NodeId,
    log: Rc<RefCell<Log>>,
    clients: Rc<Cell<u32>>,
    values: Rc<Cell<u64>>,
    /// Gets each acknowledged write, if a monitor takes them.
    #[doc(hidden)]
    pub acks: Option<AckQueue>,
}

impl Journal {
    /// An empty journal for this node.
    pub fn new(simulation: &Simulation, node: NodeId) -> Journal {
        let (clients, values) = (Rc::default(), Rc::default());
        Journal { simulation: simulation.clone(), node, log: Rc::default(), clients, values, acks: None }
    }

    /// All records so far.
    pub fn log(&self) -> Log {
        self.log.borrow().clone()
    }

    /// Records that a save is about to be requested.
    pub fn save(&self) -> SaveId {
        self.log.borrow_mut().save(self.simulation.true_time())
    }

    /// Records that the node may save by itself from now on until it ends.
    pub fn saves_itself(&self) {
        self.log.borrow_mut().saves_itself(self.simulation.true_time());
    }

    /// Records that a save succeeded.
    pub fn saved(&self, save: SaveId) {
        self.simulation.count("saves that succeeded");
        self.log.borrow_mut().saved(save, self.simulation.true_time());
    }

    /// Records that a save was refused, and will not be done.
    pub fn save_refused(&self, save: SaveId) {
        self.log.borrow_mut().save_refused(save);
    }

    /// Records that the node ended at `crashed`, and which data it had when it served clients again.
    pub fn restart(&self, crashed: Duration, promise: Promise, reading: Reading) {
        self.log.borrow_mut().restart(crashed, promise, self.simulation.true_time(), reading);
    }

    /// Records when the node's disk failed or was slow, up to now.
    pub fn note_disk(&self) {
        let mut log = self.log.borrow_mut();
        for trouble in self.simulation.take_disk_troubles(self.node) {
            match trouble {
                Trouble::Stood(from, to) => log.disk_stood(from, to),
                Trouble::Failed(at) => log.disk_failed(at),
            }
        }
    }

    /// True time since the run began.
    pub(super) fn now(&self) -> Duration {
        self.simulation.true_time()
    }

    pub(super) fn count(&self, name: &str) {
        self.simulation.count(name);
    }

    fn begin(&self, client: u32, effects: Vec<Effect>) -> BatchId {
        self.log.borrow_mut().begin(client, effects, self.simulation.true_time())
    }

    fn end(&self, id: BatchId, answer: &Answer) {
        let (mut log, at) = (self.log.borrow_mut(), self.simulation.true_time());
        match answer {
            Answer::Done(numbers) => log.acknowledge(id, numbers, at),
            Answer::Refused => log.refuse(id, at),
            Answer::Unclear => log.unknown(id, at),
        }
    }

    fn next(counter: &Cell<u64>) -> u64 {
        counter.set(counter.get() + 1);
        counter.get()
    }

    fn node_ms(&self) -> i64 {
        self.simulation.wall_clock_of(self.node).millis()
    }
}

/// A client that works until `stop` is set, but only while the gate is open.
#[derive(Debug)]
pub struct Worker {
    /// The node's address.
    pub address: SocketAddr,
    /// The journal for its writes.
    pub journal: Journal,
    /// Its own random numbers.
    pub random: Random,
    /// Whether it may send requests.
    pub gate: Rc<Cell<bool>>,
    /// Set to make it stop.
    pub stop: Rc<Cell<bool>>,
    /// Values are padded up to this number of bytes.
    pub padding_max: u64,
}

impl Worker {
    /// Works until `stop` is set. A connection that fails is replaced by a new one.
    pub async fn work(mut self) {
        while !self.stop.get() {
            if self.gate.get()
                && let Ok(client) = Client::connect(self.address, PATIENCE).await
            {
                // Any error just ends this connection.
                let _ = self.use_connection(client).await;
            }
            SimRuntime::sleep(Duration::from_micros(1000 + self.random.below(THINK_MICROS_MAX))).await;
        }
    }

    async fn use_connection(&mut self, mut client: Client) -> io::Result<()> {
        self.journal.clients.set(self.journal.clients.get() + 1);
        let number = self.journal.clients.get();
        load_function(&mut client).await?;
        while self.gate.get() && !self.stop.get() {
            if crate::variation::keeps_round() {
                self.pipeline(number, &mut client).await?;
            }
            SimRuntime::sleep(Duration::from_micros(self.random.below(THINK_MICROS_MAX))).await;
        }
        Ok(())
    }

    /// Sends some batches at once and receives their replies. If the connection fails, the result of
    /// unanswered ones is unknown.
    async fn pipeline(&mut self, number: u32, client: &mut Client) -> io::Result<()> {
        let batches: Vec<Batch> = (0..1 + self.random.below(PIPELINE_MAX)).map(|_| self.choose()).collect();
        let begin = |batch: &Batch| self.journal.begin(number, batch.effects.clone());
        let ids: Vec<BatchId> = batches.iter().map(begin).collect();
        let mut answered = 0;
        let result = self.exchange(client, &batches, &ids, &mut answered).await;
        ids[answered..].iter().for_each(|id| self.journal.end(*id, &Answer::Unclear));
        result
    }

    async fn exchange(
        &self,
        client: &mut Client,
        batches: &[Batch],
        ids: &[BatchId],
        answered: &mut usize,
    ) -> io::Result<()> {
        let invoked = self.journal.now();
        client.send(&batches.iter().flat_map(Batch::commands).collect::<Vec<_>>()).await?;
        for (batch, id) in batches.iter().zip(ids) {
            let answer = batch.receive(client).await?;
            self.journal.end(*id, &answer);
            if let (Answer::Done(_), Some(acks)) = (&answer, &self.journal.acks) {
                acks.borrow_mut().push((invoked, batch.effects.clone()));
            }
            *answered += 1;
        }
        Ok(())
    }

    /// Chooses a single write, or several writes on different keys as one atomic batch.
    fn choose(&mut self) -> Batch {
        let mut effects = vec![self.effect()];
        if self.random.below(4) == 0 {
            for _ in 0..1 + self.random.below(4) {
                let effect = self.effect();
                if effects.iter().all(|other| other.key() != effect.key()) {
                    effects.push(effect);
                }
            }
        }
        Batch::new(effects, &mut self.random)
    }

    fn effect(&mut self) -> Effect {
        if let Some(kind) = crate::loadable::draw_kind(&mut self.random) {
            return Effect::Append { key: self.key(kind), element: self.value() };
        }
        match self.random.below(12) {
            0 => Effect::Delete { key: self.key("register") },
            1 => Effect::Delete { key: self.key("field") },
            2 | 3 => Effect::Write { key: self.key("register"), value: self.value(), deadline_ms: None },
            4 => Effect::Write { key: self.key("field"), value: self.value(), deadline_ms: None },
            5 | 6 => {
                let expiry_ms = self.journal.node_ms() + self.random.below(TTL_MS_MAX) as i64;
                Effect::Write { key: self.key("short"), value: self.value(), deadline_ms: Some(expiry_ms) }
            }
            7 | 8 => Effect::Increment { key: self.key("counter"), reply: None },
            9 | 10 => Effect::Append { key: self.key("list"), element: self.value() },
            _ => {
                let kind = ["set", "zset", "stream"][self.random.below(3) as usize];
                Effect::Append { key: self.key(kind), element: self.value() }
            }
        }
    }

    fn key(&mut self, kind: &str) -> Vec<u8> {
        format!("{kind}:{}", self.random.below(KEYS)).into_bytes()
    }

    /// A value that no other write of this run has.
    fn value(&mut self) -> Vec<u8> {
        let mut value = format!("v{}", Journal::next(&self.journal.values)).into_bytes();
        if self.random.below(4) == 0 {
            value.resize(value.len() + self.random.below(self.padding_max) as usize, b'.');
        }
        value
    }
}

/// Reads all data. Returns an error if the node does not serve clients yet.
pub async fn read_all(address: SocketAddr, journal: &Journal) -> io::Result<Reading> {
    let mut client = Client::connect(address, PATIENCE).await?;
    let mut reading = Reading { began_ms: journal.node_ms(), ..Reading::default() };
    read_database(&mut client, &mut reading).await?;
    reading.ended_ms = journal.node_ms();
    Ok(reading)
}
