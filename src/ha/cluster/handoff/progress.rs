//! What a node keeps in memory about its handoffs.

use std::collections::{BTreeMap, BTreeSet};

use seawall_base::saves::Change;
use seawall_base::time::Monotonic;

use super::record::Handoff;
use super::rules::{Answer, Stage};
use crate::cluster::id::NodeId;
use crate::cluster::slots::SlotSet;

/// The handoffs of a node's shard. The records belong to the data, and the caller shows them.
#[derive(Debug, Default)]
pub(in crate::cluster) struct Handoffs {
    pub open: BTreeMap<NodeId, Progress>,
    /// The jobs whose connection is in use.
    pub linked: BTreeSet<NodeId>,
    /// The records that nodes.conf had at the start, until the caller takes them.
    pub loaded: Vec<Handoff>,
    /// The slots that this shard has handed over, and has not owned or opened since. An old snapshot may have their keys.
    pub exported: SlotSet,
    /// The replication stream and the offset that replicas need for the records to be safe.
    pub position: (u32, u64),
    /// The change that nodes.conf needs for them to be safe.
    pub change: Change,
    /// The AOF has the records, or is off.
    pub is_synced: bool,
    /// The data are loaded, and are those of a primary.
    pub has_data: bool,
    /// The slots that each replica last believed this node to own.
    pub views: BTreeMap<NodeId, SlotSet>,
    /// Since when messages have had the saved claim.
    pub claimed_at: Monotonic,
    /// Requests for these slots wait.
    pub held: SlotSet,
}

/// A record, with what this node has learnt about it as a primary.
#[derive(Debug)]
pub(in crate::cluster) struct Progress {
    pub record: Handoff,
    /// The time of the last step. Answers to earlier questions do not count.
    pub since: Monotonic,
    pub heard: Option<Heard>,
    pub is_withdrawn: bool,
    /// The target's claim has become known, and it has owned the slots since.
    pub is_served: bool,
    /// A target of another kind that has said that it does not run the job.
    pub ended_at: Option<NodeId>,
}

/// An answer, with its sender and the time of the question.
#[derive(Clone, Copy, Debug)]
pub(in crate::cluster) struct Heard {
    pub answer: Answer,
    pub from: NodeId,
    /// The sender's epoch. That a claim is known says nothing about its next one.
    pub epoch: u64,
    pub asked_at: Monotonic,
}

impl Progress {
    pub fn new(record: Handoff, now: Monotonic) -> Progress {
        Progress { record, since: now, heard: None, is_withdrawn: false, is_served: false, ended_at: None }
    }

    pub fn ask_again(&mut self, now: Monotonic) {
        (self.since, self.heard) = (now, None);
    }
}

impl Handoffs {
    pub fn records(&self) -> impl Iterator<Item = &Handoff> {
        self.open.values().map(|progress| &progress.record)
    }

    /// The slots of all records.
    pub fn slots(&self) -> SlotSet {
        self.records().fold(SlotSet::default(), |all, record| all.or(&record.slots))
    }

    /// A record has gone. If the slots have stayed, the next update leaves them out again.
    pub fn note_ended(&mut self, record: &Handoff) {
        if record.stage == Stage::Given {
            self.exported = self.exported.or(&record.slots);
        }
    }

    /// The lines for nodes.conf. Without them, a source that has no AOF would serve given slots after a crash.
    pub fn variables(&self) -> String {
        let given = self.records().chain(&self.loaded).filter(|record| record.stage == Stage::Given);
        given.map(|record| format!("vars slotHandoff {}\n", record.to_string().replace(' ', "+"))).collect()
    }
}
