//! A backup has the shared users, and a restore brings them back only with `--users`.

use std::os::unix::fs::PermissionsExt;

use super::cluster::cluster_with;
use super::history::{end_second, rewrite};
use super::triggers::assert_empty;
use super::{PROMPT, address, home_of, refuse, succeed};
use crate::process::{OURS, Server, TestDir};

const SHARED: [&str; 2] = ["--acl-shared", "yes"];
pub const APP: &str = "ACL SETUSER app on >old ~app:* &news +@read -keys (%W~log:* +xadd)";

pub fn sharing(options: &str, lines: &[&str]) -> Server {
    let server =
        Server::ours(&Vec::from_iter(PROMPT.into_iter().chain(SHARED).chain(options.split_whitespace())));
    server.client().run(lines);
    server
}

pub fn sharing_cluster() -> Vec<Server> {
    cluster_with(2, || SHARED.map(String::from).into())
}

pub fn logs_in(server: &Server, user: &str, password: &str) -> bool {
    server.client().ask(&["AUTH", user, password]).is_ok()
}

/// The tools send the rule `reset`, after which ACL LIST spells out the default `sanitize-payload`.
pub fn assert_same_users(one: &Server, other: &Server) {
    let lines = |server: &Server| {
        let reply = server.client().ask(&["ACL", "LIST"]);
        let all = reply.as_values().unwrap().iter().map(|it| it.as_bytes().unwrap());
        Vec::from_iter(all.map(|it| String::from_utf8_lossy(it).replace(" sanitize-payload", "")))
    };
    assert_eq!(lines(one), lines(other));
}

fn mode(test_dir: &TestDir, file: &str) -> u32 {
    test_dir.0.join(file).metadata().unwrap().permissions().mode() & 0o777
}

fn backup(source: &Server) -> TestDir {
    let test_dir = TestDir::new("users");
    succeed(&test_dir, &["backup", &address(source), "b", "--allow-stale"]);
    test_dir
}

fn restored(test_dir: &TestDir, words: &[&str]) -> Server {
    let home = TestDir::new("restored");
    succeed(test_dir, &[&["restore", "--to", home.0.to_str().unwrap()], words].concat());
    Server::start(OURS, &home.0, &SHARED).owning(home)
}

#[test]
fn only_files_with_users_are_private() {
    let test_dir = backup(&sharing("", &[APP, "ACL SETUSER gone", "ACL DELUSER gone"]));
    assert!(
        std::fs::read_to_string(test_dir.0.join("b/backup.json")).unwrap().contains("\"shared_users\": 1,")
    );
    succeed(&test_dir, &["restore", "b", "--to", "with", "--users"]);
    succeed(&test_dir, &["restore", "b", "--to", "without"]);
    let usual = mode(&test_dir, "b/backup.json");
    assert_eq!(
        ["b", "with", "without"].map(|it| mode(&test_dir, &format!("{it}/dump.rdb"))),
        [0o600, 0o600, usual]
    );
    assert_eq!(mode(&backup(&sharing("", &[])), "b/dump.rdb"), usual);
}

#[test]
fn users_are_restored_only_on_request() {
    let (source, nodes) = (sharing("", &[APP, "SET a 1"]), sharing_cluster());
    let (test_dir, into) = (backup(&source), address(&nodes[0]));
    assert!(succeed(&test_dir, &["restore", "b", "--into", &into]).contains("Left out: 1 shared user"));
    assert!(!logs_in(&nodes[0], "app", "old") && !logs_in(&restored(&test_dir, &["b"]), "app", "old"));
    succeed(&test_dir, &["restore", "b", "--into", &into, "--users", "--existing", "keep"]);
    nodes.iter().for_each(|it| assert_same_users(it, &source));
    assert_same_users(&restored(&test_dir, &["b", "--users"]), &source);
}

#[test]
fn an_earlier_time_has_the_users_of_that_time() {
    for preamble in ["yes", "no"] {
        let options = format!(
            "--appendonly yes --appendfsync always --aof-history-seconds 3600 --aof-use-rdb-preamble {preamble}"
        );
        let (source, test_dir) = (sharing(&options, &[APP]), TestDir::new("users"));
        rewrite(&source);
        source.client().run(&["ACL SETUSER job on >old"]);
        let (then, home) = (end_second(&source), home_of(&source));
        source.client().run(&["ACL DELUSER job", "ACL SETUSER app <old >new"]);
        let logins = |server: Server| ["app", "job"].map(|it| logs_in(&server, it, "old"));
        assert_eq!(logins(restored(&test_dir, &[&home, "--until", &then, "--users"])), [true; 2]);
        assert_eq!(logins(restored(&test_dir, &[&home, "--until", &then])), [false; 2]);
        assert_same_users(&restored(&test_dir, &[&home, "--users"]), &source);
    }
}

#[test]
fn a_deletion_that_only_one_shard_knows_wins() {
    let nodes = sharing_cluster();
    nodes[0].client().run(&[APP, "ACL SETUSER job on >old", "ACL SETUSER kept on >old"]);
    nodes[1].wait_until("it has the users", |_| {
        ["app", "job", "kept"].iter().all(|it| logs_in(&nodes[1], it, "old"))
    });
    nodes.iter().for_each(|it| it.client().run(&["ACL SETUSER default -acl|sync"]));
    nodes.iter().zip(["ACL DELUSER app", "ACL DELUSER job"]).for_each(|(it, line)| it.client().run(&[line]));
    let target = restored(&backup(&nodes[0]), &["b", "--users"]);
    assert_eq!(["app", "job", "kept"].map(|it| logs_in(&target, it, "old")), [false, false, true]);
}

