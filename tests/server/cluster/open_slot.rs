//! A slot that is being moved, and what else happens meanwhile.

use seawall::protocol::client::Value;

use super::files::start;
use super::migrate::has_waiting;
use crate::process::{Client, OURS, Server, TestDir, ok};

pub fn text(client: &mut Client, words: &[&str]) -> String {
    let reply = client.ask(words);
    let last = reply.as_values().and_then(<[Value]>::last).unwrap_or(&reply);
    String::from_utf8_lossy(last.as_bytes().or(last.as_error()).unwrap_or_default()).into_owned()
}

pub fn id(node: &Server) -> String {
    text(&mut node.client(), &["CLUSTER", "MYID"])
}

pub fn bus_port(node: &Server) -> String {
    text(&mut node.client(), &["CONFIG", "GET", "cluster-port"])
}

pub fn meet(node: &Server, other: &Server) {
    node.client().run(&[&format!("CLUSTER MEET 127.0.0.1 {} {}", other.port, bus_port(other))]);
}

/// The source has the key `a`, whose slot is open at both nodes.
pub fn open(test_dirs: &[TestDir; 2]) -> [Server; 2] {
    let nodes = test_dirs.each_ref().map(start);
    let [from, to] = nodes.each_ref().map(id);
    nodes[0].client().run(&["CLUSTER ADDSLOTSRANGE 0 16383", "SET a 1"]);
    meet(&nodes[0], &nodes[1]);
    nodes[0].wait_until("it knows the target", |client| {
        client.ask(&["CLUSTER", "SETSLOT", "15495", "MIGRATING", &to]) == ok()
    });
    nodes[1].wait_until("it knows the source", |client| {
        client.ask(&["CLUSTER", "SETSLOT", "15495", "IMPORTING", &from]) == ok()
    });
    nodes
}

#[test]
fn no_client_is_sent_to_the_target_for_a_key_that_a_running_script_has_deleted() {
    let test_dirs = ["open-script-1", "open-script-2"].map(TestDir::new);
    let [source, _target] = open(&test_dirs);
    let mut client = source.client();
    client.run(&["CONFIG SET busy-reply-threshold 1"]);
    client.send(&["EVAL", "redis.call('del', KEYS[1]) while true do end", "1", "a"]);
    source.wait_until("the script runs", |client| text(client, &["PING"]).starts_with("BUSY"));
    assert!(text(&mut source.client(), &["SET", "a", "2"]).starts_with("BUSY"));
}

#[test]
fn a_key_that_is_under_way_survives_the_loss_of_its_slot() {
    let test_dirs = ["open-lost-1", "open-lost-2"].map(TestDir::new);
    let [source, target] = open(&test_dirs);
    // A pause of the target would delay its SETSLOT too, so the key goes to a third server.
    let (receiver, mut mover) = (Server::start(OURS, &test_dirs[0].0, &[]), source.client());
    receiver.client().run(&["CLIENT PAUSE 600000 WRITE"]);
    mover.send(&["MIGRATE", "127.0.0.1", &receiver.port.to_string(), "a", "0", "600000"]);
    receiver.wait_until("RESTORE waits", has_waiting);
    target
        .client()
        .run(&[&format!("CLUSTER SETSLOT 15495 NODE {}", text(&mut target.client(), &["CLUSTER", "MYID"]))]);
    source.wait_until("it has lost the slot", |client| text(client, &["GET", "a"]).starts_with("MOVED"));
    // This wakes the task that deletes lost keys.
    source.client().run(&["PUBLISH channel text", "CLUSTER SAVECONFIG"]);
    receiver.client().run(&["CLIENT UNPAUSE"]);
    assert_eq!((mover.receive(), text(&mut receiver.client(), &["GET", "a"])), (ok(), "1".into()));
}

#[test]
fn a_key_that_has_expired_is_written_again_at_the_target() {
    let test_dirs = ["open-expired-1", "open-expired-2"].map(TestDir::new);
    let [source, _target] = open(&test_dirs);
    let mut client = source.client();
    client.run(&["DEBUG SET-ACTIVE-EXPIRE 0", "PEXPIRE a 1", "DEBUG SLEEP 0.01"]);
    assert!(text(&mut client, &["SET", "a", "2"]).starts_with("ASK"));
}

#[test]
fn a_primary_that_has_given_away_its_last_slot_lets_the_reshard_continue() {
    let test_dirs = ["open-drained-1", "open-drained-2"].map(TestDir::new);
    let [source, target] = open(&test_dirs);
    let give = format!("CLUSTER SETSLOT 15495 NODE {}", id(&target));
    source.client().run(&["DEL a", "CLUSTER DELSLOTSRANGE 0 15494 15496 16383"]);
    target.client().run(&[&give]);
    source.wait_until("it is a replica", |client| client.info("role") == "slave");
    source.client().run(&[&give]);
    assert!(text(&mut source.client(), &["CLUSTER", "SETSLOT", "1", "STABLE"]).contains("only with masters"));
}
