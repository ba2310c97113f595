//! A merge brings a reader up to date when the sender's backlog cannot. Both ends keep serving, and neither makes a snapshot.
//!
//! 1. The sender notes its vector, and walks through the cells that it covers. It sends those that the reader does not
//!    cover, and a hash of each other one. In between it sends the batches that it applies meanwhile.
//! 2. The reader *stages* cells and batches. Then it walks through its own cells. One that the sender's vector covers, and
//!    whose hash has not come, was deleted. It stages that removal too.
//!    A small collection is compared as it arrives, since its hashes would take more memory than it does.
//! 3. One record commits all parts.
//!
//! The sender's walk may miss a cell only if a batch removes it meanwhile, and that batch is part of the merge. The reader
//! applies no other link meanwhile, and its own writes are concurrent with all that is staged.

use seawall_base::{injected, tuned};

use super::message::Message;
use super::peers::Local;
use crate::format::cell::{Cell, CellId, Payload};
use crate::format::codec::{Dot, Input, Output, begin_text, end_text};
use crate::format::kind::PartKind;
use crate::format::operation::Operation;
use crate::format::section::{Section, Sections};
use crate::store::walk::{Address, CellHasher, Visitor, Walk};
use crate::vector::Vector;

/// The sender's side.
pub struct Export {
    walk: Walk,
    difference: Difference,
    has_begun: bool,
}

struct Difference {
    of_sender: Vector,
    of_reader: Vector,
    hasher: CellHasher,
    hashes: Vec<u8>,
    /// Where the hashes of the present part begin.
    part_start: usize,
    /// The addresses of small collections, each with its hashes in place of an element.
    parts: Vec<u8>,
    added: Sections,
}

impl Export {
    pub fn new(seed: u64, of_sender: Vector, of_reader: Vector) -> Export {
        let (hasher, hashes, added) = (CellHasher::new(seed), Vec::new(), Sections::default());
        Export {
            walk: Walk::default(),
            has_begun: false,
            difference: Difference {
                of_sender,
                of_reader,
                hasher,
                hashes,
                added,
                part_start: 0,
                parts: Vec::new(),
            },
        }
    }

    /// Sends the next cells. False if they were the last.
    pub fn slice(&mut self, local: &Local<'_>, out: &mut Vec<u8>) -> bool {
        if !std::mem::replace(&mut self.has_begun, true) {
            local.store.export_definitions(&mut self.difference.added);
        }
        let has_more = self.walk.slice(local.store, local.keyspace, &mut self.difference);
        let Difference { hashes, parts, added, .. } = &mut self.difference;
        Message::Cells(hashes, parts, std::mem::take(added).end()).write(out);
        hashes.clear();
        parts.clear();
        has_more
    }
}

impl Visitor for Difference {
    fn on_cell(&mut self, address: Address<'_>, cell: Cell<'_>) {
        let Address { db, key, kind, element } = address;
        match (self.of_sender.covers(cell.dot), self.of_reader.covers(cell.dot)) {
            (true, true) => self.hashes.raw(&self.hasher.hash(address, &cell).to_le_bytes()),
            (true, false) => self.added.of(db, key, cell.dot).write(kind, element, None, &[cell]),
            // The batch of an update may have been sent before its anchor, and is then dropped.
            (false, _)
                if cell
                    .anchor()
                    .is_some_and(|it| self.of_sender.covers(it) && !self.of_reader.covers(it)) =>
            {
                self.added.of(db, key, cell.dot).write(kind, element, None, &[cell])
            }
            (false, _) => {}
        }
    }

    fn on_part(&mut self) {
        self.part_start = self.hashes.len();
    }

    fn on_whole_part(&mut self, address: Address<'_>) {
        if address.kind.is_collection() && self.hashes.len() > self.part_start + size_of::<u128>() {
            let start = begin_text(&mut self.parts);
            Address { element: &self.hashes[self.part_start..], ..address }.write(&mut self.parts);
            end_text(&mut self.parts, start);
            self.hashes.truncate(self.part_start);
            self.hashes.raw(&self.hasher.hash_of_part(address).to_le_bytes());
        }
    }

    fn wants_string(&self, dot: Dot) -> bool {
        self.of_sender.covers(dot) && !self.of_reader.covers(dot)
    }

    fn on_dot_of_string(&mut self, db: usize, key: &[u8], dot: Dot) {
        if self.of_sender.covers(dot) {
            self.hashes.raw(&self.hasher.hash_of_string(db, key, dot).to_le_bytes());
        }
    }

    fn on_string(&mut self, db: usize, key: &[u8], dot: Dot, payload: Payload<'_>) {
        self.added.begin(db, key, dot).set(dot, payload);
    }
}

/// The hashes are kept in this many lists, so that sorting one takes little time.
const LISTS: usize = 4096;
/// What the head of a small key and both its buckets take beside its name.
const HEAD_BYTES: usize = 64;
const SORTED_IN_SLICE: usize = 16_384;

