//! `--bigkeys` and `--memkeys`: the largest key of each type. Scripts read the summary, so it has redis-cli's format.

use std::collections::BTreeMap;

use seawall_base::protocol::client::{Value, encode};

use super::client::Client;
use super::options::Arguments;
use super::outcome::{Outcome, failed, print};
use super::state::Words;
use super::{scan, shards};
use crate::prompt::reply::quoted;
use crate::replies::printable;

/// The meaning that `-i` has for redis-cli in these modes.
const STEPS_PER_PAUSE: u32 = 100;
/// Types, each with the command for its length and the unit of that. Other types are measured by their memory.
const LENGTHS: [(&str, &str, &str); 6] = [
    ("string", "STRLEN", "bytes"),
    ("list", "LLEN", "items"),
    ("hash", "HLEN", "fields"),
    ("set", "SCARD", "members"),
    ("zset", "ZCARD", "members"),
    ("stream", "XLEN", "entries"),
];

#[derive(Default)]
struct Totals {
    keys: u64,
    size: u64,
    /// The size and the quoted name.
    biggest: Option<(u64, String)>,
}

struct Survey<'a> {
    options: &'a Arguments,
    types: BTreeMap<String, Totals>,
    name_bytes: u64,
}

pub fn run(client: &mut Client) -> Outcome {
    let types = LENGTHS.iter().map(|(kind, ..)| (kind.to_string(), Totals::default())).collect();
    let mut survey = Survey { options: client.options, types, name_bytes: 0 };
    shards::for_each(client, |client| {
        // A replica of a cluster needs READONLY, and NO-TOUCH keeps the order of eviction. Either may be refused.
        client.prepared_link()?.ask(&["READONLY"])?;
        client.prepared_link()?.ask(&["CLIENT", "NO-TOUCH", "ON"])?;
        print(format!("# Scanning {}\n", client.state.address))?;
        scan::for_each_step(client, STEPS_PER_PAUSE, |client, keys| survey.measure(client, keys))
    })?;
    print(survey.summary())
}

impl Survey<'_> {
    /// A key that has been deleted since SCAN, or has got another type, is left out.
    fn measure(&mut self, client: &mut Client, keys: &[&[u8]]) -> Outcome {
        let types = ask_all(client, keys.iter().map(|key| vec![b"TYPE".to_vec(), key.to_vec()]).collect())?;
        let types = types.iter().map(|reply| printable(reply.as_bytes().unwrap_or_default()));
        let typed = Vec::from_iter(keys.iter().zip(types).filter(|(_, kind)| kind != "none"));
        let sizes = ask_all(client, typed.iter().map(|(key, kind)| self.size_request(key, kind)).collect())?;
        typed.iter().zip(sizes).try_for_each(|((key, kind), size)| {
            size.as_integer().map_or(Ok(()), |size| self.add(key, kind, size.unsigned_abs()))
        })
    }

    fn length_of(&self, kind: &str) -> Option<(&'static str, &'static str)> {
        let found = LENGTHS.iter().find(|(name, ..)| *name == kind && !self.options.measures_memory());
        found.map(|(_, command, unit)| (*command, *unit))
    }

    fn unit(&self, kind: &str) -> &'static str {
        self.length_of(kind).map_or("bytes", |(_, unit)| unit)
    }

    fn size_request(&self, key: &[u8], kind: &str) -> Words {
        if let Some((command, _)) = self.length_of(kind) {
            return vec![command.into(), key.into()];
        }
        let samples = self.options.memkeys_samples.map(|count| ["SAMPLES".into(), count.to_string().into()]);
        ["MEMORY".into(), "USAGE".into(), key.into()]
            .into_iter()
            .chain(samples.into_iter().flatten())
            .collect()
    }

    fn add(&mut self, key: &[u8], kind: &str, size: u64) -> Outcome {
        let (unit, totals) = (self.unit(kind), self.types.entry(kind.into()).or_default());
        self.name_bytes += key.len() as u64;
        (totals.keys, totals.size) = (totals.keys + 1, totals.size.saturating_add(size));
        if totals.biggest.as_ref().is_some_and(|(most, _)| *most >= size) {
            return Ok(());
        }
        let (_, name) = totals.biggest.insert((size, quoted(key)));
        print(format!("Biggest {kind:<6} found so far {name} with {size} {unit}\n"))
    }

    fn summary(&self) -> String {
        let (keys, bytes) = (self.types.values().map(|it| it.keys).sum(), self.name_bytes);
        let biggest =
            String::from_iter(self.types.iter().filter_map(|(kind, it)| self.biggest_line(kind, it)));
        let totals = String::from_iter(self.types.iter().map(|(kind, it)| self.totals_line(kind, it, keys)));
        format!(
            "\n-------- summary -------\n\nSampled {keys} keys in the keyspace!\n\
             Total key length in bytes is {bytes} (avg len {:.2})\n\n{biggest}\n{totals}",
            ratio(bytes, keys)
        )
    }

    fn biggest_line(&self, kind: &str, totals: &Totals) -> Option<String> {
        let (size, name) = totals.biggest.as_ref()?;
        Some(format!("Biggest {kind:>6} found {name} has {size} {}\n", self.unit(kind)))
    }

    fn totals_line(&self, kind: &str, &Totals { keys, size, .. }: &Totals, all_keys: u64) -> String {
        let (unit, percent, mean) = (self.unit(kind), 100.0 * ratio(keys, all_keys), ratio(size, keys));
        format!("{keys} {kind}s with {size} {unit} ({percent:05.2}% of keys, avg size {mean:.2})\n")
    }
}

fn ratio(sum: u64, count: u64) -> f64 {
    sum as f64 / count.max(1) as f64
}

/// Sends the requests as a pipeline.
fn ask_all(client: &mut Client, requests: Vec<Words>) -> Outcome<Vec<Value>> {
    let (link, mut bytes) = (client.prepared_link()?, Vec::new());
    requests.iter().for_each(|words| encode(&mut bytes, words));
    link.write(&bytes)?;
    let receive = |words: &Words| match link.receive()? {
        Value::Error(why) if !why.starts_with(b"WRONGTYPE") => {
            failed(format!("{} failed: {}", printable(&words.join(&b' ')), printable(&why)))
        }
        reply => Ok(reply),
    };
    requests.iter().map(receive).collect()
}
