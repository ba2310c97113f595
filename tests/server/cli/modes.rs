//! The modes that examine a server: `--scan` in a cluster, `--bigkeys`, `--stat`, `--latency` and `--rdb`.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;

use super::running::Running;
use super::{cli, client, fails, run, succeeds};
use crate::ports::free_port;
use crate::process::{OURS, Server, TestDir};

/// Of two shards, the first has `b` and `c`.
const KEYS: [&str; 4] = ["SET a hello", "SET b hi", "RPUSH c 1 2 3", "HSET d f v"];

fn start(program: &str, options: &[&str]) -> Server {
    let (test_dir, options) =
        (TestDir::new("modes"), [options, &["--repl-diskless-sync-delay", "0"]].concat());
    Server::start(program, &test_dir.0, &options).owning(test_dir)
}

fn with_keys(program: &str) -> Server {
    let server = start(program, &[]);
    server.client().run(&KEYS);
    server
}

fn two_shards(program: &str) -> [Server; 2] {
    let bus = [(); 2].map(|()| free_port().to_string());
    let nodes = [0, 1].map(|at| start(program, &["--cluster-enabled", "yes", "--cluster-port", &bus[at]]));
    let meet = format!("CLUSTER MEET 127.0.0.1 {} {}", nodes[0].port, bus[0]);
    nodes[0].client().run(&["CLUSTER SET-CONFIG-EPOCH 1", "CLUSTER ADDSLOTSRANGE 0 8191"]);
    nodes[1].client().run(&["CLUSTER SET-CONFIG-EPOCH 2", "CLUSTER ADDSLOTSRANGE 8192 16383", &meet]);
    for node in &nodes {
        node.wait_until("it serves", |_| output(node, "CLUSTER INFO").contains("cluster_state:ok"));
    }
    KEYS.iter().for_each(|write| drop(output(&nodes[0], &format!("-e -c {write}"))));
    nodes
}

#[track_caller]
fn output(server: &Server, arguments: &str) -> String {
    let (output, error, status) = run(&mut cli(server.port, arguments), "");
    assert_eq!(status, 0, "{arguments}: {error}");
    output
}

#[track_caller]
fn prints(server: &Server, arguments: &str, texts: &[&str]) {
    let output = output(server, arguments);
    texts.iter().for_each(|text| assert!(output.contains(text), "no {text:?} in:\n{output}"));
}

fn sorted(text: &str) -> Vec<&str> {
    let mut lines = Vec::from_iter(text.lines());
    lines.sort_unstable();
    lines
}

fn check_shards(program: &str) {
    let [first, second] = two_shards(program);
    assert_eq!(sorted(&output(&first, "-c --scan --count 1")), ["a", "b", "c", "d"]);
    succeeds(&mut cli(second.port, "-3 -c --scan --pattern [ab]"), "", "b\na\n");
    let (keys, note, status) = run(&mut cli(first.port, "--scan"), "");
    assert_eq!((sorted(&keys), note.contains("one shard"), status), (vec!["b", "c"], true, 0));
    prints(&first, "-c --bigkeys", &["Sampled 4 keys", "\"a\" has 5 bytes", "\"c\" has 3 items"]);
    output(&first, &format!("-e CLUSTER SETSLOT 1 MIGRATING {}", output(&second, "CLUSTER MYID")));
    fails(&mut cli(second.port, "-c --scan"), "", "keys may be missing");
    second.kill();
    fails(&mut cli(first.port, "-c --scan"), "", "Could not connect");
}

fn check_figures(program: &str) {
    let server = with_keys(program);
    let mut stat = Running::with_pipes(cli(server.port, "--stat -i 0.05"));
    stat.exchange("", &["connections", "\n4 ", "(+1)"]);
    server.client().run(&["CLIENT KILL TYPE normal", "SELECT 1", "SET a b"]);
    stat.expect("\n5 ");
    let line = output(&server, "--latency -i 0.05");
    let figures = Vec::from_iter(line.split_whitespace().map(|it| it.parse::<f64>().unwrap()));
    assert!(matches!(figures[..], [min, max, mean, _] if 0.0 < min && min <= mean && mean <= max), "{line}");
    Running::with_pipes(cli(server.port, "--latency-history --json -i 0.01")).exchange("", &["}\n", "}\n"]);
}

fn check_rdb(program: &str) {
    let (server, test_dir) = (with_keys(program), TestDir::new("rdb"));
    server.client().run(&["ACL SETUSER backup on >pw +sync +replconf", "CONFIG SET requirepass other"]);
    fs::write(test_dir.dump(), "old").unwrap();
    fs::set_permissions(test_dir.dump(), fs::Permissions::from_mode(0o600)).unwrap();
    output(&server, &format!("--user backup -a pw --rdb '{}'", test_dir.dump().display()));
    assert_eq!(test_dir.dump().metadata().unwrap().permissions().mode() & 0o777, 0o600);
    assert_eq!(output(&Server::start(program, &test_dir.0, &[]), "LRANGE c 0 -1"), "1\n2\n3\n");
}

