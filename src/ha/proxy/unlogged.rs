//! The primary's side of a connection: the end of its stream of frames, as far as that is neither logged nor acknowledged.
//!
//! The note of a write has these frames too. Otherwise the GET of a pipeline `GET x`, `SET x 5` would run again after a
//! failover, and return 5. Only a window of them is kept. A write waits until the proxy has acknowledged all before it.

use seawall_base::{injected, tuned};

use super::frames::PART_BYTES_MAX;
use super::queue::ByteQueue;

const WINDOW_BYTES: usize = 64 << 10;
const ACKNOWLEDGED_BYTES: usize = WINDOW_BYTES / 4;
/// The most that is logged of one reply: a whole frame with its changes.
const LOGGED_BYTES_MAX: usize = PART_BYTES_MAX + WINDOW_BYTES;

/// A proxy acknowledges by itself when it has got this much. It is below the window, so no write waits for ever.
pub(super) fn acknowledged_bytes() -> usize {
    tuned!(ACKNOWLEDGED_BYTES, 16..=64)
}

fn window_bytes() -> usize {
    tuned!(WINDOW_BYTES, 128..=1024).max(4 * acknowledged_bytes())
}

/// The frames that the next note needs.
#[derive(Clone, Debug)]
pub struct Unlogged {
    /// The position of the first byte.
    start: u64,
    bytes: ByteQueue,
    acknowledged: u64,
    /// Bytes before this position have left the window without being logged.
    dropped: u64,
    /// A note is about to follow, so the window does not apply.
    is_held: bool,
}

impl Unlogged {
    /// For a link whose frames begin at `start`, and whose proxy has those before `acknowledged`.
    pub fn new(acknowledged: u64, start: u64) -> Unlogged {
        Unlogged { start, bytes: ByteQueue::default(), acknowledged, dropped: 0, is_held: false }
    }

    /// The proxy has all frames before this position.
    pub fn acknowledged(&self) -> u64 {
        self.acknowledged
    }

    /// The position behind the last frame.
    pub fn end(&self) -> u64 {
        self.start + self.bytes.len() as u64
    }

    /// Whether a note would lack frames that the proxy may lack too.
    pub fn has_gap(&self) -> bool {
        self.acknowledged < self.dropped
    }

    /// Takes an acknowledgement. It cannot cover what was not sent.
    pub fn acknowledge(&mut self, position: u64) {
        self.acknowledged = self.acknowledged.max(position.min(self.end()));
        self.advance_to(self.acknowledged);
    }

    /// Keeps all frames from now on until the next note, which stands for several writes.
    pub fn hold(&mut self) {
        self.is_held = true;
    }

    /// Whether a write still awaits that note.
    pub fn is_held(&self) -> bool {
        self.is_held
    }

    /// Adds frames that need no note of their own.
    pub fn push(&mut self, frames: &[u8]) {
        if self.is_held {
            return self.push_for_note(frames);
        } else if injected!("reads-not-remembered") {
            self.start += frames.len() as u64;
            return;
        }
        self.push_within(frames, window_bytes());
    }

    /// Adds frames, and gives all that is unlogged to `log`, with its position. Too long a reply is left out.
    pub fn push_logged(&mut self, frames: &[u8], log: impl FnOnce(u64, &[u8])) {
        self.push_for_note(frames);
        log(self.start, &self.bytes);
        self.advance_to(self.end());
        self.is_held = false;
    }

    fn push_for_note(&mut self, frames: &[u8]) {
        self.push_within(frames, if frames.len() > LOGGED_BYTES_MAX { 0 } else { usize::MAX });
    }

    fn push_within(&mut self, frames: &[u8], bytes_max: usize) {
        let end = self.end() + frames.len() as u64;
        let start = end.saturating_sub(bytes_max as u64);
        if start > self.start {
            self.advance_to(start.min(self.end()));
            // No acknowledgement is due for the last bytes of a reply that was left out.
            (self.start, self.dropped) = (start, start.min(end.saturating_sub(acknowledged_bytes() as u64)));
        }
        let lacking_bytes = (end - self.end()) as usize;
        self.bytes.end().extend_from_slice(&frames[frames.len() - lacking_bytes..]);
    }

    fn advance_to(&mut self, position: u64) {
        if position > self.start {
            self.bytes.advance((position - self.start) as usize);
            self.start = position;
        }
    }
}
