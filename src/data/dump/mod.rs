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
pub use form::{
    Form, VERSION_7_4, VERSION_8_6, VERSION_8_8, VERSION_8_10, VERSION_MIN, VERSION_VALKEY_9,
    VERSION_VALKEY_9_2, Version,
};
pub use limits::Limits;
pub use load::{Begun, Building, Loaded, Templates, begin, value as load};
pub use module::{LongString, TypeLoader, TypeLoaders, ValueBuilder};
#[doc(hidden)]
pub use opaque::{Field, FieldIter, FieldList, Opaque};
pub use reader::{Fault, Reader};
pub use save::{Parts, value as save};
pub use slices::{Dumping, Restoring};
pub use writer::Writer;

use crate::types::Value;

/// A value with its footer, for a server that reads this version (see [`Form::of`]). Long texts are
/// compressed if `compress` is true.
pub fn payload(value: Value<'_>, version: Version, compress: bool) -> Vec<u8> {
    let form = Form::of(value, version);
    let mut writer = Writer::new(vec![form.code()], compress);
    save(&mut writer, form, value);
    sealed(writer, form)
}

/// [`payload`], unless that is longer than `bytes_max` or the system refuses the memory for it.
#[doc(hidden)]
pub fn payload_within(
    value: Value<'_>,
    version: Version,
    compress: bool,
    bytes_max: usize,
) -> Option<Vec<u8>> {
    let form = Form::of(value, version);
    let mut writer = Writer::new(vec![form.code()], compress).with_limit(bytes_max);
    save(&mut writer, form, value);
    (writer.make_room(footer::FOOTER_BYTES) && writer.is_within_limit()).then(|| sealed(writer, form))
}

/// A value for servers whose version is not known. The first payload can be read by every server, and leaves
/// out what only newer ones can store. If that is anything, the complete value follows, once for each kind of
/// newer server.
pub fn payloads(value: Value<'_>, compress: bool) -> (Vec<u8>, Vec<Vec<u8>>) {
    let (form, newer): (Form, &[Version]) = match Form::of(value, VERSION_MIN) {
        Form::HashTimed | Form::HashTimedListpack => (Form::Hash, &[VERSION_7_4, VERSION_VALKEY_9]),
        Form::StreamIdempotent => (Form::Stream, &[VERSION_8_6]),
        Form::StreamNacked => (Form::Stream, &[VERSION_8_8]),
        form => (form, &[]),
    };
    let mut writer = Writer::new(vec![form.code()], compress);
    save(&mut writer, form, value);
    let whole = newer.iter().map(|version| payload(value, *version, compress)).collect();
    (sealed(writer, form), whole)
}

/// Adds the footer to a value that was written after the code of its form, and returns the payload.
pub fn sealed(mut writer: Writer, form: Form) -> Vec<u8> {
    footer::seal(&mut writer.out, form.version());
    writer.out
}

/// Reads a value without a footer. `None` if the bytes are malformed, or if anything follows the value.
pub fn value<'a>(body: &'a [u8], limits: &Limits) -> Option<Loaded<'a>> {
    read_to_end(&mut Reader::new(body), limits)
}

/// [`value`] with a limit on the growth of compressed texts.
#[doc(hidden)]
pub fn value_within<'a>(
    body: &'a [u8],
    limits: &Limits,
    allowed: Expansion,
) -> Result<Option<Loaded<'a>>, Excess> {
    let mut reader = Reader::new(body).within(allowed);
    let loaded = read_to_end(&mut reader, limits);
    reader.excess().map_or(Ok(loaded), Err)
}

fn read_to_end<'a>(reader: &mut Reader<'a>, limits: &Limits) -> Option<Loaded<'a>> {
    let loaded = load(Form::of_code(reader.byte()?)?, reader, limits)?;
    reader.is_at_end().then_some(loaded)
}

#[cfg(test)]
pub(crate) mod tests;
