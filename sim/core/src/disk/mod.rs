//! A node's disk, with its faults. The data model is in [`seawall_disk_model`]: what is on the disk, what a
//! sync makes durable and what power loss leaves. Tests with real servers use the same model. A crash of the
//! process alone loses nothing.
//!
//! - `trap`: faults that wait for one particular operation
//! - `hold`: one operation that ends late
//! - `passage`: applies traps and random faults to an operation
//! - `outside`: changes to the disk that the node does not make itself
//! - `remains`: what a power loss would leave, for observers
//! - `ssd`: a second device, for cold values
//!
//! This module connects them with the trace and the counters.

mod hold;
mod outside;
mod passage;
mod remains;
#[doc(hidden)]
pub mod ssd;
mod trap;

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use crate::clock::Nanos;
use crate::coverage::Counter;
use crate::environment::Environment;
use crate::options::DiskSettings;
use crate::random::Random;
use crate::trace::Kind;
pub(crate) use hold::{Held, Hold};
use passage::Passage;
pub use passage::{Consequence, Trouble};
use seawall_disk_model::{Content, Store};
pub use seawall_disk_model::{Inode, SECTOR_BYTES, SyncTicket};
pub use trap::{Effect, Operation, Strike, Trap, When};

/// The largest file in bytes. Its content is held in memory twice.
const FILE_BYTES_MAX: u64 = 1 << 34;

/// The number of EIO on Linux.
const EIO: i32 = 5;

/// The disk of one node.
#[derive(Debug)]
pub struct Disk {
    /// Its settings, which may change at any time.
    pub settings: DiskSettings,
    pub(crate) ssd: ssd::Ssd,
    /// What it holds while no fault makes it full.
    #[doc(hidden)]
    pub size_bytes: u64,
    pub(crate) hold: Hold,
    store: Store,
    /// The path by which each file was last opened or renamed. Traps match it.
    paths: BTreeMap<Inode, String>,
    traps: Vec<Trap>,
    strikes: Vec<Strike>,
    troubles: Vec<Trouble>,
    /// When an operation last failed.
    failed_at: Nanos,
    /// When the disk was last changed from outside.
    touched_at: Option<Nanos>,
    erasures: u16,
    /// Whether its file system tells when a file was created. Without that, a copy looks like the original.
    pub has_creation_times: bool,
    /// A file that was replaced by one whose content was not durable.
    pub(crate) replaced_early: Option<String>,
    consequence: Option<Consequence>,
    random: Random,
    number: u64,
}

impl Disk {
    /// An empty disk. `number` identifies it in the trace.
    pub fn new(settings: DiskSettings, random: Random, number: u64) -> Disk {
        Disk {
            settings,
            ssd: ssd::Ssd::default(),
            size_bytes: u64::MAX,
            hold: Hold::default(),
            store: Store::default(),
            paths: BTreeMap::new(),
            traps: Vec::new(),
            strikes: Vec::new(),
            troubles: Vec::new(),
            failed_at: 0,
            touched_at: None,
            erasures: 0,
            has_creation_times: true,
            replaced_early: None,
            consequence: None,
            random,
            number,
        }
    }

    /// Opens a file. The two flags say whether it may or must be a new one. Each call needs a later
    /// [`Disk::close`].
    pub fn open(
        &mut self,
        env: &mut Environment,
        path: &Path,
        create: bool,
        must_be_new: bool,
    ) -> io::Result<Inode> {
        let inode = match self.store.tree.find_file(path) {
            Ok(_) if must_be_new => return Err(io::ErrorKind::AlreadyExists.into()),
            Err(error) if error.kind() == io::ErrorKind::NotFound && create => {
                let passage = self.enter(env, Operation::Create, &text(path))?;
                self.room_for_name(env)?;
                let inode = self.store.tree.create_file(self.store.tree.place(path)?)?;
                self.store.content_or_new(inode);
                self.leave(passage);
                inode
            }
            found => found?,
        };
        self.paths.insert(inode, text(path));
        self.keep_open(inode);
        self.record(env, 1, inode.0);
        Ok(inode)
    }

    /// Adds a handle to an open file. Each call needs a later [`Disk::close`].
    pub fn keep_open(&mut self, inode: Inode) {
        self.store.keep_open(inode);
    }

    /// Closes a handle.
    pub fn close(&mut self, inode: Inode) {
        self.store.close(inode);
        self.forget_paths();
    }

    /// Closes all handles, because the process has ended.
    pub fn close_all(&mut self) {
        self.store.close_all();
        self.forget_paths();
    }

    /// Reads at an offset. Returns the number of bytes.
    pub fn read_at(
        &mut self,
        env: &mut Environment,
        inode: Inode,
        buffer: &mut [u8],
        offset: u64,
    ) -> io::Result<usize> {
        let path = self.path_of(inode);
        let passage = self.enter(env, Operation::Read, &path)?;
        self.record(env, 14, offset);
        let mut limit = buffer.len();
        if self.random.chance(self.settings.short_io) {
            limit = self.random.shorter(limit);
        }
        let count = self.content(inode)?.read_at(&mut buffer[..limit], offset);
        let latency = self.random.nanos(&self.settings.read_latency);
        self.stall(env, latency);
        self.leave(passage);
        Ok(count)
    }

