//! The files of one member, and the work on them that has not ended yet.

use bytes::Bytes;
use seawall_ha::group::raft::{Ballot, Input};
use seawall_ha::group::{Base, Entry, Log, Note, Position};

/// An entry, and where it ends.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Stored {
    pub entry: Entry,
    pub end: Position,
}

/// A change of the log's files. A restart before its end leaves them as they were.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum FileChange {
    Truncate(u64),
    Install(Vec<Stored>),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Disk {
    founding: Base,
    has_log: bool,
    pub ballot: Ballot,
    /// Ballots that are being saved, the oldest first.
    pub saves: Vec<Ballot>,
    /// All entries since the founding. A snapshot is modelled as the entries that it stands for.
    pub entries: Vec<Stored>,
    /// How many entries the snapshot covers.
    pub compacted: usize,
    /// How many entries survive a restart.
    pub synced: usize,
    pub change: Option<FileChange>,
}

/// Reading.
impl Disk {
    /// How many entries end at or before an offset.
    pub fn count_until(&self, offset: u64) -> usize {
        self.entries.partition_point(|stored| stored.end.offset <= offset)
    }

    /// What a snapshot of these entries says about itself.
    pub fn base_after(&self, entries: &[Stored]) -> Base {
        let note = entries.iter().rev().find_map(|stored| stored.entry.note.as_ref());
        Base {
            position: entries.last().map_or(self.founding.position, |stored| stored.end),
            membership: note.map_or(&self.founding.membership, |note| &note.membership).clone(),
        }
    }

    /// The entries in the files after an offset.
    pub fn read(&self, from: u64) -> Vec<Entry> {
        let synced = self.entries[..self.synced].iter().skip(self.count_until(from));
        synced.map(|stored| stored.entry.clone()).collect()
    }

    pub fn has_log_work(&self) -> bool {
        self.change.is_some() || self.synced < self.entries.len()
    }

    /// The log as a start reads it.
    pub fn load(&self) -> Log {
        if !self.has_log {
            return Log::default();
        }
        let (snapshot, rest) = self.entries.split_at(self.compacted);
        let mut log = Log::new(self.base_after(snapshot));
        rest.iter().for_each(|Stored { entry, .. }| log.add_stored(entry.length(), entry.note.clone()));
        log
    }
}

/// Changing.
impl Disk {
    pub fn new(founding: Base, has_log: bool) -> Disk {
        let (saves, entries) = (Vec::new(), Vec::new());
        Disk {
            founding,
            has_log,
            ballot: Ballot::default(),
            saves,
            entries,
            compacted: 0,
            synced: 0,
            change: None,
        }
    }

    pub fn write(&mut self, bytes: Bytes) {
        assert!(self.has_log && self.change.is_none(), "a write needs files that stay");
        let note = bytes.trim_ascii_end().rsplit(|byte| *byte == b'\n').next().and_then(Note::parse);
        let entry = Entry { bytes, note };
        let end = entry.end(self.base_after(&self.entries).position);
        self.entries.push(Stored { entry, end });
    }

    pub fn finish_save(&mut self) -> Input {
        self.ballot = self.saves.remove(0);
        Input::Saved(self.ballot)
    }

    /// Ends a change of the files, or syncs one entry. So a restart can keep any prefix of what was written.
    pub fn finish_log_work(&mut self) -> Input {
        match self.change.take() {
            Some(FileChange::Truncate(offset)) => self.truncate(offset),
            Some(FileChange::Install(snapshot)) => self.install(snapshot),
            None => {
                self.synced += 1;
                Input::Synced(self.entries[self.synced - 1].end.offset)
            }
        }
    }

    fn truncate(&mut self, offset: u64) -> Input {
        self.synced = self.count_until(offset);
        self.entries.truncate(self.synced);
        assert!(self.synced >= self.compacted, "a snapshot is truncated");
        assert!(self.base_after(&self.entries).position.offset == offset, "an entry is cut in two");
        Input::Truncated
    }

    fn install(&mut self, snapshot: Vec<Stored>) -> Input {
        (self.has_log, self.compacted, self.synced) = (true, snapshot.len(), snapshot.len());
        self.entries = snapshot;
        Input::Installed(self.base_after(&self.entries))
    }

    pub fn lose_unsynced(&mut self) {
        self.saves.clear();
        self.entries.truncate(self.synced);
        self.change = None;
    }
}
