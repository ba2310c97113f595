//! Decides which nodes may give the snapshot of each shard.

use std::cmp::Reverse;

use super::history;
use crate::deployment::{Deployment, Kind, Node, Role, Shard, Slots, missing_slots, slots_text};

/// What the operator asks for.
#[derive(Clone, Copy, Default, clap::Args)]
pub struct Wishes {
    /// Take the snapshots from primaries, also where there are replicas
    #[arg(long)]
    from_primary: bool,
    /// Take a replica's snapshot although its primary does not answer. It may lack the last writes
    #[arg(long)]
    allow_stale: bool,
    /// Back up a cluster although some slots have no owner
    #[arg(long)]
    allow_partial: bool,
}

/// A snapshot that the backup needs.
pub struct Wanted<'a> {
    /// The name of its file.
    pub file: String,
    /// The slots of its shard. `None` outside a cluster.
    pub slots: Option<Slots>,
    /// The nodes that may give it, the best first.
    pub nodes: Vec<&'a Node>,
    /// The snapshot must have all that this node had when the backup began: the primary, if it has answered.
    pub origin: &'a Node,
}

impl Wanted<'_> {
    /// The shard, for messages.
    pub fn title(&self) -> String {
        title_of(self.slots.as_ref())
    }

    /// Says how old the data may be, if the primary has not answered.
    pub fn staleness(&self) -> Option<String> {
        let Node { address, info, .. } = Some(self.origin).filter(|node| node.role() != Role::Primary)?;
        let heard = info
            .get("master_last_io_seconds_ago")
            .map(|it| format!(" It has last heard from it {it} s ago."));
        Some(format!(
            "The primary of {address} has not answered, so that replica may lack writes.{}",
            heard.unwrap_or_default()
        ))
    }
}

fn title_of(slots: Option<&Slots>) -> String {
    slots.map_or("the deployment".into(), |it| format!("the shard with slots {}", slots_text(it)))
}

/// The shards that hold data. Fails unless that is one deployment whose slots are not being moved.
pub fn shards(found: &Deployment) -> Result<Vec<&Shard>, String> {
    if found.kind == Kind::Cluster {
        check_no_open_slot(found)?;
        let owners: Vec<&Shard> = found.shards.iter().filter(|shard| !shard.slots.is_empty()).collect();
        owners.iter().try_for_each(|shard| check_own_slots(found, shard))?;
        return if owners.is_empty() { Err(no_owner(found)) } else { Ok(owners) };
    }
    let names: Vec<&str> = found.shards.iter().map(|shard| shard.name.as_str()).collect();
    match &found.shards[..] {
        [shard] => Ok(vec![shard]),
        [] => Err("This sentinel monitors no primary.".into()),
        _ => Err(format!("The sentinels monitor {}. Choose one with --primary-name.", names.join(", "))),
    }
}

fn no_owner(found: &Deployment) -> String {
    match found.nodes.iter().flat_map(|node| &node.denied).next() {
        Some(denied) => format!("{} is refused: {}", denied.command, denied.error),
        None => "No node of this cluster has slots.".into(),
    }
}

fn check_no_open_slot(found: &Deployment) -> Result<(), String> {
    let open = |node: &Node| Some((*node.myself()?.open_slots.first()?, node.address.clone()));
    found.nodes.iter().find_map(open).map_or(Ok(()), |(slot, address)| {
        Err(format!("Slot {slot} is being moved at {address}. Try again when that has ended."))
    })
}

/// If the news of a move has not spread yet, the keys of that slot would count for the wrong shard.
fn check_own_slots(found: &Deployment, shard: &Shard) -> Result<(), String> {
    let differs = |node: &&Node| node.myself().is_some_and(|own| own.slots != shard.slots);
    primary_of(found, shard).filter(differs).map_or(Ok(()), |node| {
        Err(format!("The nodes disagree on the slots of {}. Try again when they agree.", node.address))
    })
}

/// A key that moves between the snapshots of two shards would be in neither. Epochs show a slot that has come back.
pub fn check_same_slots(before: &Deployment, after: &Deployment) -> Result<(), String> {
    match claims(before)? == claims(after)? {
        true => Ok(()),
        false => {
            Err("Slots have changed their owner during the backup, so it could lack keys. Try again.".into())
        }
    }
}

