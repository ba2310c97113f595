//! Real sentinels and servers, and what operators do to them.

use std::net::TcpListener;

use seawall::protocol::client::Value;

use super::primary::{text, wait_for};
use crate::ports::free_port;
use crate::process::{Client, OURS, Server, TestDir};

const SERVER: [&str; 4] = ["--save", "", "--repl-diskless-sync-delay", "0"];

/// A process, and its directory.
struct Node {
    server: Server,
    test_dir: TestDir,
}

fn server(name: &str, follows: Option<u16>) -> Node {
    let test_dir = TestDir::new(name);
    let primary = follows.map_or("no one".to_owned(), |port| format!("127.0.0.1 {port}"));
    let options = [&SERVER[..], &["--replicaof", &primary]].concat();
    Node { server: Server::start_at(OURS, &test_dir.0, free_port(), &options), test_dir }
}

/// A sentinel with short periods.
fn sentinel(name: &str, primary: u16, more: &str) -> Node {
    let test_dir = TestDir::new(name);
    let file = test_dir.0.join("sentinel.conf");
    let lines =
        format!("sentinel monitor main 127.0.0.1 {primary} 2\nsentinel down-after-milliseconds main 4000\n");
    std::fs::write(&file, lines + more).unwrap();
    let options = [file.to_str().unwrap(), "--sentinel", "--logfile", "log"];
    let server = Server::start(OURS, &test_dir.0, &options);
    server.client().run(&["SENTINEL DEBUG publish-period 500 info-period 500"]);
    Node { server, test_dir }
}

fn three_sentinels(name: &str, primary: u16, replicas: usize) -> [Node; 3] {
    let sentinels = [1, 2, 3].map(|number| sentinel(&format!("{name}-sentinel-{number}"), primary, ""));
    let known = format!("slaves={replicas},sentinels=3");
    for node in &sentinels {
        node.server.wait_until("all have met", |client| client.info("master0").contains(&known));
    }
    sentinels
}

fn log(node: &Node) -> String {
    std::fs::read_to_string(node.test_dir.0.join("log")).unwrap()
}

/// Waits until one of the sentinels has logged one of these events.
fn wait_for_event(sentinels: &[Node], events: &[&str]) {
    let has_one = |node: &Node| events.iter().any(|event| log(node).contains(event));
    sentinels[0].server.wait_until(events[0], |_| sentinels.iter().any(has_one));
}

fn is_primary(client: &mut Client) -> bool {
    client.info("role") == "master"
}

#[test]
fn a_primary_that_restarts_from_an_old_file_as_its_own_replica_does_not_roll_its_replica_back() {
    let Node { server: primary, test_dir } = server("own-primary", None);
    let (port, replica) = (primary.port, server("own-replica", Some(primary.port)));
    primary.client().run(&["SET key old"]);
    wait_for(&replica.server, "key", "old");
    let sentinels = three_sentinels("own", port, 1);
    primary.client().run(&["SAVE", "SET key new"]);
    wait_for(&replica.server, "key", "new");
    primary.kill();
    let own = format!("127.0.0.1 {port}");
    let restarted = Server::start_at(OURS, &test_dir.0, port, &[&SERVER[..], &["--slaveof", &own]].concat());
    wait_for_event(&sentinels, &["+switch-master", "+restore-master"]);
    assert!(is_primary(&mut replica.server.client()));
    wait_for(&restarted, "key", "new");
}

#[test]
fn sentinels_whose_files_were_put_back_make_no_second_primary() {
    let primary = server("back-primary", None);
    let former = server("back-former", Some(primary.server.port));
    primary.server.client().run(&["SET key 1"]);
    wait_for(&former.server, "key", "1");
    let sentinels = three_sentinels("back", former.server.port, 0);
    wait_for_event(&sentinels, &["+master-is-slave", "+restore-master"]);
    assert!(!is_primary(&mut former.server.client()));
}

#[test]
fn entries_that_are_left_from_replaced_machines_stop_no_writes() {
    let primary = server("stale-primary", None);
    let replica = server("stale-replica", Some(primary.server.port));
    let silent = [(); 5].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    let ports = silent.each_ref().map(|listener| listener.local_addr().unwrap().port());
    let entry = |port: &u16| format!("sentinel known-sentinel main 127.0.0.1 {port} {port:040}\n");
    let entries: String = ports[1..].iter().map(entry).collect();
    let entries = format!("{entries}sentinel known-replica main 127.0.0.1 {}\n", ports[0]);
    let sentinels = [sentinel("stale-sentinel", primary.server.port, &entries)];
    // A fence begins before its members are considered down.
    wait_for_event(&sentinels, &["+sdown sentinel"]);
    assert!(!log(&sentinels[0]).contains("+fence"));
    assert_eq!(primary.server.client().ask(&["INCR", "count"]), Value::Integer(1));
    wait_for(&replica.server, "count", "1");
}

#[test]
fn a_file_with_spellings_that_redis_accepts_is_read() {
    let more = "sentinel failover-timeout main 7000ms\nsentinel parallel-syncs main -1\n\
                sentinel announce-port \"\"\nsentinel known-replica main 127.1 2\n";
    let node = sentinel("spellings", 1, more);
    let mut client = node.server.client();
    assert_eq!(text(&mut client, &["SENTINEL", "FLUSHCONFIG"]), "OK");
    let saved = std::fs::read_to_string(node.test_dir.0.join("sentinel.conf")).unwrap();
    assert!(
        saved.contains("failover-timeout main 7000\n") && saved.contains("main 127.0.0.1 2\n"),
        "{saved}"
    );
}
