//! Compresses the values of one node, and keeps its dictionaries.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;

use seawall_base::{sometimes, tuned};

use super::dictionary::{BUFFER_BYTES_MAX, Common, Dictionary, Reader, Writer};
use super::form::{self, is_compressible, looks_random};
use super::renewal::Renewal;
use super::training::{SAMPLE_BYTES_MAX, Samples, Trained};
use crate::dump::Limits;
use crate::types::table::{Compressed, Decompressor, Usage};
use crate::types::{EntryRef, Object};

/// A shorter value cannot save more than the prefix and the frame take.
pub(super) const VALUE_BYTES_MIN: usize = 64;
/// An entry stays plain unless it loses this part of its memory.
const GAIN_DIVISOR: usize = 8;
/// The values of an earlier dictionary move to the present one when they take less than this multiple of its memory.
const SPARSE_FACTOR: usize = 8;
/// Values up to this size are compressed again when a trained dictionary replaces a provisional one.
const DEPENDENT_BYTES_MAX: usize = 64 << 10;
/// Open entries are closed when they reach this number, or this size in all.
const OPENED_MAX: usize = 16;
const OPENED_BYTES_MAX: usize = 128 << 10;

/// What INFO shows.
#[derive(Clone, Copy, Debug, Default)]
pub struct Figures {
    /// Of all compressed values.
    pub usage: Usage,
    /// Those that still have values, and the present one.
    pub dictionaries: usize,
    /// The memory of dictionaries, samples and buffers.
    pub overhead_bytes: usize,
    /// Attempts after which the value was smaller.
    pub compressions: u64,
    /// The other attempts.
    pub failed_compressions: u64,
    /// Also those for snapshots.
    pub decompressions: u64,
}

/// What a table needs to store a value compressed.
pub(crate) struct Shrunk<'a> {
    pub compressed: Compressed<'a>,
    pub plain_bytes: usize,
    pub decompressor: Rc<Decompressor<Object>>,
}

/// Compresses the values of one node.
pub struct Compressor {
    common: Common,
    dictionary: Rc<Dictionary>,
    /// Whether a value has used the present dictionary.
    is_used: bool,
    writer: Writer,
    buffer: Vec<u8>,
    renewal: Renewal,
    /// For tests: values are compressed whatever their size, even if they grow.
    is_forced: bool,
    attempts: (u64, u64),
    overhead_bytes: usize,
}

impl Compressor {
    /// `limits` are needed to read JSON documents.
    pub fn new(limits: Limits, is_forced: bool) -> Compressor {
        let common = Common { totals: Rc::default(), reader: Rc::new(RefCell::new(Reader::new(limits))) };
        Compressor::with(Rc::new(Dictionary::none(&common)), common, is_forced)
    }

    fn with(dictionary: Rc<Dictionary>, common: Common, is_forced: bool) -> Compressor {
        let (is_used, writer, buffer, renewal, attempts, overhead_bytes) = Default::default();
        Compressor {
            common,
            dictionary,
            is_used,
            writer,
            buffer,
            renewal,
            is_forced,
            attempts,
            overhead_bytes,
        }
    }

    /// One for data that this node will take over.
    pub fn twin(&self) -> Compressor {
        Compressor::with(self.dictionary.clone(), self.common.clone(), self.is_forced)
    }

    /// Whether a value is plain, and has a type and size that are worth an attempt.
    #[inline]
    pub fn admits(&self, entry: EntryRef<'_>) -> bool {
        is_compressible(entry, if self.is_forced { 0 } else { VALUE_BYTES_MIN })
    }

    /// Whether a value is admitted, and is no string that looks random.
    pub fn may_shrink(&self, entry: EntryRef<'_>) -> bool {
        self.admits(entry) && (entry.is_object() || !looks_random(form::encode(entry, &mut Vec::new()).1))
    }