fn claims(found: &Deployment) -> Result<Vec<(&Slots, Option<u64>)>, String> {
    let told = |shard: &Shard| found.cluster_view().iter().find(|line| line.id == shard.name);
    let epoch = |shard| Some(primary_of(found, shard).and_then(Node::myself).or_else(|| told(shard))?.epoch);
    Ok(shards(found)?.into_iter().map(|shard| (&shard.slots, epoch(shard))).collect())
}

/// One snapshot for each shard.
pub fn wanted(found: &Deployment, wishes: Wishes) -> Result<Vec<Wanted<'_>>, String> {
    let shards = shards(found)?;
    let missing = missing_slots(shards.iter().map(|shard| &shard.slots));
    if found.kind == Kind::Cluster && !missing.is_empty() && !wishes.allow_partial {
        return Err(format!(
            "No node has the slots {}. --allow-partial backs up the others.",
            slots_text(&missing)
        ));
    }
    let all = (1..).zip(shards).map(|(number, shard)| wanted_of(found, shard, number, wishes));
    let all: Vec<Wanted<'_>> = all.collect::<Result<_, _>>()?;
    match all.iter().find_map(Wanted::staleness).filter(|_| !wishes.allow_stale) {
        Some(why) => Err(format!("{why} --allow-stale takes its data.")),
        None => Ok(all),
    }
}

fn wanted_of<'a>(
    found: &'a Deployment,
    shard: &Shard,
    number: usize,
    wishes: Wishes,
) -> Result<Wanted<'a>, String> {
    let primary = primary_of(found, shard);
    primary.filter(|_| !wishes.from_primary).map_or(Ok(()), |it| check_one_history(found, shard, it))?;
    let mut replicas = if wishes.from_primary { Vec::new() } else { replicas_of(found, shard) };
    // Sentinels still list a replica that was given another primary.
    let stream = primary.and_then(stream_of).or_else(|| named_stream(found));
    replicas.retain(|node| stream.is_none() || stream_of(node) == stream);
    let slots = (found.kind == Kind::Cluster).then(|| shard.slots.clone());
    let Some(origin) = primary.or(replicas.first().copied()) else {
        let title = title_of(slots.as_ref());
        return Err(format!("No node of {title} has answered with current data.{}", failures(found, shard)));
    };
    let file = if slots.is_some() { format!("shard-{number}.rdb") } else { "dump.rdb".into() };
    Ok(Wanted { file, slots, nodes: replicas.into_iter().chain(primary).collect(), origin })
}

/// The primary may have lost its data. A replica counts as evidence if it says so, or if the operator has named it.
fn check_one_history(found: &Deployment, shard: &Shard, primary: &Node) -> Result<(), String> {
    let refuses = |node: &Node| node.info.get("master_sync_refused").is_some_and(|why| !why.is_empty());
    let mut witnesses = shard
        .replicas
        .iter()
        .filter(|it| **it == 0 || refuses(&found.nodes[**it]))
        .map(|it| &found.nodes[*it]);
    witnesses.find(|node| history::has_other_data(&node.info, &primary.info)).map_or(Ok(()), |node| {
        Err(format!(
            "{} has other data than its primary {}, which may have lost them. To save those, send it BGSAVE and copy its \
             RDB file. --from-primary takes the primary's.",
            node.address, primary.address
        ))
    })
}

/// The primary of a shard, if it has answered. Behind NAT or a tunnel, its address can lead to another server.
pub fn primary_of<'a>(found: &'a Deployment, shard: &Shard) -> Option<&'a Node> {
    let belongs = |node: &&Node| match named_stream(found) {
        Some(stream) => stream_of(node) == Some(stream),
        None => found.kind != Kind::Cluster || node.is_in_cluster(),
    };
    shard.primary.map(|place| &found.nodes[place]).filter(|node| node.role() == Role::Primary).filter(belongs)
}

/// If the operator has named a plain replica, the ID of the replication stream that it follows.
fn named_stream(found: &Deployment) -> Option<&str> {
    found.nodes.first().filter(|node| found.kind == Kind::Replicas && node.is_following()).and_then(stream_of)
}

fn stream_of(node: &Node) -> Option<&str> {
    node.info.get("master_replid")
}

