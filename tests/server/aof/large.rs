//! Large values that are being written to the AOF. Other clients are served meanwhile, and a kill loses
//! nothing that was acknowledged.

use std::fs;
use std::path::Path;
use std::thread::JoinHandle;
use std::time::Instant;

use seawall::protocol::client::Value;

use super::files;
use crate::process::{OURS, PATIENCE, Server, TestDir, ok};

const VALUE_BYTES: usize = 48 << 20;
const OPTIONS: &[&str] = &["--save", "", "--appendonly", "yes", "--auto-aof-rewrite-percentage", "0"];

fn length(home: &Path) -> usize {
    fs::metadata(files::last_file(home)).unwrap().len() as usize
}

/// Starts a server and sends a large value. Returns when a part of the value is in the AOF. The thread
/// returns the reply.
fn begin(test_dir: &TestDir, fsync: &str, request: &[&str]) -> (Server, JoinHandle<Value>) {
    let server = Server::start(OURS, &test_dir.0, &[OPTIONS, &["--appendfsync", fsync]].concat());
    let mut client = server.client();
    client.run(&["SET a 1"]);
    let begun = length(&test_dir.0) + VALUE_BYTES / 16;
    let words: Vec<String> = request.iter().map(|word| (*word).to_owned()).collect();
    let sender =
        std::thread::spawn(move || client.ask_words(&[&words[..], &["x".repeat(VALUE_BYTES)]].concat()));
    let deadline = Instant::now() + PATIENCE;
    while length(&test_dir.0) < begun {
        assert!(Instant::now() < deadline, "the value is not written");
    }
    (server, sender)
}

/// Whether the large value is not yet completely in the AOF.
fn is_partial(test_dir: &TestDir) -> bool {
    length(&test_dir.0) < VALUE_BYTES
}

/// Repeats a test until it has observed the server in the middle of a write.
fn until_in_the_middle(name: &str, mut attempt: impl FnMut(&TestDir) -> bool) {
    let deadline = Instant::now() + PATIENCE;
    for number in 0.. {
        if attempt(&TestDir::new(&format!("log-large-{name}-{number}"))) {
            return;
        }
        assert!(Instant::now() < deadline, "never in the middle of a write");
    }
}

#[test]
fn others_are_served_while_a_large_value_is_written() {
    for request in [&["SET", "large"][..], &["HSET", "large", "field"], &["APPEND", "large"]] {
        until_in_the_middle(request[0], |test_dir| {
            let (server, sender) = begin(test_dir, "no", request);
            let mut other = server.client();
            let pong = other.ask(&["PING"]);
            let was_partial = is_partial(test_dir);
            assert_eq!(pong, Value::Simple(b"PONG".to_vec()));
            assert!(!matches!(sender.join().unwrap(), Value::Error(_)));
            server.kill();
            files::check(&test_dir.0, true);
            was_partial
        });
    }
}

#[test]
fn a_kill_within_a_large_value_takes_nothing_that_was_acknowledged() {
    // `everysec` is left out, because writes during a sync may be lost.
    for fsync in ["no", "always"] {
        until_in_the_middle(fsync, |test_dir| {
            let (server, sender) = begin(test_dir, fsync, &["SET", "large"]);
            let mut other = server.client();
            // This write follows the large value.
            other.send(&["SET", "small", "1"]);
            if fsync == "no" {
                // The previous write was executed if a later request has been answered.
                server.client().ask(&["PING"]);
            }
            server.kill();
            let was_partial = is_partial(test_dir);
            let replies = [("large", sender.join().unwrap()), ("small", other.receive())];
            let server = Server::start(OURS, &test_dir.0, OPTIONS);
            let mut client = server.client();
            assert_eq!(client.ask(&["GET", "a"]), Value::Bulk(b"1".to_vec()));
            for (key, reply) in replies {
                let is_there = client.ask(&["EXISTS", key]) == Value::Integer(1);
                assert!(is_there || reply != ok(), "{fsync}: {key} was acknowledged");
            }
            was_partial
        });
    }
}

/// A large value is copied for the AOF while it arrives.
#[test]
fn what_the_aof_has_yet_to_take_evicts_nothing() {
    let test_dir = TestDir::new("log-large-evicts");
    let server = Server::start(OURS, &test_dir.0, OPTIONS);
    let mut client = server.client();
    client.run(&["SET small 1"]);
    let used: usize = client.info("used_memory").parse().unwrap();
    let limit = (used + VALUE_BYTES * 3 / 2).to_string();
    client.run(&["CONFIG SET maxmemory-policy allkeys-lru", &format!("CONFIG SET maxmemory {limit}")]);
    assert_eq!(client.ask(&["SET", "large", &"x".repeat(VALUE_BYTES)]), ok());
    assert_eq!(client.info("evicted_keys"), "0");
}
