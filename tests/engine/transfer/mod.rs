//! Slots that move from one engine to another. The engines have hash slots but no cluster, so they serve every key.

mod copies;
mod exports;
mod hidden;
mod imports;

use seawall::cluster::SlotSet;
use seawall::config::Config;
use seawall::engine::effects::Audience;
use seawall::engine::transfer::{Exported, Imported, Importer, Peer};
use seawall::keyspace::hash_slot;

use crate::test_engine::{NOW, TestEngine};

/// The slots of `{m}` and `{n}` move. That of `{s}` stays.
fn moving() -> SlotSet {
    [b"m", b"n"].into_iter().map(|tag| hash_slot(tag)).collect()
}

fn new_engine(seed: u64) -> TestEngine {
    let mut config = Config::default();
    config.cluster.enabled = true;
    let mut node = TestEngine::with(config, seawall::commands::table(), seed, NOW);
    node.engine.keyspace = seawall::keyspace::Keyspace::new(3, *node.engine.keyspace.hasher());
    node.engine.effects.set_readers(Audience::ALL);
    node
}

fn engine_with(requests: &[&str]) -> TestEngine {
    let mut node = new_engine(1);
    requests.iter().for_each(|request| _ = node.run(request));
    node
}

/// Runs a request this often, with its number in place of `#`.
fn repeat(node: &mut TestEngine, count: usize, request: &str) {
    (1..=count).for_each(|number| _ = node.run(&request.replace('#', &number.to_string())));
}

/// The next slice. `None` after the last.
fn slice(source: &mut TestEngine) -> Option<Vec<u8>> {
    match source.engine.export_snapshot(source.now).unwrap() {
        Exported::Bytes(bytes) => Some(bytes),
        Exported::Wait(_) => panic!("nothing is in the way"),
        Exported::End => None,
    }
}

/// Begins an export and its snapshot.
fn begin(source: &mut TestEngine) {
    source.engine.begin_export(moving(), Peer::Seawall).unwrap();
    assert_eq!(slice(source), Some(Vec::new()));
}

fn snapshot(source: &mut TestEngine) -> Vec<u8> {
    Vec::from_iter(std::iter::from_fn(|| slice(source))).concat()
}

fn changes(source: &mut TestEngine) -> Vec<u8> {
    let next = || Some(source.engine.export_changes().unwrap()).filter(|it| !it.is_empty());
    Vec::from_iter(std::iter::from_fn(next)).concat()
}

struct Target {
    node: TestEngine,
    importer: Importer,
}

impl Target {
    fn new(mut node: TestEngine) -> Target {
        node.engine.set_hidden_slots(moving());
        Target { node, importer: Importer::new(moving(), Peer::Seawall) }
    }

    fn import(&mut self, mut input: &[u8]) -> Result<(), String> {
        let TestEngine { engine, client, now } = &mut self.node;
        loop {
            match engine.import_bytes(&mut self.importer, *client, std::mem::take(&mut input), *now)? {
                Imported::All => return Ok(()),
                Imported::More => {}
                Imported::Other(_) => return Err("no data command".into()),
            }
        }
    }

    fn import_line(&mut self, line: &str) -> Result<(), String> {
        let mut bytes = Vec::new();
        seawall::protocol::client::encode(&mut bytes, &Vec::from_iter(line.split(' ')));
        self.import(&bytes)
    }
}

#[test]
fn slots_that_fit_only_when_they_are_compressed_are_imported() {
    let mut source = new_engine(1);
    repeat(&mut source, 2000, &format!("SET {{m}}# {}", "text".repeat(1000)));
    let limit = source.engine.keyspace.memory_bytes() / 2;
    let mut target =
        Target::new(engine_with(&[&format!("CONFIG SET value-compression yes maxmemory {limit}")]));
    begin(&mut source);
    target.import(&snapshot(&mut source)).unwrap();
    assert_eq!(target.node.engine.background.compression.figures().usage.values, 2000);
}
