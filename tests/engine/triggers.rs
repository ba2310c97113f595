//! Triggers that take long, the records of failed runs, and libraries that an earlier release has stored.

use std::cell::Cell;
use std::time::Duration;

use seawall::commands::scripting::payload;
use seawall::config::Config;
use seawall::engine::effects::{Audience, Reader};
use seawall::engine::{Existing, Flow};
use seawall::runtime::Monotonic;

use crate::test_engine::TestEngine;

/// Each run has 400,000 instructions, which are several slices.
const SLOW: &str = "for i = 1, 400000 do end redis.call('RPUSH', 'seen', key)";

fn library(event: &str, body: &str) -> String {
    format!(
        "#!lua name=lib\nredis.register_trigger{{name='t', event='{event}', callback=function(key) {body} end}}"
    )
}

fn with_trigger(event: &str, body: &str) -> TestEngine {
    let mut test = TestEngine::new(Config::default());
    assert_eq!(test.reply(&["FUNCTION", "LOAD", &library(event, body)]), "$3\r\nlib\r\n");
    test
}

/// Sends a request whose triggers get suspended, and goes on as another client when that gets BUSY.
fn suspend(test: &mut TestEngine, words: &[&str]) {
    assert_eq!(test.send(words), (Flow::Script, Vec::new()));
    test.client = test.connect();
    assert!(matches!(test.send(&["PING"]).0, Flow::Paused(_)));
    test.now.mono = test.now.mono + Duration::from_secs(6);
}

/// Returns the reply and the flow of the suspended request. Until then there are no effects to take.
fn finish(test: &mut TestEngine) -> (String, Flow) {
    let mut out = Vec::new();
    loop {
        assert!(out.is_empty() && test.engine.effects.is_empty());
        match test.engine.resume_script(&mut out, test.now) {
            Flow::Script => assert!(test.ask("PING").starts_with("-BUSY ")),
            flow => return (String::from_utf8(out).unwrap(), flow),
        }
    }
}

#[test]
fn long_triggers_give_busy_and_stay_in_the_batch_of_their_write() {
    let long_script = "for i = 1, 400000 do end redis.call('MSET', 'k1', 1, 'k2', 2) return 7";
    let cases: [(&[&[&str]], &str); 5] = [
        (&[&["MSET", "k1", "1", "k2", "2"]], "+OK\r\n"),
        (&[&["MULTI"], &["INCR", "k1"], &["INCR", "k2"], &["EXEC"]], "*2\r\n:1\r\n:1\r\n"),
        (&[&["EVAL", long_script, "0"]], ":7\r\n"),
        (&[&["MULTI"], &["EVAL", long_script, "0"], &["ECHO", "a"], &["EXEC"]], "*2\r\n:7\r\n$1\r\na\r\n"),
        (&[&["CLIENT", "REPLY", "SKIP"], &["MSET", "k1", "1", "k2", "2"]], ""),
    ];
    for (requests, reply) in cases {
        let (mut test, (last, earlier)) =
            (with_trigger("__keyspace@0__:k*", SLOW), requests.split_last().unwrap());
        test.engine.effects.set_readers(Audience::LOG);
        earlier.iter().for_each(|words| _ = test.send(words));
        suspend(&mut test, last);
        assert_eq!(finish(&mut test), (reply.into(), Flow::Continue));
        let effects =
            String::from_utf8(test.engine.effects.take().for_reader(Reader::Log).into_owned()).unwrap();
        assert!(
            effects.starts_with("*1\r\n$5\r\nMULTI") && effects.ends_with("k2\r\n*1\r\n$4\r\nEXEC\r\n"),
            "{effects}"
        );
        assert_eq!(test.run("LRANGE seen 0 -1"), "*2\r\n$2\r\nk1\r\n$2\r\nk2\r\n");
    }
}

#[test]
fn many_short_runs_are_suspended_too_and_keep_the_job_of_their_transaction() {
    let mut test = with_trigger("__keyspace@0__:k*", "redis.call('INCR', 'runs')");
    test.run("MULTI");
    (0..3000).for_each(|_| _ = test.run("SET k v"));
    test.run("MEMORY PURGE");
    suspend(&mut test, &["EXEC"]);
    assert!(matches!(finish(&mut test), (reply, Flow::Job(_)) if reply.starts_with("*3001\r\n+OK")));
    assert_eq!(test.run("GET runs"), "$4\r\n3000\r\n");
}

