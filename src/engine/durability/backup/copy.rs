//! While a backup is made, it subscribes to what the AOF gets or would get.

use seawall_base::protocol::client::encode;

use crate::durability::effects::{Effects, Interest, Subscriber};

/// A backup fails if this many bytes of effects wait for its disk.
const WAITING_BYTES_MAX: usize = 1 << 30;

/// The batches that were drained, and that the backup has not taken yet.
#[derive(Debug)]
struct BackupCopy(Vec<u8>);

impl Subscriber for BackupCopy {
    fn interest(&self) -> Interest {
        Interest::Batches
    }

    fn on_batches(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
    }

    fn is_beyond_bound(&self) -> bool {
        self.0.len() > WAITING_BYTES_MAX
    }
}

impl Effects {
    /// Begins the copy for a backup. Earlier effects must have been taken.
    pub fn begin_copy(&mut self) {
        let mut copy = Vec::new();
        if let Some(db) = self.selected() {
            encode(&mut copy, &["SELECT", itoa::Buffer::new().format(db)]);
        }
        self.subscribe(BackupCopy(copy));
    }

    /// The size of what [`Effects::take_copied`] would return.
    pub fn copied_bytes(&self) -> usize {
        self.subscriber::<BackupCopy>().map_or(0, |copy| copy.0.len())
    }

    /// Whether the backup has to fail, because it takes the copy too slowly.
    #[doc(hidden)]
    pub fn is_copy_beyond_bound(&self) -> bool {
        self.subscriber().is_some_and(BackupCopy::is_beyond_bound)
    }

    /// Takes the batches that were copied since the last call. They are copied when they are drained.
    pub fn take_copied(&mut self) -> Vec<u8> {
        self.subscriber_mut::<BackupCopy>().map(|copy| std::mem::take(&mut copy.0)).unwrap_or_default()
    }

    /// Ends the copy, and returns its last batches.
    pub fn end_copy(&mut self) -> Vec<u8> {
        let rest = self.take_copied();
        self.unsubscribe::<BackupCopy>();
        rest
    }
}
