//! Decompresses within the budget, whatever size the data claim.

use std::io::{self, BufReader, Read};
use std::time::Instant;

use flate2::bufread::{MultiGzDecoder, ZlibDecoder};
use seawall_data::compression::{Content, Decoder};

use super::budget::{BYTES_MAX, Budget, Failure};
use super::input::{Input, require};
use super::outcome::Likeness;

/// A byte of LZ4 stands for at most this many.
const LZ4_RATIO_MAX: usize = 255;

fn like(bytes: &[u8], magic: &[u8]) -> Likeness {
    if bytes.starts_with(magic) { Likeness::Certain } else { Likeness::None }
}

pub fn like_gzip(bytes: &[u8]) -> Likeness {
    like(bytes, b"\x1f\x8b\x08")
}

pub fn like_zstd(bytes: &[u8]) -> Likeness {
    like(bytes, b"\x28\xb5\x2f\xfd")
}

pub fn like_lz4(bytes: &[u8]) -> Likeness {
    like(bytes, b"\x04\x22\x4d\x18")
}

pub fn like_zlib(bytes: &[u8]) -> Likeness {
    if matches!(bytes, [0x78, 0x01 | 0x5e | 0x9c | 0xda, ..]) { Likeness::Possible } else { Likeness::None }
}

/// A block has no magic number. Libraries put its size before it, in four bytes with the lowest first.
pub fn like_lz4_block(bytes: &[u8]) -> Likeness {
    let size = bytes.first_chunk().map_or(0, |it| u32::from_le_bytes(*it) as usize);
    let is_plausible = (1..=BYTES_MAX.min(bytes.len() * LZ4_RATIO_MAX)).contains(&size) && bytes.len() > 5;
    if is_plausible { Likeness::Possible } else { Likeness::None }
}

pub fn gzip(bytes: &[u8], budget: &mut Budget) -> Result<Vec<u8>, Failure> {
    read_all(MultiGzDecoder::new(timed(bytes, budget)), budget)
}

pub fn zlib(bytes: &[u8], budget: &mut Budget) -> Result<Vec<u8>, Failure> {
    let mut decoder = ZlibDecoder::new(timed(bytes, budget));
    let expanded = read_all(&mut decoder, budget)?;
    require(decoder.total_in() == bytes.len() as u64 && !expanded.is_empty()).map(|()| expanded)
}

/// Zstandard or LZ4, as their programs write them.
pub fn frames(bytes: &[u8], budget: &mut Budget) -> Result<Vec<u8>, Failure> {
    let mut decoder = Decoder::new(Content::Stream);
    decoder.feed(bytes);
    decoder.finish();
    read_all(Frames(decoder), budget)
}

pub fn lz4_block(bytes: &[u8], budget: &mut Budget) -> Result<Vec<u8>, Failure> {
    let mut input = Input(bytes);
    let mut expanded = vec![0; u32::from_le_bytes(input.array()?) as usize];
    require(lz4_flex::block::decompress_into(input.0, &mut expanded).is_ok_and(|it| it == expanded.len()))?;
    budget.spend_expanded(expanded.len()).map(|()| expanded)
}

/// Output before an error is paid for too.
fn read_all(reader: impl Read, budget: &mut Budget) -> Result<Vec<u8>, Failure> {
    let mut expanded = Vec::new();
    let result = reader.take(budget.expanded_bytes as u64 + 1).read_to_end(&mut expanded);
    budget.spend_expanded(expanded.len())?;
    match result {
        Ok(_) => Ok(expanded),
        Err(error) if error.kind() == io::ErrorKind::TimedOut => Err(Failure::TimedOut),
        Err(_) => Err(Failure::Malformed),
    }
}

/// Gives a decompressor its input in small pieces, until the time is up.
struct Timed<'a> {
    bytes: &'a [u8],
    end: Instant,
}

fn timed<'a>(bytes: &'a [u8], budget: &Budget) -> BufReader<Timed<'a>> {
    BufReader::new(Timed { bytes, end: budget.end })
}

impl Read for Timed<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if Instant::now() < self.end { self.bytes.read(buffer) } else { Err(io::ErrorKind::TimedOut.into()) }
    }
}

struct Frames(Decoder);

impl Read for Frames {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        Ok(self.0.read(buffer)?)
    }
}
