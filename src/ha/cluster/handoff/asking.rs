//! Questions about handoffs in PINGs, and the answers in PONGs.
//!
//! A *handoff* ends an atomic slot migration, a *job*. Each side has a *record* of it: the target READY, and the source
//! GIVEN. When the job's connection, its *link*, has ended, a primary with a record asks the other shard's primary.
//! That answers with a *report*: `Given` lets the target *claim* the slots, that is announce them as its own. `Owned`
//! lets the source delete its keys. `Ended` says that the sender has no record, and will get none.
//!
//! What must hold: a node acts only on a recent answer of the other shard's present primary, to a question that it has
//! asked since its own last step. An older answer may no longer be true.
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
    /// Pings the nodes whose answers a job may be waiting for, so that it need not wait for the regular PINGs. Voters
    /// confirm this primary and its claim, replicas tell their offsets, and the other shards report.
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

    /// Pings those of these nodes that have no PING outstanding, so that frequent polls do not flood them.
    fn ping_idle(&mut self, ids: Vec<NodeId>) {
        for id in ids {
            if id != self.id && self.members[&id].contact.awaited_since.is_none() {
                self.ping(id);
            }
        }
    }

    /// Whether a node has told the ID of its shard. If not, it is pinged. Until then this node has only a made-up ID
    /// for that shard. With that in a record, the shard would soon seem to be gone.
    pub fn ask_for_shard(&mut self, id: NodeId) -> bool {
        let is_named = self.member(id).map(|member| member.contact.has_named_shard);
        if is_named == Some(false) {
            self.ping_idle(vec![id]);
        }
        is_named == Some(true)
    }

    /// Pings another shard for its replication offsets. Returns the offset of its primary, and the least of all nodes
    /// that could be elected. `None` until the primary has answered a PING that was sent at `since` or later.
    ///
    /// Redis and Valkey take slots whose keys their replicas still lack, so a source waits for these offsets itself.
    pub fn ask_for_offsets(&mut self, primary: NodeId, since: Monotonic) -> Option<(u64, u64)> {
        let replicas = self.replicas_of(primary).filter(|replica| self.may_be_elected(replica));
        let shard: Vec<&Member> = replicas.chain(self.member(primary)).collect();
        let head = self.member(primary).filter(|head| head.contact.granted_at >= Some(since));
        let offsets = head.map(|head| head.offset).zip(shard.iter().map(|member| member.offset).min());
        self.ping_idle(shard.iter().map(|member| member.id).collect());
        offsets
    }

    /// The questions for a PING to this node: one for each record whose other side is that node's shard.
    pub(in crate::cluster) fn handoff_questions(&self, receiver: NodeId) -> Vec<HandoffNote> {
        // A replica has records too, but takes no step.
        if self.handoffs.open.is_empty() || !self.myself().is_primary() {
            return Vec::new();
        }
        // Other servers and earlier versions do not know these questions.
        let is_at =
            |shard| self.member(receiver).is_some_and(|it| it.shard == shard && it.says(Status::MIGRATES));
        let records = self.handoffs.records().filter(|record| is_at(record.shard));
        records.map(|it| HandoffNote { name: it.name, asker: it.stage, report: Report::Pending }).collect()
    }

    /// The reports for the PONG that answers these questions. Only a primary reports, and only to a node that it knows.
    pub(in crate::cluster) fn handoff_reports(
        &mut self,
        asker: NodeId,
        questions: &[HandoffNote],
    ) -> Vec<HandoffNote> {
        if questions.is_empty() || !self.knows(asker) || !self.myself().is_primary() {
            return Vec::new();
        }
        // Even `Ended` needs recent answers of the voters and replicas, so a node without a record asks for them here.
        // With a record the engine does that. Two nodes would otherwise ping each other without a break.
        if self.handoffs.open.is_empty() {
            self.ask_about_handoffs();
        }
        let answer =
            |note: &HandoffNote| HandoffNote { report: self.party(note.name).report(note.asker), ..*note };
        // A node that has left the other shard may still have its record. A report would let it claim the slots too.
        let is_of_asker = |note: &&HandoffNote| {
            self.handoffs.open.get(&note.name).is_none_or(|it| it.record.shard == self.members[&asker].shard)
        };
        questions.iter().filter(is_of_asker).take(QUESTIONS_MAX).map(answer).collect()
    }

    /// Notes what a PONG says about handoffs. `asked_at` is when its PING was sent.
    pub(in crate::cluster) fn on_handoff_reports(
        &mut self,
        header: &Header,
        notes: &[HandoffNote],
        asked_at: Monotonic,
    ) {
        let Header { sender: from, ref claim, .. } = *header;
        // A replica's message has the slots that it takes its primary to own. It would claim those after an election.
        if !self.handoffs.open.is_empty() && claim.primary == Some(self.id) {
            self.handoffs.views.insert(from, claim.slots.clone());
        }
        // Only a primary speaks for its shard.
        if claim.primary.is_some() {
            return;
        }
        let current = self.handoffs.open.iter().filter(|(_, it)| asked_at >= it.since);
        let answers =
            current.filter_map(|(name, progress)| Some((*name, self.answer_in(header, notes, progress)?)));
        for (name, answer) in answers.collect::<Vec<_>>() {
            if let Some(progress) = self.handoffs.open.get_mut(&name) {
                progress.heard = Some(Heard { answer, from, epoch: claim.epoch, asked_at });
            }
        }
    }

    /// The answer that a primary's PONG gives about one record. `None` if the sender is not of the other shard, or has
    /// left that record out.
    fn answer_in(&self, header: &Header, notes: &[HandoffNote], progress: &Progress) -> Option<Answer> {
        let (record, sender) = (&progress.record, self.member(header.sender)?);
        if sender.shard != record.shard {
            return None;
        }
        let claims = header.claim.slots.overlaps(&record.slots);
        if !sender.says(Status::MIGRATES) {
            // Such a target would not claim again, so a source must not wait for a later epoch.
            return Some(Answer {
                report: self.derive_report(sender, claims, progress),
                claims,
                is_later: true,
            });
        }
        let report = notes.iter().find(|note| note.name == record.name)?.report;
        Some(Answer { report, claims, is_later: header.claim.epoch > self.myself().config_epoch })
    }

    /// The report of a primary that gives none, derived from whether it claims the slots.
    fn derive_report(&self, sender: &Member, claims: bool, progress: &Progress) -> Report {
        match progress.record.stage {
            // The source has heard a claim of this node's predecessor, and has deleted its keys.
            Stage::Ready if !claims && self.is_unclaimed(progress) => Report::Given,
            // Such a source keeps no record.
            Stage::Ready => Report::Ended,
            Stage::Given if claims => Report::Owned,
            // The target will not claim: it got no grant, has said that it does not run the job, or is a Seawall that
            // knows no jobs.
            Stage::Given
                if progress.is_withdrawn
                    || progress.ended_at == Some(sender.id)
                    || sender.status.is_some() =>
            {
                Report::Ended
            }
            // The grant may still be on its way. If the source served again, a late claim would discard those writes.
            Stage::Given => Report::Pending,
        }
    }

    /// The answer on which this node may act now. `None` if it has to wait for a new one.
    pub(super) fn valid_answer(&self, progress: &Progress) -> Option<Answer> {
        // No node is left to answer, and the slots would wait for ever.
        if self.is_partner_gone(progress) {
            return Some(Answer { report: Report::Ended, claims: false, is_later: false });
        }
        let primary = self.primary_of_shard(progress.record.shard)?;
        let heard = progress.heard?;
        // After a failover or a new epoch there, the answer is about a claim that no longer counts.
        let is_of_present_primary = (heard.from, heard.epoch) == (primary.id, primary.config_epoch);
        // After a lease, the sender may have been replaced without this node having heard of it.
        let is_recent = self.age(heard.asked_at) < self.lease_time();
        if is_of_present_primary && is_recent { Some(heard.answer) } else { None }
    }

    /// Whether the other shard of a record no longer exists: all its nodes have joined other shards, or were forgotten.
    /// A shard that this node has never known may be alive and serve the slots, so gossip gets time to tell of it.
    fn is_partner_gone(&self, Progress { record, since, .. }: &Progress) -> bool {
        let was_known = self.forgotten.contains_key(&record.partner)
            || self.member(record.partner).is_some_and(|partner| partner.contact.has_named_shard);
        record.shard == self.myself().shard
            || self.shard_members(record.shard).next().is_none()
                && (was_known || self.age(*since) > 4 * self.election_time())
    }

    /// The jobs of this source whose target is a Redis or a Valkey that has not claimed the slots, each with that node.
    /// It may still claim them at any time, so the caller asks it whether it still runs the job.
    pub fn unclaimed_grants(&self) -> impl Iterator<Item = (NodeId, &Member)> {
        self.handoffs.open.values().filter_map(|it| Some((it.record.name, self.awaited_foreign_target(it)?)))
    }

    /// The Redis or Valkey whose claim this GIVEN still awaits. `None` if that has claimed the slots, or has said that
    /// it does not run the job.
    fn awaited_foreign_target(&self, progress: &Progress) -> Option<&Member> {
        if progress.record.stage != Stage::Given || progress.heard.is_some_and(|it| it.answer.claims) {
            return None;
        }
        let target = self.primary_of_shard(progress.record.shard)?;
        if target.status.is_none() && progress.ended_at != Some(target.id) { Some(target) } else { None }
    }

    /// Notes that a Redis or a Valkey does not run this job. So it has claimed the slots by its next PONG, or never
    /// will. Its earlier PONGs do not count, since it may have claimed them after those.
    pub fn note_import_ended(&mut self, name: NodeId, target: NodeId) {
        if let Some(progress) = self.handoffs.open.get_mut(&name) {
            progress.ended_at = Some(target);
            progress.ask_again(self.now.mono);
        }
    }
}
