//! `cluster-databases`: a slot spans all databases.

use seawall::protocol::client::Value;

use super::files::spawn_with;
use super::open_slot::{id, meet, text};
use crate::process::{Server, TestDir, ok};

fn start(test_dir: &TestDir, databases: &str) -> Server {
    let server = spawn_with(test_dir, &["--cluster-databases", databases]);
    server.wait_until("it serves", |client| client.ask(&["PING"]).as_error().is_none());
    server
}

/// The first has the slot 15495 with the key `a` in database 2, and the second has the slot of `b`.
fn pair(test_dirs: &[TestDir; 2]) -> [Server; 2] {
    let nodes = test_dirs.each_ref().map(|it| start(it, "4"));
    nodes[0].client().run(&["CLUSTER SET-CONFIG-EPOCH 1", "CLUSTER ADDSLOTSRANGE 8000 16383"]);
    nodes[1].client().run(&["CLUSTER SET-CONFIG-EPOCH 2", "CLUSTER ADDSLOTSRANGE 0 7999"]);
    meet(&nodes[0], &nodes[1]);
    for node in &nodes {
        node.wait_until("it is up", |client| text(client, &["CLUSTER", "INFO"]).contains("state:ok"));
    }
    nodes[0].client().run(&["SELECT 2", "SET a 1"]);
    nodes
}

#[test]
fn an_open_slot_is_judged_by_the_database_of_each_key() {
    let test_dirs = ["databases-open-1", "databases-open-2"].map(TestDir::new);
    let [source, target] = pair(&test_dirs);
    let (mut client, to) = (source.client(), id(&target));
    target.client().run(&[&format!("CLUSTER SETSLOT 15495 IMPORTING {}", id(&source))]);
    client.run(&[&format!("CLUSTER SETSLOT 15495 MIGRATING {to}")]);
    assert!(text(&mut client, &["GET", "a"]).starts_with("ASK"));
    assert_ne!(client.ask(&["CLUSTER", "SETSLOT", "15495", "NODE", &to]), ok());
    client.run(&["MULTI", "SELECT 2", "INCR a", "EXEC", "MULTI", "INCR a", "SELECT 1", "INCR a"]);
    assert!(text(&mut client, &["EXEC"]).starts_with("TRYAGAIN"));
    assert!(text(&mut client, &["MOVE", "a", "1"]).starts_with("TRYAGAIN"));
    let script = "redis.call('select', 1) return redis.call('incr', KEYS[1])";
    assert!(text(&mut client, &["EVAL", script, "1", "a"]).contains("non local key"));
    assert_eq!(text(&mut client, &["CLUSTER", "GETKEYSINSLOT", "15495", "9"]), "a");
    target.client().run(&[&format!("CLUSTER SETSLOT 15495 NODE {to}")]);
    source.wait_until("the key of the lost slot is gone", |_| client.ask(&["DBSIZE"]) == Value::Integer(0));
}

#[test]
fn a_query_by_labels_asks_the_selected_database_of_each_shard() {
    let test_dirs = ["databases-labels-1", "databases-labels-2"].map(TestDir::new);
    let [first, second] = pair(&test_dirs);
    second.client().run(&["TS.CREATE {b}0 LABELS x y", "SELECT 3", "TS.CREATE {b}3 LABELS x y"]);
    let mut client = first.client();
    for db in ["3", "0"] {
        client.run(&[&format!("SELECT {db}")]);
        assert_eq!(text(&mut client, &["TS.QUERYINDEX", "x=y"]), format!("{{b}}{db}"));
    }
}

#[test]
fn unused_databases_are_small_and_used_ones_outlast_a_restart() {
    let test_dir = TestDir::new("databases-many");
    let server = start(&test_dir, "200");
    let mut client = server.client();
    client.run(&["CLUSTER ADDSLOTSRANGE 0 16383", "SELECT 7", "SCAN 5", "KEYS *", "RANDOMKEY", "FLUSHALL"]);
    client.run(&["SET a 1", "COPY a a DB 8", "MOVE a 199", "SAVE"]);
    assert!(client.info("used_memory").parse::<u64>().unwrap() < 40 << 20);
    assert!(text(&mut client, &["SWAPDB", "0", "1"]).contains("not allowed in cluster mode"));
    assert!(text(&mut client, &["CLUSTER", "RESET"]).contains("containing keys"));
    server.kill();
    assert!(!spawn_with(&test_dir, &[]).ended().success());
    assert!(std::fs::read_to_string(test_dir.0.join("log")).unwrap().contains("cluster-databases"));
    assert!(start(&test_dir, "200").client().info("db199").starts_with("keys=1,"));
}
