//! Compression of a whole RDB file or replication stream, in the container of Valkey 9.2.
//!
//! ```text
//! "VCS" | version 1 | codec: 1 LZ4, 2 Zstandard | 0 | content: 1 RDB data, 2 replication stream | frames
//! ```
//!
//! The frames are those of the programs `lz4` and `zstd`. A file of such frames without the envelope is read too.
//!
//! A [`Decoder`] gives its output in pieces of a size that the caller chooses. It needs memory for one block of LZ4 (at most
//! 4 MB) or for one window of Zstandard (at most [`WINDOW_BYTES_MAX`]), whatever its input claims.

mod decoder;
mod encoder;
mod lz4;
#[cfg(test)]
mod tests;

pub use decoder::{Damage, Decoder};
pub use encoder::{Encoder, plain_start};
use seawall_base::codec::Codec;

/// The largest window of Zstandard that is read. It is that of `zstd --long` and of `zstd --ultra -22`.
pub const WINDOW_BYTES_MAX: usize = 128 << 20;
/// So many bytes tell whether data are compressed.
pub const MAGIC_BYTES: usize = 4;
/// How compressed data begin: with the envelope, with a frame of either codec, or with the skippable frame of `pzstd`.
pub const MAGIC: [&[u8]; 4] = [ENVELOPE_MAGIC, LZ4_MAGIC, ZSTD_MAGIC, b"\x50\x2a\x4d\x18"];

const ENVELOPE_MAGIC: &[u8] = b"VCS";
const ENVELOPE_BYTES: usize = 7;
const ENVELOPE_VERSION: u8 = 1;
const LZ4_MAGIC: &[u8] = b"\x04\x22\x4d\x18";
const ZSTD_MAGIC: &[u8] = b"\x28\xb5\x2f\xfd";

/// What is compressed. The numbers are those in the envelope.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Content {
    /// An RDB file, or the snapshot of a full resync.
    Snapshot = 1,
    /// The replication stream.
    Stream = 2,
}

/// Whether data that begin with these bytes are compressed.
pub fn is_compressed(head: &[u8]) -> bool {
    MAGIC.iter().any(|magic| head.starts_with(magic))
}

/// Whether a frame of either codec, or a skippable one, begins with these bytes.
fn begins_frame(head: &[u8]) -> bool {
    head.starts_with(LZ4_MAGIC)
        || head.starts_with(ZSTD_MAGIC)
        || matches!(head, [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..])
}

fn number_of(codec: Codec) -> u8 {
    match codec {
        Codec::Lz4 => 1,
        Codec::Zstd => 2,
    }
}

fn envelope(codec: Codec, content: Content) -> Vec<u8> {
    [ENVELOPE_MAGIC, &[ENVELOPE_VERSION, number_of(codec), 0, content as u8]].concat()
}

/// The codec of data with these first bytes, and where their frames begin.
fn open(head: &[u8; ENVELOPE_BYTES], content: Content) -> Result<(Codec, usize), String> {
    let [b'V', b'C', b'S', version, codec, reserved, found] = *head else {
        return Ok((if head.starts_with(LZ4_MAGIC) { Codec::Lz4 } else { Codec::Zstd }, 0));
    };
    match Codec::ALL.into_iter().find(|it| number_of(*it) == codec) {
        _ if version != ENVELOPE_VERSION => {
            Err(format!("unknown version {version} of Valkey's compressed format"))
        }
        _ if reserved != 0 => Err(format!("unknown options {reserved} of Valkey's compressed format")),
        _ if found != content as u8 => {
            Err(format!("the compressed data are of kind {found}, not {}", content as u8))
        }
        Some(codec) => Ok((codec, ENVELOPE_BYTES)),
        None => Err(format!("unknown compression algorithm {codec}")),
    }
}

/// What one call of a codec has done.
#[derive(Default)]
struct Step {
    read_bytes: usize,
    written_bytes: usize,
}
