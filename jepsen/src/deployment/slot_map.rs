//! What a node of either kind of cluster reports about slots: their owners, and the jobs that move them.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use seawall_base::protocol::client::Value;

use super::nodes::Nodes;
use crate::network::MachineId;

/// The primaries in a node's CLUSTER NODES.
#[derive(Default)]
pub(crate) struct SlotMap {
    /// The ID of the node that was asked, if it owns slots.
    myself: String,
    /// The slots of each primary that has some, by its ID.
    owners: BTreeMap<String, Vec<RangeInclusive<u16>>>,
}

impl SlotMap {
    pub fn ask(nodes: &Nodes, node: MachineId) -> Result<SlotMap, String> {
        let mut map = SlotMap::default();
        nodes.text(node, &["CLUSTER", "NODES"])?.lines().for_each(|line| map.add(line));
        Ok(map)
    }

    fn add(&mut self, line: &str) {
        let words: Vec<&str> = line.split_whitespace().collect();
        let Some(slots @ [_, ..]) = words.get(8..) else { return };
        if words[2].contains("myself") {
            self.myself = words[0].to_owned();
        }
        self.owners.insert(words[0].to_owned(), slots.iter().copied().filter_map(slot_range).collect());
    }

    pub fn own_slots(&self) -> &[RangeInclusive<u16>] {
        self.owners.get(&self.myself).map_or(&[], Vec::as_slice)
    }

    /// The IDs of the other primaries that own slots.
    pub fn other_owners(&self) -> Vec<&str> {
        self.owners.keys().map(String::as_str).filter(|id| *id != self.myself).collect()
    }

    pub fn has_same_owners(&self, other: &SlotMap) -> bool {
        self.owners == other.owners
    }
}

fn slot_range(word: &str) -> Option<RangeInclusive<u16>> {
    let (first, last) = word.split_once('-').unwrap_or((word, word));
    Some(first.parse().ok()?..=last.parse().ok()?)
}

/// An entry of CLUSTER GETSLOTMIGRATIONS.
pub(crate) struct Migration {
    pub name: String,
    pub is_export: bool,
    pub state: String,
    pub message: String,
}

impl Migration {
    pub fn all(nodes: &Nodes, node: MachineId) -> Result<Vec<Migration>, String> {
        let reply = nodes.reply(node, &["CLUSTER", "GETSLOTMIGRATIONS"])?;
        Ok(reply
            .as_values()
            .unwrap_or_default()
            .iter()
            .filter_map(Value::as_values)
            .map(Migration::of)
            .collect())
    }

    fn of(pairs: &[Value]) -> Migration {
        let [name, operation, state, message] = ["name", "operation", "state", "message"].map(|field| {
            let pair =
                pairs.as_chunks::<2>().0.iter().find(|pair| pair[0].as_bytes() == Some(field.as_bytes()));
            String::from_utf8_lossy(pair.and_then(|pair| pair[1].as_bytes()).unwrap_or_default()).into_owned()
        });
        Migration { name, is_export: operation == "EXPORT", state, message }
    }

    pub fn is_running(&self) -> bool {
        !["success", "failed", "cancelled"].contains(&self.state.as_str())
    }
}
