//! Shutdown of real nodes by SHUTDOWN, SIGTERM and SIGINT, with replicas, scripts and saves that delay it.

use seawall::protocol::client::Value;

use crate::process::{Client, OURS, Server, TestDir, ok, temporary};

/// A timeout that is longer than any test.
const FOR_EVER: &[&str] = &["--shutdown-timeout", "100000"];
const FAILED: &[u8] = b"ERR Errors trying to SHUTDOWN. Check logs.";

/// A primary, and a replica that is stopped. Some writes are only on the primary.
struct Pair {
    primary: Server,
    replica: Server,
    _test_dirs: [TestDir; 2],
}

const KEYS: i64 = 30;

fn pair(name: &str, options: &[&str]) -> Pair {
    let test_dirs = [TestDir::new(&format!("{name}-primary")), TestDir::new(&format!("{name}-replica"))];
    let primary = Server::start(OURS, &test_dirs[0].0, options);
    let follow = format!("127.0.0.1 {}", primary.port);
    let replica = Server::start(OURS, &test_dirs[1].0, &["--save", "", "--replicaof", &follow]);
    replica.wait_until("it follows", |client| client.info("master_link_status") == "up");
    primary.wait_until("it is online", |client| client.info("slave0").contains("state=online"));
    replica.signal("STOP");
    let (mut client, value) = (primary.client(), "x".repeat(1 << 20));
    for key in 0..KEYS {
        assert_eq!(client.ask(&["SET", &format!("key:{key}"), &value]), ok());
    }
    Pair { primary, replica, _test_dirs: test_dirs }
}

fn is_ending(client: &mut Client) -> bool {
    let reply = client.ask(&["INFO", "server"]);
    String::from_utf8_lossy(reply.as_bytes().unwrap_or_default()).contains("shutdown_in_milliseconds:")
}

/// Continues the replica, and promotes it once the old primary has ended. Returns the number of its keys.
fn promoted(Pair { mut primary, replica, _test_dirs }: Pair) -> Value {
    replica.signal("CONT");
    assert!(primary.ended().success());
    let mut client = replica.client();
    client.run(&["REPLICAOF NO ONE"]);
    client.ask(&["DBSIZE"])
}

#[test]
fn replicas_get_everything_before_the_node_ends() {
    for how in ["TERM", "INT", "SHUTDOWN", "SHUTDOWN NOSAVE"] {
        let pair = pair("catch-up", FOR_EVER);
        let mut client = pair.primary.client();
        match how.strip_prefix("SHUTDOWN") {
            Some(_) => client.send(&how.split(' ').collect::<Vec<_>>()),
            None => pair.primary.signal(how),
        }
        pair.primary.wait_until("it ends", is_ending);
        // A write at this point would be lost, so it waits, even after CLIENT UNPAUSE.
        let mut writer = pair.primary.client();
        writer.send(&["SET", "late", "1"]);
        let mut other = pair.primary.client();
        other.run(&["CLIENT UNPAUSE"]);
        assert_eq!(other.ask(&["DBSIZE"]), Value::Integer(KEYS), "{how}");
        assert_eq!(promoted(pair), Value::Integer(KEYS), "{how}");
        assert!(writer.receive().as_error().is_some(), "{how}");
    }
}

#[test]
fn replicas_get_what_was_acknowledged_before_a_script_that_never_ends() {
    let pair = pair("script", &["--shutdown-timeout", "100000", "--save", "", "--busy-reply-threshold", "1"]);
    let mut client = pair.primary.client();
    client.send(&["EVAL", "redis.call('set', 'half', 1) while true do end", "0"]);
    pair.primary.wait_until("it is busy", |client| {
        client.ask(&["PING"]).as_error().is_some_and(|text| text.starts_with(b"BUSY"))
    });
    pair.primary.signal("TERM");
    assert_eq!(promoted(pair), Value::Integer(KEYS));
}

