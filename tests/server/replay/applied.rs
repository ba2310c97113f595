//! Rules for clients do not apply to commands from an AOF, because they have already been executed.

use std::fs;

use super::files::{ask, load, stream, test_dir};
use crate::process::{OURS, Server, TestDir};

/// Loads these commands with these options, and compares the replies to requests.
fn check(name: &str, lines: &[&str], options: &[&str], expected: &[(&str, &str)]) {
    let test_dir = test_dir(name, &stream(lines));
    let server = load(&test_dir, options);
    let mut client = server.client();
    for (question, answer) in expected {
        assert_eq!(ask(&mut client, question), *answer, "{name}: {question}");
    }
}

#[test]
fn renamed_commands_are_known_by_their_own_names() {
    let log =
        ["SET stays 1", "SET gone 1", "DEL gone", "EVAL \"redis.call('del','stays')\" 0", "SET stays 2"];
    let keys = [
        ("GET stays", "2"),
        ("EXISTS gone", "0"),
        ("DEL stays", "ERR unknown command 'DEL', with args beginning with: 'stays' "),
    ];
    check("taken-away", &log, &["--rename-command", "DEL", ""], &keys);
    check("renamed", &log, &["--rename-command", "DEL", "remove"], &keys);
    // Redis writes commands under the names that its clients have used.
    check(
        "by-new-name",
        &["SET a 1", "remove a"],
        &["--rename-command", "DEL", "remove"],
        &[("EXISTS a", "0")],
    );
}

/// Later releases refuse this XSETID from a client.
#[test]
fn a_last_id_that_redis_7_0_has_set_below_a_deleted_one_is_applied() {
    let log = ["XADD s 1-0 f a", "XADD s 3-0 f b", "XDEL s 3-0", "XSETID s 1-0", "XADD s 2-0 f c"];
    check("xsetid", &log, &[], &[("XLEN s", "2"), ("XDEL s 2-0", "1"), ("XSETID s 2-0", "OK")]);
}

/// Redis 8.10 logs BLMOVEM as LMOVEM with EXACTLY, and HIMPORT SET as a RESTORE with a template and no checksum.
#[test]
fn writes_of_redis_8_10_are_applied() {
    let restore =
        r#"RESTORE h 0 "\x1f\x01\x02\x01a\x01b\x01x\x01y\x0f\x00\x00\x00\x00\x00\x00\x00\x00\x00" REPLACE"#;
    let log = ["RPUSH a 1 2 3 4", "LMOVEM a b LEFT LEFT", "LMOVEM a b left left EXACTLY 2 BULK", restore];
    check(
        "redis-8-10",
        &log,
        &[],
        &[("LLEN a", "1"), ("LINDEX b 0", "2"), ("LINDEX b 2", "1"), ("HGET h b", "y")],
    );
}

#[test]
fn only_the_search_indexes_that_cannot_be_read_are_skipped() {
    let create = "FT.CREATE people ON HASH SCHEMA name TEXT";
    let shapes = "FT.CREATE shapes SCHEMA outline HOLOGRAM";
    let log = [create, shapes, "HSET a name Ada", "MULTI", "ft.dropindex shapes", "SET b 1", "EXEC"];
    check("indexes", &log, &[], &[("FT.SEARCH people ada NOCONTENT", "1 a"), ("GET b", "1")]);
}

#[test]
fn what_renamed_commands_did_is_known_everywhere() {
    let test_dir = TestDir::new("replay-names");
    let options = ["--appendonly", "yes", "--save", ""];
    let renames = ["--rename-command", "SET", "put", "--rename-command", "FLUSHALL", "clear"];
    let server = Server::start(OURS, &test_dir.0, &[&options[..], &renames].concat());
    server.client().run(&["put a 1", "clear", "put b 1", "XGROUP CREATE s g 0 MKSTREAM"]);
    server.kill();
    let server = Server::start(OURS, &test_dir.0, &options);
    assert_eq!(ask(&mut server.client(), "MGET a b"), "nil 1");
    assert_eq!(ask(&mut server.client(), "TYPE s"), "stream");
}

#[test]
fn scripts_are_applied_whatever_clients_may() {
    let script = "EVAL \"return redis.call('incrby', KEYS[1], ARGV[1])\" 1 balance 5";
    let log = ["SET balance 1", script, "SET last 1"];
    let keys = [("GET balance", "6"), ("GET last", "1")];
    check("full", &log, &["--maxmemory", "1"], &keys);
    check("replica", &log, &["--replicaof", "127.0.0.1 1"], &keys);
    check("alone", &log, &["--min-replicas-to-write", "3"], &keys);
    let flags = "EVAL \"#!lua flags=allow-stale\\nreturn redis.call('incr', KEYS[1])\" 1 balance";
    check("flags", &["SET balance 1", flags], &["--maxmemory", "1"], &[("GET balance", "2")]);
}

