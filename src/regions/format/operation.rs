//! Operations: the cells that a write removes from one key, and those that it adds.

use seawall_data::dump::{self, Limits, Loaded, footer};
use seawall_data::keyspace::{Object, Payload as _, Value};

use super::cell::{Cell, CellId, Content, Payload, Role};
use super::codec::{Dot, Input, Output, begin_text, end_text};
use super::kind::PartKind;
use super::stream::StreamElement;
use super::{bitmap, position, sketch};

const SET: u8 = 0;
const WRITE: u8 = 1;
const CLEAR: u8 = 2;
const DEFINE: u8 = 3;

/// The lists in it are still encoded, relative to the reference of their section.
#[derive(Clone, Copy)]
pub enum Operation<'a> {
    /// Short for two writes, of a string and of its TTL. Each removes the value `old`, and adds one with the reference.
    Set {
        old: Dot,
        payload: Payload<'a>,
    },
    Write {
        kind: PartKind,
        name: &'a [u8],
        removed: &'a [u8],
        added: &'a [u8],
    },
    /// Removes the values and sums of a collection, for each writer up to its dot.
    Clear {
        kind: PartKind,
        seen: &'a [u8],
    },
    /// Changes a definition, and no key (`store/definitions.rs`).
    Define {
        name: &'a [u8],
        stamp: Dot,
        contents: &'a [u8],
    },
}

impl<'a> Operation<'a> {
    #[inline]
    pub fn read(input: &mut Input<'a>, reference: Dot) -> Option<Operation<'a>> {
        Some(match input.byte()? {
            SET => Operation::Set { old: input.dot(reference)?, payload: Payload::read(input)? },
            WRITE => Operation::Write {
                kind: PartKind::read(input)?,
                name: input.text()?,
                removed: input.text()?,
                added: input.text()?,
            },
            CLEAR => Operation::Clear { kind: PartKind::read(input)?, seen: input.text()? },
            DEFINE => {
                Operation::Define { name: input.text()?, stamp: input.whole_dot()?, contents: input.text()? }
            }
            _ => return None,
        })
    }

    #[inline]
    pub fn is_valid(self, reference: Dot, limits: &Limits) -> bool {
        match self {
            Operation::Set { payload, .. } => fits(PartKind::String, b"", Content::Value(payload), limits),
            Operation::Write { kind, name, removed, added } => {
                let mut added = Input(added).items(|input| Cell::read(input, reference));
                is_name(kind, name)
                    && Input(removed).items(|input| CellId::read(input, reference)).all(|id| id.is_some())
                    && added.all(|cell| cell.is_some_and(|cell| fits(kind, name, cell.content, limits)))
            }
            Operation::Define { .. } => true,
            Operation::Clear { kind, seen } => {
                kind.is_collection()
                    && Input(seen).items(|input| input.dot(reference)).all(|dot| dot.is_some())
            }
        }
    }
}

/// The name of the chunk with this index.
pub fn chunk_name(index: usize) -> [u8; 4] {
    (index as u32).to_be_bytes()
}

pub fn chunk_index(name: &[u8]) -> Option<usize> {
    Some(u32::from_be_bytes(name.try_into().ok()?) as usize)
}

fn is_name(kind: PartKind, name: &[u8]) -> bool {
    match kind {
        PartKind::List => position::is_valid(name),
        PartKind::Bitmap => chunk_index(name).is_some_and(|index| index < bitmap::CHUNKS_MAX),
        PartKind::Sketch => chunk_index(name).is_some_and(|index| index < sketch::CHUNKS),
        PartKind::Stream => StreamElement::is_name(name),
        _ => kind.is_collection() || name.is_empty(),
    }
}

#[inline]
fn fits(kind: PartKind, name: &[u8], content: Content<'_>, limits: &Limits) -> bool {
    match (kind, content) {
        (_, Content::Shown) => false,
        (_, Content::Value(payload)) => {
            !payload.is_elided && has_role(kind, payload.role) && has_payload(kind, name, payload, limits)
        }
        (PartKind::SortedSet, Content::Sum { rounded: Some(it), .. }) => {
            Payload::of(it.bytes).score().is_some()
        }
        _ => matches!(kind, PartKind::String | PartKind::Hash | PartKind::SortedSet),
    }
}

#[inline]
fn has_role(kind: PartKind, role: Role) -> bool {
    match role {
        Role::Plain => true,
        Role::Highest | Role::Lowest => kind == PartKind::SortedSet,
        Role::Ttl { .. } => kind == PartKind::Hash,
    }
}

#[inline]
fn has_payload(kind: PartKind, name: &[u8], payload: Payload<'_>, limits: &Limits) -> bool {
    match kind {
        PartKind::Json => document(payload.bytes, limits).is_some(),
        PartKind::SortedSet => payload.score().is_some(),
        PartKind::Hash => payload.expiry.is_none_or(|at_ms| (1..1 << 48).contains(&at_ms)),
        PartKind::Bitmap => bitmap::fits(payload.bytes),
        PartKind::Sketch => payload.bytes.len() == sketch::CHUNK_BYTES,
        PartKind::Stream => StreamElement::parse(name).is_some_and(|element| element.fits(payload.bytes)),
        _ => true,
    }
}

/// The JSON document in a payload.
pub fn document(bytes: &[u8], limits: &Limits) -> Option<Object> {
    let Loaded::Object(object) = dump::value(footer::open_unverified(bytes)?, limits)? else { return None };
    (PartKind::of(Value::Object(object.view())) == Some(PartKind::Json)).then_some(object)
}

/// Appends operations to a section.
pub struct Operations<'a> {
    pub out: &'a mut Vec<u8>,
    pub reference: Dot,
}

impl Operations<'_> {
    /// `old` is the reference if there was no value.
    #[inline]
    pub fn set(&mut self, old: Dot, payload: Payload<'_>) {
        self.out.byte(SET);
        self.out.dot(old, self.reference);
        payload.write(self.out);
    }

    #[inline]
    pub fn write(
        &mut self,
        kind: PartKind,
        name: &[u8],
        removed: impl IntoIterator<Item = CellId>,
        added: &[Cell<'_>],
    ) {
        self.out.raw(&[WRITE, kind as u8]);
        self.out.text(name);
        self.list(removed, CellId::write);
        self.list(added, Cell::write);
    }

    pub fn define(&mut self, name: &[u8], stamp: Dot, contents: &[u8]) {
        self.out.byte(DEFINE);
        self.out.text(name);
        self.out.whole_dot(stamp);
        self.out.text(contents);
    }

    pub fn clear(&mut self, kind: PartKind, seen: impl Iterator<Item = Dot>) {
        self.out.raw(&[CLEAR, kind as u8]);
        self.list(seen, |dot, out, reference| out.dot(dot, reference));
    }

    #[inline]
    fn list<T>(&mut self, items: impl IntoIterator<Item = T>, write: impl Fn(T, &mut Vec<u8>, Dot)) {
        let start = begin_text(self.out);
        items.into_iter().for_each(|item| write(item, self.out, self.reference));
        end_text(self.out, start);
    }
}
