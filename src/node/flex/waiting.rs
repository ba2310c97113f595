//! Lets snapshots, loads and appliers wait for the file of cold values.

use std::io;
use std::time::Duration;

use seawall_base::{injected, sometimes};
use seawall_engine::Engine;
use seawall_engine::session::SessionHandle;
use seawall_runtime::{File, Runtime};

use crate::shared::Shared;

/// The pages of an RDB file or a base are dropped each time that so many bytes have been read.
const CACHED_BYTES: u64 = 16 << 20;
/// After a shorter wait for the disk, a client goes on at once.
const SLOW_WAIT: Duration = Duration::from_millis(4);

impl<R: Runtime> Shared<R> {
    /// Looks again after each step. It asks for only one: work that pins hold up would keep both tasks spinning.
    async fn wait_for_flex_while(&self, waits: impl Fn(&Engine) -> bool) {
        self.flex.wake_for(&self.engine.borrow());
        while waits(&self.engine.borrow()) {
            self.flex.stepped.notified().await;
        }
    }

    /// Waits for a while if a session waits for the disk, so that the caller can still do its periodic work.
    pub async fn pause_for_disk(&self, client: SessionHandle) {
        let end = R::now() + super::TICK;
        self.wait_for_flex_while(|engine| engine.waits_for_disk(client) && R::now() < end).await;
    }

    /// Slow reads often end together, and a hot request would wait for all their clients. So these go on one at a time,
    /// with a look at the network before each, until that has added a quarter to their wait.
    pub async fn let_hot_requests_pass(&self, waited: Duration) {
        if waited >= SLOW_WAIT {
            let (until, _turn) = (R::now() + waited / 4, self.flex.resuming.lock().await);
            if R::now() < until {
                R::yield_now().await;
            }
        }
    }

    /// Waits for the values that a step of a module's state has asked for.
    pub async fn pause_for_state(&self) {
        self.wait_for_flex_while(Engine::state_waits_for_disk).await;
    }

    /// Call it right after each slice of a snapshot.
    pub async fn pause_for_snapshot(&self) {
        if self.engine.borrow().flex.as_ref().is_some_and(|flex| flex.tiering.store.has_operations()) {
            self.flex.wake_for(&self.engine.borrow());
        }
        if self.engine.borrow().keyspace.snapshot_waits() {
            self.flex.stepped.notified().await;
        }
    }

    /// Call it between the portions of a load.
    pub async fn make_room_for_load(&self) -> io::Result<()> {
        sometimes!("flex: load waits for room", self.engine.borrow().waits_for_spills());
        let waits = |engine: &Engine| engine.waits_for_spills() && !injected!("flex-loader-does-not-wait");
        self.wait_for_flex_while(waits).await;
        while self.raise_flex_limit() {
            self.wait_for_flex_while(waits).await;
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
