//! A primary is stopped until sentinels have replaced it, while writes gather in its socket.
//! `sim/transcripts/sentinel/stalled-primary-*` have the bounds of the wait.

use crate::process::{OURS, Server, TestDir};
use crate::stale_replica::{OPTIONS, has_text, start_replica, start_sentinel};

const REDIS: &str = "redis88-server";
const WRITES: usize = 100;

/// The number of writes that the replaced primary acknowledges. Its replica and the sentinels run `others`.
fn lost_writes(program: &str, others: &str) -> usize {
    let test_dir = TestDir::new("stalled");
    let primary = Server::start(program, &test_dir.0, &OPTIONS);
    let replica = start_replica(others, &primary, "100");
    let sentinels = [(); 3].map(|()| start_sentinel(others, &primary));
    for sentinel in &sentinels {
        sentinel.client().run(&["SENTINEL SET main failover-timeout 5000"]);
        sentinel.wait_until("it knows all", |it| has_text(&it.ask(&["INFO"]), "slaves=1,sentinels=3"));
    }
    let mut client = primary.client();
    client.run(&["SET count 0", "WAIT 1 0"]);
    primary.signal("STOP");
    // The promotion closes the connections of all clients, so one of these requests may get no reply.
    replica.wait_until("it is promoted", |it| has_text(&it.ask(&["INFO"]), "role:master"));
    client.send_all(&vec![vec!["INCR", "count"]; WRITES]);
    primary.signal("CONT");
    let acknowledged = (0..WRITES).filter(|_| client.receive().as_error().is_none()).count();
    assert_eq!(replica.client().ask(&["GET", "count"]).as_bytes(), Some(&b"0"[..]));
    acknowledged
}

#[test]
#[ignore = "needs Redis, and takes 20 s"]
fn a_replaced_primary_acknowledges_no_write_where_redis_loses_all() {
    let runs = [(OURS, OURS), (OURS, REDIS), (REDIS, REDIS)];
    let runs = runs.map(|(program, others)| std::thread::spawn(move || lost_writes(program, others)));
    assert_eq!(runs.map(|run| run.join().unwrap()), [0, 0, WRITES]);
}
