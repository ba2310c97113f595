//! This node's replication ID and offset, and whether a replica gets a partial resync.
//!
//! ```text
//! new ──► primary, ID A ──promoted or restarted──► primary, ID B; A stays valid up to that offset
//!            │  ▲                                     │
//! REPLICAOF  ▼  │ promoted                            │ REPLICAOF
//!         replica, with the ID of its primary ◄───────┘
//!            │ the primary has a new ID: it is taken over, and the old one stays valid up to here
//! ```
//!
//! A promoted node continues the stream at its offset under a new ID. Up to that offset both streams are the
//! same, so a replica of the old one that is not beyond it can get a partial resync. For this a node
//! remembers one earlier ID, and the offset up to which it is valid (`master_replid2` and
//! `second_repl_offset` of PSYNC2, Redis 4.0).

use std::ops::Range;

use seawall_base::sometimes;

use super::ReplicationId;

/// The replication stream that this node writes or follows: its ID and offset, and the ID before.
///
/// Invariant: the offset in `second` is never beyond `offset`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReplicationStream {
    id: ReplicationId,
    offset: u64,
    /// The earlier ID, and the offset up to which it names the same stream.
    second: Option<(ReplicationId, u64)>,
}

/// The answer to PSYNC: a partial or a full resync.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Answer {
    /// Partial resync: the stream is sent from this offset.
    Continue {
        /// The first offset that the replica does not have.
        from: u64,
    },
    /// Full resync, and the reason for it.
    Full(Refusal),
}

/// Why a replica needs a full resync.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Refusal {
    /// It did not ask for a partial one.
    NotAsked,
    /// Its replication ID is unknown here.
    UnknownId,
    /// Its replication ID is known here, but its offset is beyond the end of that stream.
    BeyondEnd {
        /// The offset at which that stream ended.
        end: u64,
    },
    /// The backlog does not contain its offset: it is too old, or has not been written yet.
    NotKept {
        /// The first offset in the backlog.
        kept_from: u64,
        /// The end of the backlog.
        kept_to: u64,
    },
}

impl ReplicationStream {
    /// A new stream at offset 0, without an earlier ID.
    pub fn new(id: ReplicationId) -> ReplicationStream {
        ReplicationStream { id, offset: 0, second: None }
    }

    /// The current replication ID.
    pub fn id(&self) -> ReplicationId {
        self.id
    }

    /// The length of the stream so far, in bytes.
    #[inline]
    pub fn offset(&self) -> u64 {
        self.offset
    }

    /// The earlier ID, and the offset up to which it is valid.
    pub fn second(&self) -> Option<(ReplicationId, u64)> {
        self.second
    }

    /// Counts bytes that were written, or received from the primary.
    #[inline]
    pub fn advance(&mut self, bytes: u64) {
        self.offset += bytes;
    }

    /// Starts a stream of this node's own. Replicas of the old one get a partial resync up to the current
    /// offset.
    pub fn promote(&mut self, new: ReplicationId) {
        self.second = Some((self.id, self.offset));
        self.id = new;
    }

    /// [`ReplicationStream::promote`] with an injected bug: the old ID stays valid for one byte too many.
    pub fn promote_beyond(&mut self, new: ReplicationId) {
        self.promote(new);
        self.second = self.second.map(|(id, end)| (id, end + 1));
    }

    /// Continues loaded data under a new ID. The data belongs to the stream `loaded` at `offset`, so that ID
    /// stays valid up to there.
    pub fn resume_under(&mut self, new: ReplicationId, loaded: ReplicationId, offset: u64) {
        *self = ReplicationStream { id: loaded, offset, second: None };
        self.promote(new);
    }

    /// Whether this is the current or the earlier ID.
    pub fn knows(&self, id: ReplicationId) -> bool {
        self.id == id || self.second.is_some_and(|(second, _)| second == id)
    }

    /// Takes a new ID and drops the earlier one. All replicas then need a full resync.
    pub fn forget(&mut self, new: ReplicationId) {
        self.id = new;
        self.second = None;
    }

