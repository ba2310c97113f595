//! Connections move between the engine's thread and its I/O threads all the time, and CONFIG SET changes the
//! number of these. Each request runs once, replies and messages keep their order, and nothing runs for a
//! client that has been killed.

use std::pin::Pin;

use seawall_base::protocol::client::Value;
use seawall_checker::History;

use super::few_nodes::{self, connect};
use super::harness::{self, Judged};
use super::{Judgement, Scenario};
use crate::NodeId;
use crate::bugs::Bug;
use crate::client::Client;
use crate::cluster::pass;
use crate::events::{Rule, Step};
use crate::random::Random;
use crate::simulation::Simulation;

const ONCE: Rule =
    Rule::new("request-once", "Each request runs once and gets its reply, on whichever I/O thread.").of("P0");
const ORDER: Rule =
    Rule::new("reply-order", "Replies and messages reach a client in the order in which they arose.")
        .of("P0");
const KILLED: Rule = Rule::new("killed-client", "Nothing runs for a client that was killed or has left.");
const LIMITED: Rule =
    Rule::new("thread-limit", "I/O threads beyond `io-threads` return their sockets and end.");
const RELAYED: Rule =
    Rule::new("shutdown-relays", "A shutdown sends all acknowledged writes to connected replicas.")
        .after(Step::End);

/// The scenario `lanes`.
pub(super) const SCENARIO: Scenario = Scenario {
    name: "lanes",
    about: "Pipelines, subscribers, and blocked, slow and killed clients, while connections move between \
        I/O threads, whose number changes. Each request runs once, replies and messages keep their order, \
        and nothing runs for a killed client.",
    run: |settings| harness::run("lanes", settings, simulate, judge),
};

const PIPELINERS: u64 = 5;
const SUBSCRIBERS: usize = 3;
const VISITORS: usize = 3;
const ROUNDS: i64 = 40;
/// The lengths of values: for a burst, for several reads, too large for a request in a burst, and for a reply with a gap.
const LENGTHS: [usize; 4] = [10, 30_000, 100_000, 300_000];
const AOF: [&str; 3] = ["appendonly no", "appendonly yes", "appendonly yes\nappendfsync always"];

type Work = Pin<Box<dyn Future<Output = Result<(), String>>>>;

fn judge(moves: u64) -> Judged {
    let judgement =
        if moves > 0 { Judgement::Passed } else { Judgement::Inconclusive("no I/O thread was used".into()) };
    Judged { judgement, summary: format!("{moves} moves of sockets"), history: History::new(), loss: None }
}

async fn simulate(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, u64) {
    let mut random = sim.random("lanes", 0);
    let lines = format!("notify-keyspace-events Kl\nio-threads {}", 2 + random.below(3));
    few_nodes::add(&sim, 1, &format!("{lines}\n{}", random.pick(&AOF)), bug);
    few_nodes::add(&sim, 2, "replicaof 10.0.0.1 6379", bug);
    sim.set_short_io(random.pick(&[0.0, 0.2]));
    (
        run(&sim, sim.add_node("clients", [10, 0, 1, 1], std::future::pending)).await,
        sim.counted_by_name("sockets moved"),
    )
}

