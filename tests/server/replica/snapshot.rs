//! Full resyncs: in both transfer formats and all load modes, with interruptions, and with data that is
//! replaced.

use std::process::Command;

use seawall::protocol::client::Value;

use super::primary::{ID, OTHER, Primary, replica, role, snapshot, stream, text, wait_for};
use crate::process::{Client, OURS, Server, TestDir};

fn holds_temporary_file(test_dir: &TestDir) -> bool {
    let mut files = std::fs::read_dir(&test_dir.0).unwrap();
    files.any(|file| file.unwrap().file_name().to_string_lossy().starts_with("temp-"))
}

const MODES: [&str; 3] = ["disabled", "on-empty-db", "swapdb"];

#[test]
fn a_snapshot_is_taken_in_every_form_and_mode() {
    for mode in MODES {
        for is_marked in [false, true] {
            let (test_dir, primary) = (TestDir::new(&format!("form-{mode}-{is_marked}")), Primary::new());
            let server = replica(&test_dir.0, &primary, &["--repl-diskless-load", mode]);
            for round in 0..2 {
                // The second snapshot replaces existing data.
                let (mut link, _) = primary.greet();
                link.send_text(&format!("+FULLRESYNC {} 1000\r\n", [ID, OTHER][round]));
                let (key, value) = (format!("key{round}"), "v".repeat(200));
                link.send_snapshot(&snapshot(&[(&key, &value), ("both", "1")]), is_marked);
                link.wait_for_ack(1000);
                let bytes = stream(&["SELECT 0", "INCR both", "SET more 2"]);
                link.send_in_pieces(&bytes, 7);
                wait_for(&server, "more", "2");
                link.wait_for_ack(1000 + bytes.len() as u64);
                let mut client = server.client();
                assert_eq!(text(&mut client, &["GET", &key]), value);
                assert_eq!(text(&mut client, &["GET", "both"]), "2");
                assert_eq!(client.ask(&["DBSIZE"]), Value::Integer(3), "{mode}: what was before has gone");
                assert_eq!(role(&mut client), ("connected".into(), 1000 + bytes.len() as i64));
            }
            assert!(!holds_temporary_file(&test_dir));
        }
    }
}

#[test]
fn a_transfer_that_breaks_costs_nothing() {
    for mode in ["disabled", "swapdb"] {
        let (test_dir, primary) = (TestDir::new(&format!("torn-{mode}")), Primary::new());
        let server = replica(&test_dir.0, &primary, &["--repl-diskless-load", mode]);
        drop(primary.synced(&[("old", "data")], 10));
        let new = snapshot(&[("new", &"x".repeat(5000)), ("newer", "y")]);
        let mut damaged = new.clone();
        *damaged.last_mut().unwrap() ^= 1;
        for bytes in [&new[..new.len() - 20], &damaged] {
            let (mut link, asked) = primary.greet();
            assert_eq!(asked[1..], [ID.to_owned(), "11".to_owned()], "it still stands where it was");
            link.send_text(&format!("+FULLRESYNC {OTHER} 500\r\n${}\r\n", new.len()));
            link.send(bytes);
            drop(link);
            wait_for(&server, "old", "data");
        }
        let (mut link, asked) = primary.greet();
        assert_eq!(asked[1..], [ID.to_owned(), "11".to_owned()]);
        link.send_text("+CONTINUE\r\n");
        link.write(&["SELECT 0", "SET old later"]);
        wait_for(&server, "old", "later");
    }
}

