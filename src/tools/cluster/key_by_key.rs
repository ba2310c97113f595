//! Moves slots with MIGRATE, between servers that share no atomic protocol. It can be repeated from any point.
//!
//! A node syncs its nodes.conf for each step of a slot, which is all the work for an empty one. So empty slots take each
//! step together, in a transaction. That is done only between Seawall's nodes: Valkey's SETSLOT waits for replicas.

use std::collections::{BTreeMap, BTreeSet};

use seawall_base::protocol::client::{Value, encode};

use super::access::Cluster;
use super::servers::{Result, Servers, Transient, checked};
use super::steps::Step;
use super::topology::{Shard, Topology};
use super::triggers::check_key_by_key;
use crate::backup::TRANSFER_TIMEOUT;
use crate::connection::Connection;
use crate::deployment::Session;
use crate::deployment::history::databases;
use crate::replies::{Fields, host_of};

const BATCH_KEYS: &str = "100";
/// How many slots [`Mover::move_slots`] should get. They may all be open at once, and a repair finishes them one by one.
pub const BATCH_SLOTS: usize = 128;

pub struct Mover<'a> {
    servers: &'a Servers,
    source: &'a Shard,
    target: &'a Shard,
    /// To the source. It waits longer than the others, and selects databases.
    connection: Connection,
    /// The words of MIGRATE by which the source logs in at the target.
    login: Vec<String>,
    moves_empty_together: bool,
}

impl<'a> Mover<'a> {
    pub fn new(servers: &'a Servers, source: &'a Shard, target: &'a Shard) -> Result<Mover<'a>> {
        // Triggers may have been loaded since the plan was made.
        [source, target].iter().try_for_each(|it| check_key_by_key(servers, it))?;
        let target_node = servers.open(&target.address, TRANSFER_TIMEOUT)?.node;
        let login = match (servers.login().user.clone(), servers.login().secret()) {
            (Some(user), password) => vec!["AUTH2".into(), user, password.unwrap_or_default()],
            (None, Some(password)) if !target_node.is_open => vec!["AUTH".into(), password],
            (None, _) => Vec::new(),
        };
        let Session { node, connection, .. } = servers.open(&source.address, 2 * TRANSFER_TIMEOUT)?;
        let moves_empty_together =
            [node, target_node].iter().all(|it| it.info.get("seawall_version").is_some());
        Ok(Mover { servers, source, target, connection, login, moves_empty_together })
    }

    /// Tells `on_moved` how many have arrived, each time that some have.
    pub fn move_slots(&mut self, slots: &[u16], mut on_moved: impl FnMut(usize)) -> Result<()> {
        let filled = if self.moves_empty_together {
            self.filled_slots(slots)?
        } else {
            slots.iter().copied().collect()
        };
        let (filled, empty): (Vec<u16>, Vec<u16>) = slots.iter().partition(|it| filled.contains(it));
        let mut batches = [&empty[..]].into_iter().filter(|it| !it.is_empty()).chain(filled.chunks(1));
        batches.try_for_each(|batch| self.move_together(batch).map(|()| on_moved(batch.len())))
    }

    /// A slot that was empty may have got keys before it was opened, so each is looked at.
    fn move_together(&mut self, slots: &[u16]) -> Result<()> {
        let (source, target) = (self.source, self.target);
        self.set_slots(target, slots, "IMPORTING", source)?;
        self.set_slots(source, slots, "MIGRATING", target)?;
        for db in self.databases()? {
            for slot in self.slots_with_keys(slots, db)? {
                while self.move_batch(&slot.to_string(), db)? {}
            }
        }
        self.set_slots(target, slots, "NODE", target)?;
        self.set_slots(source, slots, "NODE", target)
    }

    /// Returns when the change is on disk. A transaction does not wait for that, but SAVECONFIG does.
    fn set_slots(&self, at: &Shard, slots: &[u16], how: &str, other: &Shard) -> Result<()> {
        let request =
            |slot: &u16| ["CLUSTER", "SETSLOT", &slot.to_string(), how, &other.id].map(String::from);
        if let [slot] = slots {
            return self.servers.tell(&at.address, &request(slot));
        }
        let mut bytes = Vec::new();
        encode(&mut bytes, &["MULTI"]);
        slots.iter().for_each(|slot| encode(&mut bytes, &request(slot)));
        encode(&mut bytes, &["EXEC"]);
        let replies = self.servers.exchange(&at.address, &bytes, slots.len() + 2)?;
        let check = |reply: &Value| checked(&at.address, &["CLUSTER", "SETSLOT"], reply.clone()).map(drop);
        match &replies[..] {
            // For a user who may not send MULTI, the commands have run one by one.
            [Value::Error(_), each @ .., _] => each.iter().try_for_each(check),
            all => {
                all.iter().chain(all.iter().filter_map(Value::as_values).flatten()).try_for_each(check)?;
                self.servers.tell(&at.address, &["CLUSTER", "SAVECONFIG"])
            }
        }
    }

    /// Those of the source that have keys.
    fn databases(&mut self) -> Result<Vec<u64>> {
        Ok(databases(&Fields::of_lines(&self.ask(&["INFO", "keyspace"])?)).map(|(db, _)| db).collect())
    }

    /// Those of the slots that have keys in any database.
    fn filled_slots(&mut self, slots: &[u16]) -> Result<BTreeSet<u16>> {
        let mut filled = BTreeSet::new();
        for db in self.databases()? {
            filled.extend(self.slots_with_keys(slots, db)?);
        }
        Ok(filled)
    }

    /// Selects the database. A single slot is not worth the question, and counts as having keys.
    fn slots_with_keys(&mut self, slots: &[u16], db: u64) -> Result<Vec<u16>> {
        self.ask(&["SELECT", &db.to_string()])?;
        if slots.len() == 1 {
            return Ok(slots.to_vec());
        }
        let (address, mut bytes, mut filled) = (&self.source.address, Vec::new(), Vec::new());
        slots.iter().for_each(|slot| encode(&mut bytes, &["CLUSTER", "COUNTKEYSINSLOT", &slot.to_string()]));
        let broken = |e| Transient(format!("{address}: {e}."));
        self.connection.send(&bytes).map_err(broken)?;
        for slot in slots {
            let count = checked(
                address,
                &["CLUSTER", "COUNTKEYSINSLOT"],
                self.connection.receive().map_err(broken)?,
            )?;
            filled.extend((count.as_integer() != Some(0)).then_some(slot));
        }
        Ok(filled)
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
        target => Mover::new(&cluster.servers, topology.owner(slot)?, target)?.move_together(&[slot]),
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
