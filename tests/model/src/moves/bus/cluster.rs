//! Two shards and the voters, and what can happen to them.

use std::fmt;

use seawall_ha::cluster::handoff::{Answer, Report, Stage, Step};

use super::Bounds;
use super::claims::{Claim, Node, View};
use super::shard::{Data, Job, Shard};
use crate::moves::search::{Checked, System, demand};

#[derive(Clone, Hash)]
pub struct Cluster {
    pub shards: [Shard; 2],
    /// The view of a majority of the voters.
    voters: View,
    /// The last epoch that any node has taken.
    epoch: u8,
    /// The job whose REQUEST-FAILOVER has been sent.
    requested: Option<Job>,
    /// The writes that a failover alone would keep.
    acknowledged: u8,
    /// What is left of the bounds.
    pub left: Bounds,
}

/// What happens at a shard.
#[derive(Clone, Copy, Debug)]
pub enum Event {
    Begin,
    /// A write that the AOF and the replica confirm.
    Write,
    /// The source pauses, and this target records READY.
    Ready,
    Request,
    Give,
    Grant,
    Unlink,
    Sync,
    Replicate,
    SaveConfig,
    PingVoters,
    PingPartner,
    /// The primary acts on the last PONG of its partner, however old that is.
    Act,
    /// A target takes a new epoch instead of yielding to a later claim of its source.
    Defend,
    ReplicaHears {
        shard: usize,
    },
    ReplicaFails,
    FormerPrimaryClaims(Hearer),
    FormerPrimaryFollows,
    NewEpoch,
    Restart,
    Failover,
}

#[derive(Clone, Copy, Debug)]
pub enum Hearer {
    Voters,
    Primary(usize),
    Replica(usize),
}

const HEARERS: [Hearer; 5] =
    [Hearer::Voters, Hearer::Primary(0), Hearer::Primary(1), Hearer::Replica(0), Hearer::Replica(1)];

impl System for Cluster {
    type Event = (usize, Event);

    fn events(&self) -> Vec<(usize, Event)> {
        let of = |at| {
            let all = self.steps_of_link(at).into_iter().chain(self.background(at)).chain(self.faults(at));
            let former = HEARERS.map(|it| (Event::FormerPrimaryClaims(it), self.shards[at].former.is_some()));
            all.chain(former).filter(|(_, is_possible)| *is_possible).map(move |(event, _)| (at, event))
        };
        of(0).chain(of(1)).collect()
    }

    fn apply(&mut self, (at, event): (usize, Event)) -> Checked {
        self.happen(at, event);
        self.shards.iter_mut().for_each(Shard::conclude);
        self.requested.take_if(|job| self.shards.iter().all(|shard| shard.memory.link != Some(*job)));
        demand(!self.shards.iter().all(Shard::serves), "two nodes serve a slot")?;
        demand(
            self.shards.iter().all(|it| !it.serves() || it.data.keys == self.acknowledged),
            "an acknowledged write is lost",
        )
    }

    /// A primary that was replaced may never come back.
    fn is_progress(&self, (_, event): (usize, Event)) -> bool {
        use Event::*;
        matches!(
            event,
            Unlink | Sync | Replicate | SaveConfig | PingVoters | PingPartner | Act | ReplicaHears { .. }
        )
    }

    fn is_finished(&self) -> bool {
        let is_idle = |shard: &Shard| shard.job().is_none() && shard.memory.link.is_none() && shard.is_safe();
        self.shards.iter().all(is_idle)
            && self.shards.iter().any(|it| it.serves() && self.voters.names(it.primary))
    }
}

/// Events, each with whether it is possible.
impl Cluster {
    pub fn new(bounds: Bounds) -> Cluster {
        let voters = View(Some(Claim { node: Node(0, 0), epoch: 0, has_slot: true }));
        let shards = [0, 1].map(|number| Shard::new(number, voters));
        Cluster { shards, voters, epoch: 0, requested: None, acknowledged: 1, left: bounds }
    }

