//! *Definitions* are what regions share beside keys, such as function libraries and search indexes. The engine gives them
//! their names and contents. Of two with one name the later wins, and a removed one stays with empty contents.
//!
//! They travel as operations on the key with the empty name, which they leave as it is. So batches, merges and their order
//! need no second way.

use std::collections::BTreeMap;

use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::state::Store;
use crate::format::OpenBatch;
use crate::format::codec::{Dot, Input, Output};
use crate::format::section::Sections;

/// The memory of an entry beside its bytes.
const ENTRY_BYTES: usize = 96;

pub struct Definition {
    /// Its time is later than that of the one which it has replaced. It is 0 for one that replaces no other.
    pub stamp: Dot,
    pub contents: Vec<u8>,
}

#[derive(Default)]
pub struct Definitions {
    all: BTreeMap<Vec<u8>, Definition>,
    bytes: usize,
    /// The XOR of the hashes of all.
    digest: u64,
    /// The engine has put all into force.
    pub are_in_force: bool,
}

fn hash(name: &[u8], stamp: Dot, contents: &[u8]) -> u64 {
    xxh3_64_with_seed(contents, xxh3_64_with_seed(name, stamp.time))
}

impl Definitions {
    pub fn get(&self, name: &[u8]) -> Option<&Definition> {
        self.all.get(name)
    }

    pub fn iter(&self) -> impl Iterator<Item = (&[u8], &Definition)> {
        self.all.iter().map(|(name, definition)| (&name[..], definition))
    }

    /// It changes when a definition does.
    pub fn digest(&self) -> u64 {
        self.digest
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.bytes
    }

    /// Takes a definition of another server, unless it is the earlier.
    pub(super) fn merge(&mut self, name: &[u8], stamp: Dot, contents: &[u8]) {
        if self.get(name).is_none_or(|known| (known.stamp, &known.contents[..]) < (stamp, contents)) {
            self.set(name, stamp, contents);
            self.are_in_force = false;
        }
    }

    fn set(&mut self, name: &[u8], stamp: Dot, contents: &[u8]) {
        let old = self.all.insert(name.to_vec(), Definition { stamp, contents: contents.to_vec() });
        self.bytes += contents.len() + if old.is_none() { ENTRY_BYTES + name.len() } else { 0 };
        self.digest ^= hash(name, stamp, contents);
        if let Some(old) = old {
            self.bytes -= old.contents.len();
            self.digest ^= hash(name, old.stamp, &old.contents);
        }
    }

    pub(super) fn write(&self, out: &mut Vec<u8>) {
        out.number(self.all.len() as u64);
        for (name, Definition { stamp, contents }) in self.iter() {
            out.text(name);
            out.whole_dot(*stamp);
            out.text(contents);
        }
    }

    pub(super) fn read(input: &mut Input<'_>) -> Option<Definitions> {
        let mut all = Definitions::default();
        for _ in 0..input.size()? {
            all.set(input.text()?, input.whole_dot()?, input.text()?);
        }
        Some(all)
    }
}

impl Store {
    pub fn definitions(&self) -> &Definitions {
        &self.tables.definitions
    }

    pub fn definitions_mut(&mut self) -> &mut Definitions {
        &mut self.tables.definitions
    }

    /// Records a definition in the open batch. One that is not new was made before regions shared it, and loses against
    /// all that are.
    pub fn define(&mut self, batch: &mut OpenBatch, name: &[u8], contents: &[u8], is_new: bool) {
        let Some(dot) = batch.dot() else { return };
        let after_known = self.definitions().get(name).map_or(0, |it| it.stamp.time.saturating_add(1));
        let stamp = Dot { time: if is_new { dot.time.max(after_known) } else { 0 }, ..dot };
        self.tables.definitions.set(name, stamp, contents);
        batch.section(0, b"").define(name, stamp, contents);
    }

    /// Adds all definitions to the first part of a merge.
    pub(crate) fn export_definitions(&self, sections: &mut Sections) {
        for (name, Definition { stamp, contents }) in self.definitions().iter() {
            sections.of(0, b"", Dot::default()).define(name, *stamp, contents);
        }
    }
}
