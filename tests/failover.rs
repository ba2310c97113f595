//! A history of real servers through a failover, judged by the checker that also judges the simulator.
//!
//! Three processes form a group. Clients increment and read one counter while the primary is killed. The replies must be
//! those of one server that has lost no acknowledged increment, and has applied none twice.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "clients outside the server: they need real sockets, processes and time"
)]

#[path = "support/ports.rs"]
#[allow(dead_code, reason = "other tests use the rest")]
mod ports;
#[path = "support/process.rs"]
#[allow(dead_code, reason = "other tests use the rest")]
mod process;

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, Instant};

use seawall::protocol::client::Value;
use seawall_checker::{Call, History, Reply, StringKey, Verdict, linearizability};

use process::{Client, OURS, PATIENCE, Server, TestDir};

const CLIENTS: u32 = 3;
/// The increments that must be acknowledged before the kill, and again after it.
const INCREMENTS: usize = 100;
/// The errors which promise that a request has had no effect.
const REFUSALS: [&str; 3] = ["READONLY", "CLUSTERDOWN", "LOADING"];
const POLL: Duration = Duration::from_millis(10);

/// What the clients and the test share.
struct Run {
    ports: [u16; 3],
    began: Instant,
    history: Mutex<History>,
    /// For each member, the increments that it has acknowledged.
    acknowledged: [AtomicUsize; 3],
    is_over: AtomicBool,
}

impl Run {
    /// A client that tries one member after the other, and stays with the one that serves it.
    fn client(&self, id: u32) {
        for member in (0..self.ports.len()).cycle().take_while(|_| !self.is_done()) {
            if let Some(mut client) = Client::open(self.ports[member]) {
                while !self.is_done() && self.call(id, &mut client, Call::IncrBy(1)) {
                    self.acknowledged[member].fetch_add(1, Relaxed);
                    self.call(id, &mut client, Call::Get);
                }
            }
            std::thread::sleep(POLL);
        }
    }

    /// Sends one request, and records its outcome. True if it has got a reply that is no error.
    fn call(&self, id: u32, client: &mut Client, call: Call) -> bool {
        let command = if call.is_read() { "GET" } else { "INCR" };
        let operation = self.record(|history, now| history.invoke(id, "counter", call, now));
        let reply = client.ask(&[command, "counter"]);
        self.record(|history, now| match &reply {
            Value::Error(text) if is_refusal(text) => history.fail(operation, now),
            Value::Error(_) => history.unknown(operation, now),
            Value::Integer(count) => history.ok(operation, Reply::Int(*count), now),
            other => history.ok(
                operation,
                other.as_bytes().map_or(Reply::Nil, |it| Reply::Bytes(it.to_vec())),
                now,
            ),
        });
        reply.as_error().is_none()
    }

    /// The clock is read under the lock, so the history is in the order of time.
    fn record<T>(&self, add: impl FnOnce(&mut History, Duration) -> T) -> T {
        let mut history = self.history.lock().unwrap();
        add(&mut history, self.began.elapsed())
    }

    fn is_done(&self) -> bool {
        self.is_over.load(Relaxed) || self.began.elapsed() > PATIENCE
    }

    /// Waits until a member other than `killed` has acknowledged enough increments, and returns it.
    fn wait_for_primary(&self, killed: Option<usize>) -> usize {
        let has_served = |member: &usize| self.acknowledged[*member].load(Relaxed) >= INCREMENTS;
        loop {
            if let Some(member) = (0..self.ports.len()).filter(|it| Some(*it) != killed).find(has_served) {
                return member;
            }
            assert!(!self.is_done(), "no member does serve within {PATIENCE:?}");
            std::thread::sleep(POLL);
        }
    }
}

fn is_refusal(error: &[u8]) -> bool {
    REFUSALS.iter().any(|code| error.starts_with(code.as_bytes()))
}

fn start_member(ports: [u16; 3], port: u16) -> Server {
    let (test_dir, members) = (TestDir::new("failover"), ports.map(|port| format!("127.0.0.1:{port}")));
    let sentinel_port = ports::free_port().to_string();
    let mut options = vec!["--appendonly", "yes", "--group-sentinel-port", &sentinel_port, "--group", "main"];
    options.extend(members.iter().map(String::as_str));
    Server::start_at(OURS, &test_dir.0, port, &options).owning(test_dir)
}

#[test]
fn a_group_of_real_servers_stays_linearizable_when_its_primary_is_killed() {
    let ports = [(); 3].map(|()| ports::free_port());
    let mut members = Vec::from(ports.map(|port| start_member(ports, port)));
    let (history, acknowledged, is_over) = Default::default();
    let run = &Run { ports, began: Instant::now(), history, acknowledged, is_over };
    std::thread::scope(|scope| {
        (0..CLIENTS).for_each(|id| drop(scope.spawn(move || run.client(id))));
        let first = run.wait_for_primary(None);
        members.remove(first).kill();
        run.acknowledged.iter().for_each(|count| count.store(0, Relaxed));
        run.wait_for_primary(Some(first));
        run.is_over.store(true, Relaxed);
    });
    let history = run.history.lock().unwrap();
    let verdict = linearizability::check(&history, &StringKey, linearizability::STEPS_MAX).unwrap();
    assert!(matches!(verdict, Verdict::Linearizable { keys: 1, .. }), "{verdict:?}");
}
