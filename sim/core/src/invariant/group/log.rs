//! One log for the whole group, as its primaries have written it. Each member's entries must have its bytes, and each
//! member's data must be those of a bare engine that has applied it up to the same position.

use std::collections::BTreeMap;

use seawall_base::protocol::request::OwnedRequest;
use seawall_data::persistence::aof::BaseForm;
use seawall_engine::Engine;
use seawall_engine::access::SharedUsers;
use seawall_engine::regions;
use seawall_engine::state::Record;
use seawall_ha::group::raft::Raft;
use seawall_ha::group::{Epoch, Position};
use seawall_ha::replication::Batches;
use seawall_ha::shard;

use crate::bare_engine::{BareEngine, apart, restoring, stored};
use crate::deployment::{Number, fingerprint_of};
use crate::events::{Finding, Rule, quoted};
use crate::invariant::SAME_DATA;
use crate::probe::decline;

const ONE_LOG: Rule =
    Rule::new("one-log", "Equal positions mean equal entries, and each entry can be applied.").of("P14");

/// The data of a member: those that it has, or those that it would load.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Whose {
    Memory,
    Files,
}

#[derive(Default)]
pub(super) struct OneLog {
    /// For each epoch: where it has begun, and its bytes.
    epochs: BTreeMap<Epoch, (Position, Vec<u8>)>,
    /// The first committed data that were seen, as commands.
    origin: Option<(Position, Vec<OwnedRequest>)>,
    /// For each member, an engine with the data at the position of the last comparison.
    engines: BTreeMap<(Number, Whose), (Position, BareEngine)>,
    /// The engine of [`OneLog::replay`].
    replayed: Option<(Position, BareEngine)>,
    /// In a region: the fingerprints of keys and cells that were first seen at each position, and their member.
    samples: BTreeMap<Position, ([u64; 2], Number)>,
}

impl OneLog {
    /// Takes a primary's entries from an offset on, or compares those of a follower.
    pub fn check_entries(&mut self, node: Number, raft: &Raft, from: u64) -> Result<(), Box<Finding>> {
        let Some((mut start, entries)) = raft.log().position(from).zip(raft.log().cached(from)) else {
            return Ok(());
        };
        for entry in entries {
            let end = entry.end(start);
            let (first, bytes) = self.epochs.entry(end.epoch).or_insert((start, Vec::new()));
            let at = start.offset.saturating_sub(first.offset) as usize;
            if at == bytes.len() {
                bytes.extend_from_slice(&entry.bytes);
            } else if bytes.get(at..at + entry.bytes.len()).is_some_and(|known| *known != entry.bytes) {
                return Err(ONE_LOG
                    .broken(format!("node {node} has other entries than their primary after {start:?}"))
                    .into());
            }
            start = end;
        }
        Ok(())
    }

    /// The bytes between two positions. `None` if the first is not on the way to the second.
    fn between(&self, from: Position, to: Position) -> Option<Vec<u8>> {
        if from == to {
            return Some(Vec::new());
        }
        let (start, bytes) = self.epochs.get(&to.epoch).filter(|_| from < to)?;
        let index = |position: Position| Some(position.offset.checked_sub(start.offset)? as usize);
        match from.epoch == to.epoch {
            true => bytes.get(index(from)?..index(to)?).map(<[u8]>::to_vec),
            false if start.epoch == to.epoch => None,
            false => Some([&self.between(from, *start)?, bytes.get(..index(to)?)?].concat()),
        }
    }

    /// A primary does not show which database its log has selected, but a shard has only one.
    pub fn note_origin(&mut self, engine: &Engine, at: Position) {
        let knows_database = !engine.is_serving_group() || engine.config.cluster.enabled;
        if self.origin.is_none() && at.offset <= engine.committed_offset() && knows_database {
            self.origin = Some((at, commands_for(engine)));
        }
    }

    /// Goes on to a position, and shows the data before and after each batch.
    pub fn replay(
        &mut self,
        to: Position,
        member: &Engine,
        mut look: impl FnMut(&Engine),
    ) -> Result<(), Box<Finding>> {
        if self.replayed.as_ref().is_some_and(|(at, _)| *at == to) {
            return Ok(());
        }
        let earlier = self.replayed.take();
        let Some((mut bare, bytes)) = apart(|| self.engine_before(earlier, to)) else { return Ok(()) };
        bare.engine.config.hll_sparse_max_bytes = member.config.hll_sparse_max_bytes;
        look(&bare.engine);
        apart(|| apply(&mut bare, &bytes, to, look))?;
        self.replayed = Some((to, bare));
        Ok(())
    }

    /// The member's data must be exactly at this position.
    pub fn check_data(
        &mut self,
        node: (Number, Whose),
        engine: &Engine,
        at: Position,
    ) -> Result<(), Box<Finding>> {
        if regions::Figures::of(engine).vector().is_some() || !self.samples.is_empty() {
            return self.compare_members(node.0, engine, at);
        }
        self.note_origin(engine, at);
        let earlier = self.engines.remove(&node);
        let Some((mut bare, bytes)) = apart(|| self.engine_before(earlier, at)) else {
            decline("same-data", "before the first known data");
            return Ok(());
        };
        bare.engine.config.hll_sparse_max_bytes = engine.config.hll_sparse_max_bytes;
        apart(|| apply(&mut bare, &bytes, at, |_| ()))?;
        let finding = (fingerprint_of(engine) != fingerprint_of(&bare.engine))
            .then(|| difference(node, at, engine, &bare.engine))
            .or_else(|| apart(|| crate::proxies::check_table(engine.proxies.table(), &bare.proxies)));
        self.engines.insert(node, (at, bare));
        finding.map_or(Ok(()), |finding| Err(finding.into()))
    }

