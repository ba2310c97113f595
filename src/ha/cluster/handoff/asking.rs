//! Questions about handoffs in PINGs, and the answers in PONGs.
//!
//! Redis and Valkey give no reports. Theirs are derived from the slots that they claim.

use seawall_base::time::Monotonic;

use super::progress::{Heard, Progress};
use super::rules::{Answer, Report, Stage};
use crate::cluster::id::NodeId;
use crate::cluster::member::Member;
use crate::cluster::message::{HandoffNote, Header, Status};
use crate::cluster::state::Cluster;

/// A message asks about at most this number of handoffs, since each answer takes passes over all members.
const QUESTIONS_MAX: usize = 16;

#[doc(hidden)]
impl Cluster {
    /// Pings the nodes whose answers a job may be waiting for.
    pub fn ask_about_handoffs(&mut self) {
        let is_stale = |voter: &&Member| {
            voter
                .contact
                .granted_at
                .is_none_or(|at| at < self.handoffs.claimed_at || self.age(at) > self.lease_time() / 4)
        };
        let unlinked = self.handoffs.records().filter(|record| !self.is_linked(record.name));
        let partners = unlinked.filter_map(|record| self.primary_of_shard(record.shard));
        let asked = self.voters().filter(is_stale).chain(self.successors()).chain(partners);
        self.ping_idle(asked.map(|member| member.id).collect());
    }

    fn ping_idle(&mut self, ids: Vec<NodeId>) {
        for id in ids {
            if id != self.id && self.members[&id].contact.awaited_since.is_none() {
                self.ping(id);
            }
        }
    }

    /// Whether a node has named its shard. If not, it is asked. With a made-up ID in a record, the shard would soon seem
    /// to be gone.
    pub fn ask_for_shard(&mut self, id: NodeId) -> bool {
        let is_named = self.member(id).map(|member| member.contact.has_named_shard);
        if is_named == Some(false) {
            self.ping_idle(vec![id]);
        }
        is_named == Some(true)
    }

    /// Asks another shard for its offsets. Returns that of its primary and the least of all, once the primary has
    /// answered a PING from this time on.
    pub fn ask_for_offsets(&mut self, primary: NodeId, since: Monotonic) -> Option<(u64, u64)> {
        let replicas = self.replicas_of(primary).filter(|replica| self.may_be_elected(replica));
        let shard: Vec<&Member> = replicas.chain(self.member(primary)).collect();
        let head = self.member(primary).filter(|head| head.contact.granted_at >= Some(since));
        let offsets = head.map(|head| head.offset).zip(shard.iter().map(|member| member.offset).min());
        self.ping_idle(shard.iter().map(|member| member.id).collect());
        offsets
    }

    pub(in crate::cluster) fn handoff_questions(&self, receiver: NodeId) -> Vec<HandoffNote> {
        let is_at =
            |shard| self.member(receiver).is_some_and(|it| it.shard == shard && it.says(Status::MIGRATES));
        let records =
            self.handoffs.records().filter(|record| self.myself().is_primary() && is_at(record.shard));
        records.map(|it| HandoffNote { name: it.name, asker: it.stage, report: Report::Pending }).collect()
    }

    pub(in crate::cluster) fn handoff_reports(
        &mut self,
        asker: NodeId,
        questions: &[HandoffNote],
    ) -> Vec<HandoffNote> {
        if questions.is_empty() || !self.knows(asker) || !self.myself().is_primary() {
            return Vec::new();
        }
        // With a record the caller asks. Two nodes would otherwise ping each other without a break.
        if self.handoffs.open.is_empty() {
            self.ask_about_handoffs();
        }
        let answer =
            |note: &HandoffNote| HandoffNote { report: self.party(note.name).report(note.asker), ..*note };
        // A node that has left the other shard may still have its record.
        let is_of_asker = |note: &&HandoffNote| {
            self.handoffs.open.get(&note.name).is_none_or(|it| it.record.shard == self.members[&asker].shard)
        };
        questions.iter().filter(is_of_asker).take(QUESTIONS_MAX).map(answer).collect()
    }

