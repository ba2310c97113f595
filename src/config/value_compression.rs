//! The typed fields of the parameters of compressed values.

/// The parameters of compressed values. Fields have the names of redis.conf without `value-compression-`.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct ValueCompressionSettings {
    /// `value-compression`
    pub enabled: bool,
    /// A value that was used within this time stays plain, unless memory is short.
    pub idle_seconds: u32,
    /// For tests: each value is compressed as soon as it is written, and stays so.
    pub all: bool,
}
