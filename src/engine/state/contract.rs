//! What the engine asks of a module's state, and of a read that uses it.

use std::any::Any;
use std::fmt::Debug;

use seawall_base::protocol::client::Value;
use seawall_base::protocol::reply::Reply;
use seawall_base::protocol::request::Request;
use seawall_data::dump::module::ModuleAux;
use seawall_data::keyspace::{EntryRef, Trimmed};
use seawall_data::persistence::aof::BaseForm;

use super::data::Data;
use crate::command::failure::Failure;
use crate::roles::shards::rounds::Rounds;

/// The name of the AUX fields that hold notes.
pub const NOTE_AUX: &str = "module-note";

/// The state of a module. The defaults are those of a server that has none.
#[allow(unused_variables, reason = "the defaults do nothing")]
pub trait ModuleState: Any {
    /// The name of its section in INFO.
    fn name(&self) -> &'static str {
        ""
    }

    /// An empty state for a database other than 0. Its effects and records must all be notes or deletions.
    fn sibling(&self) -> Box<dyn ModuleState> {
        Box::new(())
    }

    /// `None` if it is empty. It then hears of no key and takes no step, until a command or a note has reached it.
    fn status(&self) -> Option<Status> {
        None
    }

    /// Notes a change, without doing the work for it. False if it is not concerned.
    fn on_change(&mut self, change: Change<'_>) -> bool {
        false
    }

    /// Whether it still has to read the value of a key, which should then stay in memory.
    fn needs_value(&self, key: &[u8]) -> bool {
        false
    }

    /// Whether it reads the value of this entry after each change, even one of the TTL.
    fn follows(&self, entry: EntryRef<'_>) -> bool {
        false
    }

    /// Does a slice of work. True if more of this urgency can be done.
    fn step(&mut self, data: Data<'_>, turn: &mut Turn) -> bool {
        false
    }

    /// Frees a slice of a state that was replaced. True when the rest can be dropped at once.
    fn dismantle(&mut self) -> bool {
        true
    }

    /// Does a slice of the work that has to precede a note. True if none is left.
    fn prepare_note(&mut self, note: &[u8], data: Data<'_>) -> bool {
        true
    }

    /// Applies a note, which may have any bytes. False if it is not its own.
    fn apply_note(&mut self, note: &[u8], data: Data<'_>) -> bool {
        false
    }

    /// Whether a command of an AOF, a primary or an import changes only this state, and so may be skipped if it fails.
    fn may_skip(&self, request: Request<'_>) -> bool {
        false
    }

    /// What active-active regions share of it: for each item the note that removes it, and the note that makes it.
    fn shared_items(&self) -> Vec<(Vec<u8>, Vec<u8>)> {
        Vec::new()
    }

    /// The module types whose auxiliary data it loads.
    fn aux_types(&self) -> &'static [&'static str] {
        &[]
    }

    /// Loads auxiliary data. What cannot be used is skipped with a warning.
    fn load_aux(&mut self, aux: ModuleAux<'_>, data: Data<'_>) {}

    /// What a snapshot of this moment has before its keys.
    fn save(&self) -> Option<Box<dyn Records>> {
        None
    }

    /// Equal on nodes that have applied the same replication stream. It may take long.
    fn fingerprint(&self) -> u64 {
        0
    }

    /// Its fields in INFO, which are metrics too.
    fn figures(&self) -> Vec<Figure> {
        Vec::new()
    }

    /// The requests that give the state to the target of a slot migration. `sent` is empty at first, and is its own note of
    /// what earlier calls have covered.
    fn export(&self, sent: &mut Vec<u8>) -> Vec<Vec<Vec<u8>>> {
        sent.clear();
        Vec::new()
    }

    /// The next request for another primary of the cluster, given the reply to the last. Such an exchange begins about
    /// once a second.
    fn gossip(&self, reply: Option<&Value>) -> Option<Vec<Vec<u8>>> {
        None
    }
}

impl ModuleState for () {}

/// What the engine has to know between the steps.
#[derive(Clone, Copy, Debug, Default)]
pub struct Status {
    /// All that it has allocated.
    pub memory_bytes: usize,
    /// The part of that which will be freed: it stands for removed data, or belongs to work under way. No key is evicted for it.
    pub garbage_bytes: usize,
    /// The part of the garbage that an unfinished build holds. It counts for the room that the build has.
    #[doc(hidden)]
    pub surplus_bytes: usize,
    /// Whether writers have to take steps before they go on.
    pub is_behind: bool,
    /// Whether a step in the background should come before the next tick.
    pub has_work: bool,
}

