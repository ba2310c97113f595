//! Judges each server's feed against its lists, and against what the reader has got.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seawall_data::keyspace::hash_slot;
use seawall_data::types::stream::{Entry, Log, StreamId};
use seawall_engine::Engine;
use seawall_engine::feed::Feed;

use super::GROUP;
use crate::bare_engine::stored;
use crate::environment::Life;
use crate::events::{Finding, Rule, quoted};
use crate::features::count;
use crate::probe::{decline, unobserved};
use crate::server;
use crate::world::World;

const MISSES_NOTHING: Rule = Rule::new(
    "feed-misses-nothing",
    "Each write in a node's data has an entry that the reader has got, or can get from that node, unless it is told of a gap.",
).of("P21");
const INVENTS_NOTHING: Rule =
    Rule::new("feed-invents-nothing", "Each entry of a node's feed is for a write that its data have had.")
        .of("P21");

/// Between these times a server is judged at most once, and only if its data have changed.
const PERIOD_MIN: Duration = Duration::from_millis(5);
const PERIOD_MAX: Duration = Duration::from_millis(500);
/// Only the newest keys are judged. The writer has deleted the others.
const KEYS_MAX: usize = 5;

/// The fields of an entry.
pub(super) struct Fields(BTreeMap<Vec<u8>, Vec<u8>>);

impl Fields {
    pub fn of(mut words: impl Iterator<Item = Vec<u8>>) -> Fields {
        Fields(std::iter::from_fn(|| Some((words.next()?, words.next()?))).collect())
    }

    fn of_entry(entry: &Entry<'_>) -> Fields {
        Fields::of(entry.words().map(|word| word.to_vec()))
    }

    fn get(&self, name: &str) -> &[u8] {
        self.0.get(name.as_bytes()).map_or(&[], Vec::as_slice)
    }

    /// The ID that the change has got at first. It is the same in each feed that has the entry.
    fn identity(&self, id: StreamId) -> StreamId {
        StreamId::parse(self.get("origin"), 0).unwrap_or(id)
    }
}

#[derive(Default)]
struct State {
    /// The keys for which the reader has not been told of a gap, oldest first, with the writes that it has got.
    keys: Vec<(Vec<u8>, BTreeSet<StreamId>)>,
    /// When each server was last judged, and its count of changes then.
    judged: BTreeMap<Life, (Duration, u64)>,
}

thread_local!(static STATE: RefCell<State> = RefCell::default());

pub(in crate::features) fn watch() {
    server::watch(|life, engine| STATE.with_borrow_mut(|state| state.check(life, engine)), |_, _| ());
}

pub(super) fn on_new_key(key: &str) {
    STATE.with_borrow_mut(|state| {
        state.keys.push((key.into(), BTreeSet::new()));
        state.keys.drain(..state.keys.len().saturating_sub(KEYS_MAX));
    });
}

pub(super) fn on_delivery(id: &[u8], fields: &Fields) {
    STATE.with_borrow_mut(|state| match fields.get("event") {
        b"gap" => {
            state.keys.drain(..).for_each(|_| decline(MISSES_NOTHING.name, "the reader was told of a gap"))
        }
        b"rpush" => {
            let got = state.keys.iter_mut().find(|(key, _)| key == fields.get("key"));
            got.into_iter()
                .for_each(|(_, got)| got.extend(StreamId::parse(id, 0).map(|id| fields.identity(id))));
        }
        _ => {}
    });
}

impl State {
    fn check(&mut self, life: Life, engine: &Engine) -> Option<Finding> {
        let ((now, _), (last, changes)) = (World::moment()?, self.judged.entry(life).or_default());
        let is_periodic = now >= *last + PERIOD_MAX;
        let is_due = is_periodic || now >= *last + PERIOD_MIN && engine.changes != *changes;
        if !is_due || engine.persistence.loading().is_some() || engine.is_script_suspended() {
            return None;
        }
        (*last, *changes) = (now, engine.changes);
        unobserved(|| self.find_missing(engine).or_else(|| self.find_invented(engine)))
    }

