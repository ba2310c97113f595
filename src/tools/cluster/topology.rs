//! A cluster of either kind, as its primaries have described it. Pure.

use std::fmt;

use seawall_base::hash_slot::SLOT_COUNT;
use seawall_ha::cluster::SlotSet;
use seawall_ha::shard::{ShardState, Stage};

use super::servers::{Final, Result, Transient};
use crate::deployment::set_text;

#[derive(Clone, Copy, PartialEq)]
pub enum Kind {
    Bus,
    Strong,
}

impl fmt::Display for Kind {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(if *self == Kind::Strong { "a strong cluster" } else { "a Cluster" })
    }
}

#[derive(Clone, Default)]
pub struct Member {
    /// It may be empty in a strong cluster.
    pub id: String,
    pub address: String,
    /// It has `group-role log`, and serves no keys.
    pub is_log_only: bool,
}

#[derive(Clone, Default)]
pub struct Shard {
    /// With the bus, the ID of its primary. Empty for a group that is in no cluster.
    pub id: String,
    /// The address of its primary, or of any member if there is none.
    pub address: String,
    /// The primary is among them.
    pub members: Vec<Member>,
    /// By its own account, if it has given one.
    pub slots: SlotSet,
    /// Why its primary has given no account.
    pub silence: Option<String>,
    /// The IDs of the shards that it knows, or with the bus those of the nodes.
    pub known: Vec<String>,
    /// The slots that are open for MIGRATE, each with the ID of the node that gets it.
    pub open: Vec<(u16, String)>,
    /// In a strong cluster.
    pub state: Option<ShardState>,
}

impl Shard {
    pub fn has_member(&self, name: &str) -> bool {
        !name.is_empty() && self.members.iter().any(|it| it.id == name || it.address == name)
    }

    pub fn knows(&self, id: &str) -> bool {
        self.known.iter().any(|it| it == id)
    }

    /// The state of a group that is in a cluster.
    pub fn membership(&self) -> Option<&ShardState> {
        self.state.as_ref().filter(|it| !it.is_removed())
    }

    pub fn answering(&self) -> Result<&Shard> {
        let silent = |why| {
            Transient(format!("The shard {} at {} has no primary that answers. {why}", self.id, self.address))
        };
        self.silence.as_ref().map_or(Ok(self), |why| Err(silent(why)))
    }

    pub fn needs_repair(&self) -> bool {
        self.state.as_ref().is_some_and(|it| it.needs_repair)
    }
}

#[derive(Clone)]
pub struct Topology {
    pub kind: Kind,
    /// In the order of their slots. Those without slots come last.
    pub shards: Vec<Shard>,
    /// Others still list these, but they get no slots: they have left, or are failed nodes without slots.
    pub departed: Vec<Shard>,
}

impl Topology {
    pub fn new(kind: Kind, mut shards: Vec<Shard>, departed: Vec<Shard>) -> Topology {
        shards.sort_by_cached_key(|it| (it.slots.iter().next().unwrap_or(SLOT_COUNT), it.address.clone()));
        Topology { kind, shards, departed }
    }

    pub fn listed(&self) -> impl Iterator<Item = &Shard> {
        self.shards.iter().chain(&self.departed)
    }

    pub fn answering(&self) -> impl Iterator<Item = &Shard> {
        self.shards.iter().filter(|it| it.silence.is_none())
    }

    /// What has become of a shard of an earlier reading, which may have joined or failed over since.
    pub fn find(&self, earlier: &Shard) -> Option<&Shard> {
        let is_successor =
            |it: &&Shard| earlier.has_member(if earlier.id.is_empty() { &it.address } else { &it.id });
        self.shards.iter().find(|it| it.id == earlier.id).or_else(|| self.shards.iter().find(is_successor))
    }

    pub fn current(&self, earlier: &Shard) -> Result<&Shard> {
        let gone = || Transient(format!("The shard at {} is down, or not in the cluster.", earlier.address));
        self.find(earlier).ok_or_else(gone)?.answering()
    }

    pub fn owner(&self, slot: u16) -> Result<&Shard> {
        self.shards
            .iter()
            .find(|it| it.slots.contains(slot))
            .map_or_else(|| self.no_owner(slot), Shard::answering)
    }

    fn no_owner<T>(&self, slot: u16) -> Result<T> {
        self.check_answering().and(Err(Transient(format!("Slot {slot} has no owner."))))
    }

    pub fn unowned(&self) -> SlotSet {
        self.shards.iter().fold(all_slots(), |rest, it| rest.without(&it.slots))
    }

    pub fn check_answering(&self) -> Result<()> {
        self.shards.iter().try_for_each(|it| it.answering().map(drop))
    }

    pub fn check_repaired(&self) -> Result<()> {
        self.shards.iter().find(|it| it.needs_repair()).map_or(Ok(()), |it| {
            Err(Final(format!(
                "The shard at {} may have lost records, as by GROUP FORCE. Run seawall cluster repair first.",
                it.address
            )))
        })
    }

    /// Fails while slots are between two strong shards. Only the servers can end that.
    pub fn check_handed_off(&self) -> Result<()> {
        let mut jobs =
            self.shards.iter().filter_map(|it| Some((&it.address, it.state.as_ref()?.job.as_ref()?)));
        jobs.find(|it| matches!(it.1.stage, Stage::Given | Stage::Sealed)).map_or(Ok(()), |(address, job)| {
            Err(Transient(format!(
                "The handoff of the slots {} between {address} and the shard {} has not ended. Their members must reach \
                 each other, and masteruser needs +shard. FAILOVER at the source's primary lets another member try.",
                set_text(&job.moved.slots),
                job.partner()
            )))
        })
    }

    /// Fails unless each slot has exactly one owner, which answers.
    pub fn check_whole(&self) -> Result<()> {
        self.check_repaired()?;
        self.check_answering()?;
        match (set_text(&self.unowned()), self.shards.iter().map(|it| it.slots.len()).sum::<usize>()) {
            (unowned, _) if !unowned.is_empty() => self.check_handed_off().and(Err(Transient(format!(
                "No shard has the slots {unowned}. If that stays so, run seawall cluster repair."
            )))),
            (_, count) if count > SLOT_COUNT.into() => {
                Err(Transient("Two shards claim the same slots.".into()))
            }
            _ => Ok(()),
        }
    }
}

pub fn all_slots() -> SlotSet {
    (0..SLOT_COUNT).collect()
}

/// The words of a command, followed by the first and last slot of each range.
pub fn with_ranges(words: &[&str], slots: &SlotSet) -> Vec<String> {
    let bounds = slots.ranges().flat_map(|it| [it.start().to_string(), it.end().to_string()]);
    words.iter().map(|it| it.to_string()).chain(bounds).collect()
}
