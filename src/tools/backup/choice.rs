//! Decides which nodes may give the snapshot of each shard. Pure.

use std::cmp::Reverse;

use crate::deployment::equality::skipped_writes;
use crate::deployment::failover::{self, Obstacle};
use crate::deployment::history::{self, Relation, has_keys, has_other_data, relation};
use crate::deployment::owners::{
    agreed_shards, drained_primaries, has_lost_writes, identity_doubt, obstacle, primary_of, refuses_primary,
    stream_of, unowned_slots,
};
use crate::deployment::{Deployment, Kind, Node, Role, Shard, Slots, slots_text};

/// What the operator asks for.
#[derive(Clone, Copy, Default, clap::Args)]
pub struct Wishes {
    /// Take the snapshots from primaries, even if a replica has data that its primary has lost
    #[arg(long)]
    from_primary: bool,
    /// Spare the primaries: take each snapshot from a replica that does not visibly differ. Its values are not compared
    #[arg(long, conflicts_with = "from_primary")]
    from_replica: bool,
    /// If a primary does not answer or has lost its data, take those of a replica. They may lack the last writes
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
    /// Why that node may lack writes.
    doubt: Option<String>,
}

impl Wanted<'_> {
    /// The shard, for messages.
    pub fn title(&self) -> String {
        title_of(self.slots.as_ref())
    }

    /// Says why the snapshot may lack writes, and how old it may be.
    pub fn staleness(&self) -> Option<String> {
        self.doubt.clone()
    }
}

fn title_of(slots: Option<&Slots>) -> String {
    slots.map_or("the deployment".into(), |it| format!("the shard with slots {}", slots_text(it)))
}

/// One snapshot for each shard.
pub fn wanted(found: &Deployment, wishes: Wishes) -> Result<Vec<Wanted<'_>>, Obstacle> {
    let (shards, missing) = (agreed_shards(found)?, slots_text(&unowned_slots(found)));
    if !missing.is_empty() && !wishes.allow_partial {
        return Err(format!("No node has the slots {missing}. --allow-partial backs up the others.").into());
    }
    (1..).zip(shards).map(|(number, shard)| wanted_of(found, shard, number, wishes)).collect()
}

/// Fails unless a backup of `now` has all that the deployment had at the `first` search.
pub fn check_continues(first: &Deployment, now: &Deployment, wishes: Wishes) -> Result<(), Obstacle> {
    let all = wanted(now, wishes)?;
    let continues = |then: &Node, node: &Node| relation(&then.info, &node.info) == Relation::Continues;
    let owners = first.shards.iter().filter(|shard| first.kind != Kind::Cluster || !shard.slots.is_empty());
    let mut origins =
        owners.filter_map(|shard| origin_of(first, shard, wishes)).filter(|it| has_keys(&it.info));
    let holders = Vec::from_iter(all.iter().map(|it| it.origin).chain(drained_primaries(now)));
    let Some(lost) = origins.find(|then| !holders.iter().any(|it| continues(then, it))) else {
        return Ok(());
    };
    let why = format!(
        "The deployment has other data than when the backup began: it may have lost writes that {} had. There is no \
         backup. Another run takes what it has now.",
        lost.address
    );
    let may_return = now.nodes.iter().any(|node| continues(lost, node));
    Err(if may_return { Obstacle::Transient(why) } else { Obstacle::Final(why) })
}

fn wanted_of<'a>(
    found: &'a Deployment,
    shard: &Shard,
    number: usize,
    wishes: Wishes,
) -> Result<Wanted<'a>, Obstacle> {
    let slots = (found.kind == Kind::Cluster).then(|| shard.slots.clone());
    let silent = || format!("No node of {} has answered with current data.", title_of(slots.as_ref()));
    let origin = origin_of(found, shard, wishes).ok_or_else(|| obstacle(found, shard, &silent()))?;
    if let Some(why) = identity_doubt(origin).filter(|_| !is_overruled(found, origin, wishes)) {
        return Err(Obstacle::Transient(why));
    }
    let doubt = doubt_of(found, shard, origin);
    if let Some(why) = doubt.as_ref().filter(|_| !wishes.allow_stale) {
        return Err(obstacle(
            found,
            shard,
            &format!("{why} --allow-stale takes the data of {}.", origin.address),
        ));
    }
    let mut nodes = if wishes.from_replica { replicas_of(found, shard) } else { Vec::new() };
    // Sentinels still list a replica that was given another primary.
    nodes
        .retain(|it| it.is_following() && stream_of(it) == stream_of(origin) && it.address != origin.address);
    nodes.insert(if origin.role() == Role::Primary { nodes.len() } else { 0 }, origin);
    let file = if slots.is_some() { format!("shard-{number}.rdb") } else { "dump.rdb".into() };
    Ok(Wanted { file, slots, nodes, origin, doubt })
}

