//! Path hashes as values of the keyspace, and their form in RDB files.
//!
//! The form is 23 in Valkey's numbering, since version 81. *Length* and *text* are the encodings of RDB files.
//!
//! | field | encoding |
//! |---|---|
//! | the number of paths | length |
//! | for each path: the path, and the number of its fields | text, length |
//! | for each of these fields: its name and its value | text, text |
//!
//! Paths are written in ascending order, and read in any. A path without fields, and a path or a field that occurs
//! twice, make the value malformed.

use std::hash::Hasher;

use seawall_data::dump::{Reader, TypeLoader, ValueBuilder};
use seawall_data::types::module::tree::Item;
use seawall_data::types::module::{DigestSum, Fields, Framing, Module, ModuleValue, Piece, ValueType};
use seawall_data::types::{Movable, Moves};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::fields::FieldMap;
use crate::paths::{PathHash, Record};

/// About this much is saved in one step.
const STEP_BYTES: usize = 16 * 1024;
/// What a field costs beside its bytes.
const FIELD_BYTES: usize = 16;

static TYPE: ValueType = ValueType {
    name: "pathhash",
    encoding: "pathhash",
    framing: Framing::Own { form: 23, number: 7 },
    small: None,
};

/// Reads path hashes.
pub const LOADER: TypeLoader = TypeLoader { value_type: &TYPE, begin: |_| Some(Box::<Builder>::default()) };

/// The ranks of the path and of the field that are saved next.
#[derive(Default)]
pub struct Progress {
    path: usize,
    field: usize,
}

impl ModuleValue for PathHash {
    type Progress = Progress;

    fn value_type(&self) -> &'static ValueType {
        &TYPE
    }

    fn encoding_version(&self) -> u16 {
        0
    }

    fn len(&self) -> usize {
        self.records.len()
    }

    fn memory_bytes(&self) -> usize {
        self.records.memory_bytes()
    }

    fn unshared_bytes(&self) -> usize {
        self.records.unshared_bytes()
    }

    fn save(&self, progress: &mut Progress, out: &mut Fields<'_>) -> bool {
        if (progress.path, progress.field) == (0, 0) {
            out.piece(Piece::Length(self.records.len() as u64));
        }
        if let Some(record) = self.records.get(progress.path) {
            progress.field = save_record(record, progress.field, out);
            if progress.field == record.fields.len() {
                *progress = Progress { path: progress.path + 1, field: 0 };
            }
        }
        progress.path == self.records.len()
    }

    fn dismantle(&mut self, mut pages: usize) -> bool {
        self.records.free_step(&mut pages)
    }

    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        self.records.defrag(moves)
    }

    fn is_gone(&self) -> bool {
        self.records.is_empty()
    }

    /// The order of fields is left out, since it depends on whether their map has ever been large.
    fn fingerprint(&self, hasher: &mut dyn Hasher) {
        for Record { path, fields } in self.records.iter_from(0) {
            let hashes = fields.iter_from(0).map(|(name, value)| xxh3_64_with_seed(value, xxh3_64(name)));
            hasher.write(
                [xxh3_64(path), hashes.fold(0, u64::wrapping_add)].map(u64::to_le_bytes).as_flattened(),
            );
        }
    }

    fn digest(&self, sum: &mut dyn DigestSum) {
        for Record { path, fields } in self.records.iter_from(0) {
            fields.iter_from(0).for_each(|(name, value)| sum.unordered(&[path, name, value]));
        }
    }
}

/// Writes some fields from this rank on, at least one. Returns the rank of the next.
fn save_record(record: &Record, mut rank: usize, out: &mut Fields<'_>) -> usize {
    if rank == 0 {
        out.piece(Piece::Text(&record.path));
        out.piece(Piece::Length(record.fields.len() as u64));
    }
    let mut bytes = 0;
    for (name, value) in record.fields.iter_from(rank) {
        out.piece(Piece::Text(name));
        out.piece(Piece::Text(value));
        (rank, bytes) = (rank + 1, bytes + FIELD_BYTES + name.len() + value.len());
        if bytes >= seawall_base::tuned!(STEP_BYTES, 1..=100) {
            break;
        }
    }
    rank
}

#[derive(Debug, Default)]
struct Builder {
    hash: PathHash,
    /// The number of paths; `None` at the beginning.
    count: Option<usize>,
    /// The record that is being read, and the number of fields that it still lacks.
    open: Option<(Record, usize)>,
}

impl ValueBuilder for Builder {
    fn go_on(&mut self, from: &mut Reader<'_>) -> Option<Module> {
        if self.count.is_none() {
            self.count = Some(from.whole(Reader::count)?);
        }
        while self.hash.records.len() < self.count? {
            self.read_record(from)?;
        }
        if self.hash.is_gone() {
            from.is_empty_value()
        } else {
            Some(Module::new(std::mem::take(&mut self.hash)))
        }
    }
}

impl Builder {
    fn read_record(&mut self, from: &mut Reader<'_>) -> Option<()> {
        if self.open.is_none() {
            let (path, count) =
                from.whole(|from| Some((from.text()?, from.count().filter(|it| *it > 0)?)))?;
            self.open = Some((Record { path: path.into(), fields: FieldMap::default() }, count));
        }
        let (record, left) = self.open.as_mut()?;
        while *left > 0 {
            let (name, value) = from.whole(|from| Some((from.text()?, from.text()?)))?;
            record.fields.set(&name, &value).then(|| *left -= 1)?;
        }
        let (record, _) = self.open.take()?;
        let ranks = self.hash.ranks_of(&record.path);
        ranks.is_empty().then(|| self.hash.records.insert(ranks.start, record))
    }
}
