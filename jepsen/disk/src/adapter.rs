//! Answers the kernel's FUSE requests. The kernel caches neither names nor contents, so the effects of power
//! loss and bit rot are visible at once.
//!
//! Owners, permissions and times are not stored. Operations that are missing here (links, extended
//! attributes, devices) are refused by the kernel, or done by the kernel itself, such as file locks.

use std::ffi::OsStr;
use std::io;
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::time::{Duration, SystemTime};

use fuser::{
    Errno, FileAttr, FileHandle, FileType, Filesystem, FopenFlags, Generation, INodeNo, LockOwner, Mode,
    OpenFlags, Owner, RenameFlags, ReplyAttr, ReplyCreate, ReplyData, ReplyDirectory, ReplyEmpty, ReplyEntry,
    ReplyOpen, ReplyStatfs, ReplyWrite, Request, SecurityContext, SetAttr, WriteFlags,
};

use nix::fcntl::OFlag;

use crate::volume::{Entry, Sync, Volume};

/// How long the kernel may cache names and lengths.
const REMEMBERED: Duration = Duration::ZERO;
/// The block size that is reported to programs.
const BLOCK_BYTES: u32 = 4096;
/// The number of blocks that is reported for an unlimited disk.
const BLOCKS_MAX: u64 = 1 << 40;

/// A volume, and a signal for the threads that wait for its syncs.
#[derive(Debug)]
pub struct Shared {
    volume: Mutex<Volume>,
    power: Condvar,
}

impl Shared {
    /// Shares a volume between the mount and its handle.
    pub fn new(volume: Volume) -> Arc<Shared> {
        Arc::new(Shared { volume: Mutex::new(volume), power: Condvar::new() })
    }

    /// Locks the volume. Requests from the kernel wait meanwhile.
    pub fn volume(&self) -> MutexGuard<'_, Volume> {
        self.volume.lock().expect("no thread panics while it holds the volume")
    }

    /// Wakes the threads that wait for a sync, because power loss has interrupted it.
    pub fn wake(&self) {
        self.power.notify_all();
    }

    /// Waits for the duration of a sync, or until power is lost, and ends the sync.
    fn sit_out(&self, sync: Sync) -> io::Result<()> {
        let goes_on = |volume: &mut Volume| volume.has_power_since(&sync);
        let waited = self.power.wait_timeout_while(self.volume(), sync.lasting, goes_on);
        waited.expect("no thread panics while it holds the volume").0.finish_sync(sync)
    }
}

/// The FUSE file system for a volume.
#[derive(Debug)]
pub struct Adapter {
    shared: Arc<Shared>,
    /// The time that is reported for all files.
    mounted: SystemTime,
}

impl Adapter {
    /// Serves this volume.
    pub fn new(shared: Arc<Shared>) -> Adapter {
        Adapter { shared, mounted: SystemTime::now() }
    }

    fn attributes(&self, entry: &Entry) -> FileAttr {
        FileAttr {
            ino: INodeNo(entry.number),
            size: entry.length,
            blocks: entry.length.div_ceil(512),
            atime: self.mounted,
            mtime: self.mounted,
            ctime: self.mounted,
            crtime: self.mounted,
            kind: if entry.is_directory { FileType::Directory } else { FileType::RegularFile },
            perm: if entry.is_directory { 0o755 } else { 0o644 },
            nlink: 1,
            uid: 0,
            gid: 0,
            rdev: 0,
            blksize: BLOCK_BYTES,
            flags: 0,
        }
    }

    /// A slow sync waits on its own thread, so that other requests are served meanwhile.
    fn sync(&self, number: INodeNo, answer: impl FnOnce(io::Result<()>) + Send + 'static) {
        let begun = self.shared.volume().begin_sync(number.0);
        match begun {
            Ok(sync) if sync.lasting > Duration::ZERO => {
                let shared = Arc::clone(&self.shared);
                std::thread::spawn(move || answer(shared.sit_out(sync)));
            }
            begun => answer(begun.and_then(|sync| self.shared.volume().finish_sync(sync))),
        }
    }