/// The replica that the operator has named comes first. Other writable ones may have data of their own.
fn replicas_of<'a>(found: &'a Deployment, shard: &Shard) -> Vec<&'a Node> {
    let may_differ = |node: &Node| node.info.is("slave_read_only", "0");
    let places = shard.replicas.iter().map(|place| (*place == 0, &found.nodes[*place]));
    let mut fit: Vec<_> =
        places.filter(|(is_named, it)| it.is_following() && (*is_named || !may_differ(it))).collect();
    fit.sort_by_key(|(is_named, node)| Reverse((*is_named, offset_of(node))));
    fit.into_iter().map(|(_, node)| node).collect()
}

fn offset_of(node: &Node) -> Option<u64> {
    node.info.number("master_repl_offset")
}

/// One line for each node of the shard that has not answered.
pub fn failures(found: &Deployment, shard: &Shard) -> String {
    let nodes = shard.servers().map(|place| &found.nodes[place]);
    let lines: String =
        nodes.filter_map(|node| Some(format!("\n  {}: {}", node.address, node.failure.as_ref()?))).collect();
    if lines.contains("NOAUTH") { lines + "\nGive the password with -a, or in REDISCLI_AUTH." } else { lines }
}

#[cfg(test)]
mod tests {
    use seawall_base::protocol::client::Value;

    use super::*;
    use crate::deployment::parse_cluster_nodes;
    use crate::replies::Fields;

    fn node(address: &str, info: &str) -> Node {
        let pairs = info.split(' ').filter_map(|it| it.split_once(':'));
        let info = Fields(pairs.map(|(name, value)| (name.into(), value.into())).collect());
        Node { address: address.into(), info, ..Node::default() }
    }

    fn primary(address: &str, stream: &str) -> Node {
        node(address, &format!("role:master master_replid:{stream}"))
    }

    fn replica(address: &str, stream: &str) -> Node {
        node(address, &format!("role:slave master_link_status:up master_replid:{stream}"))
    }

    /// A primary of a cluster. Each line of its view has an ID, an address, an epoch and slots. Its own is first.
    fn in_cluster(view: &[(&str, &str, u64, &str)]) -> Node {
        let lines = view.iter().zip(["myself,master", "master"]).map(|((id, at, epoch, slots), flags)| {
            format!("{id} {at}@1 {flags} - 0 0 {epoch} connected {slots}\n")
        });
        let reply = Value::Bulk(lines.collect::<String>().into_bytes());
        Node { cluster: parse_cluster_nodes(&reply, ""), ..node(view[0].1, "role:master cluster_enabled:1") }
    }

    /// The addresses that may give the snapshot of each shard.
    fn chosen(nodes: Vec<Node>) -> Result<Vec<String>, String> {
        let addresses = |it: &Wanted<'_>| Vec::from_iter(it.nodes.iter().map(|it| &*it.address)).join(" ");
        Ok(wanted(&Deployment::of(nodes), Wishes { allow_stale: true, ..Wishes::default() })?
            .iter()
            .map(addresses)
            .collect())
    }

    #[test]
    fn a_server_with_other_data_gives_no_snapshot() {
        let nodes = vec![primary("a:1", "x"), replica("b:1", "x"), replica("c:1", "y"), primary("d:1", "y")];
        assert_eq!(chosen(nodes), Ok(vec!["b:1 a:1".into()]));
        let nodes = vec![replica("b:1", "x"), primary("d:1", "y"), replica("c:1", "y")];
        assert_eq!(chosen(nodes), Ok(vec!["b:1".into()]));
    }

    #[test]
    fn a_cluster_must_agree_with_the_named_node() {
        let (a, b) = (("A", "a:1", 2, "0-99"), ("B", "b:1", 1, "100-16383"));
        let with = |other: Node| chosen(vec![in_cluster(&[a, b]), other]);
        assert_eq!(with(in_cluster(&[b, a])), Ok(vec!["a:1".into(), "b:1".into()]));
        let has_moved = in_cluster(&[("B", "b:1", 1, "99-16383"), ("A", "a:1", 2, "0-98")]);
        assert!(with(has_moved).is_err_and(|why| why.contains("disagree")));
        for other in [in_cluster(&[("X", "b:1", 9, "0-16383")]), primary("b:1", "y")] {
            assert!(with(other).is_err_and(|why| why.contains("slots 100-16383 has answered")));
        }
    }
}
