//! What INFO says about cold values. With them, `used_memory` is not the size of the data, nor `maxmemory` their limit.

use crate::replies::Fields;

/// Values may fill this part of the file. Compaction needs the rest.
const LIVE_PERCENT: u64 = 80;

/// All is zero for a server without `enable-flex`.
#[derive(Clone, Copy)]
pub struct Flex {
    /// Whether memory comes free by moving values to the file.
    pub takes_values: bool,
    pub live_bytes: u64,
    pub live_bytes_max: u64,
    /// The memory of keys, indexes and values that stay hot.
    pub unspillable_bytes: u64,
}

impl Flex {
    pub fn of(info: &Fields) -> Flex {
        let number = |name| info.number::<u64>(name).unwrap_or(0);
        Flex {
            takes_values: info.is("flex_status", "ok"),
            live_bytes: number("flex_live_bytes"),
            live_bytes_max: number("flex_max_storage_bytes") / 100 * LIVE_PERCENT,
            unspillable_bytes: number("flex_unspillable_bytes"),
        }
    }

    pub fn room_bytes(self) -> u64 {
        if self.takes_values { self.live_bytes_max.saturating_sub(self.live_bytes) } else { 0 }
    }
}
