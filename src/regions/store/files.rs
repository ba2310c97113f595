//! The metadata in an RDB file. They stand in AUX fields, which other servers pass over.
//!
//! The first field has the version vector and the state of a merge. If that merge has a file, its contents follow.
//! The other fields together are an RDB file of the tables, in which each table is a database. The backlog is not saved.

use std::ops::Range;

use seawall_base::{injected, tuned};
use seawall_data::dump::{Limits, Loaded, VERSION_7_4};
use seawall_data::keyspace::{Database, Expiry, Keyspace, NewValue, Shown, SnapshotStep};
use seawall_data::persistence::rdb::{Loader, Options, Part, Saver, Used};

use super::definitions::Definitions;
use super::packed::Numbers;
use super::spool::{InMemory, MergeFile};
use super::state::{Pending, Store};
use super::tables::{Address, HEADS, STAGED, put};
use crate::format::VERSION;
use crate::format::codec::{Input, Output};
use crate::vector::Vector;

pub const STATE_AUX: &str = "region-state";
pub const CELLS_AUX: &str = "region-cells";
#[doc(hidden)]
pub const STAGED_AUX: &str = "region-staged";

/// The first field begins with this in place of [`VERSION`] if servers of the first format could not use the metadata.
const VERSION_2: u8 = 2;
/// The same for servers of the second format.
const VERSION_3: u8 = 3;

const AUX_BYTES_MAX: usize = 64 << 10;
const STEP_BUCKETS: usize = 16;

/// A snapshot of the metadata. It must be stepped to its end, also after an abort.
pub struct Saving {
    /// The first field as of the snapshot's moment, until it has been written.
    state: Option<Vec<u8>>,
    /// What is left to copy from the file of a merge.
    spooled: Range<u64>,
    saver: Saver,
}

impl Saving {
    /// Lets the tables remember this moment. The keys must begin their snapshot at the same moment.
    pub fn begin(store: &mut Store) -> Saving {
        for (number, table) in store.tables.all.databases.iter_mut().enumerate() {
            if table.is_empty() {
                continue;
            }
            // The staged table is saved too: after a commit, the vector covers writes that stand only there.
            let is_begun =
                number == STAGED && injected!("region-snapshot-lacks-staged") || table.snapshot_begin(number);
            debug_assert!(is_begun, "one save at a time");
            table.set_snapshot_compression(false);
        }
        // The outer file compresses these fields, and has a checksum.
        let options =
            Options { compress: false, checksum: false, readers: VERSION_7_4, header: Some(VERSION_7_4) };
        store.saved_spool.clone_from(&store.spool);
        let spooled = 0..store.spool.as_ref().map_or(0, |spool| spool.length());
        Saving { state: Some(encode_state(store)), spooled, saver: Saver::new(options) }
    }

    /// Walks through some buckets, and passes the fields that are full to `write`, perhaps none. False after the last.
    pub fn step(&mut self, store: &mut Store, write: &mut dyn FnMut(&str, &[u8])) -> bool {
        if let Some(state) = self.state.take() {
            write(STATE_AUX, &state);
        }
        if let Some(spool) = store.saved_spool.as_ref().filter(|_| !self.spooled.is_empty()) {
            let length = (self.spooled.end - self.spooled.start).min(AUX_BYTES_MAX as u64);
            write(STAGED_AUX, &spool.read(self.spooled.start, length as usize));
            self.spooled.start += length;
            return true;
        }
        store.saved_spool = None;
        let buckets = tuned!(STEP_BUCKETS, 1..=4);
        let step = store.tables.all.snapshot_step(buckets, |table, shown| self.add(table, shown));
        let is_done = step == SnapshotStep::Done;
        if is_done {
            self.saver.end();
        }
        if is_done || self.saver.buffered() >= AUX_BYTES_MAX / 2 {
            self.saver.take().chunks(AUX_BYTES_MAX).for_each(|chunk| write(CELLS_AUX, chunk));
        }
        !is_done
    }

    /// Encodes an entry of a table, or a part of a large one.
    fn add(&mut self, table: usize, shown: Shown<'_>) {
        self.saver.database(table, 0, 0);
        match shown {
            Shown::Whole(entry) => self.saver.entry(entry.key(), entry.value(), None, Used::Unknown),
            Shown::Begin(begun) => self.saver.begin(begun.key, begun.head, None, Used::Unknown),
            Shown::Part(part) => self.saver.part(part),
        }
    }

    /// Gives the snapshot up, and frees some of the old entries that were kept for it. False after the last step.
    pub fn abort_step(store: &mut Store, buckets: usize) -> bool {
        store.saved_spool = None;
        store.tables.all.databases.iter_mut().for_each(Database::snapshot_abort);
        store.tables.all.snapshot_step(buckets, |_, _| ()) != SnapshotStep::Done
    }
}

