//! When garbage is freed: some by the commands that produce it, the rest by the node between commands.

use seawall_base::worked;

use seawall_data::keyspace::{Cleared, Object, Removed, is_large, is_large_object};

use super::{STEP_BYTES, Waiting};
use crate::Engine;

/// In simulations, freeing so many bytes takes as long as other work on one element.
const ELEMENT_BYTES: usize = 512;

impl Engine {
    /// Keeps the contents of a cleared database, to be freed in steps.
    pub fn discard_later(&mut self, cleared: Cleared) {
        self.garbage.add_cleared(cleared, self.data_bytes());
    }

    /// Frees an entry that was removed from its database: at once if it is small, otherwise in steps.
    #[inline]
    pub fn discard(&mut self, removed: impl Into<Option<Removed>>) {
        if let Some(removed) = removed.into().filter(is_large) {
            self.garbage.add_entry(removed, self.data_bytes());
        }
    }

    /// Frees a value that was overwritten: at once if it is small, otherwise in steps.
    #[inline]
    pub fn discard_value(&mut self, value: Option<Box<Object>>) {
        if let Some(value) = value.filter(|value| is_large_object(value)) {
            self.garbage.add(Waiting::Value(value), self.data_bytes());
        }
    }

    /// The number of large values and of keys from cleared databases that have not been freed yet.
    pub fn garbage_len(&self) -> usize {
        self.garbage.waiting.iter().map(Waiting::len).sum()
    }

    /// The number of bytes that have not been freed yet.
    pub fn garbage_bytes(&self) -> usize {
        self.garbage.bytes
    }

    /// Frees one step. True while something is left.
    pub fn free_garbage(&mut self) -> bool {
        let has_more = self.clean_export() || self.clean_trimmed();
        let bytes_before = self.garbage.bytes;
        self.garbage.free(STEP_BYTES);
        worked!(bytes_before.saturating_sub(self.garbage.bytes) / ELEMENT_BYTES);
        has_more || !self.garbage.is_empty()
    }

    /// Whether [`Engine::free_garbage`] may have work.
    #[doc(hidden)]
    pub fn has_garbage(&self) -> bool {
        self.garbage.bytes + self.transfer.trimmed_bytes > 0 || self.transfer.has_snapshot
    }

    /// Takes over how many bytes the last commands have left to their client's connection to free. It is at least 1 if
    /// the connection has to take steps for a module's state.
    #[inline]
    pub fn take_owed_garbage(&mut self) -> usize {
        let has_written = self.states.was_written && std::mem::take(&mut self.states.was_written);
        std::mem::take(&mut self.garbage.owed) + usize::from(has_written && self.is_state_behind())
    }

    /// Frees one step of this many bytes. Returns how many are left.
    pub fn free_owed_garbage(&mut self, bytes: usize) -> usize {
        let now = bytes.min(STEP_BYTES);
        (bytes - now + self.garbage.free(now)).min(self.garbage.bytes)
    }

    /// Must be called when a command has ended or an entry was loaded.
    #[inline]
    pub(crate) fn settle_garbage(&mut self, whole: bool) {
        if !self.garbage.is_empty() {
            self.settle_some_garbage(whole);
        }
    }

    #[cold]
    fn settle_some_garbage(&mut self, whole: bool) {
        let data_bytes = self.data_bytes();
        self.garbage.settle(data_bytes, whole);
    }

    /// The size of all data in bytes, including data that is being loaded.
    fn data_bytes(&self) -> usize {
        self.keyspace.memory_bytes() + self.incoming_bytes()
    }
}
