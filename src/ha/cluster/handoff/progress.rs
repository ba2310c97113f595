//! What a node keeps in memory about its handoffs.
//!
//! A *handoff* ends an atomic slot migration, a *job*. Each side has a *record* of it: the target READY, and the source
//! GIVEN. Records are stored and replicated with the keys. One is *safe* when no restart and no election can undo it. A
//! primary with a record asks the other shard's primary in its PINGs, and takes a *step* when the answer allows one.

use std::collections::{BTreeMap, BTreeSet};

use seawall_base::saves::Change;
use seawall_base::time::Monotonic;

use super::record::Handoff;
use super::rules::{Answer, Stage};
use crate::cluster::id::NodeId;
use crate::cluster::slots::SlotSet;

/// The handoffs of a node's shard. The records belong to the data, so the engine passes them in before each input.
#[derive(Debug, Default)]
pub(in crate::cluster) struct Handoffs {
    /// The records that have not ended, by the name of the job.
    pub open: BTreeMap<NodeId, Progress>,
    /// The jobs whose connection is in use.
    pub linked: BTreeSet<NodeId>,
    /// The records that nodes.conf had at the start, until the caller takes them.
    pub loaded: Vec<Handoff>,
    /// The slots that this shard has handed over, and has not owned or opened since. An old snapshot may have their keys.
    pub exported: SlotSet,
    /// What replicas need for the records to be safe.
    pub position: Position,
    /// The change that nodes.conf needs for them to be safe.
    pub change: Change,
    /// The AOF has the records, or is off.
    pub is_synced: bool,
    /// The data are loaded, and are those of a primary.
    pub has_data: bool,
    /// The slots that each replica last believed this node to own.
    pub views: BTreeMap<NodeId, SlotSet>,
    /// Since when this node's messages have carried its present epoch. Only an answer to a later PING shows that the
    /// claim was heard.
    pub claimed_at: Monotonic,
    /// The own slots whose handoff is undecided. Requests for them wait.
    pub held: SlotSet,
}

/// A place in a replication stream.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::cluster) struct Position {
    /// The short ID of the stream. Offsets of different streams cannot be compared.
    pub stream: u32,
    pub offset: u64,
}

/// A record, with what this node has learnt about it as a primary.
#[derive(Debug)]
pub(in crate::cluster) struct Progress {
    pub record: Handoff,
    /// The time of the last step. Answers to earlier questions do not count.
    pub since: Monotonic,
    /// The last answer of the other shard since that step.
    pub heard: Option<Heard>,
    /// This source has ended the job's connection without granting the slots, and asks the target to give up.
    pub is_withdrawn: bool,
    /// The target's claim has become known, and it has owned the slots since.
    pub is_served: bool,
    /// The Redis or Valkey target that has said that it does not run the job.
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
    /// The progress of a record about which this node has learnt nothing yet.
    pub fn new(record: Handoff, now: Monotonic) -> Progress {
        Progress { record, since: now, heard: None, is_withdrawn: false, is_served: false, ended_at: None }
    }

    /// Forgets the last answer, and ignores those to earlier questions. Call it after a step: the other shard gave them
    /// before it could know of that.
    pub fn ask_again(&mut self, now: Monotonic) {
        (self.since, self.heard) = (now, None);
    }
}

impl Handoffs {
    /// The records that have not ended.
    pub fn records(&self) -> impl Iterator<Item = &Handoff> {
        self.open.values().map(|progress| &progress.record)
    }

    /// The slots of all records.
    pub fn slots(&self) -> SlotSet {
        self.records().fold(SlotSet::default(), |all, record| all.or(&record.slots))
    }

    /// Notes that a record has ended. The slots of a GIVEN count as exported, so that keys which an old snapshot brings
    /// back are deleted. If the slots have stayed, the next update leaves them out again.
    pub fn note_ended(&mut self, record: &Handoff) {
        if record.stage == Stage::Given {
            self.exported = self.exported.or(&record.slots);
        }
    }

    /// The lines for nodes.conf, one for each GIVEN. Without them, a source that has no AOF would serve given slots
    /// after a crash.
    pub fn variables(&self) -> String {
        let given = self.records().chain(&self.loaded).filter(|record| record.stage == Stage::Given);
        given.map(|record| format!("vars slotHandoff {}\n", record.to_string().replace(' ', "+"))).collect()
    }
}