#[test]
fn replicas_are_not_waited_for_after_the_time_is_over_or_with_now() {
    let mut given_up = pair("time-over", &["--shutdown-timeout", "1"]);
    given_up.primary.client().send(&["SHUTDOWN"]);
    assert!(given_up.primary.ended().success());
    let mut given_up = pair("now", FOR_EVER);
    let mut patient = given_up.primary.client();
    patient.send(&["SHUTDOWN"]);
    given_up.primary.wait_until("it ends", is_ending);
    given_up.primary.client().send(&["SHUTDOWN", "NOW"]);
    assert!(given_up.primary.ended().success());
}

#[test]
fn an_aborted_shutdown_is_answered_and_leaves_the_node_serving() {
    let pair = pair("abort", FOR_EVER);
    let mut askers = [pair.primary.client(), pair.primary.client()];
    for asker in &mut askers {
        asker.send(&["SHUTDOWN"]);
    }
    pair.primary.wait_until("it ends", is_ending);
    let mut writer = pair.primary.client();
    writer.send(&["SET", "late", "1"]);
    let mut client = pair.primary.client();
    assert_eq!(client.ask(&["SHUTDOWN", "ABORT"]), ok());
    for asker in &mut askers {
        // The second client may have asked after the first shutdown had ended.
        assert_eq!(asker.receive().as_error(), Some(FAILED));
    }
    assert_eq!(writer.receive(), ok());
    assert!(!is_ending(&mut client));
    assert_eq!(client.ask(&["SHUTDOWN", "ABORT"]).as_error(), Some(&b"ERR No shutdown in progress."[..]));
    client.send(&["SHUTDOWN"]);
    assert_eq!(promoted(pair), Value::Integer(KEYS + 1));
}

#[test]
fn a_second_interrupt_ends_the_node_at_once() {
    let mut pair = pair("insist", FOR_EVER);
    pair.primary.signal("TERM");
    pair.primary.wait_until("it ends", is_ending);
    pair.primary.signal("INT");
    assert_eq!(pair.primary.ended().code(), Some(1));
}

#[test]
fn a_node_that_cannot_save_serves_on_unless_it_is_forced() {
    let test_dir = TestDir::new("cannot-save");
    let mut server = Server::start(OURS, &test_dir.0, &["--save", "3600 1", "--logfile", "log"]);
    let mut client = server.client();
    client.run(&["SET a 1"]);
    // A directory with the name of the temporary file makes the save fail.
    std::fs::create_dir(temporary(&test_dir, &server)).unwrap();
    assert_eq!(client.ask(&["SHUTDOWN"]).as_error(), Some(FAILED));
    // Only a failed background save makes the server refuse writes.
    assert!(client.ask(&["SAVE"]).as_error().is_some());
    client.run(&["SET a 2", "PING"]);
    server.signal("TERM");
    server.wait_until("it has given up", |client| !is_ending(client));
    client.run(&["SET a 3"]);
    let log = || std::fs::read_to_string(test_dir.0.join("log")).unwrap();
    assert!(log().contains("Error trying to save the DB, can't exit.") && !log().contains("Exit anyway"));
    client.send(&["SHUTDOWN", "FORCE"]);
    assert!(server.ended().success());
    assert!(log().contains("Error trying to save the DB. Exit anyway."));
}

/// A server with an outdated AOF. The directory that is returned makes the first rewrite of a new one fail.
fn with_failed_first_rewrite(test_dir: &TestDir) -> (Server, std::path::PathBuf) {
    let server = Server::start(OURS, &test_dir.0, &["--appendonly", "yes", "--logfile", "log"]);
    let obstacle = test_dir.0.join("appendonlydir/temp-appendonly.aof.base");
    server.client().run(&["SET a old", "CONFIG SET appendonly no", "SET a new"]);
    std::fs::create_dir(&obstacle).unwrap();
    server.client().run(&["CONFIG SET appendonly yes"]);
    server.wait_until("the rewrite has failed", |client| client.info("aof_last_bgrewrite_status") == "err");
    (server, obstacle)
}

