//! Reads nodes.conf.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use seawall_base::hash_slot::SLOT_COUNT;
use seawall_base::text::lines;
use seawall_base::time::{Monotonic, Now};
use tracing::warn;

use super::FLAG_NAMES;
use crate::cluster::address::{Address, BUS_PORT_OFFSET, is_host, is_name};
use crate::cluster::gossip::MEMBERS_MAX;
use crate::cluster::handoff::Handoff;
use crate::cluster::id::NodeId;
use crate::cluster::member::{Health, Member, Role};
use crate::cluster::message::node_flag;
use crate::cluster::slots::{OpenSlot, SlotSet};
use crate::cluster::state::Cluster;

/// What has been read so far.
#[derive(Default)]
struct File {
    myself: Option<NodeId>,
    members: BTreeMap<NodeId, Member>,
    owned: SlotSet,
    disclaimed: SlotSet,
    exported: SlotSet,
    open: BTreeMap<u16, OpenSlot>,
    current_epoch: u64,
    vote_epoch: u64,
    handoffs: Vec<Handoff>,
    has_variables: bool,
}

impl Cluster {
    /// The node that a nodes.conf describes, or a new one if the file is empty. An error names line and field.
    pub fn load(bytes: &[u8], seed: u64, now: Now) -> Result<Cluster, String> {
        let mut cluster = Cluster::new(seed, now);
        let text = lines::decode(bytes).map_err(|_| "it is not a text file")?;
        if !text.trim_ascii().is_empty() {
            cluster.adopt(File::read(&text, now.mono)?)?;
        }
        Ok(cluster)
    }

    fn adopt(&mut self, mut file: File) -> Result<(), String> {
        let myself =
            file.myself.and_then(|id| file.members.remove(&id)).ok_or("no line has the flag 'myself'")?;
        self.id = myself.id;
        self.members.restart_as(Member { health: Health::Up, ..myself });
        for member in file.members.into_values() {
            self.members.insert(Member { disclaimed: member.slots.and(&file.disclaimed), ..member });
        }
        self.open = file.open;
        self.handoffs.loaded = file.handoffs;
        self.handoffs.exported = file.exported;
        self.vote_epoch = file.vote_epoch;
        let epochs = self.members().map(|member| member.config_epoch);
        self.current_epoch = epochs.fold(file.current_epoch.max(file.vote_epoch), u64::max);
        self.open.retain(|_, open| self.members.contains(open.partner()));
        if !self.myself().is_primary() && self.my_primary().is_none() {
            warn!(
                "This node is a replica, and the cluster config file does not describe its primary. Unless the other \
                 nodes do, send it CLUSTER REPLICATE or CLUSTER RESET"
            );
        }
        self.saved_claim = self.claim();
        Ok(())
    }
}

impl File {
    fn read(text: &[u8], now: Monotonic) -> Result<File, String> {
        let mut file = File::default();
        if text.contains(&0) {
            warn!("The cluster config file has zero bytes. Those at the ends of lines are ignored");
        }
        for (index, line) in lines::lines(text).enumerate() {
            let line = String::from_utf8_lossy(without_zeros(line));
            let read = match &line.split_ascii_whitespace().collect::<Vec<_>>()[..] {
                [] => Ok(()),
                [first, ..] if first.starts_with('#') => Ok(()),
                ["vars", pairs @ ..] => file.read_variables(pairs),
                words => file.read_node(words, now),
            };
            read.map_err(|why| format!("line {}: {why}", index + 1))?;
        }
        let is_whole =
            file.has_variables || without_zeros(text).last().is_some_and(|last| b"\r\n".contains(last));
        is_whole.then_some(file).ok_or_else(|| "it ends in the middle of a line".into())
    }

    fn read_variables(&mut self, words: &[&str]) -> Result<(), String> {
        self.has_variables |= !matches!(words, ["slotHandoff" | "disclaimedSlots" | "exportedSlots", ..]);
        for pair in words.chunks(2) {
            match pair {
                ["currentEpoch", value] => self.current_epoch = field("currentEpoch", value, number)?,
                ["lastVoteEpoch", value] => self.vote_epoch = field("lastVoteEpoch", value, number)?,
                ["slotHandoff", value] => {
                    self.handoffs.push(field("slotHandoff", value, |it| Handoff::parse(it.as_bytes()))?)
                }
                ["disclaimedSlots", value] => {
                    field("disclaimedSlots", value, slot_range)?.for_each(|it| _ = self.disclaimed.insert(it))
                }
                ["exportedSlots", value] => {
                    field("exportedSlots", value, slot_range)?.for_each(|it| _ = self.exported.insert(it))
                }
                [_, _] => {}
                _ => return Err("a variable has no value".into()),
            }
        }
        Ok(())
    }

    fn read_node(&mut self, words: &[&str], now: Monotonic) -> Result<(), String> {
        let [id, place, flags, primary, _ping, _pong, epoch, _link, slots @ ..] = words else {
            return Err(format!("a node needs 8 fields, and there are {}", words.len()));
        };
        let mut member = Member::new(field("node ID", id, node_id)?, field("address", place, address)?, now);
        let flags = field("flags", flags, flag_bits)?;
        let other_id = |word: &str| node_id(word).filter(|id| *id != member.id);
        let primary = (*primary != "-").then(|| field("ID of the primary", primary, other_id)).transpose()?;
        member.config_epoch = field("epoch", epoch, number)?;
        if member.address.bus_port == 0 && member.address.port != 0 {
            warn!("The bus port of node {} is not known until that node connects", member.id);
        }
        read_names(&mut member, place);
        apply_flags(&mut member, flags, primary, now);
        slots.iter().try_for_each(|word| field("slot", word, |word| self.read_slots(&mut member, word)))?;
        self.add(member, flags)
    }

