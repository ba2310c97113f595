//! DEBUG LOADAOF and AOF-FLUSH-SLEEP, as public test suites use them.

use std::fs::{self, OpenOptions};
use std::io::Write;
use std::time::{Duration, Instant};

use seawall::protocol::client::Value;

use super::content::{assert_same, content};
use super::data::{Kinds, OPTIONS, await_rewrite, fill};
use super::files;
use super::programs::programs;
use super::travel::expected;
use crate::process::{OURS, Server, TestDir, ok};

#[test]
fn the_data_is_loaded_from_the_aof() {
    for (number, program) in programs().enumerate() {
        let test_dir = TestDir::new(&format!("loadaof-{number}"));
        let server = Server::start(program, &test_dir.0, OPTIONS);
        let mut client = server.client();
        fill(&mut client, Kinds::COMMON);
        let before = content(&mut client);
        assert_eq!(client.ask(&["DEBUG", "LOADAOF"]), ok(), "{program}");
        let before = expected(program, &test_dir, before);
        assert_same(&before, &content(&mut client), &format!("{program} after DEBUG LOADAOF"));
        client.run(&["SELECT 0", "SET afterwards 1"]);
        server.kill();
        let server = Server::start(program, &test_dir.0, OPTIONS);
        let mut client = server.client();
        assert_eq!(client.ask(&["GET", "afterwards"]), Value::Bulk(b"1".to_vec()), "{program}");
    }
}

/// With `appendonly no`, the AOF that BGREWRITEAOF has created is loaded.
#[test]
fn an_aof_that_is_off_is_loaded_as_it_was_written() {
    for (number, program) in programs().enumerate() {
        let test_dir = TestDir::new(&format!("loadaof-off-{number}"));
        let server = Server::start(program, &test_dir.0, &["--save", "", "--aof-use-rdb-preamble", "no"]);
        let mut client = server.client();
        client.run(&["RPUSH list a b", "BGREWRITEAOF"]);
        await_rewrite(&mut client);
        client.run(&["SET later 1", "DEBUG LOADAOF"]);
        assert_eq!(client.ask(&["EXISTS", "list", "later"]), Value::Integer(1), "{program}");
    }
}

/// Redis exits in this case.
#[test]
fn an_aof_that_cannot_be_loaded_changes_nothing() {
    let test_dir = TestDir::new("loadaof-damaged");
    let server = Server::start(OURS, &test_dir.0, OPTIONS);
    let mut client = server.client();
    client.run(&["SET a 1"]);
    let file = files::last_file(&test_dir.0);
    OpenOptions::new().append(true).open(&file).unwrap().write_all(b"*1\r\n$7\r\nUNKNOWN\r\n").unwrap();
    assert!(matches!(client.ask(&["DEBUG", "LOADAOF"]), Value::Error(_)));
    assert_eq!(client.ask(&["GET", "a"]), Value::Bulk(b"1".to_vec()));
    client.run(&["SET b 1"]);
}

/// With `appendfsync always` no reply is sent before its write is synced, however long that takes.
#[test]
fn a_write_that_is_delayed_holds_its_reply_back() {
    let delay = Duration::from_millis(100);
    for (number, program) in programs().enumerate() {
        let test_dir = TestDir::new(&format!("flush-sleep-{number}"));
        let server = Server::start(program, &test_dir.0, OPTIONS);
        let mut client = server.client();
        client.run(&["SET a 1", "CONFIG SET appendfsync always", "DEBUG AOF-FLUSH-SLEEP 100000"]);
        for _ in 0..3 {
            let length = || fs::metadata(files::last_file(&test_dir.0)).unwrap().len();
            let (before, begun) = (length(), Instant::now());
            client.run(&["INCR a"]);
            assert!(begun.elapsed() >= delay, "{program}");
            assert!(length() > before, "{program}");
        }
        client.run(&["DEBUG AOF-FLUSH-SLEEP 0", "INCR a"]);
    }
}