    fn introduce(&self, reply: ReplyEntry, found: io::Result<Entry>) {
        match found {
            Ok(entry) => reply.entry(&REMEMBERED, &self.attributes(&entry), Generation(0)),
            Err(error) => reply.error(number_of(&error)),
        }
    }

    fn describe(&self, reply: ReplyAttr, found: io::Result<Entry>) {
        match found {
            Ok(entry) => reply.attr(&REMEMBERED, &self.attributes(&entry)),
            Err(error) => reply.error(number_of(&error)),
        }
    }
}

fn acknowledge(reply: ReplyEmpty, done: io::Result<()>) {
    match done {
        Ok(()) => reply.ok(),
        Err(error) => reply.error(number_of(&error)),
    }
}

/// The errno value for an error.
fn number_of(error: &io::Error) -> Errno {
    match error.kind() {
        io::ErrorKind::NotFound => Errno::ENOENT,
        io::ErrorKind::AlreadyExists => Errno::EEXIST,
        io::ErrorKind::NotADirectory => Errno::ENOTDIR,
        io::ErrorKind::IsADirectory => Errno::EISDIR,
        io::ErrorKind::DirectoryNotEmpty => Errno::ENOTEMPTY,
        io::ErrorKind::StorageFull => Errno::ENOSPC,
        io::ErrorKind::FileTooLarge => Errno::EFBIG,
        io::ErrorKind::InvalidFilename | io::ErrorKind::InvalidInput => Errno::EINVAL,
        _ => Errno::EIO,
    }
}

/// File names must be UTF-8 here.
fn text(name: &OsStr) -> io::Result<&str> {
    name.to_str().ok_or_else(|| io::ErrorKind::InvalidFilename.into())
}

impl Filesystem for Adapter {
    fn lookup(&self, _: &Request, directory: INodeNo, name: &OsStr, reply: ReplyEntry) {
        self.introduce(reply, text(name).and_then(|name| self.shared.volume().look_up(directory.0, name)));
    }

    fn getattr(&self, _: &Request, number: INodeNo, _: Option<FileHandle>, reply: ReplyAttr) {
        self.describe(reply, self.shared.volume().inspect(number.0));
    }

    fn setattr(
        &self,
        _: &Request,
        number: INodeNo,
        changes: SetAttr,
        _: Option<FileHandle>,
        _kill_suid_gid: bool,
        reply: ReplyAttr,
    ) {
        let mut volume = self.shared.volume();
        let done = changes.size.map_or(Ok(()), |length| volume.set_length(number.0, length));
        self.describe(reply, done.and_then(|()| volume.inspect(number.0)));
    }

    fn mkdir(
        &self,
        _: &Request,
        directory: INodeNo,
        name: &OsStr,
        _mode: Mode,
        _umask: Mode,
        _: Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyEntry,
    ) {
        let made = text(name).and_then(|name| self.shared.volume().create_directory(directory.0, name));
        self.introduce(reply, made);
    }

    fn unlink(&self, _: &Request, directory: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        acknowledge(reply, text(name).and_then(|name| self.shared.volume().remove_file(directory.0, name)));
    }

    fn rmdir(&self, _: &Request, directory: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        acknowledge(
            reply,
            text(name).and_then(|name| self.shared.volume().remove_directory(directory.0, name)),
        );
    }

    fn rename(
        &self,
        _: &Request,
        directory: INodeNo,
        name: &OsStr,
        new_directory: INodeNo,
        new_name: &OsStr,
        flags: RenameFlags,
        _: Option<Owner>,
        reply: ReplyEmpty,
    ) {
        if !(flags - RenameFlags::RENAME_NOREPLACE).is_empty() {
            return reply.error(Errno::EINVAL);
        }
        let may_replace = flags.is_empty();
        let rename = || {
            let (from, to) = ((directory.0, text(name)?), (new_directory.0, text(new_name)?));
            self.shared.volume().rename(from, to, may_replace)
        };
        acknowledge(reply, rename());
    }

