//! The documents of a read that goes on in slices, as they were at its start.

use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

use seawall_data::keyspace::{self, EntryRef, ObjectRef};
use seawall_data::types::OwnedEntry;
use seawall_engine::{Call, Failure};
use seawall_jsonpath::Budget;

use crate::document::Document;
use crate::stored::{Node, Value};

/// A repeated key is copied once, unless it has at most these bytes. To remember it would cost more then.
const ALWAYS_COPIED_BYTES: usize = 64;
/// What a clone takes beside the bytes that it copies.
const CLONE_BYTES: usize = 48;
const DECOMPRESSED_BYTES_PER_STEP: usize = 8;
const FREED_PAGES_PER_STEP: usize = 512;

/// The value of one key.
#[derive(Clone)]
enum Cloned {
    Plain(Rc<Value>),
    /// It is decompressed only in its turn, since all values of a request may not fit into memory plain.
    Compressed(Rc<OwnedEntry>),
}

pub struct Clones {
    /// A key without a document gets null.
    values: Vec<Option<Cloned>>,
    /// Small and compressed documents are copied. Clones of the others share their pages.
    copied_bytes: usize,
}

impl Clones {
    pub fn of(root: Node<'_>) -> Clones {
        Clones {
            values: vec![Some(Cloned::Plain(Rc::new(root.to_value())))],
            copied_bytes: packed_bytes(root),
        }
    }

    /// Adds the documents of the keys at these positions of the request.
    pub fn add(&mut self, call: &mut Call<'_>, keys: Range<usize>) -> Result<(), Failure> {
        let (mut known, budget_bytes) = (BTreeMap::new(), call.budget_bytes());
        for at in keys {
            let key = call.key(at);
            let cloned = call.read(&key).0.and_then(|entry| match copied_bytes(entry) {
                bytes @ ..=ALWAYS_COPIED_BYTES => self.clone_value(entry, bytes),
                bytes => known.entry(key.bytes).or_insert_with(|| self.clone_value(entry, bytes)).clone(),
            });
            self.values.push(cloned);
            (self.copied_bytes <= budget_bytes).then_some(()).ok_or(Failure::OVER_BUDGET)?;
        }
        Ok(())
    }

    fn clone_value(&mut self, entry: EntryRef<'_>, copied_bytes: usize) -> Option<Cloned> {
        let cloned = if entry.is_compressed() && entry.is_object() {
            Cloned::Compressed(Rc::new(entry.to_owned()))
        } else {
            Cloned::Plain(Rc::new(plain_root(entry)?.to_value()))
        };
        self.copied_bytes += CLONE_BYTES + copied_bytes;
        Some(cloned)
    }

    pub fn count(&self) -> usize {
        self.values.len()
    }

    /// The document at this position. The last one is repeated.
    pub fn document(&self, at: usize, budget: &mut Budget) -> Option<Rc<Value>> {
        match self.values.get(at).or(self.values.last())?.as_ref()? {
            Cloned::Plain(document) => Some(document.clone()),
            Cloned::Compressed(copy) => copy.entry().with_plain(|plain| {
                budget.spend_at_once(plain.memory_bytes() / DECOMPRESSED_BYTES_PER_STEP);
                Some(Rc::new(plain_root(plain)?.to_value()))
            }),
        }
    }

    pub fn held_bytes(&self) -> usize {
        self.copied_bytes + size_of_val(&self.values[..])
    }

    /// Frees some clones. One may be the last owner of a document that was deleted meanwhile. True if nothing is left.
    pub fn free_step(&mut self) -> bool {
        let mut pages = FREED_PAGES_PER_STEP;
        while let Some(last) = self.values.last_mut().filter(|_| pages > 0) {
            if let Some(Cloned::Plain(document)) = last
                && let Some(Value::Linked(link)) = Rc::get_mut(document)
                && !link.dismantle(&mut pages)
            {
                return false;
            }
            self.values.pop();
            pages = pages.saturating_sub(1);
        }
        self.values.is_empty()
    }
}

/// `None` if the value is compressed, or is no document.
fn plain_root(entry: EntryRef<'_>) -> Option<Node<'_>> {
    let keyspace::Value::Object(ObjectRef::Module(module)) = entry.plain_value()? else { return None };
    Document::root_of(module)
}

fn copied_bytes(entry: EntryRef<'_>) -> usize {
    if entry.is_compressed() { entry.memory_bytes() } else { plain_root(entry).map_or(0, packed_bytes) }
}

fn packed_bytes(root: Node<'_>) -> usize {
    if let Node::Packed(bytes) = root { bytes.len() } else { 0 }
}
