//! The input of a connection on which the other server may compress the replication stream.

use std::io;
use std::task::{Context, Poll, ready};

use seawall_base::sometimes;
use seawall_data::compression::{Content, Decoder};
use seawall_runtime::Stream;

use super::connection::read;
use crate::wire::Wire;

/// Size of one read from the socket.
const READ_BYTES: usize = 64 * 1024;

/// Whether a replication stream with this first byte is compressed. No command of a primary begins as the envelope does.
pub(super) fn is_compressed(first: u8) -> bool {
    first == b'V'
}

pub(super) struct Decompressing {
    decoder: Decoder,
    received: Vec<u8>,
}

impl Decompressing {
    /// `received` are the first bytes of the stream.
    pub fn new(received: &[u8]) -> Decompressing {
        sometimes!("replica: stream is compressed");
        let mut decoder = Decoder::new(Content::Stream);
        decoder.feed(received);
        Decompressing { decoder, received: vec![0; READ_BYTES] }
    }

    /// Decompresses into `out`. The socket is read only when nothing is left of earlier reads, so the primary cannot fill
    /// this node's memory. Returns the number of bytes from the socket, and of those in `out`.
    pub fn poll_read(
        &mut self,
        stream: &mut Wire<impl Stream>,
        out: &mut [u8],
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<(usize, usize)>> {
        let left_bytes = self.decoder.read(out)?;
        if left_bytes > 0 {
            return Poll::Ready(Ok((0, left_bytes)));
        }
        let received_bytes = ready!(read(stream, &mut self.received, cx))?;
        self.decoder.feed(&self.received[..received_bytes]);
        Poll::Ready(Ok((received_bytes, self.decoder.read(out)?)))
    }
}
