//! Finds and removes the values of a string or document that have lost against a concurrent one. Clients see no change.

use seawall_data::keyspace::{Database, Key, hyperloglog};

use super::recording::Recorder;
use super::state::Store;
use crate::format::cell::{Cell, Cells, Content};

/// Whether only the latest of these cells decides what the key shows. Sums, edits and HyperLogLogs are combined instead.
fn are_winner_and_losers(cells: &[Cell<'_>]) -> bool {
    let is_plain = |cell: &Cell<'_>| match cell.content {
        Content::Shown => true,
        Content::Value(payload) => payload.stands_alone() && !hyperloglog::is_sketch(payload.bytes),
        _ => false,
    };
    cells.len() > 1 && cells.iter().all(is_plain)
}

impl Store {
    #[doc(hidden)]
    pub fn has_losers(&self, database: &Database, db: usize, key: &Key<'_>) -> bool {
        let head = self.tables.head(database, db, key);
        let part = head.shown.filter(|kind| !kind.is_collection()).and_then(|kind| head.part(kind));
        part.is_some_and(|part| {
            are_winner_and_losers(&Cells::from_iter(self.tables.stored(db, key.bytes, part).cells(b"")))
        })
    }
}

impl Recorder<'_> {
    /// Removes the losers of a key for which [`Store::has_losers`] holds.
    #[doc(hidden)]
    pub fn losers_removed(self) {
        let mut write = self.open();
        let Some(kind) = write.open.head.shown else { return };
        let (element, mut cells) = (write.open.load(kind, b""), Cells::new());
        element.read_cells(true, &write.open.tables.numbers, &mut cells);
        let winner = cells.iter().filter(|cell| cell.reset_sum().is_none()).map(|cell| cell.dot).max();
        let is_loser = |cell: &Cell<'_>| cell.reset_sum().is_none() && Some(cell.dot) != winner;
        write.operations.write(kind, b"", cells.iter().filter(|it| is_loser(it)).map(Cell::id), &[]);
        cells.retain(|cell| !is_loser(cell));
        write.open.save(&element, &cells);
    }
}
