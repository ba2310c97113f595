//! This node's own primary, and the state of the link to it.
//!
//! ```text
//! Connect ──► Connecting ──► Handshake ──full resync──► Transfer ──► Connected
//!    ▲            │              │  └─ partial resync ───────────────►  │
//!    └────────────┴──────── link broken ────────────┴──────────────────┘
//! ```

use seawall_base::time::Monotonic;

/// The state of the link to the primary, named as in ROLE.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Link {
    /// There is no connection, and none is being opened.
    #[default]
    Connect,
    /// A connection is being opened.
    Connecting,
    /// The connection is open, and PSYNC has not been answered yet.
    Handshake,
    /// A snapshot is received.
    Transfer {
        /// Its size in bytes, if the primary has said it.
        total: Option<u64>,
        /// The bytes received so far.
        received: u64,
        /// When the last of them arrived.
        last: Monotonic,
    },
    /// The replication stream is followed.
    Connected,
}

impl Link {
    /// The state as ROLE shows it.
    pub fn role_word(self) -> &'static str {
        match self {
            Link::Connect => "connect",
            Link::Connecting => "connecting",
            Link::Handshake => "handshake",
            Link::Transfer { .. } => "sync",
            Link::Connected => "connected",
        }
    }
}

/// The primary that this node follows or wants to follow.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Upstream {
    /// Its host name or address.
    pub host: String,
    /// Its port.
    pub port: u16,
    /// The state of the link.
    pub link: Link,
    /// Since when the link has been down. `None` while it is up.
    pub down_since: Option<Monotonic>,
    /// When the last bytes arrived from it.
    pub heard_at: Monotonic,
    /// When bytes last arrived on a link that is down now, be it to this primary or an earlier one.
    pub left_at: Option<Monotonic>,
    /// This node has a replication ID and offset with which it can ask for a partial resync.
    pub has_position: bool,
    /// An atomic batch was applied only in part. The data then matches no offset of any stream.
    pub is_torn: bool,
    /// The database that the stream has selected at our offset.
    pub db: usize,
    /// This node has taken over data of this primary since REPLICAOF named it. Until then it accepts any
    /// snapshot (P15).
    pub is_followed: bool,
    /// Why the last link ended. `None` while the link is up.
    pub failure: Option<String>,
    /// Why this node refused the last full resync: the primary had lost its data, and this node has not
    /// (P15).
    pub refused: Option<String>,
    /// When the first of these refusals was.
    pub refused_since: Option<Monotonic>,
    /// When the last attempt to connect began.
    pub connected_at: Monotonic,
}

impl Upstream {
    /// A primary to which no connection has been made yet.
    pub fn new(host: &str, port: u16, now: Monotonic) -> Upstream {
        Upstream {
            host: host.to_owned(),
            port,
            link: Link::Connect,
            down_since: Some(now),
            heard_at: now,
            left_at: None,
            has_position: false,
            is_torn: false,
            db: 0,
            is_followed: false,
            failure: None,
            refused: None,
            refused_since: None,
            connected_at: now,
        }
    }

    /// Host and port, as in `replicaof`.
    pub fn place(&self) -> String {
        format!("{} {}", self.host, self.port)
    }

    /// Whether the replication stream is followed.
    pub fn is_connected(&self) -> bool {
        self.link == Link::Connected
    }
}