#[test]
fn a_scan_covers_all_shards_or_says_that_it_does_not() {
    check_shards(OURS);
}

#[test]
fn stat_follows_the_server_and_latency_gives_figures() {
    check_figures(OURS);
}

#[test]
fn rdb_replaces_a_file_with_one_that_a_server_loads() {
    check_rdb(OURS);
}

#[test]
fn rdb_writes_through_a_link_and_appends_to_a_redirected_output() {
    let (server, test_dir) = (with_keys(OURS), TestDir::new("rdb"));
    let link = test_dir.0.join("link");
    std::os::unix::fs::symlink(test_dir.dump(), &link).unwrap();
    output(&server, &format!("--rdb '{}'", link.display()));
    assert!(link.is_symlink() && fs::read(test_dir.dump()).unwrap().starts_with(b"REDIS"));
    fs::write(test_dir.dump(), "old ").unwrap();
    let appended = fs::File::options().append(true).open(test_dir.dump()).unwrap();
    assert!(cli(server.port, "--rdb /proc/self/fd/1").stdout(appended).output().unwrap().status.success());
    assert!(fs::read(test_dir.dump()).unwrap().starts_with(b"old REDIS"));
}

#[test]
fn types_without_a_length_are_measured_by_their_memory() {
    let server = with_keys(OURS);
    server.client().run(&["JSON.SET j $ [1,2,3]"]);
    let line =
        |key| format!("\"{key}\" has {} bytes", output(&server, &format!("MEMORY USAGE {key}")).trim());
    prints(&server, "--bigkeys", &[&line("j"), "2 strings with 7 bytes (40.00% of keys, avg size 3.50)"]);
    prints(&server, "--memkeys --memkeys-samples 0 --pattern c", &[&line("c"), "Sampled 1 keys"]);
}

#[test]
fn a_refused_command_is_no_result() {
    let server = with_keys(OURS);
    server.client().run(&["ACL SETUSER default -@all +scan +type"]);
    for mode in ["--bigkeys", "--memkeys", "--stat", "--latency", "--rdb -"] {
        fails(&mut cli(server.port, mode), "", "NOPERM");
    }
}

/// Answers SYNC with these bytes and other commands with OK, for one connection. Returns its port.
fn serve_snapshot(bytes: &[u8], announced: usize) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let (port, reply) =
        (listener.local_addr().unwrap().port(), [format!("${announced}\r\n").as_bytes(), bytes].concat());
    std::thread::spawn(move || {
        let mut socket = &listener.accept().unwrap().0;
        let lines = BufReader::new(socket).lines().map(Result::unwrap).take_while(|line| line != "SYNC");
        lines
            .filter(|it| it == "INFO" || it == "REPLCONF")
            .for_each(|_| socket.write_all(b"+OK\r\n").unwrap());
        socket.write_all(&reply).unwrap();
    });
    port
}

#[test]
fn a_short_or_damaged_snapshot_reaches_neither_file_nor_pipe() {
    let (server, test_dir) = (with_keys(OURS), TestDir::new("rdb"));
    let whole = cli(server.port, "--rdb -").output().unwrap().stdout;
    let fetch =
        |bytes: &[u8], target: &str| cli(serve_snapshot(bytes, whole.len()), &format!("--rdb {target}"));
    assert_eq!(run(fetch(&whole, "dump.rdb").current_dir(&test_dir.0), "").2, 0);
    let (last, short) = whole.split_last().unwrap();
    for (bytes, why) in
        [(short.to_vec(), "before the end"), ([short, &[!last]].concat(), "cannot be restored")]
    {
        fails(fetch(&bytes, "dump.rdb").current_dir(&test_dir.0), "", why);
        assert_eq!(fs::read(test_dir.dump()).unwrap(), whole);
        assert_eq!(fs::read_dir(&test_dir.0).unwrap().count(), 1);
        assert!(matches!(run(&mut fetch(&bytes, "-"), ""), (output, _, 1) if output.is_empty()));
    }
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn the_modes_work_with_redis_and_valkey() {
    for program in ["redis-server", "redis8-server", "valkey9-server"] {
        [check_shards, check_figures, check_rdb].iter().for_each(|check| check(program));
    }
}

#[test]
#[ignore = "needs Redis: ci/test servers"]
fn summaries_have_the_lines_of_redis_cli() {
    let server = with_keys("redis8-server");
    server.client().run(&["SETRANGE a 1000 x"]);
    for mode in ["--bigkeys", "--memkeys"] {
        let theirs = run(&mut client("redis8-cli", &format!("-p {} {mode}", server.port)), "").0;
        let summary = |text: &str| sorted(text.split_once("summary").unwrap().1).join("\n");
        assert_eq!(summary(&output(&server, mode)), summary(&theirs));
    }
}
