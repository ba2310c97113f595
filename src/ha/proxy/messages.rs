//! The latest published messages, from which a subscriber gets what it has missed during a failover.
//!
//! PUBLISH is in the log, so all members count the same messages. A subscriber's position is such a count.

use std::collections::VecDeque;
use std::rc::Rc;

use seawall_base::tuned;

use super::fields::{Fields, put_bytes};
use super::frames::Space;

const KEPT_BYTES_MAX: usize = 16 << 20;
const CHUNK_BYTES: usize = 64 << 10;

fn chunk_bytes() -> usize {
    tuned!(CHUNK_BYTES, 16..=256)
}

/// A published message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Message<'a> {
    /// Whether PUBLISH or SPUBLISH has sent it.
    pub space: Space,
    /// Its channel.
    pub channel: &'a [u8],
    /// Its content.
    pub text: &'a [u8],
}

/// Messages that follow each other. A snapshot shares them.
#[derive(Clone, Debug)]
pub(super) struct Chunk {
    /// The number of messages before them.
    pub before: u64,
    pub bytes: Rc<Vec<u8>>,
}

impl Chunk {
    fn iter(&self) -> impl Iterator<Item = Message<'_>> {
        let mut it = Fields(&self.bytes);
        std::iter::from_fn(move || {
            Some(Message { space: Space::parse(it.byte()?)?, channel: it.bytes()?, text: it.bytes()? })
        })
    }
}

#[derive(Debug, Default)]
pub(super) struct Messages {
    pub count: u64,
    pub chunks: VecDeque<Chunk>,
    pub bytes: usize,
}

impl Messages {
    pub fn push(&mut self, Message { space, channel, text }: Message<'_>) {
        let before = self.count;
        self.count = before.wrapping_add(1);
        if channel.len() + text.len() > KEPT_BYTES_MAX {
            (self.chunks, self.bytes) = Default::default();
            return;
        }
        let open = self.chunks.pop_back_if(|chunk| chunk.bytes.len() < chunk_bytes());
        let mut chunk = open.unwrap_or_else(|| Chunk { before, bytes: Rc::default() });
        let bytes = Rc::make_mut(&mut chunk.bytes);
        self.bytes -= bytes.len();
        bytes.push(space as u8);
        put_bytes(bytes, channel);
        put_bytes(bytes, text);
        if bytes.len() >= chunk_bytes() {
            bytes.shrink_to_fit();
        }
        self.add(chunk);
    }

    pub fn add(&mut self, chunk: Chunk) {
        self.bytes += chunk.bytes.len();
        self.chunks.push_back(chunk);
        while let Some(oldest) = self.chunks.pop_front_if(|_| self.bytes > KEPT_BYTES_MAX) {
            self.bytes -= oldest.bytes.len();
        }
    }

    /// Whether the messages after the first `count` are all in the newest chunk.
    pub fn is_recent(&self, count: u64) -> bool {
        count >= self.chunks.back().map_or(self.count, |chunk| chunk.before)
    }

    /// The messages after the first `count`. `None` if some of them are not kept.
    pub fn after(&self, count: u64) -> Option<impl Iterator<Item = Message<'_>>> {
        let first = self.chunks.partition_point(|chunk| chunk.before <= count).saturating_sub(1);
        let before = self.chunks.get(first).map_or(self.count, |chunk| chunk.before);
        let skipped = count.checked_sub(before).filter(|_| count <= self.count)?;
        Some(self.chunks.range(first..).flat_map(Chunk::iter).skip(skipped as usize))
    }
}
