//! A replica of a Redis 8 that has search indexes.

use super::primary::{ID, OTHER, Primary, replica, snapshot_from, wait_for, wait_for_role};
use crate::indexes::redis8;
use crate::process::{OURS, Server, TestDir};

#[test]
fn indexes_of_redis_8_reach_a_replica_its_own_replica_and_its_aof() {
    let (test_dir, primary) = (TestDir::new("search"), Primary::new());
    let options = ["--appendonly", "yes", "--repl-diskless-sync-delay", "0", "--logfile", "log"];
    let mut first = replica(&test_dir.0, &primary, &options);
    let mut link = primary.synced(&[], 100);
    let second = Server::ours(&["--replicaof", &format!("127.0.0.1 {}", first.port), "--save", ""]);
    wait_for_role(&second, "connected");
    first.wait_until("it has an AOF", |client| {
        ["aof_rewrite_scheduled", "aof_rewrite_in_progress"].iter().all(|it| client.info(it) == "0")
    });

    link.send(&redis8::stream());
    link.write(&["SET done 1"]);
    first.wait_until("the stream is applied", |client| {
        assert_eq!(client.info("master_link_status"), "up");
        client.ask(&["GET", "done"]).as_bytes().is_some()
    });
    wait_for(&second, "done", "1");
    [&first, &second].into_iter().for_each(redis8::assert_applied);
    redis8::assert_skipped_are_named(&std::fs::read_to_string(test_dir.0.join("log")).unwrap());

    first.signal("TERM");
    assert!(first.ended().success());
    let files = std::fs::read_dir(test_dir.0.join("appendonlydir")).unwrap();
    let aof = Vec::from_iter(files.map(|it| std::fs::read(it.unwrap().path()).unwrap())).concat();
    let aof = String::from_utf8_lossy(&aof).to_uppercase();
    assert!(aof.contains("FT.SUGADD") && !aof.contains("_FT."), "earlier versions can load it: {aof}");
    redis8::assert_applied(&Server::start(OURS, &test_dir.0, &["--appendonly", "yes"]));
}

/// Creates an index, and marks the beginning of its backfill.
const BACKFILL_BEGINS: [&str; 3] = ["FT.CREATE i SCHEMA t TEXT", "PING search:\x05\x01i\x00", "SET done 1"];

fn indexing(server: &Server) -> Option<i64> {
    let info = server.client().ask(&["FT.INFO", "i"]);
    let mut pairs = info.as_values().unwrap().chunks(2);
    pairs.find(|it| it[0].as_bytes() == Some(b"indexing")).and_then(|it| it[1].as_integer())
}

#[test]
fn a_replica_of_redis_waits_for_no_end_mark() {
    let (test_dir, primary) = (TestDir::new("search"), Primary::new());
    let server = replica(&test_dir.0, &primary, &[]);
    let mut link = primary.synced(&[], 100);
    link.write(&BACKFILL_BEGINS);
    wait_for(&server, "done", "1");
    server.wait_until("the backfill has ended", |_| indexing(&server) == Some(0));
}

/// Redis and older versions mark no end.
#[test]
fn a_backfill_without_an_end_mark_ends_when_another_primary_takes_over() {
    let (test_dir, primary) = (TestDir::new("search"), Primary::new());
    let server = replica(&test_dir.0, &primary, &[]);
    let (mut link, _) = primary.greet();
    link.send_text(&format!("+FULLRESYNC {ID} 100\r\n"));
    // The origin shows that the first primary is a Seawall, for whose end mark a replica waits.
    link.send_snapshot(&snapshot_from(Some(ID), &[]), false);
    link.wait_for_ack(100);
    link.write(&BACKFILL_BEGINS);
    wait_for(&server, "done", "1");
    assert_eq!(indexing(&server), Some(1));

    drop(link);
    let (mut link, _) = primary.greet();
    link.send_text(&format!("+CONTINUE {OTHER}\r\n"));
    link.write(&["SET done 2"]);
    wait_for(&server, "done", "2");
    server.wait_until("the backfill has ended", |_| indexing(&server) == Some(0));
}
