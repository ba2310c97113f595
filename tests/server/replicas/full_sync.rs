//! Snapshots for replicas: both transfer formats, one snapshot for all replicas that wait, and the stream
//! after it.

use std::time::Duration;

use super::fake::{Fake, Told};
use crate::process::{OURS, Server, TestDir, ok};
use crate::sample::{answers, assert_alike, fill};

const NO_DELAY: &[&str] = &["--save", "", "--repl-diskless-sync-delay", "0"];

/// Loads a snapshot in a new node. Returns the replies that verify its data.
fn loaded(test_dir: &TestDir, snapshot: &[u8]) -> Vec<String> {
    std::fs::write(test_dir.dump(), snapshot).unwrap();
    let server = Server::start(OURS, &test_dir.0, &["--save", ""]);
    answers(&mut server.client())
}

#[test]
fn a_snapshot_without_a_file_ends_with_a_mark_and_nothing_follows_before_it_is_taken() {
    let (test_dir, other) = (TestDir::new("mark"), TestDir::new("mark-loaded"));
    let server = Server::start(OURS, &test_dir.0, NO_DELAY);
    let mut client = server.client();
    fill(&mut client);
    let before = answers(&mut client);
    let mut fake = Fake::greet(&server);
    let Told::Full { offset, .. } = fake.psync(None) else { panic!("expected a full resync") };
    let snapshot = fake.snapshot();
    client.run(&["SET later 1"]);
    assert!(fake.is_silent(Duration::from_millis(300)), "the mark must be the last that comes");
    fake.ack(offset);
    let (commands, _) = fake.commands_until("set");
    assert_eq!(commands, ["SELECT 0", "SET later 1"]);
    assert_alike(&before, &loaded(&other, &snapshot), "what replicas begin with");
    assert!(std::fs::read_dir(&test_dir.0).unwrap().next().is_none(), "no file is left");
}

#[test]
fn a_snapshot_in_a_file_has_a_length_and_the_stream_follows_at_once() {
    let (test_dir, other) = (TestDir::new("length"), TestDir::new("length-loaded"));
    let server = Server::start(OURS, &test_dir.0, &[NO_DELAY, &["--repl-diskless-sync", "no"]].concat());
    let mut client = server.client();
    fill(&mut client);
    let before = answers(&mut client);
    let mut fake = Fake::greet(&server);
    assert!(matches!(fake.psync(None), Told::Full { .. }));
    let snapshot = fake.snapshot();
    client.run(&["SELECT 3", "SET later 1"]);
    assert_eq!(fake.commands_until("set").0, ["SELECT 3", "SET later 1"]);
    assert_alike(&before, &loaded(&other, &snapshot), "what replicas begin with");
    assert!(std::fs::read_dir(&test_dir.0).unwrap().next().is_none(), "no file is left");
}

#[test]
fn a_snapshot_is_not_compressed_for_a_replica_that_loads_from_the_socket() {
    let primary = Server::ours(&[NO_DELAY, &["--enable-debug-command", "yes"]].concat());
    let client = &mut primary.client();
    client.run(&["DEBUG POPULATE 30000 key 200"]);
    let [by_file, from_socket] = ["disabled", "swapdb"].map(|load| {
        client.run(&["CONFIG RESETSTAT"]);
        let replica = Server::ours(&["--repl-diskless-load", load, "--enable-debug-command", "yes"]);
        replica.client().run(&[&format!("REPLICAOF 127.0.0.1 {}", primary.port)]);
        replica.wait_until("it has the data", |it| it.info("master_link_status") == "up");
        assert_eq!(replica.client().ask(&["DEBUG", "DIGEST"]), client.ask(&["DEBUG", "DIGEST"]));
        client.info("total_net_repl_output_bytes").parse::<usize>().unwrap()
    });
    assert!(by_file < 30_000 * 50 && from_socket > 30_000 * 200, "{by_file}, {from_socket}");
}

#[test]
fn the_progress_of_a_load_from_the_socket_is_a_percentage() {
    let primary = Server::ours(&[NO_DELAY, &["--enable-debug-command", "yes"]].concat());
    primary.client().run(&["DEBUG POPULATE 30000 key 200"]);
    let replica = Server::ours(&["--repl-diskless-load", "swapdb", "--key-load-delay", "100000"]);
    replica.client().run(&[&format!("REPLICAOF 127.0.0.1 {}", primary.port)]);
    replica.wait_until("it loads", |it| it.info("loading") == "1" && it.info("loading_loaded_bytes") != "0");
    let percent: f64 = replica.client().info("loading_loaded_perc").parse().unwrap();
    assert!(percent > 0.0 && percent < 100.0, "{percent}");
}

