//! Backups and restores of active-active regions.

use seawall::protocol::client::Value;

use super::{PROMPT, address, digest, home_of, refuse, restored, succeed};
use crate::process::{Server, TestDir};

/// One key of each type that a region can hold.
pub const WRITES: [&str; 8] = [
    "SET text a EX 100000",
    "INCRBY count 3",
    "HSET hash a 1",
    "SADD set a",
    "ZINCRBY scores 2 a",
    "RPUSH list a b",
    "PFADD visitors a",
    "JSON.SET document $ [1]",
];

/// A region without peers.
pub fn region(name: &str) -> Server {
    Server::ours(
        &[&PROMPT[..], &["--region", name, "--appendonly", "yes", "--appendfsync", "always"]].concat(),
    )
}

pub fn add_peer(server: &Server, peer: &Server) {
    server.client().run(&[&format!("REGION PEER {} {}", peer.client().info("region"), address(peer))]);
}

/// Returns when each has the writes of the other.
pub fn link(one: &Server, other: &Server) {
    add_peer(one, other);
    add_peer(other, one);
    for server in [one, other] {
        server.wait_until("the link streams", |client| client.info("peer0").contains("state=streaming"));
        wait_for_peer(server);
    }
}

pub fn wait_for_peer(server: &Server) {
    assert_eq!(server.client().ask(&["REGION", "WAIT", "1", "0"]), Value::Integer(1));
}

/// Two regions that have both run these commands before they were linked.
pub fn pair(lines: &[&str]) -> [Server; 2] {
    let both = ["eu", "us"].map(region);
    both.iter().for_each(|it| it.client().run(lines));
    link(&both[0], &both[1]);
    both
}

fn has_metadata(directory: &TestDir, name: &str) -> bool {
    std::fs::read(directory.0.join(name).join("dump.rdb")).unwrap().windows(7).any(|it| it == b"region-")
}

#[test]
fn a_backup_restores_the_merged_values_without_metadata() {
    let ([eu, _us], directory) = (pair(&WRITES), TestDir::new("regions"));
    succeed(&directory, &["backup", &address(&eu), "backup"]);
    assert!(succeed(&directory, &["restore", "backup", "--to", "plain"]).contains("only one region"));
    assert!(has_metadata(&directory, "backup") && !has_metadata(&directory, "plain"));
    let plain = restored(&directory, &["backup"]);
    assert_eq!(plain.client().ask(&["GET", "count"]).as_bytes(), Some(&b"6"[..]));
    assert_eq!(digest(&plain), digest(&eu));
}

#[test]
fn an_aof_is_restored_with_and_without_metadata_in_its_base() {
    let ([eu, us], directory) = (pair(&WRITES), TestDir::new("regions"));
    assert_eq!(digest(&restored(&directory, &[&home_of(&eu)])), digest(&eu));
    eu.client().run(&["BGREWRITEAOF"]);
    eu.wait_until("the rewrite has ended", |client| {
        ["aof_rewrite_scheduled", "aof_rewrite_in_progress"].iter().all(|it| client.info(it) == "0")
    });
    us.client().run(&["INCR count", "LPOP list", "DEL hash"]);
    wait_for_peer(&us);
    eu.client().run(&["INCR count"]);
    assert_eq!(digest(&restored(&directory, &[&home_of(&eu)])), digest(&eu));
}

#[test]
fn an_rdb_file_beside_the_aof_is_a_rival_only_with_other_writes() {
    let ([eu, other], directory) = (["eu", "eu"].map(region), TestDir::new("regions"));
    other.client().run(&["SET foreign 1", "SAVE"]);
    eu.client().run(&["SET early 1", "SAVE", "SET late 1"]);
    assert!(succeed(&directory, &["restore", &home_of(&eu)]).contains("Checked: 2 keys"));
    std::fs::copy(home_of(&other) + "/dump.rdb", home_of(&eu) + "/dump.rdb").unwrap();
    refuse(&directory, &["restore", &home_of(&eu)], "Name one of these");
}

#[test]
fn before_last_finds_definitions_and_refuses_commands_on_keys() {
    let (eu, directory) = (region("eu"), TestDir::new("regions"));
    eu.client().run(&["SET a 1", "FUNCTION FLUSH", "FLUSHALL"]);
    let home = home_of(&eu);
    refuse(
        &directory,
        &["restore", &home, "--before-last", "FLUSHALL", "--to", "new"],
        "active-active region",
    );
    assert!(
        succeed(&directory, &["restore", &home, "--before-last", "FUNCTION FLUSH"])
            .contains("Checked: 1 key")
    );
}

#[test]
fn restored_keys_reach_the_peer_unless_a_type_is_refused() {
    let ([eu, us], source, directory) = (pair(&[]), Server::ours(&PROMPT), TestDir::new("regions"));
    let words = ["restore", &home_of(&source), "--into", &address(&eu)];
    source.client().run(&WRITES);
    source.client().run(&["XADD log 1-1 a 1"]);
    eu.wait_until("the regions have format 2", |client| client.info("region_format") == "2");
    for (write, name) in [
        ("XADD unfit IDMPAUTO producer * a 1", "stream with idempotent producers"),
        ("TS.ADD unfit 1 1", "TSDB-TYPE"),
        ("ARSET unfit 0 a", "array"),
    ] {
        source.client().run(&[write, "SAVE", "DEL unfit"]);
        refuse(&directory, &words, &format!("'unfit' has the type {name}"));
        assert_eq!(eu.client().ask(&["DBSIZE"]), Value::Integer(0));
    }
    source.client().run(&["SAVE"]);
    succeed(&directory, &words);
    wait_for_peer(&eu);
    assert_eq!(digest(&us), digest(&source));
}
