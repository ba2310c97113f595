//! When active defragmentation runs, and with how much of the time. The tests give the allocator's figures.

use std::time::Duration;

use seawall::config::Config;

use crate::test_engine::TestEngine;

fn enabled() -> TestEngine {
    let mut config = Config::default();
    config.defrag.enabled = true;
    TestEngine::new(config)
}

/// Runs a pass if one is due, and returns its percentage of the time.
fn pass(TestEngine { engine, now, .. }: &mut TestEngine, allocated_mb: u64, holes_mb: u64) -> u32 {
    engine.process_memory.allocated = allocated_mb << 20;
    engine.process_memory.active = (allocated_mb + holes_mb) << 20;
    let (has_begun, percent) = (engine.begin_defrag(now.mono), engine.defrag_cpu_percent());
    while has_begun && engine.defrag_step(now.mono) {}
    percent
}

#[test]
fn a_pass_needs_the_parameter_and_both_thresholds() {
    assert_eq!(pass(&mut TestEngine::new(Config::default()), 1000, 1000), 0);
    assert_eq!(pass(&mut enabled(), 100, 99), 0);
    assert_eq!(pass(&mut enabled(), 10_000, 999), 0);
}

#[test]
fn its_time_rises_with_the_fragmentation() {
    assert_eq!([100, 550, 1000, 9000].map(|holes_mb| pass(&mut enabled(), 1000, holes_mb)), [1, 13, 25, 25]);
}

#[test]
fn a_pass_that_has_not_helped_is_repeated_after_a_change_or_a_minute() {
    let mut test = enabled();
    assert_eq!([2000, 1990, 3000, 3000].map(|holes_mb| pass(&mut test, 1000, holes_mb)), [25, 0, 25, 0]);
    test.now.mono = test.now.mono + Duration::from_secs(60);
    assert_eq!(pass(&mut test, 1000, 3000), 25);
}
