//! The work of a save that needs no data, so that another thread can do it: compression, and the checksum.

use std::ops::Range;

use seawall_base::codec::Codec;

use super::HEADER_BYTES;
use crate::compression::{Content, Encoder};
use crate::dump::Writer;
use crate::dump::footer::Checksum;

/// The compression of a whole file pauses after this many bytes. They are the largest block of Zstandard.
const PAUSE_BYTES: usize = 128 << 10;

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
    pub fn work_bytes(&self, finisher: &Finisher) -> usize {
        if self.texts.is_empty() && finisher.encoder.is_none() { self.bytes() / 32 } else { self.bytes() }
    }
}

/// Gets all drafts of a file in order.
pub struct Finisher {
    writer: Writer,
    /// Of everything after the header; `None` if the file gets none.
    checksum: Option<Checksum>,
    /// How much of the next draft is the header.
    header_bytes: usize,
    /// For a file that is compressed as a whole.
    encoder: Option<Encoder>,
}

impl Finisher {
    pub(super) fn new(has_checksum: bool) -> Finisher {
        let checksum = has_checksum.then(Checksum::default);
        Finisher {
            writer: Writer::new(Vec::new(), true),
            checksum,
            header_bytes: HEADER_BYTES,
            encoder: None,
        }
    }

    /// Compresses the file as a whole. Its header can still be replaced, at `compression::plain_start`.
    pub fn compressing(self, codec: Option<Codec>) -> Finisher {
        let encoder = codec.map(|it| Encoder::new(it, Content::Snapshot).keeping_plain(HEADER_BYTES));
        Finisher { encoder, ..self }
    }

    /// The bytes for the file.
    pub fn finish(&mut self, draft: Draft) -> Vec<u8> {
        self.finish_with_pauses(draft, || ())
    }

    /// [`Finisher::finish`], which calls `pause` between texts after each kilobyte.
    #[doc(hidden)]
    pub fn finish_with_pauses(
        &mut self,
        Draft { mut bytes, texts, final_header }: Draft,
        pause: fn(),
    ) -> Vec<u8> {
        if !texts.is_empty() {
            bytes = self.compress(&bytes, &texts, pause);
        }
        let counted = &bytes[std::mem::take(&mut self.header_bytes)..];
        self.checksum.iter_mut().for_each(|checksum| checksum.add(counted));
        if let Some(header) = final_header {
            bytes.extend(self.checksum.as_ref().map_or(0, |it| it.value_after(&header)).to_le_bytes());
        }
        let Some(encoder) = &mut self.encoder else { return bytes };
        let mut compressed = Vec::new();
        for piece in bytes.chunks(PAUSE_BYTES) {
            compressed.extend(encoder.compress(piece));
            pause();
        }
        compressed.extend(final_header.iter().flat_map(|_| encoder.end()));
        compressed
    }

    fn compress(&mut self, bytes: &[u8], texts: &[Range<usize>], pause: fn()) -> Vec<u8> {
        let mut done = 0;
        for text in texts {
            self.writer.raw(&bytes[done..text.start]);
            self.writer.packed(&bytes[text.clone()]);
            if std::mem::replace(&mut done, text.end) >> 10 != done >> 10 {
                pause();
            }
        }
        self.writer.raw(&bytes[done..]);
        // Pieces may wait for a slow replica, so they get no spare capacity.
        let piece = self.writer.out.clone();
        self.writer.out.clear();
        piece
    }
}
