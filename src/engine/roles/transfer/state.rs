//! What the engine keeps for slots that move.

use seawall_base::injected;
use seawall_base::time::Monotonic;
use seawall_data::keyspace::Trimmed;
use seawall_data::persistence::aof::SlotCommands;
use seawall_ha::cluster::{Cluster, SlotSet};

use super::throttle::Throttle;
use crate::feed::outgoing::Outgoing;
use crate::roles::imports::Imports;

/// The kind of server at the other end.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the names are clear")]
pub enum Peer {
    Seawall,
    Valkey,
    Redis,
}

/// Which requests for frozen slots wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Freeze {
    /// Those that may write.
    Writes,
    /// Reads too.
    All,
}

#[derive(Default)]
pub(crate) struct Transfer {
    pub(super) export: Option<Box<Export>>,
    /// The databases have the iteration of an export. It outlives one that ends early, until it has been cleaned up.
    pub has_snapshot: bool,
    pub(super) hidden: SlotSet,
    /// Trimmed tables that a snapshot or an index still reads.
    pub(super) trimmed: Vec<Trimmed>,
    pub trimmed_bytes: usize,
    /// Whether the current command comes from the source of an import.
    pub is_importing: bool,
}

pub(super) struct Export {
    pub scope: Scope,
    pub stage: Stage,
    pub freeze: Option<Freeze>,
    pub throttle: Throttle,
    /// Writers wait for the throttle, and have to be woken.
    pub holds_writers: bool,
    /// The module's own note of what the target has got of its state.
    pub sent_definitions: Vec<Vec<u8>>,
    /// Some of that may not be committed.
    pub needs_commit: bool,
    /// How far the entries of the change feed have been sent.
    pub feed: Outgoing,
}

/// What is exported, and what the target can take.
#[derive(Clone)]
pub(super) struct Scope {
    pub slots: SlotSet,
    pub target: Peer,
    /// The modules of a target that is Redis.
    pub modules: Vec<String>,
    /// Whether the source has a change feed. An export fails if that changes.
    pub has_feed: bool,
}

pub(super) enum Stage {
    /// The snapshot has not begun.
    Waiting,
    Snapshot(Box<Walk>),
    Changes,
    Failed(&'static str),
}

pub(super) struct Walk {
    pub commands: SlotCommands,
    pub since: Monotonic,
    /// When the limit on the rate allows the next slice.
    pub due: Monotonic,
    /// That limit. A new one applies at once.
    pub bytes_per_second: u64,
}

/// Says which slots are hidden. It borrows no data.
#[derive(Clone, Copy)]
pub(crate) struct Hidden<'a> {
    pub transfer: &'a Transfer,
    pub imports: &'a Imports,
    pub cluster: Option<&'a Cluster>,
    pub is_replica: bool,
}

impl Transfer {
    pub(crate) fn has_foreign_target(&self) -> bool {
        self.export.as_ref().is_some_and(|export| export.scope.target != Peer::Seawall)
    }

    #[inline]
    pub fn is_exporting(&self) -> bool {
        self.export.is_some()
    }

    pub fn frozen(&self) -> Option<&SlotSet> {
        self.export.as_ref().filter(|export| export.freeze.is_some()).map(|export| &export.scope.slots)
    }
}

impl Hidden<'_> {
    /// False only if no slot is hidden.
    #[inline]
    pub fn is_any(self) -> bool {
        (!self.transfer.hidden.is_empty() || self.cluster.is_some() && self.imports.has_jobs())
            && !(self.is_replica && injected!("replicas-do-not-hide"))
    }

    #[inline]
    pub fn contains(self, slot: u16) -> bool {
        self.is_any() && self.is_listed(slot)
    }

    #[inline(never)]
    fn is_listed(self, slot: u16) -> bool {
        self.transfer.hidden.contains(slot) || self.imports.has_job_for(slot) && self.is_foreign(slot)
    }

    pub fn slots(self) -> Option<SlotSet> {
        let imported = self.imports.slots_of_jobs().filter(|slot| self.is_foreign(*slot));
        self.is_any().then(|| self.transfer.hidden.or(&imported.collect()))
    }

    fn is_foreign(self, slot: u16) -> bool {
        self.cluster.is_some_and(|cluster| !cluster.my_head().slots.contains(slot))
    }

    /// False only if no slot is [spared](Hidden::spares).
    pub fn spares_any(self) -> bool {
        self.is_any() || self.transfer.frozen().is_some()
    }

    /// Whether the keys of a slot neither expire nor are evicted, because they must stay equal to another server's.
    pub fn spares(self, slot: u16) -> bool {
        self.contains(slot) && !injected!("target-expires")
            || self.transfer.frozen().is_some_and(|slots| slots.contains(slot))
    }
}

/// The [`Hidden`] of an engine. Unlike a method, it leaves the other fields free to be changed.
macro_rules! hidden {
    ($engine:expr) => {
        $crate::roles::transfer::state::Hidden {
            transfer: &$engine.transfer,
            imports: &$engine.imports,
            cluster: $engine.cluster.as_deref(),
            is_replica: $engine.replication.is_replica(),
        }
    };
}
pub(crate) use hidden;
