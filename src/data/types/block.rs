//! Nodes of long lists and streams that the file of cold values has taken over.
//!
//! A [`Block`] stands for bytes that never change. The file decides whether they are in memory, and frees them with the last
//! clone. So a value that has blocks can be renamed, copied, frozen and dropped like any other. To change a node, its value
//! reads the block and makes a new one.
//!
//! Lists and streams are `Send`, and the file is not. So a block names its file by a number, and can only be read on the
//! thread of its server, while that server exists.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::{Rc, Weak};
use std::sync::atomic::{AtomicU32, Ordering};

/// What keeps the bytes of blocks. It never gives two blocks the same ID.
pub(crate) trait BlockFile {
    /// `None` if a node of this size has to stay in its value.
    fn add(&self, bytes: &[u8]) -> Option<u64>;
    /// The block has got another clone.
    fn share(&self, id: u64, bytes: usize);
    /// A clone has been dropped.
    fn release(&self, id: u64, bytes: usize);
    /// [`Block::read`]
    fn read(&self, id: u64, stand_in: &dyn Fn() -> Vec<u8>) -> Rc<[u8]>;
    /// [`Block::read_ahead`]
    fn read_ahead(&self, id: u64);
}

thread_local!(static FILES: RefCell<BTreeMap<FileId, Weak<dyn BlockFile>>> = RefCell::default());

/// The files that a thread knows. Another thread needs them while it has the keyspace.
#[derive(Default)]
pub struct KnownFiles(BTreeMap<FileId, Weak<dyn BlockFile>>);

impl KnownFiles {
    /// Those of this thread.
    pub fn here() -> KnownFiles {
        KnownFiles(FILES.with_borrow(Clone::clone))
    }

    /// Exchanges them with those of this thread.
    pub fn swap(&mut self) {
        FILES.with_borrow_mut(|own| std::mem::swap(own, &mut self.0));
    }
}

/// Names a file. It is unique in the process, so that a block never reaches the file of another server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct FileId(u32);

impl FileId {
    pub fn register(file: Weak<dyn BlockFile>) -> FileId {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let id = FileId(COUNT.fetch_add(1, Ordering::Relaxed));
        FILES.with_borrow_mut(|files| {
            files.retain(|_, it| it.strong_count() > 0);
            files.insert(id, file);
        });
        id
    }

    fn get(self) -> Option<Rc<dyn BlockFile>> {
        FILES.try_with(|files| files.borrow().get(&self)?.upgrade()).ok()?
    }
}

/// Which values give their nodes to a file.
#[doc(hidden)]
#[derive(Clone, Copy, Debug)]
pub struct BlockRules {
    pub(crate) file: FileId,
    /// A list with less memory keeps its nodes.
    pub(crate) list_bytes_min: usize,
    /// A stream whose nodes have less memory keeps them.
    pub(crate) stream_bytes_min: usize,
}

/// A value has this while it gives its inner nodes to a file.
#[derive(Clone, Debug)]
pub(super) struct BlockUse {
    pub file: FileId,
    /// The sum of the lengths of its blocks.
    pub bytes: usize,
}

impl BlockUse {
    /// A value that has lost its last block and is short again keeps its nodes, so that it can be spilled whole.
    pub fn has_to_change(present: Option<&BlockUse>, is_long: bool) -> bool {
        present.map_or(is_long, |it| it.bytes == 0 && !is_long)
    }
}

#[derive(Debug)]
pub(super) struct Block {
    id: u64,
    file: FileId,
    bytes: u32,
}

impl Block {
    /// `None` if the file takes no block of this size.
    pub fn new(file: FileId, bytes: &[u8]) -> Option<Block> {
        let length = u32::try_from(bytes.len()).ok()?;
        Some(Block { id: file.get()?.add(bytes)?, file, bytes: length })
    }

    pub fn bytes(&self) -> usize {
        self.bytes as usize
    }

    /// The whole node waits if the block is cold. If it is lost, the process ends. A simulated one first runs its command to
    /// the end, of which nothing leaves it. For that, `stand_in` makes a node with as many elements.
    pub fn read(&self, stand_in: impl Fn() -> Vec<u8>) -> Rc<[u8]> {
        self.file.get().map_or_else(|| stand_in().into(), |file| file.read(self.id, &stand_in))
    }

    /// Begins a read in the background, if the block is cold and there is room.
    pub fn read_ahead(&self) {
        self.file.get().into_iter().for_each(|file| file.read_ahead(self.id));
    }
}

impl Clone for Block {
    fn clone(&self) -> Block {
        self.file.get().into_iter().for_each(|file| file.share(self.id, self.bytes()));
        Block { ..*self }
    }
}

impl Drop for Block {
    #[inline(never)]
    fn drop(&mut self) {
        self.file.get().into_iter().for_each(|file| file.release(self.id, self.bytes()));
    }
}

/// The number of blocks that are read ahead of the consumer of a queue.
pub(crate) const BLOCKS_AHEAD: usize = 8;
