//! The writer of the lists, and the reader of the feeds.

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_runtime::Runtime;

use super::GROUP;
use super::invariant::{Fields, on_delivery, on_new_key};
use crate::deployment::Number;
use crate::features::clients::{Clients, is_primary, last_reply};
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::session::{Session, Way, Words, words};
use crate::workload::reading::UNNOTED;

const FEED: &str = "__feed__";
const PUSH_TWICE: &str = "redis.call('RPUSH', KEYS[1], 1) redis.call('RPUSH', KEYS[1], 2)";
const WRITER_PAUSE_MAX: Duration = Duration::from_millis(200);
/// A reader that is away for long leaves entries for slot moves, snapshots and the limit of the feed.
const READER_PAUSES_MAX: [Duration; 4] = [
    Duration::from_millis(100),
    Duration::from_millis(100),
    Duration::from_millis(500),
    Duration::from_secs(5),
];
/// A key that is excused soon makes room for another. Old ones are deleted, since checks read all data.
const NEW_KEY_PERCENT: u64 = 10;
const KEYS_MAX: usize = 4;

pub(in crate::features) async fn work(clients: Clients) {
    SimRuntime::spawn(follow(clients.clone()));
    let (mut random, mut session, mut keys) =
        (clients.sim.random("feed writer", 0), clients.session(), Vec::new());
    loop {
        clients.pause(&mut random, WRITER_PAUSE_MAX).await;
        if keys.is_empty() || random.percent(NEW_KEY_PERCENT) {
            keys.insert(
                0,
                format!("{UNNOTED}{{{}}}fed:{}", random.pick(clients.tags), random.below(1 << 32)),
            );
            on_new_key(&keys[0]);
        }
        if let Some(oldest) = (keys.len() > KEYS_MAX).then(|| keys.pop()).flatten() {
            session.request(oldest.as_bytes(), &[words(&["DEL", &oldest])]).await;
        }
        let key = &keys[random.below(keys.len() as u64) as usize];
        session.request(key.as_bytes(), &draw_writes(&mut random, key)).await;
    }
}

fn draw_writes(random: &mut Random, key: &str) -> Vec<Words> {
    let push = words(&["RPUSH", key, "1"]);
    match random.below(6) {
        0 => vec![words(&["MULTI"]), push.clone(), push, words(&["EXEC"])],
        1 => vec![words(&["EVAL", PUSH_TWICE, "1", key])],
        2 => vec![push; 20],
        _ => vec![push],
    }
}

/// Reads each server that takes itself for a primary, one after the other.
async fn follow(clients: Clients) {
    let mut random = clients.sim.random("feed reader", 0);
    let mut session = Session::new(Way::Fixed(0), Duration::from_millis(500));
    loop {
        let pause_max = random.pick(&READER_PAUSES_MAX);
        clients.pause(&mut random, pause_max).await;
        for node in clients.servers_where(is_primary) {
            while (clients.may_send)() && read_some(&mut session, node, &mut random).await == Some(true) {}
        }
    }
}

/// Reads some pending entries or else new ones, and mostly acknowledges them. True if there may be more.
async fn read_some(session: &mut Session, node: Number, random: &mut Random) -> Option<bool> {
    let mut entries = read(session, node, "0").await?;
    if entries.is_empty() {
        entries = read(session, node, ">").await?;
    }
    let mut acknowledgement = words(&["XACK", FEED, GROUP]);
    for (id, fields) in &entries {
        on_delivery(id, fields);
        acknowledgement.push(id.clone());
    }
    if entries.is_empty() || random.percent(10) {
        return Some(false);
    }
    Some(last_reply(&session.request_at(node, &[acknowledgement]).await)?.as_error().is_none())
}

async fn read(session: &mut Session, node: Number, id: &str) -> Option<Vec<(Vec<u8>, Fields)>> {
    let request = words(&["XREADGROUP", "GROUP", GROUP, "only", "COUNT", "50", "STREAMS", FEED, id]);
    let outcome = session.request_at(node, &[request]).await;
    let reply = last_reply(&outcome)?;
    if reply.as_error().is_some_and(|error| error.starts_with(b"NOGROUP")) {
        session.request_at(node, &[words(&["XGROUP", "CREATE", FEED, GROUP, "0"])]).await;
    }
    reply.as_values()?.first()?.as_values()?.get(1)?.as_values()?.iter().map(parse_entry).collect()
}

fn parse_entry(entry: &Value) -> Option<(Vec<u8>, Fields)> {
    let [id, words] = entry.as_values()? else { return None };
    let words = words.as_values()?.iter().filter_map(Value::as_bytes).map(<[u8]>::to_vec);
    Some((id.as_bytes()?.to_vec(), Fields::of(words)))
}
