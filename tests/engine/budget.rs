//! The budget of requests: what a long read counts for, and the limits that protect the process.

use std::cell::Cell;

use proptest::prelude::*;
use seawall::config::Config;
use seawall::engine::command::{Command, Flag};
use seawall::engine::persistence::Purpose;
use seawall::engine::session::Traffic;
use seawall::engine::table::CommandTable;
use seawall::engine::{Call, Failure, Flow, LongRead};
use seawall::protocol::reply::{Mark, Reply, Version};
use seawall::runtime::Monotonic;

use crate::test_engine::{NOW, TestEngine};

const RANGE: &str = "TS.RANGE t - + AGGREGATION sum 1 EMPTY";

/// Each reading is a millisecond after the last.
fn stopwatch() -> Monotonic {
    thread_local!(static NANOS: Cell<u64> = const { Cell::new(0) });
    Monotonic(NANOS.replace(NANOS.get() + 1_000_000))
}

fn with_series() -> TestEngine {
    let mut server = TestEngine::new(Config::default());
    server.run("TS.ADD t 0 1");
    server.run("TS.ADD t 400000 1");
    server
}

/// A server whose process may use 256 MB.
fn confined() -> TestEngine {
    let mut server = TestEngine::new(Config::default());
    server.engine.identity.memory_limit_bytes = Some(256 << 20);
    server.run("CONFIG SET maxmemory 32mb");
    server
}

fn finish(server: &mut TestEngine) -> (Vec<u8>, usize) {
    let mut reply = Vec::new();
    let steps = (1..).find(|_| server.engine.step_long_read(server.client, &mut reply));
    (reply, steps.unwrap())
}

#[test]
fn the_slices_and_the_reply_of_a_long_read_count_in_all_statistics() {
    let mut server = with_series();
    server.engine.stopwatch = stopwatch;
    server.run("CONFIG SET latency-monitor-threshold 10");
    server.run("HOTKEYS START METRICS 2 CPU NET");
    server.run(RANGE);
    let (reply, steps) = finish(&mut server);
    let micros = steps * 1000 + 1;
    assert!(server.run("INFO commandstats").contains(&format!("ts.range:calls=1,usec={micros},")));
    assert!(server.run("SLOWLOG GET").contains(&format!(":{micros}\r\n*8\r\n$8\r\nTS.RANGE")));
    assert!(server.run("LATENCY LATEST").contains(&format!(":{steps}\r\n")));
    assert!(server.run("COMMANDLOG GET 1 large-reply").contains(&format!(":{}\r\n", reply.len())));
    assert!(server.run("HOTKEYS GET").contains(&format!("t\r\n:{micros}\r\n")));
}

#[test]
fn an_unfinished_reply_counts_for_its_client_but_evicts_no_key() {
    let mut server = with_series();
    server.run("CONFIG SET maxmemory 2mb maxmemory-policy allkeys-lru");
    server.run(RANGE);
    let (reader, other) = (server.client, server.connect());
    while server.engine.sessions[reader].unsent_bytes().1 < 4 << 20 {
        assert!(!server.engine.step_long_read(reader, &mut Vec::new()));
    }
    server.client = other;
    assert!(server.engine.used_memory() > 4 << 20);
    assert_eq!(server.run("DBSIZE"), ":1\r\n");
    server.run("CONFIG SET maxmemory-clients 3mb");
    server.client = reader;
    finish(&mut server);
    assert_eq!(server.engine.stats.evicted_clients, 1);
    assert!(server.engine.used_memory() < 1 << 20);
}

#[test]
fn no_request_lets_the_data_outgrow_the_process() {
    let mut server = confined();
    for line in ["SETRANGE k 500000000 x", "SETBIT k 4000000000 1", "BITFIELD k SET u8 4000000000 1"] {
        assert!(server.ask(line).starts_with("-OOM"), "{line}");
    }
    server.run("SETRANGE k 20000000 x");
    server.run("MULTI");
    (0..50).for_each(|i| drop(server.run(&format!("BITOP NOT {i} k"))));
    server.run("DEL k");
    assert!(server.run("EXEC").contains("-OOM"));
    assert_eq!(server.run("EXISTS k"), ":1\r\n", "the source of a copy that has failed stays");
    assert!((64 << 20..128 << 20).contains(&server.engine.used_memory()));
}

