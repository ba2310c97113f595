//! Status 0 means all data, of that deployment, at that time.

use std::io::copy;
use std::net::{TcpListener, TcpStream};

use super::cluster::{cluster, fill};
use super::{PROMPT, address, back_up_while, digest, home_of, refuse, restored, succeed, tool};
use crate::process::{OURS, Server, TestDir};

pub fn with_replica(program: &str) -> (Server, Server) {
    let homes = ["primary", "replica"].map(TestDir::new);
    let [primary, replica] = homes.map(|home| Server::start(program, &home.0, &PROMPT).owning(home));
    primary.client().run(&["MSET a 1 b 2"]);
    replica.client().run(&[&format!("REPLICAOF 127.0.0.1 {}", primary.port)]);
    replica.wait_until("it follows", |client| client.info("master_link_status") == "up");
    (primary, replica)
}

/// Afterwards the primary is as after a restart without files.
fn lose_data(primary: &Server) {
    primary.client().run(&["CLIENT KILL TYPE replica", "FLUSHALL", "DEBUG CHANGE-REPL-ID"]);
}

#[test]
fn a_primary_that_loses_its_data_meanwhile_is_no_substitute() {
    let (test_dir, (primary, replica)) = (TestDir::new("emptied"), with_replica(OURS));
    let (has_succeeded, text) = back_up_while(&test_dir, &replica, || {
        replica.client().run(&["CONFIG SET masteruser nobody masterauth wrong"]);
        lose_data(&primary);
        replica.client().run(&["CLIENT KILL TYPE replica"]);
    });
    assert!(!has_succeeded && text.contains("other data than when the backup began"), "{text}");
}

#[test]
fn a_named_replica_is_not_passed_over_for_an_emptied_primary() {
    let (test_dir, (primary, replica)) = (TestDir::new("only-copy"), with_replica(OURS));
    replica.client().run(&["CONFIG SET masteruser nobody masterauth wrong"]);
    lose_data(&primary);
    replica.wait_until("its link is down", |client| client.info("master_link_status") == "down");
    refuse(
        &test_dir,
        &["backup", &address(&replica), "new", "--wait", "0"],
        "has other data than its primary",
    );
    succeed(&test_dir, &["backup", &address(&replica), "new", "--allow-stale"]);
    assert_eq!(digest(&restored(&test_dir, &["new"])), digest(&replica));
}

#[test]
fn a_replica_whose_primary_does_not_answer_needs_an_option() {
    let (test_dir, (primary, replica)) = (TestDir::new("stale"), with_replica(OURS));
    primary.client().run(&["ACL SETUSER default -info"]);
    refuse(&test_dir, &["backup", &address(&replica), "new"], "--allow-stale");
    assert!(
        succeed(&test_dir, &["backup", &address(&replica), "new", "--allow-stale"])
            .contains("may lack writes")
    );
}

#[test]
fn slots_without_an_owner_need_an_option() {
    let (test_dir, nodes) = (TestDir::new("unowned"), cluster(1));
    nodes[0].client().run(&["CLUSTER DELSLOTSRANGE 7 9 16383 16383"]);
    refuse(&test_dir, &["backup", &address(&nodes[0]), "new"], "the slots 7-9 16383.");
    succeed(&test_dir, &["backup", &address(&nodes[0]), "new", "--allow-partial"]);
    refuse(&test_dir, &["restore", "new", "--to", "other"], "lack the slots 7-9 16383.");
}

#[test]
fn a_new_epoch_may_stand_for_a_slot_that_was_away() {
    let (test_dir, nodes) = (TestDir::new("epoch"), cluster(2));
    let (has_succeeded, text) =
        back_up_while(&test_dir, &nodes[0], || nodes[0].client().run(&["CLUSTER BUMPEPOCH"]));
    assert!(has_succeeded && text.contains("could lack keys. Trying again."), "{text}");
}

#[test]
fn some_shards_are_not_the_cluster() {
    let (test_dir, nodes) = (TestDir::new("some"), cluster(2));
    fill(&nodes);
    let [one, other] = [0, 1].map(|number| {
        nodes[number].client().run(&["SAVE", "CLUSTER SAVECONFIG"]);
        home_of(&nodes[number])
    });
    refuse(&test_dir, &["restore", &one, "--to", "new"], "lack the slots 8192-16383");
    succeed(&test_dir, &["restore", &one, "--to", "part", "--allow-partial"]);
    assert!(succeed(&test_dir, &["restore", &one, &other, "--to", "all"]).contains("600 keys"));
    let joined = [one, other].map(|home| std::fs::read(format!("{home}/dump.rdb")).unwrap()).concat();
    std::fs::write(test_dir.0.join("joined.rdb"), joined).unwrap();
    refuse(&test_dir, &["restore", "joined.rdb", "--to", "new"], "a second snapshot");
}

/// An address that leads to a server, and flushes it before each new connection.
fn flushing_relay(port: u16) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    std::thread::spawn(move || {
        for near in listener.incoming().flatten() {
            let mut far = TcpStream::connect(("127.0.0.1", port)).unwrap();
            copy(&mut &b"CLIENT REPLY SKIP\r\nFLUSHALL\r\n"[..], &mut far).unwrap();
            for (mut from, mut to) in [(near.try_clone().unwrap(), far.try_clone().unwrap()), (far, near)] {
                std::thread::spawn(move || copy(&mut from, &mut to));
            }
        }
    });
    address
}

#[test]
fn keys_that_the_target_has_not_kept_are_not_restored() {
    let (test_dir, server) = (TestDir::new("flushed"), Server::ours(&PROMPT));
    server.client().run(&["SET a 1", "SET b 2 EX 100000"]);
    succeed(&test_dir, &["backup", &address(&server), "backup"]);
    let (has_succeeded, text) =
        tool(&test_dir.0, &["restore", "backup", "--into", &flushing_relay(server.port)]);
    assert!(!has_succeeded && text.contains("only 0 of 2 keys"), "{text}");
}

#[test]
fn a_missing_shard_is_noticed_by_the_slots_of_the_keys() {
    let (test_dir, nodes) = (TestDir::new("bare"), cluster(3));
    fill(&nodes);
    succeed(&test_dir, &["backup", &address(&nodes[0]), "."]);
    refuse(&test_dir, &["restore", "shard-1.rdb", "--to", "new"], "lack the slots 5462-16383");
    std::fs::remove_file(test_dir.0.join("backup.json")).unwrap();
    refuse(&test_dir, &["restore", "shard-1.rdb", "shard-3.rdb", "--to", "new"], "no key is in the slots");
    succeed(&test_dir, &["restore", "shard-1.rdb", "shard-2.rdb", "shard-3.rdb", "--to", "new"]);
}

#[test]
fn all_servers_learn_of_a_complete_backup() {
    let (test_dir, (primary, replica)) = (TestDir::new("told"), with_replica(OURS));
    let before: i64 = primary.client().info("server_time_usec").parse().unwrap();
    succeed(&test_dir, &["backup", &address(&primary), "new"]);
    for server in [primary, replica] {
        assert!(server.client().info("last_backup_time").parse::<i64>().unwrap() >= before / 1_000_000);
    }
}
