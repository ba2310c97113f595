//! Collects the two things that outlive a deletion: the resets of sums, and the TTL of an absent key.
//!
//! Ordinary batches remove them. So all servers agree on whether they exist, and converge even if one goes too early.

use seawall_base::{injected, sometimes, tuned};
use seawall_data::keyspace::{Hash, Item};

use super::recording::Recorder;
use super::state::Store;
use super::tables::{Address, CELLS, TOMBSTONES, bytes_of};
use crate::format::cell::{Cell, CellId, Cells, Kind};
use crate::format::codec::Dot;
use crate::vector::Vector;

/// The buckets of one step.
const STEP_BUCKETS: usize = 32;

/// What can be removed at one element.
pub struct Tombstone {
    pub db: usize,
    pub key: Vec<u8>,
    pub kind: Kind,
    element: Vec<u8>,
    resets: Vec<CellId>,
}

impl Store {
    /// Looks at the next tombstones. `is_complete` tells whether this server has all that a writer has ever written.
    pub fn collectable(&mut self, is_complete: impl Fn(u64, &Vector) -> bool) -> Vec<Tombstone> {
        let mut found = Vec::new();
        for _ in 0..tuned!(STEP_BUCKETS, 1..=4) {
            self.tombstone_cursor =
                self.tables.all.databases[TOMBSTONES].scan(self.tombstone_cursor, |entry| {
                    found.extend(Address::parse(entry.key()).and_then(|it| {
                        self.examine(it, bytes_of(entry), |writer| is_complete(writer, &self.vector))
                    }));
                });
            if self.tombstone_cursor == 0 {
                break;
            }
        }
        found
    }

    fn examine(
        &self,
        address: Address<'_>,
        resets: &[u8],
        is_complete: impl Fn(u64) -> bool,
    ) -> Option<Tombstone> {
        let Address { db, key, kind, element } = address;
        let has_ended = |sum: Dot| {
            (is_complete(sum.writer) || injected!("region-collects-resets-early"))
                && !self.has_sum(address, sum)
        };
        let ended = Cell::all(resets, Dot::default()).filter(|cell| cell.reset_sum().is_some_and(has_ended));
        let resets = Vec::from_iter(ended.map(|cell| cell.id()));
        (kind == Kind::Ttl || !resets.is_empty()).then(|| Tombstone {
            db,
            key: key.to_vec(),
            kind,
            element: element.to_vec(),
            resets,
        })
    }

    fn has_sum(&self, Address { db, key, kind, element }: Address<'_>, sum: Dot) -> bool {
        let head = self.tables.head(db, &self.tables.all.hasher().key(key));
        let Some(part) = head.part(kind) else { return false };
        let table = self.tables.object::<Hash>(CELLS, &self.tables.name(Address::of(db, key, kind)));
        let stored = match table.and_then(|table| table.get(element, i64::MIN)) {
            Some(Item::Bytes(bytes)) => bytes,
            _ => &part.cells,
        };
        Cell::all(stored, part.base).any(|cell| cell.sum_name() == Some(sum))
    }
}

impl Recorder<'_> {
    pub fn collected(self, Tombstone { kind, element, resets, .. }: &Tombstone) {
        let mut write = self.open();
        if *kind == Kind::Ttl {
            debug_assert!(write.open.head.has_only_ttl(), "it is listed only meanwhile");
            return write.clear_all();
        }
        sometimes!("region: reset is collected");
        let stored = write.open.load(*kind, element);
        let mut cells = Cells::new();
        stored.read_cells(false, &mut cells);
        cells.retain(|cell| !resets.contains(&cell.id()));
        write.operations.write(*kind, element, resets.iter().copied(), &[]);
        write.open.save(&stored, &cells);
    }
}