/// A primary that has lost its data shares no ID with the named replica. `--from-primary` asks for just that server.
fn is_overruled(found: &Deployment, primary: &Node, wishes: Wishes) -> bool {
    let explains = |replica: &Node| {
        replica.primary_address().is_some_and(|it| primary.is_at(&it))
            && !replica.is_following()
            && has_other_data(&replica.info, &primary.info)
            && (refuses_primary(replica) || history::has_restarted(&replica.info, &primary.info))
    };
    wishes.from_primary && found.nodes.first().is_some_and(explains)
}

/// The node with the latest data of a shard, as far as the search tells.
fn origin_of<'a>(found: &'a Deployment, shard: &Shard, wishes: Wishes) -> Option<&'a Node> {
    let mut replicas = replicas_of(found, shard).into_iter();
    match primary_of(found, shard) {
        primary if wishes.from_primary => primary,
        Some(primary) => replicas.find(|it| has_lost_writes(found, it, primary)).or(Some(primary)),
        None => replicas.find(|it| it.is_following() || has_keys(&it.info)),
    }
}

fn doubt_of(found: &Deployment, shard: &Shard, origin: &Node) -> Option<String> {
    let skipped = skipped_writes(&origin.info).map(|why| format!(" Also, {why}.")).unwrap_or_default();
    let (address, age) = (&origin.address, age_text(origin) + &skipped);
    match primary_of(found, shard) {
        _ if origin.role() == Role::Primary => failover::doubt(found, shard, origin),
        Some(Node { address: primary, .. }) => Some(format!(
            "{address} has other data than its primary {primary}, which may have lost them. {age}"
        )),
        None => {
            Some(format!("The primary of {address} has not answered, so that replica may lack writes. {age}"))
        }
    }
}

fn age_text(replica: &Node) -> String {
    let number = |field| replica.info.number::<u64>(field);
    let heard = number("master_last_io_milliseconds_ago")
        .map(|ms| ms / 1000)
        .or(number("master_last_io_seconds_ago"));
    match (heard, number("master_link_down_since_seconds")) {
        (Some(seconds), _) => format!("It last heard from a primary {seconds} s ago."),
        (_, Some(seconds)) => format!("Its link has been down for {seconds} s."),
        _ => "The age of its data is not known.".into(),
    }
}

/// The replica that the operator has named comes first, and those that have skipped writes last. Other writable ones may have data of their own.
fn replicas_of<'a>(found: &'a Deployment, shard: &Shard) -> Vec<&'a Node> {
    let may_differ = |node: &Node| node.info.is("slave_read_only", "0");
    let places = shard.replicas.iter().map(|place| (*place == 0, &found.nodes[*place]));
    let mut fit: Vec<_> = places
        .filter(|(is_named, it)| it.role() == Role::Replica && (*is_named || !may_differ(it)))
        .collect();
    let is_whole = |node: &Node| skipped_writes(&node.info).is_none();
    fit.sort_by_key(|(is_named, it)| Reverse((*is_named, it.doubt.is_none(), is_whole(it), offset_of(it))));
    fit.into_iter().map(|(_, node)| node).collect()
}

fn offset_of(node: &Node) -> Option<u64> {
    node.info.number("master_repl_offset")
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
        Ok(wanted(
            &Deployment::of(nodes),
            Wishes { allow_stale: true, from_replica: true, ..Wishes::default() },
        )?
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
    fn a_primary_with_an_older_snapshot_is_doubted_before_its_replica_refuses_it() {
        let is_doubted = |uptime_s: u64| {
            let own =
                format!("role:master master_replid:y aof_enabled:0 uptime_in_seconds:{uptime_s} db0:keys=1");
            let theirs = "role:slave master_host:a master_port:1 master_link_status:down \
                master_link_down_since_seconds:20 master_replid:x master_repl_offset:50 db0:keys=9";
            wanted(&Deployment::of(vec![node("a:1", &own), node("b:1", theirs)]), Wishes::default()).is_err()
        };
        assert!(is_doubted(0) && is_doubted(20));
        assert!(!is_doubted(600), "it was promoted");
    }

    #[test]
    fn a_later_search_must_find_the_writes_of_the_first() {
        let single = |info: &str| Deployment::of(vec![node("a:1", &format!("role:master {info}"))]);
        let first = single("master_replid:x master_repl_offset:50 run_id:1 db0:keys=1");
        let passes = |info| check_continues(&first, &single(info), Wishes::default()).is_ok();
        assert!(passes("master_replid:x master_repl_offset:50"));
        assert!(passes("master_replid:y master_replid2:x second_repl_offset:51"));
        assert!(!passes("master_replid:y master_replid2:x second_repl_offset:50 master_repl_offset:99"));
        assert!(!passes("master_replid:y run_id:2 repl_backlog_active:0"));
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