    /// The entries that the reader can still get here must make up for those that it lacks. So it gets those of a key
    /// in their order, wherever the slot has been.
    fn find_missing(&self, engine: &Engine) -> Option<Finding> {
        let wanted = |(key, got): &&(Vec<u8>, BTreeSet<StreamId>)| {
            serves(engine, key) && length(engine, key) > got.len()
        };
        let lacking = Vec::from_iter(self.keys.iter().filter(wanted));
        let unread = lacking.first().and_then(|_| unacknowledged(engine))?;
        count("feeds judged");
        lacking.into_iter().find_map(|(key, got)| {
            let (writes, entries) = (length(engine, key), got.union(unread.get(key).unwrap_or(got)).count());
            let text = format!(
                "{} has had {writes} writes, but the feed gives its reader only {entries}",
                quoted(key)
            );
            (entries < writes).then(|| MISSES_NOTHING.broken(text).key(key))
        })
    }

    /// In a cluster, the later entries of a key can be in the feed of another shard.
    fn find_invented(&self, engine: &Engine) -> Option<Finding> {
        let (stream, _) = Feed::of(engine).inspect().filter(|_| !engine.config.cluster.enabled)?;
        let mut pushes = Vec::from_iter(self.keys.iter().map(|(key, _)| (key, 0, true)));
        stream.log().visit_back_while(Log::ALL, LOOKED_AT_MAX, |entry| {
            let fields = Fields::of_entry(entry);
            let is_of_all =
                matches!((fields.get("event"), fields.get("db")), (b"flushdb", b"0") | (b"swapdb", _));
            for (key, count, is_open) in &mut pushes {
                let is_of_key = fields.get("db") == b"0" && fields.get("key") == &key[..];
                *is_open &= !is_of_all && (!is_of_key || fields.get("event") == b"rpush");
                *count += usize::from(*is_open && is_of_key);
            }
            true
        });
        let (key, entries, _) =
            pushes.into_iter().find(|(key, entries, _)| *entries > length(engine, key))?;
        let text =
            format!("the feed has {entries} writes of {}, and the data {}", quoted(key), length(engine, key));
        Some(INVENTS_NOTHING.broken(text).key(key))
    }
}

/// `find_invented` reads this many of the newest entries.
const LOOKED_AT_MAX: usize = 64;

fn length(engine: &Engine, key: &[u8]) -> usize {
    stored(engine, 0, key).map_or(0, |list| list.entry().value().len())
}

/// The keys of a slot arrive before their entries. A replica in Cluster learns of owners apart from its data.
fn serves(engine: &Engine, key: &[u8]) -> bool {
    match (engine.strong.state(), &engine.cluster) {
        (Some(shard), _) => shard.owned.contains(hash_slot(key)),
        (None, Some(cluster)) => cluster.myself().slots.contains(hash_slot(key)),
        (None, None) => !engine.config.cluster.enabled,
    }
}

/// The writes of each key that the reader would get from this server. `None` if it would be told of a gap.
fn unacknowledged(engine: &Engine) -> Option<BTreeMap<Vec<u8>, BTreeSet<StreamId>>> {
    let (mut writes, mut has_gap) = (BTreeMap::<_, BTreeSet<_>>::new(), false);
    let Some((stream, view)) = Feed::of(engine).inspect() else { return Some(writes) };
    let mut note = |entry: &Entry<'_>| {
        let fields = Fields::of_entry(entry);
        has_gap |= fields.get("event") == b"gap";
        if fields.get("event") == b"rpush" {
            writes.entry(fields.get("key").to_vec()).or_default().insert(fields.identity(entry.id));
        }
        !has_gap
    };
    let (log, group) = (stream.log(), stream.groups().get(GROUP.as_bytes()));
    for (id, _) in group.iter().flat_map(|group| group.pending_from(StreamId::MIN)) {
        view.with_entry(log, id, &mut note);
    }
    view.visit_while(
        log,
        group.map_or(StreamId::MIN, |it| it.last_id).next()?..=StreamId::MAX,
        usize::MAX,
        note,
    );
    (!has_gap).then_some(writes)
}
