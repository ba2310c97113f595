//! The work of a load that needs no parser, so that another thread can do it: the checksum, and decompression.

use std::sync::Arc;

use crate::compression::{Content, Damage, Decoder, is_compressed};
use crate::dump::Decompressed;
use crate::dump::footer::Checksum;

/// A file that is compressed as a whole gives chunks of up to this many times the length of a read.
const GROWTH_MAX: usize = 2;

/// Gets all chunks of a file in order, before the [`Loader`](super::Loader) does.
#[derive(Default)]
pub struct Preparer {
    checksum: Checksum,
    /// The number of bytes that it has got from the file.
    position: u64,
    /// For a file that is compressed as a whole.
    decoder: Option<Box<Decoder>>,
    /// Whether the decoder may have more output without more input.
    has_output: bool,
}

/// What is known about a chunk before it is parsed.
#[derive(Debug)]
pub struct Preparation {
    pub(super) bytes: Arc<Vec<u8>>,
    /// Of all bytes before the chunk.
    pub(super) checksum: Checksum,
    pub(super) texts: Decompressed,
    /// If the file is compressed as a whole, and the chunk is a part of its contents: how much of the file are frames, as
    /// far as it has been read.
    pub frames_bytes: Option<u64>,
    /// How much of the file has been read for this chunk and those before it.
    pub file_position: u64,
}

impl Preparer {
    /// Where the next read begins in the file.
    pub fn position(&self) -> u64 {
        self.position
    }

    /// Whether the next chunk can be made without a read.
    pub fn has_output(&self) -> bool {
        self.has_output
    }

    /// Takes the result of a read of `read_bytes`, which is empty at the end of the file, or nothing while it
    /// [has output](Preparer::has_output). Returns `None` if a chunk needs another read.
    pub fn prepare(
        &mut self,
        read: Option<Vec<u8>>,
        read_bytes: usize,
    ) -> Result<Option<Preparation>, Damage> {
        if self.position == 0 && read.as_deref().is_some_and(is_compressed) {
            self.decoder = Some(Box::new(Decoder::new(Content::Snapshot)));
        }
        self.position += read.as_ref().map_or(0, Vec::len) as u64;
        let Some(decoder) = &mut self.decoder else { return Ok(read.map(|bytes| self.of(bytes))) };
        match read.as_deref() {
            Some([]) => decoder.finish(),
            Some(bytes) => decoder.feed(bytes),
            None => {}
        }
        let mut bytes = vec![0; GROWTH_MAX * read_bytes];
        let length = decoder.read(&mut bytes)?;
        self.has_output = length == bytes.len();
        bytes.truncate(length);
        Ok((length > 0 || decoder.is_finished()).then(|| self.of(bytes)))
    }

    fn of(&mut self, bytes: Vec<u8>) -> Preparation {
        let checksum = self.checksum.clone();
        self.checksum.add(&bytes);
        Preparation {
            texts: Decompressed::of(&bytes, self.checksum.bytes()),
            bytes: bytes.into(),
            checksum,
            frames_bytes: self.decoder.as_ref().map(|it| it.fed_bytes()),
            file_position: self.position,
        }
    }
}

impl Preparation {
    /// The chunk.
    pub fn bytes(&self) -> Arc<Vec<u8>> {
        self.bytes.clone()
    }

    /// Whether the file has the right checksum, which ends at this position within the chunk.
    pub(super) fn is_right(&self, end: u64) -> bool {
        let tail =
            end.checked_sub(self.checksum.bytes()).and_then(|length| self.bytes.get(..length as usize));
        // The CRC of bytes that end with their own CRC is zero.
        tail.is_some_and(|tail| self.checksum.value_with(tail) == 0)
    }
}
