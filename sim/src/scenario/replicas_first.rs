//! A primary's process ends between two of its sends, while clients write. A replica that keeps up must have
//! every write of which a client has learnt, by a reply or by a message.
//!
//! The network has no faults here, so it delivers all that the primary's kernel has taken.

use std::cell::Cell;
use std::io;
use std::rc::Rc;

use seawall_base::protocol::client::Value;
use seawall_checker::History;

use super::few_nodes::{self, connect, demand};
use super::harness::{self, Judged};
use super::{Judgement, Scenario, tls};
use crate::NodeId;
use crate::bugs::Bug;
use crate::client::Client;
use crate::cluster::pass;
use crate::environment::Status;
use crate::events::Rule;
use crate::random::Random;
use crate::simulation::Simulation;

const SENT_FIRST: Rule = Rule::new(
    "replicas-first",
    "After a crash of the primary, a replica that kept up has all acknowledged writes.",
)
.of("P4");
const NOT_DELAYED: Rule =
    Rule::new("full-socket", "A replica whose socket is full delays no reply.").of("P4");

/// The scenario `replicas-first`.
pub(super) const SCENARIO: Scenario = Scenario {
    name: "replicas-first",
    about: "A primary crashes between two of its sends, with and without I/O threads, TLS and an AOF. A replica \
        that keeps up has every write that a client has seen, and one that does not read delays no reply.",
    run: |settings| harness::run("replicas-first", settings, simulate, judge),
};

const CRASHES: u64 = 8;
/// So few sends cannot fill the socket of a replica that reads.
const SENDS_MAX: u64 = 60;
/// More than the socket of a stopped replica takes.
const FILLING_BYTES: usize = 100_000;
const AOF: [&str; 3] = ["appendonly no", "appendonly yes", "appendonly yes\nappendfsync always"];
/// All of them raise or read the counter `n`, and their last reply has its value.
const REQUESTS: [&[&str]; 5] = [
    &["INCR n"],
    &["INCR n", "INCR n", "INCR n"],
    &["MULTI", "INCR n", "EXEC"],
    &["EVAL local\tn=redis.call('incr','n');redis.call('publish','n',n);return(n) 0"],
    &["INCR n", "GET n"],
];

/// The highest value of the counter that a client has seen.
type Seen = Rc<Cell<i64>>;

struct Deployment {
    sim: Simulation,
    servers: [NodeId; 3],
    clients: NodeId,
    /// The port to which replicas connect.
    port: u16,
    random: Random,
}

fn judge(crashes: u64) -> Judged {
    let summary = format!("{crashes} crashes after an acknowledged write");
    let judgement = if crashes > 0 { Judgement::Passed } else { Judgement::Inconclusive(summary.clone()) };
    Judged { judgement, summary, history: History::new(), loss: None }
}

async fn simulate(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, u64) {
    let mut random = sim.random("replicas-first", 0);
    let (lines, port) = random.pick(&[("", 6379), ("", 6379), (tls::LINES, 6380)]);
    let lines = format!("{lines}\n{}", random.pick(&AOF));
    sim.trace_only_lengths();
    sim.set_short_io(random.pick(&[0.0, 0.2]));
    let servers = [1, 2, 3].map(|number| few_nodes::add(&sim, number, &lines, bug));
    servers.into_iter().for_each(|node| tls::install_files(&sim, node));
    let clients = sim.add_node("clients", [10, 0, 1, 1], std::future::pending);
    let outcome = Deployment { sim: sim.clone(), servers, clients, port, random }.run().await;
    (outcome, sim.counted_by_name("crashes after an acknowledged write"))
}

impl Deployment {
    async fn run(mut self) -> Result<(), String> {
        pass(100).await;
        for _ in 0..CRASHES {
            let has_stopped_replica = self.random.percent(25);
            self.prepare(has_stopped_replica).await?;
            let seen = self.write_until_crash().await?;
            self.check(2, seen).await?;
            match has_stopped_replica {
                true => self.sim.resume(self.servers[2]),
                false => self.check(3, seen).await?,
            }
            self.restart().await?;
        }
        Ok(())
    }

