//! The value of a key, and how it is saved.

use std::hash::Hasher;

use seawall_data::types::module::{Fields, Module, ModuleRef, ModuleValue, Small, ValueType};
use seawall_data::types::size_class;
use seawall_data::types::{Movable, Moves};
use seawall_jsonpath::Node as _;

use crate::formats::cbor_writer::CborWriter;
use crate::formats::parser::Parsed;
use crate::formats::printer::Printer;
use crate::stored::{Node, Sink, Value, Walk, emit};

/// The type of documents.
pub static TYPE: ValueType = ValueType {
    small: Some(Small { number: 0, unpack: |bytes| Module::new(Document::from(Value::Packed(bytes))) }),
    ..ValueType::of_module("ReJSON-RL")
};

/// The encodings that are written: JSON text, and CBOR for documents with narrow arrays.
pub const TEXT_VERSION: u16 = 3;
pub const CBOR_VERSION: u16 = 4;

/// This many bytes and the type's number stand within the entry of a key.
const SMALL_BYTES_MAX: usize = 253;

/// A JSON document.
#[derive(Clone, Debug)]
pub struct Document {
    root: Value,
    /// Whether a narrow array was written since the whole document was. Only large documents rely on it.
    got_narrow_array: bool,
}

impl From<Value> for Document {
    fn from(root: Value) -> Document {
        Document { root, got_narrow_array: false }
    }
}

impl Document {
    pub(crate) fn new(parsed: Parsed) -> Document {
        let mut document = Document { root: parsed.value, got_narrow_array: parsed.has_narrow_array };
        document.fit();
        document
    }

    /// The root of a key's value, if that is a document.
    pub(crate) fn root_of(module: ModuleRef<'_>) -> Option<Node<'_>> {
        module.small(&TYPE).map(Node::Packed).or_else(|| Some(module.whole::<Document>()?.root.node()))
    }

    pub(crate) fn root(&self) -> Node<'_> {
        self.root.node()
    }

    /// Never false if it has a narrow array.
    pub(crate) fn may_have_narrow_array(&self) -> bool {
        match self.root.node() {
            root @ Node::Packed(_) => root.has_narrow_array(),
            Node::Linked(_) => self.got_narrow_array,
        }
    }

    /// Changes the root, and keeps what is noted about it true. `adds_narrow_array` says that a new value has one.
    pub(crate) fn edit<R>(&mut self, adds_narrow_array: bool, edit: impl FnOnce(&mut Value) -> R) -> R {
        let was_packed = matches!(self.root, Value::Packed(_));
        let result = edit(&mut self.root);
        self.got_narrow_array |= adds_narrow_array;
        if was_packed && matches!(self.root, Value::Linked(_)) {
            self.got_narrow_array = self.root.node().has_narrow_array();
        }
        self.fit();
        result
    }

    /// Gives up spare capacity, unless the bytes are about to move into the key's entry.
    fn fit(&mut self) {
        if self.root.node().memory_bytes() > SMALL_BYTES_MAX {
            self.root.fit();
        }
    }

    fn writer(&self) -> Box<dyn Sink> {
        if self.may_have_narrow_array() {
            Box::new(CborWriter::default())
        } else {
            Box::new(Printer::default())
        }
    }
}

/// How far a large document has been saved. It is one string, whose length comes first, so it is walked twice.
#[derive(Debug, Default)]
pub struct Progress {
    pass: Option<(Walk, Box<dyn Sink>)>,
    buffer: Vec<u8>,
    len: usize,
    is_measured: bool,
}

impl Progress {
    /// Puts the next bytes of a pass into the buffer. True if they are its last.
    fn step(&mut self, document: &Document) -> bool {
        let (walk, sink) =
            self.pass.get_or_insert_with(|| (Walk::new(document.root.node()), document.writer()));
        self.buffer.clear();
        let is_done = walk.step(&mut **sink, &mut self.buffer);
        self.pass.take_if(|_| is_done).is_some()
    }

    fn measure(&mut self, document: &Document, out: &mut Fields<'_>) {
        self.is_measured = self.step(document);
        self.len += self.buffer.len();
        out.count_work(self.buffer.len() + 1);
        if self.is_measured {
            out.begin_string(self.len);
        }
    }
}

impl ModuleValue for Document {
    type Progress = Progress;

    fn value_type(&self) -> &'static ValueType {
        &TYPE
    }

    fn encoding_version(&self) -> u16 {
        if self.may_have_narrow_array() { CBOR_VERSION } else { TEXT_VERSION }
    }

    fn len(&self) -> usize {
        self.root.node().child_count().max(1)
    }

    fn memory_bytes(&self) -> usize {
        match &self.root {
            Value::Packed(bytes) => size_class(bytes.len()),
            Value::Linked(link) => link.memory_bytes(),
        }
    }

    fn unshared_bytes(&self) -> usize {
        if let Value::Linked(link) = &self.root { link.unshared_bytes() } else { self.memory_bytes() }
    }

    fn save(&self, progress: &mut Progress, out: &mut Fields<'_>) -> bool {
        if let Value::Packed(bytes) = &self.root {
            let mut saved = Vec::with_capacity(2 * bytes.len());
            emit(self.root.node(), &mut *self.writer(), &mut saved);
            out.string(&saved);
            return true;
        }
        if !progress.is_measured {
            progress.measure(self, out);
            return false;
        }
        let is_done = progress.step(self);
        out.bytes(&progress.buffer);
        is_done
    }

    fn dismantle(&mut self, mut pages: usize) -> bool {
        if let Value::Linked(link) = &mut self.root { link.dismantle(&mut pages) } else { true }
    }

    /// CBOR holds all of a document, and nothing of its layout.
    fn fingerprint(&self, hasher: &mut dyn Hasher) {
        let (mut walk, mut writer, mut bytes) =
            (Walk::new(self.root.node()), CborWriter::default(), Vec::new());
        let mut is_done = false;
        while !is_done {
            bytes.clear();
            is_done = walk.step(&mut writer, &mut bytes);
            hasher.write(&bytes);
        }
    }

    fn take_small(&mut self) -> Option<Vec<u8>> {
        match &mut self.root {
            Value::Packed(bytes) if bytes.len() <= SMALL_BYTES_MAX => Some(std::mem::take(bytes)),
            _ => None,
        }
    }

    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        match &mut self.root {
            Value::Packed(bytes) => bytes.defrag(moves),
            Value::Linked(link) => link.defrag(moves),
        }
    }
}
