//! Searches the keys of all shards by SCAN, for a bounded time. It uses no command that fetches a cold value.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use seawall_base::protocol::client::Value;
use serde::Deserialize;
use serde_json::{Value as Json, json};

use super::wire::{self, Bytes, SHOWN_BYTES_MAX};
use crate::console::client::link::{Link, words};
use crate::console::client::problem::{Kind, Problem};
use crate::console::client::view::{Target, View};
use crate::console::client::{Client, Purpose, VIEW_AGE_MAX};
use crate::deployment::{Role, in_parallel};
use crate::replies::printable;

/// One call ends when it has found this many keys, has looked at this many, or has taken this long.
const FOUND_MAX: usize = 1000;
const EXAMINED_MAX: usize = 100_000;
const DURATION_MAX: Duration = Duration::from_secs(2);
/// The COUNT of one SCAN, which keeps a server busy for about a tenth of a millisecond.
const STEP: usize = 250;
/// The cursor with which a scan begins and ends.
const ZERO: &str = "0";

#[derive(Deserialize)]
pub struct Query {
    db: u32,
    pattern: Bytes,
    #[serde(rename = "type")]
    type_name: Option<String>,
    /// By the IDs of nodes. A node that is missing begins, so a shard begins again after its failover. At zero it has ended.
    cursors: BTreeMap<String, String>,
}

/// What one node has given.
struct Part {
    id: String,
    cursor: String,
    examined: usize,
    keys: Vec<Json>,
}

struct Scan<'a> {
    query: &'a Query,
    /// The number of nodes that share the limits.
    shares: usize,
    end: Instant,
}

pub fn run(client: &Client, query: &Query) -> Result<Json, Problem> {
    let mut view = client.view(VIEW_AGE_MAX);
    let mut parts = scan_all(client, &view, query);
    if parts.iter().any(|it| it.as_ref().is_err_and(|it| it.kind == Kind::Unavailable)) {
        view = client.view(Duration::ZERO);
        parts = scan_all(client, &view, query);
    }
    if !parts.is_empty() && parts.iter().all(Result::is_err) {
        parts.swap_remove(0)?;
    }
    Ok(result(query, &parts, notes(&view)))
}

fn scan_all(client: &Client, view: &View, query: &Query) -> Vec<Result<Part, Problem>> {
    let (reachable, missing): (Vec<_>, Vec<_>) = view.owners().into_iter().partition(Result::is_ok);
    let has_ended = |target: &Target| query.cursors.get(&target.id()).is_some_and(|it| it == ZERO);
    let open = Vec::from_iter(reachable.into_iter().flatten().filter(|it| !has_ended(it)));
    let scan = Scan { query, shares: open.len(), end: Instant::now() + DURATION_MAX };
    let parts = in_parallel(&open, |it| scan.at(&mut connect(client, *it, query.db)?, it.id()));
    parts.into_iter().chain(missing.into_iter().filter_map(Result::err).map(Err)).collect()
}

/// SCAN also names the keys of a slot that the node is importing, and only ASKING gives their details.
fn connect(client: &Client, target: Target, db: u32) -> Result<Link, Problem> {
    let mut link = client.open(target, db, Purpose::Read)?;
    link.is_asking =
        matches!(target, Target::Node(node) if node.myself().is_some_and(|own| !own.open_slots.is_empty()));
    Ok(link)
}

/// Why the list may not be that of the whole deployment as it is now.
fn notes(view: &View) -> Vec<String> {
    let is_replica = |it: &Target| matches!(it, Target::Node(node) if node.role() == Role::Replica);
    let replicas = view.owners().into_iter().flatten().filter(is_replica);
    let stale = replicas.map(|it| {
        format!("These are the keys of the replica {}, which may lag behind its primary.", it.address())
    });
    let alone = view.found.as_ref().err().map(|why| {
        format!("If {} is part of a cluster, keys of other shards may be missing. {why}", view.named)
    });
    stale.chain(alone).collect()
}

fn result(query: &Query, parts: &[Result<Part, Problem>], mut notes: Vec<String>) -> Json {
    let mut cursors = query.cursors.clone();
    cursors.extend(parts.iter().flatten().map(|it| (it.id.clone(), it.cursor.clone())));
    notes
        .extend(parts.iter().filter_map(|it| Some(format!("Keys are missing. {}", it.as_ref().err()?.text))));
    json!({
        "keys": Vec::from_iter(parts.iter().flatten().flat_map(|it| &it.keys)),
        "examined": parts.iter().flatten().map(|it| it.examined).sum::<usize>(),
        "complete": parts.iter().all(|it| it.as_ref().is_ok_and(|it| it.cursor == ZERO)),
        "cursors": cursors,
        "notes": notes,
    })
}

impl Scan<'_> {
    fn at(&self, link: &mut Link, id: String) -> Result<Part, Problem> {
        let cursor = self.query.cursors.get(&id).map_or(ZERO, String::as_str).into();
        let mut part = Part { id, cursor, examined: 0, keys: Vec::new() };
        loop {
            self.step(link, &mut part)?;
            let is_enough = part.keys.len() * self.shares >= FOUND_MAX
                || (part.examined + STEP) * self.shares > EXAMINED_MAX;
            if part.cursor == ZERO || is_enough || Instant::now() >= self.end {
                return Ok(part);
            }
        }
    }

    fn step(&self, link: &mut Link, part: &mut Part) -> Result<(), Problem> {
        let count = STEP.to_string();
        let mut command = vec![
            b"SCAN",
            part.cursor.as_bytes(),
            b"MATCH",
            &self.query.pattern.0,
            b"COUNT",
            count.as_bytes(),
        ];
        command.extend(self.query.type_name.iter().flat_map(|name| [b"TYPE", name.as_bytes()]));
        let reply = link.ask_ok(&command)?;
        let Some([Value::Bulk(cursor), Value::Array(names)]) = reply.as_values() else {
            return Err(Kind::Refused.because("The reply to SCAN has an unknown form."));
        };
        (part.cursor, part.examined) = (printable(cursor), part.examined + STEP);
        part.keys.extend(rows(link, &Vec::from_iter(names.iter().filter_map(Value::as_bytes)))?);
        Ok(())
    }
}

/// For each key its name, and the replies to TYPE, PTTL and MEMORY USAGE.
fn rows(link: &mut Link, names: &[&[u8]]) -> Result<Vec<Json>, Problem> {
    let questions = |name: &&[u8]| {
        [words(&[b"TYPE", name]), words(&[b"PTTL", name]), words(&[b"MEMORY", b"USAGE", name])]
    };
    let replies = link.ask_all(&Vec::from_iter(names.iter().flat_map(questions)))?;
    let row = |(name, replies): (&&[u8], &[Value])| {
        [wire::of_bytes(name)]
            .into_iter()
            .chain(replies.iter().map(|it| wire::of_reply(it, SHOWN_BYTES_MAX)))
            .collect()
    };
    Ok(names.iter().zip(replies.chunks_exact(3)).filter(|it| is_listed(&it.1[0])).map(row).collect())
}

/// SCAN also names the keys that the user may not read. Those are left out, as are keys that have gone meanwhile.
fn is_listed(type_reply: &Value) -> bool {
    let is_forbidden = |error: String| error.starts_with("NOPERM") && error.contains("to access");
    type_reply.as_bytes() != Some(b"none") && !type_reply.as_error().map(printable).is_some_and(is_forbidden)
}
