//! Opens what released versions have stored, and compares it with what they said was in it.
//!
//! `data/VERSION/` has, made by a server of that version:
//!
//! - `rdb/`: an RDB file
//! - `aof/`: an AOF whose increment has all data, with checksums and timestamps
//! - `plain-aof/`: an AOF with a base in AOF form
//! - `content.txt`: all data, as its clients saw it. A version without it has stored `data/content.json`
//!
//! Some versions also have:
//!
//! - `redis.conf`, written by CONFIG REWRITE, and `parameters.txt`, the reply of CONFIG GET
//! - `scenarios/`, the scenario files that came with it, for `simulation.rs`
//! - `state/`, for `stored/state.rs`
//! - `group/`, `backup/` and `group.json`, for `stored/group.rs`
//! - `shards/`, `indexes/` and `shards.json`, for `stored/shards.rs`
//! - `features/` and `features.json`, for `stored/features.rs` and `stored/regions.rs`
//! - `feed/` and `feed.json`, for `stored/feed.rs`
//! - `interface.txt`, its public Rust names, for `ci/test interface`
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "a client outside the server: it needs real sockets, processes and files"
)]

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use seawall::protocol::client::Value;

#[path = "../support/engine.rs"]
#[allow(dead_code, reason = "other tests use the rest")]
mod engine;
mod names;
#[path = "../support/ports.rs"]
mod ports;
#[path = "../support/process.rs"]
#[allow(dead_code, reason = "other tests use the rest")]
mod process;
mod stored {
    mod features;
    mod feed;
    mod group;
    pub mod json;
    mod regions;
    mod shards;
    mod state;
}
mod structs;

use process::{Client, OURS, Server, TestDir, copy_folder};
use stored::json;

const RDB: &[&str] = &["--save", "", "--appendonly", "no"];
const AOF: &[&str] = &["--save", "", "--appendonly", "yes", "--appendfsync", "always"];
const PLAIN_AOF: &[&str] =
    &["--save", "", "--appendonly", "yes", "--appendfsync", "always", "--aof-use-rdb-preamble", "no"];
const FORMS: [(&str, &[&str]); 3] = [("rdb", RDB), ("aof", AOF), ("plain-aof", PLAIN_AOF)];

/// Depend on the machine, or on how the test starts the server.
const NOT_COMPARED: &[&str] =
    &["port", "bind", "dir", "maxclients", "enable-debug-command", "oom-score-adj-values"];

/// The folders of the versions that have this file or folder.
fn versions_with(name: &str) -> Vec<PathBuf> {
    let data = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/data");
    let all = fs::read_dir(data).unwrap().map(|entry| entry.unwrap().path());
    let versions: Vec<_> = all.filter(|version| version.join(name).exists()).collect();
    assert!(!versions.is_empty(), "no version has {name}");
    versions
}

/// A reply as text, in one line.
fn text(value: &Value) -> String {
    let list = |values: &[Value]| values.iter().map(text).collect::<Vec<_>>().join(" ");
    match value {
        Value::Array(values) => format!("[{}]", list(values)),
        Value::Integer(number) => number.to_string(),
        Value::Null => "nil".into(),
        Value::Error(error) => format!("error {}", error.escape_ascii()),
        other => format!("\"{}\"", other.as_bytes().unwrap_or_default().escape_ascii()),
    }
}

fn sorted(value: Value, group: usize) -> String {
    let Value::Array(values) = value else { panic!("{value:?}") };
    let mut groups: Vec<String> =
        values.chunks(group).map(|group| group.iter().map(text).collect::<Vec<_>>().join(" ")).collect();
    groups.sort();
    groups.join(", ")
}

/// All data that a client can read: a line for each key, and for the functions.
fn content(client: &mut Client) -> String {
    let mut lines = vec![format!("functions {}", text(&client.ask(&["FUNCTION", "LIST", "WITHCODE"])))];
    for db in ["0", "3"] {
        client.run(&[&format!("SELECT {db}")]);
        let Value::Array(keys) = client.ask(&["KEYS", "*"]) else { panic!("KEYS fails") };
        for key in &keys {
            let value = value(client, key.as_bytes().unwrap());
            lines.push(format!("db {db} {} {value}", text(key)));
        }
    }
    lines.sort();
    lines.join("\n") + "\n"
}

