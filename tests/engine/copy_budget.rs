//! Short requests that copy stored elements or fieldsets stay within the budget and `maxmemory`.

use seawall::commands;
use seawall::config::Config;

use crate::test_engine::{NOW, TestEngine};

/// Runs a script with a `maxmemory` of 64 MB. `ARGV[1]` is a megabyte of text.
fn run(script: &str) -> String {
    let mut config = Config::default();
    (config.maxmemory_bytes, config.request_max_memory_bytes) = (64 << 20, 64 << 20);
    let mut node = TestEngine::with(config, commands::table(), 1, NOW);
    let (mut flow, mut reply) = node.send(&["EVAL", script, "0", &"x".repeat(1 << 20)]);
    while flow == seawall::engine::Flow::Script {
        flow = node.engine.resume_script(&mut reply, NOW);
    }
    String::from_utf8_lossy(&reply).into_owned()
}

#[test]
fn lmovem_beyond_the_budget_moves_nothing() {
    let reply = run("for i = 1, 40 do redis.call('RPUSH', 'a', ARGV[1]) end \
        return redis.pcall('LMOVEM', 'a', 'b', 'LEFT', 'LEFT', 'COUNT', 40, 'BULK').err .. redis.call('LLEN', 'a')");
    assert!(reply.contains("'request-max-memory' allows40"), "{reply}");
}

#[test]
fn fieldsets_end_at_the_budget() {
    let reply =
        run("redis.call('SET', 'a', 1) for i = 1, 99 do redis.call('HIMPORT', 'PREPARE', i, ARGV[1]) end");
    assert!(reply.contains("request-max-memory"), "{reply}");
}

#[test]
fn hashes_with_long_names_end_at_maxmemory() {
    let reply = run("redis.call('HIMPORT', 'PREPARE', 's', ARGV[1]) \
        for i = 1, 99 do redis.call('HIMPORT', 'SET', i, 's', 1) end");
    assert!(reply.starts_with("-OOM"), "{reply}");
}
