//! What the checks of regions share.

use std::collections::BTreeMap;
use std::ops::Range;

use seawall_checker::regions::{BatchId, Dot, Judged, Key, Model, Shown, Vector};
use seawall_engine::Engine;
use seawall_engine::command::Command;
use seawall_ha::group::Epoch;

use super::messages::Messages;
use super::writers::{Checked, Primary, Writers};
use crate::environment::NodeId;
use crate::events::Rule;
use crate::probe::decline;
use crate::world::World;

pub(super) const VALUE: Rule = Rule::new(
    "region-value",
    "A server shows the model's value of the writes that its version vector covers.",
)
.of("P16");

/// What is known about one process.
#[derive(Default)]
pub(super) struct Server {
    life: u32,
    /// The batch that it is writing.
    pub batch: Option<BatchId>,
    /// The writer of its last batch, while it stays a primary.
    pub writer: Option<u64>,
    pub primary: Option<Primary>,
    /// Its vector when it last agreed with the model, and the true time in nanoseconds at which all keys were compared.
    pub compared: Option<(Vector, u64)>,
    /// The messages that follow a write of its batch, each with its place in [`State::messages`].
    pub messages: Vec<(Vec<u8>, usize)>,
}

/// The write command whose handler runs, or has run last.
pub(super) struct Running {
    pub command: &'static Command,
    /// Its keys before.
    pub before: BTreeMap<Key, Shown>,
    pub has_changed: bool,
    /// The position in the output at which its reply begins.
    pub reply_start: usize,
    /// The keys that an MSETEX names twice. With a past time it lets its own write expire, before the model has that.
    pub set_twice: Vec<Vec<u8>>,
    /// The hidden keys that it has deleted, although a peer may have extended their TTLs.
    pub deleted_early: Vec<Vec<u8>>,
}

/// The data of one server at one moment.
pub(super) struct Fingerprints {
    pub node: usize,
    /// Of all keys, and of all cells.
    pub whole: [u64; 2],
    pub keys: BTreeMap<Key, u64>,
}

#[derive(Default)]
pub(super) struct State {
    ids: Vec<NodeId>,
    pub servers: Vec<Server>,
    pub model: Model,
    pub writers: Writers,
    pub running: Option<Running>,
    pub adoptions: Vec<Dot>,
    /// The server whose next adoption is an import into a deployment that exists.
    pub importer: Option<usize>,
    /// Those adoptions, each with its server.
    pub imports: Vec<(Dot, usize)>,
    /// For each server that has started and not used its data yet, the vectors of the peers that served at its start.
    pub catching_up: BTreeMap<usize, Vec<Vector>>,
    pub messages: Messages,
    /// What the first server with each vector had.
    pub fingerprints: BTreeMap<Vector, Fingerprints>,
    pub writes: u64,
}

impl State {
    pub fn new(ids: Vec<NodeId>, regions: impl Iterator<Item = Range<usize>>) -> State {
        let (servers, writers) = (ids.iter().map(|_| Server::default()).collect(), Writers::new(regions));
        State { ids, servers, writers, ..State::default() }
    }

    /// The number of the server on a machine. What was known about an earlier process there is dropped.
    pub fn number_of(&mut self, id: NodeId) -> Option<usize> {
        let (node, life) = (self.ids.iter().position(|it| *it == id)?, World::current().life_of(id).number);
        if self.servers[node].life != life {
            self.servers[node] = Server { life, ..Server::default() };
        }
        Some(node)
    }

    /// A server's wall clock, with the time that its processor has worked within this poll.
    pub fn wall_ms(&self, node: usize) -> i64 {
        World::current().on_env(|env| {
            let machine = env.node(self.ids[node]);
            machine.clock.wall(machine.cpu.time(env.now)).millis()
        })
    }
}

/// The epoch in which a server leads its group.
pub(crate) fn epoch_of(engine: &Engine) -> Option<Epoch> {
    engine.group.as_ref()?.serving_epoch()
}

/// Turns the model's opinion of a key into a finding.
pub(super) fn report(node: usize, key: &Key, judged: Result<Judged, String>) -> Checked {
    let finding = |why| VALUE.broken(format!("node {node} differs from the model in {why}")).key(&key.1);
    match judged.map_err(finding)? {
        Judged::Fully => count("keys compared with the model"),
        Judged::Declined(reason) => decline(VALUE.name, reason),
    }
    Ok(())
}

/// Counts an event for the coverage, and nowhere else.
pub(super) fn count(name: &str) {
    World::current().on_env(|env| env.coverage.count_named(name));
}
