//! The records of atomic slot migrations, as Valkey 9 and Redis 8 write them. `{b}` is in slot 3300, `{c}` in 7365.

use std::fs;

use super::files::{ask, load, stream, test_dir};
use crate::ports::free_port;
use crate::process::{OURS, Server, TestDir};

const ME: &str = "1111111111111111111111111111111111111111";
const OTHER: &str = "2222222222222222222222222222222222222222";
const PRIMARY: &str = "3333333333333333333333333333333333333333";

const VALKEY_BEGINS: &str = "CLUSTER SYNCSLOTS ESTABLISH SOURCE x NAME job SLOTSRANGE 3300 3301 3400 3400";
const REDIS_BEGINS: &str = "CLUSTER SYNCSLOTS CONF ASM-TASK 'job:a:b:import:connecting:3300-3301 3400-3400'";

fn start(test_dir: &TestDir) -> Server {
    load(test_dir, &["--cluster-enabled", "yes", "--cluster-port", &free_port().to_string()])
}

/// A node that owns slot 7365, or whose primary does. Another shard owns 3300. No other node runs.
fn with_nodes(name: &str, is_replica: bool, log: &[&str]) -> TestDir {
    let test_dir = test_dir(name, &stream(log));
    let address = || format!("127.0.0.1:{}@{}", free_port(), free_port());
    let mut lines = vec![format!("{OTHER} {} master - 0 0 1 connected 0-5000", address())];
    if is_replica {
        lines.push(format!("{PRIMARY} {} master - 0 0 2 connected 5001-16383", address()));
        lines.push(format!("{ME} {} myself,slave {PRIMARY} 0 0 2 connected", address()));
    } else {
        lines.push(format!("{ME} {} myself,master - 0 0 2 connected 5001-16383", address()));
    }
    fs::write(test_dir.0.join("nodes.conf"), lines.join("\n") + "\nvars currentEpoch 2 lastVoteEpoch 0\n")
        .unwrap();
    test_dir
}

fn wait_until_trimmed(server: &Server) {
    server.wait_until("the keys are deleted", |client| ask(client, "CLUSTER COUNTKEYSINSLOT 3300") == "0");
    assert_eq!(ask(&mut server.client(), "KEYS *"), "{c}own");
}

#[test]
fn a_finished_import_keeps_its_keys() {
    let log = [
        VALKEY_BEGINS,
        "CLUSTER SYNCSLOTS ACK",
        "SET {b}1 x",
        "CLUSTER SYNCSLOTS SNAPSHOT-EOF",
        "CLUSTER SYNCSLOTS PAUSED",
        "CLUSTER SYNCSLOTS FAILOVER-GRANTED",
        "CLUSTER SYNCSLOTS FINISH STATE SUCCESS NAME job MESSAGE ''",
        REDIS_BEGINS,
        "CLUSTER SYNCSLOTS CONF SLOT-INFO 3300:1:0",
        "SET {b}2 x",
        "CLUSTER SYNCSLOTS CONF ASM-TASK 'job:a:b:import:completed:3300-3301 3400-3400'",
    ];
    let test_dir = test_dir("import-finished", &stream(&log));
    assert_eq!(ask(&mut start(&test_dir).client(), "DBSIZE"), "2");
}

#[test]
fn trimmed_slots_are_deleted_in_a_cluster_and_outside() {
    for trim in ["TRIMSLOTS RANGES 2 5 6 3300 3301", "cluster flushslot 3300", "CLUSTER FLUSHSLOT 3300 ASYNC"]
    {
        let test_dir = test_dir("trim", &stream(&["SET {b}1 x", "HSET {b}2 f x", "SET {c}own x", trim]));
        assert_eq!(ask(&mut start(&test_dir).client(), "KEYS *"), "{c}own", "{trim}");
        assert_eq!(ask(&mut load(&test_dir, &[]).client(), "KEYS *"), "{c}own", "{trim}");
    }
}

#[test]
fn a_replica_hides_an_import_and_deletes_it_when_it_is_promoted() {
    for begins in [VALKEY_BEGINS, REDIS_BEGINS] {
        let test_dir =
            with_nodes("import-hidden", true, &["SET {c}own x", begins, "SET {b}1 x", "SET {b}2 x"]);
        let server = start(&test_dir);
        let mut client = server.client();
        let seen = ["DBSIZE", "KEYS *", "SCAN 0 COUNT 100", "RANDOMKEY"].map(|line| ask(&mut client, line));
        assert_eq!(seen, ["1", "{c}own", "0 {c}own", "{c}own"]);
        // The job is part of a snapshot, too.
        client.run(&["SAVE"]);
        server.kill();
        let server = Server::start(
            OURS,
            &test_dir.0,
            &["--cluster-enabled", "yes", "--cluster-port", &free_port().to_string()],
        );
        assert_eq!(ask(&mut server.client(), "CLUSTER COUNTKEYSINSLOT 3300"), "2");
        server.client().run(&["CLUSTER FAILOVER TAKEOVER"]);
        wait_until_trimmed(&server);
    }
}

#[test]
fn a_primary_that_starts_in_the_middle_of_an_import_deletes_it() {
    let test_dir = with_nodes("import-cut", false, &["SET {c}own x", VALKEY_BEGINS, "SET {b}1 x"]);
    let server = start(&test_dir);
    wait_until_trimmed(&server);
    assert!(!ask(&mut server.client(), "CLUSTER NODES").contains('['), "no slot is open");
}

#[test]
fn a_promotion_deletes_a_failed_import_but_no_key_that_migrate_may_have_brought() {
    let failed = "CLUSTER SYNCSLOTS FINISH STATE FAILED NAME job MESSAGE cancelled";
    // `{f}` is in slot 3168.
    let test_dir =
        with_nodes("import-failed", true, &["SET {f}moved x", VALKEY_BEGINS, "SET {b}1 x", failed]);
    let server = start(&test_dir);
    server.client().run(&["CLUSTER FAILOVER TAKEOVER"]);
    server.wait_until("the import is deleted", |client| ask(client, "CLUSTER COUNTKEYSINSLOT 3300") == "0");
    assert_eq!(ask(&mut server.client(), "KEYS *"), "{f}moved");
}

#[test]
fn clients_cannot_write_a_record_or_trim_a_served_slot() {
    let test_dir = with_nodes("import-clients", false, &["SET {c}own x"]);
    let server = start(&test_dir);
    let mut client = server.client();
    assert_eq!(ask(&mut client, "CLUSTER SYNCSLOTS HANDOFF job:3300-3300"), "ERR syntax error");
    assert_eq!(ask(&mut client, "TRIMSLOTS RANGES 1 7365 7365"), "ERR the slot 7365 is served by this node");
    assert_eq!(ask(&mut client, "TRIMSLOTS RANGES 2 1 2"), "ERR syntax error");
    assert_eq!(ask(&mut client, "TRIMSLOTS RANGES 1 1 16384"), "ERR Invalid or out of range slot");
    assert_eq!(
        ["DBSIZE", "CLUSTER FLUSHSLOT 7365", "DBSIZE"].map(|line| ask(&mut client, line)),
        ["1", "OK", "0"]
    );
    server.kill();
    assert_eq!(ask(&mut start(&test_dir).client(), "DBSIZE"), "0");
}
