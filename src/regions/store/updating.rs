//! Records *updates*, which are writes that need an existing value, and edits of strings and documents.
//!
//! An update keeps one value that it has seen as its *anchor*, and its own cell names that. A concurrent deletion removes the
//! anchor, and the update goes with it. So does a concurrent write that replaces the value without a condition.
//!
//! What must hold:
//!
//! - No cell is stored without its anchor, and an anchor stands before the cells that name it. A merge sends them so.
//! - A batch that removes an update also removes its anchor, or adds another update of that. So a mere anchor is never shown.

use super::recording::Recorder;
use super::values::{self, Place};
use crate::conflicts::{related, winner};
use crate::edits::{Document, DocumentEdit, DocumentStep, Edits, Notes, Text, TextEdit};
use crate::format::cell::{Cell, Cells, Content, Payload};
use crate::format::codec::{Buffer, Dot};
use crate::format::kind::PartKind;

impl Recorder<'_> {
    /// Records that a key was replaced which had to exist.
    pub fn updated(self) {
        let is_string =
            self.store.tables.head(self.database, self.db, &self.key).shown == Some(PartKind::String);
        if !is_string || self.store.vector.format() < 3 {
            return self.replaced();
        }
        self.edited(true, |write, kind, value| {
            write.element_as(kind, b"", values::read(value, Place::Name(b""), &mut Buffer::new()), true);
        });
    }

    /// Records edits of a string. They need no existing value, so the string outlasts a concurrent deletion.
    pub fn text_edited(self, edits: &[TextEdit]) {
        self.value_edited(PartKind::String, |text: &mut Text, dot| {
            edits.iter().for_each(|it| text.apply(dot, it))
        });
    }

    /// Records edits of a document that has existed, each with the way to its value.
    pub fn document_edited(self, edits: &[(Vec<DocumentStep>, DocumentEdit)]) {
        self.value_edited(PartKind::Json, |document: &mut Document, dot| {
            edits.iter().for_each(|(steps, edit)| document.apply(dot, steps, *edit));
        });
    }

    fn value_edited<E: Edits>(self, kind: PartKind, edit: impl FnOnce(&mut E, Dot)) {
        let Recorder { store, batch, database, db, key } = self;
        let Some(dot) = batch.dot() else { return };
        let head = store.tables.head(database, db, &key);
        let (notes, replaces_only_own) = {
            let part = head.part(kind).filter(|_| head.shown == Some(kind));
            let mut cells = Cells::from_iter(
                part.into_iter().flat_map(|it| store.tables.stored(db, key.bytes, it).cells(b"")),
            );
            cells
                .iter_mut()
                .filter(|it| it.content == Content::Shown)
                .for_each(|it| it.complete(Payload::default()));
            // A string in chunks has no cells here.
            let made = head.shown.and_then(|it| head.part(it)).map(|it| it.base).unwrap_or_default();
            let is_own = |cell: &Cell<'_>| cell.dot == dot || cell.is_superseded(&cells);
            let replaces_only_own = head.parts.len() == 1
                && !cells.is_empty()
                && cells.iter().all(is_own)
                && head.ttls.iter().all(|(it, expiry)| *it == dot || expiry.is_none())
                && database.get(&key).is_some();
            (notes_of::<E>(&cells, made).after(dot, |edits| edit(edits, dot)), replaces_only_own)
        };
        let start = replaces_only_own.then(|| batch.forget_edit(db, key.bytes));
        Recorder { store, batch: &mut *batch, database, db, key }.edited_as(
            Some(kind),
            false,
            |write, _, value| {
                let room = &mut Buffer::new();
                let payload =
                    values::read(value, Place::Name(b""), room).map(|it| Payload { notes: &notes, ..it });
                write.element_as(kind, b"", payload, kind == PartKind::Json);
            },
        );
        start.into_iter().for_each(|start| batch.note_edit(start));
    }
}

/// The notes of the value that these cells give. Without cells they have the origin `made`.
fn notes_of<E: Edits>(cells: &[Cell<'_>], made: Dot) -> Notes<E> {
    // A sum is no part of any notes, so the edits begin again with the number.
    let winner = winner(cells).filter(|_| cells.iter().all(|it| it.sum_name().is_none()));
    let edited =
        winner.filter(|(_, it)| !it.notes.is_empty()).and_then(|(_, it)| Notes::of(&related(cells, it)));
    let latest = || cells.iter().map(|it| it.dot).max().unwrap_or(made);
    edited.unwrap_or_else(|| Notes::new(winner.map_or_else(latest, |(dot, _)| dot)))
}
