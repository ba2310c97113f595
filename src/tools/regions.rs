//! What INFO says about an active-active region and its peers, and which types a region can hold. Pure.

use serde::Serialize;

use crate::replies::Fields;

/// What every region can hold, by the names that TYPE gives.
const TYPES: [&str; 6] = ["string", "hash", "list", "set", "zset", "ReJSON-RL"];
pub const STREAM: &str = "stream";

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

    /// Whether it is a member of the deployment for which the server has no `region-peer` line.
    pub fn is_unlinked(&self) -> bool {
        self.state == "unlinked"
    }

    /// Whether the server has a `region-peer` line for it, although REGION FORGET has removed it from the deployment.
    pub fn is_removed(&self) -> bool {
        self.state == "removed"
    }

    /// A sentence with the state of the link, without its full stop.
    pub fn state_text(&self) -> String {
        let Peer { name, state, .. } = self;
        match &**state {
            "unlinked" => format!("It has no region-peer line for the member '{name}'"),
            "removed" => format!("It has a region-peer line for '{name}', which was removed"),
            _ => format!("The link to '{name}' is {state}"),
        }
    }

    /// A sentence with the state of the link, and its last error.
    pub fn link_text(&self) -> String {
        let error = self.last_error.trim_end_matches('.');
        let colon = if error.is_empty() { "" } else { ": " };
        format!("{}{colon}{error}.", self.state_text())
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

/// The peers that get this region's writes, directly or through others.
pub fn present_peers(info: &Fields) -> Vec<Peer> {
    peers(info).into_iter().filter(|it| !it.is_removed()).collect()
}

/// Whether a primary answers LOADING after its start, because it waits for the writes of its peers.
pub fn is_catching_up(info: &Fields) -> bool {
    info.is("region_catching_up", "1")
}

/// Whether each of two primaries has the other's region as a peer.
pub fn are_peers(one: &Fields, other: &Fields) -> bool {
    let lists = |info, listed| present_peers(info).iter().any(|it| Some(&*it.name) == name(listed));
    lists(one, other) && lists(other, one)
}

pub fn holds_type(name: &str) -> bool {
    TYPES.contains(&name)
}

/// Servers that know only format 1 do not name their format.
pub fn holds_streams(info: &Fields) -> bool {
    info.number::<u64>("region_format").is_some_and(|format| format >= 2)
}

/// `key` is a title, as in "the key 'a'".
pub fn type_refusal(key: &str, type_name: &str) -> String {
    let until = if type_name == STREAM { " until INFO shows region_format:2" } else { "" };
    format!(
        "{key} has the type {type_name}, which is not supported in an active-active region{until}. \
         --pattern selects other keys."
    )
}