/// A signal is refused if it meets a rewrite that the server has repeated by itself.
fn terminate(mut server: Server) {
    let has_ended = (0..600).any(|_| {
        server.signal("TERM");
        std::thread::sleep(std::time::Duration::from_millis(100));
        server.has_ended()
    });
    assert!(has_ended && server.ended().success());
}

#[test]
fn an_aof_that_waits_for_its_first_rewrite_is_written_before_the_end() {
    let test_dir = TestDir::new("first-rewrite");
    let (server, obstacle) = with_failed_first_rewrite(&test_dir);
    std::fs::remove_dir(obstacle).unwrap();
    terminate(server);
    let server = Server::start(OURS, &test_dir.0, &["--appendonly", "yes"]);
    assert_eq!(server.client().ask(&["GET", "a"]).as_bytes(), Some(&b"new"[..]));
}

#[test]
fn a_first_rewrite_that_fails_again_is_logged_and_does_not_keep_the_node() {
    let test_dir = TestDir::new("no-first-rewrite");
    terminate(with_failed_first_rewrite(&test_dir).0);
    let log = std::fs::read_to_string(test_dir.0.join("log")).unwrap();
    assert!(log.contains("The initial AOF was not written"), "{log}");
}

#[test]
fn a_script_that_never_ends_does_not_keep_a_node_that_need_not_save() {
    let test_dir = TestDir::new("script");
    let options = ["--save", "3600 1", "--busy-reply-threshold", "10"];
    let mut server = Server::start(OURS, &test_dir.0, &options);
    let mut script = server.client();
    script.send(&["EVAL", "redis.call('set', 'a', 1) while true do end", "0"]);
    server.wait_until("it is busy", |client| client.ask(&["PING"]).as_error().is_some());
    server.signal("TERM");
    let mut client = server.client();
    let busy = client.ask(&["SHUTDOWN"]);
    assert!(busy.as_error().is_some_and(|text| text.starts_with(b"BUSY")), "{busy:?}");
    client.send(&["SHUTDOWN", "NOSAVE"]);
    assert!(server.ended().success());
}

#[test]
fn a_save_that_is_given_up_leaves_no_file() {
    let test_dir = TestDir::new("given-up");
    for how in [&["SHUTDOWN", "NOSAVE"][..], &["SHUTDOWN", "SAVE"]] {
        let mut server = Server::start(OURS, &test_dir.0, &["--save", ""]);
        let mut client = server.client();
        client.run(&["DEBUG POPULATE 300000 key 8", "BGSAVE"]);
        client.send(how);
        assert!(server.ended().success());
        assert!(!temporary(&test_dir, &server).exists(), "{how:?}");
    }
    assert!(test_dir.dump().exists());
}

/// A primary with a replica in sync, and a client that listens as a sentinel does.
fn watched_pair(name: &str, options: &[&str]) -> (Pair, Client) {
    let pair = pair(name, options);
    pair.replica.signal("CONT");
    let mut sentinel = pair.primary.client();
    sentinel.run(&["SUBSCRIBE __sentinel__:hello"]);
    (pair, sentinel)
}

#[test]
fn a_primary_asks_its_sentinels_and_serves_until_a_replica_has_taken_over() {
    let (mut pair, mut sentinel) =
        watched_pair("ask", &[FOR_EVER, &["--shutdown-on-sigterm", "failover"]].concat());
    pair.primary.signal("TERM");
    assert_eq!(sentinel.receive().as_values().unwrap()[2].as_bytes(), Some(&b"shutdown"[..]));
    let mut client = pair.primary.client();
    assert_eq!(client.info("shutdown_failover_requested"), "1");
    client.run(&["SET late 1", "FAILOVER"]);
    assert!(pair.primary.ended().success());
    let mut client = pair.replica.client();
    assert_eq!((client.info("role"), client.ask(&["DBSIZE"])), ("master".into(), Value::Integer(KEYS + 1)));
}

