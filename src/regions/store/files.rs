//! The metadata in an RDB file. They stand in AUX fields, which other servers pass over.
//!
//! One field has the vector and the state of a merge. The others together are an RDB file of the tables.

use seawall_base::{injected, tuned};
use seawall_data::dump::{Limits, Loaded, VERSION_7_4};
use seawall_data::keyspace::{Database, Expiry, Keyspace, NewValue, Shown, SnapshotStep};
use seawall_data::persistence::rdb::{Loader, Options, Part, Saver, Used};

use super::state::{Pending, Store};
use super::tables::{Address, HEADS, STAGED, put};
use crate::format::VERSION;
use crate::format::codec::{Input, Output};
use crate::vector::Vector;

pub const STATE_AUX: &str = "region-state";
pub const CELLS_AUX: &str = "region-cells";

const AUX_BYTES_MAX: usize = 64 << 10;
const STEP_BUCKETS: usize = 16;

/// A snapshot of the metadata. It must be stepped to its end, also after an abort.
pub struct Saving {
    state: Option<Vec<u8>>,
    saver: Saver,
}

impl Saving {
    pub fn begin(store: &mut Store) -> Saving {
        for (number, table) in
            store.tables.all.databases.iter_mut().enumerate().filter(|(_, it)| !it.is_empty())
        {
            let is_begun =
                number == STAGED && injected!("region-snapshot-lacks-staged") || table.snapshot_begin(number);
            debug_assert!(is_begun, "one save at a time");
            table.set_snapshot_compression(false);
        }
        let options =
            Options { compress: false, checksum: false, readers: VERSION_7_4, header: Some(VERSION_7_4) };
        Saving { state: Some(encode_state(store)), saver: Saver::new(options) }
    }

    /// Passes the next fields to `write`, perhaps none. False after the last.
    pub fn step(&mut self, store: &mut Store, write: &mut dyn FnMut(&str, &[u8])) -> bool {
        self.state.take().iter().for_each(|state| write(STATE_AUX, state));
        let is_done = store
            .tables
            .all
            .snapshot_step(tuned!(STEP_BUCKETS, 1..=4), |table, shown| self.add(table, shown))
            == SnapshotStep::Done;
        if is_done {
            self.saver.end();
        }
        if is_done || self.saver.buffered() >= AUX_BYTES_MAX / 2 {
            self.saver.take().chunks(AUX_BYTES_MAX).for_each(|chunk| write(CELLS_AUX, chunk));
        }
        !is_done
    }

    fn add(&mut self, table: usize, shown: Shown<'_>) {
        self.saver.database(table, 0, 0);
        match shown {
            Shown::Whole(entry) => self.saver.entry(entry.key(), entry.value(), None, Used::Unknown),
            Shown::Begin(begun) => self.saver.begin(begun.key, begun.head, None, Used::Unknown),
            Shown::Part(part) => self.saver.part(part),
        }
    }

    /// Gives the snapshot up, and does a step of cleaning. False after the last.
    pub fn abort_step(store: &mut Store, buckets: usize) -> bool {
        store.tables.all.databases.iter_mut().for_each(Database::snapshot_abort);
        store.tables.all.snapshot_step(buckets, |_, _| ()) != SnapshotStep::Done
    }
}

fn encode_state(store: &Store) -> Vec<u8> {
    let mut out = vec![VERSION];
    store.vector.write(&mut out);
    out.number(store.staged_parts);
    out.byte(store.pending.is_some().into());
    if let Some(Pending::Adoption(dot)) = store.pending {
        out.whole_dot(dot);
    }
    out
}

fn decode_state(bytes: &[u8], store: &mut Store) -> Option<()> {
    let input = &mut Input(bytes.strip_prefix(&[VERSION])?);
    store.vector = Vector::read(input)?;
    store.backlog.missing = store.vector.clone();
    store.staged_parts = input.number()?;
    store.pending = input.flag()?.then(|| input.whole_dot().map_or(Pending::Merge, Pending::Adoption));
    Some(())
}

/// Metadata that are being loaded.
pub struct Loading {
    pub store: Store,
    loader: Loader,
    table: usize,
}

impl Loading {
    /// Takes the field [`STATE_AUX`].
    pub fn begin(state: &[u8], keyspace: &Keyspace, limits: Limits) -> Result<Loading, String> {
        let mut store = Store::new(keyspace);
        decode_state(state, &mut store)
            .ok_or("the metadata of the region are damaged, or of a later version")?;
        Ok(Loading { store, loader: Loader::new(limits, u64::MAX, false), table: 0 })
    }

    /// Takes a field [`CELLS_AUX`]. True if it was the last.
    pub fn add(&mut self, bytes: &[u8]) -> Result<bool, String> {
        self.loader.feed(bytes);
        loop {
            match self
                .loader
                .next()
                .map_err(|why| format!("the metadata of the region are damaged: {why}"))?
            {
                None => return Ok(false),
                Some(Part::End) => return Ok(true),
                Some(Part::Database(table)) => self.table = usize::try_from(table).unwrap_or(usize::MAX),
                Some(Part::Entry { key, value, .. }) => {
                    insert(&mut self.store, self.table, &key, value)
                        .ok_or("the file uses more databases than are configured")?;
                }
                Some(_) => {}
            }
        }
    }
}

fn insert(store: &mut Store, table: usize, key: &[u8], value: Loaded<'_>) -> Option<()> {
    table
        .checked_sub(HEADS)
        .or_else(|| Some(Address::parse(key)?.db))
        .filter(|db| *db < store.databases())?;
    let key = store.tables.all.hasher().key(key);
    let entry = store.tables.all.databases[table].entry(&key);
    match value {
        Loaded::Int(number) => put(entry, NewValue::Int(number), Expiry::Keep, 0),
        Loaded::Text(text) => put(entry, NewValue::Bytes(&text), Expiry::Keep, 0),
        Loaded::Object(object) => put(entry, NewValue::Object(object), Expiry::Keep, 0),
    }
    store.tables.all.databases[table].note_fields(&key);
    Some(())
}
