//! The client side of the protocol: encodes requests and decodes replies. Replicas use it for the link to
//! their primary, and the simulator for its clients.

mod decoder;
mod greeting;
#[cfg(test)]
mod tests;
mod value;

pub use decoder::{DecodeError, DecodeLimits, Decoder};
pub use greeting::Greeting;
pub use value::Value;

use crate::text::number::write_u64;

/// For an argument of at least this size, memory is reserved at once, together with as much for what follows.
const LARGE_BYTES: usize = 16 * 1024;

/// Appends a request to `out`. The first argument is the command's name.
pub fn encode<A: AsRef<[u8]>>(out: &mut Vec<u8>, arguments: &[A]) {
    encode_count(out, arguments.len());
    for argument in arguments {
        encode_argument(out, argument.as_ref());
    }
}

/// Begins a request. The arguments must follow, each by [`encode_argument`].
pub fn encode_count(out: &mut Vec<u8>, arguments: usize) {
    encode_length(out, b'*', arguments);
}

/// Appends an argument to a request that [`encode_count`] has begun.
pub fn encode_argument(out: &mut Vec<u8>, argument: &[u8]) {
    if argument.len() >= LARGE_BYTES {
        // The additional space keeps the line break from growing a full buffer, which could copy it.
        out.reserve(argument.len() + LARGE_BYTES);
    }
    begin_argument(out, argument.len());
    out.extend_from_slice(argument);
    out.extend_from_slice(b"\r\n");
}

/// Begins an argument by writing its length. The caller must then append its bytes and a line break.
pub fn begin_argument(out: &mut Vec<u8>, bytes: usize) {
    encode_length(out, b'$', bytes);
}

fn encode_length(out: &mut Vec<u8>, mark: u8, length: usize) {
    out.push(mark);
    write_u64(out, length as u64);
    out.extend_from_slice(b"\r\n");
}