impl Status {
    /// That of two states together.
    pub(super) fn and(self, other: Status) -> Status {
        Status {
            memory_bytes: self.memory_bytes + other.memory_bytes,
            garbage_bytes: self.garbage_bytes + other.garbage_bytes,
            surplus_bytes: self.surplus_bytes + other.surplus_bytes,
            is_behind: self.is_behind || other.is_behind,
            has_work: self.has_work || other.has_work,
        }
    }
}

/// What has happened to its database, or to the node.
#[derive(Clone, Copy, Debug)]
pub enum Change<'a> {
    /// A key was written, loaded or removed, or its fields or its TTL have changed.
    Key(&'a [u8]),
    /// A key was evicted. The status must show at once what that frees. [`Change::Key`] comes before it.
    Evicted(&'a [u8]),
    /// FLUSHDB or FLUSHALL.
    Flushed {
        /// Whether a client has sent it to a primary that has hash slots.
        is_of_shard: bool,
    },
    /// The keys of hash slots were removed. They are freed when no clone of their tables is left.
    Trimmed(&'a [Trimmed]),
    /// SWAPDB has put other keys there.
    Swapped,
    /// The node has another role, or another primary.
    Role,
    /// The stream goes on under a new replication ID, so another node writes it.
    Writer,
}

/// Who waits for a step.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Urgency {
    /// Nobody. Such a step also comes with each tick.
    Background,
    /// A writer, until the state is no longer behind.
    Writer,
    /// A load, until the state covers all keys.
    Load,
}

/// Whether a step may have effects.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Authority {
    /// It may: the node is a primary.
    Primary,
    /// Not now, because of a pause, a script or a load.
    Held,
    /// It follows a primary, which probably sends notes.
    Replica,
    /// It follows Redis or Valkey, which send no notes.
    ForeignReplica,
}

/// The conditions of a step, and its effects.
#[derive(Debug)]
pub struct Turn {
    /// Who waits for it.
    pub urgency: Urgency,
    /// Whether it may have effects.
    pub authority: Authority,
    /// Each becomes an atomic batch.
    pub effects: Vec<Effect>,
}

/// What the engine does after a step.
#[derive(Debug)]
pub enum Effect {
    /// Propagates a note.
    Note(Vec<u8>),
    /// Propagates a command for what the step has changed.
    Command(Vec<Vec<u8>>),
    /// Deletes a key of this database.
    Delete(usize, Vec<u8>),
}

/// A state as it was when a snapshot began.
pub trait Records {
    /// The next record for a file of this form. Making it takes about a slice.
    fn next_record(&mut self, form: BaseForm) -> Option<Record>;
}

/// A part of a saved state.
#[derive(Debug)]
pub enum Record {
    /// For an RDB file: what [`ModuleAux::encode`] has made.
    Aux(Vec<u8>),
    /// For a base of commands.
    Command(Vec<Vec<u8>>),
    /// For both. Notes come last.
    Note(Vec<u8>),
}

/// A field of INFO, whose value can rise and fall.
#[derive(Clone, Copy, Debug)]
pub struct Figure {
    /// Its whole name.
    pub name: &'static str,
    /// Its value.
    pub value: u64,
}

/// A [`LongRead`](crate::LongRead) whose steps see the state and the data as they are then. It waits while a script is
/// suspended, and fails if a load replaces them.
pub trait StateRead: Debug {
    /// The state that it reads.
    type State: ModuleState + Default;

    /// Does a slice of work. True if the reply is complete. An error replaces all that was written.
    fn step(
        &mut self,
        state: &mut Self::State,
        data: Data<'_>,
        reply: &mut Reply<'_>,
    ) -> Result<bool, Failure>;

    /// Bytes of intermediate results, without the reply.
    fn held_bytes(&self) -> usize {
        0
    }

    /// Frees a slice of what the read holds, when it is complete or was ended. True if the rest can be dropped at once.
    fn dismantle(&mut self) -> bool {
        true
    }

    /// Its questions to other shards, if it has any.
    fn rounds(&mut self) -> Option<&mut Rounds> {
        None
    }
}
