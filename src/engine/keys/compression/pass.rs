//! Chooses the values that a pass compresses.
//!
//! An entry has no room to remember that its value did not shrink. But each pass tries all values that were last used before
//! a certain time. So the next one can pass over those, and a value is tried again only after it has been used again.

use seawall_data::flex::compressed::Compressor;
use seawall_data::keyspace::{Access, Database, EntryRef};

/// An urgent pass leaves values in use plain until they take this part of the memory.
const SPARED_DIVISOR: usize = 16;
/// Work is counted in bytes that are compressed. The look at a key takes about as long as these.
pub(super) const LOOK_BYTES: usize = 32;

/// What is to be done with a key.
#[derive(Clone, Copy, Debug)]
pub(super) enum Task {
    Compress,
    Decompress,
    Close,
}

/// What the choice depends on. Times are Unix milliseconds.
#[derive(Clone, Copy)]
pub(super) struct Rules {
    /// Without it, a pass makes values plain.
    pub is_enabled: bool,
    pub access: Access,
    pub now_ms: i64,
    /// A value that may have been used after this is in use.
    pub in_use_after_ms: i64,
    /// A plain value whose last use had ended by then has not shrunk.
    pub tried_until_ms: Option<i64>,
}

#[derive(Debug, Default)]
pub(super) struct Pass {
    pub is_urgent: bool,
    /// The number of the database, and the cursor in it.
    pub place: (usize, u64),
    /// The keys of the last bucket that need work, each with its database.
    pub tasks: Vec<(usize, Box<[u8]>, Task)>,
    /// What becomes [`Rules::tried_until_ms`] in the end. `None` if the pass may have missed a value.
    pub tries_until_ms: Option<i64>,
    pub keys: usize,
    pub freed_bytes: usize,
    /// Whether it has left a value for a later pass.
    pub has_spared: bool,
    /// The memory that an urgent pass may still spare.
    spare_bytes: usize,
}

impl Pass {
    pub fn new(is_urgent: bool, tries_until_ms: i64) -> Pass {
        Pass { is_urgent, tries_until_ms: Some(tries_until_ms), ..Pass::default() }
    }

    /// Looks at the keys of the next bucket of its database. Returns the work that this has taken.
    pub fn look(&mut self, database: &Database, compressor: &mut Compressor, rules: Rules) -> usize {
        let ((db, cursor), mut work_bytes) = (self.place, LOOK_BYTES);
        let cursor = database.scan_ahead(cursor, |entry| {
            work_bytes += LOOK_BYTES + compressor.offer(entry);
            self.keys += 1;
            self.spare_bytes += entry.memory_bytes() / SPARED_DIVISOR;
            let task = self.choose(entry, compressor, rules);
            self.tasks.extend(task.map(|task| (db, entry.key().into(), task)));
        });
        self.place = if cursor == 0 { (db + 1, 0) } else { (db, cursor) };
        work_bytes
    }

    fn choose(&mut self, entry: EntryRef<'_>, compressor: &Compressor, rules: Rules) -> Option<Task> {
        match entry.is_compressed() {
            true if !rules.is_enabled => Some(Task::Decompress),
            true if compressor.is_outdated(entry) => Some(Task::Compress),
            true => entry.is_open().then_some(Task::Close),
            false => (rules.is_enabled && self.is_due(entry, compressor, rules)).then_some(Task::Compress),
        }
    }

    fn is_due(&mut self, entry: EntryRef<'_>, compressor: &Compressor, rules: Rules) -> bool {
        let used_before_ms = rules.access.used_before_ms(entry.clock(), rules.now_ms);
        let is_tried = rules.tried_until_ms.is_some_and(|until_ms| used_before_ms <= until_ms);
        !is_tried
            && compressor.admits(entry)
            && !(used_before_ms > rules.in_use_after_ms && self.spares(entry))
    }

    /// Whether a value in use stays plain.
    fn spares(&mut self, entry: EntryRef<'_>) -> bool {
        let left_bytes =
            if self.is_urgent { self.spare_bytes.checked_sub(entry.memory_bytes()) } else { Some(0) };
        self.has_spared |= left_bytes.is_some();
        left_bytes.map(|bytes| self.spare_bytes = bytes).is_some()
    }
}
