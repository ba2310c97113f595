//! A series as a value of the keyspace, and its fields in RDB files.

use std::hash::Hasher;

use seawall_data::types::Moves;
use seawall_data::types::module::{Fields, ModuleValue, Piece, ValueType};

use super::labels::term;
use super::rule::{Rule, VERSION_NAN};
use super::series::Series;

pub static TYPE: ValueType = ValueType::of_module("TSDB-TYPE");

/// The first version of the encoding that has IGNORE.
pub const VERSION_IGNORE: u16 = 8;
/// The bit among a series's options that says that its chunks are plain.
pub const OPTION_PLAIN: u64 = 1;
const OPTION_COMPRESSED: u64 = 2;

impl ModuleValue for Series {
    /// The time from which chunks are left. `None` at the beginning.
    type Progress = Option<u64>;

    fn value_type(&self) -> &'static ValueType {
        &TYPE
    }

    fn encoding_version(&self) -> u16 {
        let needs_nan = self.samples.has_nan() || self.rules().iter().any(Rule::needs_nan);
        if needs_nan { VERSION_NAN } else { VERSION_IGNORE }
    }

    fn len(&self) -> usize {
        self.samples.len()
    }

    fn memory_bytes(&self) -> usize {
        self.head_bytes() + self.samples.memory_bytes()
    }

    fn unshared_bytes(&self) -> usize {
        self.head_bytes() + self.samples.unshared_bytes()
    }

    fn save(&self, progress: &mut Option<u64>, out: &mut Fields<'_>) -> bool {
        if progress.is_none() {
            out.string(&self.name);
            self.save_head(out);
        }
        self.save_chunk(progress.get_or_insert(0), out)
    }

    fn dismantle(&mut self, pages: usize) -> bool {
        self.samples.dismantle(pages)
    }

    /// All that is saved but the key, so that a copy has the fingerprint of its original.
    fn fingerprint(&self, hasher: &mut dyn Hasher) {
        let mut hash = |piece: Piece<'_>| match piece {
            Piece::Length(number) => hasher.write(&number.to_le_bytes()),
            Piece::Text(bytes) | Piece::Raw(bytes) => hasher.write(bytes),
            Piece::End => {}
        };
        let (mut out, mut since) = (Fields::new(&mut hash), 0);
        self.save_head(&mut out);
        while !self.save_chunk(&mut since, &mut out) {}
    }

    /// The empty term finds all series.
    fn terms(&self, each: &mut dyn FnMut(&[u8])) {
        each(b"");
        self.labels.iter().for_each(|(name, value)| each(&term(name, value)));
    }

    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        moves.parts([&mut self.name, &mut self.labels, &mut self.samples])
    }
}

impl Series {
    fn save_head(&self, out: &mut Fields<'_>) {
        self.save_settings(out);
        out.unsigned(self.labels.iter().count() as u64);
        self.labels.iter().flat_map(|(name, value)| [name, value]).for_each(|text| out.string(text));
        out.unsigned(self.rules().len() as u64);
        let version = self.encoding_version();
        self.rules().iter().for_each(|rule| rule.save(version, out));
        out.unsigned(self.samples.chunk_count() as u64);
    }

    fn save_settings(&self, out: &mut Fields<'_>) {
        let (settings, newest) = (self.settings, self.samples.newest());
        out.unsigned(settings.retention_ms);
        out.unsigned(settings.chunk_bytes.into());
        out.unsigned(if newest.is_compressed() { OPTION_COMPRESSED } else { OPTION_PLAIN });
        out.unsigned(newest.last().time);
        out.double(newest.last().value);
        out.unsigned(self.samples.len() as u64);
        out.unsigned(settings.policy.map_or(0, |policy| policy as u64));
        out.unsigned(self.source().is_some().into());
        self.source().into_iter().for_each(|source| out.string(source));
        out.unsigned(settings.ignore_ms);
        out.double(settings.ignore_difference);
    }

    /// True if it was the last. An empty series has one empty chunk.
    fn save_chunk(&self, since: &mut u64, out: &mut Fields<'_>) -> bool {
        let newest = self.samples.newest();
        let chunk = self.samples.chunks_since(*since).next().map_or(newest, |chunk| chunk);
        chunk.save(out);
        *since = chunk.last().time + 1;
        std::ptr::eq(chunk, newest)
    }
}
