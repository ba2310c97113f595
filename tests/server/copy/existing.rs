//! Targets that have data or clients, or cannot take the copy.

use seawall::protocol::client::Value;

use super::{Copying, EQUAL, ask, copy, digest, follow, load_library, replica_of, server, text};
use crate::backup::address;
use crate::backup::cluster::cluster;

#[test]
fn keys_of_the_target_change_only_as_an_option_says() {
    let (source, target) =
        (server(&["MSET a 1 b 2"]), server(&["MSET a old own\x1b 3", "SELECT 2", "SET b 4"]));
    let before = digest(&target);
    assert!(!copy(&source, &target, &[]).expect(1, "Nothing was changed").contains('\x1b'));
    copy(&source, &target, &["--compare"])
        .expect(1, "1 missing in the target, 1 unequal, 2 only in the target");
    copy(&server(&[]), &target, &["--mirror"]).expect(1, "wrong order");
    assert_eq!(digest(&target), before);
    copy(&source, &target, &["--replace"]).expect(0, "keeps 2 keys");
    assert_eq!(digest(&target), digest(&server(&["MSET a 1 b 2 own\x1b 3", "SELECT 2", "SET b 4"])));
    copy(&source, &target, &["--mirror"]).expect(0, "0 keys written, 2 deleted");
    assert_eq!(digest(&target), digest(&source));
}

#[test]
fn a_partial_copy_is_continued_without_an_option() {
    let (source, target) = (server(&["DEBUG POPULATE 2500"]), server(&["DEBUG POPULATE 1500"]));
    copy(&source, &target, &[]).expect(0, "1000 keys written");
    assert_eq!(digest(&target), digest(&source));
}

#[test]
fn functions_are_neither_replaced_nor_left_out_without_an_option() {
    let (source, target) = (server(&["SET a 1"]), server(&[]));
    load_library(&source, 1);
    load_library(&target, 2);
    copy(&source, &target, &[]).expect(1, "another function library");
    copy(&source, &target, &["--no-functions"]).expect(0, "Left out: function libraries");
    copy(&source, &target, &["--compare"]).expect(1, "'lib' differs");
    copy(&source, &target, &["--replace"]).expect(0, EQUAL);
    assert_eq!(ask(&target, "FCALL one 0"), Value::Integer(1));
    source.client().run(&["ACL SETUSER default -function"]);
    copy(&source, &target, &[]).expect(1, "--no-functions");
}

#[test]
fn writes_of_clients_that_have_switched_early_are_not_undone() {
    for write in ["SET a new", "SET b new", "UNLINK a"] {
        let (source, target) = (server(&["SET a 1"]), server(&[]));
        let tool = follow(&source, &target, &["--mirror"]);
        tool.pause_for(|| target.client().run(&["CLIENT KILL TYPE normal", write]));
        tool.expect(1, "Another client has written");
        assert_eq!(digest(&target), digest(&server(&["SET a 1", write])));
    }
}

#[test]
fn the_source_is_no_target() {
    let source = server(&["SET a 1"]);
    copy(&source, &replica_of(&source), &["--mirror"]).expect(1, "same deployment");
    Copying::of(&[&address(&source), &format!("localhost:{}", source.port)], &[])
        .expect(1, "same deployment");
}

#[test]
fn a_target_without_enough_memory_fails() {
    let source = server(&["DEBUG POPULATE 100 key 100000", "CONFIG SET rdbcompression no"]);
    for policy in ["allkeys-random", "noeviction"] {
        let target = server(&[]);
        let limit = target.client().info("used_memory").parse::<u64>().unwrap() + 5_000_000;
        target.client().run(&[&format!("CONFIG SET maxmemory {limit} maxmemory-policy {policy}")]);
        copy(&source, &target, &[]).expect(1, "Raise its maxmemory");
    }
}

#[test]
fn a_cluster_gets_one_database_if_urls_name_it() {
    let (source, target) = (server(&["SET a 0", "SELECT 3", "SET a 3"]), cluster(1));
    assert!(copy(&source, &target[0], &[]).expect(1, "no database 3").contains("Nothing was changed"));
    let urls =
        [(&source, 3), (&target[0], 0)].map(|(server, db)| format!("redis://{}/{db}", address(server)));
    Copying::of(&[&address(&source), &urls[1]], &[]).expect(1, "keys in database 3");
    Copying::of(&[&urls[0], &urls[1]], &[]).expect(0, "Left out: database 0");
    assert_eq!(text(&target[0], "GET a"), "3");
}

#[test]
fn each_side_has_its_own_login_and_no_password_is_shown() {
    let source = server(&[
        "MSET a 1 b 2",
        "ACL SETUSER part on >secret-0 ~a +@all",
        "CONFIG SET requirepass secret-1",
    ]);
    let target = server(&["CONFIG SET requirepass secret-2"]);
    let run = |login: &str| {
        let url = format!("redis://{login}@{}", address(&source));
        Copying::of(&[&url, &address(&target)], &[("SEAWALL_TARGET_PASSWORD", "secret-2")])
    };
    let printed = [
        copy(&source, &target, &["--source-password", "secret-1"]).expect(1, "--target-password"),
        run(":secret-2").expect(1, "WRONGPASS"),
        run("part:secret-0").expect(1, "DUMP of the key 'b'"),
        run(":secret-1").expect(0, "equal: 2 keys"),
    ];
    assert!(!printed.concat().contains("secret"), "{printed:?}");
}
