//! What this node does as a replica.
//!
//! ```text
//! primary ──follow──► replica, with its old data ──begin_full_sync──► loading ──end_full_sync──► replica
//!    ▲                   │                                               └──fail_full_sync──► empty replica
//!    └─────promote───────┘
//! ```
//!
//! A replica applies the stream of its primary exactly. Meanwhile no key counts as expired, nothing is
//! evicted or refused, and no command blocks. Each atomic batch is applied as a whole, and the offset
//! advances in the same step ([`Engine::apply`](crate::Engine::apply)).
//!
//! Only the primary expires keys. A replica hides an expired key, and deletes it when the primary replicates
//! the DEL. The exception are keys to which clients of a writable replica gave a TTL, since the primary does
//! not know about them.
//!
//! | module | content |
//! |---|---|
//! | this one | the state that only a replica has |
//! | `primary` | REPLICAOF, promotion, the state of the link, and what a replica must not do |
//! | `sync` | a full resync: a snapshot replaces the data |
//! | `refusal`, `refused` | the rule for primaries that have lost data: at the replica, and at that primary |
//! | `reload` | an RDB file replaces the data, for tests |
//! | `stream` | applying the primary's stream |
//! | `place` | the replication ID and offset after a restart |
//! | `writer` | which server has written the stream or the AOF |
//! | `expiries` | keys to which clients of a writable replica gave a TTL |

mod expiries;
mod place;
mod primary;
mod refusal;
mod refused;
mod reload;
mod stream;
mod sync;
mod writer;

#[doc(hidden)]
pub use refusal::is_never_promoted;
pub use sync::{Glimpse, Instead};
#[doc(hidden)]
pub use writer::Writer;

use std::collections::BTreeSet;
use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_data::keyspace::Keyspace;
use seawall_ha::replication::ReplicationId;

use crate::Failure;
use crate::durability::persistence::Position;

/// What a file contains about its replication ID, offset and origin, as far as it has been read.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
struct Said {
    id: Option<ReplicationId>,
    offset: Option<u64>,
    db: Option<usize>,
    origin: Option<ReplicationId>,
    is_from_aof: bool,
}

/// What an applied script has met.
#[derive(Debug, Default)]
pub struct ScriptTrace {
    /// The first command whose reply may differ from the original one, and its error.
    pub(crate) obstacle: Option<(String, Failure)>,
    /// The script has published messages, which may be the only reason why it was replicated.
    pub(crate) has_published: bool,
}

/// What INFO shows about the links to primaries.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LinkStats {
    /// Attempts to connect since the link was last lost.
    pub current_attempts: u64,
    /// Attempts to connect to the present primary.
    pub total_attempts: u64,
    pub up_since: Option<Monotonic>,
    /// The total length of the outages that have ended. The time before the first link is none.
    pub down_for: Duration,
}

/// What a replica needs beside the data.
#[derive(Default)]
pub struct Following {
    /// Counts changes of the primary. The task of a link checks it to find out whether the link is still
    /// wanted.
    pub generation: u64,
    /// A snapshot that is loaded beside the data.
    pub incoming: Option<Keyspace>,
    /// The old data is served while that snapshot is loaded.
    serves_meanwhile: bool,
    /// The data that are being loaded come from a full resync.
    pub(crate) is_loading_snapshot: bool,
    /// The position in the replication stream that a loaded file contained.
    pub loaded: Option<Position>,
    said: Said,
    pub(crate) writers: writer::Writers,
    /// Keys to which clients of this replica gave a TTL.
    own_expiries: BTreeSet<(usize, Vec<u8>)>,
    /// The next of them to be checked.
    own_expiries_cursor: (usize, Vec<u8>),
    /// What a script that is being applied has met.
    pub(crate) script: ScriptTrace,
    /// Whether this node has had a link to a primary since it became a replica.
    pub was_linked: bool,
    pub(crate) links: LinkStats,
    refusal: Option<refusal::Refusal>,
    /// `Engine::changes` after the last part of the stream that has changed data, and the offset there. A primary
    /// keeps it too, for the time when it is demoted.
    last_write: Option<(u64, u64)>,
    /// When this primary had loaded the RDB file of its own last save.
    own_file_loaded_at: Option<Monotonic>,
    /// Until then writes wait at this primary, because a replica refuses it.
    held_until: Option<Monotonic>,
    /// The replication ID and offset of the data that were last saved before a full resync replaced them.
    #[doc(hidden)]
    pub kept: Option<(ReplicationId, u64)>,
    /// Bytes received from primaries.
    pub received_bytes: u64,
    /// The last snapshot came from Valkey or from Redis before 8, whose JSON.DEL keeps a document that it empties.
    pub keeps_empty_documents: bool,
    /// The last snapshot came from Valkey, where some JSON commands have other effects.
    pub is_valkey: bool,
    /// A snapshot had commands between its keys that this node could not run.
    #[doc(hidden)]
    pub refuses_inline_commands: bool,
    /// The last snapshot had a value that this node cannot read, and no operator has asked for another attempt.
    #[doc(hidden)]
    pub holds_back_resync: bool,
}

impl Following {
    /// Notes that the stream has reached this offset, with all of the engine's `changes` in it.
    #[inline]
    pub(super) fn note_offset(&mut self, changes: u64, offset: u64) {
        if self.last_write.is_none_or(|(known, _)| known != changes) {
            self.last_write = Some((changes, offset));
        }
    }
}
