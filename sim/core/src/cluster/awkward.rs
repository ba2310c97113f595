//! Writes that are hard to move. Only the comparison of source and target judges them.

use super::TAGS;
use crate::random::Random;
use crate::session::{Words, words};
use crate::workload::reading::UNNOTED;

/// Only the first key is declared. The others are written if their slots are on the same node.
const TWO_SLOTS: &str =
    "redis.call('INCR', KEYS[1]) for _, key in ipairs(ARGV) do redis.pcall('INCR', key) end";

/// A key that the loss meter ignores.
pub fn key(tag: &str, name: &str) -> String {
    format!("{UNNOTED}{{{tag}}}{name}")
}

/// A script that writes to many slots, or a key and a field whose TTLs are taken away just in time.
pub fn requests(tag: &str, random: &mut Random) -> Vec<Vec<Words>> {
    let [counter, text, hash] = ["counter", "brief", "fields"].map(|name| key(tag, name));
    if random.percent(50) {
        let others = TAGS.map(|tag| key(tag, "undeclared").into_bytes());
        return vec![vec![[words(&["EVAL", TWO_SLOTS, "1", &counter]), others.into()].concat()]];
    }
    let ttl_ms = (1 + random.below(30)).to_string();
    vec![
        vec![
            words(&["SET", &text, "1", "PX", &ttl_ms]),
            words(&["HSETEX", &hash, "PX", &ttl_ms, "FIELDS", "1", "f", "1"]),
        ],
        vec![words(&["PERSIST", &text]), words(&["HPERSIST", &hash, "FIELDS", "1", "f"])],
    ]
}