    fn steps_of_link(&self, at: usize) -> [(Event, bool); 6] {
        let (own, other, link) = (&self.shards[at], &self.shards[1 - at], self.shards[at].memory.link);
        let are_idle = self.shards.iter().all(|it| it.job().is_none() && it.memory.link.is_none());
        let (is_linked, has_record) = (link.is_some(), own.job().is_some());
        [
            (
                Event::Begin,
                self.left.jobs > 0 && are_idle && own.serves() && other.knowledge.view.names(own.primary),
            ),
            (Event::Ready, is_linked && other.memory.link == link && other.serves() && !has_record),
            (Event::Request, is_linked && has_record && own.given().is_none() && own.is_safe()),
            (Event::Give, own.memory.is_paused && self.requested == link && own.serves()),
            (Event::Grant, is_linked && own.given().is_some() && own.is_safe()),
            (Event::Unlink, is_linked),
        ]
    }

    fn background(&self, at: usize) -> [(Event, bool); 11] {
        let own = &self.shards[at];
        [
            (Event::Write, self.left.writes > 0 && own.serves() && !own.memory.is_paused),
            (Event::Sync, own.aof != own.data),
            (Event::Replicate, own.replica_data != own.data),
            (Event::SaveConfig, (own.saved, own.saved_record) != (own.knowledge, own.given())),
            (Event::PingVoters, true),
            (Event::Defend, self.may_defend(at)),
            (Event::PingPartner, true),
            (Event::Act, own.memory.answer.is_some()),
            (Event::ReplicaHears { shard: 0 }, true),
            (Event::ReplicaHears { shard: 1 }, true),
            (Event::FormerPrimaryFollows, own.former.is_some()),
        ]
    }

    fn may_defend(&self, at: usize) -> bool {
        let (own, rival) = (&self.shards[at], self.shards[1 - at].claim());
        let is_target = own.job().is_some() && own.given().is_none();
        is_target
            && own.owns()
            && own.memory.is_confirmed
            && rival.has_slot
            && rival.epoch > own.knowledge.epoch
    }

    fn faults(&self, at: usize) -> [(Event, bool); 4] {
        let (own, left) = (&self.shards[at], self.left);
        [
            (Event::ReplicaFails, left.failed_replicas > 0 && left.failovers > 0),
            (Event::NewEpoch, left.new_epochs > 0 && own.memory.is_confirmed),
            (Event::Restart, left.restarts > 0),
            (Event::Failover, left.failovers > 0),
        ]
    }
}

/// What the events do.
impl Cluster {
    fn happen(&mut self, at: usize, event: Event) {
        let (own, left) = (&mut self.shards[at], &mut self.left);
        match event {
            Event::Begin => self.begin(),
            Event::Write => self.write(at),
            Event::Ready => self.make_ready(at),
            Event::Request => self.requested = own.memory.link,
            Event::Give => own.data.record = own.memory.link.map(|job| (Stage::Given, job)),
            Event::Grant => own.unlink(true),
            Event::Unlink => own.unlink(false),
            Event::Sync => own.aof = own.data,
            Event::Replicate => own.replica_data = own.data,
            Event::SaveConfig => (own.saved, own.saved_record) = (own.knowledge, own.given()),
            Event::PingVoters => self.ping_voters(at),
            Event::PingPartner => self.ping_partner(at),
            Event::Act => self.act(at),
            Event::Defend => self.raise_epoch(at, false),
            Event::ReplicaHears { shard } => self.ping_replica(shard, at),
            Event::ReplicaFails => {
                (own.is_replica_failed, left.failed_replicas) = (true, left.failed_replicas - 1)
            }
            Event::FormerPrimaryClaims(hearer) => {
                own.former.into_iter().for_each(|it| self.view_of(hearer).hear(it))
            }
            Event::FormerPrimaryFollows => self.demote_former(at),
            Event::NewEpoch => {
                left.new_epochs -= 1;
                self.raise_epoch(at, false)
            }
            Event::Restart => {
                left.restarts -= 1;
                own.restart()
            }
            Event::Failover => self.fail_over(at),
        }
    }

    fn begin(&mut self) {
        self.shards.iter_mut().for_each(|shard| shard.memory.link = Some(self.left.jobs));
        self.left.jobs -= 1;
    }

    fn write(&mut self, at: usize) {
        let own = &mut self.shards[at];
        own.data.keys |= 1 << self.left.writes;
        (own.aof, own.replica_data, self.acknowledged) = (own.data, own.data, own.data.keys);
        self.left.writes -= 1;
    }

    fn make_ready(&mut self, target: usize) {
        let source = &mut self.shards[1 - target];
        source.memory.is_paused = true;
        self.shards[target].data =
            Data { record: source.memory.link.map(|job| (Stage::Ready, job)), ..source.data };
    }

