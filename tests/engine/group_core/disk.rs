//! The files of one member, and the jobs that its core has asked for.

use bytes::Bytes;
use seawall_ha::group::raft::{Ballot, Input};
use seawall_ha::group::{Base, DiskId, Entry, Log, Membership, Note, Position};

/// Where every log begins.
pub const FIRST: Position = Position { epoch: 0, offset: 1 };
/// A read from a file ends with the batch that reaches this size.
const READ_BYTES: u64 = 1 << 20;

/// Work that ends when a transcript says so.
#[derive(Clone)]
pub enum Job {
    Save(Ballot),
    Sync,
    /// With its result, which is that of the moment when it began.
    Read(Input),
    Truncate(u64),
    Fetch(DiskId),
    Install,
}

impl Job {
    pub fn kind(&self) -> &'static str {
        match self {
            Job::Save(_) => "save",
            Job::Sync => "sync",
            Job::Read(_) => "read",
            Job::Truncate(_) => "truncate",
            Job::Fetch(_) => "fetch",
            Job::Install => "install",
        }
    }
}

/// A log as it is written. It keeps the batches that a snapshot has replaced, so that logs can be compared.
#[derive(Clone, Default)]
pub struct Files {
    /// The members at [`FIRST`]. `None` if there is no log.
    pub first_members: Option<Membership>,
    /// Each with the position at which it ends.
    pub batches: Vec<(Entry, Position)>,
    /// How many batches the snapshot has replaced.
    pub base: usize,
    /// How many batches survive a restart.
    pub synced: usize,
}

/// A batch of effects: one line that begins with its name.
pub fn effects(name: &str, length: usize) -> Bytes {
    [name, &" ".repeat(length - name.len() - 1), "\n"].concat().into()
}

/// The batches in the bytes of one entry.
pub fn batches_of(bytes: &Bytes) -> Vec<Entry> {
    if bytes.starts_with(b"*") {
        let text = bytes.trim_ascii_end().rsplit(|byte| *byte == b'\n').next();
        return vec![Entry { bytes: bytes.clone(), note: text.and_then(Note::parse) }];
    }
    let lines = str::from_utf8(bytes).expect("effects are text").split_inclusive('\n');
    lines.map(|line| Entry::of_effects(bytes.slice_ref(line.as_bytes()))).collect()
}

impl Files {
    /// The position after this number of batches.
    pub fn position(&self, count: usize) -> Position {
        self.batches[..count].last().map_or(FIRST, |(_, end)| *end)
    }

    pub fn end(&self) -> Position {
        self.position(self.batches.len())
    }

    /// How many batches end at or before an offset.
    pub fn count(&self, offset: u64) -> usize {
        self.batches.partition_point(|(_, end)| end.offset <= offset)
    }

    pub fn write(&mut self, batch: Entry) {
        let end = batch.end(self.end());
        self.batches.push((batch, end));
    }

    pub fn truncate(&mut self, count: usize) {
        self.batches.truncate(count);
        self.synced = count;
    }

    /// A file does not show where proposals have ended, so neighbouring effects become one entry.
    pub fn read(&self, from: u64) -> Vec<Entry> {
        let starts_in_time = |at: &usize| self.position(*at).offset < from + READ_BYTES;
        let count = (self.count(from)..self.synced).take_while(starts_in_time).count();
        let batches = &self.batches[self.count(from)..][..count];
        let runs = batches.chunk_by(|(one, _), (next, _)| one.note.is_none() && next.note.is_none());
        let bytes =
            |run: &[(Entry, Position)]| run.iter().map(|(it, _)| &it.bytes[..]).collect::<Vec<_>>().concat();
        runs.map(|run| Entry { bytes: bytes(run).into(), note: run[0].0.note.clone() }).collect()
    }

    /// What another member gets when it fetches the snapshot.
    pub fn snapshot(&self) -> Files {
        let mut snapshot = self.clone();
        snapshot.truncate(self.base);
        snapshot
    }

    pub fn base(&self) -> Option<Base> {
        let noted = self.batches[..self.base].iter().rev().find_map(|(batch, _)| batch.note.as_ref());
        let membership = noted.map(|note| &note.membership).or(self.first_members.as_ref())?.clone();
        Some(Base { position: self.position(self.base), membership })
    }

    /// The log that a start finds. Batches that were not synced are lost.
    pub fn load(&mut self) -> Log {
        self.truncate(self.synced);
        let mut log = self.base().map(Log::new).unwrap_or_default();
        for (batch, _) in &self.batches[self.base..] {
            log.add_stored(batch.length(), batch.note.clone());
        }
        log
    }
}
