//! Writes and reads keys with the harness's own client, so that no verdict rests on the tool.

use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_random::Seeds;

use crate::client::{Connection, Outcome, Session, Way, refuse};

const TIMEOUT: Duration = Duration::from_secs(30);
/// The first keys have this many hash tags, so that each shard of a cluster gets some.
const TAGS: usize = 30;
const KEYS_PER_TAG: usize = 40;

/// A key with its string, or with one element of its set.
pub type Entry = (String, String);
pub type Data = BTreeSet<Entry>;

/// The keys that the source has before the clients start. Their values do not compress.
pub fn first_keys(seed: u64) -> Data {
    let mut random = Seeds(seed).stream("first keys", 0);
    let mut value = || [(); 6].map(|()| format!("{:016x}", random.bits())).concat();
    (0..TAGS * KEYS_PER_TAG).map(|number| (format!("{{{}}}:{number}", number % TAGS), value())).collect()
}

pub fn write_first_keys(way: Way, seed: u64) -> io::Result<()> {
    let (mut session, entries) = (Session::new(way, TIMEOUT), Vec::from_iter(first_keys(seed)));
    entries.chunks(KEYS_PER_TAG).try_for_each(|of_tag| {
        let words = of_tag.iter().flat_map(|(key, value)| [key.as_bytes(), value.as_bytes()]);
        let request: Vec<&[u8]> = [&b"MSET"[..]].into_iter().chain(words).collect();
        match session.call(request[1], &request).outcome {
            Outcome::Done(_) => Ok(()),
            other => Err(io::Error::other(format!("MSET: {other}"))),
        }
    })
}

pub fn ask(server: SocketAddr, request: &[&str]) -> io::Result<Value> {
    refuse(Connection::open(server, TIMEOUT)?.ask(request)?)
}

/// All data of a primary that no client writes to.
pub fn read(server: SocketAddr) -> io::Result<Data> {
    let keys = texts(&ask(server, &["KEYS", "*"])?);
    let command = |key: &str| if key.starts_with("set:") { "SMEMBERS" } else { "MGET" };
    let requests: Vec<Vec<&str>> = keys.iter().map(|key| vec![command(key), key]).collect();
    let replies = Connection::open(server, TIMEOUT)?.ask_all(&requests)?;
    let values = keys.iter().zip(replies.iter().map(texts));
    Ok(values.flat_map(|(key, texts)| texts.into_iter().map(|text| (key.clone(), text))).collect())
}

fn texts(reply: &Value) -> Vec<String> {
    let all = reply.as_values().unwrap_or_default().iter().filter_map(Value::as_bytes);
    all.map(|text| String::from_utf8_lossy(text).into_owned()).collect()
}
