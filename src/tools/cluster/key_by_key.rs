//! Moves a slot with MIGRATE, between servers that share no atomic protocol. It can be repeated from any point.

use std::collections::BTreeMap;

use seawall_base::protocol::client::Value;

use super::access::Cluster;
use super::servers::{Result, Servers, Transient, checked};
use super::steps::Step;
use super::topology::{Shard, Topology};
use super::triggers::check_key_by_key;
use crate::backup::TRANSFER_TIMEOUT;
use crate::connection::Connection;
use crate::deployment::history::databases;
use crate::replies::{Fields, host_of};

const BATCH_KEYS: &str = "100";

pub struct Mover<'a> {
    servers: &'a Servers,
    source: &'a Shard,
    target: &'a Shard,
    /// To the source. It waits longer than the others, and selects databases.
    connection: Connection,
    /// The words of MIGRATE by which the source logs in at the target.
    login: Vec<String>,
}

impl<'a> Mover<'a> {
    pub fn new(servers: &'a Servers, source: &'a Shard, target: &'a Shard) -> Result<Mover<'a>> {
        // Triggers may have been loaded since the plan was made.
        [source, target].iter().try_for_each(|it| check_key_by_key(servers, it))?;
        let is_open = servers.open(&target.address, TRANSFER_TIMEOUT)?.node.is_open;
        let login = match (servers.login().user.clone(), servers.login().secret()) {
            (Some(user), password) => vec!["AUTH2".into(), user, password.unwrap_or_default()],
            (None, Some(password)) if !is_open => vec!["AUTH".into(), password],
            (None, _) => Vec::new(),
        };
        let connection = servers.open(&source.address, 2 * TRANSFER_TIMEOUT)?.connection;
        Ok(Mover { servers, source, target, connection, login })
    }

    pub fn move_slot(&mut self, slot: u16) -> Result<()> {
        let (servers, source, target, slot) = (self.servers, self.source, self.target, slot.to_string());
        let set = |at: &Shard, how, other: &Shard| {
            servers.tell(&at.address, &["CLUSTER", "SETSLOT", &slot, how, &other.id])
        };
        set(target, "IMPORTING", source)?;
        set(source, "MIGRATING", target)?;
        for (db, _) in databases(&Fields::of_lines(&self.ask(&["INFO", "keyspace"])?)) {
            self.ask(&["SELECT", &db.to_string()])?;
            while self.move_batch(&slot, db)? {}
        }
        set(target, "NODE", target)?;
        set(source, "NODE", target)
    }

    /// Returns whether there were keys. If both sides have a key, clients have been using that of the source.
    fn move_batch(&mut self, slot: &str, db: u64) -> Result<bool> {
        let listed = self.ask(&["CLUSTER", "GETKEYSINSLOT", slot, BATCH_KEYS])?;
        let Some(keys @ [_, ..]) = listed.as_values() else { return Ok(false) };
        let (address, login) = (&self.target.address, self.login.clone());
        let (port, timeout_ms) =
            (address.rsplit(':').next().unwrap_or_default(), TRANSFER_TIMEOUT.as_millis());
        let head =
            ["MIGRATE", host_of(address), port, "", &db.to_string(), &timeout_ms.to_string(), "REPLACE"];
        let words =
            head.into_iter().chain(login.iter().map(String::as_str)).chain(["KEYS"]).map(str::as_bytes);
        self.ask(&Vec::from_iter(words.chain(keys.iter().filter_map(Value::as_bytes)))).map(|_| true)
    }

    fn ask<A: AsRef<[u8]>>(&mut self, words: &[A]) -> Result<Value> {
        let address = &self.source.address;
        checked(
            address,
            words,
            self.connection.ask(words).map_err(|e| Transient(format!("{address}: {e}.")))?,
        )
    }
}

/// Finishes the moves that a program has left open, since their keys are on both sides. Enters their outcome.
pub fn plan_open_slots(topology: &mut Topology) -> Result<Vec<Step>> {
    let mut steps = Vec::new();
    for (slot, target) in open_slots(topology)? {
        topology.shards.iter_mut().for_each(|it| it.slots.remove(slot));
        topology.shards[target].slots.insert(slot);
        let target = topology.shards[target].clone();
        let text = format!("Finish the move of slot {slot} to {}", target.address);
        steps.push(Step::retried(text, move |cluster| finish(cluster, slot, &target)));
    }
    Ok(steps)
}

/// Each with the place of its target.
fn open_slots(topology: &Topology) -> Result<BTreeMap<u16, usize>> {
    let (mut all, mut unclear) = (BTreeMap::new(), Vec::new());
    for (slot, id) in topology.shards.iter().flat_map(|it| &it.open) {
        let target = topology.shards.iter().position(|it| it.has_member(id));
        if target.is_none_or(|target| *all.entry(*slot).or_insert(target) != target) {
            unclear.push((slot, target.is_some()));
        }
    }
    // The source may still name a target that was replaced, while its successor goes on importing.
    unclear.iter().find(|(slot, is_twice)| *is_twice || !all.contains_key(slot)).map_or(Ok(all), |(slot, _)| {
        Err(Transient(format!(
            "Slot {slot} is being moved to a node that is down, or to two. redis-cli --cluster fix collects its keys."
        )))
    })
}

fn finish(cluster: &Cluster, slot: u16, target: &Shard) -> Result<()> {
    let topology = cluster.read()?;
    match topology.current(target)? {
        target if target.slots.contains(slot) => close(&cluster.servers, &topology, slot),
        target => Mover::new(&cluster.servers, topology.owner(slot)?, target)?.move_slot(slot),
    }
}

/// For a slot that its target owns. A source that has not heard of that must go on sending clients there.
pub fn close(servers: &Servers, topology: &Topology, slot: u16) -> Result<()> {
    let mut open = topology.shards.iter().filter(|shard| shard.open.iter().any(|it| it.0 == slot));
    open.try_for_each(|shard| {
        topology.check_whole()?;
        servers.tell(&shard.address, &["CLUSTER", "SETSLOT", &slot.to_string(), "STABLE"])
    })
}
