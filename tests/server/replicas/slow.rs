//! Slow replicas, and their effect on other clients.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use super::fake::{Fake, Told};
use crate::process::{Client, OURS, Server, TestDir};

const OPTIONS: &[&str] = &["--save", "", "--repl-diskless-sync-delay", "0"];
const MIB: usize = 1 << 20;

/// Writes as fast as possible until `stop` is set.
fn writer(port: u16, stop: Arc<AtomicBool>, written: Arc<AtomicUsize>) -> std::thread::JoinHandle<()> {
    std::thread::spawn(move || {
        let mut client = Client::open(port).unwrap();
        let value = "x".repeat(1000);
        let requests: Vec<Vec<&str>> = (0..16).map(|_| vec!["SET", "key", &value]).collect();
        while !stop.load(Ordering::Relaxed) {
            client.send_all(&requests);
            requests.iter().for_each(|_| assert_eq!(client.receive(), crate::process::ok()));
            written.fetch_add(16_000, Ordering::Relaxed);
        }
    })
}

#[test]
fn a_slow_replica_reaches_a_busy_primary_without_beginning_anew() {
    let test_dir = TestDir::new("slow");
    let options = ["--rdbcompression", "no", "--client-output-buffer-limit", "replica 16mb 4mb 1"];
    let server = Server::start(OURS, &test_dir.0, &[OPTIONS, &options].concat());
    server.client().run(&["DEBUG POPULATE 20000 key 1000"]);
    let (stop, written) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicUsize::new(0)));
    let writers: Vec<_> = (0..3).map(|_| writer(server.port, stop.clone(), written.clone())).collect();
    let mut fake = Fake::greet(&server);
    let Told::Full { offset, .. } = fake.psync(None) else { panic!("expected a full resync") };
    // Reads 8 MiB a second, until much more was written than the primary keeps.
    let (begun, mut taken) = (Instant::now(), 0);
    let (mut head, mut acked) = (Vec::new(), None::<Instant>);
    let mut is_loaded = false;
    while written.load(Ordering::Relaxed) < 60 * MIB || !is_loaded {
        assert!(fake.read(), "the replica was dropped after {taken} bytes");
        taken += fake.input.len();
        if !is_loaded {
            head.append(&mut fake.input);
            let mark = head.windows(5).position(|w| w == b"$EOF:").map(|at| head[at + 5..at + 45].to_vec());
            is_loaded = mark.is_some_and(|mark| head.len() > 100 && head.ends_with(&mark));
        }
        fake.input.clear();
        if is_loaded && acked.is_none_or(|at| at.elapsed() > Duration::from_millis(300)) {
            if acked.is_none() {
                // While the replica loads the snapshot, it only keeps the connection alive.
                (0..3).for_each(|_| fake.live_on(Duration::from_millis(700)));
            }
            // Any offset is enough to show that the replica is alive.
            fake.ack(offset);
            acked = Some(Instant::now());
        }
        let due = Duration::from_secs_f64(taken as f64 / (8 * MIB) as f64);
        std::thread::sleep(due.saturating_sub(begun.elapsed()));
    }
    stop.store(true, Ordering::Relaxed);
    // The writers finish their last requests. The replica continues to read meanwhile.
    while !writers.iter().all(|writer| writer.is_finished()) {
        assert!(fake.read());
        fake.input.clear();
    }
    writers.into_iter().for_each(|writer| writer.join().unwrap());
}

#[test]
fn one_that_takes_nothing_is_dropped_and_holds_nobody_up_for_long() {
    let test_dir = TestDir::new("stuck");
    let options = ["--client-output-buffer-limit", "replica 8mb 0 0"];
    let server = Server::start(OURS, &test_dir.0, &[OPTIONS, &options].concat());
    let (mut fake, _, offset) = Fake::synced(&server);
    fake.ack(offset);
    let (stop, written) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicUsize::new(0)));
    let writer = writer(server.port, stop.clone(), written.clone());
    let deadline = Instant::now() + crate::process::PATIENCE;
    while written.load(Ordering::Relaxed) < 40 * MIB {
        assert!(Instant::now() < deadline, "writers wait for a replica that is stuck");
        std::thread::sleep(Duration::from_millis(50));
    }
    stop.store(true, Ordering::Relaxed);
    writer.join().unwrap();
    fake.ends();
}

#[test]
fn what_is_kept_for_a_lost_replica_evicts_no_key() {
    let options = ["--maxmemory", "16mb", "--maxmemory-policy", "allkeys-lru", "--repl-backlog-size", "1mb"];
    let server = Server::ours(&[OPTIONS, &options].concat());
    let (mut fake, _, offset) = Fake::synced(&server);
    fake.ack(offset);
    let (mut client, set) = (server.client(), format!("SET key {}", "x".repeat(MIB / 16)));
    (0..16 * 32).for_each(|_| client.run(&[&set]));
    drop(fake);
    server.wait_until("the replica is gone", |it| it.info("connected_slaves") == "0");
    client.run(&["SET other 1"]);
    assert_eq!(client.info("evicted_keys"), "0");
}

#[test]
fn no_more_is_kept_for_a_lost_replica_than_a_full_resync_would_send() {
    let server = Server::ours(&[OPTIONS, &["--repl-timeout", "100000"]].concat());
    let (mut fake, _, offset) = Fake::synced(&server);
    fake.ack(offset);
    server.wait_until("the replica is online", |it| it.info("slave0").contains("state=online"));
    drop(fake);
    server.wait_until("the replica is gone", |it| it.info("connected_slaves") == "0");
    let (mut client, set) = (server.client(), format!("SET key {}", "x".repeat(MIB)));
    let kept_bytes = |client: &mut Client| client.info("repl_backlog_histlen").parse::<usize>().unwrap();
    (0..20).for_each(|_| client.run(&[&set]));
    assert!(kept_bytes(&mut client) > 20 * MIB);
    (0..20).for_each(|_| client.run(&[&set]));
    server.wait_until("the backlog has shrunk", |it| kept_bytes(it) < 4 * MIB);
}
