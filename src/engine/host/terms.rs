//! What the engine and a host tell each other.

use std::io;
use std::task::{Context, Poll};

use crate::clients::client::SessionHandle;
use crate::keys::event_class::Class;

/// Names one wait of a blocked client.
pub type Ticket = u64;

/// The child that makes a snapshot. To drop this ends it.
pub trait Child {
    /// Appends some of what it has written, and returns the number of these bytes: 0 once it has ended.
    fn poll_read(&mut self, cx: &mut Context<'_>, to: &mut Vec<u8>) -> Poll<io::Result<usize>>;
}

/// For whom, and with which rights, a module uses the engine.
#[derive(Clone, Copy, Default)]
pub struct Caller {
    /// The client whose command is running.
    pub client: Option<SessionHandle>,
    /// The selected database.
    pub db: usize,
    /// A group's log gets what the module replicates, instead of its effects.
    pub is_trusted: bool,
    /// A gate or the table of activities has allowed this work to write.
    pub is_admitted: bool,
}

/// Why a client should not wait for its module any longer.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum WaitEnd {
    /// Its timeout has passed, or CLIENT UNBLOCK says so. It stays blocked until it is answered.
    TimedOut,
    /// It has gone, or has got an error.
    Left,
}

/// How far a save or a flush has come.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// Nothing has happened yet.
    Begun,
    /// It has succeeded.
    Ended,
    /// It was given up.
    Failed,
}

/// Where a load takes its data from.
#[derive(Clone, Copy, PartialEq, Eq)]
#[allow(missing_docs)]
pub enum Load {
    Rdb,
    Aof,
    Primary,
}

/// What modules may know of a client.
#[derive(Clone)]
#[allow(missing_docs)]
pub struct Client {
    pub id: u64,
    pub db: usize,
    /// `None` on a Unix socket.
    pub address: Option<std::net::SocketAddr>,
    pub is_encrypted: bool,
    pub is_subscribed: bool,
    pub is_blocked: bool,
    pub is_tracking: bool,
    pub is_in_transaction: bool,
}

/// What modules can subscribe to.
#[allow(missing_docs)]
pub enum Event {
    /// A keyspace event. Without a class, the key was loaded from a snapshot.
    Key {
        db: usize,
        class: Option<Class>,
        name: std::borrow::Cow<'static, str>,
        key: Vec<u8>,
    },
    /// Without a database, all are flushed.
    Flush {
        stage: Stage,
        db: Option<usize>,
        is_lazy: bool,
    },
    Swapped(usize, usize),
    Role {
        is_primary: bool,
    },
    Load(Stage, Load),
    /// With a typed module it happens in the child.
    Save {
        stage: Stage,
        is_for_aof: bool,
    },
    Client {
        client: Client,
        is_connected: bool,
    },
    PrimaryLink {
        is_up: bool,
    },
    Replica {
        is_online: bool,
    },
    Parameters(Vec<String>),
    /// A blocked client has left or timed out. The host knows which, from `on_wait_end`.
    WaitEnded,
    Tick,
}
