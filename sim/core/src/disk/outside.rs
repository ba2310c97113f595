//! Changes to a disk that the node itself does not make, such as an operator's changes or bit rot. Disk
//! faults do not apply to them.

use std::io;
use std::path::Path;

use super::Disk;
use crate::coverage::Counter;
use crate::environment::Environment;
use seawall_disk_model::Store;

impl Disk {
    /// Flips one bit at a random position of a file, in the cache and on the disk. Returns the position of
    /// its byte.
    pub fn rot(&mut self, env: &mut Environment, path: &Path) -> io::Result<Option<u64>> {
        let inode = self.store.tree.find_file(path)?;
        let length = self.content(inode)?.length();
        if length == 0 {
            return Ok(None);
        }
        let position = self.random.below(length);
        self.rot_at(env, path, position)?;
        Ok(Some(position))
    }

    /// Flips one bit of the byte at this position of a file, in the cache and on the disk.
    pub fn rot_at(&mut self, env: &mut Environment, path: &Path, position: u64) -> io::Result<()> {
        let inode = self.store.tree.find_file(path)?;
        let bit = self.random.below(8);
        self.content(inode)?.flip(position, 1 << bit);
        self.record(env, 11, position);
        self.touched_at = Some(env.now);
        env.count(Counter::BitsFlipped);
        Ok(())
    }

    /// Reads a whole file. No fault applies.
    pub fn peek(&mut self, path: &Path) -> io::Result<Vec<u8>> {
        let inode = self.store.tree.find_file(path)?;
        let content = self.content(inode)?;
        let mut bytes = vec![0; content.length() as usize];
        content.read_at(&mut bytes, 0);
        Ok(bytes)
    }

    /// Writes a whole file, and makes it durable together with its name and its directories. No fault
    /// applies.
    pub fn place(&mut self, env: &mut Environment, path: &Path, bytes: &[u8]) -> io::Result<()> {
        self.record(env, 13, bytes.len() as u64);
        self.touched_at = Some(env.now);
        let tree = &mut self.store.tree;
        tree.create_directories(path.parent().unwrap_or(Path::new("")))?;
        let inode = match tree.find_file(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => tree.create_file(tree.place(path)?)?,
            found => found?,
        };
        let content = self.store.content_or_new(inode);
        content.set_length(0);
        content.write_at(bytes, 0);
        let ticket = content.begin_sync();
        content.finish_sync(ticket);
        for directory in path.ancestors().skip(1) {
            let directory = self.store.tree.find_directory(directory)?;
            self.store.tree.sync_directory(directory);
        }
        Ok(())
    }

    /// Replaces the disk by an empty one.
    pub fn erase(&mut self, env: &mut Environment) {
        self.record(env, 12, 0);
        self.touched_at = Some(env.now);
        self.store = Store::default();
        self.paths.clear();
        self.erasures += 1;
    }

    /// How often it was replaced. The numbers of its files begin again each time.
    pub fn erasures(&self) -> u16 {
        self.erasures
    }
}