/// The value of the field [`STATE_AUX`]: in the second version the numbers of the writers, in the third also the
/// definitions, and then the vector, the number
/// of staged parts, and whether keys are pending. A dot at the end says that they wait for an adoption, and not for a merge.
fn encode_state(store: &Store) -> Vec<u8> {
    let mut out = vec![VERSION];
    if store.vector.has_format_2() || !store.tables.numbers.is_empty() || store.spool.is_some() {
        out[0] = if store.vector.format() >= 3 { VERSION_3 } else { VERSION_2 };
        store.tables.numbers.write(&mut out);
    }
    if out[0] == VERSION_3 {
        store.tables.definitions.write(&mut out);
    }
    store.vector.write(&mut out);
    out.number(store.staged_parts);
    out.byte(store.pending.is_some().into());
    if let Some(Pending::Adoption(dot)) = store.pending {
        out.whole_dot(dot);
    }
    out
}

/// Reads what [`encode_state`] has written into a new store. `None` if it is damaged, or of a later version.
fn decode_state(bytes: &[u8], store: &mut Store) -> Option<()> {
    let input = &mut Input(bytes);
    let version = input.byte().filter(|it| (VERSION..=VERSION_3).contains(it))?;
    if version >= VERSION_2 {
        store.tables.numbers = Numbers::read(input)?;
    }
    if version == VERSION_3 {
        store.tables.definitions = Definitions::read(input)?;
    }
    store.vector = Vector::read(input)?;
    store.tables.extensions = store.vector.clone();
    // The backlog begins empty, so a peer that lacks any of these writes needs a merge.
    store.backlog.missing = store.vector.clone();
    store.staged_parts = input.number()?;
    if input.flag()? {
        store.pending = Some(input.whole_dot().map_or(Pending::Merge, Pending::Adoption));
    }
    Some(())
}

/// Metadata that are being loaded.
pub struct Loading {
    pub store: Store,
    loader: Loader,
    /// The table to which the next entries belong.
    table: usize,
}

impl Loading {
    /// Begins a load with the value of the field [`STATE_AUX`].
    pub fn begin(state: &[u8], keyspace: &Keyspace, limits: Limits) -> Result<Loading, String> {
        let mut store = Store::new(keyspace);
        decode_state(state, &mut store)
            .ok_or("the metadata of the region are damaged, or of a later version")?;
        Ok(Loading { store, loader: Loader::new(limits, u64::MAX, false), table: 0 })
    }

    /// Loads the value of a field [`STAGED_AUX`]. `open` gives a file for the first, or else they stay in memory.
    #[doc(hidden)]
    pub fn add_staged(
        &mut self,
        bytes: &[u8],
        open: impl FnOnce() -> Option<Box<dyn MergeFile>>,
    ) -> Result<(), String> {
        if self.store.spool.is_none() {
            self.store.stage_in(open().unwrap_or_else(|| Box::new(InMemory::default())));
        }
        let is_kept = self.store.spool.as_ref().is_some_and(|spool| spool.append(bytes));
        is_kept
            .then_some(())
            .ok_or_else(|| "the temporary file of the region's merge cannot be written".into())
    }

    /// Loads the value of a field [`CELLS_AUX`], which may end within an entry. True if it was the last.
    pub fn add(&mut self, bytes: &[u8]) -> Result<bool, String> {
        self.loader.feed(bytes);
        loop {
            let part =
                self.loader.next().map_err(|why| format!("the metadata of the region are damaged: {why}"))?;
            match part {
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

/// Adds an entry of a file to a table. `None` if it is about a database that this server does not have.
fn insert(store: &mut Store, table: usize, key: &[u8], value: Loaded<'_>) -> Option<()> {
    // Each database has its own table of heads. In the other tables, the database is a part of the name.
    let db = if table >= HEADS { table - HEADS } else { Address::parse(key)?.db };
    if db >= store.databases() {
        return None;
    }
    let key = store.tables.all.hasher().key(key);
    let entry = store.tables.all.databases[table].entry(&key);
    match value {
        Loaded::Int(number) => put(entry, NewValue::Int(number), Expiry::Keep, 0),
        Loaded::Text(text) => put(entry, NewValue::Bytes(&text), Expiry::Keep, 0),
        Loaded::Object(object) => put(entry, NewValue::Object(object), Expiry::Keep, 0),
    }
    // A hidden hash may have fields with TTLs.
    store.tables.all.databases[table].note_fields(&key);
    Some(())
}
