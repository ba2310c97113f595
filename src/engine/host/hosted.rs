//! What the engine keeps for loaded modules. A server that can load none has none of it.

use std::any::Any;
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::request::OwnedRequest;
use seawall_base::time::Monotonic;
use seawall_ha::replication::Parts;

use super::terms::{Child, Event, Load, Ticket};
use crate::clients::client::SessionHandle;
use crate::clients::session::Session;
use crate::command::flow::Job;
use crate::command::table::CommandId;
use crate::durability::effects::Audience;

/// A module that has been loaded.
#[derive(Clone)]
#[allow(missing_docs)]
pub struct LoadedModule {
    pub name: &'static str,
    pub path: Vec<u8>,
    pub arguments: Vec<Vec<u8>>,
    /// The names of its data types.
    pub types: &'static [&'static str],
}

/// What a child should write.
#[derive(Clone, Copy)]
pub struct Order {
    /// The contents.
    pub parts: Parts,
    /// For a snapshot that goes to sockets: the version in its header, and whether it is uncompressed.
    pub streamed: Option<(u16, bool)>,
}

/// A command that a module has blocked, and has not answered yet.
pub(super) struct Waiting {
    /// `None` once it has left.
    pub client: Option<SessionHandle>,
    /// A thread may still write for it.
    pub is_writer: bool,
    /// It was admitted by a primary.
    pub is_of_primary: bool,
    pub since: Monotonic,
    /// Those of a writer, each with its database.
    pub keys: Vec<(usize, Vec<u8>)>,
    /// A request waits for its end.
    pub is_awaited: bool,
}

impl Waiting {
    /// A command that never ends must not stop other work for good.
    pub fn may_delay_others(&self, now: Monotonic) -> bool {
        now < self.since + Duration::from_secs(60)
    }
}

pub(crate) struct Hosted {
    pub(super) callbacks: Rc<dyn Any>,
    pub(super) modules: Vec<LoadedModule>,
    /// The commands as which keys are looked up for reading and for writing.
    pub(super) lookups: [CommandId; 2],
    pub(super) events: Events,
    pub(super) calls: Calls,
    pub filtering: Filtering,
    pub(super) waiting: BTreeMap<Ticket, Waiting>,
    pub(super) writers: usize,
    /// The key for which blocked clients are being served.
    pub(super) ready_key: Vec<u8>,
    pub(super) order: Option<Order>,
    pub(super) child: Option<io::Result<Box<dyn Child>>>,
    pub(super) is_child: bool,
    /// A module's thread holds the lock.
    pub(super) is_lent: bool,
    /// Those of the node's thread, for cold blocks.
    pub(super) files: seawall_data::flex::KnownFiles,
    /// Those of the node's thread, for new entries.
    pub(super) slabs: Option<seawall_data::types::table::Slabs>,
    pub(super) names: Option<seawall_data::types::listpack::NameCounters>,
    /// The data have a write that this node could not propagate.
    pub(super) has_stray_write: bool,
}

#[derive(Default)]
pub(super) struct Events {
    pub queue: Vec<Event>,
    /// A bit for each class of keyspace events that has a subscriber.
    pub classes: u32,
    pub wants_loaded: bool,
    pub load: Option<Load>,
    pub replicas_online: usize,
    pub next_tick: Monotonic,
}

#[derive(Default)]
pub(super) struct Calls {
    /// For each call under way, who gets its effects.
    pub audiences: Vec<Audience>,
    /// The client whose command has made the outermost call.
    pub reader: Option<SessionHandle>,
    /// An operation on an open key is running, which has no keyspace events.
    pub is_quiet: bool,
    pub idle_sessions: Vec<Session>,
    pub jobs: Vec<(SessionHandle, Job)>,
}

#[derive(Default)]
pub(crate) struct Filtering {
    /// A module has a filter.
    pub is_on: bool,
    /// Commands have been added since the running pipeline was prepared.
    pub is_outdated: bool,
    /// By the IDs of clients: the requests that have been filtered and wait. `None` for one that is unchanged.
    pub waiting: BTreeMap<u64, Option<OwnedRequest>>,
}

impl Hosted {
    pub(super) fn new(callbacks: Rc<dyn Any>, lookups: [CommandId; 2]) -> Box<Hosted> {
        let (modules, events, calls, waiting, writers, ready_key, order, child, files) = Default::default();
        let [is_child, is_lent, has_stray_write] = [false; _];
        Box::new(Hosted {
            callbacks,
            modules,
            lookups,
            events,
            calls,
            filtering: Filtering::default(),
            waiting,
            writers,
            ready_key,
            order,
            child,
            files,
            slabs: Some(Default::default()),
            names: Some(seawall_data::types::listpack::NameCounters::here()),
            is_child,
            is_lent,
            has_stray_write,
        })
    }

    /// For an engine that loads the AOF beside this one.
    pub fn twin(&self) -> Box<Hosted> {
        Hosted::new(self.callbacks.clone(), self.lookups)
    }
}
