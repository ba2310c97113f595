//! Tests for bugs that random runs have found in the AOF's behaviour after crashes. Each has a node, a
//! client, and one moment at which the disk, the process or the power fails.

use seawall_base::protocol::client::Value;
use seawall_config::Config;
use seawall_engine::Identity;
use seawall_node::{Node, NodeOptions};
use seawall_runtime::Runtime;
use seawall_sim::client::Client;
use seawall_sim::{Effect, NodeId, Operation, Options, Simulation, Status, Trap, When};

use crate::common::{R, SERVER, millis, run_with, seconds};

/// Each test runs with these seeds, since power loss keeps unsynced data at random.
const SEEDS: std::ops::Range<u64> = 0..12;
const INCREMENTS: [&str; 2] =
    ["appendonlydir/appendonly.aof.1.incr.aof", "appendonlydir/appendonly.aof.2.incr.aof"];

/// A node with an AOF, and the simulated world.
#[derive(Clone)]
struct Harness {
    sim: Simulation,
    node: NodeId,
}

/// Runs a test with each seed. The node uses `appendfsync always`.
fn simulate<F: Future<Output = ()> + 'static>(config: &'static str, test: fn(Harness) -> F) {
    for seed in SEEDS {
        let report = run_with(seed, Options::default(), move |sim| async move {
            let node = sim.add_node("node", SERVER, move || serve(config));
            sim.change_disk(node, |disk| disk.power_loss.names_in_order = seed % 2 == 0);
            R::sleep(seconds(1)).await;
            test(Harness { sim, node }).await;
        });
        report.finished();
    }
}

/// Runs the node's process. It may end when its disk fails.
async fn serve(lines: &'static str) {
    let mut config = Config::default();
    let text = format!("save \"\"\nprotected-mode no\nappendfsync always\n{lines}\n");
    config.load("test", text.as_bytes(), &mut |_| Ok(Vec::new())).expect("it is accepted");
    let options = NodeOptions {
        config,
        table: seawall_commands::table(),
        host: Box::new(|_, _| Ok(())),
        identity: Identity::default(),
        faults: Default::default(),
    };
    if let Ok(node) = Node::<R>::start(options) {
        let _ = node.stopped().await;
    }
}

impl Harness {
    /// Sends a command over a new connection. Returns `None` if there is no answer within two seconds.
    async fn call(&self, command: &str) -> Option<Value> {
        let words: Vec<&str> = command.split(' ').collect();
        let mut client = Client::connect((SERVER, 6379).into(), seconds(2)).await.ok()?;
        client.call(&words).await.ok()
    }

    /// Sends a command that has to succeed.
    async fn done(&self, command: &str) {
        let reply = self.call(command).await;
        assert!(matches!(reply, Some(Value::Simple(_) | Value::Integer(_))), "{command}: {reply:?}");
    }

    async fn holds(&self, key: &str) -> bool {
        match self.call(&format!("EXISTS {key}")).await {
            Some(Value::Integer(count)) => count == 1,
            other => panic!("EXISTS {key}: {other:?}"),
        }
    }

    async fn info(&self) -> String {
        match self.call("INFO persistence").await {
            Some(Value::Bulk(info)) => String::from_utf8(info).expect("INFO is text"),
            other => panic!("INFO: {other:?}"),
        }
    }

    fn trap(&self, operation: &'static [Operation], path: &str, effect: Effect) {
        self.sim.set_trap(self.node, Trap { path: path.into(), ..Trap::on(operation, effect) });
    }

    /// Restarts the process, which has ended because of a fault. After a crash the page cache is still there.
    async fn come_back(&self) {
        assert_ne!(self.sim.status(self.node), Status::Running, "nothing has ended it");
        self.sim.clear_traps(self.node);
        self.sim.restart(self.node);
        R::sleep(seconds(2)).await;
        assert_eq!(self.sim.status(self.node), Status::Running, "it serves again");
    }

    /// Takes the machine's power away, and starts it again.
    async fn lose_power(&self) {
        self.sim.power_loss(self.node);
        self.come_back().await;
    }
}