    fn create(
        &self,
        _: &Request,
        directory: INodeNo,
        name: &OsStr,
        _mode: Mode,
        _umask: Mode,
        _: OpenFlags,
        _kill_suid_gid: bool,
        _: Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyCreate,
    ) {
        match text(name).and_then(|name| self.shared.volume().create(directory.0, name)) {
            Ok(entry) => {
                let attributes = self.attributes(&entry);
                reply.created(
                    &REMEMBERED,
                    &attributes,
                    Generation(0),
                    FileHandle(0),
                    FopenFlags::FOPEN_DIRECT_IO,
                );
            }
            Err(error) => reply.error(number_of(&error)),
        }
    }

    fn open(&self, _: &Request, number: INodeNo, _: OpenFlags, _kill_suid_gid: bool, reply: ReplyOpen) {
        match self.shared.volume().open(number.0) {
            Ok(()) => reply.opened(FileHandle(0), FopenFlags::FOPEN_DIRECT_IO),
            Err(error) => reply.error(number_of(&error)),
        }
    }

    fn release(
        &self,
        _: &Request,
        number: INodeNo,
        _: FileHandle,
        _: OpenFlags,
        _: Option<LockOwner>,
        _flush: bool,
        reply: ReplyEmpty,
    ) {
        self.shared.volume().close(number.0);
        reply.ok();
    }

    fn read(
        &self,
        _: &Request,
        number: INodeNo,
        _: FileHandle,
        offset: u64,
        size: u32,
        _: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyData,
    ) {
        let read = self.shared.volume().read_at(number.0, size as usize, offset);
        match read {
            Ok(bytes) => reply.data(&bytes),
            Err(error) => reply.error(number_of(&error)),
        }
    }

    fn write(
        &self,
        _: &Request,
        number: INodeNo,
        _: FileHandle,
        offset: u64,
        bytes: &[u8],
        _: WriteFlags,
        flags: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyWrite,
    ) {
        let written = self.shared.volume().write_at(number.0, bytes, offset);
        match written {
            // The file was opened with O_SYNC or O_DSYNC. With FUSE the file system has to sync it.
            Ok(count) if flags.0 & OFlag::O_DSYNC.bits() != 0 => self.sync(number, move |done| match done {
                Ok(()) => reply.written(count as u32),
                Err(error) => reply.error(number_of(&error)),
            }),
            Ok(count) => reply.written(count as u32),
            Err(error) => reply.error(number_of(&error)),
        }
    }

    fn fsync(&self, _: &Request, number: INodeNo, _: FileHandle, _datasync: bool, reply: ReplyEmpty) {
        self.sync(number, |done| acknowledge(reply, done));
    }

    fn fsyncdir(&self, _: &Request, number: INodeNo, _: FileHandle, _datasync: bool, reply: ReplyEmpty) {
        self.sync(number, |done| acknowledge(reply, done));
    }

    fn readdir(&self, _: &Request, number: INodeNo, _: FileHandle, offset: u64, mut reply: ReplyDirectory) {
        let listed = self.shared.volume().list(number.0);
        let names = match listed {
            Ok(names) => names,
            Err(error) => return reply.error(number_of(&error)),
        };
        for (position, (name, entry)) in (1..).zip(&names).skip(offset as usize) {
            if reply.add(INodeNo(entry.number), position, self.attributes(entry).kind, name) {
                break;
            }
        }
        reply.ok();
    }

    fn statfs(&self, _: &Request, _: INodeNo, reply: ReplyStatfs) {
        let volume = self.shared.volume();
        let block = u64::from(BLOCK_BYTES);
        let all = (volume.settings.capacity_bytes / block).min(BLOCKS_MAX);
        let free = all.saturating_sub(volume.used_bytes().div_ceil(block));
        reply.statfs(all, free, free, u64::MAX, u64::MAX, BLOCK_BYTES, 255, BLOCK_BYTES);
    }
}
