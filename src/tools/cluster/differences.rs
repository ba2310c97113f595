//! Keeps slots from moving to servers that would treat their clients differently.

use std::collections::{BTreeMap, BTreeSet};

use super::servers::{Final, Result, Servers, Transient};
use super::topology::Shard;
use crate::deployment::{Node, SEARCH_TIMEOUT, in_parallel};
use crate::replies::Fields;
use crate::settings::{self, COMPARED, Settings, Users};
use crate::storage::terminal::note;

/// These differences cost clients logins, keys, events or large values. The others may suit a shard's machines.
const REFUSED: [&str; 4] = ["users", "maxmemory-policy", "notify-keyspace-events", "proto-max-bulk-len"];

type Replies = (Node, Fields, Option<Users>);

/// Compares the primary of each source with all servers of its target, since any of them may become the primary.
pub fn check(servers: &Servers, moves: &[(&Shard, &Shard)], is_accepted: bool) -> Result<()> {
    let mut pairs = BTreeSet::new();
    for (source, target) in moves {
        let members = target.members.iter().filter(|it| !it.is_log_only).map(|it| &it.address);
        pairs.extend(members.chain([&target.address]).map(|member| (&source.address, member)));
    }
    let addresses = Vec::from_iter(BTreeSet::from_iter(pairs.iter().flat_map(|it| [it.0, it.1])));
    let mut all = BTreeMap::new();
    for (address, replies) in addresses.iter().zip(in_parallel(&addresses, |it| ask(servers, it))) {
        match replies {
            Ok(replies) => _ = all.insert(*address, replies),
            Err(why) if moves.iter().any(|it| [&it.0.address, &it.1.address].contains(address)) => {
                return Err(why);
            }
            Err(why) => note(&format!("Users and parameters are not compared at {}", String::from(why))),
        }
    }
    let found = pairs.iter().filter_map(|(source, member)| Some(between(all.get(source)?, all.get(member)?)));
    report(&Vec::from_iter(found.flatten()), is_accepted)
}

fn ask(servers: &Servers, address: &str) -> Result<Replies> {
    let mut session = servers.open(address, SEARCH_TIMEOUT)?;
    let (config, users) = settings::ask(&mut session, &COMPARED);
    session.broken.map_or(Ok(()), |why| Err(Transient(format!("{address}: {why}."))))?;
    for it in &session.node.denied {
        note(&format!("Not compared: {} at {address}, which answers {}", it.command, it.error));
    }
    Ok((session.node, config, users))
}

/// The name of each difference, and a sentence.
fn between(source: &Replies, target: &Replies) -> Vec<(&'static str, String)> {
    let [source, target] =
        [source, target].map(|(node, config, users)| Settings { node, config, users: users.as_ref() });
    let users = Some(target.differing_users(source)).filter(|names| !names.is_empty());
    let users = users.map(|names| ("users", format!("these users are not the same: {}", names.join(", "))));
    let sentence = |(name, text)| {
        (name, format!("{} differs from {}: {text}.", target.node.address, source.node.address))
    };
    users.into_iter().chain(target.differing_parameters(source)).map(sentence).collect()
}

fn report(found: &[(&str, String)], is_accepted: bool) -> Result<()> {
    found.iter().for_each(|(_, sentence)| note(sentence));
    let refused = Vec::from_iter(REFUSED.into_iter().filter(|name| found.iter().any(|it| it.0 == *name)));
    if is_accepted || refused.is_empty() {
        return Ok(());
    }
    Err(Final(format!("Give these servers the same {}, or add --accept-differences.", refused.join(", "))))
}
