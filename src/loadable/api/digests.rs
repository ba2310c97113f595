//! What a type adds to DEBUG DIGEST.

use std::ffi::c_int;

use seawall_data::types::module::DigestSum;

use super::io::About;
use crate::ffi::{Array, functions};
use crate::text::Text;

functions! {
    DigestAddStringBuffer => add_bytes,
    DigestAddLongLong => add_integer,
    DigestEndSequence => end_sequence,
    GetKeyNameFromDigest => key,
    GetDbIdFromDigest => db,
}

pub struct Digest<'a> {
    pub about: About<'a>,
    pub sum: &'a mut dyn DigestSum,
    pub sequence: Vec<Vec<u8>>,
}

extern "C" fn add_bytes(digest: &mut Digest, bytes: Array<u8>, length: usize) {
    digest.sequence.push(bytes.slice(length).to_vec());
}

extern "C" fn add_integer(digest: &mut Digest, number: i64) {
    digest.sequence.push(number.to_string().into());
}

extern "C" fn end_sequence(digest: &mut Digest) {
    digest.sum.unordered(&Vec::from_iter(digest.sequence.iter().map(Vec::as_slice)));
    digest.sequence.clear();
}

extern "C" fn key<'a>(digest: &Digest<'a>) -> Option<&'a Text> {
    digest.about.key
}

extern "C" fn db(digest: &Digest) -> c_int {
    digest.about.db_number()
}
