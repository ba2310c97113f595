//! Reads a strong cluster. Hints only lead to the shards: what a shard owns, its own primary says.

use std::collections::BTreeMap;

use seawall_ha::cluster::NodeId;
use seawall_ha::shard::{ClusterMap, ShardMember, ShardState};

use super::servers::{Final, Result, Servers, Transient};
use super::topology::{Kind, Member, Shard, Topology};
use crate::deployment::in_parallel;
use crate::replies::{Fields, printable};

/// The group of this member, whether it is in a cluster or not.
pub fn read_group(servers: &Servers, member: &str) -> Result<Shard> {
    if Fields::of_lines(&servers.reply(member, &["SHARD", "INFO"])?).is("shard_state", "superseded") {
        return Err(Final(format!(
            "{member} is a superseded copy of a shard that runs elsewhere. Stop its servers, and keep their files."
        )));
    }
    let group = servers.fields(member, &["GROUP", "INFO"])?;
    let primary = group.get("group_primary").filter(|it| !it.is_empty());
    let problem = group.get("group_problem").map(|it| format!(" {it}")).unwrap_or_default();
    let address =
        primary.ok_or_else(|| Transient(format!("{member} knows no primary of its group.{problem}")))?;
    let state = read_state(servers, address)?;
    let (members, address) = (members(&group), address.to_owned());
    let Some(state) = state else { return Ok(Shard { address, members, ..Shard::default() }) };
    let (id, known) = (state.id.to_string(), state.map.shards.keys().map(NodeId::to_string).collect());
    Ok(Shard {
        id,
        address,
        members,
        slots: state.owned.clone(),
        known,
        state: Some(state),
        ..Shard::default()
    })
}

/// By GROUP INFO.
pub fn members(group: &Fields) -> Vec<Member> {
    let member = |it: Fields| {
        Some(Member {
            id: String::new(),
            address: it.get("address")?.into(),
            is_log_only: it.is("data", "no"),
        })
    };
    group.numbered("member").filter_map(member).collect()
}

fn read_state(servers: &Servers, primary: &str) -> Result<Option<ShardState>> {
    let reply = servers.ask(primary, &["SHARD", "STATE"])?;
    let state = reply.as_bytes().map(|text| String::from_utf8_lossy(text).parse()).transpose();
    state.map_err(|why| Final(format!("The SHARD STATE of {primary} is {why}.")))
}

/// Tries the members of an earlier reading in turn. A group that has formed anew at their addresses is another shard.
pub fn read_again(servers: &Servers, earlier: &Shard) -> Result<Shard> {
    let mut reasons = Vec::new();
    for Member { address, .. } in &earlier.members {
        match read_group(servers, address) {
            Ok(now) if earlier.id.is_empty() || now.id == earlier.id => return Ok(now),
            Ok(_) => reasons.push(format!("Another group runs at {address}: see seawall cluster repair.")),
            Err(Transient(why)) => reasons.push(why),
            Err(lasting) => return Err(lasting),
        }
    }
    reasons.dedup();
    Err(Transient(reasons.join(" ")))
}

/// Asks all shards of the map, and those that they know. The map gets what they tell.
pub fn read(servers: &Servers, map: &mut ClusterMap) -> Result<Topology> {
    servers.nodes().check_no_copy().map_err(Transient)?;
    let mut all = BTreeMap::new();
    loop {
        let next = Vec::from_iter(map.shards.clone().into_iter().filter(|(id, _)| !all.contains_key(id)));
        if next.is_empty() {
            return Ok(arrange(all, map));
        }
        for ((id, _), shard) in
            next.iter().zip(in_parallel(&next, |(id, members)| read_shard(servers, *id, members)))
        {
            learn(map, all.entry(*id).or_insert(shard?));
        }
    }
}

fn listed(id: NodeId, members: &[ShardMember]) -> Shard {
    let member = |it: &ShardMember| Member {
        id: it.id.to_string(),
        address: printable(it.address.to_string().as_bytes()),
        is_log_only: false,
    };
    let members = Vec::from_iter(members.iter().map(member));
    let address = members.first().map(|it| it.address.clone()).unwrap_or_default();
    Shard { id: id.to_string(), address, members, ..Shard::default() }
}

fn read_shard(servers: &Servers, id: NodeId, members: &[ShardMember]) -> Result<Shard> {
    let listed = listed(id, members);
    match read_again(servers, &listed) {
        Err(Transient(why)) => Ok(Shard { silence: Some(why), ..listed }),
        other => other,
    }
}

/// Enters what a shard knows. Its group's own list of members is later than any record.
pub fn learn(map: &mut ClusterMap, shard: &Shard) {
    let Some(state) = &shard.state else { return };
    // A primary that has moved is listed at its old address until the group has committed the new one.
    let others = shard.members.iter().map(|it| &it.address).filter(|it| **it != shard.address);
    let addresses = [&shard.address].into_iter().chain(others);
    let members = addresses
        .filter_map(|it| Some(ShardMember { id: state.id, address: it.parse().ok()?, other_port: None }));
    map.merge(&state.map);
    if !map.removed.contains(&state.id) {
        map.shards.insert(state.id, members.collect());
    }
}

fn arrange(mut all: BTreeMap<NodeId, Shard>, map: &ClusterMap) -> Topology {
    all.retain(|id, _| !map.removed.contains(id));
    let known = all.values().flat_map(|it| &it.state).flat_map(|it| &it.map.shards);
    let departed = BTreeMap::from_iter(known.filter(|(id, _)| map.removed.contains(id)));
    let departed = departed.into_iter().map(|(id, members)| listed(*id, members)).collect();
    Topology::new(Kind::Strong, all.into_values().collect(), departed)
}

/// Has all other shards forget this one.
pub fn forget(servers: &Servers, topology: &Topology, id: &str) -> Result<()> {
    let mut others = topology.answering().filter(|it| it.id != id && it.knows(id));
    others.try_for_each(|it| servers.tell(&it.address, &["SHARD", "FORGET", id]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_primary_that_has_just_moved_is_asked_at_its_new_address() {
        let (id, mut map) = (NodeId::draw(|| 1), ClusterMap::default());
        let state = Some(ShardState::joining(id, id, String::new(), map.clone()));
        let members = vec![Member { address: "10.0.0.1:6379".into(), ..Member::default() }];
        learn(&mut map, &Shard { address: "10.0.0.2:6379".into(), members, state, ..Shard::default() });
        assert_eq!(listed(id, &map.shards[&id]).address, "10.0.0.2:6379");
    }
}
