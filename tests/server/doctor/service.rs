//! What the doctor says of writes, replicas and rights is compared with what real servers then do.

use serde_json::Value;

use super::{SOUND, run, wait_for};
use crate::process::{OURS, Server, TestDir};

fn start(program: &str, options: &str) -> Server {
    let (test_dir, options) = (TestDir::new("doctor"), Vec::from_iter(options.split_whitespace()));
    Server::start(program, &test_dir.0, &[&SOUND[..], &options].concat()).owning(test_dir)
}

fn pair(program: &str, options: &str) -> [Server; 2] {
    let primary = start(program, options);
    let replica = start(program, &format!("{options} --replicaof 127.0.0.1 {}", primary.port));
    primary.client().run(&["SET a 1", "WAIT 1 0"]);
    replica.wait_until("the link is up", |client| client.info("master_link_status") == "up");
    [primary, replica]
}

fn report(server: &Server, options: &str) -> Value {
    serde_json::from_slice(&run(server.port, &format!("--json --sample 0 {options}")).stdout).unwrap()
}

fn assert_writes_fail(server: &Server, options: &str, cause: &str) {
    let report = report(server, options);
    assert!(report["status"] == 2 && report["write"]["answer"] == "no", "{cause}: {report:#}");
    let finding = &report["findings"][0];
    assert!(finding["check"] == "writes-fail" && finding["problem"].to_string().contains(cause), "{finding}");
}

/// The user `blind` cannot read parameters, so that only the probe finds some causes.
fn check_refusals(program: &str) {
    let server = start(program, "--user blind on nopass ~* +@all -config");
    let mut client = server.client();
    client.run(&["SETRANGE large 5000000 x"]);
    for (change, code) in [
        ("min-replicas-to-write 3", "NOREPLICAS"),
        ("min-replicas-to-write 0 maxmemory 4mb", "OOM"),
        ("maxmemory-policy volatile-lru", "OOM"),
    ] {
        client.run(&[&format!("CONFIG SET {change}")]);
        assert!(client.ask(&["SET", "a", "1"]).as_error().unwrap().starts_with(code.as_bytes()));
        ["", "--user blind"].iter().for_each(|login| assert_writes_fail(&server, login, code));
    }
    client.run(&["CONFIG SET maxmemory 50mb", "CLIENT PAUSE 600000 WRITE"]);
    assert_writes_fail(&server, "--timeout 10", "Writes wait");
    client.run(&["CLIENT UNPAUSE"]);
    assert_eq!(report(&server, "")["write"]["answer"], "yes");
    assert_eq!(client.info("rdb_changes_since_last_save"), "1");
}

fn check_nothing_changes(program: &str) {
    let server = start(program, "--user reader on nopass +info +config|get +acl|list +pubsub");
    let text = String::from_utf8(run(server.port, "").stdout).unwrap();
    assert!(
        text.starts_with("A write would succeed now.\nA crash would lose:\n") && text.contains("1 hour"),
        "{text}"
    );
    assert_ne!(report(&server, "--user reader")["write"]["answer"], "no");
    let mut client = server.client();
    assert_eq!(["rdb_changes_since_last_save", "total_error_replies"].map(|it| client.info(it)), ["0", "0"]);
    let commands = client.ask(&["INFO", "commandstats"]);
    assert!(!String::from_utf8_lossy(commands.as_bytes().unwrap()).contains("cmdstat_set:"));
}

fn check_paused_replica(program: &str) {
    let [primary, replica] = pair(program, "");
    replica.client().run(&["CLIENT PAUSE 600000 WRITE"]);
    primary.client().run(&["SET b 1", "SET c 1"]);
    assert_eq!(wait_for(primary.port, "", 2, &["replica-behind", "no-replica"])["status"], 2);
    replica.client().run(&["CLIENT UNPAUSE"]);
    wait_for(primary.port, "", 2, &[]);
}

/// The new primary refuses the replica's login, which keeps the link down.
fn check_emptied_primary(program: &str) {
    let [primary, replica] = pair(program, "--user copier on >pw +@all --masteruser copier --masterauth pw");
    let (port, empty) = (primary.port, TestDir::new("doctor"));
    primary.kill();
    let _primary = Server::start_at(program, &empty.0, port, &SOUND);
    let report =
        wait_for(replica.port, "--ignore masterauth,users-differ", 2, &["primary-lacks-data", "no-replica"]);
    assert!(report["status"] == 2 && report["findings"][0]["fix"].to_string().contains("REPLICAOF NO ONE"));
}

fn sentinel(program: &str, primary: &Server) -> Server {
    let test_dir = TestDir::new("doctor");
    let monitor = format!("monitor m 127.0.0.1 {} 1", primary.port);
    let lines = [&monitor, "down-after-milliseconds m 200000", "auth-user m watcher", "auth-pass m pw"];
    std::fs::write(test_dir.0.join("s.conf"), lines.map(|it| format!("sentinel {it}\n")).concat()).unwrap();
    Server::start(program, &test_dir.0, &["s.conf", "--sentinel"]).owning(test_dir)
}

