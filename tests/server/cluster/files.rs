//! nodes.conf and its lock.

use crate::ports::free_port;
use crate::process::{Client, OURS, Server, TestDir, ok};

pub fn spawn_with(test_dir: &TestDir, options: &[&str]) -> Server {
    let common = ["--cluster-enabled", "yes", "--cluster-port", &free_port().to_string(), "--logfile", "log"];
    Server::spawn(OURS, &test_dir.0, &[&common, options].concat())
}

fn spawn(test_dir: &TestDir) -> Server {
    spawn_with(test_dir, &[])
}

pub fn start(test_dir: &TestDir) -> Server {
    let server = spawn(test_dir);
    server.wait_until("it serves", |client| client.ask(&["PING"]).as_error().is_none());
    server
}

fn assert_refused(test_dir: &TestDir, reason: &str) {
    assert_eq!(spawn(test_dir).ended().code(), Some(1));
    let log = std::fs::read_to_string(test_dir.0.join("log")).unwrap();
    assert!(log.contains(reason), "{log}");
}

#[test]
fn the_lock_outlasts_saves_and_ends_with_the_process() {
    let test_dir = TestDir::new("cluster-lock");
    let first = start(&test_dir);
    let id = first.client().ask(&["CLUSTER", "MYID"]);
    first.client().run(&["CLUSTER ADDSLOTSRANGE 0 16383"]);
    assert_refused(&test_dir, "already used by a different cluster node");
    first.kill();
    let second = start(&test_dir);
    assert_eq!(second.client().ask(&["CLUSTER", "MYID"]), id);
    second.client().run(&["SET a 1"]);
}

#[test]
fn the_lock_of_redis_is_respected() {
    let test_dir = TestDir::new("cluster-stock-lock");
    let file = std::fs::File::create(test_dir.0.join("nodes.conf")).unwrap();
    file.lock().unwrap();
    assert_refused(&test_dir, "already used by a different cluster node");
}

#[test]
fn a_damaged_file_is_refused_and_left_as_it_is() {
    let test_dir = TestDir::new("cluster-damaged");
    let (path, text) =
        (test_dir.0.join("nodes.conf"), format!("{:040} :1@2 myself,master - 0 0 1 connected 0-99999\n", 1));
    std::fs::write(&path, &text).unwrap();
    assert_refused(&test_dir, "line 1: invalid slot \"0-99999\"");
    assert_eq!(std::fs::read_to_string(path).unwrap(), text);
}

#[test]
fn data_of_a_single_server_are_taken_over_unless_they_are_in_other_databases() {
    let test_dir = TestDir::new("cluster-data");
    Server::start(OURS, &test_dir.0, &[]).client().run(&["SET a 1", "SAVE"]);
    let nodes = start(&test_dir).client().ask(&["CLUSTER", "NODES"]);
    assert!(nodes.as_bytes().unwrap().ends_with(b" connected 15495\n"), "{nodes:?}");
    Server::start(OURS, &test_dir.0, &[]).client().run(&["SELECT 1", "SET a 1", "SAVE"]);
    assert_refused(&test_dir, "cluster mode");
}

/// Starts node 1 with these lines. Node 2 is a primary that does not run.
fn start_from(test_dir: &TestDir, myself: &str, end: &str) -> Server {
    let other = format!("{:040} :60000 master - 0 0 2 connected 1-16383", 2);
    let text = format!("{:040} :1@2 myself,{myself}\n{other}\nvars currentEpoch 2 lastVoteEpoch 0\n{end}", 1);
    std::fs::write(test_dir.0.join("nodes.conf"), text).unwrap();
    let mut server = spawn(test_dir);
    while Client::open(server.port).is_none() {
        assert!(!server.has_ended(), "it does not start");
        std::thread::sleep(std::time::Duration::from_millis(5));
    }
    server
}

#[test]
fn a_replica_whose_primary_is_not_in_the_file_starts_and_can_be_repaired() {
    for primary in ["-".into(), format!("{:040}", 3)] {
        let test_dir = TestDir::new("cluster-no-primary");
        let server = start_from(&test_dir, &format!("slave {primary} 0 0 1 connected"), "\0\0");
        server.client().run(&["CLUSTER SAVECONFIG", "CLUSTER SHARDS", "CLUSTER RESET", "CLUSTER ADDSLOTS 0"]);
    }
}

#[test]
fn only_what_promises_something_waits_for_the_disk() {
    let test_dir = TestDir::new("cluster-news");
    let (server, path) =
        (start_from(&test_dir, "master - 0 0 1 connected", ""), test_dir.0.join("nodes.conf"));
    let mut client = server.client();
    client.run(&["CLUSTER SAVECONFIG"]);
    // No file can be renamed to the name of a directory.
    while std::fs::remove_file(&path).and_then(|()| std::fs::create_dir(&path)).is_err() {}
    let mut give = |node: u8| client.ask(&["CLUSTER", "SETSLOT", "0", "NODE", &format!("{node:040}")]);
    assert_eq!(give(2), ok());
    assert!(give(1).as_error().is_some_and(|error| error.starts_with(b"ERR error saving")));
}
