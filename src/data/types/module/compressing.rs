//! Compresses the long strings of a value while it is saved, in steps and with bounded memory.
//!
//! A string is compressed block by block. LZF has no header, so the blocks together are one valid text. Its compressed
//! length must come first. So a string is *measured*, and its compressed bytes are kept while they are few. If they are
//! many, or save nothing, a second cursor goes through the value and brings the string again. The two cursors take
//! turns, so a value is saved at most twice.

use std::any::Any;

use seawall_base::tuned;

use super::erased::Erased;
use super::fields::{Event, Fields, Piece};
use crate::types::lzf::{Compressor, RDB_CODE};

const BLOCK_BYTES: usize = 16 << 10;
const KEPT_BYTES_MAX: usize = 1 << 20;
/// The code and the second length of a compressed string take this much at most.
const HEAD_BYTES: usize = 10;
const STRING_BYTES_MIN: usize = 64;

type Each<'a> = &'a mut dyn FnMut(Piece<'_>);

/// How far a value has been saved. Each step must get the same value.
#[derive(Default)]
pub(super) struct Compressing {
    cursors: [Cursor; 2],
    output: Output,
}

#[derive(Default)]
struct Cursor {
    progress: Option<Box<dyn Any>>,
    /// The number of events that it has brought.
    position: u64,
}

impl Compressing {
    /// Takes one step of the value's own. Returns a measure of the work, in bytes.
    pub fn step(&mut self, value: &dyn Erased, each: Each<'_>) -> usize {
        let Cursor { progress, position } = nearest(&mut self.cursors, self.output.position);
        let mut receive = |event: Event<'_>| {
            if *position == self.output.position {
                self.output.on_event(event, each);
            }
            *position += 1;
        };
        let mut out = Fields::of_events(&mut receive);
        if value.save(&mut **progress.get_or_insert_with(|| value.begin_save()), &mut out) {
            out.end();
        }
        out.written_bytes
    }

    /// Whether [`Piece::End`] has been passed on.
    pub fn is_done(&self) -> bool {
        self.output.is_done
    }
}

/// The cursor that reaches a position first.
fn nearest(cursors: &mut [Cursor; 2], wanted: u64) -> &mut Cursor {
    cursors.sort_by_key(|cursor| wanted.wrapping_sub(cursor.position));
    // Both are beyond it only if one step of the value has ended a string and begun the next.
    if cursors[0].position > wanted {
        cursors[0] = Cursor::default();
    }
    &mut cursors[0]
}

#[derive(Default)]
struct Output {
    /// The position of the event that is needed next.
    position: u64,
    stage: Stage,
    blocks: Blocks,
    is_done: bool,
}

#[derive(Clone, Copy, Default)]
enum Stage {
    #[default]
    Passing,
    /// `start` is the position of the string's first piece.
    Measuring {
        start: u64,
        len: usize,
    },
    Writing,
}

impl Output {
    fn on_event(&mut self, event: Event<'_>, each: Each<'_>) {
        self.position += 1;
        match (event, self.stage) {
            (Event::String(len @ ..STRING_BYTES_MIN), _) => each(Piece::Length(len as u64)),
            (Event::String(len), _) => self.begin(Stage::Measuring { start: self.position, len }, len),
            (Event::Piece(Piece::Raw(bytes)), Stage::Measuring { start, len }) => {
                if self.blocks.measure(bytes) {
                    self.on_measured(start, len, each);
                }
            }
            (Event::Piece(Piece::Raw(bytes)), Stage::Writing) => self.write(bytes, each),
            (Event::Piece(piece), _) => {
                self.is_done = matches!(piece, Piece::End);
                each(piece);
            }
        }
    }

    fn begin(&mut self, stage: Stage, len: usize) {
        self.blocks.compressed.clear();
        (self.stage, self.blocks.missing_bytes, self.blocks.dropped_bytes) = (stage, len, 0);
    }

    fn on_measured(&mut self, start: u64, len: usize, each: Each<'_>) {
        let compressed_len = self.blocks.dropped_bytes + self.blocks.compressed.len();
        if compressed_len + HEAD_BYTES >= len {
            (self.position, self.stage) = (start, Stage::Passing);
            return each(Piece::Length(len as u64));
        }
        each(Piece::Raw(&[RDB_CODE]));
        [compressed_len, len].into_iter().for_each(|it| each(Piece::Length(it as u64)));
        if self.blocks.dropped_bytes == 0 {
            return self.write(&[], each);
        }
        self.position = start;
        self.begin(Stage::Writing, len);
    }

    fn write(&mut self, bytes: &[u8], each: Each<'_>) {
        if self.blocks.push(bytes) {
            self.stage = Stage::Passing;
        }
        each(Piece::Raw(&self.blocks.compressed));
        self.blocks.compressed.clear();
    }
}

/// Compresses a string. The result does not depend on the pieces in which it comes.
#[derive(Default)]
struct Blocks {
    compressor: Option<Compressor>,
    begun_block: Vec<u8>,
    missing_bytes: usize,
    compressed: Vec<u8>,
    /// Compressed bytes that were only counted.
    dropped_bytes: usize,
}

impl Blocks {
    /// True if the string is complete.
    fn push(&mut self, mut bytes: &[u8]) -> bool {
        let block_bytes = tuned!(BLOCK_BYTES, 32..=256);
        while !bytes.is_empty() {
            let (piece, rest) = bytes.split_at(bytes.len().min(block_bytes - self.begun_block.len()));
            self.begun_block.extend_from_slice(piece);
            (self.missing_bytes, bytes) = (self.missing_bytes - piece.len(), rest);
            if self.begun_block.len() == block_bytes || self.missing_bytes == 0 {
                self.compressor.get_or_insert_default().append(
                    &self.begun_block,
                    usize::MAX,
                    &mut self.compressed,
                );
                self.begun_block.clear();
            }
        }
        self.missing_bytes == 0
    }

    /// [`Blocks::push`] that keeps a bounded number of bytes.
    fn measure(&mut self, bytes: &[u8]) -> bool {
        let is_complete = self.push(bytes);
        if self.dropped_bytes + self.compressed.len() > tuned!(KEPT_BYTES_MAX, 0..=128) {
            self.dropped_bytes += self.compressed.len();
            self.compressed.clear();
        }
        is_complete
    }
}
