//! One shard: a primary with its AOF and its nodes.conf, and a replica.

use seawall_base::injected;
use seawall_ha::cluster::handoff::{Answer, Owner, Party, Stage};

use super::claims::{Claim, Node, View};

/// The name of a job.
pub type Job = u8;

/// What the AOF and the replication stream carry.
#[derive(Clone, Copy, PartialEq, Hash, Debug, Default)]
pub struct Data {
    pub record: Option<(Stage, Job)>,
    /// A bit for each write.
    pub keys: u8,
}

/// What a node knows from the bus: the epoch of its shard's primary, and the owner.
#[derive(Clone, Copy, PartialEq, Hash, Debug)]
pub struct Knowledge {
    pub epoch: u8,
    pub view: View,
}

impl Knowledge {
    pub fn claim_of(self, node: Node) -> Claim {
        Claim { node, epoch: self.epoch, has_slot: self.view.names(node) }
    }
}

/// What is gone after a restart or a failover.
#[derive(Clone, Copy, Hash, Default)]
pub struct Memory {
    pub link: Option<Job>,
    pub is_paused: bool,
    pub is_withdrawn: bool,
    pub is_confirmed: bool,
    pub is_served: bool,
    /// With the claim in the same PONG.
    pub answer: Option<(Answer, Claim)>,
}

#[derive(Clone, Copy, Hash)]
pub struct Shard {
    pub primary: Node,
    pub memory: Memory,
    pub data: Data,
    pub aof: Data,
    pub replica_data: Data,
    pub knowledge: Knowledge,
    pub saved: Knowledge,
    /// The GIVEN in nodes.conf.
    pub saved_record: Option<(Stage, Job)>,
    pub replica_knowledge: Knowledge,
    /// The primary takes its replica for failed.
    pub is_replica_failed: bool,
    /// The last claim of the primary that the voters have heard.
    pub heard: Claim,
    /// The primary before, which may come back and repeat its claim.
    pub former: Option<Claim>,
}

impl Shard {
    /// Shard 0 owns the slot.
    pub fn new(number: usize, view: View) -> Shard {
        let (primary, knowledge) = (Node(number, 0), Knowledge { epoch: 0, view });
        let data = Data { record: None, keys: view.names(primary).into() };
        Shard {
            primary,
            memory: Memory { is_confirmed: true, ..Memory::default() },
            data,
            aof: data,
            replica_data: data,
            knowledge,
            saved: knowledge,
            saved_record: None,
            replica_knowledge: knowledge,
            is_replica_failed: false,
            heard: knowledge.claim_of(primary),
            former: None,
        }
    }

    /// Messages have only what is in nodes.conf.
    pub fn claim(&self) -> Claim {
        self.saved.claim_of(self.primary)
    }

    pub fn owns(&self) -> bool {
        self.knowledge.view.names(self.primary)
    }

    pub fn serves(&self) -> bool {
        self.memory.is_confirmed && (self.memory.is_served || self.party(self.job()).serves())
    }

    pub fn job(&self) -> Option<Job> {
        self.data.record.map(|(_, job)| job)
    }

    pub fn given(&self) -> Option<(Stage, Job)> {
        self.data.record.filter(|(stage, _)| *stage == Stage::Given)
    }

    /// What `ha/cluster/handoff/facts.rs` finds out.
    pub fn party(&self, job: Option<Job>) -> Party {
        let Memory { link, is_withdrawn, is_confirmed, .. } = self.memory;
        let stage = self.data.record.filter(|_| self.job() == job).map(|(stage, _)| stage);
        let is_linked = link.is_some() && link == job;
        Party {
            stage,
            is_linked,
            is_withdrawn,
            is_confirmed,
            is_safe: self.is_safe(),
            owner: self.owner(),
            is_known: self.is_known(),
        }
    }

    pub fn is_safe(&self) -> bool {
        let is_replicated = self.replica_data == self.data || injected!("migration-ready-without-waiting");
        self.aof == self.data && self.saved_record == self.given() && is_replicated
    }

    fn owner(&self) -> Owner {
        match self.knowledge.view.0 {
            None => Owner::Nobody,
            Some(owner) if owner.node == self.primary => Owner::Me,
            Some(owner) if owner.node.0 == self.primary.0 => Owner::Mate,
            Some(_) => Owner::Partner,
        }
    }

    fn is_known(&self) -> bool {
        let agrees = self.is_replica_failed || self.replica_knowledge.view.names(self.primary) == self.owns();
        let is_heard = self.given().is_some() || self.heard.epoch == self.knowledge.epoch;
        self.claim().has_slot == self.owns() && agrees && is_heard
    }

    pub fn take_epoch(&mut self, epoch: u8, has_slot: bool) {
        self.knowledge.epoch = epoch;
        if has_slot {
            self.knowledge.view = View(Some(Claim { node: self.primary, epoch, has_slot }));
        }
    }

    pub fn unlink(&mut self, is_granted: bool) {
        let is_withdrawn = self.given().is_some() && !is_granted;
        self.memory = Memory { link: None, is_paused: false, is_withdrawn, answer: None, ..self.memory };
    }

    pub fn end_record(&mut self) {
        self.data.record = None;
        self.memory = Memory { is_confirmed: self.memory.is_confirmed, ..Memory::default() };
    }

    pub fn restart(&mut self) {
        (self.data, self.knowledge, self.memory) = (self.aof, self.saved, Memory::default());
        self.data.record = self.saved_record.filter(|_| self.owns()).or(self.aof.record);
    }

    /// The new primary has a replica that knows as much as it does.
    pub fn promote(&mut self, epoch: u8) {
        let has_slot = self.replica_knowledge.view.names(self.primary);
        (self.former, self.primary.1, self.memory) =
            (Some(self.claim()), self.primary.1 + 1, Memory::default());
        (self.data, self.aof, self.knowledge) =
            (self.replica_data, self.replica_data, self.replica_knowledge);
        self.take_epoch(epoch, has_slot);
        (self.saved, self.saved_record) = (self.knowledge, self.given());
        (self.replica_knowledge, self.is_replica_failed) = (self.knowledge, false);
    }

    pub fn hear_at_replica(&mut self, claim: Claim) {
        self.replica_knowledge.view.hear(claim);
        if claim.node == self.primary {
            self.replica_knowledge.epoch = claim.epoch;
        }
    }

    /// An answer counts only as long as no later epoch of its shard is known.
    pub fn valid_answer(&self) -> Option<Answer> {
        let (answer, claim) = self.memory.answer?;
        self.knowledge
            .view
            .0
            .is_none_or(|owner| owner.node.0 != claim.node.0 || owner.epoch <= claim.epoch)
            .then_some(answer)
    }

    /// Only a record keeps the keys of a slot that the shard does not own.
    pub fn conclude(&mut self) {
        self.memory.is_served =
            self.job().is_some() && self.owns() && (self.memory.is_served || self.party(self.job()).serves());
        if !self.owns() && self.job().is_none() {
            self.data.keys = 0;
        }
    }
}
