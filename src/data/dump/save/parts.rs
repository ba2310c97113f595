//! Writing large values part by part.

use super::{EXPIRY_MAX_MS, element, field, node, stream, timed_field, valkey_field};
use crate::dump::form::{Form, Version};
use crate::dump::format::Format;
use crate::dump::module;
use crate::dump::writer::Writer;
use crate::types::{Head, Part};

/// Writes a large value part by part.
#[derive(Clone, Copy, Debug)]
pub struct Parts {
    format: Format,
    /// The earliest expiry among a hash's fields, if there is one and the form begins with it.
    soonest_ms: Option<i64>,
}

impl Parts {
    /// Prepares to write a value for a server that reads this version (see [`Form::of`]).
    pub fn new(head: Head, version: Version) -> Parts {
        let format = Format::of_head(head, version);
        let soonest_ms = if let Head::Hash { soonest, .. } = head { soonest } else { None };
        let soonest_ms = soonest_ms.filter(|_| format != Format::Form(Form::HashValkey));
        Parts { format, soonest_ms: soonest_ms.map(|at_ms| at_ms.min(EXPIRY_MAX_MS)) }
    }

    /// The form of the value, as [`Form::of`] gives it.
    pub fn form(&self) -> Form {
        self.format.nearest_form()
    }

    pub(crate) fn format(&self) -> Format {
        self.format
    }

    /// Appends the head. It comes before all parts.
    pub fn head(&self, out: &mut Writer, head: Head) {
        if let Some(soonest_ms) = self.soonest_ms {
            out.raw(&soonest_ms.to_le_bytes());
        }
        match head {
            Head::Text { len } | Head::Hash { len, .. } | Head::Set { len } | Head::SortedSet { len } => {
                out.length(len as u64)
            }
            Head::List { nodes } => out.length(nodes as u64),
            Head::Stream { counts, .. } => out.length(counts.nodes as u64),
            Head::Module { value_type, version } => module::write_head(out, value_type, version),
        }
    }

    /// Appends a part. There must be as many parts as the head says.
    pub fn part(&self, out: &mut Writer, part: Part<'_>) {
        match part {
            // Not compressed: the length of a compressed text would have to come before it.
            Part::Text(text) => out.raw(text),
            Part::Field(one) if self.form() == Form::HashValkey => valkey_field(out, one),
            Part::Field(one) => match self.soonest_ms {
                Some(soonest_ms) => timed_field(out, one, soonest_ms),
                None => field(out, one),
            },
            Part::Member(member) => out.item(member),
            Part::Element(one) => element(out, one),
            Part::Node(content) => node(out, content),
            Part::Stream(part) => stream::part(out, self.form(), part),
            Part::Module(piece) => module::write_piece(out, self.form() == Form::Module, piece),
        }
    }
}