    /// Writes at an offset, or at the end of the file if there is none. Returns the number of bytes.
    pub fn write_at(
        &mut self,
        env: &mut Environment,
        inode: Inode,
        bytes: &[u8],
        offset: Option<u64>,
    ) -> io::Result<usize> {
        let path = self.path_of(inode);
        let passage = self.enter(env, Operation::Write, &path)?;
        let length = self.content(inode)?.length();
        let offset = offset.unwrap_or(length);
        let mut count = self.length_taken(env, inode, bytes.len(), offset)?;
        match passage {
            Passage::Midway(_) => count = self.random.below(count as u64 + 1) as usize,
            Passage::Full => count = count.min((offset.next_multiple_of(SECTOR_BYTES) - offset) as usize),
            Passage::Free | Passage::Last(_) => {}
        }
        if count == 0 && passage == Passage::Full {
            env.count(Counter::DiskFull);
            self.note_error(env);
            return Err(io::ErrorKind::StorageFull.into());
        }
        env.count(Counter::FileWrites);
        self.record(env, 2, inode.0);
        env.trace.bytes(&bytes[..count]);
        match self.settings.lies.forgery {
            Some(forge) => self.content(inode)?.write_at(&forge(&path, &bytes[..count]), offset),
            None => self.content(inode)?.write_at(&bytes[..count], offset),
        }
        let latency = self.random.nanos(&self.settings.write_latency) + self.hold.delay(Held::Write, env.now);
        self.stall(env, latency);
        self.leave(passage);
        Ok(count)
    }

    /// The length of a file in bytes.
    pub fn length(&mut self, inode: Inode) -> io::Result<u64> {
        Ok(self.content(inode)?.length())
    }

