//! Restoring an earlier state from the directory of a running server.

use super::cluster::{cluster, fill};
use super::{Running, address, command, digest, home_of, refuse, restored, succeed};
use crate::process::{Client, OURS, Server, TestDir, copy_folder};
use crate::sample;

/// With `everysec`, a write could still wait for a sync when the tool reads the AOF.
fn start(test_dir: &TestDir, history_seconds: &str) -> Server {
    Server::start(
        OURS,
        &test_dir.0,
        &[
            "--appendonly",
            "yes",
            "--appendfsync",
            "always",
            "--save",
            "",
            "--aof-history-seconds",
            history_seconds,
        ],
    )
}

pub fn rewrite(server: &Server) {
    let before = server.client().info("aof_rewrites");
    server.client().run(&["BGREWRITEAOF"]);
    server.wait_until("the rewrite ends", |it| {
        it.info("aof_rewrites") != before && it.info("aof_rewrite_in_progress") == "0"
    });
}

/// Returns the present second after it has ended.
pub fn end_second(server: &Server) -> String {
    let second =
        |client: &mut Client| client.ask(&["TIME"]).as_values().unwrap()[0].as_bytes().unwrap().to_vec();
    let now = second(&mut server.client());
    server.wait_until("the next second begins", |client| second(client) > now);
    String::from_utf8(now).unwrap()
}

#[test]
fn a_flushall_is_undone_also_after_rewrites() {
    let test_dir = TestDir::new("undone");
    let server = start(&test_dir, "3600");
    let mut client = server.client();
    sample::fill(&mut client);
    rewrite(&server);
    client.run(&["INCR number"]);
    let (answers, before) = (sample::answers(&mut client), digest(&server));
    client.run(&["MULTI", "INCR number", "flushall", "EXEC", "SET later 1", "DEL later"]);
    assert_eq!(digest(&restored(&test_dir, &[".", "--before-last", "FLUSHALL"])), before);
    rewrite(&server);
    rewrite(&server);
    succeed(&test_dir, &["restore", ".", "--before-last", "FLUSHALL", "--into", &address(&server)]);
    assert_eq!(digest(&server), before);
    sample::assert_alike(&answers, &sample::answers(&mut client), "after the restore");
}

#[test]
fn each_second_can_be_restored_until_its_files_expire() {
    let test_dir = TestDir::new("seconds");
    let server = start(&test_dir, "3600");
    let mut states = Vec::new();
    for rewrites in [true, false] {
        server.client().run(&["INCR count"]);
        states.push((digest(&server), end_second(&server)));
        server.client().run(&["INCR count"]);
        rewrites.then(|| rewrite(&server));
    }
    for (state, second) in &states {
        assert_eq!(digest(&restored(&test_dir, &["appendonlydir", "--until", second])), *state);
    }
    server.client().run(&["CONFIG SET aof-history-seconds 1"]);
    let manifest =
        || std::fs::read_to_string(test_dir.0.join("appendonlydir/appendonly.aof.manifest")).unwrap();
    server.wait_until("the history expires", |_| manifest().lines().count() == 2);
    server.kill();
    assert!(!test_dir.0.join("appendonlydir/appendonly.aof.1.base.rdb").exists());
    refuse(&test_dir, &["restore", ".", "--to", "new", "--until", &states[0].1], "does not have the state");
}

#[test]
fn an_aof_in_one_file_is_recognised_under_any_name() {
    let test_dir = TestDir::new("renamed");
    let preamble = b"REDIS0009\xfa\x0caof-preamble\xc0\x01\xfe\0\0\x01a\x011\xff\0\0\0\0\0\0\0\0";
    let (increment, flush) = (b"*2\r\n$4\r\nINCR\r\n$1\r\nb\r\n", b"*1\r\n$8\r\nFLUSHALL\r\n");
    std::fs::write(test_dir.0.join("monday"), [&preamble[..], increment].concat()).unwrap();
    assert!(succeed(&test_dir, &["restore", "monday"]).contains("Checked: 2 keys."));
    let base = b"REDIS0010\xfa\x08aof-base\xc0\x01\xff\0\0\0\0\0\0\0\0";
    std::fs::write(test_dir.0.join("tuesday"), [&base[..], flush, flush].concat()).unwrap();
    assert!(succeed(&test_dir, &["restore", "tuesday", "--before-last", "FLUSHALL"]).contains("1 more came"));
}

#[test]
fn without_history_a_rewrite_takes_the_command_away() {
    let test_dir = TestDir::new("no-history");
    let server = start(&test_dir, "0");
    server.client().run(&["MSET a 1 b 2"]);
    let before = digest(&server);
    server.client().run(&["DEL a", "DEL b"]);
    assert_eq!(digest(&restored(&test_dir, &[".", "--before-last", "del a"])), before);
    rewrite(&server);
    server.kill();
    refuse(&test_dir, &["restore", ".", "--to", "new", "--before-last", "DEL"], "aof-history-seconds");
}

