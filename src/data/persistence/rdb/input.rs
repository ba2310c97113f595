//! The part of a file that was received but not parsed yet.

use std::cell::Cell;

use super::ahead::Preparation;
use crate::dump::Reader;
use crate::dump::footer::Checksum;

/// A buffer that has grown beyond this is shrunk when it is no longer needed.
const ROOM_BYTES_MAX: usize = 4 << 20;

/// A buffer between the received chunks of a file and the parser.
#[derive(Debug)]
pub(super) struct Input {
    pub buffer: Vec<u8>,
    /// Bytes before this position are parsed. A `Cell`, because parts that were read still borrow the buffer
    /// when it advances.
    pub at: Cell<usize>,
    /// Position of the buffer's beginning in the file.
    start: u64,
    pub file_bytes: u64,
    /// Checksum of everything before the buffer; `None` if it is not verified.
    checksum: Option<Checksum>,
    /// Of the chunk that is being fed. It has the checksum then.
    pub preparation: Option<Preparation>,
}

impl Input {
    pub(super) fn new(file_bytes: u64, verify_checksum: bool) -> Input {
        let checksum = verify_checksum.then(Checksum::default);
        Input { buffer: Vec::new(), at: Cell::new(0), start: 0, file_bytes, checksum, preparation: None }
    }

    pub(super) fn feed(&mut self, chunk: &[u8]) {
        self.drop_read();
        self.buffer.extend_from_slice(chunk);
        let end = self.place(0);
        self.preparation.iter_mut().for_each(|it| it.texts.input_end = end);
    }

    /// For the bytes that are not parsed yet.
    #[inline]
    pub(super) fn reader(&self) -> Reader<'_> {
        let mut reader = Reader::of_part(&self.buffer[self.at.get()..], self.later());
        reader.decompressed = self.preparation.as_ref().map(|it| &it.texts);
        reader
    }

    fn drop_read(&mut self) {
        let done = self.at.take();
        if let Some(checksum) = self.checksum.as_mut().filter(|_| self.preparation.is_none()) {
            checksum.add(&self.buffer[..done]);
        }
        self.start += done as u64;
        self.buffer.drain(..done);
        if self.buffer.len() <= ROOM_BYTES_MAX / 2 {
            self.buffer.shrink_to(ROOM_BYTES_MAX);
        }
    }

    /// Ends the input: the file has no more bytes, whatever its announced length.
    pub(super) fn finish(&mut self) {
        self.file_bytes = self.start + self.buffer.len() as u64;
    }

    /// Number of bytes that have not been received yet.
    fn later(&self) -> u64 {
        self.file_bytes.saturating_sub(self.start + self.buffer.len() as u64)
    }

    pub(super) fn unread(&self) -> usize {
        self.buffer.len() - self.at.get()
    }

    /// Position in the file up to which bytes are parsed.
    pub(super) fn position(&self) -> u64 {
        self.start + self.at.get() as u64
    }

    /// The position in the file that is this many bytes before the buffer's end.
    pub(super) fn place(&self, bytes_before_end: usize) -> u64 {
        self.start + (self.buffer.len() - bytes_before_end) as u64
    }

    /// Compares the file's checksum with that of all parsed bytes except its own eight. Zero means that the
    /// file has no checksum.
    pub(super) fn is_right(&self, given: u64) -> bool {
        let Some(checksum) = self.checksum.as_ref().filter(|_| given != 0) else { return true };
        match &self.preparation {
            Some(preparation) => preparation.is_right(self.position()),
            None => checksum.value_with(&self.buffer[..self.at.get() - size_of::<u64>()]) == given,
        }
    }
}