#[test]
fn what_a_failed_sync_leaves_in_the_page_cache_is_no_ground_to_build_on() {
    simulate("appendonly yes", |harness| async move {
        harness.done("SET first 1").await;
        harness.trap(&[Operation::Sync], "incr", Effect::Fail);
        // The value is long enough to have sectors of its own.
        assert_eq!(harness.call(&format!("SET unanswered {}", "x".repeat(2000))).await, None);
        harness.come_back().await;
        harness.done("SET behind 1").await;
        harness.lose_power().await;
        assert!(harness.holds("first").await && harness.holds("behind").await);
    });
}

#[test]
fn a_name_that_a_start_goes_by_is_durable_before_anybody_is_answered() {
    simulate("appendonly yes", |harness| async move {
        harness.done("SET first 1").await;
        harness.trap(&[Operation::Rename], "manifest", Effect::Crash(When::After));
        harness.call("BGREWRITEAOF").await;
        R::sleep(millis(200)).await;
        harness.come_back().await;
        harness.done("SET second 1").await;
        harness.lose_power().await;
        assert!(harness.holds("first").await && harness.holds("second").await);
    });
}

#[test]
fn content_that_a_start_has_loaded_is_durable_before_anybody_sees_it() {
    simulate("appendonly yes", |harness| async move {
        harness.trap(&[Operation::Sync], "incr", Effect::Crash(When::Before));
        assert_eq!(harness.call("SET unanswered 1").await, None);
        harness.come_back().await;
        assert!(harness.holds("unanswered").await);
        harness.lose_power().await;
        assert!(harness.holds("unanswered").await, "it was there");
    });
}

#[test]
fn nothing_comes_back_in_an_increment_that_is_made_under_an_old_name() {
    simulate("appendonly yes", |harness| async move {
        let old = harness.sim.read_file(harness.node, INCREMENTS[0].as_ref()).expect("it is there");
        assert!(old.is_empty());
        // An interrupted rewrite can leave such a file, which no manifest names.
        let ghost = b"*3\r\n$3\r\nSET\r\n$5\r\nghost\r\n$1\r\n1\r\n";
        harness.sim.write_file(harness.node, INCREMENTS[1].as_ref(), ghost).expect("there is room");
        // The manifest that names the file is durable, and so is the name of the file, which was synced
        // before. Nothing has been written to the file yet.
        let trap = Trap::on(&[Operation::DirectorySync], Effect::PowerLoss(When::After));
        harness.sim.set_trap(harness.node, Trap { path: "appendonlydir".into(), skip: 1, ..trap });
        harness.call("BGREWRITEAOF").await;
        R::sleep(millis(200)).await;
        harness.come_back().await;
        assert!(harness.sim.read_file(harness.node, INCREMENTS[1].as_ref()).is_ok(), "it is in force");
        assert!(!harness.holds("ghost").await);
    });
}

#[test]
fn a_log_says_that_it_is_in_force_when_all_that_it_was_given_is_durable() {
    simulate("appendonly yes", |harness| async move {
        harness.done("CONFIG SET appendonly no").await;
        harness.done("SET before 1").await;
        // Saving is fast, but syncing what is written in the meantime is slow.
        harness.sim.change_disk(harness.node, |disk| disk.sync_latency = millis(20)..millis(300));
        harness.done("CONFIG SET appendonly yes").await;
        let mut count = 0;
        loop {
            let command = format!("SET key:{count} 1");
            // The reply may have to wait for the sync.
            let answered = R::timeout(millis(10), harness.call(&command)).await.ok().flatten().is_some();
            count += u32::from(answered);
            if is_in_force(&harness.info().await) {
                break;
            }
        }
        harness.lose_power().await;
        assert!(harness.holds("before").await);
        for number in 0..count {
            assert!(harness.holds(&format!("key:{number}")).await, "key {number} of {count}");
        }
    });
}

fn is_in_force(info: &str) -> bool {
    ["aof_enabled:1", "aof_rewrite_in_progress:0", "aof_rewrite_scheduled:0"]
        .iter()
        .all(|sign| info.contains(sign))
}