#[test]
fn an_aof_reaches_as_far_as_its_server_has_used_it() {
    let (test_dir, copies) = (TestDir::new("reach"), TestDir::new("copies"));
    let server = start(&test_dir, "3600");
    let later_second = || [(); 2].map(|()| end_second(&server))[1].clone();
    server.client().run(&["SET a 1"]);
    copy_folder(&test_dir.0, &copies.0.join("early"));
    server.client().run(&["SET b 2"]);
    let (idle, file) = (later_second(), "appendonlydir/appendonly.aof.time");
    assert!(succeed(&test_dir, &["restore", ".", "--until", &idle]).contains("2 keys"));
    refuse(&copies, &["restore", "early", "--until", &idle], "may have had later writes");
    // As in a copy that has taken long.
    std::fs::copy(test_dir.0.join(file), copies.0.join("early").join(file)).unwrap();
    refuse(&copies, &["restore", "early", "--until", &idle], "may have had later writes");
    assert!(succeed(&copies, &["restore", "early", "--until", &idle, "--allow-stale"]).contains("1 key."));
    server.client().run(&["CONFIG SET appendonly no", "SET c 3"]);
    refuse(&test_dir, &["restore", ".", "--until", &later_second()], "may have had later writes");
    assert!(succeed(&test_dir, &["restore", ".", "--until", &idle]).contains("2 keys"));
}

#[test]
fn all_shards_go_back_to_one_moment() {
    let (test_dir, nodes) = (TestDir::new("moment"), cluster(3));
    for node in &nodes {
        node.client().run(&["CONFIG SET aof-history-seconds 3600 appendfsync always appendonly yes"]);
        node.wait_until("the AOF is on", |it| {
            it.info("aof_rewrite_scheduled") + &it.info("aof_rewrite_in_progress") == "00"
        });
        node.client().run(&["FLUSHALL"]);
    }
    fill(&nodes);
    // `{b}` is in the first shard, and `{a}` in the last.
    for (shard, line) in [(0, "SET {b} 1"), (0, "DEL {b}"), (0, "FLUSHALL"), (2, "SET {a} 1")] {
        end_second(&nodes[0]);
        nodes[shard].client().run(&[line]);
    }
    let [a, b, c] = [0, 1, 2].map(|it| home_of(&nodes[it]));
    for (command, keys) in [("FLUSHALL", "600 keys"), ("DEL {b}", "601 keys")] {
        Running::start(&test_dir, &["restore", &a, &b, &c, "--before-last", command]).ends(true, keys);
    }
}

/// Writes an AOF with one command for each of these times.
fn write_aof(test_dir: &TestDir, name: &str, lines: &[(i64, &str)]) {
    let mut aof = Vec::new();
    for (second, line) in lines {
        aof.extend(format!("#TS:{second}\r\n").bytes());
        seawall::protocol::client::encode(&mut aof, &Vec::from_iter(line.split(' ')));
    }
    std::fs::write(test_dir.0.join(name), aof).unwrap();
}

#[test]
fn a_write_of_another_shard_in_the_same_second_makes_the_moment_unclear() {
    let test_dir = TestDir::new("unclear");
    write_aof(&test_dir, "a.aof", &[(10, "SET a 1"), (20, "FLUSHALL")]);
    write_aof(&test_dir, "b.aof", &[(10, "SET b 1"), (20, "SET c 1"), (21, "SET d 1")]);
    let words = ["restore", "a.aof", "b.aof", "--before-last", "FLUSHALL", "--allow-inexact"];
    refuse(&test_dir, &words[..5], "no clear common moment");
    assert!(succeed(&test_dir, &words).contains("3 keys"));
}

/// Restores a time from an AOF that has two keys only at 2025-12-29 05:00:00 UTC.
fn restore_in_zone(zone: &str, time: &str, succeeds: bool, words: &str) {
    let (test_dir, second) = (TestDir::new("zone"), 1_766_984_400);
    write_aof(&test_dir, "a.aof", &[(1, "SET a 1"), (second, "SET b 1"), (second + 1, "SET c 1")]);
    Running::of(command(&test_dir.0, &["restore", "a.aof", "--until", time]).env("TZ", zone))
        .ends(succeeds, words);
}

#[test]
fn a_zone_that_is_not_found_is_refused_where_it_matters() {
    for zone in ["CEST", "PST", "America/NewYork", "Europe", "+01:00"] {
        restore_in_zone(zone, "2025-12-29 05:00", false, "is not found");
        restore_in_zone(zone, "2025-12-29 05:00Z", true, "2 keys");
    }
}

#[test]
fn times_are_taken_as_logs_and_people_write_them() {
    for time in
        ["Mon Dec 29 06:00:00 CET 2025", "20251229T050000Z", "12/29/2025 06:00:00,123", "29.12.25 6am"]
    {
        restore_in_zone("CET-1CEST,M3.5.0,M10.5.0/3", time, true, "2 keys");
    }
}
