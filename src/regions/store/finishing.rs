//! What follows the operations on one key: its value gets its final form, and the key the type and the TTL that its cells say.
//!
//! After concurrent writes of different types, a key has a *part* for each type. The part with the latest cell is *shown*
//! in the keyspace, and the values of the others are *hidden* in a table, since they return if the shown one is deleted.

use seawall_base::sometimes;
use seawall_data::keyspace::Entry;

use super::applying::{Applier, Changes};
use super::chunks::bitmap_length;
use super::tables::HIDDEN;
use crate::format::cell::Kind;
use crate::format::codec::Dot;
use crate::format::kind::PartKind;
use crate::format::sketch;

/// What a key was before the operations.
#[derive(Clone, Copy)]
pub struct Before {
    pub existed: bool,
    /// `None` if it did not exist, or had no TTL.
    pub expiry: Option<i64>,
}

impl Applier<'_> {
    /// Returns what clients can see of the operations.
    pub(super) fn finish(&mut self, before: Before) -> Changes {
        if self.has_timed_field {
            self.database.note_fields(&self.open.key);
        }
        if self.has_unfinished_value {
            self.finish_values();
        }
        let has_hidden_part = self.open.head.parts.len() > usize::from(self.open.head.shown.is_some());
        if has_hidden_part {
            self.show_latest_type();
        }
        self.open.head.check_invariants();
        let (kind, expiry) = (self.open.head.shown, self.open.head.expiry());
        // Most keys have no TTL before or after, and need no further lookup. A value that was hidden may have an old one.
        if has_hidden_part || expiry.is_some() || before.expiry.is_some() {
            self.set_expiry(before, expiry);
        }
        let changed_expiry = match kind {
            Some(_) if expiry != before.expiry => Some(expiry),
            None if before.existed => Some(before.expiry),
            _ => None,
        };
        // A stream can come into being without an entry.
        let has_written = self.changes.has_written || kind.is_some() && !before.existed;
        let kind = kind.map(Kind::from);
        Changes { existed: before.existed, kind, has_written, expiry: changed_expiry, ..self.changes }
    }

    fn set_expiry(&mut self, before: Before, expiry: Option<i64>) {
        let Entry::Occupied(mut occupied) = self.database.entry(&self.open.key) else { return };
        occupied.set_expiry(expiry);
        // A first or a shorter TTL counts too, since it can be longer than one that a peer has set concurrently.
        if before.existed {
            self.open.head.ttls.iter().for_each(|(dot, _)| self.open.tables.extensions.raise(*dot, ""));
        }
    }

    /// Does for the values of some types what would cost too much after each element.
    fn finish_values(&mut self) {
        if self.open.head.part(PartKind::Stream).is_some() {
            self.finish_stream();
        }
        if self.open.head.part(PartKind::Sketch).is_some() {
            self.with_target(PartKind::Sketch, |it| it.edit_string(sketch::normalize));
        }
        if let Some(real) = self.view().value(PartKind::Bitmap).map(|it| it.len())
            && let Some(length) = self.open.stored(PartKind::Bitmap).map(|stored| bitmap_length(stored, real))
            && length < real
        {
            self.with_target(PartKind::Bitmap, |it| it.edit_string(|bytes| bytes.truncate(length)));
        }
    }

    /// Decides a conflict of types: the part with the latest cell goes into the keyspace, and the one that was there is
    /// hidden. All servers with the same cells choose the same.
    #[cold]
    fn show_latest_type(&mut self) {
        sometimes!("region: types conflict");
        let kinds = Vec::from_iter(self.open.head.parts.iter().map(|part| part.kind));
        let Some(winner) = kinds.into_iter().max_by_key(|kind| self.latest_of(*kind)) else { return };
        let loser = self.open.head.shown.replace(winner);
        if loser == Some(winner) {
            return;
        }
        let (winner, loser) = (self.open.name(winner, b""), loser.map(|kind| self.open.name(kind, b"")));
        let hidden = &mut self.open.tables.all.databases[HIDDEN];
        if let Some(value) = hidden.remove(&winner.key())
            && let Some(displaced) = self.database.insert_removed(&self.open.key, value)
            && let Some(loser) = loser
        {
            drop(hidden.insert_removed(&loser.key(), displaced));
        }
        self.changes.has_written = true;
    }

    /// The highest dot among the cells of a part. If that is not known, it walks through them, and remembers the result.
    fn latest_of(&mut self, kind: PartKind) -> Option<Dot> {
        let mut latest = self.open.head.part(kind)?.latest;
        if latest.is_none() {
            self.view().each_cell(kind, &mut |_, cell| latest = latest.max(Some(cell.dot)));
            self.open.head.part_mut(kind)?.latest = latest;
        }
        latest
    }
}
