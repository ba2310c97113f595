//! How much memory the metadata of keys take, and would take.

use seawall_data::keyspace::{EntryRef, Key, Keyspace, ObjectRef, Value};
use seawall_data::types::size_class;

use super::state::Store;
use super::tables::{Address, CELLS, HEADS, HIDDEN, POSITIONS};
use crate::format::kind::PartKind;

/// What the entry of an adopted key's head has beside the key, and what it takes in the buckets of its table.
const HEAD_BYTES: usize = 31;
const BUCKET_BYTES: usize = 16;
/// What the position of a list's item takes, and a stored cell of a consumer group.
const POSITION_BYTES: usize = 64;
const STREAM_CELL_BYTES: usize = 112;
/// The entry of one key in a further table.
const TABLE_ENTRY_BYTES: usize = 96;

#[doc(hidden)]
impl Store {
    /// The memory of one key's metadata, without its tombstones.
    pub fn memory_bytes_of(&self, db: usize, key: &Key<'_>) -> usize {
        let tables = &self.tables.all.databases;
        let names = PartKind::ALL.map(|kind| self.tables.name(Address::of(db, key.bytes, kind)));
        let of_parts = [CELLS, POSITIONS, HIDDEN]
            .into_iter()
            .flat_map(|table| names.iter().filter_map(move |name| tables[table].get(&name.key())));
        of_parts.chain(tables[HEADS + db].get(key)).map(|entry| entry.memory_bytes() + BUCKET_BYTES).sum()
    }

    /// About the memory that the metadata will take when these keys have been adopted. It looks at each key.
    pub fn estimate_adoption(keyspace: &Keyspace) -> usize {
        let mut bytes = 0;
        for database in keyspace.databases.iter() {
            let mut cursor = None;
            while cursor != Some(0) {
                cursor = Some(database.scan(cursor.unwrap_or(0), |entry| bytes += estimate(entry)));
            }
        }
        bytes
    }
}

/// It opens no compressed value, since nothing could close them before all keys have been seen.
fn estimate(entry: EntryRef<'_>) -> usize {
    let of_elements = if entry.is_object() { entry.with_plain(estimate_elements) } else { 0 };
    size_class(entry.key().len() + HEAD_BYTES) + BUCKET_BYTES + of_elements
}

fn estimate_elements(entry: EntryRef<'_>) -> usize {
    let in_table = |bytes: usize| TABLE_ENTRY_BYTES + entry.key().len() + bytes;
    match entry.value() {
        Value::Object(ObjectRef::List(_)) => in_table(entry.value().len() * POSITION_BYTES),
        Value::Object(ObjectRef::Stream(stream)) => {
            let cells = stream.groups().iter().map(|(_, it)| 1 + it.consumers().len() + it.pending_len());
            in_table(cells.sum::<usize>() * STREAM_CELL_BYTES)
        }
        _ => 0,
    }
}