#[test]
fn what_breaks_off_while_it_is_loaded_leaves_nothing_behind() {
    let (test_dir, primary) = (TestDir::new("half"), Primary::new());
    let server = replica(&test_dir.0, &primary, &["--repl-diskless-load", "on-empty-db"]);
    let bytes = snapshot(&[("a", "1"), ("b", &"x".repeat(3000))]);
    let (mut link, asked) = primary.greet();
    assert_eq!(asked[1..], ["?".to_owned(), "-1".to_owned()]);
    link.send_text(&format!("+FULLRESYNC {ID} 500\r\n${}\r\n", bytes.len()));
    link.send(&bytes[..bytes.len() - 100]);
    server.wait_until("it loads", |client| text(client, &["GET", "a"]).starts_with("LOADING"));
    drop(link);
    let (mut link, asked) = primary.greet();
    assert_eq!(asked[1..], ["?".to_owned(), "-1".to_owned()], "its data has no replication ID");
    assert_eq!(server.client().ask(&["DBSIZE"]), Value::Integer(0));
    link.send_text(&format!("+FULLRESYNC {ID} 600\r\n"));
    link.send_snapshot(&bytes, true);
    wait_for(&server, "a", "1");
}

#[test]
fn a_primary_of_old_is_asked_by_sync() {
    let (test_dir, primary) = (TestDir::new("sync"), Primary::new());
    let server = replica(&test_dir.0, &primary, &[]);
    let (mut link, _) = primary.greet();
    link.send_text("-ERR unknown command 'PSYNC'\r\n");
    link.send_snapshot(&snapshot(&[("a", "1")]), false);
    link.write(&["SELECT 0", "SET b 2"]);
    wait_for(&server, "b", "2");
    drop(link);
    let (_, asked) = primary.greet();
    assert_eq!(asked[1], "?", "there is no name by which to go on");
}

#[test]
fn while_a_snapshot_is_loaded_beside_the_data_that_is_shown() {
    let (test_dir, primary) = (TestDir::new("beside"), Primary::new());
    let server = replica(&test_dir.0, &primary, &["--repl-diskless-load", "swapdb"]);
    drop(primary.synced(&[("old", "data")], 10));
    let new = snapshot(&[("new", &"x".repeat(5000)), ("newer", "y")]);
    // With the same replication ID, the old data is an earlier state of the new one, so clients may read it.
    // With another ID they may not, or they would see a mixture.
    for (id, seen) in [(ID, "data"), (OTHER, "LOADING")] {
        let (mut link, _) = primary.greet();
        link.send_text(&format!("+FULLRESYNC {id} 500\r\n${}\r\n", new.len()));
        link.send(&new[..new.len() - 50]);
        server.wait_until("it loads", |client| {
            client.info("loading") == "1" || client.info("async_loading") == "1"
        });
        let mut client = server.client();
        assert!(text(&mut client, &["GET", "old"]).starts_with(seen));
        assert!(text(&mut client, &["REPLICAOF", "NO", "ONE"]).starts_with("LOADING"));
        drop(link);
        wait_for(&server, "old", "data");
    }
}

/// Data that a script has read must not change before the script ends.
#[test]
fn a_snapshot_waits_for_a_script() {
    let (test_dir, primary) = (TestDir::new("script"), Primary::new());
    let server = replica(&test_dir.0, &primary, &["--logfile", "log", "--busy-reply-threshold", "1"]);
    drop(primary.synced(&[("a", "old")], 100));
    let (mut link, _) = primary.greet();
    let mut client = server.client();
    client.send(&[
        "EVAL",
        "local a = redis.call('get', 'a') repeat until redis.call('get', 'a') ~= a return 'changed'",
        "0",
    ]);
    let is_busy = |client: &mut Client| matches!(client.ask(&["PING"]), Value::Error(text) if text.starts_with(b"BUSY"));
    server.wait_until("the script runs", is_busy);
    link.send_text(&format!("+FULLRESYNC {OTHER} 200\r\n"));
    link.send_snapshot(&snapshot(&[("a", "new")]), false);
    let says_so = || {
        std::fs::read_to_string(test_dir.0.join("log"))
            .unwrap()
            .contains("Waiting for a running script to end")
    };
    server.wait_until("the snapshot waits", |_| says_so());
    server.client().run(&["SCRIPT KILL"]);
    let ended = client.receive();
    assert!(
        matches!(&ended, Value::Error(text) if String::from_utf8_lossy(text).contains("killed")),
        "{ended:?}"
    );
    link.wait_for_ack(200);
    wait_for(&server, "a", "new");
}

