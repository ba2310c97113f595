//! A full disk, simulated by a limit on the length of files. Writes are refused, and accepted again when
//! there is space.

use std::process::Command;
use std::time::{Duration, Instant};

use seawall::protocol::client::Value;

use super::data::OPTIONS;
use super::programs::programs;
use crate::process::{Client, OURS, PATIENCE, Server, TestDir};

/// The longest allowed file in bytes.
const LIMIT: u64 = 200_000;

/// Starts a server that cannot write files beyond the limit. The signal SIGXFSZ is ignored, so writes fail
/// with an error.
fn start_limited(program: &str, test_dir: &TestDir, fsync: &str) -> Server {
    let options = [OPTIONS, &["--appendfsync", fsync, "--logfile", "log"]].concat();
    let quoted: Vec<String> = options.iter().map(|option| format!("'{option}'")).collect();
    let script = test_dir.0.join("limited.sh");
    let text = format!(
        "#!/bin/bash\ntrap '' XFSZ\nexec prlimit --fsize={LIMIT}:unlimited {program} {} \"$@\"\n",
        quoted.join(" ")
    );
    std::fs::write(&script, text).unwrap();
    Command::new("chmod").arg("+x").arg(&script).status().unwrap();
    Server::start(script.to_str().unwrap(), &test_dir.0, &[])
}

/// Changes the limit of a running server.
fn limit(server: &Server, bytes: u64) {
    let limit = format!("--fsize={bytes}:unlimited");
    Command::new("prlimit").args(["--pid", &server.process_id().to_string(), &limit]).status().unwrap();
}

/// Writes keys until a write is refused or the connection ends. Returns the number of accepted writes and the
/// last reply.
fn write_on(client: &mut Client, value: &str) -> (u64, Value) {
    for count in 0.. {
        let reply = client.ask(&["SET", &format!("key:{count}"), value]);
        if reply.as_error().is_some() {
            return (count, reply);
        }
        assert!(count < 10_000, "nothing is refused");
    }
    unreachable!("the loop ends by returning")
}

#[test]
fn every_second_writes_are_refused_until_there_is_room() {
    for (number, program) in programs().enumerate() {
        let test_dir = TestDir::new(&format!("log-full-{number}"));
        let server = start_limited(program, &test_dir, "everysec");
        let mut client = server.client();
        let (taken, refusal) = write_on(&mut client, &"x".repeat(5000));
        let text = String::from_utf8_lossy(refusal.as_error().unwrap()).into_owned();
        assert!(text.starts_with("MISCONF Errors writing to the AOF file: "), "{program}: {text}");
        assert!(taken > 30, "{program}: {taken}");
        assert_eq!(client.info("aof_last_write_status"), "err", "{program}");
        assert!(client.ask(&["GET", "key:0"]).as_bytes().is_some(), "{program} reads");
        let refused = client.ask(&["PING"]);
        assert!(
            refused.as_error().is_some_and(|text| text.starts_with(b"MISCONF")),
            "{program}: {refused:?}"
        );
        // Now there is space.
        limit(&server, 100 * LIMIT);
        let deadline = Instant::now() + PATIENCE;
        while client.ask(&["SET", "again", "1"]).as_error().is_some() {
            assert!(Instant::now() < deadline, "{program} goes on refusing");
            std::thread::sleep(Duration::from_millis(20));
        }
        assert_eq!(client.info("aof_last_write_status"), "ok", "{program}");
        let size = client.ask(&["DBSIZE"]);
        server.wait_until("the log is synced", |client| client.info("aof_pending_bio_fsync") == "0");
        std::thread::sleep(Duration::from_millis(100));
        server.kill();
        let server = Server::start(program, &test_dir.0, OPTIONS);
        assert_eq!(server.client().ask(&["DBSIZE"]), size, "{program}");
    }
}

/// An AOF rewrite is what operators try when the AOF has filled the disk. There is no space for it either.
#[test]
fn a_rewrite_that_has_no_room_leaves_the_log_as_it_was() {
    let test_dir = TestDir::new("log-full-rewrite");
    let mut server = start_limited(OURS, &test_dir, "everysec");
    let mut client = server.client();
    client.run(&["CONFIG SET rdbcompression no"]);
    write_on(&mut client, &"x".repeat(5000));
    limit(&server, LIMIT / 2);
    client.ask(&["BGREWRITEAOF"]);
    server.wait_until("the rewrite fails", |client| client.info("aof_last_bgrewrite_status") == "err");
    limit(&server, LIMIT * 11 / 10);
    server.wait_until("writes are taken", |client| client.ask(&["SET", "again", "1"]).as_error().is_none());
    let size = client.ask(&["DBSIZE"]);
    client.send(&["SHUTDOWN"]);
    assert!(server.ended().success());
    let server = Server::start(OURS, &test_dir.0, OPTIONS);
    assert_eq!(server.client().ask(&["DBSIZE"]), size);
}

/// With `appendfsync always`, a server that cannot write its AOF exits. So nothing that was acknowledged is
/// lost.
#[test]
fn always_ends_at_the_first_failure() {
    for (number, program) in programs().enumerate() {
        let test_dir = TestDir::new(&format!("log-full-always-{number}"));
        let mut server = start_limited(program, &test_dir, "always");
        let (taken, _) = write_on(&mut server.client(), &"x".repeat(5000));
        assert!(!server.ended().success(), "{program}");
        let server = Server::start(program, &test_dir.0, OPTIONS);
        let Value::Integer(kept) = server.client().ask(&["DBSIZE"]) else { panic!("no number of keys") };
        assert!(kept as u64 >= taken, "{program}: {taken} acknowledged, {kept} kept");
    }
}

#[test]
fn a_forced_shutdown_says_that_writes_are_lost() {
    let test_dir = TestDir::new("log-full-forced");
    let mut server = start_limited(OURS, &test_dir, "everysec");
    let mut client = server.client();
    write_on(&mut client, &"x".repeat(5000));
    client.send(&["SHUTDOWN", "FORCE"]);
    assert!(server.ended().success());
    let log = std::fs::read_to_string(test_dir.0.join("log")).unwrap();
    assert!(
        log.contains("Exit anyway, because of SHUTDOWN FORCE. Writes that are not in the AOF are lost."),
        "{log}"
    );
}