    /// Takes over the ID and offset of a snapshot from another node.
    pub fn follow(&mut self, id: ReplicationId, offset: u64) {
        *self = ReplicationStream { id, offset, second: None };
    }

    /// Takes over a new ID of the primary. The old one stays valid up to the current offset.
    pub fn renamed(&mut self, id: ReplicationId) {
        if id != self.id {
            self.promote(id);
        }
    }

    /// Decides between a partial and a full resync for a replica that has stream `asked` up to `from`.
    /// `kept`: what the backlog contains.
    pub fn answer(
        &self,
        asked: Option<ReplicationId>,
        from: Option<u64>,
        kept: Option<Range<u64>>,
    ) -> Answer {
        let (Some(asked), Some(from)) = (asked, from) else { return Answer::Full(Refusal::NotAsked) };
        match self.second {
            _ if asked == self.id => {}
            Some((second, end)) if asked == second => {
                sometimes!("primary: PSYNC with the earlier replication ID", from <= end);
                if from > end {
                    sometimes!("primary: replica is beyond the end of the earlier stream");
                    return Answer::Full(Refusal::BeyondEnd { end });
                }
            }
            _ => {
                sometimes!("primary: PSYNC with an unknown replication ID");
                return Answer::Full(Refusal::UnknownId);
            }
        }
        match kept {
            Some(kept) if kept.start <= from && from <= kept.end => Answer::Continue { from },
            kept => {
                sometimes!("primary: offset is not in the backlog");
                let kept = kept.unwrap_or(self.offset..self.offset);
                Answer::Full(Refusal::NotKept { kept_from: kept.start, kept_to: kept.end })
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(number: u64) -> ReplicationId {
        ReplicationId::from_random([number; 3])
    }

    const FULL_UNKNOWN: Answer = Answer::Full(Refusal::UnknownId);

    #[test]
    fn a_replica_goes_on_where_the_backlog_reaches() {
        let mut stream = ReplicationStream::new(id(1));
        stream.advance(100);
        let ask = |from| stream.answer(Some(id(1)), Some(from), Some(40..100));
        assert_eq!(ask(40), Answer::Continue { from: 40 });
        assert_eq!(ask(100), Answer::Continue { from: 100 });
        let not_kept = Answer::Full(Refusal::NotKept { kept_from: 40, kept_to: 100 });
        assert_eq!((ask(39), ask(101)), (not_kept.clone(), not_kept));
        assert_eq!(stream.answer(Some(id(2)), Some(50), Some(40..100)), FULL_UNKNOWN);
        assert_eq!(stream.answer(None, None, Some(40..100)), Answer::Full(Refusal::NotAsked));
    }

    #[test]
    fn the_old_name_holds_up_to_the_promotion() {
        let mut stream = ReplicationStream::new(id(1));
        stream.advance(100);
        stream.promote(id(2));
        stream.advance(50);
        let ask = |asked, from| stream.answer(Some(id(asked)), Some(from), Some(0..150));
        assert_eq!(ask(1, 100), Answer::Continue { from: 100 });
        assert_eq!(ask(1, 101), Answer::Full(Refusal::BeyondEnd { end: 100 }));
        assert_eq!(ask(2, 101), Answer::Continue { from: 101 });
    }

    #[test]
    fn only_one_old_name_is_remembered() {
        let mut stream = ReplicationStream::new(id(1));
        stream.promote(id(2));
        stream.renamed(id(2));
        assert_eq!(stream.second(), Some((id(1), 0)), "the same name is no other");
        stream.advance(10);
        stream.renamed(id(3));
        assert_eq!(stream.second(), Some((id(2), 10)));
        assert_eq!(stream.answer(Some(id(1)), Some(0), Some(0..10)), FULL_UNKNOWN);
        stream.follow(id(4), 7);
        assert_eq!((stream.offset(), stream.second()), (7, None));
    }
}
