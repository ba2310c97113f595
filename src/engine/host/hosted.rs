//! What the engine keeps for loaded modules. A server that can load none has none of it, and pays one test where it would
//! be used.

use std::any::Any;
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;

use seawall_base::protocol::request::OwnedRequest;
use seawall_base::time::{Monotonic, Now};
use seawall_data::flex::KnownFiles;
use seawall_data::types::listpack::NameCounters;
use seawall_data::types::table::Slabs;
use seawall_ha::replication::Parts;

use super::terms::{Child, Event, Load};
use super::unreplicated::Unreplicated;
use super::waits::Waits;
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
    /// For a snapshot that goes to sockets: the version in its header, whether its texts are uncompressed, and the codec
    /// of the whole.
    pub streamed: Option<(u16, bool, Option<seawall_base::codec::Codec>)>,
}

/// The engine's part for modules. Its methods are in the files of their subjects. Without a host, those that only ask or
/// tell something do nothing, and those that a module's code calls panic.
#[derive(Default)]
pub struct Hosting(pub(super) Option<Box<Hosted>>);

impl Hosting {
    /// Whether modules are loaded, or can be.
    #[inline(always)]
    pub fn is_on(&self) -> bool {
        self.0.is_some()
    }

    /// The state, for code that runs only if there is a host.
    #[inline]
    pub(crate) fn state(&mut self) -> &mut Hosted {
        self.0.as_mut().expect("only a host runs the code of modules")
    }

    /// The modules in the order in which they were loaded.
    pub fn loaded(&self) -> &[LoadedModule] {
        self.0.as_ref().map_or(&[], |hosted| &hosted.modules)
    }

    /// The part of a second engine that loads the AOF beside this one. It has the same host, and nothing else of this one.
    pub(crate) fn twin(&self) -> Hosting {
        Hosting(self.0.as_ref().map(|hosted| Hosted::new(hosted.callbacks.clone(), hosted.lookups)))
    }
}

/// The state of a server that has a host.
pub(crate) struct Hosted {
    /// The `Callbacks` of `state.rs`. Their type names the engine, which this file must not import.
    pub(super) callbacks: Rc<dyn Any>,
    pub(super) modules: Vec<LoadedModule>,
    /// The commands as which keys are looked up for reading and for writing.
    pub(super) lookups: [CommandId; 2],
    pub(super) events: Events,
    pub(super) calls: Calls,
    pub filtering: Filtering,
    pub(super) waits: Waits,
    pub(super) unreplicated: Unreplicated,
    /// The running code of a module has the address of a string, which must not become cold.
    pub(super) has_lent_string: bool,
    /// The key for which blocked clients are being served.
    pub(super) ready_key: Vec<u8>,
    /// What the child of the next snapshot should write, if that is not the whole RDB file.
    pub(super) order: Option<Order>,
    /// The child of the save that has begun, or why there is none, until the node takes it.
    pub(super) child: Option<io::Result<Box<dyn Child>>>,
    /// This engine is the copy in the child of a snapshot.
    pub(super) is_child: bool,
    /// A module's thread holds the lock.
    pub(super) is_lent: bool,
    /// These three are thread-local state that must go with the lock: the files of cold blocks, the slabs for new
    /// entries, and the counters of shared names. A module's thread swaps its own for them while it holds the lock.
    pub(super) files: KnownFiles,
    pub(super) slabs: Option<Slabs>,
    pub(super) names: Option<NameCounters>,
    /// The thread that holds the lock has written after this node had lost the role of primary. No other server will get
    /// that write.
    pub(super) has_stray_write: bool,
}

/// The events that modules have subscribed to, and those that they have not got yet.
#[derive(Default)]
pub(super) struct Events {
    pub queue: Vec<Event>,
    /// A bit for each class of keyspace events that has a subscriber.
    pub classes: u32,
    /// A module wants an event for each key that is loaded from a snapshot.
    pub wants_loaded: bool,
    /// The source of the load whose beginning modules were told, until they are told its end.
    pub load: Option<Load>,
    /// The number of replicas that modules know to be online.
    pub replicas_online: usize,
    /// What modules know of the link to the primary.
    pub is_primary_link_up: bool,
    pub next_tick: Monotonic,
    /// The time of the transaction, script or batch whose events are being delivered.
    pub now: Option<Now>,
}

/// The commands that modules are calling. A call may cause a callback that calls again.
#[derive(Default)]
pub(super) struct Calls {
    /// For each call under way, from the outermost: who gets its effects.
    pub audiences: Vec<Audience>,
    /// The client whose command has made the outermost call.
    pub reader: Option<SessionHandle>,
    /// An operation on an open key is running, which has no keyspace events.
    pub is_quiet: bool,
    /// A module is changing a key without a command, as when it stores a value of its own type.
    pub is_direct: bool,
    /// A call under way must reach neither replicas nor the AOF.
    pub stays_local: bool,
    /// EXEC is running the commands of a client's transaction.
    pub is_in_exec: bool,
    /// Sessions of earlier calls, which are used again so that a call allocates none.
    pub idle_sessions: Vec<Session>,
    /// Work for the node that called commands have begun, each with the session of its call.
    pub jobs: Vec<(SessionHandle, Job)>,
}

impl Calls {
    /// Whether a module is making the present changes, and nothing propagates them.
    pub fn is_unreplicated(&self) -> bool {
        !self.stays_local && (self.is_direct || self.audiences.last() == Some(&Audience::NONE))
    }
}

/// The state of the filters by which modules change requests before they run.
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
        Box::new(Hosted {
            callbacks,
            modules: Vec::new(),
            lookups,
            events: Events::default(),
            calls: Calls::default(),
            filtering: Filtering::default(),
            waits: Waits::default(),
            unreplicated: Unreplicated::default(),
            has_lent_string: false,
            ready_key: Vec::new(),
            order: None,
            child: None,
            is_child: false,
            is_lent: false,
            files: KnownFiles::default(),
            slabs: Some(Slabs::default()),
            names: Some(NameCounters::here()),
            has_stray_write: false,
        })
    }

    /// Exchanges the calling thread's thread-local state with the one that is kept here. A second call undoes the first.
    pub(super) fn swap_thread_state(&mut self) {
        self.files.swap();
        Slabs::swap(&mut self.slabs);
        NameCounters::swap(&mut self.names);
    }
}
