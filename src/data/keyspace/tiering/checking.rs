//! Compares the bookkeeping with the entries and the file.

use super::state::Tiering;
use crate::flex::value::spillable_bytes;
use crate::flex::{Extent, Store};
use crate::keyspace::database::Database;
use crate::keyspace::databases::Keyspace;
use crate::keyspace::tier::{Backing, Tier};
use crate::types::EntryRef;

impl Tiering {
    /// Checks that each cold entry and block has a valid record of its own, and that all counts are right. It reads the whole file.
    pub fn check(&self, keyspaces: &[&Keyspace]) -> Result<(), String> {
        let counted = self.store.segments.borrow().live_bytes_by_segment();
        let (mut found, mut is_complete) = (vec![0; counted.len()], true);
        for extent in self.store.check_blocks()? {
            found[self.store.sizes.segment_of(extent.offset())] += extent.bytes();
        }
        for database in keyspaces.iter().flat_map(|keyspace| &keyspace.databases) {
            let tier = database.tier().ok_or("a database is not attached to the file")?;
            for extent in
                check_entries(database, tier)?.into_iter().chain(tier.backings().filter_map(Backing::extent))
            {
                found[self.store.sizes.segment_of(extent.offset())] += extent.bytes();
            }
            is_complete &= !database.has_trimmed();
        }
        match (0..counted.len())
            .find(|at| found[*at] > counted[*at] || is_complete && found[*at] < counted[*at])
        {
            Some(at) => Err(format!("segment {at} counts {} live bytes, and has {}", counted[at], found[at])),
            None => Ok(()),
        }
    }
}

/// Returns the records of the cold entries.
fn check_entries(database: &Database, tier: &Tier) -> Result<Vec<Extent>, String> {
    let (mut records, mut bytes) = (Vec::new(), 0);
    database.each_entry(|_, _, entry| {
        bytes += spillable_bytes(entry, tier.store.sizes);
        records.extend(Extent::of(entry).map(|extent| check_record(&tier.store, entry, extent)));
    });
    let (counted, found) = ((tier.counts.cold_keys, tier.counts.spillable_bytes), (records.len(), bytes));
    if counted != found && !database.has_trimmed() {
        return Err(format!(
            "a database counts {counted:?} cold keys and spillable bytes, and has {found:?}"
        ));
    }
    records.into_iter().collect()
}

fn check_record(store: &Store, entry: EntryRef<'_>, extent: Extent) -> Result<Extent, String> {
    let about = |what: String| {
        format!("the record of '{}' at {}: {what}", entry.key().escape_ascii(), extent.offset())
    };
    let read = store.try_blocking(extent).map_err(|error| about(error.to_string()))?;
    if read.key() == entry.key() {
        Ok(extent)
    } else {
        Err(about(format!("it is that of '{}'", read.key().escape_ascii())))
    }
}