async fn run(sim: &Simulation, node: NodeId) -> Result<(), String> {
    pass(200).await;
    let mut client = connect(1).await?;
    for length in LENGTHS {
        demand(&mut client, &format!("SET {length} {}", "x".repeat(length))).await?;
    }
    let mut all: Vec<Work> = vec![
        Box::pin(subscribe()),
        Box::pin(pop_and_listen()),
        Box::pin(kill(sim.random("killer", 0))),
        Box::pin(delay(sim.random("delays", 0))),
        Box::pin(resize(sim.random("resizer", 0))),
    ];
    all.extend(
        (0..PIPELINERS).map(|number| Box::pin(pipeline(number, sim.random("pipeliner", number))) as Work),
    );
    all.extend((0..VISITORS).map(|_| Box::pin(visit()) as Work));
    for work in all.into_iter().map(|work| sim.run_on(node, work)).collect::<Vec<_>>() {
        work.await.ok_or("a client has stopped")??;
    }
    let mut random = sim.random("resizer", 1);
    end_threads(&mut client, 1 + random.below(3)).await?;
    demand(&mut client, &format!("CONFIG SET io-threads {}", 2 + random.below(3))).await?;
    // An I/O thread reads no further request while a reply waits. So both requests of that client must come
    // in one read.
    sim.set_short_io(0.0);
    leave_while_the_disk_is_slow(&mut client).await?;
    outlast_the_timeout(&mut client).await?;
    shut_down_at_once(&mut client, random).await
}

/// Changes the number of threads while they serve.
async fn resize(mut random: Random) -> Result<(), String> {
    let mut client = connect(1).await?;
    for _ in 0..6 {
        let longest_ms = random.pick(&[5, 300, 1500]);
        pass(random.below(longest_ms)).await;
        let (threads, is_always) = (1 + random.below(4), random.pick(&["yes", "yes", "yes", "no"]));
        demand(&mut client, &format!("CONFIG SET io-threads {threads} io-threads-always-active {is_always}"))
            .await?;
    }
    demand(&mut client, "CONFIG SET io-threads-always-active yes").await.map(drop)
}

/// Threads beyond the limit end.
async fn end_threads(client: &mut Client, limit: u64) -> Result<(), String> {
    demand(client, &format!("CONFIG SET io-threads {limit}")).await?;
    for _ in 0..100 {
        let info = demand(client, "INFO threads").await?;
        let text = String::from_utf8_lossy(info.as_bytes().unwrap_or_default());
        if text.matches("io_thread_").count() as u64 == limit {
            return Ok(());
        }
        pass(200).await;
    }
    Err(LIMITED.broken(format!("the node keeps more than {limit} threads")).servers([1]).into())
}

/// A shutdown that does not wait for replicas still sends them all acknowledged writes, also while
/// I/O threads end.
async fn shut_down_at_once(client: &mut Client, mut random: Random) -> Result<(), String> {
    let mut replica = connect(2).await?;
    few_nodes::compare(client, &mut replica).await?;
    if random.percent(25) {
        demand(client, "CONFIG SET io-threads 1").await?;
        pass(random.below(1000)).await;
    }
    send(client, &["SET last 1", "SHUTDOWN NOSAVE NOW"]).await?;
    let is_acknowledged = receive(client).await.is_ok();
    pass(2000).await;
    let is_kept = !is_acknowledged || demand(&mut replica, "EXISTS last").await? == Value::Integer(1);
    is_kept.then_some(()).ok_or_else(|| {
        RELAYED
            .broken("the replica has lost the last write before a shutdown")
            .servers([1, 2])
            .key("last")
            .into()
    })
}

/// The end of a blocked client is noticed, although replies of its I/O thread wait for the AOF.
async fn leave_while_the_disk_is_slow(client: &mut Client) -> Result<(), String> {
    let (mut leaver, mut pusher) = (connect(1).await?, connect(1).await?);
    demand(&mut leaver, "DEBUG AOF-FLUSH-SLEEP 300000").await?;
    send(&mut leaver, &["SET slow 1", "BLPOP jobs 0"]).await?;
    drop(leaver);
    pass(80).await;
    demand(&mut pusher, "RPUSH jobs one").await?;
    demand(client, "DEBUG AOF-FLUSH-SLEEP 0").await?;
    let is_kept = demand(client, "LLEN jobs").await? == Value::Integer(1);
    is_kept.then_some(()).ok_or_else(|| {
        KILLED.broken("an element is lost to a client that had gone").servers([1]).key("jobs").into()
    })
}

