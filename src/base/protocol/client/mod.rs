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

use super::append;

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
#[inline]
pub fn encode_count(out: &mut Vec<u8>, arguments: usize) {
    append::line(out, b'*', arguments as i64);
}

/// Appends an argument to a request that [`encode_count`] has begun.
#[inline]
pub fn encode_argument(out: &mut Vec<u8>, argument: &[u8]) {
    if argument.len() >= LARGE_BYTES {
        // The additional space keeps the line break from growing a full buffer, which could copy it.
        out.reserve(argument.len() + LARGE_BYTES);
    }
    append::bulk(out, argument);
}

/// Begins an argument by writing its length. The caller must then append its bytes and a line break.
pub fn begin_argument(out: &mut Vec<u8>, bytes: usize) {
    append::line(out, b'$', bytes as i64);
}
