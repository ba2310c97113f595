//! Values in the encoding of RDB files, for reading and writing. DUMP and RESTORE use it to carry values from
//! server to server, and RDB files are made of it.
//!
//! A value is a byte for its [`Form`], and a body. [`Form::of`] chooses the form for a reader of a certain
//! version. [`save`] writes the body, and [`load`] reads it. A single value for a client also has a
//! [`footer`] with the version and a checksum. Sources of the format: `rdb.h` and `rdb.c` of Redis and of
//! Valkey.
//!
//! Guarantees:
//!
//! - Redis 7.0 and all later servers can read what is written for Redis 7.0. Exceptions are values that 7.0
//!   cannot store (see [`Form::of`]).
//! - Bytes from elsewhere give a complete value or none. They never cause a panic, and take memory only in
//!   proportion to their length.

mod decompressed;
mod decompressing;
mod expansion;
pub mod footer;
mod form;
mod format;
mod limits;
mod load;
pub mod module;
mod opaque;
mod reader;
mod save;
mod slices;
mod writer;

pub(crate) use decompressed::Decompressed;
pub use expansion::{Excess, Expansion};
#[doc(hidden)]
pub use form::VERSION_8_12;
pub use form::{
    Dialect, Form, VERSION_7_4, VERSION_8_6, VERSION_8_8, VERSION_8_10, VERSION_MIN, VERSION_VALKEY_9,
    VERSION_VALKEY_9_2, Version,
};
#[doc(hidden)]
pub use format::{Format, Numbering};
pub use limits::Limits;
pub(crate) use load::begin_as;
pub use load::{Begun, Building, Loaded, Templates, begin, value as load};
pub use module::{LongString, TypeLoader, TypeLoaders, ValueBuilder};
#[doc(hidden)]
pub use opaque::{Field, FieldIter, FieldList, Opaque};
pub use reader::{Fault, Reader};
pub(crate) use save::value_as as save_as;
pub use save::{Parts, value as save};
pub use slices::{Dumping, Restoring};
pub use writer::Writer;

use crate::types::list::Content;
pub use crate::types::listpack::BackLengths;
use crate::types::listpack::is_ambiguous;
use crate::types::{Item, ObjectRef, Value, View};

/// A value with its footer, for a server that reads this version (see [`Form::of`]). Long texts are
/// compressed if `compress` is true.
pub fn payload(value: Value<'_>, reader: impl Into<Dialect>, compress: bool) -> Vec<u8> {
    let Dialect { version, back_lengths } = reader.into();
    payload_as((Format::of(value, version), back_lengths), value, compress)
}

fn payload_as((format, back_lengths): (Format, BackLengths), value: Value<'_>, compress: bool) -> Vec<u8> {
    let mut writer = Writer::new(vec![format.code()], compress).with_back_lengths(back_lengths);
    save_as(&mut writer, format, value);
    sealed_as(writer, format)
}

/// Whether the form of a payload has listpacks with the value's texts.
pub fn has_listpacks(payload: &[u8]) -> bool {
    use Form::{Array, Hash, HashTimed, HashValkey, Module, Set, SetIntset, SortedSet, Text};
    match payload.first().and_then(|code| Format::of_code(*code, footer::numbering(payload))) {
        Some(Format::Form(form)) => !matches!(
            form,
            Text | Set | SetIntset | Hash | HashTimed | HashValkey | SortedSet | Module | Array
        ),
        format => format == Some(Format::SetTimedListpack),
    }
}

/// Whether a value has a text on whose bytes in a listpack servers disagree (see [`BackLengths`]).
pub fn has_ambiguous(value: Value<'_>) -> bool {
    let Value::Object(object) = value else { return false };
    let is_ambiguous = |item: Item<'_>| matches!(item, Item::Bytes(text) if is_ambiguous(text.len()));
    let mut found = false;
    match object {
        ObjectRef::Stream(stream) => return stream.log().has_ambiguous(),
        ObjectRef::List(list) => list.each_node(|node| {
            found |= matches!(node, Content::Plain(text) if is_ambiguous(Item::Bytes(text)));
        }),
        ObjectRef::Set(set) => set.for_each(|member| found |= is_ambiguous(member)),
        ObjectRef::SortedSet(set) => {
            found = set.elements(0..set.len(), false).any(|it| is_ambiguous(it.member))
        }
        ObjectRef::Hash(hash) => {
            hash.each(i64::MIN, |it| found |= is_ambiguous(it.name) || is_ambiguous(it.value))
        }
        ObjectRef::Module(_) => {}
    }
    found
}

