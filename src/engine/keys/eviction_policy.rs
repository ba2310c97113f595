//! What `maxmemory-policy` means for the keyspace.

use seawall_config::{Config, MaxmemoryPolicy};
use seawall_data::keyspace::{Access, Policy};

/// How access clocks are to be read under the configured policy.
pub(crate) fn access(config: &Config) -> Access {
    let (log_factor, decay_minutes) = (config.lfu_log_factor, config.lfu_decay_minutes);
    if policy(config.maxmemory_policy).is_lfu() {
        Access::Lfu { log_factor, decay_minutes }
    } else {
        Access::Lru
    }
}

/// Converts the configured policy to that of the keyspace. LRM is LRU with clocks that reads do not set.
pub(crate) fn policy(configured: MaxmemoryPolicy) -> Policy {
    match configured {
        MaxmemoryPolicy::Noeviction => Policy::NoEviction,
        MaxmemoryPolicy::AllkeysLru | MaxmemoryPolicy::AllkeysLrm => Policy::AllKeysLru,
        MaxmemoryPolicy::VolatileLru | MaxmemoryPolicy::VolatileLrm => Policy::VolatileLru,
        MaxmemoryPolicy::AllkeysLfu => Policy::AllKeysLfu,
        MaxmemoryPolicy::VolatileLfu => Policy::VolatileLfu,
        MaxmemoryPolicy::AllkeysRandom => Policy::AllKeysRandom,
        MaxmemoryPolicy::VolatileRandom => Policy::VolatileRandom,
        MaxmemoryPolicy::VolatileTtl => Policy::VolatileTtl,
    }
}