/// The reader's side.
pub struct Import {
    of_sender: Vector,
    hasher: CellHasher,
    hashes: Vec<Vec<u128>>,
    sorted_lists: usize,
    walk: Walk,
    pub memory_bytes: usize,
    /// The data grow by at least this much: the strings that are new here, less those that the sender has removed.
    pub growth_bytes: isize,
}

impl Import {
    pub fn new(seed: u64, of_sender: Vector) -> Import {
        let (hasher, hashes) = (CellHasher::new(seed), vec![Vec::new(); LISTS]);
        Import {
            of_sender,
            hasher,
            hashes,
            sorted_lists: 0,
            walk: Walk::default(),
            memory_bytes: 0,
            growth_bytes: 0,
        }
    }

    pub fn add_hashes(&mut self, bytes: &[u8]) {
        for hash in bytes.as_chunks().0.iter().copied().map(u128::from_le_bytes) {
            let list = &mut self.hashes[hash as usize % LISTS];
            if list.len() == list.capacity() {
                list.reserve_exact(list.len() / 4 + 1);
                self.memory_bytes += (list.capacity() - list.len()) * size_of::<u128>();
            }
            list.push(hash);
        }
    }

    /// Counts the new strings among sections that add cells. What other types take cannot be told from their operations.
    pub fn note_added(&mut self, sections: &[u8], local: &Local<'_>) {
        for Section { db, key, reference, operations } in Section::all(sections, Dot::default()) {
            if let Some(Operation::Set { payload, .. }) = Operation::read(&mut Input(operations), reference)
                && entry_bytes(local, db, key) == 0
            {
                self.growth_bytes += (2 * key.len() + payload.bytes.len()) as isize;
            }
        }
    }

    /// Looks for cells that the sender has removed from small collections. `None` if the bytes are damaged.
    pub fn compare_parts(&mut self, parts: &[u8], local: &Local<'_>, removals: &mut Sections) -> Option<()> {
        for part in Input(parts).items(|input| Address::parse(input.text()?)) {
            let part = part.filter(|it| it.db < local.keyspace.databases.len())?;
            let mut hashes =
                Vec::from_iter(part.element.as_chunks().0.iter().copied().map(u128::from_le_bytes));
            hashes.sort_unstable();
            local.store.visit_part(local.keyspace, part, &mut |address: Address<'_>, cell: Cell<'_>| {
                if self.of_sender.covers(cell.dot)
                    && hashes.binary_search(&self.hasher.hash(address, &cell)).is_err()
                {
                    remove(address, cell, removals);
                }
            });
        }
        Some(())
    }

    /// Looks for cells that the sender has removed, when all hashes have come. False after the last slice.
    pub fn slice(&mut self, local: &Local<'_>, removals: &mut Sections) -> bool {
        self.sort_some();
        let mut compare = |address: Address<'_>, cell: Cell<'_>| {
            let has = |hash: u128| self.hashes[hash as usize % LISTS].binary_search(&hash).is_ok();
            let may_be_simple =
                matches!((address.kind, cell.id()), (PartKind::Ttl | PartKind::String, CellId::Value(_)));
            let may_be_compared = address.kind.is_collection() && cell.reset_sum().is_none();
            let stays = !self.of_sender.covers(cell.dot)
                || may_be_simple && has(self.hasher.hash_of_string(address.db, address.key, cell.dot))
                || may_be_compared && has(self.hasher.hash_of_part(address))
                || has(self.hasher.hash(address, &cell));
            if !stays {
                // The TTL goes with the key. It also goes if the key is only written, which makes the estimate lower.
                if address.kind == PartKind::Ttl {
                    self.growth_bytes -= entry_bytes(local, address.db, address.key) as isize;
                }
                remove(address, cell, removals);
            }
        };
        self.sorted_lists < LISTS || self.walk.slice(local.store, local.keyspace, &mut compare)
    }

    fn sort_some(&mut self) {
        let mut sorted = 0;
        while sorted < tuned!(SORTED_IN_SLICE, 1..=100)
            && let Some(list) = self.hashes.get_mut(self.sorted_lists)
        {
            list.sort_unstable();
            (sorted, self.sorted_lists) = (sorted + list.len(), self.sorted_lists + 1);
        }
    }
}

/// The memory of a key and its metadata, or 0 if it does not exist.
fn entry_bytes(local: &Local<'_>, db: usize, name: &[u8]) -> usize {
    let key = local.keyspace.hasher().key(name);
    let entry = local.keyspace.databases.get(db).and_then(|database| database.get(&key));
    entry.map_or(0, |entry| entry.plain_memory_bytes() + name.len() + HEAD_BYTES)
}

fn remove(Address { db, key, kind, element }: Address<'_>, cell: Cell<'_>, removals: &mut Sections) {
    if !injected!("region-merge-only-adds") {
        removals.of(db, key, cell.dot).write(kind, element, [cell.id()], &[]);
    }
}
