//! How other crates read a document, without making text of it.

use seawall_data::types::module::ModuleRef;
use seawall_jsonpath::{Budget, Node as _, Path, SelectError, View};

use crate::document::Document;
use crate::formats::printer::Printer;
use crate::stored::{Node, emit};

/// A document, or a value within it.
#[derive(Clone, Copy, Debug)]
pub struct Part<'d>(Node<'d>);

impl<'d> Part<'d> {
    /// The root of a key's value, if that is a document.
    pub fn root_of(value: ModuleRef<'d>) -> Option<Part<'d>> {
        Document::root_of(value).map(Part)
    }

    /// Its kind, and the value of a scalar.
    #[inline]
    pub fn view(self) -> View<'d> {
        self.0.view()
    }

    /// The values in a container.
    #[inline]
    pub fn children(self) -> impl Iterator<Item = Part<'d>> {
        self.0.children().map(|(_, child)| Part(child))
    }

    /// All matches of a path.
    pub fn select(self, path: &'d Path<'_>, budget: &mut Budget) -> Result<Vec<Part<'d>>, SelectError> {
        Ok(path.select(self.0, budget)?.into_iter().map(Part).collect())
    }

    /// The bytes in which it is stored.
    pub fn memory_bytes(self) -> usize {
        self.0.memory_bytes()
    }

    /// Appends it as JSON text.
    pub fn print(self, out: &mut Vec<u8>) {
        emit(self.0, &mut Printer::default(), out);
    }
}
