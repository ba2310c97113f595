//! Whether `maxmemory` fits the memory that the process may use.

use seawall_base::text::size::human;

use crate::Config;

/// With cold values, the process takes up to this percentage of `maxmemory`, and these bytes.
const FLEX_PERCENT: u64 = 115;
const FLEX_BYTES: u64 = 50_000_000;
/// A limit that was rounded from that rule gets no warning.
const ROUNDING_DIVISOR: u64 = 100;

impl Config {
    /// What to log if the system would kill the process before `maxmemory` holds it back. `usable_bytes` is the least of
    /// the machine's memory, the cgroup's limit and `ulimit -v`.
    #[doc(hidden)]
    pub fn memory_warning(&self, usable_bytes: u64) -> Option<String> {
        let (limit, usable) = (self.maxmemory_bytes, human(usable_bytes));
        let flex_limit = usable_bytes.saturating_sub(FLEX_BYTES) / FLEX_PERCENT * 100;
        match self.flex() {
            Some(_) if limit > usable_bytes => {
                Some("maxmemory is more than this process may use. With enable-flex it still means RAM.".into())
            }
            Some(_) => (limit > flex_limit + flex_limit / ROUNDING_DIVISOR).then(|| {
                format!(
                    "With enable-flex the process takes up to 1.15 times maxmemory plus 50 MB, and it may use only \
                     {usable}. Lower maxmemory to {flex_limit} bytes, or give it more memory."
                )
            }),
            None => (limit >= usable_bytes).then(|| {
                format!(
                    "maxmemory is {}, and this process may use only {usable}. It would be killed before it evicts a key \
                     or refuses a write. Lower maxmemory, or give it more memory.",
                    human(limit)
                )
            }),
        }
    }
}
