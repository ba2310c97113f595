//! Compresses the replication stream for one replica (`repl-compression`).
//!
//! The backlog stays uncompressed, and offsets count its bytes. A piece counts as sent only when the socket has all of it.

use std::io;
use std::task::{Poll, ready};

use seawall_base::codec::Codec;
use seawall_base::{sometimes, tuned};
use seawall_data::compression::{Content, Encoder};

/// At most this much of the stream is compressed at a time.
const PIECE_BYTES: usize = 64 * 1024;

pub(super) struct Compressing {
    encoder: Encoder,
    /// The compressed piece that is being sent, and how much of it the socket has.
    piece: Vec<u8>,
    written_bytes: usize,
    /// Its length in the stream; 0 if there is none.
    stream_bytes: usize,
}

impl Compressing {
    pub fn new(codec: Codec) -> Compressing {
        let encoder = Encoder::new(codec, Content::Stream);
        Compressing { encoder, piece: Vec::new(), written_bytes: 0, stream_bytes: 0 }
    }

    /// Sends a piece from the beginning of `unsent`, and returns its length there. Until then, each call must name the same
    /// place in the stream.
    pub fn send(
        &mut self,
        unsent: &[u8],
        mut write: impl FnMut(&[u8]) -> Poll<io::Result<usize>>,
    ) -> Poll<io::Result<usize>> {
        sometimes!("primary: compressed piece waits for the socket", self.stream_bytes > 0);
        if self.stream_bytes == 0 {
            self.stream_bytes = unsent.len().min(tuned!(PIECE_BYTES, 1..=512));
            (self.piece, self.written_bytes) = (self.encoder.compress(&unsent[..self.stream_bytes]), 0);
        }
        while self.written_bytes < self.piece.len() {
            self.written_bytes += ready!(write(&self.piece[self.written_bytes..]))?;
        }
        Poll::Ready(Ok(std::mem::take(&mut self.stream_bytes)))
    }
}