/// A client that only gets messages is not idle, nor is one whose request comes in pieces.
async fn outlast_the_timeout(client: &mut Client) -> Result<(), String> {
    let mut cache = connect(1).await?;
    demand(&mut cache, "HELLO 3").await?;
    demand(&mut cache, "CLIENT TRACKING ON BCAST").await?;
    let mut slow = connect(1).await?;
    demand(&mut slow, "PING").await?;
    demand(client, "CONFIG SET timeout 2").await?;
    for round in 0..12 {
        if round % 3 == 0 {
            slow.send_bytes(&b"PING"[round / 3..][..1]).await.map_err(|e| format!("a piece is lost: {e}"))?;
        }
        demand(client, "INCR cached").await?;
        receive(&mut cache).await?;
        pass(300).await;
    }
    slow.send_bytes(b"\r\n").await.map_err(|e| format!("a piece is lost: {e}"))?;
    receive(&mut slow).await?;
    demand(client, "CONFIG SET timeout 0").await.map(drop)
}

async fn send(client: &mut Client, lines: &[impl AsRef<str>]) -> Result<(), String> {
    let requests: Vec<_> =
        lines.iter().map(|line| line.as_ref().split(' ').map(Vec::from).collect()).collect();
    client
        .send(&requests)
        .await
        .map_err(|e| ONCE.broken(format!("a request is lost: {e}")).servers([1]).into())
}

async fn receive(client: &mut Client) -> Result<Value, String> {
    client.receive().await.map_err(|e| ONCE.broken(format!("a reply is lost: {e}")).servers([1]).into())
}

/// Sends a request that must succeed. The network has no faults here, so a missing reply is the node's.
async fn demand(client: &mut Client, line: &str) -> Result<Value, String> {
    send(client, &[line]).await?;
    match receive(client).await? {
        Value::Error(text) => Err(format!("{line:.60}: {}", text.escape_ascii())),
        reply => Ok(reply),
    }
}

/// Sends pipelines whose replies are known. Sometimes it reads late.
async fn pipeline(number: u64, mut random: Random) -> Result<(), String> {
    let (mut client, mut count) = (connect(1).await?, 0);
    for _ in 0..ROUNDS {
        let (lines, replies): (Vec<_>, Vec<_>) =
            (0..=random.below(6)).map(|_| request(number, &mut count, &mut random)).unzip();
        send(&mut client, &lines).await?;
        pass(random.pick(&[0, 0, 0, 30])).await;
        for (line, expected) in lines.iter().zip(replies) {
            if receive(&mut client).await? != expected {
                let text = format!("the reply to {line:.60} is wrong: a request or reply is lost or doubled");
                return Err(ONCE.broken(text).servers([1]).into());
            }
        }
    }
    Ok(())
}

/// A request and its reply. Many kinds make the connection leave its I/O thread.
fn request(number: u64, count: &mut i64, random: &mut Random) -> (String, Value) {
    let length = random.pick(&LENGTHS);
    let line = match random.below(60) {
        0 | 1 => return (format!("GET {length}"), Value::Bulk(vec![b'x'; length])),
        2 => return (format!("SET own {}", "y".repeat(length)), Value::Simple("OK".into())),
        3 => return ("BLPOP nothing 0.005".into(), Value::Null),
        4 => return ("CLIENT GETNAME".into(), Value::Null),
        5 => format!("EVAL for\ti=1,{}\tdo\tend\treturn(redis.call('incr','n{number}')) 0", length / 50),
        _ => format!("INCR n{number}"),
    };
    *count += 1;
    (line, Value::Integer(*count))
}

/// Subscribers of one channel share the bytes of its messages.
async fn subscribe() -> Result<(), String> {
    let mut subscribers = Vec::new();
    for _ in 0..SUBSCRIBERS {
        let mut client = connect(1).await?;
        demand(&mut client, "HELLO 3").await?;
        demand(&mut client, "SUBSCRIBE news").await?;
        subscribers.push((client, 0));
    }
    let mut publisher = connect(1).await?;
    for round in 0..4 * ROUNDS as usize {
        let (client, messages) = &mut subscribers[round % SUBSCRIBERS];
        publish_and_read(&mut publisher, client, messages).await?;
    }
    Ok(())
}

