//! The engine's part of replication: it connects requests and effects with the decisions in
//! [`seawall_ha::replication`].
//!
//! ```text
//! primary: requests ──effects──► hand_over ──► stream + backlog ──► replicas (sent by the node)
//! replica: primary's bytes ──batch by batch──► run, stream + backlog ──► its own replicas (the same bytes)
//! ```
//!
//! Guarantees:
//!
//! - An offset stands for one state of the data: it advances in the same step in which a batch is applied.
//! - A replica sends its own replicas only what its primary wrote.

mod exactness;
mod failover;
pub mod following;
mod readers;
mod serving;
#[doc(hidden)]
pub mod stall;
mod stream;

use std::collections::BTreeMap;

use seawall_ha::replication::{
    Answer, Backlog, Blocks, Failover, Replica, ReplicationId, ReplicationStream, Upstream,
};

use crate::clients::session::SessionHandle;
use crate::durability::persistence::Position;

pub use readers::rdb_dialect;
pub use serving::{Question, Serving};

/// Injected bugs in replication (see `seawall::node::Faults`). Production never sets one.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ReplicationFaults {
    /// WAIT counts replicas that have not acknowledged the write.
    pub wait_early: bool,
    /// During a pause, a write takes an expired key for absent, and does not delete it.
    pub writes_beside_hidden_keys: bool,
    /// A promoted replica keeps its primary's replication ID.
    pub keeps_old_id: bool,
    /// A byte is left out after a partial resync.
    pub skips_byte: bool,
    /// A replica applies the stream before its snapshot is complete.
    pub applies_early: bool,
    /// A replica evicts keys.
    pub evicts_as_replica: bool,
    /// A replica deletes expired keys by its own clock.
    pub expires_as_replica: bool,
    /// After a partial resync, a replica does not remember which database is selected.
    pub forgets_select: bool,
    /// After a promotion, the earlier replication ID stays valid for one byte too many.
    pub second_offset_off_by_one: bool,
    /// A replica without persistence protects the keys of an RDB file that was left over.
    pub protects_leftover_keys: bool,
    /// A replica refuses an empty primary although its keys were deleted there.
    pub refuses_emptied_primary: bool,
    /// A replica refuses a primary that has started empty, however long ago that was.
    pub refuses_late: bool,
    /// A replica goes on refusing its primary although no promotion comes.
    pub refuses_without_end: bool,
    /// A replica refuses a primary that has loaded a file of another deployment.
    pub refuses_restored_primary: bool,
    /// `/readyz` does not wait for a replica's resync.
    pub is_ready_early: bool,
}

/// The state of replication: this node's stream, its replicas, and its own primary.
#[derive(Debug)]
pub struct Replication {
    /// The replication ID and offset of the stream that this node writes or follows.
    pub stream: ReplicationStream,
    /// The last part of the stream. `None` if no replica can need it.
    pub backlog: Option<Backlog>,
    /// The first replication ID of the stream in which this data began, from an empty data set. It stays the
    /// same on replicas and after promotions. `None` if the data comes from a file or a server that does not
    /// name it.
    pub origin: Option<ReplicationId>,
    /// Whether the data comes from an AOF, from an RDB file with keys, or from a primary.
    pub has_loaded: bool,
    /// This node's primary. `None` if this node is a primary.
    pub upstream: Option<Upstream>,
    /// The clients that have introduced themselves as replicas.
    pub replicas: BTreeMap<SessionHandle, Replica>,
    /// What else this node keeps for its replicas.
    pub serving: Serving,
    /// The state of FAILOVER.
    pub failover: Failover,
    /// The backlog has grown, and the node has not told the replicas' tasks yet.
    pub has_news: bool,
    /// Always empty in production. Tests set it to verify the checkers.
    pub faults: ReplicationFaults,
    exactness: Exactness,
}

/// What is known about differences between the data and the replication stream.
#[derive(Debug, Default)]
struct Exactness {
    is_lost: bool,
    /// `Engine::edits` when the data last came from the primary or from files.
    edits: u64,
    /// The position that a primary has loaded from its AOF, until a replica learns of its new replication ID.
    loaded: Option<Position>,
}

impl Replication {
    pub(crate) fn new(id: ReplicationId, upstream: Option<Upstream>) -> Replication {
        Replication {
            stream: ReplicationStream::new(id),
            backlog: None,
            origin: Some(id),
            has_loaded: false,
            upstream,
            replicas: BTreeMap::new(),
            serving: Serving::default(),
            failover: Failover::default(),
            has_news: false,
            faults: ReplicationFaults::default(),
            exactness: Exactness::default(),
        }
    }

    /// Whether this node follows a primary.
    #[inline]
    pub fn is_replica(&self) -> bool {
        self.upstream.is_some()
    }

    /// The answer to a replica that has the stream `asked` up to offset `from`.
    pub fn answer(&self, asked: Option<ReplicationId>, from: Option<u64>) -> Answer {
        self.assert_backlog_ends_at_offset();
        let kept = self.backlog.as_ref().map(|backlog| backlog.range());
        self.stream.answer(asked, from, kept)
    }

    /// [`Replication::advance`] for bytes that need not be copied.
    pub fn advance_by_blocks(&mut self, blocks: Blocks) {
        self.stream.advance(blocks.len() as u64);
        if let Some(backlog) = &mut self.backlog {
            backlog.append_blocks(blocks);
            self.has_news = true;
        }
        self.assert_backlog_ends_at_offset();
    }

    /// Adds bytes to the stream whose commands have been applied.
    pub fn advance(&mut self, bytes: &[u8]) {
        self.stream.advance(bytes.len() as u64);
        if let Some(backlog) = &mut self.backlog {
            backlog.append(bytes);
            self.has_news = true;
        }
        self.assert_backlog_ends_at_offset();
    }

    /// Otherwise replicas would be sent bytes under the wrong offsets.
    #[inline]
    fn assert_backlog_ends_at_offset(&self) {
        debug_assert!(
            self.backlog.as_ref().is_none_or(|backlog| backlog.range().end == self.stream.offset()),
            "the backlog does not end at the stream's offset"
        );
    }
}
