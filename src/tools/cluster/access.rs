//! Reads a cluster again and again, also after the node that the operator has named has failed or left.

use std::cell::RefCell;

use seawall_ha::shard::ClusterMap;

use super::bus::{self, View};
use super::servers::{Final, Obstacle, Result, Servers, Transient};
use super::topology::{Kind, Member, Shard, Topology};
use super::{jobs, strong};
use crate::connection::is_unix_socket;
use crate::storage::terminal::note;

pub struct Cluster {
    pub servers: Servers,
    contacts: RefCell<Contacts>,
}

/// Where the next reading begins.
enum Contacts {
    /// The first that answers is asked for the others.
    Bus(Vec<Member>),
    Strong(ClusterMap),
}

pub fn kind_of(servers: &Servers, address: &str) -> Result<Kind> {
    // A member has no ID that could prove it until its group has formed.
    let unproven =
        || servers.nodes().by_address.get(address).filter(|it| it.is_member()).map(|it| it.info.clone());
    let info = servers.fields(address, &["INFO"]).or_else(|why| unproven().ok_or(why))?;
    match info.get("group_state") {
        _ if info.is("redis_mode", "sentinel") => {
            Err(Final(format!("{address} answers as a sentinel. Name the port for data.")))
        }
        _ if !info.is("cluster_enabled", "1") => {
            Err(Final(format!("{address} runs without cluster-enabled yes.")))
        }
        Some(_) => Ok(Kind::Strong),
        None => Ok(Kind::Bus),
    }
}

impl Cluster {
    pub fn new(servers: Servers) -> Cluster {
        Cluster { servers, contacts: RefCell::new(Contacts::Bus(Vec::new())) }
    }

    /// From now on, this is the cluster of the node at this address.
    pub fn enter(&self, address: &str) -> Result<()> {
        self.servers.admit(address)?;
        if kind_of(&self.servers, address)? == Kind::Strong {
            return self.enter_group(&strong::read_group(&self.servers, address)?);
        }
        let view = Some(View::of(&self.servers, address)?)
            .filter(View::is_in_cluster)
            .ok_or_else(|| alone(address))?;
        self.enter_node(Member { id: view.own.id, address: address.into(), is_log_only: false });
        Ok(())
    }

    pub fn enter_node(&self, node: Member) {
        self.contacts.replace(Contacts::Bus(vec![node]));
    }

    pub fn enter_group(&self, group: &Shard) -> Result<()> {
        let mut map = group.state.as_ref().ok_or_else(|| alone(&group.address))?.map.clone();
        strong::learn(&mut map, group);
        // No search leads from a removed shard to its cluster.
        let others = map.shards.values().flatten().filter(|_| group.membership().is_none());
        _ = others
            .map(|it| it.address.to_string())
            .any(|it| !is_unix_socket(&it) && self.servers.admit(&it).is_ok());
        self.contacts.replace(Contacts::Strong(map));
        Ok(())
    }

    /// Some shards may be silent.
    pub fn read(&self) -> Result<Topology> {
        match &mut *self.contacts.borrow_mut() {
            Contacts::Strong(map) => strong::read(&self.servers, map),
            Contacts::Bus(contacts) => {
                let topology = bus::read(&self.servers, &self.first_view(contacts)?)?;
                let shards =
                    topology.answering().chain(topology.shards.iter().filter(|it| it.silence.is_some()));
                *contacts = Some(Vec::from_iter(shards.flat_map(|it| it.members.clone())))
                    .filter(|it| !it.is_empty())
                    .unwrap_or_else(|| contacts.clone());
                Ok(topology)
            }
        }
    }

    fn first_view(&self, contacts: &[Member]) -> Result<View> {
        let mut views = contacts.iter().map(|it| View::of_member(&self.servers, it));
        let first = views.next().unwrap_or(Err(Transient("No node is known.".into())));
        first.or_else(|obstacle| views.find_map(Result::ok).ok_or(obstacle))
    }

    /// Waits for moves that are under way, as after this program was killed. Then each slot must have its owner.
    pub fn read_settled(&self) -> Result<Topology> {
        let (mut waiting, mut has_told) = (self.servers.waiting(), false);
        loop {
            let before = self.read()?;
            before.check_repaired().and_then(|()| before.check_answering())?;
            if !jobs::is_any_copying(&self.servers, &before.shards)? {
                return self.read().and_then(|now| now.check_whole().map(|()| now));
            } else if !std::mem::replace(&mut has_told, true) {
                note("Waiting for a move of slots that is under way.");
            }
            waiting.on_progress();
        }
    }

    /// Fails until each primary serves, and sends clients to the right shards.
    pub fn read_agreed(&self) -> Result<Topology> {
        let topology = self.read()?;
        topology.check_whole()?;
        topology.shards.iter().try_for_each(|it| self.check_informed(&it.address, &topology))?;
        Ok(topology)
    }

    fn check_informed(&self, address: &str, topology: &Topology) -> Result<()> {
        let view = View::of(&self.servers, address)?;
        if topology.kind == Kind::Strong {
            check_hears_all(address, &view)?;
        }
        let told = Vec::from_iter(view.nodes.iter().map(bus::slots_of));
        let is_informed = topology.shards.iter().all(|it| it.slots.is_empty() || told.contains(&it.slots));
        let info = self.servers.fields(address, &["CLUSTER", "INFO"])?;
        match is_informed && info.is("cluster_state", "ok") && info.is("cluster_slots_ok", "16384") {
            true => Ok(()),
            false => Err(Transient(format!("{address} has not heard from all shards yet."))),
        }
    }
}

/// The count of served slots says nothing about a shard that has none yet.
fn check_hears_all(address: &str, view: &View) -> Result<()> {
    let unheard = view.nodes.iter().filter(|it| it.has("master") && it.has("fail"));
    unheard.flat_map(|it| &it.address).next().map_or(Ok(()), |other| {
        Err(Transient(format!("{address} does not hear the shard of {other}. Its log says why.")))
    })
}

fn alone(address: &str) -> Obstacle {
    Final(format!(
        "{address} is in no cluster. Name a node that is, or form one with seawall cluster create."
    ))
}