/// [`payload`], unless that is longer than `bytes_max` or the system refuses the memory for it.
#[doc(hidden)]
pub fn payload_within(
    value: Value<'_>,
    reader: impl Into<Dialect>,
    compress: bool,
    bytes_max: usize,
) -> Option<Vec<u8>> {
    let Dialect { version, back_lengths } = reader.into();
    let format = Format::of(value, version);
    let mut writer =
        Writer::new(vec![format.code()], compress).with_limit(bytes_max).with_back_lengths(back_lengths);
    save_as(&mut writer, format, value);
    (writer.make_room(footer::FOOTER_BYTES) && writer.is_within_limit()).then(|| sealed_as(writer, format))
}

/// A value for servers whose version is not known. The first payload can be read by every server, and leaves
/// out what only newer ones can store. If that is anything, the complete value follows, once for each kind of
/// newer server.
pub fn payloads(value: Value<'_>, compress: bool) -> (Vec<u8>, Vec<Vec<u8>>) {
    let (format, newer): (Format, &[Version]) = match Format::of(value, VERSION_MIN) {
        Format::Form(Form::HashTimed | Form::HashTimedListpack) => {
            (Format::Form(Form::Hash), &[VERSION_7_4, VERSION_VALKEY_9])
        }
        Format::Form(Form::StreamIdempotent) => (Format::Form(Form::Stream), &[VERSION_8_6]),
        Format::Form(Form::StreamNacked) => (Format::Form(Form::Stream), &[VERSION_8_8]),
        Format::SetTimed => (Format::Form(Form::Set), &[VERSION_8_12]),
        format => (format, &[]),
    };
    let mut whole: Vec<_> = newer.iter().map(|version| payload(value, *version, compress)).collect();
    if matches!(value, Value::Object(ObjectRef::Stream(stream)) if stream.log().has_ambiguous()) {
        // Only Redis 8.8 and later accept this version, and all of those read short lengths. The form stays the oldest, since
        // a replica that lacks a form is taken to have missed a part of the value.
        let mut short =
            payload(value, Dialect { version: VERSION_MIN, back_lengths: BackLengths::Short }, compress);
        short.truncate(short.len() - footer::FOOTER_BYTES);
        footer::seal(&mut short, VERSION_8_8);
        whole.push(short);
    }
    (payload_as((format, BackLengths::Padded), value, compress), whole)
}

/// Adds the footer to a value that was written after the code of its form, and returns the payload.
pub fn sealed(writer: Writer, form: Form) -> Vec<u8> {
    sealed_as(writer, Format::Form(form))
}

pub(crate) fn sealed_as(mut writer: Writer, format: Format) -> Vec<u8> {
    footer::seal(&mut writer.out, format.version());
    writer.out
}

/// Reads a value without a footer. `None` if the bytes are malformed, or if anything follows the value.
pub fn value<'a>(body: &'a [u8], limits: &Limits) -> Option<Loaded<'a>> {
    read_to_end(&mut Reader::new(body), Numbering::Both, limits)
}

/// Reads a payload of any server. `None` if its checksum is wrong, or its value is malformed or of an unknown type.
#[doc(hidden)]
pub fn value_of_payload<'a>(payload: &'a [u8], limits: &Limits) -> Option<Loaded<'a>> {
    read_to_end(&mut Reader::new(footer::open(payload)?), footer::numbering(payload), limits)
}

/// [`value`] with a limit on the growth of compressed texts.
#[doc(hidden)]
pub fn value_within<'a>(
    (body, numbering): (&'a [u8], Numbering),
    limits: &Limits,
    allowed: Expansion,
) -> Result<Option<Loaded<'a>>, Excess> {
    let mut reader = Reader::new(body).within(allowed);
    let loaded = read_to_end(&mut reader, numbering, limits);
    reader.excess().map_or(Ok(loaded), Err)
}

fn read_to_end<'a>(reader: &mut Reader<'a>, numbering: Numbering, limits: &Limits) -> Option<Loaded<'a>> {
    let loaded = load::value_as(Format::of_code(reader.byte()?, numbering)?, reader, limits)?;
    reader.is_at_end().then_some(loaded)
}

#[cfg(test)]
pub(crate) mod tests;
