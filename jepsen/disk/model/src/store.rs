//! Names and file contents together. A file exists as long as it has a name, would have one after power loss,
//! or is open.

use std::collections::BTreeMap;

use seawall_random::Random;

use crate::content::Content;
use crate::tree::{Inode, Tree};

/// How power loss treats data that was not synced.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct PowerLoss {
    /// Probability that an unsynced sector is kept.
    pub sector_kept: f64,
    /// Whether a file that grew has all data up to its new end, as on file systems that write the length
    /// after the data. Otherwise it may have holes, which read as zeros.
    pub tails_in_order: bool,
    /// Whether the unsynced changes of names that are kept are a first part of all, as with one journal.
    /// Otherwise any changes may be kept that do not depend on a lost one.
    pub names_in_order: bool,
}

/// How much unsynced data was left after power loss.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Remains {
    /// Unsynced changes of names that were kept.
    pub names_kept: u64,
    /// Unsynced changes of names that were lost.
    pub names_lost: u64,
    /// Unsynced sectors that were kept.
    pub sectors_kept: u64,
    /// Unsynced sectors that were lost.
    pub sectors_lost: u64,
}

/// The names and contents of all files, and which are open.
#[derive(Debug, Default)]
pub struct Store {
    /// The names. After a change that may remove the last name of a file, call [`Store::forget_unreachable`].
    pub tree: Tree,
    files: BTreeMap<Inode, Content>,
    /// Number of open handles of each file.
    handles: BTreeMap<Inode, u32>,
}

impl Store {
    /// The content of a file. Creates an empty one if there is none.
    pub fn content_or_new(&mut self, inode: Inode) -> &mut Content {
        self.files.entry(inode).or_default()
    }

    /// The content of a file, if it exists.
    pub fn content(&mut self, inode: Inode) -> Option<&mut Content> {
        self.files.get_mut(&inode)
    }

    /// The durable bytes of a file, if it exists.
    pub fn durable(&self, inode: Inode) -> Option<&[u8]> {
        self.files.get(&inode).map(Content::durable)
    }

    /// Whether the file exists.
    pub fn has(&self, inode: Inode) -> bool {
        self.files.contains_key(&inode)
    }

    /// Opens a handle. [`Store::close`] must follow.
    pub fn keep_open(&mut self, inode: Inode) {
        *self.handles.entry(inode).or_default() += 1;
    }

    /// Closes a handle. A file without a name is then removed.
    pub fn close(&mut self, inode: Inode) {
        if let Some(count) = self.handles.get_mut(&inode) {
            *count -= 1;
            if *count == 0 {
                self.handles.remove(&inode);
                self.forget_unreachable();
            }
        }
    }

    /// Closes all handles and ends all syncs without effect, because the process has ended.
    pub fn close_all(&mut self) {
        self.files.values_mut().for_each(Content::abandon_syncs);
        self.handles.clear();
        self.forget_unreachable();
    }

    /// Bytes in use by files that have a name or are open.
    pub fn used_bytes(&self) -> u64 {
        self.files.values().map(Content::length).sum()
    }

    /// Number of bytes that can be written to a file from a position on, if the disk has this capacity.
    pub fn room_at(&self, inode: Inode, offset: u64, capacity_bytes: u64) -> usize {
        if capacity_bytes == u64::MAX {
            return usize::MAX;
        }
        let free = capacity_bytes.saturating_sub(self.used_bytes());
        let end = self.files.get(&inode).map_or(0, Content::length) + free;
        end.saturating_sub(offset) as usize
    }

    /// Loses power. What is durable becomes the live state, and no file is open any more.
    pub fn lose_power(&mut self, random: &mut Random, how: &PowerLoss) -> Remains {
        let (kept, lost) = self.tree.lose_power(random, how.names_in_order);
        let mut remains = Remains { names_kept: kept as u64, names_lost: lost as u64, ..Remains::default() };
        for content in self.files.values_mut() {
            let (kept, lost) = content.lose_power(random, how.sector_kept, how.tails_in_order);
            remains.sectors_kept += kept;
            remains.sectors_lost += lost;
        }
        self.handles.clear();
        self.forget_unreachable();
        remains
    }

    /// Removes files that have neither a name nor a handle.
    pub fn forget_unreachable(&mut self) {
        let named = self.tree.named_files();
        self.files.retain(|inode, _| named.contains(inode) || self.handles.contains_key(inode));
    }
}
