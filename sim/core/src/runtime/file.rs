//! Open files, and syncing them.

use std::cell::Cell;
use std::future::Future;
use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use crate::clock::Nanos;
use crate::cpu::Work;
use crate::disk::Held;
use crate::disk::{Consequence, Disk, Inode, SyncTicket};
use crate::environment::{Environment, Life};
use crate::runtime::sleep::Sleep;
use crate::world::World;
use seawall_runtime::{File, OpenMode, UnixTime};

/// An open file.
pub struct SimFile {
    world: Rc<World>,
    life: Life,
    inode: Inode,
    writable: bool,
    /// The number of appended bytes.
    appended: Rc<Cell<u64>>,
}

impl SimFile {
    pub(super) fn open(world: Rc<World>, path: &Path, mode: OpenMode) -> io::Result<SimFile> {
        let life = world.life();
        let (create, must_be_new) = (mode != OpenMode::Read, mode == OpenMode::CreateNew);
        let inode = on_disk_of(&world, life, |disk, env| disk.open(env, path, create, must_be_new))?;
        Ok(SimFile { world, life, inode, writable: create, appended: Rc::default() })
    }

    fn on_disk<T>(&self, action: impl FnOnce(&mut Disk, &mut Environment) -> io::Result<T>) -> io::Result<T> {
        on_disk_of(&self.world, self.life, action)
    }

    /// Reads or writes, which takes time.
    fn transfer(
        &self,
        call: impl FnOnce(&mut Disk, &mut Environment) -> io::Result<usize>,
    ) -> io::Result<usize> {
        self.on_disk(|disk, env| {
            call(disk, env).inspect(|bytes| super::charge(env, self.life, Work::Call(*bytes)))
        })
    }

    fn check_writable(&self) -> io::Result<()> {
        if self.writable { Ok(()) } else { Err(io::ErrorKind::PermissionDenied.into()) }
    }
}

impl File for SimFile {
    fn append(&self, bytes: &[u8]) -> io::Result<usize> {
        self.check_writable()?;
        crate::features::passwords::on_output("a file", bytes);
        let appended = self.transfer(|disk, env| disk.write_at(env, self.inode, bytes, None))?;
        self.appended.update(|before| before + appended as u64);
        Ok(appended)
    }

    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        self.transfer(|disk, env| disk.read_at(env, self.inode, buffer, offset))
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<usize> {
        self.check_writable()?;
        crate::features::passwords::on_output("a file", bytes);
        self.transfer(|disk, env| disk.write_at(env, self.inode, bytes, Some(offset)))
    }

    fn length(&self) -> io::Result<u64> {
        self.on_disk(|disk, _| disk.length(self.inode))
    }

    /// No two files of a run have the same value, which is all that the server asks of it.
    fn created_at(&self) -> Option<UnixTime> {
        let erasures =
            self.on_disk(|disk, _| Ok(disk.has_creation_times.then(|| disk.erasures()))).ok()??;
        Some(UnixTime(i64::from(self.life.node.0) << 48 | i64::from(erasures) << 32 | self.inode.0 as i64))
    }

    fn set_length(&self, length: u64) -> io::Result<()> {
        self.check_writable()?;
        self.on_disk(|disk, env| disk.set_length(env, self.inode, length))
    }

    /// Half of the syncs start late, as if no thread had been free for them.
    fn sync(&self) -> impl Future<Output = io::Result<u64>> + 'static {
        let begun = Syncing::begin(Rc::clone(&self.world), self.life, self.inode);
        let is_early = self.on_disk(|disk, _| Ok(disk.lies_about_sync(self.inode))).unwrap_or(false);
        let (world, life, appended) = (Rc::clone(&self.world), self.life, Rc::clone(&self.appended));
        let before = appended.get();
        async move {
            let (mut syncing, latency) = begun?;
            let rest = async move {
                let delay = if latency.is_multiple_of(2) { latency / 4 } else { 0 };
                let mut since = 0;
                if delay > 0 {
                    Sleep::for_nanos(Rc::clone(&syncing.world), delay).await;
                    since = appended.get() - before;
                    syncing.begin_anew()?;
                }
                Sleep::for_nanos(Rc::clone(&syncing.world), latency - delay).await;
                syncing.finish().map(|()| since)
            };
            if !is_early {
                return rest.await;
            }
            world.spawn(life, Box::pin(async move { drop(rest.await) }));
            Ok(0)
        }
    }
}