    /// An UPDATE comes before the PONG.
    fn ping_voters(&mut self, at: usize) {
        let own = &mut self.shards[at];
        (own.heard, own.memory.is_confirmed) = (own.claim(), true);
        self.voters.hear(own.heard);
        self.voters.correction(own.heard).into_iter().for_each(|owner| own.knowledge.view.hear(owner));
    }

    fn ping_replica(&mut self, from: usize, at: usize) {
        let claim = self.shards[from].claim();
        self.shards[at].hear_at_replica(claim);
        let update = self.shards[at].replica_knowledge.view.correction(claim);
        update.into_iter().for_each(|owner| self.shards[from].knowledge.view.hear(owner));
    }

    fn ping_partner(&mut self, at: usize) {
        let (other, own) = (self.shards[1 - at], &mut self.shards[at]);
        let is_later = other.claim().epoch > own.knowledge.epoch;
        let answer = |(stage, job)| Answer {
            report: other.party(Some(job)).report(stage),
            claims: other.claim().has_slot,
            is_later,
        };
        let update = other.knowledge.view.correction(own.claim()).filter(|it| it.node != other.primary);
        update.into_iter().chain([other.claim()]).for_each(|claim| own.knowledge.view.hear(claim));
        // Most answers are `Pending`. To keep them all would only multiply the states.
        let matters = |it: &Answer| it.report != Report::Pending || own.party(own.job()).step(*it).is_some();
        own.memory.answer = own
            .data
            .record
            .filter(|_| own.memory.link.is_none())
            .map(answer)
            .filter(matters)
            .map(|it| (it, other.claim()));
    }

    /// What `ha/cluster/handoff/acting.rs` does with a step.
    fn act(&mut self, at: usize) {
        let (partner_epoch, own) = (self.shards[1 - at].saved.epoch, &mut self.shards[at]);
        let Some(step) = own.valid_answer().and_then(|answer| own.party(own.job()).step(answer)) else {
            return;
        };
        let is_source = own.given().is_some();
        if step == Step::Claim {
            own.memory.answer = None
        } else {
            own.end_record()
        }
        match (step, is_source) {
            (Step::Claim, _) | (Step::Abandon, true) => self.raise_epoch(at, true),
            (Step::Complete, false) if partner_epoch > own.knowledge.epoch => self.raise_epoch(at, false),
            _ => {}
        }
    }

    fn raise_epoch(&mut self, at: usize, takes_slot: bool) {
        self.epoch += 1;
        let own = &mut self.shards[at];
        own.take_epoch(self.epoch, takes_slot || own.owns());
    }

    /// A candidate with an outdated claim is corrected before it gets votes.
    fn fail_over(&mut self, at: usize) {
        let own = &mut self.shards[at];
        if own.heard.epoch > own.replica_knowledge.epoch {
            own.hear_at_replica(own.heard);
        }
        self.voters
            .correction(own.replica_knowledge.claim_of(own.primary))
            .into_iter()
            .for_each(|it| own.hear_at_replica(it));
        (self.epoch, self.left.failovers) = (self.epoch + 1, self.left.failovers - 1);
        own.promote(self.epoch);
    }

    /// As a replica it repeats the claim of its successor.
    fn demote_former(&mut self, at: usize) {
        let (Some(former), claim) = (self.shards[at].former.take(), self.shards[at].claim()) else { return };
        for hearer in HEARERS {
            let view = self.view_of(hearer);
            if view.names(former.node) {
                *view = View(Some(claim).filter(|claim| claim.has_slot));
            }
        }
    }

    fn view_of(&mut self, hearer: Hearer) -> &mut View {
        match hearer {
            Hearer::Voters => &mut self.voters,
            Hearer::Primary(at) => &mut self.shards[at].knowledge.view,
            Hearer::Replica(at) => &mut self.shards[at].replica_knowledge.view,
        }
    }
}

impl fmt::Display for Cluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.shards.iter().try_for_each(|it| {
            let (Data { record, keys }, owner) = (it.data, it.party(None).owner);
            write!(
                f,
                "{:?}: {record:?}, keys {keys:b}, epoch {}, owner {owner:?}; ",
                it.primary, it.knowledge.epoch
            )
        })?;
        write!(f, "voters: {:?}", self.voters.0.map(|owner| owner.node))
    }
}
