//! The engine's accounting of memory: deleted and replaced values give their memory back, whatever clients
//! do. The engine runs without a node, so there is no periodic work. Only bytes and counts are checked, not
//! time.

use seawall::config::Config;

use crate::test_engine::TestEngine;

/// More than one step ever frees, whatever the values are.
const STEP_BYTES_MAX: usize = 200 << 10;

fn new_engine(maxmemory_bytes: u64) -> TestEngine {
    let mut config = Config::default();
    config.maxmemory_bytes = maxmemory_bytes;
    TestEngine::new(config)
}

/// Executes a command as a connection does: freeing that the command must do itself is done before the
/// next command.
fn run_and_free(machine: &mut TestEngine, words: &str) -> String {
    let reply = machine.run(words);
    let mut owed = machine.engine.take_owed_garbage();
    while owed > 0 {
        let before = machine.engine.garbage_bytes();
        owed = machine.engine.free_owed_garbage(owed);
        assert!(before - machine.engine.garbage_bytes() < STEP_BYTES_MAX, "one step frees too much");
    }
    reply
}

/// Creates a collection with this many elements.
fn fill(machine: &mut TestEngine, verb: &str, key: &str, count: usize) {
    for start in (0..count).step_by(1000) {
        let element = |i: usize| match verb {
            "ZADD" | "HSET" => format!(" {i} member:{i}"),
            _ => format!(" member:{i}"),
        };
        let elements: String = (start..count.min(start + 1000)).map(element).collect();
        run_and_free(machine, &format!("{verb} {key}{elements}"));
    }
}

/// Commands that remove the collection in `a`, at once or later.
const WAYS: [&[&str]; 11] = [
    &["DEL a"],
    &["UNLINK a"],
    &["SET a text"],
    &["MSET a text"],
    &["SET c text", "RENAME c a"],
    &["SET c text", "COPY c a REPLACE"],
    &["MOVE a 1", "SELECT 1", "DEL a", "SELECT 0"],
    &["PEXPIRE a 1"],
    &["FLUSHDB ASYNC", "SELECT 1", "COPY model model DB 0", "SELECT 0"],
    &["MULTI", "DEL a", "EXEC"],
    &["EVAL redis.call('del','a') 0"],
];

#[test]
fn what_is_made_and_deleted_does_not_pile_up() {
    for (verb, count) in [("SADD", 200), ("ZADD", 3000), ("HSET", 3000), ("RPUSH", 20_000)] {
        for way in WAYS {
            let mut world = new_engine(0);
            fill(&mut world, verb, "model", count);
            run_and_free(&mut world, "COPY model model DB 1");
            let mut most = 0;
            for round in 0..12 {
                run_and_free(&mut world, "COPY model a");
                if round == 1 {
                    most = world.engine.used_memory() + STEP_BYTES_MAX;
                }
                assert!(
                    round < 2 || world.engine.used_memory() < most,
                    "{way:?} of {verb} {count}, round {round}"
                );
                way.iter().for_each(|command| _ = run_and_free(&mut world, command));
                world.now.wall.0 += 10_000;
            }
        }
    }
}

#[test]
fn a_value_that_has_shrunk_gives_back_what_it_has_taken() {
    for (verb, shrink) in
        [("ZADD", "ZREMRANGEBYRANK a 0 16000"), ("SADD", "SPOP a 16000"), ("RPUSH", "LPOP a 16000")]
    {
        let mut world = new_engine(0);
        fill(&mut world, verb, "a", 32_000);
        [shrink, "DEL a"].iter().for_each(|command| _ = run_and_free(&mut world, command));
        while world.engine.free_garbage() {}
        assert_eq!(world.engine.garbage_bytes(), 0, "{verb}");
    }
}

#[test]
fn a_script_cannot_outrun_it_either() {
    let mut world = new_engine(0);
    fill(&mut world, "SADD", "model", 20_000);
    let before = world.engine.used_memory();
    run_and_free(&mut world, "EVAL for\ti=1,40\tdo\tredis.call('sunionstore','a','model')end 0");
    assert!(world.engine.used_memory() < 4 * before, "{} bytes, {before} before", world.engine.used_memory());
}

#[test]
fn a_large_value_is_freed_in_steps() {
    let mut world = new_engine(0);
    fill(&mut world, "SADD", "a", 100_000);
    let full = world.engine.used_memory();
    run_and_free(&mut world, "DEL a");
    let left = world.engine.garbage_bytes();
    assert!(world.engine.used_memory() > full - STEP_BYTES_MAX, "what waits counts as used");
    assert_eq!(world.engine.garbage_len(), 1);
    // A command that adds nothing need not free anything.
    run_and_free(&mut world, "PING");
    assert_eq!(world.engine.garbage_bytes(), left);
    let steps = 1 + (0..).take_while(|_| world.engine.free_garbage()).count();
    assert!(steps > left / STEP_BYTES_MAX && steps < left / 10_000, "{steps} steps for {left} bytes");
    assert_eq!((world.engine.garbage_bytes(), world.engine.garbage_len()), (0, 0));
}

#[test]
fn no_key_has_to_go_for_what_waits_to_be_freed() {
    for policy in ["noeviction", "allkeys-lru"] {
        let mut world = new_engine(0);
        fill(&mut world, "SADD", "a", 100_000);
        run_and_free(&mut world, &format!("CONFIG SET maxmemory-policy {policy}"));
        let limit = world.engine.used_memory() + 10_000;
        run_and_free(&mut world, &format!("CONFIG SET maxmemory {limit}"));
        run_and_free(&mut world, "DEL a");
        let (limit, value) = (world.engine.used_memory() + STEP_BYTES_MAX, "x".repeat(1000));
        for i in 0..2000 {
            run_and_free(&mut world, &format!("SET {i} {value}"));
            assert!(world.engine.used_memory() < limit, "{policy}, key {i}");
        }
        assert_eq!(run_and_free(&mut world, "DBSIZE"), ":2000\r\n");
    }
}

#[test]
fn what_the_node_remembers_counts() {
    let mut world = new_engine(0);
    let mut before = world.engine.used_memory();
    let mut grown = |world: &TestEngine, what: &str| {
        assert!(
            world.engine.used_memory() > before + 10_000,
            "{what}: {} bytes, {before} before",
            world.engine.used_memory()
        );
        before = world.engine.used_memory();
    };
    run_and_free(&mut world, "CONFIG SET slowlog-log-slower-than 0");
    (0..100).for_each(|_| _ = run_and_free(&mut world, &format!("ECHO {}", "x".repeat(100))));
    grown(&world, "slow log");
    run_and_free(&mut world, "HELLO 3");
    run_and_free(&mut world, "CLIENT TRACKING ON");
    (0..1000).for_each(|i| _ = run_and_free(&mut world, &format!("GET {i}")));
    grown(&world, "tracked keys");
    let tracked = world.engine.used_memory();
    run_and_free(&mut world, "CLIENT TRACKING OFF");
    run_and_free(&mut world, "SLOWLOG RESET");
    assert!(world.engine.used_memory() < tracked - 20_000);
}