    fn add(&mut self, member: Member, flags: u16) -> Result<(), String> {
        if flags & node_flag::MYSELF != 0 && self.myself.replace(member.id).is_some_and(|id| id != member.id)
        {
            return Err("a second node has the flag 'myself'".into());
        }
        // The output of CLUSTER NODES has such lines. Their IDs are made up.
        if flags & (node_flag::HANDSHAKE | node_flag::MYSELF) == node_flag::HANDSHAKE && !member.is_voter() {
            return Ok(());
        }
        if self.members.len() == MEMBERS_MAX {
            return Err(format!("there are more than {MEMBERS_MAX} nodes"));
        }
        match self.members.get(&member.id) {
            None => _ = self.members.insert(member.id, member),
            Some(first) if is_repetition(first, &member) => warn!("Node {} is listed twice", member.id),
            Some(_) => return Err(format!("node {} is listed twice, in different ways", member.id)),
        }
        Ok(())
    }

    /// As in Redis, a slot stays with the first node that has it.
    fn read_slots(&mut self, member: &mut Member, word: &str) -> Option<()> {
        if let Some(inner) = word.strip_prefix('[') {
            self.open.extend([open_slot(inner.strip_suffix(']')?)?]);
            return Some(());
        }
        for slot in slot_range(word)? {
            if member.is_primary() && self.owned.insert(slot) {
                member.slots.insert(slot);
            }
        }
        Some(())
    }
}

/// A file system may leave zeros at the end of a file after a crash.
fn without_zeros(text: &[u8]) -> &[u8] {
    &text[..text.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1)]
}

/// The second line has got only the slots that no earlier one has.
fn is_repetition(first: &Member, second: &Member) -> bool {
    (&first.address, first.role, first.config_epoch) == (&second.address, second.role, second.config_epoch)
        && !second.is_voter()
}

fn apply_flags(member: &mut Member, flags: u16, primary: Option<NodeId>, now: Monotonic) {
    if flags & node_flag::REPLICA != 0 {
        member.role = Role::Replica(primary);
    }
    if flags & node_flag::FAILED != 0 {
        member.health = Health::Failed(now);
    }
    member.is_displaced = flags & node_flag::NO_ADDRESS != 0;
    member.never_fails_over = flags & node_flag::NO_FAILOVER != 0;
}

fn read_names(member: &mut Member, place: &str) {
    for (index, part) in place.split(',').enumerate().skip(1) {
        match part.split_once('=') {
            None if index == 1 && is_name(part) => member.hostname = part.into(),
            Some(("nodename", name)) if is_name(name) => member.nodename = name.into(),
            Some(("shard-id", id)) => member.shard = node_id(id).unwrap_or(member.shard),
            _ => {}
        }
    }
}

fn field<T>(name: &str, word: &str, parse: impl FnOnce(&str) -> Option<T>) -> Result<T, String> {
    parse(word).ok_or_else(|| format!("invalid {name} {:?}", word.chars().take(80).collect::<String>()))
}

fn address(word: &str) -> Option<Address> {
    let (host, ports) = word.split(',').next()?.rsplit_once(':')?;
    let (port, bus_port) = match ports.split_once('@') {
        Some((port, bus_port)) => (number(port)?, number(bus_port)?),
        None => (number(ports)?, BUS_PORT_OFFSET.checked_add(number(ports)?).unwrap_or(0)),
    };
    let named = |name| word.split(',').find_map(|part| number::<u16>(part.strip_prefix(name)?));
    let (port, other_port) = match (named("tcp-port="), named("tls-port=")) {
        (Some(plain), tls) => (plain, tls.unwrap_or(port)),
        (None, tls) => (port, tls.unwrap_or(0)),
    };
    is_host(host).then(|| Address { host: host.into(), port, other_port, bus_port })
}

fn flag_bits(word: &str) -> Option<u16> {
    let later = [(node_flag::PRIMARY, "primary"), (node_flag::REPLICA, "replica"), (0, "noflags")];
    word.split(',').try_fold(0, |bits, name| {
        Some(bits | FLAG_NAMES.iter().chain(&later).find(|known| known.1 == name)?.0)
    })
}

fn open_slot(text: &str) -> Option<(u16, OpenSlot)> {
    match (text.split_once("->-"), text.split_once("-<-")) {
        (Some((number, id)), _) => Some((slot(number)?, OpenSlot::Migrating(node_id(id)?))),
        (_, Some((number, id))) => Some((slot(number)?, OpenSlot::Importing(node_id(id)?))),
        _ => None,
    }
}

fn slot_range(word: &str) -> Option<RangeInclusive<u16>> {
    let (first, last) = word.split_once('-').unwrap_or((word, word));
    Some(slot(first)?..=slot(last)?)
}

fn slot(word: &str) -> Option<u16> {
    number(word).filter(|slot| *slot < SLOT_COUNT)
}

fn node_id(word: &str) -> Option<NodeId> {
    NodeId::parse(word.as_bytes())
}

fn number<T: std::str::FromStr>(word: &str) -> Option<T> {
    word.parse().ok()
}
