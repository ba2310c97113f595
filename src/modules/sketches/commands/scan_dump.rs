//! The replies of BF.SCANDUMP and CF.SCANDUMP.

use seawall_base::protocol::client::begin_argument;
use seawall_base::protocol::reply::Reply;
use seawall_base::tuned;
use seawall_engine::{Call, LongRead};

use super::common::FREED_PAGES;
use crate::chunks::Chunk;

const STEP_BYTES: usize = 256 << 10;

/// Answers with a header, or with the end.
pub fn reply_bytes(reply: &mut Reply<'_>, cursor: i64, bytes: &[u8]) {
    reply.array(2);
    reply.integer(cursor);
    reply.bulk(bytes);
}

pub fn reply_chunk(call: &mut Call<'_>, chunk: Chunk) {
    call.read_in_slices(Copying { at: chunk.range.start, chunk });
}

#[derive(Debug)]
struct Copying {
    chunk: Chunk,
    at: usize,
}

impl LongRead for Copying {
    fn step(&mut self, reply: &mut Reply<'_>) -> bool {
        let (Chunk { cursor, layer, range }, start) = (&self.chunk, self.at);
        if start == range.start {
            reply.array(2);
            reply.integer(*cursor);
            begin_argument(reply.out(), range.len());
        }
        self.at = range.end.min(start + tuned!(STEP_BYTES, 16..=256));
        layer.runs(start..self.at).for_each(|run| reply.raw(run));
        (self.at == range.end).then(|| reply.raw(b"\r\n")).is_some()
    }

    fn dismantle(&mut self) -> bool {
        self.chunk.layer.dismantle(FREED_PAGES)
    }
}
