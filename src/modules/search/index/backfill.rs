//! The scan that finds the keys which are older than a definition, and who waits for it.
//!
//! No node answers from a part of an index. A query waits, and takes steps of the backfill itself.
//!
//! One that a client has begun pauses while memory is full, and goes on when there is room. A load cannot refuse its data,
//! so its scan never pauses.

use seawall_base::{injected, tuned};
use seawall_engine::state::{Data, Room};
use seawall_search_query::schema::FieldId;
use seawall_search_query::work::Work;

/// Every command waits for this many keys. So a small index is complete at once.
const AWAITED_COUNT: usize = 20_000;
const BUCKET_UNITS: usize = 5;
const KEY_UNITS: usize = 8;

/// Tells whether a query uses a field with this or a higher number.
pub type Needs<'a> = &'a dyn Fn(FieldId) -> bool;

#[derive(Debug)]
pub struct Backfill {
    cursor: u64,
    scanned_keys: usize,
    awaited_count: usize,
    /// The number of fields with which the index had all documents, before it got further ones.
    complete_fields: usize,
    /// What has kept it from its last step.
    pause: Option<Room>,
}

impl Backfill {
    /// After FT.CREATE or FT.ALTER.
    pub fn of_definition(complete_fields: usize) -> Backfill {
        Backfill { awaited_count: tuned!(AWAITED_COUNT, 0..=8), complete_fields, ..Backfill::awaited() }
    }

    /// All commands wait for all of it.
    pub fn awaited() -> Backfill {
        Backfill { cursor: 0, scanned_keys: 0, awaited_count: usize::MAX, complete_fields: 0, pause: None }
    }

    /// The primary has ended its backfill. The new fields also change the scores of queries on the old ones.
    pub fn on_end_at_primary(&mut self) {
        self.complete_fields = 0;
    }

    /// Whether any command waits, even FT.INFO.
    pub fn is_awaited(&self) -> bool {
        self.scanned_keys < self.awaited_count && !self.lacks_memory()
    }

    /// Whether a query waits. It fails instead if that would be in vain.
    pub fn is_awaited_by(&self, needs: Needs<'_>) -> bool {
        self.lacks_documents_for(needs) && !self.lacks_memory() && !injected!("backfill-ends-on-each-node")
    }

    pub fn lacks_documents_for(&self, needs: Needs<'_>) -> bool {
        self.complete_fields == 0 || needs(self.complete_fields)
    }

    pub fn complete_fields(&self) -> usize {
        self.complete_fields
    }

    pub fn is_paused(&self) -> bool {
        self.pause.is_some()
    }

    pub fn lacks_memory(&self) -> bool {
        self.pause == Some(Room::Full)
    }

    /// Pauses it, or lets it go on.
    pub fn follow(&mut self, room: Room) {
        let pauses = matches!(room, Room::Spilling | Room::Full) && !self.is_awaited_whole();
        self.pause = (pauses && !injected!("backfill-ignores-memory")).then_some(room);
    }

    pub fn is_awaited_whole(&self) -> bool {
        self.awaited_count == usize::MAX
    }

    pub fn cursor(&self) -> u64 {
        self.cursor
    }

    /// Passes on the keys of one bucket. True if the bucket was the last.
    pub fn step(&mut self, data: Data<'_>, work: &mut Work, mut each: impl FnMut(&[u8])) -> bool {
        work.spend(BUCKET_UNITS);
        self.cursor = data.scan(self.cursor, |entry| {
            self.scanned_keys += 1;
            work.spend(KEY_UNITS);
            each(entry.key());
        });
        self.cursor == 0
    }

    /// An estimate below 1.
    pub fn share(&self, data: Data<'_>) -> f64 {
        (self.scanned_keys as f64 / data.key_count().max(1) as f64).min(SHARE_MAX)
    }
}

/// The share of a backfill that has not ended.
pub const SHARE_MAX: f64 = 0.99;
