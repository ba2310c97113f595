//! The indexes that a source of Redis 8 sends before its keys. The test is the source. It begins the job as Seawall does,
//! which needs no imitation of Redis on the cluster bus, and all protocols share what applies the commands.

use std::io::{Read, Write};
use std::net::TcpStream;

use seawall::protocol::client::Value;

use super::files::spawn_with;
use super::open_slot::{id, meet, text};
use crate::indexes::{exported, redis8};
use crate::process::{Server, TestDir};

/// That of `{a}`.
const SLOT: &str = "15495";

fn node() -> Server {
    let test_dir = TestDir::new("import");
    let server = spawn_with(&test_dir, &["--repl-diskless-sync-delay", "0"]).owning(test_dir);
    server.wait_until("it serves", |client| client.ask(&["PING"]).as_error().is_none());
    server
}

/// The owner of [`SLOT`], and a target with other slots.
fn pair() -> [Server; 2] {
    let nodes = [node(), node()];
    nodes[0].client().run(&["CLUSTER ADDSLOTSRANGE 100 16383"]);
    nodes[1].client().run(&["CLUSTER ADDSLOTSRANGE 0 99"]);
    meet(&nodes[0], &nodes[1]);
    for node in &nodes {
        node.wait_until("it knows all slots", |client| {
            text(client, &["CLUSTER", "INFO"]).contains("state:ok")
        });
    }
    nodes
}

/// The job goes on for as long as the connection is open.
fn import(source: &Server, target: &Server, commands: &[u8]) -> TcpStream {
    let (mut link, mut reply, name) = (target.connect(), [0; 5], "1".repeat(40));
    let request =
        format!("CLUSTER SYNCSLOTS ESTABLISH SOURCE {} NAME {name} SLOTSRANGE {SLOT} {SLOT}", id(source));
    link.write_all(&redis8::lines(&[&request])).unwrap();
    link.read_exact(&mut reply).unwrap();
    assert_eq!(&reply, b"+OK\r\n");
    link.write_all(commands).unwrap();
    link
}

fn has_failed(target: &Server) -> bool {
    let jobs = target.client().ask(&["CLUSTER", "GETSLOTMIGRATIONS"]);
    jobs.as_values().unwrap()[0].as_values().unwrap().iter().any(|it| it.as_bytes() == Some(b"failed"))
}

fn wait_for_keys(node: &Server, count: i64, target: &Server) {
    node.wait_until("the keys have come", |client| {
        assert!(!has_failed(target), "{:?}", target.client().ask(&["CLUSTER", "GETSLOTMIGRATIONS"]));
        client.ask(&["CLUSTER", "COUNTKEYSINSLOT", SLOT]) == Value::Integer(count)
    });
}

#[test]
fn imported_indexes_of_redis_8_reach_the_target_and_its_replica() {
    let ([source, target], replica) = (pair(), node());
    meet(&replica, &target);
    replica.wait_until("it is a replica", |client| {
        client.ask(&["CLUSTER", "REPLICATE", &id(&target)]).as_error().is_none()
    });
    replica.wait_until("it follows", |client| client.info("master_link_status") == "up");
    // Until it hears of the new role on the bus, the target sees a second primary in its shard, and refuses imports.
    target.wait_until("it knows its replica", |client| text(client, &["CLUSTER", "NODES"]).contains("slave"));

    let _link = import(&source, &target, &redis8::stream());
    for node in [&target, &replica] {
        wait_for_keys(node, 3, &target);
        redis8::assert_definitions(node);
    }
    assert_eq!(target.client().info("sync_full"), "1");
}

#[test]
fn an_import_of_known_names_reaches_the_other_shards() {
    let [other, target] = pair();
    target.client().run(&["FT.CREATE titles SCHEMA t TAG", "FT.DROPINDEX titles", "FT.DICTADD names ahab"]);
    let rest = redis8::lines(&["_FT.DICTADD names ahab nemo", "SET a 1"]);
    let _link = import(&other, &target, &[redis8::restore("25", &redis8::titles()), rest].concat());
    wait_for_keys(&target, 1, &target);
    let definitions = exported(&target);
    assert!(
        definitions[0].starts_with("FT.CREATE titles") && definitions.last().unwrap().ends_with("ahab nemo")
    );
    other.wait_until("it has the same definitions", |_| exported(&other) == definitions);
}

#[test]
fn an_import_may_not_delete_the_documents_of_an_index() {
    for drop in ["_FT._DROPINDEXIFX all DD", "_FT.DROP all"] {
        let [source, target] = pair();
        // This key is in slot 0.
        target.client().run(&["FT.CREATE all SCHEMA t TEXT", "HSET {06S} t x"]);
        let _link = import(&source, &target, &redis8::lines(&[drop]));
        target.wait_until("the job has failed", |_| has_failed(&target));
        assert_eq!(target.client().ask(&["DBSIZE"]), Value::Integer(1));
    }
}
