//! What clients were told about their writes, compared with what the cluster has in the end.
//!
//! Each write appends its own number to one list, or to two.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use seawall::keyspace::hash_slot;

use super::nodes::Nodes;
use crate::deployment::Number;

/// The hash tags of the keys. With three or five shards, each has some.
pub(crate) const TAGS: [&str; 6] = ["a", "b", "c", "d", "f", "g"];
pub(super) const KEYS_PER_TAG: u64 = 4;

pub(super) fn key(tag: &str, number: u64) -> String {
    format!("{{{tag}}}{number}")
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Outcome {
    Pending,
    Unknown,
    Refused,
    Acknowledged { by: Number, at: Duration },
}

#[derive(Clone, Debug)]
pub(super) struct Write {
    pub keys: Vec<String>,
    pub outcome: Outcome,
}

/// The writes of all clients.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ledger {
    pub(super) writes: Vec<Write>,
    /// Writes may be lost that these nodes have acknowledged at these times.
    excuses: Vec<(Number, Range<Duration>)>,
    /// The keys with this tag were given up on purpose.
    pub abandoned: Option<&'static str>,
}

impl Ledger {
    /// Allows the loss of writes that a node acknowledges in this time.
    pub fn excuse(&mut self, node: Number, time: Range<Duration>) {
        self.excuses.push((node, time));
    }

    /// Whether a client still waits for a reply.
    pub fn has_pending(&self) -> bool {
        self.writes.iter().any(|write| write.outcome == Outcome::Pending)
    }

    pub fn acknowledged(&self) -> usize {
        self.writes.iter().filter(|write| matches!(write.outcome, Outcome::Acknowledged { .. })).count()
    }

    /// Reads all keys, and judges each write. Returns the number of excused losses.
    pub async fn check(&self, nodes: &Nodes) -> Result<usize, String> {
        let mut found = read_all(nodes).await?;
        let mut lost = 0;
        for (number, write) in self.writes.iter().enumerate() {
            let keys = found.remove(&number).unwrap_or_default();
            let is_lost = self
                .judge(write, &keys)
                .map_err(|why| format!("write {number} to {:?} {why}", write.keys))?;
            lost += usize::from(is_lost);
        }
        Ok(lost)
    }

    fn judge(&self, write: &Write, found: &[String]) -> Result<bool, String> {
        let is_abandoned = self.abandoned.is_some_and(|tag| write.keys[0].contains(tag));
        let is_excused = |by, at| {
            is_abandoned || self.excuses.iter().any(|(node, time)| *node == by && time.contains(&at))
        };
        match write.outcome {
            Outcome::Acknowledged { by, at } if found.is_empty() => is_excused(by, at)
                .then_some(true)
                .ok_or_else(|| format!("is lost: node {by} acknowledged it at {at:?}")),
            _ if found.is_empty() => Ok(false),
            Outcome::Refused => Err("is there, although it was refused".into()),
            _ if found != write.keys => Err(format!("is doubled or partly lost: it is in {found:?}")),
            _ => Ok(false),
        }
    }
}

/// For each number, the keys that have it.
async fn read_all(nodes: &Nodes) -> Result<BTreeMap<usize, Vec<String>>, String> {
    let mut found: BTreeMap<usize, Vec<String>> = BTreeMap::new();
    for key in TAGS.iter().flat_map(|tag| (0..KEYS_PER_TAG).map(|number| key(tag, number))) {
        let list = nodes.call(nodes.owner(hash_slot(key.as_bytes()))?, &format!("LRANGE {key} 0 -1")).await?;
        for element in list.as_values().unwrap_or_default() {
            let number = element.as_bytes().and_then(|bytes| str::from_utf8(bytes).ok()?.parse().ok());
            found.entry(number.ok_or("a list has what no client wrote")?).or_default().push(key.clone());
        }
    }
    Ok(found)
}
