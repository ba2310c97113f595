//! Up to which sizes values keep their small encodings. The configuration has them, and the data types need
//! them.

/// The parameters of the same names.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Thresholds {
    /// `list-max-listpack-size`
    pub list_max_listpack_size: i64,
    /// `list-compress-depth`
    pub list_compress_depth: u32,
    /// `set-max-intset-entries`
    pub set_max_intset_entries: u64,
    /// `set-max-listpack-entries`
    pub set_max_listpack_entries: u64,
    /// `set-max-listpack-value`
    pub set_max_listpack_value_bytes: u64,
    /// `zset-max-listpack-entries`
    pub zset_max_listpack_entries: u64,
    /// `zset-max-listpack-value`
    pub zset_max_listpack_value_bytes: u64,
    /// `hash-max-listpack-entries`
    pub hash_max_listpack_entries: u64,
    /// `hash-max-listpack-value`
    pub hash_max_listpack_value_bytes: u64,
}

/// A configuration, as far as encodings depend on it.
pub trait HasThresholds {
    /// Their present values.
    fn thresholds(&self) -> Thresholds;
}
