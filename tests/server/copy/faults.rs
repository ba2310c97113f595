//! Restarts, failovers and slot migrations while a copy runs.

use seawall::protocol::client::Value;
use seawall_base::hash_slot::hash_slot;

use super::{EQUAL, ask, copy, digest, follow, load_library, replica_of, server, text, wait_until_equal};
use crate::backup::PROMPT;
use crate::backup::cluster::cluster;
use crate::ports::free_port;
use crate::process::{OURS, Server, TestDir};

fn start_at(port: u16, options: &[&str]) -> Server {
    let directory = TestDir::new("copy");
    Server::start_at(OURS, &directory.0, port, options).owning(directory)
}

fn restart_empty(server: Server) -> Server {
    let port = server.port;
    server.kill();
    start_at(port, &PROMPT)
}

#[test]
fn a_source_that_loses_its_data_does_not_empty_the_target() {
    let empty = server(&[]);
    let demote = |source: Server| {
        source.client().run(&[&format!("REPLICAOF 127.0.0.1 {}", empty.port)]);
        source.wait_until("it is empty", |client| client.ask(&["DBSIZE"]) == Value::Integer(0));
        source
    };
    for lose in [&restart_empty as &dyn Fn(Server) -> Server, &demote] {
        let (source, target) = (server(&["SET a 1"]), server(&[]));
        let tool = follow(&source, &target, &[]);
        let _source = tool.pause_for(|| lose(source));
        tool.expect(1, "writes may have been lost");
        assert_eq!(text(&target, "GET a"), "1");
    }
}

#[test]
fn a_source_that_is_down_at_the_start_and_returns_empty_is_not_copied() {
    let source = server(&["SET a 1"]);
    let (replica, target, port) = (replica_of(&source), server(&[]), source.port);
    source.kill();
    let mut tool = copy(&replica, &target, &[]);
    tool.wait_for("No primary answers");
    replica.kill();
    let _source = start_at(port, &PROMPT);
    tool.expect(1, "writes may have been lost");
}

#[test]
fn a_replica_of_the_target_that_is_still_connecting_gets_the_keys() {
    let (source, target) = (server(&["SET a 1"]), server(&["CONFIG SET repl-diskless-sync-delay 3"]));
    let replica = server(&[&format!("REPLICAOF 127.0.0.1 {}", target.port)]);
    copy(&source, &replica, &[]).expect(0, EQUAL);
    assert_eq!(text(&replica, "GET a"), "1");
}

#[test]
fn a_target_that_loses_its_data_is_filled_again() {
    let (source, target) = (server(&["DEBUG POPULATE 100"]), server(&[]));
    let tool = follow(&source, &target, &[]);
    let target = restart_empty(target);
    tool.finish();
    assert_eq!(digest(&target), digest(&source));
}

#[test]
fn a_target_that_stays_away_or_joins_other_data_ends_the_copy() {
    let (source, target, other) = (server(&["SET a 1"]), server(&[]), server(&["SET own 1"]));
    let tool = follow(&source, &target, &[]);
    target.client().run(&[&format!("REPLICAOF 127.0.0.1 {}", other.port)]);
    tool.expect(1, "has other data");
    assert_eq!(text(&other, "GET own"), "1");
    let tool = follow(&source, &other, &["--replace", "--timeout", "3"]);
    other.kill();
    tool.expect(1, "Giving up");
}

#[test]
fn a_failover_by_a_sentinel_is_followed() {
    let (source, target, directory) = (server(&["SET a 1"]), server(&[]), TestDir::new("copy-sentinel"));
    let replica = replica_of(&source);
    std::fs::write(
        directory.0.join("s.conf"),
        format!("sentinel monitor main 127.0.0.1 {} 1\n", source.port),
    )
    .unwrap();
    let sentinel = Server::start(OURS, &directory.0, &["s.conf", "--sentinel"]);
    let tool = follow(&sentinel, &target, &[]);
    sentinel.wait_until("a failover begins", |client| client.ask(&["SENTINEL", "FAILOVER", "main"]).is_ok());
    replica.wait_until("it takes writes", |client| client.ask(&["RENAME", "a", "b"]).is_ok());
    // The sentinel is about to close the connections of the new primary's clients, so that is not asked.
    wait_until_equal(&server(&["SET b 1"]), &target);
    tool.finish();
}

pub fn group() -> Vec<Server> {
    let ports = [free_port(), free_port(), free_port()];
    let list = ports.map(|port| format!("127.0.0.1:{port}")).join(" ");
    let options = || {
        format!(
            "--appendonly yes --repl-diskless-sync-delay 0 --group-sentinel-port {} --group main {list}",
            free_port()
        )
    };
    ports.iter().map(|port| start_at(*port, &Vec::from_iter(options().split(' ')))).collect()
}

/// The member that has run this request, which only a primary does.
pub fn at_primary(members: &[Server], line: &str) -> usize {
    let mut found = None;
    members[0].wait_until("there is a primary", |_| {
        found = members.iter().position(|member| ask(member, line).as_error().is_none());
        found.is_some()
    });
    found.unwrap()
}

#[test]
fn groups_on_both_sides_may_lose_the_named_primary() {
    let (mut source, mut target) = (group(), group());
    let (from, to) = (at_primary(&source, "MSET a 1 b 2"), at_primary(&target, "DBSIZE"));
    let tool = follow(&source[from], &target[to], &[]);
    for members in [&source, &target] {
        let has_vote = |member: &Server| {
            ["group_state:follower", "group_state:primary"].iter().any(|it| text(member, "INFO").contains(it))
        };
        members[0].wait_until("all members vote", |_| members.iter().all(has_vote));
    }
    source.remove(from).kill();
    target.remove(to).kill();
    at_primary(&source, "DEL a");
    tool.finish();
    assert_eq!(digest(&target[at_primary(&target, "DBSIZE")]), digest(&server(&["SET b 2"])));
}

/// Moves the key `b` from the first node to the second, and calls `meanwhile` before the slot follows.
fn migrate(nodes: &[Server], meanwhile: impl FnOnce()) {
    let set = |how: &str, node: usize| {
        format!("CLUSTER SETSLOT {} {how} {}", hash_slot(b"b"), text(&nodes[node], "CLUSTER MYID"))
    };
    nodes[1].client().run(&[&set("IMPORTING", 0)]);
    nodes[0].client().run(&[&set("MIGRATING", 1), &format!("MIGRATE 127.0.0.1 {} b 0 60000", nodes[1].port)]);
    meanwhile();
    nodes.iter().rev().for_each(|node| node.client().run(&[&set("NODE", 1)]));
}

#[test]
fn slots_may_move_on_both_sides() {
    let (first, source, target, last) =
        (server(&["DEBUG POPULATE 300", "SET b 1"]), cluster(2), cluster(3), server(&[]));
    load_library(&first, 1);
    copy(&first, &source[1], &[]).expect(0, EQUAL);
    let mut tool = follow(&source[0], &target[2], &[]);
    migrate(&target, || tool.wait_for("The target: Slot"));
    migrate(&source, || tool.wait_for("The source: Slot"));
    [&first, &source[1]].iter().for_each(|server| server.client().run(&["INCR b"]));
    tool.finish();
    target.iter().for_each(|node| assert_eq!(ask(node, "FCALL one 0"), Value::Integer(1)));
    copy(&target[0], &last, &[]).expect(0, "301 keys");
    assert_eq!(digest(&last), digest(&first));
}