#[test]
fn a_write_whose_reply_does_not_fit_closes_its_connection() {
    let mut server = confined();
    server.reply(&["HSET", "h", "f", &"x".repeat(1 << 20)]);
    server.ask(&format!("HGETEX h EX 100 FIELDS 200{}", " f".repeat(200)));
    assert!(server.engine.sessions[server.client].closing.is_some());
}

#[test]
fn many_small_replies_of_a_transaction_stay_within_the_budget() {
    for line in ["LINDEX l 0", "LMOVE l l LEFT LEFT"] {
        let mut server = confined();
        server.reply(&["RPUSH", "l", &"x".repeat(10_000)]);
        server.run("MULTI");
        (0..30_000).for_each(|_| drop(server.run(line)));
        let capacity = server.send(&["EXEC"]).1.capacity();
        assert!(capacity < 110 << 20, "{line}: {capacity}");
    }
}

#[test]
fn a_transaction_removes_nothing_that_its_read_could_not_return() {
    let over = "The request needs more memory than 'request-max-memory' allows\r\n";
    let skipped = "-ERR This command has not run, because an earlier one of its transaction has exceeded the budget\r\n";
    for (queued, reply) in [
        (&["LRANGE q 0 -1", "DEL q"][..], format!("-EXECABORT Transaction discarded because of: {over}")),
        (
            &["INCR n", "LRANGE q 0 -1", "LTRIM q 1 0", "LLEN q"],
            format!("*4\r\n:1\r\n-ERR {over}{skipped}:70\r\n"),
        ),
        (&["LRANGE q 0 -1", "LLEN q"], format!("*2\r\n-ERR {over}:70\r\n")),
    ] {
        let mut server = confined();
        server.run("CONFIG SET maxmemory 0");
        (0..70).for_each(|_| drop(server.reply(&["RPUSH", "q", &"x".repeat(1 << 20)])));
        server.run("MULTI");
        queued.iter().for_each(|line| drop(server.run(line)));
        assert_eq!(server.ask("EXEC"), reply);
        assert_eq!(server.run("LLEN q"), ":70\r\n");
    }
}

#[test]
fn a_script_removes_nothing_that_its_read_could_not_return() {
    let mut server = confined();
    server.run("CONFIG SET maxmemory 0");
    (0..70).for_each(|_| drop(server.reply(&["RPUSH", "q", &"x".repeat(1 << 20)])));
    let script = "local all = redis.pcall('LRANGE', 'q', 0, -1) redis.call('DEL', 'q') return all";
    let reply = server.reply(&["EVAL", script, "0"]);
    assert!(reply.contains("an earlier one of its script has exceeded the budget"), "{reply}");
    assert_eq!(server.run("LLEN q"), ":70\r\n");
}

#[test]
fn a_script_returns_all_that_it_has_removed() {
    let popping = "local all = {} for i = 1, 70 do all[i] = redis.call('LPOP', 'q') end return all";
    let reading = "local all = redis.call('LRANGE', 'q', 0, -1) redis.call('DEL', 'q') return all";
    // Lua keeps equal strings once, so that only the result is large.
    for (script, elements, kinds) in [(popping, 70, 70), (popping, 70, 1), (reading, 36, 36)] {
        let mut server = confined();
        server.run("CONFIG SET maxmemory 0");
        (0..elements).for_each(|n| {
            drop(server.reply(&["RPUSH", "q", &format!("{}{}", n % kinds, "x".repeat(1 << 20))]))
        });
        let reply = server.reply(&["EVAL", script, "0"]);
        assert!(reply.len() > elements << 20, "{script}: {reply}");
        assert_eq!(server.run("LLEN q"), ":0\r\n");
    }
}

