//! A program of 82515957 that builds structs from their fields, as docs/reference/rust.md recommends.

use seawall::stats::Stats;

#[test]
fn stats_are_built_from_some_of_their_fields() {
    let mut stats = Stats { keyspace_hits: 2, peak_memory_bytes: 7, ..Default::default() };
    stats.count_lookup(true);
    assert_eq!((stats.keyspace_hits, stats.keyspace_misses), (3, 0));
    stats.reset();
    assert_eq!((stats.keyspace_hits, stats.peak_memory_bytes), (0, 7));
}