fn value(client: &mut Client, key: &[u8]) -> String {
    let mut ask = |before: &str, after: &str| {
        let words = before.split(' ').map(str::as_bytes).chain([key]);
        client.ask_words(&words.chain(after.split_whitespace().map(str::as_bytes)).collect::<Vec<_>>())
    };
    let expiry = text(&ask("PEXPIRETIME", ""));
    let kind = ask("TYPE", "");
    let value = match kind.as_bytes().unwrap() {
        // A HyperLogLog also stores a cached count.
        b"string" if key.starts_with(b"visitors") => text(&ask("PFCOUNT", "")),
        b"string" => text(&ask("GET", "")),
        b"list" => text(&ask("LRANGE", "0 -1")),
        b"set" => sorted(ask("SMEMBERS", ""), 1),
        b"zset" => text(&ask("ZRANGE", "0 -1 WITHSCORES")),
        b"hash" => {
            let timed = ask("HPEXPIRETIME", "FIELDS 2 timed plain");
            format!("{}; {}", sorted(ask("HGETALL", ""), 2), text(&timed))
        }
        b"stream" => {
            let groups = ask("XINFO GROUPS", "");
            let pending = ask("XPENDING", "workers 0-0 + 10");
            let Value::Array(pending) = pending else { panic!("{pending:?}") };
            // The third part of each is a time since its delivery.
            let pending: Vec<String> = pending.iter().map(pending_entry).collect();
            format!("{}; {}; {}", text(&ask("XRANGE", "- +")), text(&groups), pending.join(" "))
        }
        other => panic!("{}", other.escape_ascii()),
    };
    format!("{} until {expiry}: {value}", text(&kind))
}

fn pending_entry(entry: &Value) -> String {
    let Value::Array(parts) = entry else { panic!("{entry:?}") };
    [0, 1, 3].map(|part| text(&parts[part])).join(" ")
}

fn parameters(client: &mut Client) -> String {
    let Value::Array(pairs) = client.ask(&["CONFIG", "GET", "*"]) else { panic!("CONFIG GET fails") };
    let pairs: BTreeMap<String, String> =
        pairs.chunks(2).map(|pair| (text(&pair[0]).replace('"', ""), text(&pair[1]))).collect();
    let compared = pairs.iter().filter(|(name, _)| !NOT_COMPARED.contains(&name.as_str()));
    compared.map(|(name, value)| format!("{name} {value}\n")).collect()
}

/// Names the lines that differ.
fn assert_same(expected: &str, found: &str, of: &str) {
    let missing = expected.lines().filter(|line| !found.lines().any(|other| other == *line));
    let strange = found.lines().filter(|line| !expected.lines().any(|other| other == *line));
    let differing: Vec<String> = missing
        .map(|line| format!("- {line:.300}"))
        .chain(strange.map(|line| format!("+ {line:.300}")))
        .collect();
    assert!(differing.is_empty(), "{of} differs:\n{}", differing.join("\n"));
}

/// What a version has stored, and the function that reads a server's data in the same form.
fn recorded_content(version: &Path) -> (String, fn(&mut Client) -> String) {
    match fs::read_to_string(version.join("content.txt")) {
        Ok(text) => (text, content),
        Err(_) => (json::lines(&json::read(&version.with_file_name("content.json"))), json::content),
    }
}

#[test]
fn stored_data_is_opened_whole() {
    for version in versions_with("rdb") {
        let (expected, content) = recorded_content(&version);
        for (form, options) in FORMS {
            let test_dir = TestDir::new(&format!("released-{form}"));
            copy_folder(&version.join(form), &test_dir.0);
            let server = Server::start(OURS, &test_dir.0, options);
            let mut client = server.client();
            let of = format!("{}/{form}", version.display());
            assert_same(&expected, &content(&mut client), &of);
            client.run(&["SELECT 0", "FCALL answer 0", "SET later yes"]);
            server.kill();
            let server = Server::start(OURS, &test_dir.0, options);
            let mut client = server.client();
            let kept = client.ask(&["DEL", "later"]);
            assert_eq!(kept, Value::Integer(i64::from(form != "rdb")), "{of} goes on");
            assert_same(&expected, &content(&mut client), &of);
        }
    }
}

