//! What INFO says about an active-active region and its peers, and which types a region can hold. Pure.

use serde::Serialize;

use crate::replies::Fields;

/// By the names that TYPE gives.
const TYPES: [&str; 6] = ["string", "hash", "list", "set", "zset", "ReJSON-RL"];

/// Another region, as a primary sees it.
#[derive(Clone, Debug, Serialize)]
pub struct Peer {
    pub name: String,
    pub state: String,
    /// The time since the primary last had all of the peer's writes.
    pub lag_ms: u64,
    /// The age of the primary's oldest write that the peer lacks.
    pub unconfirmed_ms: u64,
    pub clock_offset_ms: i64,
    pub last_error: String,
}

impl Peer {
    fn of(line: Fields) -> Peer {
        let [name, state, last_error] =
            ["name", "state", "last_error"].map(|it| line.get(it).unwrap_or_default().to_owned());
        let [lag_ms, unconfirmed_ms] = ["lag_ms", "unconfirmed_ms"].map(|it| line.number(it).unwrap_or(0));
        let clock_offset_ms = line.number("clock_offset_ms").unwrap_or(0);
        Peer { name, state, lag_ms, unconfirmed_ms, clock_offset_ms, last_error }
    }

    pub fn is_streaming(&self) -> bool {
        self.state == "streaming"
    }

    pub fn is_refused(&self) -> bool {
        self.state == "refused"
    }

    /// A sentence with the state of the link, and its last error.
    pub fn link_text(&self) -> String {
        let error = self.last_error.trim_end_matches('.');
        let colon = if error.is_empty() { "" } else { ": " };
        format!("The link to '{}' is {}{colon}{error}.", self.name, self.state)
    }
}

/// `None` for a server that is in no region. A proxy may have a field `region` with another meaning.
pub fn name(info: &Fields) -> Option<&str> {
    info.get("region_writers").and(info.get("region"))
}

/// Only a primary lists its peers.
pub fn peers(info: &Fields) -> Vec<Peer> {
    name(info).into_iter().flat_map(|_| info.numbered("peer")).map(Peer::of).collect()
}

/// Whether each of two primaries lists the other's region.
pub fn are_peers(one: &Fields, other: &Fields) -> bool {
    let lists = |info, listed| peers(info).iter().any(|it| Some(&*it.name) == name(listed));
    lists(one, other) && lists(other, one)
}

pub fn holds_type(name: &str) -> bool {
    TYPES.contains(&name)
}

/// `key` is a title, as in "the key 'a'".
pub fn type_refusal(key: &str, type_name: &str) -> String {
    format!(
        "{key} has the type {type_name}, which is not supported in an active-active region. --pattern selects other keys."
    )
}
