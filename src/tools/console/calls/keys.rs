//! Searches the keys of all shards by SCAN, for a bounded time. It uses no command that fetches a cold value.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use seawall_base::hash_slot::hash_slot;
use seawall_base::protocol::client::Value;
use serde::Deserialize;
use serde_json::{Value as Json, json};

use super::wire::{self, Bytes, SHOWN_BYTES_MAX};
use crate::console::client::link::{Link, Words, words};
use crate::console::client::problem::{Kind, Problem, is_key_denial};
use crate::console::client::rights::{Rights, Sorted};
use crate::console::client::view::{Target, View};
use crate::console::client::{Client, Purpose, VIEW_AGE_MAX, lock};
use crate::deployment::{Role, in_parallel};
use crate::replies::printable;

/// One call ends when it has found this many keys, has left this many unchecked, has looked at this many, or has taken this long.
const FOUND_MAX: usize = 1000;
const UNCHECKED_MAX: usize = 10_000;
const EXAMINED_MAX: usize = 100_000;
const DURATION_MAX: Duration = Duration::from_secs(2);
/// The COUNT of one SCAN, which keeps a server busy for about a tenth of a millisecond.
const STEP: usize = 250;
/// The cursor with which a scan begins and ends.
const ZERO: &str = "0";
/// What is asked about each key.
const DETAILS: [&str; 3] = ["TYPE", "PTTL", "MEMORY USAGE"];
/// Only a user that may read all keys is likely to have a pattern for this name. It explains itself in an audit log.
const TRIAL_KEY: &str = "(the console tries its rights)";
const TRIAL_KEYS_MAX: usize = 1000;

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
    /// The names of keys that the user is unlikely to be allowed to read.
    unchecked: Vec<Json>,
}

struct Scan<'a> {
    client: &'a Client,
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
    let scan = Scan { client, query, shares: open.len(), end: Instant::now() + DURATION_MAX };
    let parts = in_parallel(&open, |it| scan.at(*it));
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
        "unchecked": Vec::from_iter(parts.iter().flatten().flat_map(|it| &it.unchecked)),
        "examined": parts.iter().flatten().map(|it| it.examined).sum::<usize>(),
        "complete": parts.iter().all(|it| it.as_ref().is_ok_and(|it| it.cursor == ZERO)),
        "cursors": cursors,
        "notes": notes,
    })
}

impl Scan<'_> {
    fn at(&self, target: Target) -> Result<Part, Problem> {
        let (client, db, id, now) = (self.client, self.query.db, target.id(), Instant::now());
        let mut link = connect(client, target, db)?;
        let (mut rights, since) = lock(&client.rights).get(&id, db, now).unwrap_or((Rights::default(), now));
        let tried =
            if rights.is_limited { Ok(()) } else { try_rights(&mut link, &mut rights, &trial_key(target)) };
        let part = tried.and_then(|()| self.steps(&mut link, &mut rights, id.clone()));
        lock(&client.rights).set(&id, db, rights, since);
        client.release(link);
        part
    }

    fn steps(&self, link: &mut Link, rights: &mut Rights, id: String) -> Result<Part, Problem> {
        let cursor = self.query.cursors.get(&id).map_or(ZERO, String::as_str).into();
        let mut part = Part { id, cursor, examined: 0, keys: Vec::new(), unchecked: Vec::new() };
        loop {
            self.step(link, rights, &mut part)?;
            let is_enough = part.keys.len() * self.shares >= FOUND_MAX
                || part.unchecked.len() * self.shares >= UNCHECKED_MAX
                || (part.examined + STEP) * self.shares > EXAMINED_MAX;
            if part.cursor == ZERO || is_enough || Instant::now() >= self.end {
                return Ok(part);
            }
        }
    }

    fn step(&self, link: &mut Link, rights: &mut Rights, part: &mut Part) -> Result<(), Problem> {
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
        let reply = link.ask_unless_denied(&[words(&command)])?.pop().unwrap_or(Value::Null);
        Problem::of_reply(&reply).map_or(Ok(()), Err)?;
        let Some([Value::Bulk(cursor), Value::Array(names)]) = reply.as_values() else {
            return Err(Kind::Refused.because("The reply to SCAN has an unknown form."));
        };
        (part.cursor, part.examined) = (printable(cursor), part.examined + STEP);
        let sorted = self.sort(link, rights, names.iter().filter_map(Value::as_bytes).collect())?;
        part.keys.extend(rows(link, rights, &sorted.readable)?);
        part.unchecked.extend(sorted.unchecked.into_iter().map(wire::of_bytes));
        Ok(())
    }

    fn sort<'a>(
        &self,
        link: &mut Link,
        rights: &mut Rights,
        names: Vec<&'a [u8]>,
    ) -> Result<Sorted<'a>, Problem> {
        let Some(command) = allowed_details(rights).first().copied().filter(|_| rights.is_limited) else {
            return Ok(Sorted { readable: names, unchecked: Vec::new() });
        };
        let ask =
            |keys: &[&[u8]]| link.ask_all(&Vec::from_iter(keys.iter().map(|key| question(command, key))));
        rights.of_search(&self.query.pattern.0).sort(&names, ask)
    }
}

fn question(command: &str, key: &[u8]) -> Words {
    command.split(' ').map(Vec::from).chain([key.to_vec()]).collect()
}

fn allowed_details(rights: &Rights) -> Vec<&'static str> {
    DETAILS.into_iter().filter(|it| !rights.lacking.contains_key(it)).collect()
}

/// Each search does this until a key is denied, since rights may be taken away. A server checks the command first.
fn try_rights(link: &mut Link, rights: &mut Rights, key: &[u8]) -> Result<(), Problem> {
    let commands = allowed_details(rights);
    let replies = link.ask_all(&Vec::from_iter(commands.iter().map(|it| question(it, key))))?;
    commands.iter().zip(&replies).for_each(|(command, reply)| rights.on_reply(command, reply));
    Ok(())
}

/// In a cluster it is in a slot of the node, which would count a redirect as an error.
fn trial_key(target: Target) -> Vec<u8> {
    let own = if let Target::Node(node) = target { node.myself() } else { None };
    let is_served =
        |key: &Vec<u8>| own.is_some_and(|it| it.slots.iter().any(|it| it.contains(&hash_slot(key))));
    let tries = if own.is_some() { TRIAL_KEYS_MAX } else { 0 };
    (0..tries).map(|it| format!("{TRIAL_KEY} {it}").into_bytes()).find(is_served).unwrap_or(TRIAL_KEY.into())
}

/// For each key its name, and the replies to `DETAILS`. Keys that have gone meanwhile, or are denied, are left out.
fn rows(link: &mut Link, rights: &mut Rights, names: &[&[u8]]) -> Result<Vec<Json>, Problem> {
    let (allowed, lacking) = (allowed_details(rights), rights.lacking.clone());
    let questions = names.iter().flat_map(|name| allowed.iter().map(|it| question(it, name)));
    let (mut replies, mut rows) = (link.ask_all(&Vec::from_iter(questions))?.into_iter(), Vec::new());
    for name in names {
        let row =
            DETAILS.map(|it| lacking.get(it).cloned().or_else(|| replies.next()).unwrap_or(Value::Null));
        DETAILS.iter().zip(&row).for_each(|(command, reply)| rights.on_reply(command, reply));
        if row[0].as_bytes() != Some(b"none") && !is_key_denial(&row[0]) {
            let details = row.iter().map(|it| wire::of_reply(it, SHOWN_BYTES_MAX));
            rows.push([wire::of_bytes(name)].into_iter().chain(details).collect());
        }
    }
    Ok(rows)
}
