//! The work of a save that needs no data, so that another thread can do it: compression, and the checksum.

use std::ops::Range;

use super::HEADER_BYTES;
use crate::dump::Writer;
use crate::dump::footer::Checksum;

/// A piece of a file whose texts are not compressed yet.
pub struct Draft {
    pub(super) bytes: Vec<u8>,
    /// The texts to compress. They lack their lengths.
    pub(super) texts: Vec<Range<usize>>,
    /// In the last piece: the header that the file has in the end.
    pub(super) final_header: Option<[u8; HEADER_BYTES]>,
}

impl Draft {
    /// Its size.
    pub fn bytes(&self) -> usize {
        self.bytes.len()
    }

    /// The work to finish it, as a number of bytes to compress. A checksum alone is far cheaper.
    pub fn work_bytes(&self) -> usize {
        if self.texts.is_empty() { self.bytes() / 32 } else { self.bytes() }
    }
}

/// Gets all drafts of a file in order.
pub struct Finisher {
    writer: Writer,
    /// Of everything after the header; `None` if the file gets none.
    checksum: Option<Checksum>,
    /// How much of the next draft is the header.
    header_bytes: usize,
}

impl Finisher {
    pub(super) fn new(has_checksum: bool) -> Finisher {
        let checksum = has_checksum.then(Checksum::default);
        Finisher { writer: Writer::new(Vec::new(), true), checksum, header_bytes: HEADER_BYTES }
    }

    /// The bytes for the file.
    pub fn finish(&mut self, Draft { mut bytes, texts, final_header }: Draft) -> Vec<u8> {
        if !texts.is_empty() {
            bytes = self.compress(&bytes, &texts);
        }
        let counted = &bytes[std::mem::take(&mut self.header_bytes)..];
        self.checksum.iter_mut().for_each(|checksum| checksum.add(counted));
        if let Some(header) = final_header {
            bytes.extend(self.checksum.as_ref().map_or(0, |it| it.value_after(&header)).to_le_bytes());
        }
        bytes
    }

    fn compress(&mut self, bytes: &[u8], texts: &[Range<usize>]) -> Vec<u8> {
        let mut done = 0;
        for text in texts {
            self.writer.raw(&bytes[done..text.start]);
            self.writer.packed(&bytes[text.clone()]);
            done = text.end;
        }
        self.writer.raw(&bytes[done..]);
        // Pieces may wait for a slow replica, so they get no spare capacity.
        let piece = self.writer.out.clone();
        self.writer.out.clear();
        piece
    }
}
