//! Writing values.

mod parts;
mod stream;

pub use parts::Parts;

use super::form::Form;
use super::format::Format;
use super::module;
use super::writer::Writer;
use crate::types::hash::SAVED_EXPIRY_MAX_MS as EXPIRY_MAX_MS;
use crate::types::list::{self, ListRef};
use crate::types::module::ModuleRef;
use crate::types::set::TimedPieces;
use crate::types::sorted_set::Element;
use crate::types::{Field, HashRef, Item, ObjectRef, SetRef, SortedSetRef, Value, View};

/// The kind of a list node. It is written before the node.
pub(super) const NODE_PLAIN: u64 = 1;
pub(super) const NODE_PACKED: u64 = 2;

/// Appends a value without the byte of its form. The form must come from [`Form::of`] for this value.
pub fn value(out: &mut Writer, form: Form, value: Value<'_>) {
    match value {
        Value::Int(number) => out.integer(number),
        Value::Bytes(text) => out.text(text),
        Value::Object(object) => match object {
            ObjectRef::List(list) => nodes(out, list),
            ObjectRef::Set(set) => members(out, form, set),
            ObjectRef::SortedSet(set) => elements(out, set),
            ObjectRef::Hash(hash) => fields(out, form, hash),
            ObjectRef::Stream(stream) => stream::write(out, form, stream),
            ObjectRef::Module(value) => {
                module::write_head(out, value.value_type(), value.encoding_version());
                let save = if out.compress { ModuleRef::save_compressed } else { ModuleRef::save };
                save(value, &mut |piece| module::write_piece(out, form == Form::Module, piece));
            }
        },
    }
}

/// [`value`] for a format that comes from [`Format::of`].
#[inline]
pub(crate) fn value_as(out: &mut Writer, format: Format, stored: Value<'_>) {
    match (format, stored) {
        (Format::SetTimed, Value::Object(ObjectRef::Set(set))) => {
            TimedPieces::show_all(set, &mut |piece| module::write_piece(out, false, piece));
        }
        _ => value(out, format.nearest_form(), stored),
    }
}

fn nodes(out: &mut Writer, list: ListRef<'_>) {
    out.length(list.node_count() as u64);
    list.each_node(|content| node(out, content));
}

fn node(out: &mut Writer, content: list::Content<'_>) {
    match content {
        list::Content::Plain(text) => {
            out.length(NODE_PLAIN);
            out.text(text);
        }
        list::Content::Packed(pack) => {
            out.length(NODE_PACKED);
            out.packed(pack.bytes());
        }
    }
}

fn members(out: &mut Writer, form: Form, set: SetRef<'_>) {
    match (form, set) {
        (Form::SetIntset, SetRef::Ints(ints)) => out.packed(ints.bytes()),
        (Form::SetListpack, SetRef::Small(pack)) => out.packed(&pack.standard_bytes()),
        _ => {
            out.length(set.len() as u64);
            set.for_each(|member| out.item(member));
        }
    }
}

fn elements(out: &mut Writer, set: SortedSetRef<'_>) {
    if let SortedSetRef::Small(pack) = set
        && !pack.is_saved_as_table()
    {
        return out.packed(&pack.standard_bytes());
    }
    out.length(set.len() as u64);
    // From the greatest element down, as Redis does. Its skip lists are fastest to fill from the front.
    set.elements(0..set.len(), true).for_each(|one| element(out, one));
}

fn element(out: &mut Writer, element: Element<'_>) {
    out.item(element.member);
    out.raw(&element.score.to_bits().to_le_bytes());
}

fn fields(out: &mut Writer, form: Form, hash: HashRef<'_>) {
    match (form, hash) {
        (Form::HashListpack, HashRef::Small(pack)) => out.packed(&pack.standard_bytes()),
        (Form::HashListpack, _) => {
            let mut row = Vec::new();
            hash.each(i64::MIN, |field| row.extend([field.name.to_vec(), field.value.to_vec()]));
            let mut pack = crate::types::Listpack::new();
            pack.push_all(row.iter().map(|text| Item::of(text)));
            out.packed(pack.view().bytes());
        }
        (Form::HashTimedListpack, _) => timed_pack(out, hash),
        (Form::HashTimed, _) => timed(out, hash),
        (Form::HashValkey, _) => {
            out.length(hash.len() as u64);
            hash.each(i64::MIN, |one| valkey_field(out, one));
        }
        _ => {
            out.length(hash.len() as u64);
            hash.each(i64::MIN, |one| field(out, one));
        }
    }
}

fn field(out: &mut Writer, field: Field<'_>) {
    out.item(field.name);
    out.item(field.value);
}

/// Writes a field as Valkey does, followed by its expiry; -1 means none.
fn valkey_field(out: &mut Writer, one: Field<'_>) {
    field(out, one);
    out.raw(&one.expiry.unwrap_or(-1).to_le_bytes());
}

/// Writes a hash with expiries in the form [`Form::HashTimed`]. First comes the earliest expiry. Those of the
/// fields are differences to it, plus one; 0 means none.
fn timed(out: &mut Writer, hash: HashRef<'_>) {
    let soonest_ms = hash.soonest().unwrap_or(0).min(EXPIRY_MAX_MS);
    out.raw(&soonest_ms.to_le_bytes());
    out.length(hash.len() as u64);
    hash.each(i64::MIN, |field| timed_field(out, field, soonest_ms));
}

fn timed_field(out: &mut Writer, one: Field<'_>, soonest_ms: i64) {
    let distance = |at_ms: i64| at_ms.min(EXPIRY_MAX_MS).abs_diff(soonest_ms) + 1;
    out.length(one.expiry.map_or(0, distance));
    field(out, one);
}

/// Writes a hash with expiries as a listpack. First comes the earliest expiry, then the fields in the order
/// of their expiries. Fields without one come last.
fn timed_pack(out: &mut Writer, hash: HashRef<'_>) {
    out.raw(&hash.soonest().unwrap_or(0).min(EXPIRY_MAX_MS).to_le_bytes());
    let mut row = Vec::new();
    hash.each(i64::MIN, |field| {
        let expiry_ms = field.expiry.map(|at_ms| at_ms.min(EXPIRY_MAX_MS));
        row.push((expiry_ms, field.name.to_vec(), field.value.to_vec()));
    });
    row.sort_by_key(|(expiry_ms, ..)| expiry_ms.unwrap_or(i64::MAX));
    let mut pack = crate::types::Listpack::new();
    pack.push_all(row.iter().flat_map(|(expiry_ms, name, value)| {
        [Item::of(name), Item::of(value), Item::Int(expiry_ms.unwrap_or(0))]
    }));
    out.packed(pack.view().bytes());
}
