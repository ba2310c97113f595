//! The primary's process is killed right after a reply. The scenario `replicas-first` also ends it between two sends.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};

use super::fake::Fake;
use crate::process::{OURS, Server, TestDir};

const KILLS: usize = 12;
const OPTIONS: [&str; 4] = ["--save", "", "--repl-diskless-sync-delay", "0"];

fn kill_right_after_replies(options: &[&str]) {
    for _ in 0..KILLS {
        let primary = Server::ours(&[&OPTIONS, options].concat());
        let (mut replica, ..) = Fake::synced(&primary);
        primary.wait_until("the replica is online", |client| client.info("slave0").contains("state=online"));
        let mut writer = primary.client();
        (0..20).for_each(|_| writer.run(&["INCR earlier"]));
        writer.run(&["SET last 1"]);
        primary.kill();
        assert_eq!(replica.commands_until("SET").0.last().unwrap(), "SET last 1");
    }
}

#[test]
fn replica_has_the_last_acknowledged_write_after_a_kill() {
    kill_right_after_replies(&[]);
}

#[test]
fn replica_has_the_last_write_that_an_io_thread_acknowledged() {
    kill_right_after_replies(&["--io-threads", "2", "--io-threads-always-active", "yes"]);
}

/// Raises the counter until the connection ends, or up to `last`. Notes each value that is acknowledged.
fn count(stream: TcpStream, last: i64, acknowledged: &AtomicI64) {
    let (mut replies, mut line) = (BufReader::new(&stream), String::new());
    while acknowledged.load(Relaxed) < last && (&stream).write_all(b"INCR n\r\n").is_ok() {
        line.clear();
        let reply =
            replies.read_line(&mut line).ok().and_then(|_| line.strip_prefix(':')?.strip_suffix("\r\n"));
        let Some(value) = reply else { return };
        acknowledged.fetch_max(value.parse().unwrap(), Relaxed);
    }
}

/// Kills a primary right after a reply to one writer, while the others go on. Returns the acknowledged writes that its
/// replica lacks.
fn lost_in_a_kill(program: &str, options: &[&str], writers: usize) -> i64 {
    let [primary_dir, replica_dir] = ["killed", "surviving"].map(TestDir::new);
    let primary = Server::start(program, &primary_dir.0, &[&OPTIONS, options].concat());
    let replica = Server::start(
        program,
        &replica_dir.0,
        &["--save", "", "--replicaof", "127.0.0.1", &primary.port.to_string()],
    );
    primary.client().run(&["SET n 0"]);
    let mut first = None;
    replica.wait_until("it is sent the stream", |client| {
        primary.client().run(&["INCR beats"]);
        let seen = client.ask(&["GET", "beats"]).as_bytes().map(<[u8]>::to_vec);
        // The first value may have come with the snapshot.
        seen.is_some() && *first.get_or_insert(seen.clone()) != seen
    });
    let acknowledged = &AtomicI64::new(0);
    std::thread::scope(|scope| {
        for stream in (1..writers).map(|_| primary.connect()).collect::<Vec<_>>() {
            scope.spawn(move || count(stream, 1_000_000, acknowledged));
        }
        count(primary.connect(), 100 * writers as i64, acknowledged);
        primary.kill();
    });
    replica.wait_until("it has read all", |client| client.info("master_link_status") == "down");
    let kept = replica.client().ask(&["GET", "n"]);
    let kept: i64 = String::from_utf8_lossy(kept.as_bytes().unwrap()).parse().unwrap();
    (acknowledged.load(Relaxed) - kept).max(0)
}

/// The kills that lose a write, of 100.
fn losing_kills(program: &str, options: &[&str], writers: usize) -> usize {
    let lost: Vec<i64> =
        (0..100).map(|_| lost_in_a_kill(program, options, writers)).filter(|it| *it > 0).collect();
    println!(
        "{program} {options:?}, {writers} writers: {} kills lose {} writes",
        lost.len(),
        lost.iter().sum::<i64>()
    );
    lost.len()
}

#[test]
#[ignore = "takes a minute"]
fn real_replica_lacks_no_acknowledged_write_in_100_kills() {
    let threads = ["--io-threads", "2", "--io-threads-always-active", "yes"];
    assert_eq!(
        [(&[][..], 1), (&[], 20), (&threads, 20)].map(|(it, writers)| losing_kills(OURS, it, writers)),
        [0; 3]
    );
}

/// Also shows that these kills can find a loss.
#[test]
#[ignore = "needs redis88-server, and takes minutes"]
fn redis_loses_writes_in_kills_under_load() {
    losing_kills("redis88-server", &[], 1);
    assert_ne!(losing_kills("redis88-server", &[], 20), 0);
}
