//! Functions belong to no slot, so they do not move with the keys.

use std::collections::{BTreeMap, BTreeSet};

use seawall_base::protocol::client::Value;

use super::access::Cluster;
use super::servers::{Final, Result, Servers};
use super::steps::Step;
use super::topology::Shard;
use super::triggers::check_shard;
use crate::replies::{field, printable};
use crate::triggers::{libraries_in, load_request};

#[derive(Clone, PartialEq)]
struct Library {
    code: Vec<u8>,
    has_triggers: bool,
}

/// By name.
type Libraries = BTreeMap<Vec<u8>, Library>;

fn list(servers: &Servers, address: &str) -> Result<Libraries> {
    let reply = servers.ask_if_known(address, &["FUNCTION", "LIST", "WITHCODE"])?.unwrap_or(Value::Null);
    let with_triggers = libraries_in(&reply);
    let library = |it: &Value| {
        let (name, code) = (field(it, "library_name"), field(it, "library_code").to_vec());
        (name.to_vec(), Library { code, has_triggers: with_triggers.contains(name) })
    };
    Ok(reply.as_values().unwrap_or_default().iter().map(library).collect())
}

/// Gives each of `targets` the libraries of all shards with slots. None is replaced or deleted.
pub fn plan(servers: &Servers, shards: &[Shard], targets: &[&Shard]) -> Result<Vec<Step>> {
    let owners = shards.iter().filter(|it| !it.slots.is_empty());
    let (all, mut steps) = (of_all(servers, owners)?, Vec::new());
    for target in targets {
        let own = list(servers, &target.address)?;
        if let Some((name, _)) = own.iter().find(|(name, it)| all.get(*name) != Some(it)) {
            return Err(Final(format!(
                "{} has a function library '{}' that is not the cluster's. Delete it there, or load it at all shards.",
                target.address,
                printable(name)
            )));
        }
        let missing = all.iter().filter(|(name, _)| !own.contains_key(*name));
        check_shard(
            servers,
            target,
            &BTreeSet::from_iter(missing.clone().filter(|it| it.1.has_triggers).map(|it| it.0)),
        )?;
        steps.extend(missing.map(|(name, it)| load(target, name, it)));
    }
    Ok(steps)
}

fn of_all<'a>(servers: &Servers, shards: impl Iterator<Item = &'a Shard>) -> Result<Libraries> {
    let mut all = Libraries::new();
    for Shard { address, .. } in shards {
        for (name, library) in list(servers, address)? {
            if *all.entry(name.clone()).or_insert_with(|| library.clone()) != library {
                return Err(Final(format!(
                    "{address} has another version of the function library '{}' than other shards. Load one version at all.",
                    printable(&name)
                )));
            }
        }
    }
    Ok(all)
}

fn load(target: &Shard, name: &[u8], library: &Library) -> Step {
    let text = format!("Copy the function library '{}' to {}", printable(name), target.address);
    let (target, name) = (target.clone(), name.to_vec());
    let request = match library.has_triggers {
        true => load_request(&library.code),
        false => vec![b"FUNCTION".into(), b"LOAD".into(), library.code.clone()],
    };
    Step::retried(text, move |cluster: &Cluster| {
        let address = cluster.read()?.current(&target)?.address.clone();
        match list(&cluster.servers, &address)?.contains_key(&name) {
            true => Ok(()),
            false => cluster.servers.tell(&address, &request),
        }
    })
}
