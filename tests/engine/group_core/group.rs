//! A few cores, with their disks and the network between them.

use std::collections::BTreeMap;

use seawall_ha::group::raft::{Ballot, Effect, Input, Message, Raft};
use seawall_ha::group::{DiskId, Entry, GroupFaults, Position};

use super::disk::{FIRST, Files, Job, batches_of};
use super::text::{self, name};

/// One member, with its disk.
pub struct Server {
    pub raft: Raft,
    pub saved: Ballot,
    pub files: Files,
    pub jobs: Vec<Job>,
    /// The kinds of jobs that end only by their own command.
    pub hanging: Vec<String>,
    /// The snapshot that it has fetched last.
    fetched: Files,
    pub is_stopped: bool,
}

/// A message on its way.
#[derive(Clone)]
pub struct Packet {
    pub from: DiskId,
    pub to: DiskId,
    pub message: Message,
}

#[derive(Default)]
pub struct Group {
    pub servers: BTreeMap<DiskId, Server>,
    pub network: Vec<Packet>,
    pub delayed: Vec<Packet>,
    /// One side of the partition.
    pub cut_off: Vec<DiskId>,
    /// The number of batches before each position that any log has had.
    pub counts: BTreeMap<Position, usize>,
    /// The longest log that any member has committed.
    committed: Vec<Entry>,
    pub output: String,
    faults: GroupFaults,
}

/// Starts and inputs.
impl Group {
    pub fn new(faults: GroupFaults) -> Group {
        Group { faults, counts: BTreeMap::from([(FIRST, 0)]), ..Group::default() }
    }

    pub fn server(&mut self, disk: DiskId) -> &mut Server {
        self.servers.get_mut(&disk).expect("the transcript has started this member")
    }

    pub fn start(&mut self, disk: DiskId, saved: Ballot, mut files: Files) {
        let raft = Raft::new(disk, saved, files.load(), 0, self.faults);
        let (jobs, hanging, fetched) = Default::default();
        self.servers.insert(disk, Server { raft, saved, files, jobs, hanging, fetched, is_stopped: false });
        self.note_positions(disk);
    }

    fn note_positions(&mut self, disk: DiskId) {
        self.counts.extend(self.servers[&disk].files.batches.iter().map(|(_, end)| *end).zip(1..));
    }

    /// Gives a member an input and a flush, and records what follows.
    pub fn step(&mut self, disk: DiskId, label: &str, input: Input) -> Result<(), String> {
        let before = text::shown_facts(&self.servers[&disk]);
        let raft = &mut self.server(disk).raft;
        let effects = [raft.step(input), raft.step(Input::Flush)].concat();
        let mut lines = Vec::new();
        for effect in effects {
            lines.push(text::effect(self, disk, &effect));
            self.execute(disk, effect)?;
        }
        lines.extend(text::changes(&before, text::shown_facts(&self.servers[&disk])));
        self.output += &text::columns(&format!("{} {label}", name(disk)), &lines);
        self.check_commit(disk)
    }

    /// All members commit the same batches, whatever a transcript expects.
    fn check_commit(&mut self, disk: DiskId) -> Result<(), String> {
        let Server { raft, files, .. } = &self.servers[&disk];
        let own = files.batches[..files.count(raft.commit())].iter().map(|(batch, _)| batch);
        if own.clone().zip(&self.committed).any(|(one, other)| one != other) {
            return Err(format!("{} has committed other batches than another member", name(disk)));
        }
        self.committed.extend(own.skip(self.committed.len()).cloned());
        Ok(())
    }
}

/// Effects.
impl Group {
    fn execute(&mut self, disk: DiskId, effect: Effect) -> Result<(), String> {
        match effect {
            Effect::Send(to, _) if self.is_cut(disk, to) => {}
            Effect::Send(to, message) => self.network.push(Packet { from: disk, to, message }),
            effect => self.server(disk).execute(effect)?,
        }
        self.note_positions(disk);
        Ok(())
    }

    pub fn is_cut(&self, one: DiskId, other: DiskId) -> bool {
        self.cut_off.contains(&one) != self.cut_off.contains(&other)
    }

    pub fn deliver(&mut self, Packet { from, to, message }: Packet) -> Result<(), String> {
        let label = format!("gets {} from {}", text::kind(&message.body), name(from));
        self.step(to, &label, Input::Message(from, message))
    }

    /// Ends the job at this place in the member's list.
    pub fn finish(&mut self, disk: DiskId, at: usize) -> Result<(), String> {
        let job = self.server(disk).jobs.remove(at);
        if let Job::Fetch(from) = job {
            self.server(disk).fetched = self.servers[&from].files.snapshot();
        }
        let (label, input) = self.server(disk).finish(job);
        self.step(disk, label, input)
    }
}

impl Server {
    fn execute(&mut self, effect: Effect) -> Result<(), String> {
        match effect {
            Effect::Send(..) => unreachable!("the network takes messages"),
            Effect::Save(ballot) => self.replace_job("save", Job::Save(ballot)),
            Effect::Write(bytes) => {
                batches_of(&bytes).into_iter().for_each(|batch| self.files.write(batch));
                self.replace_job("sync", Job::Sync);
            }
            Effect::Read(to, from) => self.jobs.push(Job::Read(Input::Read(to, from, self.files.read(from)))),
            Effect::Truncate(offset) if self.files.position(self.files.count(offset)).offset != offset => {
                return Err(format!("a log is truncated inside its batch {}", self.files.count(offset) + 1));
            }
            Effect::Truncate(offset) => self.replace_job("sync", Job::Truncate(offset)),
            Effect::Fetch(from) => self.replace_job("fetch", Job::Fetch(from)),
            Effect::Install(_) => self.replace_job("sync", Job::Install),
            Effect::Stop(_) => self.is_stopped = true,
        }
        Ok(())
    }

    /// Adds a job that makes the waiting ones of this kind needless.
    fn replace_job(&mut self, kind: &str, job: Job) {
        self.jobs.retain(|old| old.kind() != kind);
        self.jobs.push(job);
    }

    /// Changes the disk. Returns the input that tells the core, with its label.
    fn finish(&mut self, job: Job) -> (&'static str, Input) {
        let fetched = || self.fetched.base().expect("a snapshot has been fetched");
        match job {
            Job::Save(ballot) => {
                self.saved = ballot;
                ("has saved", Input::Saved(ballot))
            }
            Job::Sync => {
                self.files.synced = self.files.batches.len();
                ("has synced", Input::Synced(self.files.end().offset))
            }
            Job::Read(input) => ("has read", input),
            Job::Truncate(offset) => {
                self.files.truncate(self.files.count(offset));
                ("has truncated", Input::Truncated)
            }
            Job::Fetch(_) => ("has fetched", Input::Fetched(fetched())),
            Job::Install => {
                self.files = self.fetched.clone();
                ("has installed", Input::Installed(fetched()))
            }
        }
    }
}
