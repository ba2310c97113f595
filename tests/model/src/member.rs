//! One member: the real core, with a model of the server around it.

use seawall_ha::group::raft::{Ballot, Body, Effect, Input, Message, Raft};
use seawall_ha::group::{DiskId, Entry, Epoch, GroupFaults, Note};

use crate::configuration::{Change, Configuration, Detail, Name};
use crate::disk::{Disk, FileChange, Stored};
use crate::events::Event;
use crate::properties::{Goal, Goals, Violation};

/// A message in flight.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Envelope {
    pub from: Name,
    pub to: Name,
    pub message: Message,
}

/// A reply to a client that waits for a round.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Output {
    round: u64,
    /// It shows the log up to this offset.
    shows: u64,
    is_stale: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Member {
    pub name: Name,
    pub raft: Raft,
    pub disk: Disk,
    /// Results that the core has not been given yet. They may arrive after the files have changed.
    pub file_reads: Vec<(DiskId, u64, Vec<Entry>)>,
    /// The member whose snapshot is being copied.
    pub fetches_from: Option<Name>,
    outputs: Vec<Output>,
}

impl Member {
    pub fn new(name: Name, configuration: &Configuration, faults: GroupFaults) -> Member {
        let founding = configuration.founding();
        let is_founder = founding.membership.get(name.disk()).is_some();
        Member::start(name, Disk::new(founding, is_founder), 0, faults)
    }

    /// Like `Group::take_part_with`, it raises the ballot to the epoch of the log, and does not save it.
    fn start(name: Name, disk: Disk, commit: u64, faults: GroupFaults) -> Member {
        let log = disk.load();
        let raised = Ballot { epoch: log.end().epoch, vote: Some(name.disk()) };
        let ballot = if disk.ballot.epoch < raised.epoch { raised } else { disk.ballot };
        let raft = Raft::new(name.disk(), ballot, log, commit, faults);
        Member { name, raft, disk, file_reads: Vec::new(), fetches_from: None, outputs: Vec::new() }
    }

    /// Its entries, without those that are being truncated.
    pub fn log(&self) -> &[Stored] {
        self.entries_until(self.raft.log().end().offset)
    }

    /// The entries that survive any restart.
    pub fn durable(&self) -> &[Stored] {
        &self.log()[..self.disk.synced.min(self.log().len())]
    }

    pub fn committed(&self) -> &[Stored] {
        self.entries_until(self.raft.commit())
    }

    /// How many entries a snapshot may cover.
    pub fn compactable(&self) -> usize {
        self.committed().len().min(self.disk.synced)
    }

    fn entries_until(&self, offset: u64) -> &[Stored] {
        &self.disk.entries[..self.disk.count_until(offset)]
    }

    /// Whether the core will ignore this message now and after any restart.
    pub fn ignores(&self, Message { epoch, body }: &Message, configuration: &Configuration) -> bool {
        let saved = self.disk.ballot.epoch;
        match body {
            _ if *epoch < saved => body.is_answer() || !configuration.has(Detail::Outdated),
            _ if *epoch > saved => false,
            Body::Vote => self.raft.candidacy() != Some(false),
            Body::Appended(_) => !self.raft.is_primary(),
            body => *body == Body::Outdated,
        }
    }
}

/// What the other members and the properties see of a step.
#[derive(Default)]
pub struct Observed {
    pub sent: Vec<Envelope>,
    /// The epoch whose primary the member has become.
    pub elected: Option<Epoch>,
    pub reached: Goals,
    pub violation: Option<Violation>,
}

/// A member during one step.
pub struct Step<'a> {
    pub member: Member,
    pub observed: Observed,
    pub configuration: &'a Configuration,
    pub faults: GroupFaults,
}

