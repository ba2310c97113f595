//! The tools while primaries fail and are replaced, and while they are interrupted themselves.

use seawall::protocol::client::Value;

use super::whole::with_replica;
use super::{PROMPT, Running, address, digest, files, refuse, restored, succeed};
use crate::process::{Client, OURS, Server, TestDir};
use crate::sample;

/// It fails over only when it is told to.
pub fn sentinel(program: &str, primary: &Server) -> Server {
    let home = TestDir::new("sentinel");
    let text = format!("sentinel monitor main 127.0.0.1 {} 2\n", primary.port);
    std::fs::write(home.0.join("sentinel.conf"), text).unwrap();
    let sentinel = Server::start(program, &home.0, &["sentinel.conf", "--sentinel"]).owning(home);
    sentinel.wait_until("it knows the replica's run ID", |client| knows_run_id(client).unwrap_or(false));
    sentinel
}

/// The tools identify a replica by that ID. A sentinel learns it from the replica, after it has the address.
fn knows_run_id(sentinel: &mut Client) -> Option<bool> {
    let replicas = sentinel.ask(&["SENTINEL", "REPLICAS", "main"]);
    let fields = replicas.as_values()?.first()?.as_values()?;
    let pair = fields.chunks(2).find(|pair| pair[0].as_bytes() == Some(b"runid"))?;
    Some(!pair[1].as_bytes()?.is_empty())
}

fn fail_over(sentinel: &Server) {
    sentinel
        .wait_until("a failover begins", |it| it.ask(&["SENTINEL", "FAILOVER", "main"]).as_error().is_none());
}

#[test]
fn a_backup_waits_for_the_failover() {
    let (test_dir, (primary, replica)) = (TestDir::new("failover"), with_replica(OURS));
    let sentinel = sentinel(OURS, &primary);
    primary.kill();
    replica.wait_until("its link is down", |client| client.info("master_link_status") == "down");
    refuse(&test_dir, &["backup", &address(&sentinel), "new", "--wait", "0"], "--allow-stale");
    let mut backup = Running::start(&test_dir, &["backup", &address(&sentinel), "new"]);
    backup.wait_for("Waiting");
    fail_over(&sentinel);
    backup.ends(true, "complete: 2 keys");
}

#[test]
fn a_primary_that_returns_empty_is_not_what_was_waited_for() {
    let (test_dir, (primary, replica)) = (TestDir::new("returns"), with_replica(OURS));
    let (port, home) = (primary.port, TestDir::new("empty"));
    primary.kill();
    let mut backup = Running::start(&test_dir, &["backup", &address(&replica), "new", "--wait", "100"]);
    backup.wait_for("Waiting");
    let _empty = Server::start_at(OURS, &home.0, port, &PROMPT);
    replica.client().run(&["REPLICAOF NO ONE", &format!("REPLICAOF 127.0.0.1 {port}")]);
    backup.ends(false, "other data than when the backup began");
}

fn stale_copy_is_taken(program: &str) {
    let (test_dir, (primary, replica)) = (TestDir::new("orphan"), with_replica(program));
    let mut client = primary.client();
    sample::fill(&mut client);
    client.ask(&[
        "FUNCTION",
        "LOAD",
        "#!lua name=own\nredis.register_function('own', function() return 7 end)",
    ]);
    client.run(&["SELECT 9", "SET timed 1 PXAT 4000000000000", "WAIT 1 0"]);
    succeed(&test_dir, &["backup", &address(&primary), "fresh"]);
    primary.kill();
    replica.wait_until("its link is down", |client| client.info("master_link_status") == "down");
    let text = succeed(&test_dir, &["backup", &address(&replica), "stale", "--allow-stale"]);
    assert!(text.contains("stale may lack writes"), "{text}");
    let copy = restored(&test_dir, &["stale"]);
    assert_eq!(digest(&copy), digest(&restored(&test_dir, &["fresh"])));
    assert_eq!(copy.client().ask(&["FCALL", "own", "0"]), Value::Integer(7));
    assert_eq!(digest(&Server::start(program, &test_dir.0.join("stale"), &PROMPT)), digest(&replica));
}

