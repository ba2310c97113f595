//! Compresses and decompresses with Zstandard. A stored value is one frame without its magic number.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;

use zstd_safe::{CCtx, CDict, CParameter, DCtx, DDict};

use super::form;
use crate::dump::Limits;
use crate::types::table::{Compressed, Decompressor, Totals};
use crate::types::{Object, OwnedEntry};

/// Zstandard's default. Higher levels take several times as long, and gain a few per cent.
const LEVEL: i32 = 3;
const MAGIC: [u8; 4] = zstd_safe::MAGICNUMBER.to_le_bytes();
/// A buffer that a large value has grown is cut back to this.
pub(super) const BUFFER_BYTES_MAX: usize = 64 << 10;

/// Makes frames. It takes no memory before the first.
#[derive(Default)]
pub(super) struct Writer {
    context: Option<CCtx<'static>>,
    frame: Vec<u8>,
}

impl Writer {
    /// The bytes to store. `None` if Zstandard gets no memory.
    pub fn compress(&mut self, plain: &[u8], dictionary: Option<&CDict<'_>>) -> Option<&[u8]> {
        self.context = self.context.take().or_else(new_context);
        let (context, bytes_max) = (self.context.as_mut()?, zstd_safe::compress_bound(plain.len()));
        self.frame.clear();
        self.frame.shrink_to(bytes_max.max(BUFFER_BYTES_MAX));
        self.frame.reserve(bytes_max);
        match dictionary {
            Some(dictionary) => context.compress_with_cdict(&mut self.frame, plain, dictionary).ok()?,
            None => context.compress2(&mut self.frame, plain).ok()?,
        };
        self.frame.strip_prefix(&MAGIC)
    }

    pub fn memory_bytes(&self) -> usize {
        self.context.as_ref().map_or(0, CCtx::sizeof) + self.frame.capacity()
    }
}

fn new_context() -> Option<CCtx<'static>> {
    let mut context = CCtx::try_create()?;
    context.set_parameter(CParameter::CompressionLevel(LEVEL)).ok()?;
    // An entry knows its dictionary.
    context.set_parameter(CParameter::DictIdFlag(false)).ok()?;
    Some(context)
}

/// Prepares the content of a dictionary for a [`Writer`].
pub(super) fn for_writing(content: &[u8]) -> Option<CDict<'static>> {
    CDict::try_create(content, LEVEL)
}

/// Reads frames. All dictionaries of a node share one.
pub(super) struct Reader {
    context: Option<DCtx<'static>>,
    frame: Vec<u8>,
    plain: Vec<u8>,
    limits: Limits,
}

impl Reader {
    pub fn new(limits: Limits) -> Reader {
        Reader { context: None, frame: Vec::new(), plain: Vec::new(), limits }
    }

    fn read(
        &mut self,
        key: &[u8],
        stored: Compressed<'_>,
        dictionary: Option<&DDict<'_>>,
    ) -> Option<OwnedEntry> {
        self.decompress(stored.bytes, dictionary)?;
        let entry = form::decode(key, stored.form, &self.plain, &self.limits);
        for buffer in [&mut self.frame, &mut self.plain] {
            buffer.clear();
            buffer.shrink_to(BUFFER_BYTES_MAX);
        }
        entry
    }

    fn decompress(&mut self, stored: &[u8], dictionary: Option<&DDict<'_>>) -> Option<usize> {
        self.frame.extend(MAGIC);
        self.frame.extend_from_slice(stored);
        self.plain.reserve(zstd_safe::get_frame_content_size(&self.frame).ok()?? as usize);
        let context = self.context.get_or_insert_with(DCtx::create);
        match dictionary {
            Some(dictionary) => context.decompress_using_ddict(&mut self.plain, &self.frame, dictionary).ok(),
            None => context.decompress(&mut self.plain, &self.frame).ok(),
        }
    }

    /// Frees its memory until the next read.
    pub fn release(&mut self) {
        *self = Reader::new(self.limits);
    }

    pub fn memory_bytes(&self) -> usize {
        self.context.as_ref().map_or(0, DCtx::sizeof) + self.frame.capacity() + self.plain.capacity()
    }
}

/// What a node shares among its dictionaries.
#[derive(Clone)]
pub(super) struct Common {
    pub totals: Rc<Totals>,
    pub reader: Rc<RefCell<Reader>>,
}

/// What new values are compressed with. When it is replaced, only its decompressor lives on.
pub(super) struct Dictionary {
    /// `None` stands for compression without a dictionary.
    pub content: Option<(Arc<[u8]>, CDict<'static>)>,
    pub decompressor: Rc<Decompressor<Object>>,
}

impl Dictionary {
    pub fn none(common: &Common) -> Dictionary {
        Dictionary { content: None, decompressor: decompressor(common, None, true) }
    }

    /// `None` if Zstandard gets no memory.
    pub fn new(common: &Common, content: Arc<[u8]>, is_provisional: bool) -> Option<Dictionary> {
        let (writing, reading) = (for_writing(&content)?, DDict::try_create(&content)?);
        let decompressor = decompressor(common, Some(reading), is_provisional);
        Some(Dictionary { content: Some((content, writing)), decompressor })
    }

    pub fn for_writer(&self) -> Option<&CDict<'static>> {
        self.content.as_ref().map(|(_, writing)| writing)
    }

    /// The memory beside that of its decompressor.
    pub fn memory_bytes(&self) -> usize {
        self.content.as_ref().map_or(0, |(content, writing)| content.len() + writing.sizeof())
    }
}

fn decompressor(
    common: &Common,
    dictionary: Option<DDict<'static>>,
    is_provisional: bool,
) -> Rc<Decompressor<Object>> {
    let (reader, bytes) = (common.reader.clone(), dictionary.as_ref().map_or(0, DDict::sizeof));
    let decode = move |key: &[u8], stored: Compressed<'_>| {
        let entry = reader.borrow_mut().read(key, stored, dictionary.as_ref());
        entry.expect("this process has compressed the value, with this dictionary")
    };
    Rc::new(Decompressor::new(common.totals.clone(), Box::new(decode), bytes, is_provisional))
}