#[test]
fn a_rewritten_configuration_says_the_same() {
    for version in versions_with("redis.conf") {
        let test_dir = TestDir::new("released-conf");
        fs::copy(version.join("redis.conf"), test_dir.0.join("redis.conf")).unwrap();
        let server = Server::start(OURS, &test_dir.0, &["redis.conf"]);
        let expected = fs::read_to_string(version.join("parameters.txt")).unwrap();
        let found = parameters(&mut server.client());
        // Later versions may have more.
        let known =
            |line: &&str| expected.lines().any(|other| other.split(' ').next() == line.split(' ').next());
        let found: Vec<&str> = found.lines().filter(known).collect();
        assert_same(&expected, &found.join("\n"), &format!("{}/redis.conf", version.display()));
    }
}

#[test]
fn stored_files_pass_the_checks() {
    for version in versions_with("rdb") {
        let test_dir = TestDir::new("released-check");
        copy_folder(&version, &test_dir.0);
        for line in [
            "--check-rdb rdb/dump.rdb",
            "--check-aof aof/appendonlydir",
            "--check-aof plain-aof/appendonlydir/appendonly.aof.manifest --fix",
            "--check-aof aof/appendonlydir --truncate-to-timestamp 4102444800",
        ] {
            let output = Command::new(OURS).args(line.split(' ')).current_dir(&test_dir.0).output().unwrap();
            assert!(output.status.success(), "{line}: {output:?}");
        }
    }
}

/// The scripts that 4f239d8 had for its users.
const SCRIPTS: &str = "bench clients differential durability fuzz install interop jepsen kill logs memory miri peers \
    programs record replication sanitize smoke suites sweep test";

#[test]
fn scripts_keep_their_names() {
    let ci = Path::new(env!("CARGO_MANIFEST_DIR")).join("ci");
    let missing: Vec<_> = SCRIPTS.split_whitespace().filter(|name| !ci.join(name).is_file()).collect();
    assert!(missing.is_empty(), "{missing:?}");
}

/// `SEAWALL_RELEASED=VERSION=PROGRAM cargo test --test released -- --ignored` stores data with that program.
#[test]
#[ignore = "makes the data of a version"]
fn store_data_of_a_version() {
    let wanted = std::env::var("SEAWALL_RELEASED").unwrap();
    let (version, program) = wanted.split_once('=').unwrap();
    let target = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/data").join(version);
    for (form, options) in FORMS {
        let test_dir = TestDir::new(&format!("store-{form}"));
        let server = Server::start(program, &test_dir.0, options);
        let mut client = server.client();
        fill(&mut client);
        match form {
            "rdb" => client.run(&["SAVE"]),
            "plain-aof" => {
                client.run(&["BGREWRITEAOF"]);
                server.wait_until("the AOF is rewritten", |client| {
                    client.info("aof_rewrite_in_progress") == "0"
                        && client.info("aof_rewrite_scheduled") == "0"
                });
                client.run(&["DEL words", "SADD words a b c"]);
            }
            _ => {}
        }
        let found = content(&mut client);
        server.kill();
        copy_folder(&test_dir.0, &target.join(form));
        fs::write(target.join("content.txt"), found).unwrap();
    }
    store_configuration(program, &target);
}

