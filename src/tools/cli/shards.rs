//! Visits the primary of each shard, for the modes that go through all keys.

use seawall_base::protocol::client::Value;

use super::client::Client;
use super::outcome::{Outcome, failed, note};
use crate::deployment::{ClusterNode, Slots, missing_slots, parse_cluster_nodes, slots_text};
use crate::replies::Fields;

const ONE_SHARD: &str =
    "This is a node of a cluster, so these are the keys of one shard. Add -c for all shards.";
const CHANGED: &str = "Error: Slots are moving, or a shard has changed its primary, so keys may be missing or \
                       repeated. Try again when that is over.";

/// What a primary says of its own slots. Other nodes learn of a change later.
#[derive(PartialEq)]
struct Claim {
    slots: Slots,
    epoch: u64,
    has_open_slots: bool,
}

/// Runs `visit` at the server, or with `-c` at each shard of its cluster.
pub fn for_each(client: &mut Client, mut visit: impl FnMut(&mut Client) -> Outcome) -> Outcome {
    match is_cluster(client)? {
        true if client.options.follows_redirects => return visit_primaries(client, visit),
        true => note(ONE_SHARD),
        false => {}
    }
    visit(client)
}

/// HELLO needs no permission. Before Redis 6.2 only INFO tells.
fn is_cluster(client: &mut Client) -> Outcome<bool> {
    let link = client.prepared_link()?;
    let pairs = match link.ask(&["HELLO"])? {
        Value::Error(_) => return Ok(Fields::of_lines(&link.ask(&["INFO"])?).is("cluster_enabled", "1")),
        Value::Map(pairs) => Value::Array(pairs.into_iter().flat_map(<[Value; 2]>::from).collect()),
        pairs => pairs,
    };
    Ok(Fields::of_pairs(&pairs).is("mode", "cluster"))
}

/// A key that moves to a shard which has been visited is seen nowhere, so that is a failure.
fn visit_primaries(client: &mut Client, mut visit: impl FnMut(&mut Client) -> Outcome) -> Outcome {
    let primaries = primaries(client)?;
    let before = claims(client, &primaries)?;
    primaries.iter().try_for_each(|primary| connect(client, primary).and_then(|_| visit(client)))?;
    let is_complete = missing_slots(before.iter().map(|it| &it.slots))
        == missing_slots(primaries.iter().map(|it| &it.slots));
    let is_stable = claims(client, &primaries)? == before && !before.iter().any(|it| it.has_open_slots);
    if is_complete && is_stable { Ok(()) } else { failed(CHANGED) }
}

fn primaries(client: &mut Client) -> Outcome<Vec<ClusterNode>> {
    let mut all = nodes(client)?;
    all.retain(|node| node.primary.is_none() && !node.slots.is_empty());
    all.sort_by_key(|node| *node.slots[0].start());
    match &missing_slots(all.iter().map(|it| &it.slots))[..] {
        [] => {}
        _ if all.is_empty() => return failed("Error: This node knows no shard that has slots."),
        slots => note(&format!("This node knows no owner of the slots {}.", slots_text(slots))),
    }
    Ok(all)
}

fn claims(client: &mut Client, primaries: &[ClusterNode]) -> Outcome<Vec<Claim>> {
    primaries.iter().map(|primary| connect(client, primary)).collect()
}

/// A certificate is usually for the name that a node announces, and not for its IP address.
fn connect(client: &mut Client, primary: &ClusterNode) -> Outcome<Claim> {
    if let Some(claim) = claim_of(client, &primary.id)? {
        return Ok(claim);
    }
    let by_name = primary.by_name.as_ref().filter(|_| client.options.login.tls.is_on);
    let Some(address) = by_name.or(primary.address.as_ref()) else {
        return failed(format!(
            "Error: The primary of the slots {} has no address.",
            slots_text(&primary.slots)
        ));
    };
    client.connect_to(address.clone())?;
    let other = || failed(format!("Error: {address} is not the node {}. Try --address-map.", primary.id));
    claim_of(client, &primary.id)?.map_or_else(other, Ok)
}

/// `None` if the client is connected to another node.
fn claim_of(client: &mut Client, id: &str) -> Outcome<Option<Claim>> {
    let own = nodes(client)?.into_iter().find(|node| node.has("myself") && node.id == id);
    Ok(own.map(|it| Claim { slots: it.slots, epoch: it.epoch, has_open_slots: !it.open_slots.is_empty() }))
}

fn nodes(client: &mut Client) -> Outcome<Vec<ClusterNode>> {
    let reply = client.prepared_link()?.ask_ok(&["CLUSTER", "NODES"])?;
    Ok(parse_cluster_nodes(&reply, &client.state.address))
}
