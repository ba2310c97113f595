//! Reads a cluster with the bus, and changes its nodes.

use seawall_base::protocol::client::Value;
use seawall_ha::cluster::SlotSet;

use super::servers::{Final, Result, Servers, Transient, checked};
use super::topology::{Kind, Member, Shard, Topology};
use crate::deployment::{ClusterNode, SEARCH_TIMEOUT, in_parallel, parse_cluster_nodes};
use crate::replies::{host_of, lines};
use crate::storage::terminal::note;

/// The CLUSTER NODES of one node.
pub struct View {
    pub own: ClusterNode,
    pub nodes: Vec<ClusterNode>,
    own_line: String,
}

impl View {
    pub fn of(servers: &Servers, address: &str) -> Result<View> {
        let reply = servers.ask(address, &["CLUSTER", "NODES"])?;
        let nodes = parse_cluster_nodes(&reply, address);
        let own = nodes.iter().find(|it| it.has("myself")).cloned();
        let own = own.ok_or_else(|| Final(format!("{address} does not list itself in CLUSTER NODES.")))?;
        Ok(View {
            own_line: lines(&reply).find(|it| it.starts_with(&own.id)).unwrap_or_default(),
            own,
            nodes,
        })
    }

    /// CLUSTER RESET gives a process another ID, and a new node may have the address of a lost one.
    pub fn of_member(servers: &Servers, member: &Member) -> Result<View> {
        let other = || Transient(format!("Another node than {} runs at {}.", member.id, member.address));
        Some(View::of(servers, &member.address)?).filter(|it| it.own.id == member.id).ok_or_else(other)
    }

    pub fn is_in_cluster(&self) -> bool {
        self.nodes.len() > 1 || !self.own.slots.is_empty()
    }

    /// The shard of this primary, as this node knows it.
    pub fn shard(&self, primary: &ClusterNode) -> Shard {
        let replicas = self.nodes.iter().filter(|it| it.primary.as_ref() == Some(&primary.id));
        Shard {
            id: primary.id.clone(),
            address: member(primary).address,
            members: [primary].into_iter().chain(replicas).map(member).collect(),
            slots: slots_of(primary),
            known: self.nodes.iter().map(|it| it.id.clone()).collect(),
            ..Shard::default()
        }
    }

    /// They are written as `[SLOT->-TARGET]` and `[SLOT-<-SOURCE]`.
    fn open_slots(&self) -> Vec<(u16, String)> {
        let open = |word: &str| {
            let (slot, rest) = word.strip_prefix('[')?.strip_suffix(']')?.split_once('-')?;
            Some((slot.parse().ok()?, rest.strip_prefix(">-").unwrap_or(&self.own.id).into()))
        };
        self.own_line.split(' ').filter_map(open).collect()
    }

    /// The port for clients, and that of the bus.
    fn ports(&self) -> Option<(&str, &str)> {
        self.own_line.split([' ', ',']).nth(1)?.rsplit(':').next()?.split_once('@')
    }
}

fn member(line: &ClusterNode) -> Member {
    let address = line.address.clone().unwrap_or_else(|| "no address".into());
    Member { id: line.id.clone(), address, is_log_only: false }
}

pub fn slots_of(line: &ClusterNode) -> SlotSet {
    line.slots.iter().cloned().flatten().collect()
}

/// Asks each primary that this view lists for its own account.
pub fn read(servers: &Servers, view: &View) -> Result<Topology> {
    let primaries = Vec::from_iter(view.nodes.iter().filter(|it| it.primary.is_none()));
    let (mut shards, mut departed) = (Vec::new(), Vec::new());
    for (line, shard) in primaries.iter().zip(in_parallel(&primaries, |it| read_shard(servers, view, it))) {
        let shard = shard?;
        let has_failed = shard.silence.is_some() && (line.has("fail") || line.has("noaddr"));
        let has_left = shard.known.len() == 1 && view.nodes.len() > 1;
        if line.slots.is_empty() && (has_failed || has_left) {
            departed.push(shard)
        } else {
            shards.push(shard)
        }
    }
    Ok(Topology::new(Kind::Bus, shards, departed))
}

fn read_shard(servers: &Servers, view: &View, line: &ClusterNode) -> Result<Shard> {
    let listed = view.shard(line);
    let own = line.address.as_ref().ok_or(Transient("Its address is not known.".into()));
    Ok(match own.and_then(|_| View::of_member(servers, &member(line))) {
        Ok(it) if it.own.primary.is_none() => Shard {
            open: it.open_slots(),
            address: listed.address,
            members: listed.members,
            ..it.shard(&it.own)
        },
        Ok(_) => Shard { silence: Some("It has just become a replica.".into()), ..listed },
        Err(Transient(why)) => Shard { silence: Some(why), ..listed },
        Err(lasting) => return Err(lasting),
    })
}

/// Has the node at `new` greet the one at `known`.
pub fn meet(servers: &Servers, new: &str, known: &str) -> Result<()> {
    let (view, ip) = (View::of(servers, known)?, servers.open(known, SEARCH_TIMEOUT)?.node.peer.ip);
    // This program may reach it through a tunnel or a balancer.
    let ip = host_of(known).parse().ok().or(ip);
    let found =
        ip.zip(view.ports()).ok_or_else(|| Final(format!("{known} does not tell the port of its bus.")));
    found.and_then(|(ip, (port, bus))| servers.tell(new, &["CLUSTER", "MEET", &ip.to_string(), port, bus]))
}

/// Servers before Redis 7 have no ADDSLOTSRANGE.
pub fn add_slots(servers: &Servers, address: &str, slots: &SlotSet) -> Result<()> {
    let missing = slots.without(&slots_of(&View::of(servers, address)?.own));
    let words =
        ["CLUSTER".into(), "ADDSLOTS".into()].into_iter().chain(missing.iter().map(|it| it.to_string()));
    if missing.is_empty() { Ok(()) } else { servers.tell(address, &Vec::from_iter(words)) }
}

/// Without this, the nodes of a shard that gives its last slot become replicas of the target. They do so too if they
/// refuse CONFIG, which does no harm.
pub fn keep_together(servers: &Servers, shard: &Shard) {
    in_parallel(&shard.members, |it| {
        View::of_member(servers, it)?;
        servers.tell(&it.address, &["CONFIG", "SET", "cluster-allow-replica-migration", "no"])
    });
}

/// Has all other nodes forget this one.
pub fn forget(servers: &Servers, topology: &Topology, id: &str) -> Result<()> {
    let others = Vec::from_iter(topology.answering().flat_map(|it| &it.members).filter(|it| it.id != id));
    let words = ["CLUSTER", "FORGET", id];
    for (other, reply) in others.iter().zip(in_parallel(&others, |it| servers.reply(&it.address, &words))) {
        match reply {
            Ok(Value::Error(text)) if text.starts_with(b"ERR Unknown node") => {}
            Err(Transient(why)) if topology.answering().all(|it| it.id != other.id) => {
                note(&format!("{why} When it is back, send it CLUSTER FORGET {id}."));
            }
            reply => drop(checked(&other.address, &words, reply?)?),
        }
    }
    Ok(())
}
