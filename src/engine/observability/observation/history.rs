//! The failovers that a node has seen.

use std::collections::{BTreeMap, VecDeque};

use seawall_base::time::UnixTime;
use seawall_ha::overview::{FailoverRecord, Outcome};
use seawall_ha::replication::ReplicationId;

const RECORDS_MAX: usize = 32;

/// The last failovers, and the number of all.
#[derive(Debug, Default)]
pub struct History {
    /// The failovers of this node's own shards that have ended with a new primary.
    pub done: u64,
    /// Those that have ended without one.
    pub aborted: u64,
    /// The last of the first kind. It outlives the records of other shards.
    pub last: Option<FailoverRecord>,
    records: VecDeque<FailoverRecord>,
    /// The latest record of each own shard. When many fail at once, none must be counted twice.
    latest: BTreeMap<String, FailoverRecord>,
}

/// This node was told to follow another primary. That is a failover if the new primary continues its stream.
#[derive(Debug)]
pub(super) struct RoleChange {
    pub at: UnixTime,
    /// The old primary, which may be this node.
    pub from: String,
    /// The stream that this node has had.
    pub stream: ReplicationId,
    /// Where that stream ends, if this process has written it. After a restart it may have had more.
    pub written: Option<u64>,
    /// The stream that the new primary continues, and from where, as its snapshot tells.
    pub continued: Option<(ReplicationId, u64)>,
}

fn is_same(one: &FailoverRecord, other: &FailoverRecord) -> bool {
    (one.number, &one.shard) == (other.number, &other.shard)
}

impl History {
    /// The records, the earliest first.
    pub fn records(&self) -> impl DoubleEndedIterator<Item = &FailoverRecord> {
        self.records.iter()
    }

    /// Adds a record. Returns the earlier one of the same failover, which it replaces.
    pub(super) fn put(&mut self, record: FailoverRecord) -> Option<FailoverRecord> {
        let listed = self.insert(record.clone());
        if record.is_foreign {
            return listed;
        }
        let latest = self.latest.insert(record.shard.clone(), record.clone());
        let earlier = listed.or(latest.filter(|latest| is_same(latest, &record)));
        let is_news = earlier.as_ref().is_none_or(|earlier| earlier.outcome != record.outcome);
        self.aborted += u64::from(is_news && record.outcome == Outcome::Aborted);
        self.done += u64::from(is_news && record.outcome == Outcome::Done);
        if record.outcome == Outcome::Done && (is_news || self.last.iter().any(|it| is_same(it, &record))) {
            self.last = Some(record);
        }
        earlier
    }

    fn insert(&mut self, record: FailoverRecord) -> Option<FailoverRecord> {
        if let Some(known) = self.records.iter_mut().find(|known| is_same(known, &record)) {
            return Some(std::mem::replace(known, record));
        }
        if self.records.len() == RECORDS_MAX {
            self.records.pop_front();
        }
        self.records.push_back(record);
        None
    }
}
