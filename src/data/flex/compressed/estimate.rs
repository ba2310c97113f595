//! Estimates what compression would save, in a few milliseconds.
//!
//! A few large values often take most of the memory, so a value is chosen with a chance in proportion to its size.
//! There is no time to train. So each half of the samples is compressed with the other half as its dictionary.

use super::compressor::VALUE_BYTES_MIN;
use super::dictionary::{Writer, for_writing};
use super::form::{encode, is_compressible, looks_random};
use super::training::UNTRAINED_HEAD;
use crate::types::EntryRef;

/// The memory of all entries is divided into this number of equal shares. The entry at the end of each is a sample.
const SHARES: usize = 256;
/// What is used of each sample.
const SAMPLE_BYTES_MAX: usize = 4 << 10;
/// No further samples are taken after this number of bytes.
const ALL_BYTES_MAX: usize = 384 << 10;
/// An object has to be encoded whole, which takes as long as compressing this part of it.
const ENCODING_DIVISOR: usize = 4;

struct Sample<'a> {
    entry: EntryRef<'a>,
    shares: usize,
    /// The beginning of the value's bytes. It is empty if the value would stay as it is.
    beginning: Vec<u8>,
    whole_bytes: usize,
}

impl<'a> Sample<'a> {
    fn of(entry: EntryRef<'a>, shares: usize) -> Sample<'a> {
        let mut buffer = Vec::new();
        let bytes = if is_compressible(entry, VALUE_BYTES_MIN) { encode(entry, &mut buffer).1 } else { &[] };
        let length = if looks_random(bytes) { 0 } else { bytes.len().min(SAMPLE_BYTES_MAX) };
        Sample { entry, shares, beginning: bytes[..length].to_vec(), whole_bytes: bytes.len() }
    }

    fn work_bytes(&self) -> usize {
        self.beginning.len() + if self.entry.is_object() { self.whole_bytes / ENCODING_DIVISOR } else { 0 }
    }

    /// How many of its shares it would lose, if its beginning shrinks to `compressed_bytes`.
    fn saved_shares(&self, compressed_bytes: usize) -> f64 {
        let after =
            self.entry.compressed_memory_bytes(compressed_bytes * self.whole_bytes / self.beginning.len());
        self.shares as f64 * (1.0 - after as f64 / self.entry.memory_bytes() as f64).max(0.0)
    }
}

/// The part of their memory that these entries would lose. They must be in a random order, and each must have another key.
pub(crate) fn saved_part(entries: &[EntryRef<'_>]) -> f64 {
    let samples = Vec::from_iter(samples(entries));
    let (first, second) = samples.split_at(samples.len() / 2);
    let shares: usize = samples.iter().map(|it| it.shares).sum();
    (saved_shares(first, second) + saved_shares(second, first)) / shares.max(1) as f64
}

fn samples<'a>(entries: &[EntryRef<'a>]) -> impl Iterator<Item = Sample<'a>> {
    let all_bytes: usize = entries.iter().map(EntryRef::memory_bytes).sum();
    let shares = entries.iter().scan(0, move |passed_bytes, entry| {
        let before = *passed_bytes * SHARES / all_bytes;
        *passed_bytes += entry.memory_bytes();
        Some((*entry, *passed_bytes * SHARES / all_bytes - before))
    });
    shares.filter(|(_, shares)| *shares > 0).scan(0, |work_bytes, (entry, shares)| {
        let sample = (*work_bytes < ALL_BYTES_MAX).then(|| Sample::of(entry, shares))?;
        *work_bytes += sample.work_bytes();
        Some(sample)
    })
}

fn saved_shares(judged: &[Sample<'_>], others: &[Sample<'_>]) -> f64 {
    let mut content = UNTRAINED_HEAD.to_vec();
    others.iter().for_each(|it| content.extend_from_slice(&it.beginning));
    let (mut writer, dictionary) = (Writer::default(), for_writing(&content));
    let saved =
        |it: &Sample<'_>| Some(it.saved_shares(writer.compress(&it.beginning, dictionary.as_ref())?.len()));
    judged.iter().filter(|it| !it.beginning.is_empty()).filter_map(saved).sum()
}
