//! Merges concurrent edits of one string or JSON document.
//!
//! The cell of an edit has the whole value, as that of any write, and *notes* beside it. They say what edits have done since
//! the value was last replaced, and which of them the cell's writer had seen. Cells with the same *origin* are joined in the
//! order of their dots: the result has each edit that either has, unless the other has seen it and undone it.
//!
//! The next edit begins with that result, so its cell replaces all. Servers with the same cells show the same value, since
//! a join depends on nothing else.

mod document;
mod json;
mod parts;
mod text;

pub(crate) use document::Document;
pub use document::{DocumentEdit, DocumentStep};
use parts::Seen;
pub(crate) use text::Text;
pub use text::TextEdit;

use crate::format::cell::Payload;
use crate::format::codec::{Dot, Input, Output};
use crate::format::kind::PartKind;

/// What edits have done to a value of one type.
pub(crate) trait Edits: Default {
    type Value;

    fn parse(bytes: &[u8]) -> Option<Self::Value>;

    /// `like` is the payload of another value of this type.
    fn print(value: Self::Value, like: &[u8]) -> Option<Vec<u8>>;

    fn read(input: &mut Input<'_>, seen: &Seen) -> Option<Self>;

    fn write(&self, out: &mut Vec<u8>, seen: &Seen);

    /// `seen` has what the writer of each has seen.
    fn join(own: (Self::Value, Self), other: (Self::Value, Self), seen: [&Seen; 2]) -> (Self::Value, Self);
}

pub(crate) struct Notes<E> {
    /// The dot of the value with which the edits have begun. It is zero if one has created the key.
    origin: Dot,
    seen: Seen,
    edits: E,
}

impl<E: Edits> Notes<E> {
    pub fn new(origin: Dot) -> Notes<E> {
        Notes { origin, seen: Seen::default(), edits: E::default() }
    }

    fn parse(bytes: &[u8]) -> Option<Notes<E>> {
        let input = &mut Input(bytes);
        let (origin, seen) = (input.whole_dot()?, Seen::read(input)?);
        Some(Notes { origin, edits: E::read(input, &seen)?, seen })
    }

    /// The notes for the value that these payloads of one origin give.
    pub fn of(payloads: &[Payload<'_>]) -> Option<Notes<E>> {
        match payloads {
            [only] => Notes::parse(only.notes),
            _ => Some(Notes::joined(payloads)?.1),
        }
    }

    /// `None` if a payload is damaged.
    fn joined(payloads: &[Payload<'_>]) -> Option<(E::Value, Notes<E>)> {
        let mut all = payloads.iter().map(|it| E::parse(it.bytes).zip(Notes::<E>::parse(it.notes)));
        let first = all.next()??;
        all.try_fold(first, |(value, Notes { origin, mut seen, edits }), next| {
            let (other_value, other) = next?;
            let (value, edits) = E::join((value, edits), (other_value, other.edits), [&seen, &other.seen]);
            seen.join(&other.seen);
            Some((value, Notes { origin, seen, edits }))
        })
    }

    /// Their bytes after the edits of the batch with this dot.
    pub fn after(mut self, dot: Dot, edit: impl FnOnce(&mut E)) -> Vec<u8> {
        self.seen.raise(dot);
        edit(&mut self.edits);
        let mut out = Vec::new();
        out.whole_dot(self.origin);
        self.seen.write(&mut out);
        self.edits.write(&mut out, &self.seen);
        out
    }
}

/// `None` for a value that no edit has written.
#[inline]
pub(crate) fn origin_of(payload: Payload<'_>) -> Option<Dot> {
    Input(payload.notes).whole_dot()
}

/// The value that payloads of one origin give, in the order of their dots.
pub(crate) fn join(kind: PartKind, payloads: &[Payload<'_>]) -> Option<Vec<u8>> {
    seawall_base::sometimes!("region: edits are joined");
    let like = payloads.first()?.bytes;
    match kind {
        PartKind::Json => Document::print(Notes::<Document>::joined(payloads)?.0, like),
        _ => Text::print(Notes::<Text>::joined(payloads)?.0, like),
    }
}