#[test]
fn a_replica_of_old_is_sent_a_length_and_no_offset() {
    let test_dir = TestDir::new("old");
    let server = Server::start(OURS, &test_dir.0, NO_DELAY);
    server.client().run(&["SET a 1"]);
    let mut fake = Fake::open(&server);
    fake.send(&["SYNC"]);
    assert!(fake.snapshot().starts_with(b"REDIS"));
    server.client().run(&["SET b 2"]);
    assert_eq!(fake.commands_until("set").0, ["SELECT 0", "SET b 2"]);
}

#[test]
fn who_waits_together_gets_one_snapshot() {
    let test_dir = TestDir::new("together");
    let server = Server::start(
        OURS,
        &test_dir.0,
        &["--save", "", "--repl-diskless-sync-delay", "600", "--repl-diskless-sync-max-replicas", "2"],
    );
    let mut client = server.client();
    client.run(&["SET a 1"]);
    let (mut first, mut second) = (Fake::greet(&server), Fake::greet(&server));
    first.send(&["PSYNC", "?", "-1"]);
    assert!(first.is_silent(Duration::from_millis(300)), "it waits for the other");
    client.run(&["SET b 1"]);
    second.send(&["PSYNC", "?", "-1"]);
    let told = first.told();
    assert!(matches!(told, Told::Full { .. }));
    assert_eq!(second.told(), told);
    assert_eq!(first.snapshot(), second.snapshot());
}

#[test]
fn who_comes_while_a_file_is_sent_joins() {
    let test_dir = TestDir::new("join");
    let server = Server::start(
        OURS,
        &test_dir.0,
        &[NO_DELAY, &["--repl-diskless-sync", "no", "--rdbcompression", "no"]].concat(),
    );
    let mut client = server.client();
    // This data is larger than the buffers of the sockets.
    client.run(&["DEBUG POPULATE 20000 key 2000"]);
    let mut first = Fake::greet(&server);
    let told = first.psync(None);
    client.run(&["SET meanwhile 1"]);
    let mut second = Fake::greet(&server);
    assert_eq!(second.psync(None), told, "the same snapshot, and what was written since");
    assert_eq!(first.snapshot(), second.snapshot());
    for fake in [&mut first, &mut second] {
        assert_eq!(fake.commands_until("set").0, ["SELECT 0", "SET meanwhile 1"]);
    }
}

#[test]
fn newlines_keep_a_replica_that_waits_alive() {
    let test_dir = TestDir::new("newlines");
    let server = Server::start(OURS, &test_dir.0, &["--save", "", "--repl-diskless-sync-delay", "600"]);
    let mut fake = Fake::greet(&server);
    fake.send(&["PSYNC", "?", "-1"]);
    assert_eq!(fake.bytes(2), b"\n\n");
    server.client().run(&["CONFIG SET repl-diskless-sync-delay 0"]);
    assert!(matches!(fake.told(), Told::Full { .. }));
}

#[test]
fn a_snapshot_that_nobody_takes_any_more_is_given_up() {
    let test_dir = TestDir::new("given-up");
    let server = Server::start(OURS, &test_dir.0, &[NO_DELAY, &["--rdbcompression", "no"]].concat());
    let mut client = server.client();
    client.run(&["DEBUG POPULATE 20000 key 2000"]);
    let mut fake = Fake::greet(&server);
    assert!(matches!(fake.psync(None), Told::Full { .. }));
    assert_eq!(client.info("rdb_bgsave_in_progress"), "1");
    drop(fake);
    server.wait_until("no snapshot under way", |client| client.info("rdb_bgsave_in_progress") == "0");
    assert_eq!(client.ask(&["SAVE"]), ok());
}

#[test]
fn who_wants_only_a_snapshot_gets_just_that() {
    let (test_dir, other) = (TestDir::new("only"), TestDir::new("only-loaded"));
    let server = Server::start(OURS, &test_dir.0, NO_DELAY);
    let mut client = server.client();
    client.run(&["SET a 1"]);
    let library = "#!lua name=lib\nredis.register_function('f', function() return 7 end)";
    client.ask(&["FUNCTION", "LOAD", library]);
    let mut fake = Fake::greet(&server);
    for words in [&["REPLCONF", "rdb-only", "1"][..], &["REPLCONF", "rdb-filter-only", "functions"]] {
        fake.send(words);
        assert_eq!(fake.line(), "+OK");
    }
    assert!(matches!(fake.psync(None), Told::Full { .. }));
    let snapshot = fake.snapshot();
    fake.ends();
    std::fs::write(other.dump(), snapshot).unwrap();
    let reader = Server::start(OURS, &other.0, &["--save", ""]);
    assert_eq!(reader.client().ask(&["DBSIZE"]).as_integer(), Some(0));
    assert_eq!(reader.client().ask(&["FCALL", "f", "0"]).as_integer(), Some(7));
}
