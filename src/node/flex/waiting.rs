//! Lets snapshots, loads and appliers wait for the file of cold values.

use std::io;

use seawall_base::{injected, sometimes};
use seawall_engine::session::SessionHandle;
use seawall_runtime::{File, Runtime};

use crate::shared::Shared;

/// The pages of an RDB file or a base are dropped each time that so many bytes have been read.
const CACHED_BYTES: u64 = 16 << 20;

impl<R: Runtime> Shared<R> {
    /// Ends within a tick.
    async fn next_flex_step(&self) {
        self.flex.wake_for(&self.engine.borrow());
        self.flex.stepped.notified().await;
    }

    /// Waits for a while if a session waits for the disk, so that the caller can still do its periodic work.
    pub async fn pause_for_disk(&self, client: SessionHandle) {
        let end = R::now() + super::TICK;
        while self.engine.borrow().waits_for_disk(client) && R::now() < end {
            self.next_flex_step().await;
        }
    }

    /// Waits for the values that a step of a module's state has asked for.
    pub async fn pause_for_state(&self) {
        while self.engine.borrow().state_waits_for_disk() {
            self.next_flex_step().await;
        }
    }

    /// Call it right after each slice of a snapshot.
    pub async fn pause_for_snapshot(&self) {
        self.flex.wake_for(&self.engine.borrow());
        if self.engine.borrow().keyspace.snapshot_waits() {
            self.flex.stepped.notified().await;
        }
    }

    /// Call it between the portions of a load.
    pub async fn make_room_for_load(&self) -> io::Result<()> {
        self.flex.wake_for(&self.engine.borrow());
        while self.engine.borrow().waits_for_spills() && !injected!("flex-loader-does-not-wait") {
            sometimes!("flex: load waits for room");
            self.next_flex_step().await;
        }
        self.engine
            .borrow()
            .check_room_for_load()
            .map_err(|why| io::Error::new(io::ErrorKind::OutOfMemory, why))
    }

    /// A file with all data is much larger than the memory, and must not take the page cache from others.
    pub fn drop_pages_behind(&self, file: &R::File, end: u64, last_bytes: usize) {
        if self.engine.borrow().flex.is_some() && end % CACHED_BYTES < last_bytes as u64 {
            file.drop_pages(end);
        }
    }
}