#[test]
fn a_request_to_sentinels_can_be_aborted_and_ends_by_itself() {
    let (mut pair, mut sentinel) = watched_pair("unheard", FOR_EVER);
    let (mut asker, mut client) = (pair.primary.client(), pair.primary.client());
    asker.send(&["SHUTDOWN", "FAILOVER"]);
    sentinel.receive();
    client.run(&["SHUTDOWN ABORT", "SET a 1", "CONFIG SET shutdown-timeout 1"]);
    assert_eq!(asker.receive().as_error(), Some(FAILED));
    asker.send(&["SHUTDOWN", "FAILOVER", "NOSAVE"]);
    assert!(pair.primary.ended().success());
}

/// A cluster of one shard. The first node is its primary.
fn shard(test_dirs: &[TestDir]) -> Vec<Server> {
    let bus_ports: Vec<String> = test_dirs.iter().map(|_| crate::ports::free_port().to_string()).collect();
    let start = |(test_dir, bus_port): (&TestDir, &String)| {
        let options =
            ["--cluster-enabled", "yes", "--cluster-port", bus_port, "--repl-diskless-sync-delay", "0"];
        Server::start(
            OURS,
            &test_dir.0,
            &[&options, FOR_EVER, &["--cluster-manual-failover-timeout", "60000"]].concat(),
        )
    };
    let nodes: Vec<Server> = test_dirs.iter().zip(&bus_ports).map(start).collect();
    let mut primary = nodes[0].client();
    primary.run(&["CLUSTER ADDSLOTSRANGE 0 16383"]);
    let id = String::from_utf8_lossy(primary.ask(&["CLUSTER", "MYID"]).as_bytes().unwrap()).into_owned();
    for (node, bus_port) in nodes.iter().zip(&bus_ports).skip(1) {
        primary.run(&[&format!("CLUSTER MEET 127.0.0.1 {} {bus_port}", node.port)]);
        node.wait_until("it knows the primary", |client| client.ask(&["CLUSTER", "REPLICATE", &id]) == ok());
    }
    nodes[0].wait_until("its replicas are known and in sync", |client| {
        let count = nodes.len() - 1;
        client.ask(&["CLUSTER", "REPLICAS", &id]).as_values().map(<[Value]>::len) == Some(count)
            && client.ask(&["SET", "a", "0"]) == ok()
            && client.ask(&["WAIT", &count.to_string(), "100"]) == Value::Integer(count as i64)
    });
    nodes
}

#[test]
fn in_a_cluster_the_replica_that_is_in_sync_takes_over_with_all_writes() {
    let test_dirs = ["heir-1", "heir-2", "heir-3"].map(TestDir::new);
    let mut nodes = shard(&test_dirs);
    nodes[1].signal("STOP");
    let mut client = nodes[0].client();
    client.run(&["SET a 1"]);
    client.send(&["SHUTDOWN", "FAILOVER", "SAFE"]);
    assert!(nodes[0].ended().success());
    assert_eq!(nodes[2].client().info("role"), "master");
    nodes[2].wait_until("it serves the write", |client| client.ask(&["GET", "a"]).as_bytes() == Some(b"1"));
}

#[test]
fn safe_keeps_a_primary_with_slots_running_unless_it_is_forced() {
    let test_dirs = [TestDir::new("safe")];
    let mut nodes = shard(&test_dirs);
    let mut client = nodes[0].client();
    assert_eq!(client.ask(&["SHUTDOWN", "SAFE"]).as_error(), Some(FAILED));
    assert_eq!(client.ask(&["SHUTDOWN", "SAFE", "FAILOVER"]).as_error(), Some(FAILED));
    client.run(&["SET a 1"]);
    client.send(&["SHUTDOWN", "SAFE", "FAILOVER", "FORCE"]);
    assert!(nodes[0].ended().success());
}