#[test]
fn a_replica_without_a_primary_gives_its_data_on_request() {
    stale_copy_is_taken(OURS);
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn replicas_of_other_servers_give_their_data_on_request() {
    ["redis-server", "redis88-server", "valkey9-server"].into_iter().for_each(stale_copy_is_taken);
}

/// Backs a server up, empties it, and begins a restore whose first write waits for CLIENT UNPAUSE.
fn paused_restore(test_dir: &TestDir, server: &Server, into: &Server) -> Running {
    succeed(test_dir, &["backup", &address(server), "backup"]);
    server.client().run(&["FLUSHALL", "CLIENT PAUSE 100000 WRITE"]);
    let restore = Running::start(test_dir, &["restore", "backup", "--into", &address(into)]);
    server.wait_until("the tool writes", |client| {
        let list = String::from_utf8_lossy(client.ask(&["CLIENT", "LIST"]).as_bytes().unwrap()).into_owned();
        list.lines().any(|it| it.contains("flags=b") && !it.contains("name=sentinel"))
    });
    restore
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn a_restore_follows_a_failover_of_redis() {
    let (test_dir, (primary, replica)) = (TestDir::new("replaced"), with_replica("redis-server"));
    let sentinel = sentinel("redis-server", &primary);
    let restore = paused_restore(&test_dir, &primary, &sentinel);
    fail_over(&sentinel);
    sentinel.wait_until("it is promoted", |client| client.info("master0").contains(&address(&replica)));
    primary.client().run(&["CLIENT UNPAUSE"]);
    restore.ends(true, "Sending all keys again");
    assert_eq!(replica.client().ask(&["DBSIZE"]), Value::Integer(2));
}

#[test]
fn a_restore_begins_again_after_a_lost_connection() {
    let (test_dir, server) = (TestDir::new("resent"), Server::ours(&PROMPT));
    server.client().run(&["MSET a 1 b 2"]);
    let (before, restore) = (digest(&server), paused_restore(&test_dir, &server, &server));
    server.client().run(&["CLIENT KILL TYPE normal", "CLIENT UNPAUSE"]);
    restore.ends(true, "Sending all keys again");
    assert_eq!(digest(&server), before);
}

#[test]
fn restored_keys_survive_a_kill_of_a_server_without_an_aof() {
    let (test_dir, home, source) = (TestDir::new("saved"), TestDir::new("target"), Server::ours(&PROMPT));
    source.client().run(&["MSET a 1 b 2"]);
    succeed(&test_dir, &["backup", &address(&source), "backup"]);
    let target = Server::start(OURS, &home.0, &[]);
    succeed(&test_dir, &["restore", "backup", "--into", &address(&target)]);
    target.kill();
    let target = Server::start(OURS, &home.0, &[]);
    assert_eq!(digest(&target), digest(&source));
    let before = files(&home.0);
    target.client().run(&["DEL a b"]);
    succeed(&home, &["restore", ".", "--pattern", "a", "--into", &address(&target)]);
    assert!(files(&home.0) == before, "the source was replaced");
}

#[test]
fn an_interrupted_restore_says_what_is_left() {
    let (test_dir, server) = (TestDir::new("interrupted"), Server::ours(&PROMPT));
    server.client().run(&["SET a 1"]);
    let restore = paused_restore(&test_dir, &server, &server);
    restore.signal("TERM");
    restore.ends(false, "a part of the data");
}

#[test]
fn an_interrupted_or_killed_backup_can_be_repeated() {
    for (signal, text) in [("TERM", "Nothing is left"), ("KILL", "")] {
        let (test_dir, server) =
            (TestDir::new("again"), Server::ours(&["--repl-diskless-sync-delay", "100"]));
        let words = ["backup", &address(&server), "new"];
        let backup = Running::start(&test_dir, &words);
        server.wait_until("the tool waits", |client| client.info("connected_slaves") == "1");
        backup.signal(signal);
        backup.ends(false, text);
        assert_eq!(files(&test_dir.0).is_empty(), signal == "TERM");
        server.client().run(&["CONFIG SET repl-diskless-sync-delay 0"]);
        succeed(&test_dir, &words);
    }
}
