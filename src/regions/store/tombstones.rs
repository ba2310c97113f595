//! Collects the two things that outlive a deletion, the *tombstones*:
//!
//! - The reset of a sum. It is needed while the sum's writer may still send that sum again with further increments, since
//!   the deleted increments would otherwise return with it.
//! - The TTL of an absent key, which a DEL and a concurrent EXPIRE leave behind. It can go at once.
//!
//! Ordinary batches remove them. So all servers agree on whether they exist, and converge even if one goes too early.

use seawall_base::{injected, sometimes, tuned};

use super::head::Head;
use super::recording::Recorder;
use super::state::Store;
use super::tables::{Address, HEADS, TOMBSTONES, bytes_of};
use crate::format::cell::{Cell, CellId, Cells, Kind};
use crate::format::codec::Dot;
use crate::format::kind::PartKind;
use crate::vector::Vector;

/// The buckets of one step.
const STEP_BUCKETS: usize = 32;

/// What can be removed at one element.
pub struct Tombstone {
    pub db: usize,
    pub key: Vec<u8>,
    /// [`Kind::Ttl`] for the TTL of an absent key.
    pub kind: Kind,
    element: Vec<u8>,
    resets: Vec<CellId>,
}

impl Store {
    /// Looks at the next buckets of tombstones, and returns those that can be removed. `is_complete` tells whether this
    /// server has all that a writer has ever written.
    pub fn collectable(&mut self, is_complete: impl Fn(u64, &Vector) -> bool) -> Vec<Tombstone> {
        let mut found = Vec::new();
        for _ in 0..tuned!(STEP_BUCKETS, 1..=4) {
            let table = &self.tables.all.databases[TOMBSTONES];
            self.tombstone_cursor = table.scan(self.tombstone_cursor, |entry| {
                let Some(address) = Address::parse(entry.key()) else { return };
                found.extend(
                    self.examine(address, bytes_of(entry), |writer| is_complete(writer, &self.vector)),
                );
            });
            if self.tombstone_cursor == 0 {
                break;
            }
        }
        found
    }

    /// What can be removed of one entry of the table of tombstones, which has these encoded resets. `None` if all is
    /// still needed.
    fn examine(
        &self,
        address: Address<'_>,
        resets: &[u8],
        is_complete: impl Fn(u64) -> bool,
    ) -> Option<Tombstone> {
        let Address { db, key, kind, element } = address;
        // A reset must stay while its sum may still arrive, and while it is subtracted from a sum that has returned.
        let has_ended = |sum: Dot| {
            (is_complete(sum.writer) || injected!("region-collects-resets-early"))
                && !self.has_sum(address, sum)
        };
        let ended = Cell::all(resets, Dot::default()).filter(|cell| cell.reset_sum().is_some_and(has_ended));
        let resets = Vec::from_iter(ended.map(|cell| cell.id()));
        if kind != PartKind::Ttl && resets.is_empty() {
            return None;
        }
        Some(Tombstone { db, key: key.to_vec(), kind: kind.into(), element: element.to_vec(), resets })
    }

    /// Whether an element has the sum of this name among its cells.
    fn has_sum(&self, Address { db, key, kind, element }: Address<'_>, sum: Dot) -> bool {
        let (mut head, tables) = (Head::default(), &self.tables);
        head.load(tables.bytes(HEADS + db, &tables.all.hasher().key(key)), &tables.numbers, || None);
        head.part(kind).is_some_and(|it| {
            tables.stored(db, key, it).cells(element).any(|cell| cell.sum_name() == Some(sum))
        })
    }
}

impl Recorder<'_> {
    /// Removes a tombstone of this key, and adds that removal to the open batch.
    pub fn collected(self, Tombstone { kind, element, resets, .. }: &Tombstone) {
        let (mut write, kind) = (self.open(), &kind.of_part());
        if *kind == PartKind::Ttl {
            debug_assert!(
                write.open.head.has_only_ttl(),
                "a key is among the tombstones only while it has nothing but a TTL"
            );
            return write.clear_all();
        }
        sometimes!("region: reset is collected");
        let stored = write.open.load(*kind, element);
        let mut cells = Cells::new();
        stored.read_cells(false, &write.open.tables.numbers, &mut cells);
        cells.retain(|cell| !resets.contains(&cell.id()));
        write.operations.write(*kind, element, resets.iter().copied(), &[]);
        write.open.save(&stored, &cells);
    }
}
