//! The bytes of the budget that clients hold, and how large the next reply may be.

/// A reply or a long read of up to this size never waits for memory.
pub(crate) const SMALL_BYTES: usize = 1 << 20;

/// What clients hold.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Held {
    /// Replies that sockets have not taken yet.
    pub unsent: usize,
    /// The further unsent bytes that take no memory, because other replies share the same strings.
    pub repeated: usize,
    /// Replies and intermediate results of long reads.
    pub unfinished: usize,
    /// Requests that are arriving, waiting or queued.
    pub input: usize,
}

/// The limits on bytes, in rising order.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Sizes {
    /// For one request.
    pub whole: usize,
    /// Large reads wait while all clients together hold this much.
    pub shared: usize,
    /// For what cannot wait or be taken back. It protects only the process.
    pub spare: usize,
    /// For the reply of a write. Those of a transaction have room behind its reads.
    pub written: usize,
}

/// The size of the budget, and its use.
#[derive(Debug, Default)]
pub(crate) struct Room {
    sizes: Sizes,
    held: Held,
    /// Unsent replies of up to this size do not count for `maxmemory`.
    pub unsent_allowance: usize,
    /// The limits for replies, so that a request need not compute its own.
    reply_max: [usize; 2],
    is_tight: bool,
}

impl Room {
    pub fn whole(&self) -> usize {
        self.sizes.whole
    }

    pub fn spare(&self) -> usize {
        self.sizes.spare
    }

    pub fn held(&self) -> Held {
        self.held
    }

    /// What clients hold without a key being evicted for it.
    #[inline]
    pub fn not_evictable(&self) -> usize {
        self.held.unfinished + self.held.unsent.min(self.unsent_allowance)
    }

    pub fn resize(&mut self, sizes: Sizes) {
        self.sizes = sizes;
        self.exchange(Held::default(), Held::default());
    }

    /// Notes that a client holds other bytes than before.
    pub fn exchange(&mut self, before: Held, now: Held) {
        self.held.unsent = self.held.unsent + now.unsent - before.unsent;
        self.held.repeated = self.held.repeated + now.repeated - before.repeated;
        self.held.unfinished = self.held.unfinished + now.unfinished - before.unfinished;
        self.held.input = self.held.input + now.input - before.input;
        self.reply_max = [self.sizes.written, self.beside(self.held.unsent + self.held.unfinished)];
        self.is_tight = self.is_too_much_for_one(self.held.unsent);
    }

    /// What one request may take beside so many bytes. The first eighth is not counted, or a busy server would never have all left.
    pub fn beside(&self, held: usize) -> usize {
        let Sizes { whole, shared, .. } = self.sizes;
        shared.saturating_sub(held.saturating_sub(shared / 8)).min(whole).max(SMALL_BYTES)
    }

    /// The longest reply of a command, which depends on whether it can run again.
    #[inline(always)]
    pub fn reply_max(&self, is_repeatable: bool) -> usize {
        self.reply_max[usize::from(is_repeatable)]
    }

    /// Whether a client with so much unsent has to wait, so that it leaves room for others.
    pub fn is_too_much_for_one(&self, unsent: usize) -> bool {
        unsent > self.spare() / 2
    }

    /// Whether unsent replies may keep a request from running.
    #[inline(always)]
    pub fn is_tight(&self) -> bool {
        self.is_tight
    }

    /// Whether no more large replies may be added to the unsent ones.
    pub fn is_exhausted(&self) -> bool {
        self.held.unsent > self.spare()
    }

    /// Whether not even messages may, which cannot wait.
    pub fn is_exceeded(&self) -> bool {
        self.held.unsent > self.spare() + self.spare() / 2
    }
}
