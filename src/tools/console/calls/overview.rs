//! Describes the shards and their nodes. It needs no request beyond those of the search.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value as Json, json};

use crate::console::client::Client;
use crate::console::client::view::{Target, is_usable};
use crate::deployment::{Deployment, Failure, Node, Role, Shard, failover, owners};
use crate::regions;

/// Tabs that poll within this time share a search.
const AGE_MAX: Duration = Duration::from_millis(400);
/// The fields of INFO that the pages use.
const FIELDS: [&str; 16] = [
    "used_memory",
    "maxmemory",
    "connected_clients",
    "instantaneous_ops_per_sec",
    "keyspace_hits",
    "keyspace_misses",
    "master_replid",
    "master_repl_offset",
    "master_link_status",
    "master_sync_in_progress",
    "loading",
    "region_catching_up",
    "region_problem",
    "group_state",
    "paused_actions",
    "seawall_version",
];

pub fn run(client: &Client) -> Json {
    let view = client.view(AGE_MAX);
    let servers = Vec::from_iter(view.nodes().into_iter().filter_map(server));
    match &view.found {
        Err(why) => json!({ "servers": servers, "shards": [], "problem": why }),
        Ok(found) => json!({
            "servers": servers,
            "title": crate::doctor::title(found.kind, found.is_strong_cluster()),
            "shards": Vec::from_iter(found.shards.iter().map(|it| shard(found, it))),
        }),
    }
}

/// A node that pages may send commands to.
fn server(target: Target) -> Option<Json> {
    let role = if let Target::Node(node) = target { node.role() } else { Role::Primary };
    (role != Role::Sentinel).then(|| json!({ "id": target.id(), "address": target.address(), "role": role }))
}

fn shard(found: &Deployment, shard: &Shard) -> Json {
    let all = |places: &[usize]| Vec::from_iter(places.iter().map(|at| node(&found.nodes[*at], shard)));
    json!({
        "name": shard.name,
        "slots": Vec::from_iter(shard.slots.iter().map(|it| [it.start(), it.end()])),
        "primary": shard.primary.map(|at| node(&found.nodes[at], shard)),
        "replicas": all(&shard.replicas),
        "sentinels": all(&shard.sentinels),
        "doubt": owners::primary_of(found, shard).and_then(|it| failover::doubt(found, shard, it)),
    })
}

fn node(node: &Node, shard: &Shard) -> Json {
    let info =
        FIELDS.iter().filter_map(|name| Some((*name, node.info.get(name).filter(|_| is_usable(node))?)));
    let watched = node.monitored.iter().find(|it| it.name == shard.name);
    json!({
        "id": Target::Node(node).id(),
        "address": node.address,
        "aliases": node.aliases,
        "role": node.role(),
        "product": node.product(),
        "failure": node.failure.as_ref().map(Failure::to_string).or(node.doubt.clone()),
        "refuses": matches!(node.failure, Some(Failure::Refused(_))),
        "follows": node.primary_address().or_else(|| watched?.primary.address("ip", "port")),
        "primaryFlags": watched.and_then(|it| it.primary.get("flags")),
        "region": regions::name(&node.info),
        "peers": regions::peers(&node.info),
        "info": BTreeMap::from_iter(info),
        "keys": BTreeMap::from_iter(node.info.key_counts().map(|(db, count)| (db.to_string(), count.all))),
    })
}
