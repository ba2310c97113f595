//! A reply that a module is writing.

use seawall_base::protocol::reply::{Reply, Version};

pub struct Output {
    /// It may begin with earlier replies.
    pub bytes: Vec<u8>,
    pub version: Version,
    /// Nothing is added beyond this length. The reply is then of no use.
    pub bytes_max: usize,
    /// Where the headers belong whose lengths are not known yet.
    postponed: Vec<usize>,
}

impl Output {
    #[inline]
    pub fn new(bytes: Vec<u8>, version: Version, room_bytes: usize) -> Output {
        Output { bytes_max: bytes.len().saturating_add(room_bytes), bytes, version, postponed: Vec::new() }
    }

    /// For a context without a client.
    pub fn discarding() -> Output {
        Output::new(Vec::new(), Version::Resp2, 0)
    }

    #[inline]
    pub fn is_full(&self) -> bool {
        self.bytes.len() >= self.bytes_max
    }

    #[inline]
    pub fn write(&mut self, write: impl FnOnce(&mut Reply<'_>)) {
        if !self.is_full() {
            write(&mut Reply::new(&mut self.bytes, self.version));
        }
    }

    pub fn postpone(&mut self) {
        self.postponed.push(self.bytes.len());
    }

    /// Writes the header that was postponed last.
    pub fn complete(&mut self, write: impl FnOnce(&mut Reply<'_>)) {
        let (Some(at), end) = (self.postponed.pop(), self.bytes.len()) else { return };
        self.write(write);
        let header_bytes = self.bytes.len() - end;
        self.bytes[at..].rotate_right(header_bytes);
    }
}