/// Several servers may run in one directory. Each needs its own file for a snapshot that it receives.
#[test]
fn replicas_in_one_directory_receive_their_own_snapshots() {
    let (test_dir, primaries) = (TestDir::new("shared"), [Primary::new(), Primary::new()]);
    let servers = [0, 1].map(|index| replica(&test_dir.0, &primaries[index], &[]));
    let (mut first, _) = primaries[0].greet();
    let long = "x".repeat(2_000_000);
    let bytes = snapshot(&[("long", &long)]);
    let half = bytes.len() / 2;
    first.send_text(&format!("+FULLRESYNC {ID} 1\r\n${}\r\n", bytes.len()));
    first.send(&bytes[..half]);
    let received = |client: &mut Client| {
        let info = text(client, &["INFO", "replication"]);
        let bytes = info.lines().find_map(|line| line.strip_prefix("master_sync_read_bytes:"));
        bytes.map_or(0, |bytes| bytes.parse().unwrap())
    };
    servers[0].wait_until("a part is in its file", |client| received(client) > 600_000);
    primaries[1].synced(&[("short", "1")], 1).wait_for_ack(1);
    first.send(&bytes[half..]);
    first.wait_for_ack(1);
    assert_eq!(servers[0].client().ask(&["STRLEN", "long"]), Value::Integer(2_000_000));
    assert_eq!(text(&mut servers[1].client(), &["GET", "short"]), "1");
}

#[test]
fn what_comes_with_the_length_of_a_snapshot_is_counted() {
    let (test_dir, primary) = (TestDir::new("counted"), Primary::new());
    let server = replica(&test_dir.0, &primary, &[]);
    let bytes = snapshot(&[("a", &"x".repeat(1000))]);
    let (mut link, _) = primary.greet();
    let start = format!("+FULLRESYNC {ID} 500\r\n${}\r\n", bytes.len());
    link.send(&[start.as_bytes(), &bytes[..700]].concat());
    server.wait_until("700 bytes are counted", |client| {
        client.info("master_sync_in_progress") == "1" && client.info("master_sync_read_bytes") == "700"
    });
    link.send(&bytes[700..]);
    wait_for(&server, "a", &"x".repeat(1000));
}

/// The longest file that the nearly full disk accepts, in bytes.
const FULL: u64 = 100_000;

/// Starts a replica on such a disk. The signal SIGXFSZ is ignored, so writes fail with an error.
fn on_a_full_disk(test_dir: &TestDir, primary: &Primary) -> Server {
    let script = test_dir.0.join("limited.sh");
    let text = format!("#!/bin/bash\ntrap '' XFSZ\nexec prlimit --fsize={FULL}:unlimited {OURS} \"$@\"\n");
    std::fs::write(&script, text).unwrap();
    Command::new("chmod").arg("+x").arg(&script).status().unwrap();
    let primary = format!("127.0.0.1 {}", primary.port);
    let options = ["--replicaof", &primary, "--save", "", "--logfile", "log"];
    Server::start(script.to_str().unwrap(), &test_dir.0, &options)
}

#[test]
fn a_full_disk_does_not_make_the_replica_wait_longer_and_longer() {
    let (test_dir, primary) = (TestDir::new("full"), Primary::new());
    let server = on_a_full_disk(&test_dir, &primary);
    let long = "x".repeat(3 * FULL as usize);
    let bytes = snapshot(&[("long", &long)]);
    let send = || {
        let (mut link, _) = primary.greet();
        link.send_text(&format!("+FULLRESYNC {ID} 500\r\n${}\r\n", bytes.len()));
        link.send(&bytes);
        link
    };
    for _ in 0..3 {
        let mut link = send();
        while link.next().is_some() {}
    }
    let log = std::fs::read_to_string(test_dir.0.join("log")).unwrap();
    assert!(log.contains("Write error or short write") && !log.contains("Retrying to connect"), "{log}");
    let unlimited = ["--pid", &server.process_id().to_string(), "--fsize=unlimited"];
    Command::new("prlimit").args(unlimited).status().unwrap();
    let _link = send();
    wait_for(&server, "long", &long);
}