    /// `None` if the value is not admitted, or does not shrink enough.
    pub(crate) fn compress(&mut self, entry: EntryRef<'_>) -> Option<Shrunk<'_>> {
        self.admits(entry).then_some(())?;
        self.buffer.clear();
        self.buffer.shrink_to(BUFFER_BYTES_MAX);
        let (form, plain) = form::encode(entry, &mut self.buffer);
        self.attempts.0 += 1;
        (self.is_forced || !looks_random(plain)).then_some(())?;
        let (bytes, plain_bytes) =
            (self.writer.compress(plain, self.dictionary.for_writer())?, entry.value_bytes());
        let (before, after) = (entry.memory_bytes(), entry.compressed_memory_bytes(bytes.len()));
        self.renewal.note(plain_bytes, bytes.len().min(plain_bytes));
        (self.is_forced || after <= before - before / GAIN_DIVISOR).then_some(())?;
        sometimes!("compression: value uses a dictionary", self.dictionary.content.is_some());
        (self.attempts.1, self.is_used) = (self.attempts.1 + 1, true);
        let decompressor = self.dictionary.decompressor.clone();
        Some(Shrunk { compressed: Compressed { form, bytes }, plain_bytes, decompressor })
    }

    /// Whether a compressed value should be compressed again. Otherwise it would keep a poor dictionary, or keep one alive
    /// that serves few others.
    pub fn is_outdated(&self, entry: EntryRef<'_>) -> bool {
        entry.decompressor().is_some_and(|own| {
            let is_sparse = || own.usage().stored_bytes < SPARSE_FACTOR * own.dictionary_bytes;
            let has_better =
                self.dictionary.content.is_some() && !Rc::ptr_eq(&own, &self.dictionary.decompressor);
            has_better && (own.is_provisional && depends_on_dictionary(entry) || is_sparse())
        })
    }

    /// Whether the open entries have reached a limit. The keyspace should then close them before it opens another.
    #[inline]
    pub fn has_many_open(&self) -> bool {
        let totals = &self.common.totals;
        totals.opened.borrow().len() >= tuned!(OPENED_MAX, 1..=2)
            || totals.opened_bytes.get() >= OPENED_BYTES_MAX
    }

    pub(crate) fn take_opened(&self) -> Vec<Box<[u8]>> {
        self.common.totals.opened_bytes.set(0);
        self.common.totals.opened.take()
    }

    /// Frees the present dictionary if its last value is gone, and all buffers with it. Call it with each tick.
    pub fn tend(&mut self, has_keys: bool) {
        let has_values = self.dictionary.decompressor.usage().values > 0;
        if !has_values && (self.is_used || !has_keys && self.overhead_bytes > 0) {
            sometimes!("compression: dictionary goes with its last value", self.dictionary.content.is_some());
            self.forget_dictionary();
        }
        self.overhead_bytes = self.count_overhead();
    }

    /// Goes on without a dictionary. Values that use the present one keep it.
    pub fn forget_dictionary(&mut self) {
        self.common.reader.borrow_mut().release();
        let fresh =
            Compressor::with(Rc::new(Dictionary::none(&self.common)), self.common.clone(), self.is_forced);
        *self = Compressor { attempts: self.attempts, ..fresh };
    }

    /// The memory of dictionaries, samples and buffers at the last tick.
    #[inline]
    pub fn overhead_bytes(&self) -> usize {
        self.overhead_bytes
    }

    fn count_overhead(&self) -> usize {
        self.common.totals.dictionary_bytes.get()
            + self.common.reader.borrow().memory_bytes()
            + self.dictionary.memory_bytes()
            + self.writer.memory_bytes()
            + self.buffer.capacity()
            + self.renewal.memory_bytes()
    }

    /// What INFO shows.
    pub fn figures(&self) -> Figures {
        let (totals, (attempts, compressions)) = (&self.common.totals, self.attempts);
        Figures {
            usage: totals.usage.get(),
            dictionaries: totals.dictionaries.get(),
            overhead_bytes: self.overhead_bytes,
            compressions,
            failed_compressions: attempts - compressions,
            decompressions: totals.decompressions.get(),
        }
    }

    /// CONFIG RESETSTAT
    pub fn reset_statistics(&mut self) {
        self.attempts = (0, 0);
        self.common.totals.decompressions.set(0);
    }
}

/// Samples and training.
impl Compressor {
    /// Begins to collect samples, if a new dictionary is due. [`Compressor::offer`] should follow for each key.
    pub fn begin_samples(&mut self) {
        self.renewal.begin(self.common.totals.usage.get().plain_bytes);
    }

    /// Whether samples are being collected.
    #[inline]
    pub fn wants_samples(&self) -> bool {
        self.renewal.is_collecting()
    }

    /// Takes a value as a sample, unless it has a dictionary that suits it. Returns the bytes that it has read.
    #[inline]
    pub fn offer(&mut self, entry: EntryRef<'_>) -> usize {
        let is_wanted = self.wants_samples() && (self.admits(entry) || self.lacks_dictionary(entry));
        if is_wanted { entry.with_plain(|plain| self.add_sample(plain)) } else { 0 }
    }

    fn lacks_dictionary(&self, entry: EntryRef<'_>) -> bool {
        entry.decompressor().zip(entry.compressed_usage()).is_some_and(|(own, usage)| {
            depends_on_dictionary(entry)
                && (own.is_provisional || self.renewal.is_unusual(usage.plain_bytes, usage.stored_bytes))
        })
    }

    fn add_sample(&mut self, entry: EntryRef<'_>) -> usize {
        let sample = Some(form::encode(entry, &mut self.buffer).1).filter(|bytes| !looks_random(bytes));
        // An object has been encoded whole.
        let bytes =
            sample.map_or(0, |it| if entry.is_object() { it.len() } else { it.len().min(SAMPLE_BYTES_MAX) });
        self.renewal.add(sample);
        // A load or a fast writer would fill the memory with short values before a training has ended.
        if self.dictionary.content.is_none() {
            self.renewal.untrained().into_iter().for_each(|content| _ = self.adopt(content, true));
        }
        bytes
    }

    /// False if Zstandard gets no memory.
    fn adopt(&mut self, content: Arc<[u8]>, is_provisional: bool) -> bool {
        let new = Dictionary::new(&self.common, content, is_provisional);
        new.map(|new| (self.dictionary, self.is_used) = (Rc::new(new), false)).is_some()
    }

    /// Whether a better dictionary may come within about a second.
    #[inline]
    pub fn is_training(&self) -> bool {
        self.renewal.is_training()
    }

    /// All keys have been offered.
    pub fn end_samples(&mut self) {
        self.renewal.end(self.common.totals.usage.get().plain_bytes);
    }

    /// The samples for a training that is due. [`Compressor::on_trained`] must follow.
    pub fn take_samples(&mut self) -> Option<Samples> {
        let mut samples = self.renewal.take_samples()?;
        samples.present = self.dictionary.content.as_ref().map(|(content, _)| content.clone());
        Some(samples)
    }

    /// True if new values get another dictionary now.
    pub fn on_trained(&mut self, Trained { content }: Trained) -> bool {
        let is_provisional = !self.renewal.has_had_enough();
        let is_awaited = self.renewal.on_trained(content.is_some());
        is_awaited && content.is_some_and(|it| self.adopt(it, is_provisional))
    }
}

/// A larger value has enough repetitions of its own.
fn depends_on_dictionary(entry: EntryRef<'_>) -> bool {
    entry.plain_memory_bytes() <= DEPENDENT_BYTES_MAX
}

impl std::fmt::Debug for Compressor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.figures().fmt(f)
    }
}
