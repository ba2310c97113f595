//! Reads frames of LZ4 from input that arrives in pieces.
//!
//! The library decompresses the blocks. Its own reader of frames waits for input, so the frames around them are read here.

use std::hash::Hasher;

use twox_hash::XxHash32;

use super::{LZ4_MAGIC, Step};

/// How far a linked block may refer back.
const HISTORY_BYTES: usize = 64 << 10;
/// The bit in the length of a block that is not compressed.
pub(super) const PLAIN_BLOCK: u32 = 1 << 31;

/// The flags of a frame.
mod flag {
    pub const VERSION_MASK: u8 = 0xc0;
    pub const VERSION: u8 = 0x40;
    pub const INDEPENDENT_BLOCKS: u8 = 0x20;
    pub const BLOCK_CHECKSUMS: u8 = 0x10;
    pub const CONTENT_SIZE: u8 = 0x08;
    pub const CONTENT_CHECKSUM: u8 = 0x04;
    pub const DICTIONARY: u8 = 0x01;
}

#[derive(Default)]
pub(super) struct Frames {
    frame: Option<Frame>,
    /// What is left of a skippable frame.
    skipped_bytes: usize,
    /// Holds earlier blocks, and the last one, which ends at `end`. The bytes before `given` were passed on.
    output: Vec<u8>,
    given: usize,
    end: usize,
}

struct Frame {
    flags: u8,
    block_bytes_max: usize,
    checksum: XxHash32,
}

impl Frame {
    fn has(&self, flag: u8) -> bool {
        self.flags & flag != 0
    }
}

fn word_at(input: &[u8], at: usize) -> Option<u32> {
    input.get(at..)?.first_chunk().copied().map(u32::from_le_bytes)
}

impl Frames {
    pub fn is_between(&self) -> bool {
        self.frame.is_none() && self.skipped_bytes == 0
    }

    pub fn step(&mut self, input: &[u8], out: &mut [u8]) -> Result<Step, String> {
        if self.given < self.end {
            let length = out.len().min(self.end - self.given);
            out[..length].copy_from_slice(&self.output[self.given..][..length]);
            self.given += length;
            return Ok(Step { read_bytes: 0, written_bytes: length });
        }
        let read = if self.frame.is_some() { self.read_block(input) } else { self.read_between(input) };
        Ok(Step { read_bytes: read?.unwrap_or(0), written_bytes: 0 })
    }

    /// This and the following functions return the number of bytes that they have read, or `None` if they need more.
    fn read_between(&mut self, input: &[u8]) -> Result<Option<usize>, String> {
        if self.skipped_bytes > 0 {
            let length = self.skipped_bytes.min(input.len());
            self.skipped_bytes -= length;
            return Ok(Some(length));
        }
        match input.first_chunk::<4>() {
            None => Ok(None),
            Some(magic) if magic == LZ4_MAGIC => self.read_header(input),
            Some([0x50..=0x5f, 0x2a, 0x4d, 0x18]) => Ok(word_at(input, 4).map(|length| {
                self.skipped_bytes = length as usize;
                8
            })),
            Some(_) => Err("no frame begins here".into()),
        }
    }

    fn read_header(&mut self, input: &[u8]) -> Result<Option<usize>, String> {
        let Some(&[.., flags, sizes]) = input.first_chunk::<6>() else { return Ok(None) };
        if flags & flag::DICTIONARY != 0 {
            return Err("they need a dictionary".into());
        }
        let end = if flags & flag::CONTENT_SIZE != 0 { 14 } else { 6 };
        let Some(&checksum) = input.get(end) else { return Ok(None) };
        let is_known =
            flags & flag::VERSION_MASK == flag::VERSION && matches!(sizes, 0x40 | 0x50 | 0x60 | 0x70);
        if !is_known || checksum != (XxHash32::oneshot(0, &input[4..end]) >> 8) as u8 {
            return Err("the header of a frame is damaged".into());
        }
        let block_bytes_max = 1 << (8 + 2 * (sizes >> 4));
        self.frame = Some(Frame { flags, block_bytes_max, checksum: XxHash32::with_seed(0) });
        (self.given, self.end) = (0, 0);
        Ok(Some(end + 1))
    }

    fn read_block(&mut self, input: &[u8]) -> Result<Option<usize>, String> {
        let Some((frame, word)) = self.frame.as_ref().zip(word_at(input, 0)) else { return Ok(None) };
        if word == 0 {
            return self.read_end(input);
        }
        let length = (word & !PLAIN_BLOCK) as usize;
        if length > frame.block_bytes_max {
            return Err("a block is longer than its frame allows".into());
        }
        let all_bytes = 4 + length + if frame.has(flag::BLOCK_CHECKSUMS) { 4 } else { 0 };
        let Some(all) = input.get(..all_bytes) else { return Ok(None) };
        let block = &all[4..][..length];
        if word_at(all, 4 + length).is_some_and(|given| given != XxHash32::oneshot(0, block)) {
            return Err("the checksum of a block is wrong".into());
        }
        self.decompress(block, word & PLAIN_BLOCK != 0).map(|()| Some(all_bytes))
    }

    fn read_end(&mut self, input: &[u8]) -> Result<Option<usize>, String> {
        let wanted =
            self.frame.as_ref().filter(|it| it.has(flag::CONTENT_CHECKSUM)).map(|it| it.checksum.finish_32());
        match (wanted, word_at(input, 4)) {
            (Some(_), None) => return Ok(None),
            (Some(wanted), Some(given)) if wanted != given => return Err("their checksum is wrong".into()),
            _ => self.frame = None,
        }
        Ok(Some(if wanted.is_some() { 8 } else { 4 }))
    }

    fn decompress(&mut self, block: &[u8], is_plain: bool) -> Result<(), String> {
        self.make_room();
        let Some(frame) = &mut self.frame else { return Ok(()) };
        let (history, room) = self.output.split_at_mut(self.end);
        let room = &mut room[..frame.block_bytes_max];
        let length = if is_plain {
            room[..block.len()].copy_from_slice(block);
            block.len()
        } else {
            lz4_flex::block::decompress_into_with_dict(block, room, history)
                .map_err(|_| "a block is damaged")?
        };
        if frame.has(flag::CONTENT_CHECKSUM) {
            frame.checksum.write(&room[..length]);
        }
        (self.given, self.end) = (self.end, self.end + length);
        Ok(())
    }

    /// Leaves room for a block after `end`. A replication stream has many small blocks, so the history is moved only when it
    /// has doubled.
    fn make_room(&mut self) {
        let Some(frame) = &self.frame else { return };
        if frame.has(flag::INDEPENDENT_BLOCKS) {
            self.end = 0;
        } else if self.end > 2 * HISTORY_BYTES {
            self.output.copy_within(self.end - HISTORY_BYTES..self.end, 0);
            self.end = HISTORY_BYTES;
        }
        let wanted = self.end + frame.block_bytes_max;
        self.output.resize(self.output.len().max(wanted), 0);
    }
}