/// Events.
impl Step<'_> {
    /// Handles an event that refers to no message and no other member's state.
    pub fn on_local(&mut self, event: Event) {
        match event {
            Event::Campaign => self.campaign(),
            Event::Lost(name) => self.input(Input::Lost(name.disk())),
            Event::Disconnected(name) => self.input(Input::Disconnected(name.disk())),
            Event::Receiving => self.input(Input::Receiving),
            Event::Heartbeat => self.input(Input::Heartbeat),
            Event::Flush => self.input(Input::Flush),
            Event::Write(number) => self.write(number),
            Event::Read { is_stale } => self.serve(Input::Confirm, is_stale),
            Event::Change(change) => self.change(change),
            Event::HandOver(to) => self.input(Input::HandOver(to.map(Name::disk))),
            Event::Restart { keeps_commit } => self.restart(keeps_commit),
            Event::Compact => self.compact(),
            Event::BallotSaved => self.finish(Disk::finish_save),
            Event::LogSaved => self.finish(Disk::finish_log_work),
            Event::FileRead(count) => self.finish_file_read(count),
            Event::Receive(_) | Event::Fetched(..) => unreachable!("the tables resolve {event:?}"),
        }
    }

    pub fn on_message(&mut self, Envelope { from, message, .. }: &Envelope) {
        let epoch = self.member.raft.ballot().epoch;
        self.input(Input::Message(from.disk(), message.clone()));
        let has_risen = self.member.raft.ballot().epoch > epoch;
        self.reach(Goal::Takeover, message.body == Body::TakeOver && self.member.raft.candidacy().is_some());
        self.reach(Goal::Outdated, message.body == Body::Outdated && has_risen);
    }

    pub fn on_fetched(&mut self, snapshot: &[Stored]) {
        self.member.fetches_from = None;
        let base = self.member.disk.base_after(snapshot);
        for effect in self.member.raft.step(Input::Fetched(base)) {
            match effect {
                Effect::Install(_) => self.member.disk.change = Some(FileChange::Install(snapshot.to_vec())),
                effect => self.execute(effect),
            }
        }
    }

    /// Does what the configuration does not make a step of its own.
    pub fn complete(&mut self) {
        loop {
            if !self.configuration.has(Detail::Batches) {
                self.input(Input::Flush);
            }
            if !self.configuration.has(Detail::SlowBallots) && !self.member.disk.saves.is_empty() {
                self.finish(Disk::finish_save);
            } else if !self.configuration.has(Detail::SlowLogs) && self.member.disk.has_log_work() {
                self.finish(Disk::finish_log_work);
            } else {
                return;
            }
        }
    }

    fn campaign(&mut self) {
        let (own, epoch) = (self.member.name, self.member.raft.ballot().epoch);
        let others = Name::ALL.into_iter().filter(|name| *name != own).map(Name::disk);
        others.clone().for_each(|other| self.input(Input::Lost(other)));
        self.input(Input::Campaign);
        if !self.configuration.has(Detail::PreVotes) {
            others
                .for_each(|other| self.input(Input::Message(other, Message { epoch, body: Body::PreVote })));
        }
    }

    /// A write is as long as a note, so that logs that have diverged end at equal offsets.
    fn write(&mut self, number: u8) {
        let note = Entry::of_note(Note { epoch: 1, membership: self.configuration.founding().membership });
        self.serve(Input::Propose(vec![b'0' + number; note.bytes.len()].into()), false);
    }

    fn serve(&mut self, input: Input, is_stale: bool) {
        let round = self.member.raft.next_round();
        self.input(input);
        self.member.outputs.push(Output { round, shows: self.member.raft.log().end().offset, is_stale });
        self.reach(Goal::StaleReadWaits, is_stale);
    }

    fn change(&mut self, change: Change) {
        let old = self.member.raft.log().membership();
        let new = change.apply(&old);
        if new != old {
            self.input(Input::Change(new));
        }
    }

    fn restart(&mut self, keeps_commit: bool) {
        let Member { name, raft, mut disk, .. } = self.member.clone();
        self.reach(Goal::RestartLosesBallot, !disk.saves.is_empty());
        self.reach(Goal::RestartLosesEntry, disk.synced < disk.entries.len());
        self.reach(Goal::RestartInFileChange, disk.change.is_some());
        disk.lose_unsynced();
        let commit = if keeps_commit { raft.commit().min(raft.log().synced()) } else { 0 };
        self.member = Member::start(name, disk, commit, self.faults);
        self.reach(Goal::RestartRaisesBallot, self.member.raft.ballot() != self.member.disk.ballot);
    }

    fn compact(&mut self) {
        let count = self.member.compactable();
        self.member.disk.compacted = count;
        self.input(Input::Compacted(self.member.disk.entries[count - 1].end.offset));
    }

    fn finish(&mut self, work: fn(&mut Disk) -> Input) {
        let input = work(&mut self.member.disk);
        self.reach(Goal::Truncation, input == Input::Truncated);
        self.reach(Goal::Installation, matches!(input, Input::Installed(_)));
        self.input(input);
    }

    fn finish_file_read(&mut self, count: u8) {
        let (disk, from, mut entries) = self.member.file_reads.remove(0);
        entries.truncate(count.into());
        self.input(Input::Read(disk, from, entries));
        self.reach(Goal::EntriesFromFile, !self.observed.sent.is_empty());
    }
}

/// The core.
impl Step<'_> {
    fn input(&mut self, input: Input) {
        let was_primary = self.member.raft.is_primary();
        self.member.raft.step(input).into_iter().for_each(|effect| self.execute(effect));
        if !self.member.raft.is_primary() {
            self.member.outputs.clear();
        } else if !was_primary {
            self.observed.elected = Some(self.member.raft.ballot().epoch);
        }
        self.release_outputs();
    }

    fn execute(&mut self, effect: Effect) {
        match effect {
            Effect::Send(to, message) => self.send(Name::of(to), message),
            Effect::Save(ballot) => self.member.disk.saves.push(ballot),
            Effect::Write(bytes) => self.member.disk.write(bytes),
            Effect::Read(disk, from) => self.begin_file_read(disk, from),
            Effect::Truncate(offset) => self.member.disk.change = Some(FileChange::Truncate(offset)),
            Effect::Fetch(from) => _ = self.member.fetches_from.get_or_insert(Name::of(from)),
            Effect::Install(_) => panic!("only a snapshot that was fetched is installed"),
            Effect::Stop(_) => self.observed.violation = Some(Violation::Stop),
        }
    }

    fn send(&mut self, to: Name, message: Message) {
        if self.configuration.has(Detail::PreVotes) || !matches!(message.body, Body::AskPreVote(_)) {
            self.observed.sent.push(Envelope { from: self.member.name, to, message });
        }
    }

    /// Equal reads are merged, or their number would have no bound.
    fn begin_file_read(&mut self, disk: DiskId, from: u64) {
        let read = (disk, from, self.member.disk.read(from));
        if !self.member.file_reads.contains(&read) {
            self.member.file_reads.push(read);
        }
    }

    fn release_outputs(&mut self) {
        let (confirmed, commit) = (self.member.raft.confirmed_round(), self.member.raft.commit());
        for output in self.member.outputs.extract_if(.., |output| output.round <= confirmed) {
            self.observed.reached.add(Goal::Reply, true);
            if output.is_stale {
                self.observed.violation = Some(Violation::StaleRead);
            } else if output.shows > commit {
                self.observed.violation = Some(Violation::UncommittedOutput);
            }
        }
    }

    fn reach(&mut self, goal: Goal, is_reached: bool) {
        self.observed.reached.add(goal, is_reached);
    }
}