fn check_next_failure(program: &str) {
    let users = "--user watcher on >pw &* +@all -replicaof --user copier on >pw +psync +replconf +ping";
    let [primary, replica] = pair(program, &format!("{users} --masteruser copier --masterauth pw"));
    let sentinel = sentinel(program, &primary);
    let expect =
        |checks: &[&str]| wait_for(sentinel.port, "--ignore few-voters,users-differ,memory-full", 3, checks);
    primary.client().run(&["SETRANGE large 5000000 x"]);
    for (check, change, back) in [
        ("replication-rights", "ACL SETUSER copier -psync", "ACL SETUSER copier +psync"),
        ("sentinel-rights", "ACL SETUSER watcher -slaveof", "ACL SETUSER watcher +slaveof"),
        ("no-spare-replica", "CONFIG SET min-replicas-to-write 1", "CONFIG SET min-replicas-to-write 0"),
        ("small-replica", "CONFIG SET maxmemory 4mb", "CONFIG SET maxmemory 50mb"),
    ] {
        replica.client().run(&[change]);
        assert_eq!(expect(&[check])["status"], 2);
        replica.client().run(&[back]);
    }
    expect(&[]);
    sentinel.wait_until("it fails over", |client| {
        client.ask(&["SENTINEL", "FAILOVER", "m"]).as_error().is_none()
    });
    replica.wait_until("the rights are enough", |client| {
        client.ask(&["ROLE"]).as_values().is_some_and(|role| role[0].as_bytes() == Some(b"master"))
    });
}

fn check_many_clients(program: &str) {
    let server = start(program, "--maxclients 100");
    let _clients = Vec::from_iter((0..93).map(|_| server.connect()));
    wait_for(server.port, "--ignore no-replica", 1, &["many-clients"]);
}

#[test]
fn writes_that_fail_or_wait_are_a_danger() {
    check_refusals(OURS);
}

#[test]
fn the_report_begins_with_writes_and_losses_and_changes_nothing() {
    check_nothing_changes(OURS);
}

#[test]
fn a_paused_replica_is_not_up_to_date() {
    check_paused_replica(OURS);
}

#[test]
fn a_replica_with_the_only_copy_is_a_danger() {
    check_emptied_primary(OURS);
}

#[test]
fn what_the_next_failure_would_break_is_found() {
    check_next_failure(OURS);
    check_many_clients(OURS);
}

fn check_all(program: &str) {
    check_refusals(program);
    check_nothing_changes(program);
    check_paused_replica(program);
    check_emptied_primary(program);
    check_next_failure(program);
    check_many_clients(program);
}

#[test]
#[ignore = "needs Redis: ci/test servers"]
fn redis_gets_the_same_findings() {
    check_all("redis-server");
}

#[test]
#[ignore = "needs Valkey: ci/test servers"]
fn valkey_gets_the_same_findings() {
    check_all("valkey9-server");
}

fn assert_replica_differs(primary: &Server, sign: &str) {
    let report = wait_for(primary.port, "", 2, &["replica-differs", "no-replica"]);
    assert!(
        report["status"] == 2 && report["findings"][0]["problem"].to_string().contains(sign),
        "{report:#}"
    );
    assert_eq!(report["losses"]["crash"][1]["loses"], "unbounded");
}

#[test]
fn a_replica_that_has_lost_keys_at_an_equal_offset_is_a_danger() {
    let [primary, replica] = pair(OURS, "--replica-read-only no");
    primary.client().run(&["SELECT 3", "MSET a 1 b 2 c 3", "WAIT 1 0"]);
    wait_for(primary.port, "", 2, &[]);
    replica.client().run(&["SELECT 3", "DEL a b", "CONFIG SET replica-read-only yes"]);
    assert_replica_differs(&primary, "in database 3 it has 1 key");
}

#[test]
#[ignore = "needs Redis: ci/test servers"]
fn a_replica_of_redis_that_has_skipped_writes_is_a_danger() {
    let primary = start(OURS, "");
    // Its primary cannot ask it for its commands, and so sends it all.
    let renamed = "--rename-command COMMAND unlisted --rename-command INCR other";
    let options = format!("{renamed} --replicaof 127.0.0.1 {}", primary.port);
    let replica = start("redis-server", &options);
    primary.client().run(&["SET a 1", "WAIT 1 0"]);
    wait_for(primary.port, "", 2, &[]);
    primary.client().run(&["INCR a", "SET b 1", "WAIT 1 0"]);
    assert_replica_differs(&primary, "failed to run 1 of");
    primary.client().run(&["JSON.SET doc $ 1", "SET b 2"]);
    replica.wait_until("it has the write", |client| client.ask(&["GET", "b"]).as_bytes() == Some(b"2"));
    assert_replica_differs(&primary, "it has 2 keys");
}
