//! Follows changes of the memory that the process may use, from which the budget of requests is derived.

use std::time::Duration;

use seawall_engine::{Engine, warn_of_small_memory};
use seawall_runtime::{Monotonic, Runtime};
use tracing::info;

const READING_PERIOD: Duration = Duration::from_secs(1);

/// The last reading of the limit. Only a change of it reaches the engine, so a program that embeds a node can still
/// start that with a limit of its own choice.
pub(super) struct MemoryLimit {
    bytes: Option<u64>,
    read_at: Monotonic,
}

impl MemoryLimit {
    pub fn read<R: Runtime>() -> MemoryLimit {
        MemoryLimit { bytes: R::memory_limit_bytes(), read_at: R::now() }
    }

    pub fn tick<R: Runtime>(&mut self, engine: &mut Engine, now: Monotonic) {
        if now - self.read_at < READING_PERIOD {
            return;
        }
        let before = std::mem::replace(self, MemoryLimit::read::<R>());
        if self.bytes == before.bytes {
            return;
        }
        match self.bytes {
            Some(bytes) => info!("The limit on the memory of this process is now {bytes} bytes"),
            None => info!("The memory of this process is no longer limited"),
        }
        engine.identity.memory_limit_bytes = self.bytes;
        warn_of_small_memory(engine);
    }
}