#[test]
fn a_client_that_does_not_read_waits_before_others_have_to() {
    let mut server = confined();
    server
        .engine
        .sessions
        .set_traffic(server.client, Traffic { output_bytes: 40 << 20, ..Traffic::default() });
    assert!(matches!(server.send(&["GET", "k"]).0, Flow::Paused(_)));
    server.client = server.connect();
    assert_eq!(server.run("EVAL return(1) 0"), ":1\r\n");
}

#[test]
fn one_request_cannot_fill_the_outboxes_of_many_clients() {
    for (waits, wakes) in [("SUBSCRIBE c", "PUBLISH c"), ("XREAD BLOCK 0 STREAMS s $", "XADD s * f")] {
        let mut server = confined();
        for _ in 0..100 {
            server.ask(waits);
            server.client = server.connect();
        }
        server.run(&format!("{wakes} {}", "x".repeat(4 << 20)));
        let bytes: usize = server.engine.sessions.iter().map(|(_, session)| session.outbox.len()).sum();
        assert!((32 << 20..100 << 20).contains(&bytes), "{wakes}: {bytes}");
    }
}

/// Writes arrays of unknown length, as its plan says: `(` opens one, `)` closes it, and a digit adds a string.
#[derive(Debug)]
struct Nesting(std::vec::IntoIter<u8>, Vec<Mark>);

impl LongRead for Nesting {
    fn step(&mut self, reply: &mut Reply<'_>) -> bool {
        match self.0.next().unwrap_or(b')') {
            b'(' => self.1.push(reply.deferred_array()),
            b')' => self.1.pop().into_iter().for_each(|mark| reply.close(mark, self.0.len() + self.1.len())),
            digit => reply.bulk(&vec![digit; 10_usize.pow((digit - b'0').into())]),
        }
        self.0.len() + self.1.len() == 0
    }
}

fn nest(call: &mut Call<'_>) -> Result<(), Failure> {
    call.read_in_slices(Nesting(Vec::from(call.arg(1)).into_iter(), Vec::new()));
    Ok(())
}

const NEST: Command =
    Command { name: "nest", arity: 2, flags: &[Flag::ReadOnly], handler: nest, ..Command::DEFAULT };

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn a_reply_in_slices_equals_one_that_is_written_at_once(plan in "[()056]{2,40}") {
        let (mut whole, mut read) = (Vec::new(), Nesting(plan.clone().into_bytes().into_iter(), Vec::new()));
        while !read.step(&mut Reply::new(&mut whole, Version::Resp2)) {}
        let mut server = TestEngine::with(Config::default(), CommandTable::new(&[&[NEST]]), 1, NOW);
        server.send(&["NEST", &plan]);
        prop_assert!(finish(&mut server).0 == whole);
    }
}

/// A server with 8 MB of memory makes a snapshot for replicas of this many keys of 10 KB, and sends none of it.
fn resyncing(keys: usize) -> TestEngine {
    let mut server = TestEngine::new(Config::default());
    server.engine.identity.memory_limit_bytes = Some(8 << 20);
    overwrite(&mut server, keys);
    assert!(server.engine.begin_save(Purpose::Sync, NOW).is_ok());
    server
}

fn overwrite(server: &mut TestEngine, keys: usize) {
    for key in 0..keys {
        server.run(&format!("SET {key} {}", "x".repeat(10_000)));
    }
    server.engine.tend_replicas(NOW.mono);
}

#[test]
fn a_full_resync_is_given_up_only_if_its_snapshot_would_use_up_the_memory() {
    let is_given_up = |keys, change: fn(&mut TestEngine, usize)| {
        let mut server = resyncing(keys);
        change(&mut server, keys);
        server.engine.tend_replicas(NOW.mono);
        server.engine.persistence.is_aborted()
    };
    assert!(!is_given_up(300, overwrite));
    assert!(is_given_up(400, overwrite));
    assert!(!is_given_up(750, |server, _| overwrite(server, 5)), "the data are large, but not the snapshot");
    assert!(!is_given_up(600, |server, _| drop(server.run("FLUSHDB"))), "the process has not grown");
}