impl Drop for SimFile {
    fn drop(&mut self) {
        if self.world.is_alive(self.life) {
            self.world.on_disk(self.life.node, |disk, _| disk.close(self.inode));
        }
    }
}

/// A sync under way, which keeps its file open. If it is dropped before its end, it makes nothing durable.
struct Syncing {
    world: Rc<World>,
    life: Life,
    inode: Inode,
    ticket: Option<SyncTicket>,
}

impl Syncing {
    /// Starts a sync. Also returns how long it takes.
    fn begin(world: Rc<World>, life: Life, inode: Inode) -> io::Result<(Syncing, Nanos)> {
        let (ticket, latency) = on_disk_of(&world, life, |disk, env| {
            let begun = disk.begin_sync(env, inode)?;
            disk.keep_open(inode);
            Ok(begun)
        })?;
        Ok((Syncing { world, life, inode, ticket: Some(ticket) }, latency))
    }

    /// Makes the sync cover all data written until now.
    fn begin_anew(&mut self) -> io::Result<()> {
        let Some(ticket) = self.ticket.take() else { return Ok(()) };
        let renewed = on_disk_of(&self.world, self.life, |disk, _| disk.renew_sync(self.inode, ticket))?;
        self.ticket = Some(renewed);
        Ok(())
    }

    fn finish(&mut self) -> io::Result<()> {
        // `begin` has set the ticket, and nothing else takes it.
        let Some(ticket) = self.ticket.take() else { return Ok(()) };
        on_disk_of(&self.world, self.life, |disk, env| disk.finish_sync(env, self.inode, ticket))
    }
}

impl Drop for Syncing {
    fn drop(&mut self) {
        if !self.world.is_alive(self.life) {
            return;
        }
        self.world.on_disk(self.life.node, |disk, _| {
            self.ticket.into_iter().for_each(|ticket| disk.abandon_sync(self.inode, ticket));
            disk.close(self.inode);
        });
    }
}

/// Makes the names in a directory durable.
pub(super) fn sync_directory(path: &Path) -> impl Future<Output = io::Result<()>> + use<> {
    let (world, path) = (World::current(), PathBuf::from(path));
    let life = world.life();
    let begun = on_disk_of(&world, life, |disk, env| {
        Ok(disk.begin_directory_sync(&path)? + disk.hold.delay(Held::DirectorySync, env.now))
    });
    let sleep = begun.map(|latency| Sleep::for_nanos(Rc::clone(&world), latency));
    async move {
        sleep?.await;
        on_disk_of(&world, life, |disk, env| disk.finish_directory_sync(env, &path))
    }
}

/// Performs an operation on the disk of the node whose code runs.
pub(super) fn on_own_disk<T>(
    action: impl FnOnce(&mut Disk, &mut Environment) -> io::Result<T>,
) -> io::Result<T> {
    let world = World::current();
    on_disk_of(&world, world.life(), action)
}

fn on_disk_of<T>(
    world: &World,
    life: Life,
    action: impl FnOnce(&mut Disk, &mut Environment) -> io::Result<T>,
) -> io::Result<T> {
    if !world.is_alive(life) {
        return Err(io::ErrorKind::Interrupted.into());
    }
    let act = |disk: &mut Disk, env: &mut Environment| (action(disk, env), disk.take_consequence());
    let (result, consequence) = world.on_disk(life.node, act);
    match consequence {
        None => {}
        Some(Consequence::Crash) => world.crash(life.node),
        Some(Consequence::PowerLoss) => world.lose_power(life.node),
        Some(Consequence::Stall(latency)) => world.stall(life.node, latency),
    }
    result
}
