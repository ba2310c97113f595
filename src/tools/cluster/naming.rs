//! Finds the shard that an operator names by an ID or an address.

use std::net::ToSocketAddrs;

use seawall_ha::cluster::NodeId;

use super::access::kind_of;
use super::bus::View;
use super::servers::{Final, Result, Servers, Transient};
use super::strong;
use super::topology::{Kind, Shard, Topology};
use crate::connection::is_unix_socket;

/// A shard, and the ID that was named: its own, or with the bus that of a replica.
pub type Named<'a> = (&'a Shard, String);

/// `None` if the cluster has nothing of this name. A node of another cluster is refused.
pub fn find<'a>(servers: &Servers, topology: &'a Topology, name: &str) -> Result<Option<Named<'a>>> {
    let id = match (listed(topology, name), NodeId::parse(name.as_bytes())) {
        (Some(named), _) => return Ok(Some(named)),
        (None, Some(id)) => by_other_id(servers, topology, id)?,
        (None, None) => by_other_address(servers, topology, name)?,
    };
    Ok(id.and_then(|id| listed(topology, &id)))
}

fn listed<'a>(topology: &'a Topology, name: &str) -> Option<Named<'a>> {
    let shard = topology.listed().find(|it| it.id == name || it.has_member(name))?;
    let node =
        shard.members.iter().find(|it| topology.kind == Kind::Bus && (it.id == name || it.address == name));
    Some((shard, node.map_or(&shard.id, |it| &it.id).clone()))
}

/// That of a member in a strong cluster, or that of a shard with the bus.
fn by_other_id(servers: &Servers, topology: &Topology, id: NodeId) -> Result<Option<String>> {
    for shard in topology.answering() {
        if let Some(found) = shard.state.as_ref().and_then(|it| it.map.shard_named(id)) {
            return Ok(Some(found.to_string()));
        } else if servers.reply(&shard.address, &["CLUSTER", "MYSHARDID"])?.as_bytes() == Some(id.as_bytes())
        {
            return Ok(Some(shard.id.clone()));
        }
    }
    Ok(None)
}

/// A server can have more addresses than the one that it announces.
fn by_other_address(servers: &Servers, topology: &Topology, address: &str) -> Result<Option<String>> {
    let id = match servers.admit_shard(address).and_then(|()| kind_of(servers, address)) {
        Ok(Kind::Strong) => strong::read_group(servers, address)?.membership().map(|it| it.id.to_string()),
        Ok(Kind::Bus) => Some(View::of(servers, address)?)
            .filter(|it| it.is_in_cluster() || listed(topology, &it.own.id).is_some())
            .map(|it| it.own.id),
        Err(Transient(_)) => check_resolves(servers, address).map(|()| None)?,
        Err(lasting) => return Err(lasting),
    };
    match id {
        Some(id) if listed(topology, &id).is_none() => {
            Err(Final(format!("{address} belongs to another cluster.")))
        }
        id => Ok(id),
    }
}

/// A server that does not answer may have been removed and stopped. A name without a host is more likely a mistake.
fn check_resolves(servers: &Servers, name: &str) -> Result<()> {
    let address = servers.login().address_map.get(name).unwrap_or_else(|| name.into());
    match is_unix_socket(&address) || address.to_socket_addrs().is_ok() {
        true => Ok(()),
        false => Err(Final(format!(
            "{name} is not in this cluster, and no host has that name. Name a shard by its ID or by a member's address."
        ))),
    }
}

/// A shard that must exist, by any of its names.
pub fn existing<'a>(servers: &Servers, topology: &'a Topology, name: &str) -> Result<Named<'a>> {
    let found =
        find(servers, topology, name)?.ok_or_else(|| Final(format!("{name} is not in this cluster.")))?;
    match topology.departed.iter().any(|it| it.id == found.0.id) {
        true => Err(Final(format!(
            "{name} has left, or has failed. If a replica has replaced it, name that one."
        ))),
        false => Ok(found),
    }
}

/// With the bus, a drained node may follow the shard that got its slots. A second run must not drain that one too.
pub fn to_drain(servers: &Servers, topology: &Topology, name: &str) -> Result<String> {
    match existing(servers, topology, name)? {
        (shard, id) if id == shard.id => Ok(id),
        (Shard { address, .. }, _) => Err(Final(format!(
            "{name} is a replica of {address}, perhaps because it was drained. To drain that shard, name {address}."
        ))),
    }
}
