//! One shard: the log of its group, and what its primary has in memory.

use std::fmt;

use seawall_ha::cluster::{NodeId, SlotSet};
use seawall_ha::shard::{ClusterMap, Move, Record, Request, ShardState, Source, Stage, Step, Target};

use crate::moves::interned::{Interned, remembered};
use crate::moves::search::fingerprint;

/// The slots that may move. The first shard keeps all others.
pub const SLOTS: [u16; 2] = [0, 1];

/// A hexadecimal digit for each slot. Its lowest bit is a key from the start, and each other is one write.
pub type Keys = u8;
pub const FIRST_KEYS: Keys = 0x11;

pub fn keys_of(slot: u16) -> Keys {
    0xf << (4 * slot)
}

pub fn keys_in(slots: &SlotSet) -> Keys {
    SLOTS.into_iter().filter(|slot| slots.contains(*slot)).map(keys_of).sum()
}

pub fn id_of(shard: usize) -> NodeId {
    NodeId::parse(&[b'0' + shard as u8; NodeId::BYTES]).expect("it has only digits")
}

pub fn number_of(id: NodeId) -> usize {
    (id.as_bytes()[0] - b'0').into()
}

/// The state and the keys after an entry of the log.
#[derive(Clone, Copy, PartialEq, Hash)]
pub struct Entry {
    pub state: Interned<ShardState>,
    pub keys: Keys,
}

impl Entry {
    /// Revisions are left out, since a repeated DROP would raise them without end. `Shard::has_changed` stands for them.
    pub fn after(self, record: &Record) -> Entry {
        let (state, stored) = *remembered(fingerprint(&(self.state, record)), || {
            let mut state = ShardState::clone(&self.state);
            state.apply(record);
            let stored = keys_in(&state.stored());
            (Interned::new(ShardState { revision: 0, ..state }), stored)
        });
        Entry { state, keys: self.keys & stored }
    }

    pub fn serves(&self, slot: u16) -> bool {
        self.state.owned.contains(slot) && self.state.obstacle().is_none()
    }
}

/// A request between two shards. Without a `request` it is DATA.
#[derive(Clone, Copy, PartialEq, Hash)]
pub struct Message {
    pub request: Option<Request>,
    pub moved: Interned<Move>,
    pub keys: Keys,
}

impl Message {
    pub fn new(request: Option<Request>, moved: &Move, keys: Keys) -> Message {
        Message { request, moved: Interned::new(moved.clone()), keys }
    }

    pub fn target(&self) -> usize {
        number_of(self.moved.target)
    }

    /// The step of the source that has sent it. DROP belongs to none.
    pub fn step(&self) -> Option<Step> {
        let moved = Move::clone(&self.moved);
        match self.request {
            Some(Request::Import) => Some(Step::Import(moved)),
            None | Some(Request::Seal) => Some(Step::Copy(moved)),
            Some(Request::Take) => Some(Step::Take(moved)),
            Some(Request::Drop) => None,
        }
    }
}

/// A request whose outcome the source waits for.
#[derive(Clone, Copy, Hash)]
pub struct Call {
    pub message: Message,
    /// Once the target has said OK: the number of its entries that must be committed before the reply leaves.
    pub reply_after: Option<usize>,
}

/// What is gone after a failover.
#[derive(Clone, Hash, Default)]
pub struct Primary {
    pub source: Source,
    pub target: Target,
    pub calls: Vec<Call>,
    /// The snapshot of the running export, once the target has read it.
    pub snapshot: Option<Keys>,
    pub frozen: Keys,
}

#[derive(Clone, Hash)]
pub struct Shard {
    pub committed: Entry,
    pub tail: Vec<Entry>,
    pub primary: Primary,
    /// Whether its revision has risen since the plan of a repair that is under way.
    pub has_changed: bool,
    pub is_lost: bool,
}

impl Shard {
    pub fn new(number: usize) -> Shard {
        let (cluster, id) = (id_of(9), id_of(number));
        let first = ShardState::first(cluster, id_of(0), String::new());
        let map = ClusterMap::clone(&first.map);
        let state = if number == 0 { first } else { ShardState::joining(cluster, id, String::new(), map) };
        let committed = Entry { keys: FIRST_KEYS & keys_in(&state.owned), state: Interned::new(state) };
        Shard { committed, tail: Vec::new(), primary: Primary::default(), has_changed: false, is_lost: false }
    }

    /// What its primary sees.
    pub fn end(&self) -> Entry {
        self.tail.last().copied().unwrap_or(self.committed)
    }

    pub fn record(&mut self, record: &Record) {
        let (before, entry) = (self.end(), self.end().after(record));
        self.has_changed |= entry != before
            && (!matches!(record, Record::Learn(_)) || entry.state.needs_repair != before.state.needs_repair);
        self.append(entry);
        if entry.state.move_at(Stage::Exporting).is_none() {
            (self.primary.snapshot, self.primary.frozen) = (None, 0);
        }
    }

    pub fn add_keys(&mut self, keys: Keys) {
        self.append(Entry { keys: self.end().keys | keys, ..self.end() });
    }

    fn append(&mut self, entry: Entry) {
        self.tail.extend((entry != self.end()).then_some(entry));
    }

    /// Executes a request as the target. Returns whether the reply is OK.
    pub fn on_message(&mut self, Message { request, moved, keys }: Message) -> bool {
        // A move has one connection.
        let (state, connection) = (self.end().state, moved.0);
        let Some(request) = request else {
            return self.primary.target.import_of(&state, connection).map(|_| self.add_keys(keys)).is_some();
        };
        let Ok(record) = self.primary.target.on_request(&state, connection, request, &moved) else {
            return false;
        };
        self.add_keys(keys);
        record.iter().for_each(|record| self.record(record));
        true
    }
}

impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Move { source, version, slots, .. } = &*self.moved;
        let request = self.request.map_or("Data".into(), |request| format!("{request:?}"));
        write!(f, "{request} of {slots:?} v{version} from {} to {}", number_of(*source), self.target())
    }
}

impl fmt::Debug for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let owned: Vec<_> = SLOTS.into_iter().filter(|slot| self.state.owned.contains(*slot)).collect();
        write!(f, "owns {owned:?} keys {:02x}", self.keys)?;
        self.state.job.iter().try_for_each(|job| write!(f, " {:?} v{}", job.stage, job.moved.version))?;
        f.write_str(if self.state.needs_repair { " needs repair" } else { "" })
    }
}
