//! Estimates whether the keys fit below a server's `maxmemory`. Beyond it, the server would evict keys of its own.

use std::io;

use seawall_base::protocol::client::encode;
use seawall_base::text::size::human;
use seawall_data::dump::{self, Dialect};

use super::data::Entry;
use crate::connection::Connection;
use crate::flex::Flex;
use crate::replies::Fields;

/// The least that a server needs for a key beside its name and its DUMP payload.
const OVERHEAD_BYTES: usize = 8;
const KEYS_PER_BATCH: usize = 256;

/// `None` without a limit.
pub fn free_bytes(info: &Fields) -> Option<u64> {
    let number = |name| info.number::<u64>(name).unwrap_or(0);
    let used = number("used_memory").saturating_sub(number("mem_not_counted_for_evict"));
    let limit = Some(number("maxmemory")).filter(|it| *it > 0)?;
    Some(limit.saturating_add(Flex::of(info).room_bytes()).saturating_sub(used))
}

/// The room that an [`Estimate`] can be compared with. `None` without a limit, and for a server that compresses values:
/// only that server can tell how much the new keys and its own will shrink.
pub fn room_for_plain_values(info: &Fields) -> Option<u64> {
    free_bytes(info).filter(|_| !info.is("compression_enabled", "1"))
}

/// `None` if the server never evicts.
pub fn bytes_until_eviction(info: &Fields) -> Option<u64> {
    free_bytes(info).filter(|_| !info.is("maxmemory_policy", "noeviction"))
}

/// The size of the keys that a server lacks. One that it has already is taken to need no more room.
#[derive(Default)]
pub struct Estimate {
    bytes: u64,
    requests: Vec<u8>,
    /// The size of each key that `requests` ask for.
    sizes: Vec<usize>,
}

impl Estimate {
    pub fn add(
        &mut self,
        entry: &Entry<'_>,
        version: Dialect,
        connection: &mut Connection,
    ) -> io::Result<()> {
        encode(&mut self.requests, &[b"EXISTS", entry.key]);
        self.sizes.push(OVERHEAD_BYTES + entry.key.len() + dump::payload(entry.value, version, false).len());
        if self.sizes.len() < KEYS_PER_BATCH { Ok(()) } else { self.flush(connection) }
    }

    pub fn flush(&mut self, connection: &mut Connection) -> io::Result<()> {
        connection.send(&std::mem::take(&mut self.requests))?;
        for size in self.sizes.drain(..) {
            self.bytes += if connection.receive()?.as_integer() == Some(1) { 0 } else { size as u64 };
        }
        Ok(())
    }

    pub fn check(&self, info: &Fields) -> Result<(), String> {
        let Some(free) = room_for_plain_values(info).filter(|free| *free < self.bytes) else { return Ok(()) };
        let (needed, free) = (human(self.bytes), human(free));
        Err(format!(
            "the keys need about {needed} or more, and it has room for {free} until keys are evicted or refused. \
             Raise its maxmemory."
        ))
    }
}
