//! A real server as the primary, if one is installed.

use super::primary::{role, text, wait_for};
use crate::process::{Client, OURS, Server, TestDir};

/// Starts Redis 7.0.
fn redis(test_dir: &TestDir) -> Server {
    start(test_dir, "redis-server")
}

/// Starts this program.
fn start(test_dir: &TestDir, program: &str) -> Server {
    let options = ["--save", "", "--repl-diskless-sync-delay", "0", "--repl-ping-replica-period", "3600"];
    Server::start(program, &test_dir.0, &options)
}

fn write(client: &mut Client, round: usize) {
    let words = [
        format!("SET s{round} {round}"),
        format!("RPUSH l {round} x y"),
        "LPOP l".into(),
        format!("SADD set {round} b c"),
        "SPOP set".into(),
        format!("HSET h f{round} v"),
        format!("ZADD z {round} m{round}"),
        format!("XADD x MAXLEN ~ 10 * f {round}"),
        format!("SET e{round} 1 EX 1000"),
        format!("PFADD p {round}"),
    ];
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    client.run(&words);
    client.ask(&[
        "EVAL",
        "redis.call('incr', KEYS[1]); return redis.call('sadd', KEYS[2], math.random(1000))",
        "2",
        "n",
        "set",
    ]);
    client.run(&["MULTI", "INCR n", "SELECT 2", "INCR n", "EXEC", "SELECT 0"]);
}

/// Waits until our server has caught up, and checks that both have the same data.
fn agree(ours: &Server, theirs: &Server) {
    let mut theirs = theirs.client();
    let end: i64 = theirs.info("master_repl_offset").parse().unwrap();
    ours.wait_until("it has followed", |client| role(client).1 >= end);
    let mut ours = ours.client();
    for db in ["0", "2"] {
        ours.ask(&["SELECT", db]);
        theirs.ask(&["SELECT", db]);
        assert_eq!(ours.ask(&["DBSIZE"]), theirs.ask(&["DBSIZE"]));
        for key in ["s1", "n", "e3"] {
            assert_eq!(text(&mut ours, &["GET", key]), text(&mut theirs, &["GET", key]));
        }
        for words in [
            &["LRANGE", "l", "0", "-1"][..],
            &["SORT_RO", "set", "ALPHA"],
            &["HLEN", "h"],
            &["ZRANGE", "z", "0", "-1", "WITHSCORES"],
            &["XRANGE", "x", "-", "+"],
            &["PFCOUNT", "p"],
            &["PEXPIRETIME", "e3"],
        ] {
            assert_eq!(ours.ask(words), theirs.ask(words), "{words:?}");
        }
    }
}

#[test]
#[ignore = "needs Redis: ci/test servers"]
fn a_real_server_is_followed() {
    let (test_dir, our_dir) = (TestDir::new("redis"), TestDir::new("of-redis"));
    let primary = redis(&test_dir);
    let mut client = primary.client();
    (0..20).for_each(|round| write(&mut client, round));
    let follow = format!("127.0.0.1 {}", primary.port);
    let ours = Server::start(OURS, &our_dir.0, &["--save", "", "--replicaof", &follow]);
    wait_for(&ours, "s1", "1");
    (20..60).for_each(|round| write(&mut client, round));
    agree(&ours, &primary);
    // The link breaks, and a partial resync follows.
    client.ask(&["CLIENT", "KILL", "TYPE", "replica"]);
    (60..80).for_each(|round| write(&mut client, round));
    agree(&ours, &primary);
    assert_eq!(client.info("sync_partial_ok"), "1");
    assert_eq!(client.info("sync_full"), "1");
    // The two servers exchange their roles.
    ours.client().run(&["REPLICAOF NO ONE", "SET s1 promoted"]);
    client.run(&[&format!("REPLICAOF 127.0.0.1 {}", ours.port)]);
    wait_for(&primary, "s1", "promoted");
    assert_eq!(ours.client().info("sync_full"), "0", "it goes on by the name that both know");
}

#[test]
#[ignore = "needs Redis: ci/test servers"]
fn a_killed_replica_gets_a_partial_resync_from_a_real_server() {
    let (test_dir, our_dir) = (TestDir::new("redis-stays"), TestDir::new("killed-replica"));
    let primary = redis(&test_dir);
    let mut client = primary.client();
    let follow = format!("127.0.0.1 {}", primary.port);
    let options = ["--save", "", "--appendonly", "yes", "--appendfsync", "always", "--replicaof", &follow];
    for life in 0..3 {
        (life * 20..life * 20 + 10).for_each(|round| write(&mut client, round));
        let ours = Server::start(OURS, &our_dir.0, &options);
        wait_for(&ours, &format!("s{}", life * 20), &(life * 20).to_string());
        ours.wait_until("the AOF is in force", |client| {
            client.info("aof_rewrite_in_progress") == "0" && client.info("aof_rewrite_scheduled") == "0"
        });
        (life * 20 + 10..life * 20 + 20).for_each(|round| write(&mut client, round));
        let end: i64 = client.info("master_repl_offset").parse().unwrap();
        ours.wait_until("it has followed", |client| role(client).1 >= end);
        // The comparison has a PFCOUNT, which changes the replica's data.
        if life == 2 {
            agree(&ours, &primary);
        }
        ours.kill();
    }
    assert_eq!([client.info("sync_full"), client.info("sync_partial_ok")], ["1", "2"]);
}

#[test]
#[ignore = "needs Redis: ci/test servers"]
fn vector_sets_of_redis_8_are_followed() {
    let (test_dir, our_dir) = (TestDir::new("redis-8"), TestDir::new("of-redis-8"));
    let primary = start(&test_dir, "redis8-server");
    let mut client = primary.client();
    client.run(&["SET s1 1"]);
    let follow = format!("127.0.0.1 {}", primary.port);
    let ours = Server::start(OURS, &our_dir.0, &["--save", "", "--replicaof", &follow]);
    wait_for(&ours, "s1", "1");
    client.run(&["VADD points VALUES 2 1 2 a", "SET s1 2"]);
    wait_for(&ours, "s1", "2");
    assert_eq!(ours.client().ask(&["VCARD", "points"]), seawall::protocol::client::Value::Integer(1));
}
