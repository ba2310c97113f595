//! Tests of `seawall-sim play` with a user's own files.
#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "it runs the program")]

use std::process::Command;

use crate::home::{Home, assert_says};

const REDIS: &str = "\
bind 0.0.0.0
port 7001
requirepass hunter2
masterauth \"hunter2\"
user default on >hunter2 ~* &* +@all
dir /var/lib/redis
tls-cert-file /etc/ssl/redis.crt
loadmodule /usr/lib/redisearch.so
search-of-a-later-version 500
rename-command FLUSHALL \"\"
include /etc/redis/conf.d/*.conf
";
const SENTINEL: &str = "\
sentinel monitor cache cache-0.example 7001 1
sentinel monitor shop shop-0.example 7001 2
sentinel auth-pass shop hunter2
sentinel down-after-milliseconds shop 1000
sentinel myid aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
sentinel known-replica shop shop-1.example 7001
sentinel known-sentinel shop 10.1.0.2 26379 bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb
sentinel known-sentinel shop 10.1.0.3 26379 cccccccccccccccccccccccccccccccccccccccc
";
const PLAIN_SENTINEL: &str = "sentinel monitor main db 6379 2\nsentinel down-after-milliseconds main 1000\n";
const NODES: &str = "\
aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa 10.1.0.1:7001@17001 myself,master - 0 0 1 connected 0-8000
bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb 10.1.0.2:7001@17001 master - 0 0 2 connected 8001-16383
";

/// The words of the table's row for this fault.
fn row<'a>(text: &'a str, name: &str) -> Vec<&'a str> {
    text.lines().find(|line| line.starts_with(name)).unwrap().split_whitespace().collect()
}

#[test]
fn real_files_give_the_deployment_and_each_unused_line_is_listed() {
    let utf_16: Vec<u8> = format!("\u{feff}{}", SENTINEL.replace('\n', "\r\n"))
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect();
    let home = Home::new("real")
        .with("r.conf", REDIS)
        .with("s.conf", utf_16)
        .with("conf.d/aof.conf", "appendonly yes");
    let said = home.play("--redis-conf r.conf --sentinel-conf s.conf --group shop --case primary-killed");
    let shape = "2 servers, 3 sentinels, quorum 2, down-after-milliseconds 1000";
    assert_says(&said, 0, &[shape, "AOF, appendfsync everysec", "the promise   kept"]);
    assert!(!said.1.contains("NO FAILOVER"), "{}", said.1);
    let listed =
        |file: &str| (1..12).filter(|line| said.1.contains(&format!(" {file}:{line}: "))).collect::<Vec<_>>();
    assert_eq!(listed("r.conf"), [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
    assert_eq!(listed("s.conf"), [1, 2, 3, 5, 6, 7, 8]);
}

#[test]
fn in_a_long_list_lines_with_the_same_reason_share_a_remark() {
    let home = Home::new("long").with("r.conf", "port 7001\nbind 0.0.0.0\n".repeat(12));
    let said = home.play("--redis-conf r.conf --case killed");
    assert_says(&said, 0, &["r.conf:1,2,3,4,", ",24: port, bind"]);
    assert_eq!(said.1.matches("replaced  ").count(), 1, "{}", said.1);
}

#[test]
fn options_win_over_files() {
    let home = Home::new("options")
        .with("r.conf", "appendonly yes")
        .with("s.conf", PLAIN_SENTINEL)
        .with("n.conf", NODES);
    let short = "--operations 60 --fault pause_1_at_0_for_0.1";
    let said = home
        .play(&format!("--redis-conf r.conf --sentinel-conf s.conf --quorum 1 --persistence none {short}"));
    assert_says(
        &said,
        0,
        &["quorum 1,", "persistence   none", "s.conf:1: sentinel monitor: by --quorum", "r.conf:1: "],
    );
    let said = home.play(&format!(
        "--nodes-conf n.conf --set cluster-node-timeout_900 --set requirepass_hunter2 {short}"
    ));
    assert_says(
        &said,
        0,
        &["2 shards with 0 replicas each, cluster-node-timeout 900", "--set: requirepass: "],
    );
}

#[test]
fn a_mistake_is_named_with_its_line() {
    let mistakes = [
        (
            "--redis-conf f",
            "\nrequirepas hunter2",
            "f:2: there is no such directive. Did you mean 'requirepass'?",
        ),
        ("--redis-conf f", "appendfsync often", "f:1: appendfsync: argument(s) must be one of"),
        ("--redis-conf f", "requirepass \"hunter2", "f:1: Unbalanced quotes"),
        ("--redis-conf f", "include f", "f:1: include: includes are nested too deeply"),
        ("--redis-conf f", "include /none/x.conf", "f:1: include: there is no file /none/x.conf"),
        (
            "--redis-conf f",
            "min-replicas-to-write 3",
            "f:1: min-replicas-to-write: each primary has 2 replicas",
        ),
        ("--redis-conf f --nodes 3", "requirepass hunter2\nmasterauth x", "f:2: masterauth: it differs from"),
        ("--redis-conf f", PLAIN_SENTINEL, "f:1: sentinel monitor: this is a line of a sentinel.conf"),
        ("--redis-conf f", NODES, "f:1: this is a line of a nodes.conf"),
        ("--redis-conf g", "", "g: No such file"),
        ("--sentinel-conf f", "appendonly yes", "f: there is no line 'sentinel monitor'"),
        (
            "--sentinel-conf f",
            "sentinel monitor m db 6379 7",
            "f:1: sentinel monitor: a quorum of 7 cannot be reached",
        ),
        (
            "--sentinel-conf f",
            "sentinel monitor m db 6379 2\nsentinel auth-pass n hunter2",
            "f:2: sentinel auth-pass: No such",
        ),
        ("--nodes-conf f", "requirepass hunter2", "f:1: this is not a nodes.conf"),
        ("single --set apendonly_yes", "", "--set: there is no such directive. Did you mean 'appendonly'?"),
        ("single --versus port_1", "", "--versus: port: the line would change nothing"),
        ("single --rate NaN", "", "--rate must be a number above 0"),
        ("f", "nodes 3\nnodez 4", "f:2: unexpected argument '--nodez'"),
        ("f", "nodes 3\nset save soon", "f:2: save: "),
        ("f", "nodes 3\nfault kill 4 at 1 for 1", "f:2: kill 4 at 1 for 1: there is no node 4"),
    ];
    for (words, text, message) in mistakes {
        assert_says(&Home::new("mistake").with("f", text).play(words), 2, &[message]);
    }
}

#[test]
fn the_table_compares_and_its_commands_repeat_its_runs() {
    let home = Home::new("table").with("r.conf", "dir /data");
    let said = home.play(
        "--redis-conf r.conf --set requirepass_hunter2 --runs 2 --json t.json --versus appendonly_yes;_appendfsync_always",
    );
    assert_says(&said, 0, &["one server", "with appendonly yes; appendfsync always"]);
    let killed = row(&said.1, "killed");
    let (worst, with_aof) = (killed[5].strip_suffix('+').unwrap(), killed[14]);
    assert!(worst.parse::<u32>().unwrap() > 75 && with_aof == "0", "{}", said.1);
    let json: serde_json::Value =
        serde_json::from_slice(&std::fs::read(home.0.join("t.json")).unwrap()).unwrap();
    let cell = json["scenarios"].as_array().unwrap().iter().find(|cell| cell["name"] == "killed, as given");
    assert_eq!(cell.unwrap()["figures"]["writes lost"].as_f64(), worst.parse().ok());
    let command = said.1.lines().find(|line| line.contains("--case killed")).unwrap();
    let (_, replayed) = home.run(Command::new("sh").args(["-c", command]));
    assert_eq!(row(&replayed, "async")[5], worst, "{replayed}");
}

#[test]
fn a_run_without_a_failover_says_so_first_and_accuses_nobody() {
    let home = Home::new("none").with("s.conf", PLAIN_SENTINEL);
    let said = home.play("--sentinel-conf s.conf --set replica-priority_0 --rate 5 --operations 160 --fault kill_1_at_20_for_10");
    assert_says(
        &said,
        0,
        &["warning       with replica-priority 0", "\n\nNO FAILOVER ", "the promise   kept"],
    );
    let said = home.play("--topology single --operations 60 --fault kill_replica_at_0_for_1");
    assert!(said.1.starts_with("NO EFFECT "), "{}", said.1);
}

#[test]
fn the_fence_shortens_the_loss_of_a_primary_that_is_cut_off() {
    let home = Home::new("fence").with("s.conf", PLAIN_SENTINEL);
    let lost = |more: &str| {
        let said = home.play(&format!("--sentinel-conf s.conf --case cut-off-with-clients {more}"));
        assert_says(&said, 0, &[]);
        row(&said.1, "async")[5].parse::<u32>().unwrap()
    };
    let (with, without) = (lost(""), lost("--set sentinel_fence_main_no"));
    assert!(with > 0 && without > 2 * with, "{with} with the fence, {without} without");
}
