//! Loads the sample data, and lists queries for them. What a server has no commands for is left out.

mod shop;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use seawall_base::hash_slot::hash_slot;
use seawall_base::protocol::client::{Value, encode};
use seawall_base::text::quote::split_args;

use super::addresses::{Addresses, Port};
use super::plan::{NodeId, Topology};
use super::screen::{Screen, Tone};
use super::view::View;
use crate::connection::{Connection, Login};
use crate::replies::printable;

const REPLY_MAX: Duration = Duration::from_secs(15);
/// A command of each module, and the texts by which a line shows that it needs the module.
const MODULES: [(&str, &[&str]); 3] =
    [("JSON.SET", &["JSON.", "shop:orders"]), ("FT.AGGREGATE", &["FT."]), ("TS.MADD", &["TS."])];
/// The texts by which a line shows that it is about a time series.
const NOT_IN_REGIONS: [&str; 1] = ["TS."];
const QUERIES: [(&str, &str); 13] = [
    ("hash", "HGETALL shop:product:101"),
    ("JSON", "JSON.GET shop:order:1001"),
    ("JSON", "JSON.GET shop:order:1002 $.items[*].name"),
    ("search", "FT.SEARCH shop:products \"waterproof @price:[0 100]\" RETURN 2 name price"),
    ("search", "FT.SEARCH shop:orders @status:{paid} SORTBY total DESC LIMIT 0 1"),
    ("search", "FT.AGGREGATE shop:orders * GROUPBY 1 @warehouse REDUCE SUM 1 @total AS sales"),
    ("stream", "XREVRANGE shop:events + - COUNT 3"),
    ("stream", "XREADGROUP GROUP packing station1 COUNT 1 STREAMS shop:events >"),
    ("series", "TS.GET shop:sensor:porto:power"),
    ("series", "TS.RANGE shop:sensor:bergen:temperature - + AGGREGATION max 21600000"),
    ("list", "LRANGE shop:queue:packing 0 4"),
    ("set", "SMEMBERS shop:category:safety"),
    ("zset", "ZRANGE shop:bestsellers 0 2 REV WITHSCORES"),
];

type Words = Vec<Vec<u8>>;

pub struct Samples {
    /// The texts of [`MODULES`], for those that the server lacks.
    lacking: Vec<&'static str>,
    keys: usize,
}

impl Samples {
    /// It can be repeated after a failure, since each key is deleted first.
    pub fn load(view: &View, addresses: Addresses) -> io::Result<Samples> {
        let connect = |node| {
            Connection::anonymous(
                &addresses.private(node, Port::Client).to_string(),
                &Login::default(),
                REPLY_MAX,
            )
        };
        let mut first = connect(primary_of(view, 0)?)?;
        let mut samples = Samples { lacking: lacking(&mut first)?, keys: 0 };
        let indexes = samples.requests(shop::INDEXES.map(|it| format!("FT.CREATE {it}")).into())?;
        send_all(&mut first, &indexes)?;
        if view.topology == Topology::Regions {
            samples.lacking.extend(NOT_IN_REGIONS);
            // Indexes stay in their region.
            view.primaries().into_iter().skip(1).try_for_each(|id| send_all(&mut connect(id)?, &indexes))?;
        }
        for (primary, writes) in samples.writes(view)? {
            samples.keys += replace_keys(&mut connect(primary)?, &writes)?;
        }
        Ok(samples)
    }

    fn writes(&self, view: &View) -> io::Result<BTreeMap<NodeId, Vec<Words>>> {
        let mut all: BTreeMap<NodeId, Vec<Words>> = BTreeMap::new();
        for request in self.requests(shop::commands(chrono::Utc::now().timestamp_millis()))? {
            all.entry(primary_of(view, hash_slot(key_of(&request)))?).or_default().push(request);
        }
        Ok(all)
    }

    fn requests(&self, lines: Vec<String>) -> io::Result<Vec<Words>> {
        let split = |line: &String| split_args(line.as_bytes()).map_err(|_| io::Error::other(line.clone()));
        lines.iter().filter(|line| self.supports(line)).map(split).collect()
    }

    fn supports(&self, line: &str) -> bool {
        !self.lacking.iter().any(|text| line.contains(text))
    }

    pub fn summary(&self) -> String {
        format!(
            "{} keys of a shop. `samples` lists queries, and `console` shows them in a browser",
            self.keys
        )
    }

    pub fn print_queries(&self, screen: &Screen) {
        screen.note(Tone::Strong, "The keys that begin with shop: belong to a shop for sailing gear. Try:");
        let queries = QUERIES.iter().filter(|(_, query)| self.supports(query));
        queries.for_each(|(kind, query)| screen.field(kind, Tone::Plain, query));
    }
}

fn primary_of(view: &View, slot: u16) -> io::Result<NodeId> {
    view.primary_of(slot).ok_or_else(|| io::Error::other("no primary"))
}

fn key_of(request: &Words) -> &[u8] {
    request.iter().find(|word| word.starts_with(b"shop:")).map_or(&[], Vec::as_slice)
}

fn lacking(connection: &mut Connection) -> io::Result<Vec<&'static str>> {
    let reply = connection.ask_ok(&[&["COMMAND", "INFO"][..], &MODULES.map(|it| it.0)].concat())?;
    let modules = MODULES.iter().zip(reply.as_values().unwrap_or_default());
    Ok(modules.filter(|(_, info)| **info == Value::Null).flat_map(|(it, _)| it.1).copied().collect())
}

/// Returns the number of keys.
fn replace_keys(connection: &mut Connection, writes: &[Words]) -> io::Result<usize> {
    let keys = BTreeSet::from_iter(writes.iter().map(key_of));
    send_all(connection, &Vec::from_iter(keys.iter().map(|key| vec!["DEL".into(), key.to_vec()])))?;
    send_all(connection, writes).map(|()| keys.len())
}

/// As a pipeline, so that a group commits many writes at once. An earlier attempt may have made an index.
fn send_all(connection: &mut Connection, requests: &[Words]) -> io::Result<()> {
    let mut bytes = Vec::new();
    requests.iter().for_each(|words| encode(&mut bytes, words));
    connection.send(&bytes)?;
    requests.iter().try_for_each(|_| match connection.receive()?.as_error().map(printable) {
        Some(why) if !why.contains("Index already exists") => Err(io::Error::other(why)),
        _ => Ok(()),
    })
}
