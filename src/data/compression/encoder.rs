//! Compresses data piece by piece, into one frame.
//!
//! The frame has no checksum. RDB data have their own, and a stream has no end.

use std::io::{self, Write};

use lz4_flex::frame::{BlockMode, BlockSize, FrameEncoder, FrameInfo};
use seawall_base::codec::Codec;
use zstd_safe::zstd_sys::ZSTD_EndDirective as Directive;
use zstd_safe::{CCtx, InBuffer, OutBuffer};

use super::lz4::PLAIN_BLOCK;
use super::{Content, ENVELOPE_BYTES, envelope, open};

/// Gets all bytes of a file or stream in order.
pub struct Encoder {
    codec: Codec,
    frame: Frame,
    /// What is not written yet, since the first call does it.
    opening: Option<Opening>,
}

struct Opening {
    content: Content,
    /// So many bytes at the beginning stay uncompressed.
    plain_bytes: usize,
}

enum Frame {
    Lz4(Box<FrameEncoder<Vec<u8>>>),
    Zstd(CCtx<'static>),
}

/// The lengths of the header of a frame without optional fields, and of the header of a block.
fn header_bytes(codec: Codec) -> (usize, usize) {
    match codec {
        Codec::Lz4 => (7, 4),
        Codec::Zstd => (6, 3),
    }
}

/// Where the bytes that [stay uncompressed](Encoder::keeping_plain) stand in an RDB file with this beginning. It is 0 for a
/// file that is not compressed.
pub fn plain_start(head: &[u8; ENVELOPE_BYTES]) -> usize {
    match open(head, Content::Snapshot) {
        Ok((codec, ENVELOPE_BYTES)) => ENVELOPE_BYTES + header_bytes(codec).0 + header_bytes(codec).1,
        _ => 0,
    }
}

impl Encoder {
    /// Starts with the envelope.
    pub fn new(codec: Codec, content: Content) -> Encoder {
        let frame = match codec {
            Codec::Lz4 => {
                let info = FrameInfo::new().block_size(BlockSize::Max64KB).block_mode(BlockMode::Linked);
                Frame::Lz4(Box::new(FrameEncoder::with_frame_info(info, Vec::new())))
            }
            Codec::Zstd => Frame::Zstd(CCtx::create()),
        };
        Encoder { codec, frame, opening: Some(Opening { content, plain_bytes: 0 }) }
    }

    /// Leaves the first bytes in a block of their own, to which nothing refers, so that they can be replaced in the file
    /// afterwards. The first piece must be longer.
    pub fn keeping_plain(mut self, bytes: usize) -> Encoder {
        self.opening.iter_mut().for_each(|it| it.plain_bytes = bytes);
        self
    }

    /// Compresses the next piece. A reader needs nothing more to get all of it.
    pub fn compress(&mut self, piece: &[u8]) -> Vec<u8> {
        let Some(Opening { content, plain_bytes }) = self.opening.take_if(|_| !piece.is_empty()) else {
            return self.frame.flush(piece);
        };
        let (plain, rest) = piece.split_at(plain_bytes);
        let frame = self.frame.flush(rest);
        let (header, blocks) = frame.split_at(header_bytes(self.codec).0);
        [&envelope(self.codec, content), header, &self.plain_block(plain), blocks].concat()
    }

    /// The end of the frame. At least one piece must have been compressed.
    pub fn end(&mut self) -> Vec<u8> {
        debug_assert!(self.opening.is_none(), "the frame has begun");
        match &mut self.frame {
            Frame::Lz4(frame) => written(frame, |it| Ok(it.try_finish()?)),
            Frame::Zstd(context) => zstd(context, &[], Directive::ZSTD_e_end),
        }
    }

    fn plain_block(&self, plain: &[u8]) -> Vec<u8> {
        let word = match self.codec {
            _ if plain.is_empty() => return Vec::new(),
            Codec::Lz4 => plain.len() as u32 | PLAIN_BLOCK,
            // The lowest bits say that it is a raw block, and not the last one.
            Codec::Zstd => (plain.len() as u32) << 3,
        };
        [&word.to_le_bytes()[..header_bytes(self.codec).1], plain].concat()
    }
}

impl Frame {
    fn flush(&mut self, piece: &[u8]) -> Vec<u8> {
        match self {
            _ if piece.is_empty() => Vec::new(),
            Frame::Lz4(frame) => written(frame, |it| it.write_all(piece).and_then(|()| it.flush())),
            Frame::Zstd(context) => zstd(context, piece, Directive::ZSTD_e_flush),
        }
    }
}

type Lz4 = FrameEncoder<Vec<u8>>;

fn written(frame: &mut Lz4, write: impl FnOnce(&mut Lz4) -> io::Result<()>) -> Vec<u8> {
    write(frame).expect("a vector takes all bytes");
    std::mem::take(frame.get_mut())
}

fn zstd(context: &mut CCtx<'static>, piece: &[u8], directive: Directive) -> Vec<u8> {
    let (mut input, mut out) = (InBuffer::around(piece), Vec::new());
    loop {
        out.reserve(piece.len() / 2 + 64);
        let written_bytes = out.len();
        let left = context.compress_stream2(
            &mut OutBuffer::around_pos(&mut out, written_bytes),
            &mut input,
            directive,
        );
        // With valid parameters the library fails only without memory, which ends the process everywhere else too.
        if left.expect("there is memory to compress") == 0 {
            return out;
        }
    }
}