/// A counter is published whenever it grows. So a subscriber that reads it must have had as many messages.
async fn publish_and_read(
    publisher: &mut Client,
    client: &mut Client,
    messages: &mut i64,
) -> Result<(), String> {
    send(publisher, &["EVAL redis.call('publish','news',redis.call('rpush','news',1)) 0"; 2]).await?;
    send(client, &["LLEN news"]).await?;
    match reply_after_messages(client, messages).await? {
        reply if reply == Value::Integer(*messages) => Ok(()),
        reply => Err(ORDER
            .broken(format!("after {messages} messages comes {reply:?}: one has overtaken another"))
            .servers([1])
            .into()),
    }
}

async fn reply_after_messages(client: &mut Client, messages: &mut i64) -> Result<Value, String> {
    loop {
        match receive(client).await? {
            Value::Push(parts) if parts[2].as_bytes() == Some((*messages + 1).to_string().as_bytes()) => {
                *messages += 1
            }
            other => return Ok(other),
        }
    }
}

/// A blocked client gets the event of a push, then its element, and then the event of its own pop.
async fn pop_and_listen() -> Result<(), String> {
    let (mut client, mut pusher) = (connect(1).await?, connect(1).await?);
    demand(&mut client, "HELLO 3").await?;
    demand(&mut client, "SUBSCRIBE __keyspace@0__:heard").await?;
    for _ in 0..ROUNDS {
        demand(&mut client, "PING").await?;
        send(&mut client, &["BLPOP heard 0"]).await?;
        demand(&mut pusher, "RPUSH heard one").await?;
        let got = [receive(&mut client).await?, receive(&mut client).await?, receive(&mut client).await?];
        if !matches!(got, [Value::Push(_), Value::Array(_), Value::Push(_)]) {
            let text = format!("a blocked client gets {got:?}: one has overtaken another");
            return Err(ORDER.broken(text).servers([1]).into());
        }
    }
    Ok(())
}

/// Kills clients whose requests are on their way.
async fn kill(mut random: Random) -> Result<(), String> {
    let mut killer = connect(1).await?;
    for _ in 0..ROUNDS {
        let mut victim = connect(1).await?;
        let id = demand(&mut victim, "CLIENT ID").await?.as_integer().unwrap_or(0);
        for line in ["MULTI", &format!("CLIENT KILL ID {id}"), "DEL trace"] {
            demand(&mut killer, line).await?;
        }
        send(&mut victim, &["SET trace 1"]).await?;
        pass(random.below(2)).await;
        demand(&mut killer, "EXEC").await?;
        if demand(&mut killer, "GET trace").await? != Value::Null {
            let text = "a client's request has run after it was killed";
            return Err(KILLED.broken(text).servers([1]).key("trace").into());
        }
    }
    Ok(())
}

/// Connects again and again, and so gets the handles of killed clients.
async fn visit() -> Result<(), String> {
    for _ in 0..3 * ROUNDS {
        let mut client = connect(1).await?;
        demand(&mut client, "PING").await?;
        demand(&mut client, "PING").await?;
    }
    Ok(())
}

/// Holds up requests, and writes to the AOF.
async fn delay(mut random: Random) -> Result<(), String> {
    let mut client = connect(1).await?;
    for _ in 0..4 {
        pass(random.below(300)).await;
        let lines =
            ["CLIENT PAUSE 20", "CLIENT PAUSE 20 WRITE", "DEBUG SLEEP 0.01", "DEBUG AOF-FLUSH-SLEEP 250000"];
        demand(&mut client, random.pick(&lines)).await?;
    }
    demand(&mut client, "DEBUG AOF-FLUSH-SLEEP 0").await.map(drop)
}
