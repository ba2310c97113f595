//! One operation of a machine ends much later than those that follow it.

use crate::clock::Nanos;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Held {
    /// It blocks the process.
    Write,
    Sync,
    DirectorySync,
    /// Any work of another thread.
    Job,
}

#[derive(Debug, Default)]
pub(crate) struct Hold {
    /// The kind that it waits for, and the number of those that it lets pass first.
    pub next: Option<(Held, u64)>,
    /// The true time at which the operation ends.
    pub until: Nanos,
}

impl Hold {
    /// How much longer than usual an operation takes that begins now.
    pub fn delay(&mut self, kind: Held, now: Nanos) -> Nanos {
        let Some((_, skip)) = self.next.take_if(|(held, _)| *held == kind) else { return 0 };
        self.next = skip.checked_sub(1).map(|skip| (kind, skip));
        if skip == 0 { self.until.saturating_sub(now) } else { 0 }
    }
}
