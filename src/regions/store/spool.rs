//! Keeps the staged operations of a merge in a temporary file, so that a merge needs little memory.
//!
//! The table `STAGED` then has a *reference* in place of an item: its offset and length. That is shorter than any item,
//! which begins with a whole dot. The file only grows, and ends with its merge.

use std::cell::{Cell, RefCell};

use xxhash_rust::xxh3::xxh3_64;

use crate::format::codec::{Buffer, Input, Output};

const ITEM_BYTES_MIN: usize = 16;
const CHECKSUM_BYTES: usize = 4;

/// An empty file that nothing else uses. The node provides it.
#[doc(hidden)]
pub trait MergeFile {
    /// False unless all bytes were written.
    fn write_at(&self, bytes: &[u8], offset: u64) -> bool;
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> Result<(), String>;
    /// Must end the process, and let nothing more leave it. The version vector covers writes that are lost now.
    fn on_loss(&self, why: &str);
}

/// Takes the place of a file, for a load that has none.
#[derive(Default)]
pub struct InMemory(RefCell<Vec<u8>>);

impl MergeFile for InMemory {
    fn write_at(&self, bytes: &[u8], _: u64) -> bool {
        self.0.borrow_mut().extend_from_slice(bytes);
        true
    }

    fn read_at(&self, buffer: &mut [u8], offset: u64) -> Result<(), String> {
        let all = self.0.borrow();
        buffer.copy_from_slice(
            all.get(offset as usize..).and_then(|it| it.get(..buffer.len())).ok_or("too short")?,
        );
        Ok(())
    }

    fn on_loss(&self, why: &str) {
        debug_assert!(false, "a file with a right checksum has what its references name: {why}");
    }
}

pub struct Spool {
    file: Box<dyn MergeFile>,
    length: Cell<u64>,
}

/// The offset and the length of an item, if these bytes are a reference.
pub fn reference(item: &[u8]) -> Option<(u64, usize)> {
    let input = &mut Input(Some(item).filter(|it| it.len() < ITEM_BYTES_MIN)?);
    Some((input.number()?, input.size()?))
}

fn checksum(item: &[u8]) -> [u8; CHECKSUM_BYTES] {
    (xxh3_64(item) as u32).to_le_bytes()
}

impl Spool {
    pub fn new(file: Box<dyn MergeFile>) -> Spool {
        Spool { file, length: Cell::new(0) }
    }

    pub fn length(&self) -> u64 {
        self.length.get()
    }

    /// False if the file does not take the bytes. What it had stays as it is.
    pub fn append(&self, bytes: &[u8]) -> bool {
        let is_written = self.file.write_at(bytes, self.length());
        self.length.update(|length| length + if is_written { bytes.len() as u64 } else { 0 });
        is_written
    }

    /// Writes items in one go, and returns their references. `None` if the file does not take them.
    pub fn keep(&self, items: impl Iterator<Item = Vec<u8>>) -> Option<Vec<Buffer>> {
        let (mut bytes, mut references) = (Vec::new(), Vec::new());
        for item in items {
            let mut reference = Buffer::new();
            reference.number(self.length() + bytes.len() as u64);
            reference.number(item.len() as u64);
            references.push(reference);
            bytes.raw(&item);
            bytes.raw(&checksum(&item));
        }
        self.append(&bytes).then_some(references)
    }

    pub fn read(&self, offset: u64, length: usize) -> Vec<u8> {
        let mut bytes = vec![0; length.min(self.length() as usize)];
        self.file.read_at(&mut bytes, offset).unwrap_or_else(|why| self.file.on_loss(&why));
        bytes
    }

    /// The item that a reference names. It is empty if the process is ending.
    pub fn item(&self, offset: u64, length: usize) -> Vec<u8> {
        let mut bytes = self.read(offset, length.saturating_add(CHECKSUM_BYTES));
        if bytes.split_last_chunk().is_none_or(|(item, sum)| checksum(item) != *sum) {
            self.file.on_loss("wrong checksum");
            return Vec::new();
        }
        bytes.truncate(length);
        bytes
    }
}