fn store_configuration(program: &str, target: &Path) {
    let test_dir = TestDir::new("store-conf");
    fs::write(test_dir.0.join("redis.conf"), "# By an operator.\nmaxmemory 1gb\nhz 20\n\ntimeout 300\n")
        .unwrap();
    let server = Server::start(program, &test_dir.0, &["redis.conf"]);
    let mut client = server.client();
    for words in [
        ["maxmemory-policy", "allkeys-lfu"],
        ["save", "900 1 300 10"],
        ["masterauth", "two \"words\" \t"],
        ["client-output-buffer-limit", "replica 100mb 50mb 30"],
        ["notify-keyspace-events", "KEA"],
        ["appendfsync", "always"],
        ["hash-max-listpack-entries", "77"],
        ["repl-backlog-size", "3mb"],
        ["slowlog-log-slower-than", "-1"],
        ["timeout", "0"],
    ] {
        let reply = client.ask(&["CONFIG", "SET", words[0], words[1]]);
        assert_eq!(reply, process::ok(), "{words:?}");
    }
    client.run(&["CONFIG REWRITE"]);
    fs::write(target.join("parameters.txt"), parameters(&mut client)).unwrap();
    let written = fs::read_to_string(test_dir.0.join("redis.conf")).unwrap();
    // The test's own directory.
    let lines = written.lines().filter(|line| !line.starts_with("dir "));
    fs::write(target.join("redis.conf"), lines.collect::<Vec<_>>().join("\n") + "\n").unwrap();
}

/// Values of all types in all encodings, deadlines, functions, transactions and scripts.
fn fill(client: &mut Client) {
    client.run(&[
        "CONFIG SET list-max-listpack-size 8 hash-max-listpack-entries 8 set-max-listpack-entries 8",
        "CONFIG SET zset-max-listpack-entries 8 set-max-intset-entries 16 stream-node-max-entries 10",
        "SET string text",
        "APPEND string -and-more",
        "SET number 42",
        "SET expiring x PXAT 4102444800000",
        "SETBIT bits 1000 1",
        "INCRBYFLOAT float 3.25",
        "RPUSH list 1 2 three -4",
        "SADD integers 1 2 3 70000 5000000000",
        "SADD words a b c",
        "HSET hash f v g 7",
        "HSET timed-hash plain 1 timed 2",
        "HPEXPIREAT timed-hash 4102444800000 FIELDS 1 timed",
        "ZADD scores 1.5 a -inf b +inf c 2 d",
        "GEOADD places 13.361389 38.115556 Palermo 15.087269 37.502669 Catania",
        "PFADD visitors 1 2 3",
    ]);
    client.ask_words(&[&b"SET"[..], b"binary\x00\xff", &(0..=255).collect::<Vec<u8>>()]);
    client.ask(&["SET", "long", &"abc".repeat(700)]);
    for i in 0..30 {
        let lines = [
            format!("RPUSH long-list element-{i}"),
            format!("SADD large-integers {}", i * 1000),
            format!("SADD large-set member-{i}"),
            format!("HSET large-hash field-{i} {i}"),
            format!("HSET large-timed-hash field-{i} {i} timed {i}"),
            format!("ZADD large-scores {i}.5 member-{i}"),
            format!(
                "PFADD visitors-dense {}",
                (0..50).map(|j| (i * 50 + j).to_string()).collect::<Vec<_>>().join(" ")
            ),
            format!("XADD stream {}-0 number {i} text {}", i + 1, "t".repeat(i % 9)),
        ];
        client.run(&lines.iter().map(String::as_str).collect::<Vec<_>>());
    }
    client.run(&[
        "HPEXPIREAT large-timed-hash 4102444800000 FIELDS 1 timed",
        "XDEL stream 5-0 6-0",
        "XGROUP CREATE stream workers 0",
        "XREADGROUP GROUP workers one COUNT 6 STREAMS stream >",
        "XACK stream workers 1-0 2-0",
        "CONFIG SET aof-timestamp-enabled yes",
        "MULTI",
        "SET in-a-transaction 1",
        "LPUSH list first",
        "EXEC",
        "SELECT 3",
        "SET in-another-database yes",
        "SELECT 0",
    ]);
    let library = "#!lua name=lib\nredis.register_function('answer', function() return 42 end)";
    client.ask(&["FUNCTION", "LOAD", library]);
    let script = "redis.call('SET', KEYS[1], 'by a script'); redis.call('EXPIREAT', KEYS[1], 4102444800)";
    assert_eq!(client.ask(&["EVAL", script, "1", "scripted"]), Value::Null);
}