    /// Connects the replicas, and waits until those that run have all writes.
    async fn prepare(&self, has_stopped_replica: bool) -> Result<(), String> {
        for number in [2, 3] {
            demand(&mut connect(number).await?, &format!("REPLICAOF 10.0.0.1 {}", self.port)).await?;
        }
        let mut client = connect(1).await?;
        demand(&mut client, "SET n 0").await?;
        demand(&mut client, "WAIT 2 0").await?;
        if has_stopped_replica {
            self.sim.pause(self.servers[2]);
            demand(&mut client, &format!("SET filling {}", "x".repeat(FILLING_BYTES))).await?;
            demand(&mut client, "WAIT 1 0").await?;
        }
        Ok(())
    }

    /// Returns the highest value that a client has seen, when all that was sent has arrived.
    async fn write_until_crash(&mut self) -> Result<i64, String> {
        let (seen, mut subscriber) = (Seen::default(), connect(1).await?);
        demand(&mut subscriber, "SUBSCRIBE n").await?;
        drop(self.sim.run_on(self.clients, listen(subscriber, seen.clone())));
        for _ in 0..self.random.pick(&[1, 1, 2, 6]) {
            let random = self.sim.random("writer", self.random.bits());
            drop(self.sim.run_on(self.clients, write(connect(1).await?, random, seen.clone())));
        }
        self.sim.crash_after_sends(self.servers[0], 1 + self.random.below(SENDS_MAX));
        self.wait_for_crash().await?;
        pass(1000).await;
        Ok(seen.get())
    }

    async fn wait_for_crash(&self) -> Result<(), String> {
        for _ in 0..100 {
            pass(50).await;
            if self.sim.status(self.servers[0]) == Status::Ended {
                return Ok(());
            }
        }
        Err(NOT_DELAYED.broken("the primary has sent almost nothing for 5 s").servers([1]).into())
    }

    async fn check(&self, replica: u8, seen: i64) -> Result<(), String> {
        let kept = counter_in(&demand(&mut connect(replica).await?, "GET n").await?);
        if kept < seen {
            let text =
                format!("a client has seen the counter at {seen}, but replica {replica} has only {kept}");
            return Err(SENT_FIRST.broken(text).servers([1, replica.into()]).key("n").into());
        }
        if seen > 0 && replica == 2 {
            self.sim.count("crashes after an acknowledged write");
        }
        Ok(())
    }

    async fn restart(&self) -> Result<(), String> {
        for number in [2, 3] {
            demand(&mut connect(number).await?, "REPLICAOF NO ONE").await?;
        }
        self.sim.restart(self.servers[0]);
        harness::connect().await.map(drop).map_err(|e| format!("the primary does not start again: {e}"))
    }
}

/// Ends with the connection.
async fn write(mut client: Client, mut random: Random, seen: Seen) -> io::Result<()> {
    loop {
        let lines = random.pick(&REQUESTS);
        let requests: Vec<_> = lines.iter().map(|line| line.split(' ').map(Vec::from).collect()).collect();
        client.send(&requests).await?;
        for _ in lines {
            note(&seen, &client.receive().await?);
        }
    }
}

/// Ends with the connection.
async fn listen(mut subscriber: Client, seen: Seen) -> io::Result<()> {
    loop {
        note(&seen, &subscriber.receive().await?);
    }
}

fn note(seen: &Seen, value: &Value) {
    seen.set(seen.get().max(counter_in(value)));
}

/// 0 for a reply that shows no value of the counter.
fn counter_in(value: &Value) -> i64 {
    match value {
        Value::Integer(count) => *count,
        Value::Bulk(digits) => String::from_utf8_lossy(digits).parse().unwrap_or(0),
        Value::Array(parts) => parts.last().map_or(0, counter_in),
        _ => 0,
    }
}
