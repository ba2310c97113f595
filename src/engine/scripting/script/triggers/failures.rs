//! The records of the runs that have failed. They stay in this node's memory, and the oldest give way.

use std::collections::VecDeque;

use seawall_base::time::UnixTime;

const RECORDS_BYTES_MAX: usize = 4 << 20;

/// A run of a trigger that has failed, or was left out.
#[derive(Debug)]
pub struct FailedRun {
    /// It counts the failures of this process from 1.
    pub id: u64,
    pub time: UnixTime,
    pub trigger: Vec<u8>,
    pub db: usize,
    pub key: Vec<u8>,
    pub event: &'static str,
    pub error: Vec<u8>,
}

impl FailedRun {
    fn bytes(&self) -> usize {
        size_of::<FailedRun>() + self.trigger.len() + self.key.len() + self.error.len()
    }
}

#[derive(Debug, Default)]
pub struct FailedRuns {
    /// In the order of their IDs.
    records: VecDeque<FailedRun>,
    bytes: usize,
}

impl FailedRuns {
    /// Whether a record with this key is kept. A longer one would push out too many others.
    pub(super) fn takes_key(key: &[u8]) -> bool {
        key.len() <= RECORDS_BYTES_MAX / 64
    }

    pub(super) fn add(&mut self, run: FailedRun) {
        self.bytes += run.bytes();
        self.records.push_back(run);
        while let Some(oldest) = self.records.pop_front_if(|_| self.bytes > RECORDS_BYTES_MAX) {
            self.bytes -= oldest.bytes();
        }
    }

    /// The records with a higher ID, oldest first.
    pub fn after(&self, id: u64) -> impl ExactSizeIterator<Item = &FailedRun> {
        self.records.range(self.records.partition_point(|it| it.id <= id)..)
    }
}