/// Sentinels send FUNCTION KILL to a primary that answers BUSY.
#[test]
fn function_kill_is_answered_and_takes_no_trigger_from_a_write() {
    let mut test = with_trigger("__keyspace@0__:k*", SLOW);
    suspend(&mut test, &["MSET", "k1", "1", "k2", "2"]);
    assert!(test.run("FUNCTION STATS").contains("name\r\n$1\r\nt\r\n$7\r\ncommand\r\n*5\r\n$4\r\nMSET"));
    assert!(test.ask("FUNCTION KILL").starts_with("-UNKILLABLE"));
    assert_eq!(finish(&mut test).0, "+OK\r\n");
    assert_eq!(test.run("LLEN seen"), ":2\r\n");
}

thread_local!(static STOPWATCH: Cell<Monotonic> = Cell::default());

/// Each reading takes 2 ms.
fn slow_stopwatch() -> Monotonic {
    STOPWATCH.set(STOPWATCH.get() + Duration::from_millis(2));
    STOPWATCH.get()
}

#[test]
fn a_step_of_expiry_ends_after_the_slow_triggers_of_one_key() {
    let mut test = with_trigger("__keyevent@0__:expired", "redis.call('INCR', 'runs')");
    (0..40).for_each(|number| _ = test.run(&format!("SET k{number} v PX 1")));
    (test.now.wall.0, test.engine.stopwatch) = (test.now.wall.0 + 10_000, slow_stopwatch);
    let steps = Vec::from_iter((0..2000).map(|_| test.engine.expire_step(test.now).expired));
    assert_eq!((steps.iter().max(), steps.iter().sum()), (Some(&1), 40));
    assert_eq!(test.run("GET runs"), "$2\r\n40\r\n");
}

#[test]
fn expiry_spares_a_key_that_the_trigger_of_another_has_written() {
    let mut test =
        with_trigger("__keyevent@0__:expired", "for i = 1, 5 do redis.call('SET', 'k' .. i, 'new') end");
    (1..=5).for_each(|number| _ = test.run(&format!("SET k{number} old PX 1")));
    test.now.wall.0 += 10_000;
    (0..100).for_each(|_| _ = test.engine.expire_step(test.now));
    assert!(test.run("INFO safety").contains("trigger_calls_total:5\r"));
    assert_eq!(test.run("EXISTS k1 k2 k3 k4 k5"), ":5\r\n");
}

#[test]
fn the_oldest_failures_give_way_and_are_counted() {
    let mut test = with_trigger("__keyspace@0__:*", "error('broken')");
    (0..100).for_each(|number| _ = test.send(&["SET", &format!("{number:a<60000}"), "v"]));
    test.send(&["SET", &"too long".repeat(10_000), "v"]);
    let reply = test.run("FUNCTION FAILURES COUNT 1000");
    let kept = reply.matches("broken").count();
    assert!((60..70).contains(&kept) && reply.contains("\n99aaa") && !reply.contains("too long"));
    assert!(reply.starts_with(&format!("*4\r\n$7\r\ndropped\r\n:{}\r\n", 101 - kept)));
    assert!(
        test.run("FUNCTION FAILURES AFTER 99")
            .starts_with("*4\r\n$7\r\ndropped\r\n:1\r\n$8\r\nfailures\r\n*1\r")
    );
}

#[test]
fn a_stored_library_with_an_unknown_event_still_loads() {
    let (mut test, text) = (TestEngine::new(Config::default()), library("__keyevent@0__:expierd", ""));
    assert!(test.reply(&["FUNCTION", "LOAD", &text]).contains("would never run"));
    let dumped = payload::write([text.as_bytes()].into_iter(), false);
    assert_eq!(test.reply(&[&b"FUNCTION"[..], b"RESTORE", &dumped]), "+OK\r\n");
    assert_eq!(test.engine.load_library(text.as_bytes(), Existing::Goes), Ok(b"lib".to_vec()));
    let request =
        ["FUNCTION", "LOAD", "REPLACE", &text].iter().collect::<seawall::protocol::request::OwnedRequest>();
    let prepared = test.engine.prepare(0, request.request());
    test.engine.begin_batch(test.now);
    assert!(test.engine.apply(test.client, request.request(), prepared, &mut Vec::new(), test.now).is_ok());
}