    /// Truncates a file, or extends it with zeros.
    pub fn set_length(&mut self, env: &mut Environment, inode: Inode, length: u64) -> io::Result<()> {
        let path = self.path_of(inode);
        let passage = self.enter(env, Operation::SetLength, &path)?;
        let now = self.content(inode)?.length();
        if length > FILE_BYTES_MAX {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        if length > now && self.room_at(inode, now) < (length - now) as usize {
            env.count(Counter::DiskFull);
            self.note_error(env);
            return Err(io::ErrorKind::StorageFull.into());
        }
        self.record(env, 3, length);
        self.content(inode)?.set_length(length);
        self.leave(passage);
        Ok(())
    }

    /// Starts a sync of a file. The data written so far are durable when [`Disk::finish_sync`] succeeds. Also
    /// returns how long the sync takes.
    pub fn begin_sync(&mut self, env: &mut Environment, inode: Inode) -> io::Result<(SyncTicket, Nanos)> {
        self.record(env, 4, inode.0);
        let latency = self.random.nanos(&self.settings.sync_latency) + self.hold.delay(Held::Sync, env.now);
        self.note_sync(env, latency);
        Ok((self.content(inode)?.begin_sync(), latency))
    }

    /// Starts a pending sync again, so that it covers all data written until now.
    pub fn renew_sync(&mut self, inode: Inode, ticket: SyncTicket) -> io::Result<SyncTicket> {
        let content = self.content(inode)?;
        content.abandon_sync(ticket);
        Ok(content.begin_sync())
    }

    /// Completes a sync.
    pub fn finish_sync(&mut self, env: &mut Environment, inode: Inode, ticket: SyncTicket) -> io::Result<()> {
        self.record(env, 5, inode.0);
        let path = self.path_of(inode);
        let entered = self.enter(env, Operation::Sync, &path);
        let content = self.content(inode)?;
        match entered {
            Ok(passage) => {
                content.finish_sync(ticket);
                env.count(Counter::FileSyncs);
                self.leave(passage);
                Ok(())
            }
            // The process has just ended and gets no result, so no data are given up either.
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {
                content.abandon_sync(ticket);
                Err(error)
            }
            Err(error) => {
                content.fail_sync(ticket);
                if self.settings.lies.sync_errors_hidden { Ok(()) } else { Err(error) }
            }
        }
    }

    /// Whether a sync of this file is reported as successful before it is done.
    pub fn lies_about_sync(&self, inode: Inode) -> bool {
        let name = self.settings.lies.sync_reported_early;
        name.is_some_and(|name| self.path_of(inode).contains(name))
    }

    /// Cancels a sync that nothing waits for any more. It makes nothing durable.
    pub fn abandon_sync(&mut self, inode: Inode, ticket: SyncTicket) {
        if let Some(content) = self.store.content(inode) {
            content.abandon_sync(ticket);
        }
    }

    /// How long a sync of this directory takes. Fails if there is no such directory.
    pub fn begin_directory_sync(&mut self, path: &Path) -> io::Result<Nanos> {
        self.store.tree.find_directory(path)?;
        Ok(self.random.nanos(&self.settings.sync_latency))
    }

    /// Makes the names in a directory durable.
    pub fn finish_directory_sync(&mut self, env: &mut Environment, path: &Path) -> io::Result<()> {
        let directory = self.store.tree.find_directory(path)?;
        self.record(env, 6, directory.0);
        match self.enter(env, Operation::DirectorySync, &text(path)) {
            Ok(passage) => {
                if !self.settings.lies.directory_sync_skipped {
                    self.store.tree.sync_directory(directory);
                }
                self.forget_unreachable();
                env.count(Counter::DirectorySyncs);
                self.leave(passage);
                Ok(())
            }
            Err(error)
                if error.kind() != io::ErrorKind::Interrupted && self.settings.lies.sync_errors_hidden =>
            {
                Ok(())
            }
            Err(error) => Err(error),
        }
    }

    /// Renames a file or directory. An existing file with the new name is replaced.
    pub fn rename(&mut self, env: &mut Environment, from: &Path, to: &Path) -> io::Result<()> {
        let passage = self.enter(env, Operation::Rename, &text(to))?;
        self.note_replacement(from, to);
        let tree = &mut self.store.tree;
        tree.rename(tree.place(from)?, tree.place(to)?)?;
        if let Ok(inode) = tree.find_file(to) {
            self.paths.insert(inode, text(to));
        }
        self.record(env, 7, 0);
        self.forget_unreachable();
        self.leave(passage);
        Ok(())
    }

    /// Removes a file.
    pub fn remove(&mut self, env: &mut Environment, path: &Path) -> io::Result<()> {
        let passage = self.enter(env, Operation::Remove, &text(path))?;
        self.store.tree.remove_file(self.store.tree.place(path)?)?;
        self.record(env, 8, 0);
        self.forget_unreachable();
        self.leave(passage);
        Ok(())
    }

    /// The names in a directory, sorted.
    pub fn list(&self, path: &Path) -> io::Result<Vec<String>> {
        let directory = self.store.tree.find_directory(path)?;
        Ok(self.store.tree.list(directory).map(|(name, _)| name.to_owned()).collect())
    }

    /// Creates a directory, and its parents if they are missing.
    pub fn create_directory(&mut self, env: &mut Environment, path: &Path) -> io::Result<()> {
        let passage = self.enter(env, Operation::CreateDirectory, &text(path))?;
        self.room_for_name(env)?;
        self.record(env, 9, 0);
        self.store.tree.create_directories(path)?;
        self.leave(passage);
        Ok(())
    }

    /// Bytes in use by all files that have a name or an open handle.
    pub fn used_bytes(&self) -> u64 {
        self.store.used_bytes()
    }

    /// Drops unsynced data at random. What is left is what the kernel shows after the next boot.
    pub fn lose_power(&mut self, env: &mut Environment) {
        self.record(env, 10, 0);
        let remains = self.store.lose_power(&mut self.random, &self.settings.power_loss);
        env.coverage.add(Counter::NamesKept, remains.names_kept);
        env.coverage.add(Counter::NamesLost, remains.names_lost);
        env.coverage.add(Counter::SectorsKept, remains.sectors_kept);
        env.coverage.add(Counter::SectorsLost, remains.sectors_lost);
        self.forget_paths();
    }

    fn content(&mut self, inode: Inode) -> io::Result<&mut Content> {
        self.store.content(inode).ok_or_else(|| io::Error::from_raw_os_error(EIO))
    }

    /// The number of bytes that a write stores: as many as fit, or fewer at random.
    fn length_taken(
        &mut self,
        env: &mut Environment,
        inode: Inode,
        asked: usize,
        offset: u64,
    ) -> io::Result<usize> {
        if offset.saturating_add(asked as u64) > FILE_BYTES_MAX {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        let mut count = asked.min(self.room_at(inode, offset));
        if count == 0 && asked > 0 {
            env.count(Counter::DiskFull);
            self.note_error(env);
            return Err(io::ErrorKind::StorageFull.into());
        }
        if self.random.chance(self.settings.short_io) {
            count = self.random.shorter(count);
        }
        env.coverage.add(Counter::DiskShortWrites, u64::from(count < asked));
        Ok(count)
    }

    fn room_at(&self, inode: Inode, offset: u64) -> usize {
        self.store.room_at(inode, offset, self.capacity_bytes())
    }

    pub(crate) fn capacity_bytes(&self) -> u64 {
        self.settings.capacity_bytes.min(self.size_bytes)
    }

    fn path_of(&self, inode: Inode) -> String {
        self.paths.get(&inode).cloned().unwrap_or_default()
    }

    fn forget_unreachable(&mut self) {
        self.store.forget_unreachable();
        self.forget_paths();
    }

    fn forget_paths(&mut self) {
        self.paths.retain(|inode, _| self.store.has(*inode));
    }

    fn record(&self, env: &mut Environment, operation: u64, detail: u64) {
        env.record(Kind::Disk, self.number << 8 | operation, detail);
    }
}

fn text(path: &Path) -> String {
    path.to_string_lossy().into_owned()
}
