//! The latency events of eviction, measured with a simulated stopwatch.

use std::cell::Cell;

use seawall::config::Config;
use seawall::runtime::Monotonic;

use crate::test_engine::TestEngine;

const STEP_MS: u64 = 10;

/// A stopwatch that advances by a fixed step with each reading.
fn stopwatch() -> Monotonic {
    thread_local!(static READINGS: Cell<u64> = const { Cell::new(0) });
    READINGS.with(|readings| readings.set(readings.get() + 1));
    Monotonic(READINGS.with(Cell::get) * STEP_MS * 1_000_000)
}

fn engine(maxmemory_bytes: u64, threshold_ms: u64) -> TestEngine {
    let mut config = Config::default();
    config.maxmemory_bytes = maxmemory_bytes;
    config.latency_monitor_threshold_ms = threshold_ms;
    let mut test = TestEngine::new(config);
    test.engine.stopwatch = stopwatch;
    test.run("CONFIG SET maxmemory-policy allkeys-random");
    test
}

/// The number of evicted keys and the latency events, after more was written than `maxmemory` allows.
fn events(threshold_ms: u64) -> (u64, Vec<(&'static str, u64)>) {
    let mut test = engine(1 << 20, threshold_ms);
    let value = "x".repeat(10_000);
    (0..200).for_each(|i| assert_eq!(test.ask(&format!("SET {i} {value}")), "+OK\r\n"));
    let engine = test.engine;
    (engine.stats.evicted_keys, engine.latency.events().map(|(name, series)| (name, series.max_ms)).collect())
}

#[test]
fn slow_eviction_is_noted() {
    let (evicted, events) = events(STEP_MS);
    assert!(evicted > 0, "nothing had to go");
    // A cycle that evicts one key reads the stopwatch twice between its own two readings.
    let cycle = events.iter().find(|(name, _)| *name == "eviction-cycle").map(|(_, max_ms)| *max_ms);
    assert!(cycle.is_some_and(|max_ms| max_ms >= 3 * STEP_MS), "{events:?}");
    assert!(events.contains(&("eviction-del", STEP_MS)), "{events:?}");
}

#[test]
fn quick_eviction_is_not() {
    let (evicted, events) = events(1_000_000);
    assert!(evicted > 0 && events.is_empty(), "{events:?}");
}

#[test]
fn nobody_measures_who_does_not_want_to_know() {
    let (evicted, events) = events(0);
    assert!(evicted > 0 && events.is_empty(), "{events:?}");
}
