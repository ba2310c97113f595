//! Why an attempt has ended, and whether another one is made. Pure.

use std::time::Duration;

use crate::replies::printable;

/// How often a copy may begin again after it has made progress.
const RESTARTS_MAX: u32 = 10;

/// The codes of errors that end by themselves, as during a failover or a slot migration.
const TEMPORARY: [&str; 12] = [
    "ASK",
    "BUSY",
    "CLUSTERDOWN",
    "LOADING",
    "MASTERDOWN",
    "MISCONF",
    "MOVED",
    "NOREPLICAS",
    "READONLY",
    "REDIRECT",
    "TRYAGAIN",
    "UNBLOCKED",
];

/// Whether RESTORE has refused a payload for its version or its type.
pub fn is_unreadable_payload(reply: &[u8]) -> bool {
    let reply = printable(reply);
    ["payload version", "Bad data format", "foreign data type"].iter().any(|it| reply.contains(it))
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Error {
    /// The copy connects again, and goes over all keys again.
    Interrupted(String),
    Fatal(String),
}

pub type Result<T> = std::result::Result<T, Error>;

impl Error {
    /// `what` says which server has refused which request.
    pub fn of_reply(what: &str, reply: &[u8]) -> Error {
        let reply = printable(reply);
        let text = format!("{what}: {}.", reply.trim_end_matches('.'));
        let remedy = match reply.split(' ').next().unwrap_or_default() {
            code if TEMPORARY.contains(&code) => return Error::Interrupted(text),
            "OOM" if reply.contains("flex-max-storage") => " Raise its flex-max-storage.",
            "OOM" if reply.contains("flex-storage-path") => " Repair that disk, or free space on it.",
            "OOM" => " Raise its maxmemory.",
            "NOPERM" => " Give the user that permission.",
            _ if reply.contains("payload version") => " The server is too old for this value.",
            _ if reply.contains("Bad data format") => {
                " The server may lack the type or the module of this value."
            }
            _ if reply.contains("bulk length") => " Raise its proto-max-bulk-len.",
            _ => "",
        };
        Error::Fatal(text + remedy)
    }
}

/// The interruptions so far. Times count from the start of the program.
#[derive(Default)]
pub struct Retries {
    first: Option<Duration>,
    stalled_since: Option<Duration>,
    restarts: u32,
}

impl Retries {
    /// Notes an interruption, and returns whether to try again.
    pub fn allow(&mut self, now: Duration, has_progressed: bool, timeout: Duration) -> bool {
        if has_progressed {
            (self.stalled_since, self.restarts) = (None, self.restarts + 1);
        }
        let is_old = |since: &mut Option<Duration>| now - *since.get_or_insert(now) >= timeout;
        let is_endless = is_old(&mut self.first) && self.restarts > RESTARTS_MAX;
        !is_old(&mut self.stalled_since) && !is_endless
    }
}