    /// Takes what a PONG says about handoffs.
    pub(in crate::cluster) fn on_handoff_reports(
        &mut self,
        header: &Header,
        notes: &[HandoffNote],
        asked_at: Monotonic,
    ) {
        let Header { sender: from, ref claim, .. } = *header;
        if !self.handoffs.open.is_empty() && claim.primary == Some(self.id) {
            self.handoffs.views.insert(from, claim.slots.clone());
        }
        let current =
            self.handoffs.open.iter().filter(|(_, it)| asked_at >= it.since && claim.primary.is_none());
        let answers =
            current.filter_map(|(name, progress)| Some((*name, self.answer_in(header, notes, progress)?)));
        for (name, answer) in answers.collect::<Vec<_>>() {
            self.handoffs
                .open
                .entry(name)
                .and_modify(|it| it.heard = Some(Heard { answer, from, epoch: claim.epoch, asked_at }));
        }
    }

    fn answer_in(&self, header: &Header, notes: &[HandoffNote], progress: &Progress) -> Option<Answer> {
        let record = &progress.record;
        let sender = self.member(header.sender).filter(|sender| sender.shard == record.shard)?;
        let claims = header.claim.slots.overlaps(&record.slots);
        let report = match record.stage {
            _ if sender.says(Status::MIGRATES) => notes.iter().find(|note| note.name == record.name)?.report,
            // The source has heard a claim of this node's predecessor, and has deleted its keys.
            Stage::Ready if !claims && self.is_unclaimed(progress) => Report::Given,
            Stage::Ready => Report::Ended,
            Stage::Given if claims => Report::Owned,
            Stage::Given
                if progress.is_withdrawn
                    || progress.ended_at == Some(sender.id)
                    || sender.status.is_some() =>
            {
                Report::Ended
            }
            Stage::Given => Report::Pending,
        };
        // A target of another kind would not claim again.
        let is_later = header.claim.epoch > self.myself().config_epoch || !sender.says(Status::MIGRATES);
        Some(Answer { report, claims, is_later })
    }

    /// The answer on which this node may act now.
    pub(super) fn valid_answer(&self, progress: &Progress) -> Option<Answer> {
        if self.is_partner_gone(progress) {
            return Some(Answer { report: Report::Ended, claims: false, is_later: false });
        }
        let primary = self.primary_of_shard(progress.record.shard)?;
        let is_valid = |heard: &Heard| {
            (heard.from, heard.epoch) == (primary.id, primary.config_epoch)
                && self.age(heard.asked_at) < self.lease_time()
        };
        progress.heard.filter(is_valid).map(|heard| heard.answer)
    }

    /// Whether all nodes of the other shard have joined others, or were forgotten. Gossip gets time to tell of a shard
    /// that is only unknown.
    fn is_partner_gone(&self, Progress { record, since, .. }: &Progress) -> bool {
        let was_known = self.forgotten.contains_key(&record.partner)
            || self.member(record.partner).is_some_and(|partner| partner.contact.has_named_shard);
        record.shard == self.myself().shard
            || self.shard_members(record.shard).next().is_none()
                && (was_known || self.age(*since) > 4 * self.election_time())
    }

    /// The jobs whose target is a Redis or a Valkey that has not claimed the slots, each with that node. The caller asks
    /// it whether it still runs the job.
    pub fn unclaimed_grants(&self) -> impl Iterator<Item = (NodeId, &Member)> {
        let is_open =
            |it: &&Progress| it.record.stage == Stage::Given && !it.heard.is_some_and(|it| it.answer.claims);
        self.handoffs.open.values().filter(is_open).filter_map(|Progress { record, ended_at, .. }| {
            let target = self.primary_of_shard(record.shard)?;
            (target.status.is_none() && *ended_at != Some(target.id)).then_some((record.name, target))
        })
    }

    /// A Redis or a Valkey does not run this job. So it has claimed the slots by its next PONG, or never will.
    pub fn note_import_ended(&mut self, name: NodeId, target: NodeId) {
        if let Some(progress) = self.handoffs.open.get_mut(&name) {
            progress.ended_at = Some(target);
            progress.ask_again(self.now.mono);
        }
    }
}
