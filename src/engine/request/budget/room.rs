//! The bytes of the budget that clients hold, and how large the next reply may be.

/// A reply or a long read of up to this size never waits for memory.
pub(crate) const SMALL_BYTES: usize = 1 << 20;

/// What clients hold.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Held {
    /// Replies that sockets have not taken yet.
    pub unsent: usize,
    /// Replies and intermediate results of long reads.
    pub unfinished: usize,
}

/// The size of the budget, and its use.
#[derive(Debug, Default)]
pub(crate) struct Room {
    whole: usize,
    /// What cannot be taken back or wait may take this much: the limit protects only the process.
    spare: usize,
    held: Held,
    /// The limits for replies, so that a request need not compute its own.
    reply_max: [usize; 2],
}

impl Room {
    pub fn whole(&self) -> usize {
        self.whole
    }

    pub fn spare(&self) -> usize {
        self.spare
    }

    /// What is left for messages, and for the replies to clients that were blocked. One request may cause many of them.
    pub fn for_outboxes(&self) -> usize {
        (self.spare + self.whole / 4).saturating_sub(self.held.unsent)
    }

    pub fn held(&self) -> Held {
        self.held
    }

    pub fn resize(&mut self, whole: usize, spare: usize) {
        (self.whole, self.spare) = (whole, spare);
        self.exchange(Held::default(), Held::default());
    }

    /// Notes that a client holds other bytes than before.
    pub fn exchange(&mut self, before: Held, now: Held) {
        self.held.unsent = self.held.unsent + now.unsent - before.unsent;
        self.held.unfinished = self.held.unfinished + now.unfinished - before.unfinished;
        // A write cannot be taken back. Its limit leaves room for all data that it may have removed.
        self.reply_max =
            [self.spare.max(2 * self.whole), self.beside(self.held.unsent + self.held.unfinished)];
    }

    /// What is left beside so many bytes. The first eighth is not counted, or a busy server would never have all left.
    pub fn beside(&self, held: usize) -> usize {
        self.whole.saturating_sub(held.saturating_sub(self.whole / 8)).max(SMALL_BYTES)
    }

    /// The longest reply of a command, which depends on whether it can run again.
    #[inline(always)]
    pub fn reply_max(&self, is_repeatable: bool) -> usize {
        self.reply_max[usize::from(is_repeatable)]
    }

    /// Whether unsent replies alone take all.
    #[inline(always)]
    pub fn is_exhausted(&self) -> bool {
        self.held.unsent > self.whole
    }
}
