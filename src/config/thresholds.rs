//! The parameters that the data types get, which do not know the configuration.

use seawall_base::thresholds::{HasThresholds, Thresholds};

use crate::Config;

impl HasThresholds for Config {
    #[inline]
    fn thresholds(&self) -> Thresholds {
        Thresholds {
            list_max_listpack_size: self.list_max_listpack_size,
            list_compress_depth: self.list_compress_depth,
            set_max_intset_entries: self.set_max_intset_entries,
            set_max_listpack_entries: self.set_max_listpack_entries,
            set_max_listpack_value_bytes: self.set_max_listpack_value_bytes,
            zset_max_listpack_entries: self.zset_max_listpack_entries,
            zset_max_listpack_value_bytes: self.zset_max_listpack_value_bytes,
            hash_max_listpack_entries: self.hash_max_listpack_entries,
            hash_max_listpack_value_bytes: self.hash_max_listpack_value_bytes,
        }
    }
}
