//! Checks that refuse requests because of the node's state, when that state changes during a script or
//! transaction.

use seawall::config::{Config, MaxmemoryPolicy, SavePoint};
use seawall::engine::Flow;
use seawall::engine::session::User;
use seawall::runtime::{Address, Monotonic, Now, UnixTime};

use crate::test_engine::{NOW, TestEngine};

/// Writes `a`, runs for a while, then writes `b`.
const LONG_SCRIPT: &str = "redis.call('set', 'a', 1) for i = 1, 1e6 do end return redis.call('set', 'b', 1)";

fn new_engine() -> TestEngine {
    let mut config = Config::default();
    config.save.0 = vec![SavePoint { seconds: 3600, changes: 1 }];
    TestEngine::new(config)
}

/// Resumes the interrupted script until it has ended. Returns its reply.
fn finish_script(machine: &mut TestEngine) -> String {
    let mut out = Vec::new();
    while machine.engine.resume_script(&mut out, machine.now) == Flow::Script {}
    String::from_utf8_lossy(&out).into_owned()
}

/// Makes the background save in progress fail. From then on writes are refused.
fn fail_save(machine: &mut TestEngine) {
    machine.engine.end_save(false, NOW);
    assert!(machine.engine.persistence.has_failed());
}

#[test]
fn a_script_that_has_written_may_finish() {
    let mut node = new_engine();
    node.engine.begin_save_in_background(NOW).expect("nothing else is saved");
    assert_eq!(node.send(&["EVAL", LONG_SCRIPT, "0"]).0, Flow::Script);
    fail_save(&mut node);
    assert_eq!(finish_script(&mut node), "+OK\r\n");
    assert_eq!(node.reply(&["EXISTS", "a", "b"]), ":2\r\n");
    assert!(node.reply(&["SET", "c", "1"]).starts_with("-MISCONF"));
    assert!(node.reply(&["EVAL", "return redis.call('set', 'c', 1)", "0"]).starts_with("-MISCONF"));
}

#[test]
fn a_transaction_that_has_written_may_finish() {
    let mut node = new_engine();
    node.engine.begin_save_in_background(NOW).expect("nothing else is saved");
    node.reply(&["MULTI"]);
    node.reply(&["EVAL", LONG_SCRIPT, "0"]);
    node.reply(&["EVAL", "return redis.call('set', 'c', 1)", "0"]);
    node.reply(&["EVAL", "#!lua\nreturn redis.call('set', 'd', 1)", "0"]);
    assert_eq!(node.send(&["EXEC"]).0, Flow::Script);
    fail_save(&mut node);
    assert_eq!(finish_script(&mut node), "*3\r\n+OK\r\n+OK\r\n+OK\r\n");
}

#[test]
fn a_script_that_has_not_written_yet_is_refused() {
    let mut node = new_engine();
    node.engine.begin_save_in_background(NOW).expect("nothing else is saved");
    let script = "for i = 1, 1e6 do end return redis.call('set', 'a', 1)";
    assert_eq!(node.send(&["EVAL", script, "0"]).0, Flow::Script);
    fail_save(&mut node);
    assert!(finish_script(&mut node).starts_with("-MISCONF"));
}

#[test]
fn nothing_is_evicted_under_a_long_script() {
    let mut node = new_engine();
    node.engine.config.maxmemory_policy = MaxmemoryPolicy::AllkeysLru;
    node.engine.config.maxmemory_bytes = node.engine.used_memory() as u64 + 100_000;
    let script =
        "redis.call('set', 'a', string.rep('x', 1e6)) for i = 1, 1e6 do end return redis.call('exists', 'a')";
    assert_eq!(node.send(&["EVAL", script, "0"]).0, Flow::Script);
    // The script runs long enough for other clients to be served.
    node.now.mono = Monotonic(60_000_000_000);
    let address = Address::Unix("other".into());
    let other = node.engine.sessions.open(address.clone(), address, Some(User::Default), node.now);
    let first = std::mem::replace(&mut node.client, other);
    assert_eq!(node.reply(&["MULTI"]), "+OK\r\n");
    node.client = first;
    assert_eq!(finish_script(&mut node), ":1\r\n");
}

/// Advances the clock until the running script counts as slow, and continues as another client.
fn interrupt(node: &mut TestEngine) {
    node.now.mono = Monotonic(60_000_000_000);
    let address = Address::Unix("other".into());
    node.client = node.engine.sessions.open(address.clone(), address, Some(User::Default), node.now);
}

