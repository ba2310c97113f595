//! What a node answers about an open slot while it has only a part of its data.

use super::files::{spawn_with, start};
use super::open_slot::{id, meet, open, text};
use crate::process::{Client, Server, TestDir, ok};

/// A load with this `key-load-delay` lasts until the parameter is changed.
const ENDLESS: &str = "1000000000";

fn is_loading(client: &mut Client) -> bool {
    client.info("loading") == "1"
}

fn code(client: &mut Client, line: &str) -> String {
    text(client, &line.split(' ').collect::<Vec<_>>()).split(' ').next().unwrap().to_owned()
}

/// Returns a client with READONLY at a replica that has been told of the open slot, and is in a second full resync.
fn resync(source: &Server, replica: &Server) -> Client {
    let (mut reader, primary) = (replica.client(), id(source));
    source.client().run(&["CONFIG SET repl-diskless-sync-delay 0"]);
    meet(source, replica);
    replica.wait_until("it follows", |client| client.ask(&["CLUSTER", "REPLICATE", &primary]) == ok());
    reader.run(&["READONLY"]);
    replica.wait_until("it knows of the open slot", |_| code(&mut reader, "GET {a}moved") == "ASK");
    reader.run(&[&format!("CONFIG SET key-load-delay {ENDLESS}")]);
    source.client().run(&["DEBUG CHANGE-REPL-ID", "CLIENT KILL TYPE replica"]);
    replica.wait_until("it loads", is_loading);
    reader
}

#[test]
fn a_source_that_starts_sends_no_client_to_the_target() {
    let test_dirs = ["loading-start-1", "loading-start-2"].map(TestDir::new);
    let [source, _target] = open(&test_dirs);
    source.client().run(&["SAVE"]);
    source.kill();
    let source =
        spawn_with(&test_dirs[0], &["--key-load-delay", ENDLESS, "--cluster-allow-reads-when-down", "yes"]);
    source.wait_until("it loads", is_loading);
    let mut client = source.client();
    // A CLUSTER command is the first input of the state machine, so the answers are checked before and after one.
    for _ in 0..2 {
        for line in ["SET {a}unread 1", "GET {a}unread", "MGET a {a}unread"] {
            assert_eq!(code(&mut client, line), "CLUSTERDOWN", "{line}");
        }
        client.run(&["CLUSTER INFO"]);
    }
    assert_eq!(code(&mut client, "CLUSTER GETKEYSINSLOT 15495 10"), "LOADING");
    client.run(&["CONFIG SET key-load-delay 0"]);
    source.wait_until("it has loaded", |client| code(client, "GET a") == "1");
    assert_eq!(code(&mut client, "GET {a}moved"), "ASK");
}

#[test]
fn a_replica_in_a_full_resync_sends_no_reader_to_the_target() {
    let test_dirs = ["loading-resync-1", "loading-resync-2"].map(TestDir::new);
    let ([source, _target], test_dir) = (open(&test_dirs), TestDir::new("loading-resync-3"));
    let replica = start(&test_dir);
    let mut reader = resync(&source, &replica);
    for line in ["GET {a}unread", "MGET a {a}unread"] {
        assert_eq!(code(&mut reader, line), "LOADING", "{line}");
    }
    assert_eq!(code(&mut reader, "SET a 2"), "MOVED");
}

#[test]
fn a_replica_that_loads_is_hidden_from_clients() {
    let test_dirs = ["loading-hidden-1", "loading-hidden-2"].map(TestDir::new);
    let ([source, _target], test_dir) = (open(&test_dirs), TestDir::new("loading-hidden-3"));
    let replica = start(&test_dir);
    let is_listed = |client: &mut Client| {
        let slots = client.ask(&["CLUSTER", "SLOTS"]);
        // The first slot, the last slot and the primary come before the replicas.
        slots.as_values().unwrap()[0].as_values().unwrap().len() > 3
    };
    // It keeps its old data and their offset meanwhile, but does not serve them.
    replica.client().run(&["CONFIG SET repl-diskless-load swapdb"]);
    let mut reader = resync(&source, &replica);
    assert!(!is_listed(&mut reader));
    source.wait_until("it hides the replica", |client| !is_listed(client));
    reader.run(&["CONFIG SET key-load-delay 0"]);
    source.wait_until("it shows the replica", is_listed);
}
