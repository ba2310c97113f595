//! Tests of our server that also hold for Redis. They run it too if `SEAWALL_TEST_REDIS` is set, as in `ci/test servers`.

use crate::process::OURS;

/// Whether Redis 7.0 and its tools take part. They must be installed then.
pub fn includes_redis() -> bool {
    std::env::var_os("SEAWALL_TEST_REDIS").is_some()
}

/// The servers that such a test runs.
pub fn programs() -> impl Iterator<Item = &'static str> {
    includes_redis().then_some("redis-server").into_iter().chain([OURS])
}