#[test]
fn a_client_without_a_password_does_not_learn_that_a_script_runs() {
    let mut node = new_engine();
    assert_eq!(node.send(&["EVAL", LONG_SCRIPT, "0"]).0, Flow::Script);
    interrupt(&mut node);
    assert!(node.reply(&["GET", "a"]).starts_with("-BUSY"));
    node.engine.config.requirepass.0 = b"secret".to_vec();
    node.engine.refresh_default_user();
    node.engine.sessions[node.client].user = None;
    assert!(node.reply(&["GET", "a"]).starts_with("-NOAUTH"));
}

#[test]
fn out_of_memory_comes_before_a_failed_save() {
    let mut node = new_engine();
    node.engine.begin_save_in_background(NOW).expect("nothing else is saved");
    fail_save(&mut node);
    assert!(node.reply(&["SET", "a", "1"]).starts_with("-MISCONF"));
    node.engine.config.maxmemory_bytes = 1;
    assert!(node.reply(&["SET", "a", "1"]).starts_with("-OOM"));
}

#[test]
fn a_script_may_write_while_keys_are_evicted() {
    let mut node = new_engine();
    let value = "x".repeat(1000);
    for i in 0..1000 {
        node.reply(&["SET", &i.to_string(), &value]);
    }
    node.engine.config.maxmemory_policy = MaxmemoryPolicy::AllkeysRandom;
    node.engine.config.maxmemory_bytes = node.engine.used_memory() as u64 / 2;
    node.engine.memory_policy_changed();
    let script = ["EVAL", "return redis.call('set', 'a', 1)", "0"];
    assert_eq!(node.reply(&script), "+OK\r\n");
    assert!(node.engine.used_memory() as u64 > node.engine.config.maxmemory_bytes, "eviction is not over");
    node.engine.config.maxmemory_policy = MaxmemoryPolicy::Noeviction;
    assert!(node.reply(&script).starts_with("-OOM"));
}

#[test]
fn what_a_script_leaves_in_lua_takes_no_room_from_keys() {
    let mut node = new_engine();
    node.reply(&["EVAL", "return 1", "0"]);
    let before = node.engine.used_memory();
    assert_eq!(node.reply(&["EVAL", "return #string.rep('x', 3e7)", "0"]), ":30000000\r\n");
    assert!(node.engine.used_memory() < before + 10_000_000, "Lua holds less than the string took");
}

#[test]
fn a_transaction_does_not_see_half_a_data_set() {
    let mut node = new_engine();
    node.reply(&["MULTI"]);
    assert_eq!(node.reply(&["DBSIZE"]), "+QUEUED\r\n");
    node.engine.begin_load(1, NOW);
    let reply = node.reply(&["EXEC"]);
    assert_eq!(
        reply,
        "-EXECABORT Transaction discarded because of: LOADING Redis is loading the dataset in memory\r\n"
    );
    node.reply(&["MULTI"]);
    node.reply(&["PUBLISH", "channel", "message"]);
    assert_eq!(
        node.reply(&["EXEC"]),
        "*1\r\n:0\r\n",
        "what may run while loading may do so in a transaction"
    );
}

#[test]
fn what_goes_on_while_writes_are_held_back_finds_no_expired_keys() {
    let mut node = new_engine();
    node.reply(&["SET", "k", "5", "PX", "1"]);
    node.reply(&["HSET", "h", "f", "5"]);
    node.reply(&["HPEXPIRE", "h", "1", "FIELDS", "1", "f"]);
    node.now = Now { mono: Monotonic(1_000_000_000), wall: UnixTime(NOW.wall.0 + 1_000_000) };
    node.reply(&["MULTI"]);
    node.reply(&["CLIENT", "PAUSE", "100000", "WRITE"]);
    node.reply(&["INCR", "k"]);
    node.reply(&["HINCRBY", "h", "f", "1"]);
    assert_eq!(node.reply(&["EXEC"]), "*3\r\n+OK\r\n:1\r\n:1\r\n");
    assert_eq!(node.reply(&["TTL", "k"]), ":-1\r\n", "it is a new key");
}

#[test]
fn a_save_that_was_given_up_has_not_succeeded_and_refuses_no_writes() {
    let mut node = new_engine();
    node.engine.begin_save_in_background(NOW).expect("nothing else is saved");
    node.engine.abort_save();
    node.engine.end_save(false, NOW);
    let info = node.reply(&["INFO", "persistence"]);
    assert!(info.contains("rdb_bgsave_in_progress:0\r\n") && info.contains("rdb_last_bgsave_status:err\r\n"));
    assert_eq!(node.reply(&["SET", "a", "1"]), "+OK\r\n");
}