#[test]
fn a_replica_that_shows_nothing_stale_loads_its_scripts() {
    let test_dir = test_dir("stale", &stream(&["SET n 1", "EVAL \"return redis.call('incr', 'n')\" 0"]));
    let stale = ["--replicaof", "127.0.0.1 1", "--replica-serve-stale-data", "no"];
    let server =
        Server::spawn(OURS, &test_dir.0, &[&["--appendonly", "yes", "--save", ""], &stale[..]].concat());
    server.wait_until("it has loaded", |client| client.info("loading") == "0");
    server.client().run(&["REPLICAOF NO ONE"]);
    assert_eq!(ask(&mut server.client(), "GET n"), "2");
}

#[test]
fn a_script_that_takes_long_is_applied_to_its_end() {
    let script = "EVAL \"redis.call('incr','n') for i = 1, 3000000 do end redis.call('incr','n')\" 0";
    check("long", &[script, "SET last 1"], &[], &[("GET n", "2"), ("GET last", "1")]);
    let within = ["MULTI", script, "INCR n", "EXEC", "SET last 1"];
    check("long-in-transaction", &within, &[], &[("GET n", "3"), ("GET last", "1")]);
}

#[test]
fn scripts_see_sets_in_the_order_of_their_time() {
    let script = "EVAL \"for _, member in ipairs(redis.call('smembers','s')) do redis.call('rpush','l',member) end\" 0";
    check("order", &["SADD s c a b", script], &[], &[("LRANGE l 0 -1", "a b c")]);
}

#[test]
fn a_script_may_fail_after_it_has_written() {
    let script = "EVAL \"redis.call('incr','n') redis.call('incr','text')\" 0";
    check("script-fails", &["SET text x", script, "INCR n"], &[], &[("GET n", "2")]);
}

#[test]
fn what_changes_nothing_may_fail() {
    check("reads", &["SET a 1", "LRANGE a 0 1", "SET b 1"], &[], &[("GET b", "1")]);
}

#[test]
fn expiries_lie_as_far_ahead_as_they_were_set() {
    // The end of the year 9999 is often used for "never". Redis allows expiry of hash fields up to the year
    // 4199.
    let log = [
        "HSETEX s PXAT 253402300799000 FIELDS 1 token secret",
        "HSET h f v g w",
        "HPEXPIREAT h 253402300799000 FIELDS 1 f",
        "SET k v PXAT 253402300799000",
        "SET m v",
        "PEXPIREAT m 9223372036854775807",
    ];
    let expected = [
        ("HPEXPIRETIME s FIELDS 1 token", "253402300799000"),
        ("HPEXPIRETIME h FIELDS 2 f g", "253402300799000 -1"),
        ("PEXPIRETIME k", "253402300799000"),
        ("PEXPIRETIME m", "9223372036854775807"),
        ("HGET s token", "secret"),
    ];
    let test_dir = test_dir("years", &stream(&log));
    let plain = ["--aof-use-rdb-preamble", "no"];
    let server = load(&test_dir, &plain);
    let mut client = server.client();
    expected.iter().for_each(|(question, answer)| assert_eq!(ask(&mut client, question), *answer));
    // The same must hold for an AOF that this node has rewritten as commands.
    client.run(&["BGREWRITEAOF"]);
    server.wait_until("it is rewritten", |client| {
        let rewrites = client.info("aof_rewrites");
        rewrites != "0" && client.info("aof_rewrite_in_progress") == "0"
    });
    server.kill();
    let server = load(&test_dir, &plain);
    let mut client = server.client();
    expected.iter().for_each(|(question, answer)| assert_eq!(ask(&mut client, question), *answer));
}

#[test]
fn strings_are_as_long_as_they_were() {
    let long = "x".repeat(1_000_000);
    let log = [format!("SET s {long}"), format!("APPEND s {long}"), "SETBIT s 16000001 1".into()];
    let log: Vec<&str> = log.iter().map(String::as_str).collect();
    check("long-string", &log, &["--proto-max-bulk-len", "1mb"], &[("STRLEN s", "2000001")]);
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn transactions_in_which_something_failed_are_loaded() {
    let test_dir = TestDir::new("replay-failed-parts");
    // With `everysec` Redis may keep a write in memory while an earlier one is being synced.
    let options = ["--appendonly", "yes", "--appendfsync", "always", "--save", ""];
    for program in ["redis-server", "redis8-server", "valkey9-server"] {
        let server = Server::start(program, &test_dir.0, &options);
        let mut client = server.client();
        client.run(&["FLUSHALL", "SET text x", "MULTI", "SET a 1", "INCR text", "SET b 2", "EXEC"]);
        ask(&mut client, "EVAL \"redis.call('incr','n') redis.call('incr','text')\" 0");
        server.kill();
        let server = Server::start(OURS, &test_dir.0, &options);
        assert_eq!(ask(&mut server.client(), "MGET a b n text"), "1 2 1 x", "{program}");
        server.kill();
        fs::remove_dir_all(test_dir.0.join("appendonlydir")).unwrap();
    }
}