#[test]
fn users_from_before_a_cluster_reset_stay_forgotten() {
    let bus = crate::ports::free_port();
    let options = format!("--appendonly yes --appendfsync always --cluster-enabled yes --cluster-port {bus}");
    let source = sharing(&options, &[APP, "CLUSTER RESET", "ACL SETUSER job on >old"]);
    let target = restored(&TestDir::new("users"), &[&home_of(&source), "--users", "--allow-partial"]);
    assert_eq!(["app", "job"].map(|it| logs_in(&target, it, "old")), [false, true]);
}

#[test]
fn a_replica_without_a_link_gives_its_users() {
    let primary = sharing("", &[APP, "SET a 1"]);
    let replica = sharing(&format!("--replicaof 127.0.0.1 {}", primary.port), &[]);
    replica.wait_until("its link is up", |it| it.info("master_link_status") == "up");
    primary.kill();
    replica.wait_until("its link is down", |it| it.info("master_link_status") == "down");
    let test_dir = backup(&replica);
    assert_eq!(mode(&test_dir, "b/dump.rdb"), 0o600);
    assert!(logs_in(&restored(&test_dir, &["b", "--users"]), "app", "old"));
}

#[test]
fn a_target_that_cannot_take_the_users_gets_nothing() {
    let source = sharing("", &[APP, "SET a 1"]);
    let (test_dir, full) = (backup(&source), sharing("", &[]));
    let changes = (0..10_000).map(|it| format!("ACL SETUSER u{it}"));
    full.client()
        .run_together(&Vec::from_iter(["MULTI".into()].into_iter().chain(changes).chain(["EXEC".into()])));
    for (target, login, why) in [
        (Server::ours(&PROMPT), "", "acl-shared yes"),
        (sharing("--user app on", &[]), "", "'app' is a local user"),
        (sharing("", &["ACL SETUSER app on"]), "", "replace"),
        (sharing("", &["ACL SETUSER default -acl|setuser"]), "", "needs +acl|setuser"),
        (sharing("", &["ACL SETUSER app on >pw ~* &* +@all"]), "app:pw@", "logged in with it"),
        (full, "", "more than 10000"),
    ] {
        let url = format!("redis://{login}{}", address(&target));
        refuse(&test_dir, &["restore", "b", "--into", &url, "--users"], why);
        refuse(&test_dir, &["copy", &address(&source), &url, "--users"], why);
        assert_empty(&target);
    }
    refuse(
        &test_dir,
        &["restore", "b", "--to", "new", "--users", "--dialect", "valkey"],
        "leave out --users",
    );
}

#[test]
fn a_user_that_the_target_has_is_kept_or_replaced_whole() {
    let (test_dir, target) = (backup(&sharing("", &[APP])), sharing("", &["ACL SETUSER app on >new"]));
    for (action, logins) in [("keep", [false, true]), ("replace", [true, false])] {
        succeed(&test_dir, &["restore", "b", "--into", &address(&target), "--users", "--existing", action]);
        assert_eq!(["old", "new"].map(|it| logs_in(&target, "app", it)), logins);
    }
}

#[test]
fn users_are_restored_without_any_key() {
    let (test_dir, target) = (backup(&sharing("", &[APP, "SET a 1"])), sharing("", &[]));
    succeed(&test_dir, &["restore", "b", "--into", &address(&target), "--users", "--pattern", "none"]);
    assert!(logs_in(&target, "app", "old"));
    assert_empty(&target);
}

#[test]
fn an_option_chooses_who_may_read_files_with_users() {
    let source = sharing("", &[APP]);
    let (test_dir, port) = (backup(&source), source.port.to_string());
    succeed(&test_dir, &["backup", &address(&source), "team", "--file-mode", "0660"]);
    succeed(&test_dir, &["restore", "b", "--to", "open", "--users", "--file-mode", "644"]);
    let modes =
        ["team", "team/dump.rdb", "team/backup.json", "open", "open/dump.rdb"].map(|it| mode(&test_dir, it));
    assert_eq!(modes, [0o750, 0o660, 0o660, 0o755, 0o644]);
    for (option, expected) in [(&[][..], 0o600), (&["--file-mode", "0640"], 0o640)] {
        succeed(&test_dir, &[&["cli", "-p", &port, "--rdb", "one.rdb"], option].concat());
        assert_eq!(mode(&test_dir, "one.rdb"), expected);
    }
}

#[test]
fn a_server_keeps_its_files_private_unless_a_parameter_says_otherwise() {
    for (options, expected) in [(&[][..], 0o600), (&["--data-file-mode", "640"], 0o640)] {
        let test_dir = TestDir::new("modes");
        let server = Server::start(OURS, &test_dir.0, &[&SHARED, &["--appendonly", "yes"], options].concat());
        server.client().run(&[APP, "SAVE"]);
        let files = [
            "dump.rdb",
            "appendonlydir/appendonly.aof.1.base.rdb",
            "appendonlydir/appendonly.aof.1.incr.aof",
        ];
        assert_eq!(files.map(|it| mode(&test_dir, it)), [expected; 3]);
    }
}