    /// No commands can give a bare engine the cells of a region. So its members and their files are compared with each other.
    fn compare_members(&mut self, node: Number, engine: &Engine, at: Position) -> Result<(), Box<Finding>> {
        if regions::Figures::of(engine).has_pending_keys() {
            return Ok(());
        }
        let data = [fingerprint_of(engine), regions::Figures::of(engine).fingerprint()];
        let (first, other) = *self.samples.entry(at).or_insert((data, node));
        let text = || {
            format!(
                "node {node} holds other keys or cells at {at:?} than node {other} did ({data:x?}, {first:x?})"
            )
        };
        if data == first { Ok(()) } else { Err(SAME_DATA.broken(text()).servers([node, other]).into()) }
    }

    /// An engine, and the entries that bring it to a position.
    fn engine_before(
        &self,
        earlier: Option<(Position, BareEngine)>,
        to: Position,
    ) -> Option<(BareEngine, Vec<u8>)> {
        if let Some(found) = earlier.and_then(|(from, bare)| Some((bare, self.between(from, to)?))) {
            return Some(found);
        }
        let (from, commands) = self.origin.as_ref()?;
        let (bytes, mut bare) =
            (self.between(*from, to)?, BareEngine::with(crate::loadable::config_for_logs()));
        commands.iter().try_for_each(|command| bare.apply(command.request())).ok().map(|()| (bare, bytes))
    }
}

fn commands_for(engine: &Engine) -> Vec<OwnedRequest> {
    let select = |db: usize| ["SELECT", &db.to_string()].into_iter().collect::<OwnedRequest>();
    let keys = engine.keyspace.fingerprints().into_keys();
    let keys =
        keys.filter_map(|(db, key)| Some([select(db), restoring(engine, stored(engine, db, &key)?.entry())]));
    let libraries = engine
        .scripts
        .libraries()
        .iter()
        .map(|(_, it)| [&b"FUNCTION"[..], b"LOAD", &it.text].into_iter().collect());
    let selected = engine.replication.upstream.as_ref().map_or(0, |upstream| upstream.db);
    let shard = engine.strong.state().map(|state| shard::Record::State(Box::new(state.clone())).to_string());
    let shard = shard.map(|record| ["SHARD", "RECORD", &record].into_iter().collect());
    shard
        .into_iter()
        .chain(state_commands(engine))
        .chain(keys.flatten())
        .chain(libraries)
        .chain(SharedUsers::of(engine).notes().map(|note| [&b"PING"[..], &note].into_iter().collect()))
        .chain(
            seawall_engine::feed::Feed::of(engine)
                .notes()
                .map(|note| [&b"PING"[..], &note].into_iter().collect()),
        )
        .chain(engine.proxies.table().notes().map(|note| [&b"PING"[..], &note].into_iter().collect()))
        .chain([select(selected)])
        .collect()
}

/// The definitions and graphs of search.
fn state_commands(engine: &Engine) -> impl Iterator<Item = OwnedRequest> {
    let mut records = engine.state().save();
    std::iter::from_fn(move || match records.as_mut()?.next_record(BaseForm::Log)? {
        Record::Command(words) => Some(words.iter().collect()),
        Record::Note(note) => Some([&b"PING"[..], &note].into_iter().collect()),
        Record::Aux(_) => None,
    })
}

/// Applies the entries that end at a position.
fn apply(
    bare: &mut BareEngine,
    bytes: &[u8],
    end: Position,
    mut look: impl FnMut(&Engine),
) -> Result<(), Box<Finding>> {
    let (mut batches, broken) =
        (Batches::default(), |why| ONE_LOG.broken(format!("in the log before {end:?}, {why}")));
    batches.read(bytes, usize::MAX).map_err(|malformed| broken(malformed.to_string()))?;
    batches.whole().iter().try_for_each(|batch| {
        let mut commands = batch.commands().map(|index| batches.request(index, bytes));
        crate::proxies::check_batch(commands.clone()).map_or(Ok(()), Err)?;
        commands.try_for_each(|command| bare.apply(command)).map_err(broken)?;
        look(&bare.engine);
        Ok(())
    })
}

fn difference((node, whose): (Number, Whose), at: Position, own: &Engine, right: &Engine) -> Finding {
    let place = if whose == Whose::Files { " in its files" } else { "" };
    let text = format!("node {node} holds other data{place} than the log gives at {at:?}");
    let [found, expected] = [own, right].map(|engine| engine.keyspace.fingerprints());
    let Some((db, key)) = found.keys().chain(expected.keys()).find(|key| found.get(key) != expected.get(key))
    else {
        return SAME_DATA
            .broken(format!("{text}: the functions, the users, the indexes or the state of the shard"));
    };
    let dumped = |engine| {
        stored(engine, *db, key)
            .map_or("absent".into(), |it| quoted(restoring(engine, it.entry()).request().arg(3)))
    };
    SAME_DATA
        .broken(format!("{text}: {} of database {db} is {}, not {}", quoted(key), dumped(own), dumped(right)))
        .key(key)
}
