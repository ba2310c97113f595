//! Our sentinels with a replica whose link broke long before the primary failed, over servers of each kind.
//! `sim/transcripts/sentinel/stale-replica-*` play the same in the simulator, for our servers.

use seawall::protocol::client::Value;

use crate::process::{OURS, Server, TestDir};

const PROGRAMS: [&str; 4] = [OURS, "redis-server", "redis88-server", "valkey9-server"];
pub const OPTIONS: [&str; 6] = ["--appendonly", "yes", "--save", "", "--repl-diskless-sync-delay", "0"];
/// More than ten times `down-after-milliseconds`.
const STALE_SECONDS: i64 = 30;

struct Deployment {
    primary: Server,
    primary_dir: TestDir,
    stale: Server,
    /// Further replicas, which keep their links.
    current: Vec<Server>,
    sentinels: [Server; 3],
}

pub fn start_replica(program: &str, primary: &Server, priority: &str) -> Server {
    let (test_dir, port) = (TestDir::new("replica"), primary.port.to_string());
    let own = ["--replicaof", "127.0.0.1", &port, "--replica-priority", priority];
    let replica = Server::start(program, &test_dir.0, &[&OPTIONS[..], &own].concat()).owning(test_dir);
    replica.wait_until("the link is up", |client| client.info("master_link_status") == "up");
    replica
}

pub fn start_sentinel(program: &str, primary: &Server) -> Server {
    let test_dir = TestDir::new("sentinel");
    let text = format!(
        "sentinel monitor main 127.0.0.1 {} 2\nsentinel down-after-milliseconds main 2000\n",
        primary.port
    );
    std::fs::write(test_dir.0.join("sentinel.conf"), text).unwrap();
    Server::start(program, &test_dir.0, &["sentinel.conf", "--sentinel"]).owning(test_dir)
}

fn write(primary: &Server, keys: std::ops::Range<u32>) {
    primary.client().run_together(&keys.map(|key| format!("SET key{key} value")).collect::<Vec<_>>());
}

fn wait_for_keys(server: &Server, keys: i64) {
    server.wait_until("it has the keys", |client| client.ask(&["DBSIZE"]) == Value::Integer(keys));
}

pub fn has_text(value: &Value, text: &str) -> bool {
    value.as_bytes().is_some_and(|bytes| String::from_utf8_lossy(bytes).contains(text))
        || value.as_values().is_some_and(|parts| parts.iter().any(|part| has_text(part, text)))
}

impl Deployment {
    /// The stale replica has 1,000 of 6,000 keys.
    fn start(program: &str, priorities: &[&str]) -> Deployment {
        let primary_dir = TestDir::new("primary");
        let primary = Server::start(program, &primary_dir.0, &OPTIONS);
        let stale = start_replica(program, &primary, "100");
        let current = priorities.iter().map(|priority| start_replica(program, &primary, priority)).collect();
        let sentinels = [(); 3].map(|()| start_sentinel(OURS, &primary));
        write(&primary, 0..1000);
        wait_for_keys(&stale, 1000);
        stale.client().run(&["CONFIG SET masteruser nobody masterauth wrong", "CLIENT KILL TYPE master"]);
        write(&primary, 1000..6000);
        stale.wait_until("its link is old", |client| {
            client.info("master_link_down_since_seconds").parse::<i64>().unwrap() >= STALE_SECONDS
        });
        Deployment { primary, primary_dir, stale, current, sentinels }
    }

    /// Ends the primary, and waits until a leader has promoted a replica or given up.
    fn fail_primary(&mut self, signal: &str) {
        self.primary.signal(signal);
        self.primary.ended();
        self.sentinels[0].wait_until("a leader has decided", |_| {
            let mut reports =
                self.sentinels.iter().map(|it| it.client().ask(&["SENTINEL", "REPORT", "main"]));
            reports.any(|it| has_text(&it, "chose replica") || has_text(&it, "there is no good replica"))
        });
    }

    /// Starts the primary again and mends the stale replica's link. Then every server must get all keys.
    fn recover(self, program: &str) {
        let primary = Server::start_at(program, &self.primary_dir.0, self.primary.port, &OPTIONS);
        assert_eq!(self.stale.client().info("role"), "slave", "{program}");
        self.stale.client().ask(&["CONFIG", "SET", "masteruser", "", "masterauth", ""]);
        self.current.iter().chain([&self.stale, &primary]).for_each(|server| wait_for_keys(server, 6000));
    }
}

fn with_each_program(test: fn(&str)) {
    std::thread::scope(|scope| {
        PROGRAMS.into_iter().for_each(|program| _ = scope.spawn(move || test(program)))
    });
}

#[test]
#[ignore = "needs Redis and Valkey, and takes 40 s"]
fn restart_of_the_primary_loses_nothing() {
    with_each_program(|program| {
        let mut deployment = Deployment::start(program, &[]);
        deployment.fail_primary("TERM");
        deployment.recover(program);
    });
}

#[test]
#[ignore = "needs Redis and Valkey, and takes 40 s"]
fn current_replica_of_priority_0_keeps_its_keys() {
    with_each_program(|program| {
        let mut deployment = Deployment::start(program, &["0"]);
        deployment.fail_primary("KILL");
        assert_eq!(deployment.current[0].client().ask(&["DBSIZE"]), Value::Integer(6000));
        deployment.recover(program);
    });
}
