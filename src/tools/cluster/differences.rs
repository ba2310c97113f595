//! Keeps slots from moving to servers that would treat their clients differently.

use std::collections::{BTreeMap, BTreeSet};

use super::access::Cluster;
use super::servers::{Final, Result, Servers, Transient};
use super::steps::Step;
use super::topology::Shard;
use crate::deployment::{Node, SEARCH_TIMEOUT, in_parallel};
use crate::modules;
use crate::replies::Fields;
use crate::rights::Users;
use crate::settings::{self, COMPARED, Settings};
use crate::storage::terminal::note;

/// These differences cost clients logins, commands, keys, events or large values. The others may suit a shard's machines.
const REFUSED: [&str; 6] =
    ["users", "acl-shared", "modules", "maxmemory-policy", "notify-keyspace-events", "proto-max-bulk-len"];

const DIGEST: &str = "shared_users_digest";

struct Replies {
    node: Node,
    config: Fields,
    users: Option<Users>,
    shared: Option<BTreeSet<String>>,
    safety: Fields,
}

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
    let safety =
        session.connection.safety(&session.node.info).map_err(|e| Transient(format!("{address}: {e}.")))?;
    let (config, users) = settings::ask(&mut session, &COMPARED);
    let shared = settings::ask_shared(&mut session, &safety);
    session.broken.map_or(Ok(()), |why| Err(Transient(format!("{address}: {why}."))))?;
    for it in &session.node.denied {
        note(&format!("Not compared: {} at {address}, which answers {}", it.command, it.error));
    }
    Ok(Replies { node: session.node, config, users, shared, safety })
}

/// The name of each difference, and a sentence.
fn between(source: &Replies, target: &Replies) -> Vec<(&'static str, String)> {
    let modules = modules_between(&source.node.info, &target.node.info);
    let sharing = sharing_between(&source.safety, &target.safety);
    let [source, target] = [source, target].map(|Replies { node, config, users, shared, .. }| Settings {
        node,
        config,
        users: users.as_ref(),
        shared: shared.as_ref(),
    });
    let users = Some(target.differing_users(source)).filter(|names| !names.is_empty());
    let users = users.map(|names| ("users", format!("these users are not the same: {}", names.join(", "))));
    let sentence = |(name, text)| {
        (name, format!("{} differs from {}: {text}.", target.node.address, source.node.address))
    };
    users
        .into_iter()
        .chain(sharing)
        .chain(modules)
        .chain(target.differing_parameters(source))
        .map(sentence)
        .collect()
}

fn modules_between(source: &Fields, target: &Fields) -> Option<(&'static str, String)> {
    let lacking = Vec::from_iter(modules::loaded(source).filter(|it| modules::version(target, it).is_none()));
    (!lacking.is_empty()).then(|| ("modules", format!("it lacks these modules: {}", lacking.join(", "))))
}

/// The shared users that a new shard brings along become those of the whole cluster, so they are mentioned.
fn sharing_between(source: &Fields, target: &Fields) -> Option<(&'static str, String)> {
    match (source.get(DIGEST), target.get(DIGEST)) {
        (Some(_), None) => Some(("acl-shared", "acl-shared 'no' instead of 'yes'".into())),
        (None, Some(_)) => Some(("acl-shared", "acl-shared 'yes' instead of 'no'".into())),
        (theirs, own) if own == theirs || target.is("shared_users", "0") => None,
        _ => Some((
            "shared users",
            "it has other shared users. Shards merge them, and the later change wins".into(),
        )),
    }
}

/// A new shard gets the shared users only after it has joined. Until then it would refuse redirected clients.
pub fn plan_wait_for_users(servers: &Servers, moves: &[(&Shard, &Shard)]) -> Result<Option<Step>> {
    let mut pairs = Vec::new();
    for (source, target) in moves {
        if !have_same_digest(servers, source, target)? {
            pairs.push(((*source).clone(), (*target).clone()));
        }
    }
    let text = "Wait until the shards have the same shared users".into();
    Ok((!pairs.is_empty()).then(|| Step::retried(text, move |cluster| check_digests(cluster, &pairs))))
}

fn check_digests(cluster: &Cluster, pairs: &[(Shard, Shard)]) -> Result<()> {
    let topology = cluster.read()?;
    for (source, target) in pairs {
        let (source, target) = (topology.current(source)?, topology.current(target)?);
        if !have_same_digest(&cluster.servers, source, target)? {
            return Err(Transient(format!(
                "{} and {} have different shared users. Their masteruser needs +acl|sync.",
                source.address, target.address
            )));
        }
    }
    Ok(())
}

fn have_same_digest(servers: &Servers, source: &Shard, target: &Shard) -> Result<bool> {
    let safety = |shard: &Shard| servers.fields(&shard.address, &["INFO", "safety"]);
    Ok(safety(source)?.get(DIGEST) == safety(target)?.get(DIGEST))
}

fn report(found: &[(&str, String)], is_accepted: bool) -> Result<()> {
    found.iter().for_each(|(_, sentence)| note(sentence));
    let refused = Vec::from_iter(REFUSED.into_iter().filter(|name| found.iter().any(|it| it.0 == *name)));
    if is_accepted || refused.is_empty() {
        return Ok(());
    }
    Err(Final(format!("Give these servers the same {}, or add --accept-differences.", refused.join(", "))))
}
