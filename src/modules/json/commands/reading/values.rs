//! Writes one result, in slices.

use seawall_jsonpath::{Found, View};

use super::output::{Head, Output, Part, Progress, Stop};
use super::request::Form;
use crate::commands::native::{Mapping, NativeWriter};
use crate::formats::printer::{Printer, Style};
use crate::stored::{Node, Shape, Sink, Walk, emit};

const TEXT_BYTES_PER_STEP: usize = 4096;

/// What is left to write of a value.
pub struct Rest<'d> {
    next: Option<Found<'d, Node<'d>>>,
    stored: Option<Walk>,
    /// The computed values that are begun, with their children or bytes so far. The innermost comes last.
    computed: Vec<(Found<'d, Node<'d>>, usize)>,
}

impl<'d> Rest<'d> {
    pub fn of(found: Found<'d, Node<'d>>) -> Rest<'d> {
        Rest { next: Some(found), stored: None, computed: Vec::new() }
    }

    pub fn write(&mut self, sink: &mut impl Sink, out: &mut Output<'_>) -> Progress {
        loop {
            out.print(|bytes| self.step(sink, bytes));
            match &self.stored {
                None if self.next.is_none() && self.computed.is_empty() => return Ok(()),
                Some(_) if out.is_attempt => return Err(Stop::Paused),
                _ => out.budget.step()?,
            }
        }
    }

    fn step(&mut self, sink: &mut impl Sink, out: &mut Vec<u8>) {
        if let Some(found) = self.next.take() {
            self.begin(found, sink, out);
        } else if self.stored.is_some() {
            self.stored.take_if(|walk| walk.step(sink, out));
        } else if let Some((found, at)) = self.computed.pop() {
            let next = self.step_in_computed(&found, at, sink, out);
            self.computed.extend(next.map(|at| (found, at)));
        }
    }

    fn begin(&mut self, found: Found<'d, Node<'d>>, sink: &mut impl Sink, out: &mut Vec<u8>) {
        match found.node() {
            Some(node @ Node::Packed(_)) => emit(node, sink, out),
            Some(node) => self.stored = Some(Walk::new(node)),
            None => self.computed.push((found, 0)),
        }
    }

    /// The next position in the value, unless it is complete.
    fn step_in_computed(
        &mut self,
        found: &Found<'d, Node<'d>>,
        at: usize,
        sink: &mut impl Sink,
        out: &mut Vec<u8>,
    ) -> Option<usize> {
        let shape = match found.view() {
            View::Array => Shape::ARRAY,
            View::Object => Shape::Object,
            view => return step_in_scalar(view, at, sink, out),
        };
        if at == 0 {
            sink.open(out, shape, found.child_count());
        }
        let Some((name, child)) = found.child(at) else {
            sink.close(out, shape, at);
            return None;
        };
        sink.entry(out, (shape == Shape::Object).then_some(name));
        self.next = Some(child);
        Some(at + 1)
    }
}

fn step_in_scalar(view: View<'_>, at: usize, sink: &mut impl Sink, out: &mut Vec<u8>) -> Option<usize> {
    let View::Text(text) = view else {
        sink.scalar(out, view);
        return None;
    };
    let end = text.len().min(at + TEXT_BYTES_PER_STEP);
    sink.text(out, &text[at..end], at, text.len());
    (end < text.len()).then_some(end)
}

/// A value as one element of a reply.
pub struct Element<'d> {
    rest: Rest<'d>,
    mapping: Option<Mapping>,
    printer: Printer,
}

impl<'d> Element<'d> {
    pub fn new(found: Found<'d, Node<'d>>, form: Form, style: Option<&Style>) -> Element<'d> {
        Element { mapping: form.mapping(found.view()), rest: Rest::of(found), printer: Printer::new(style) }
    }

    pub fn write(&mut self, text: &mut Part, style: Option<&Style>, out: &mut Output<'_>) -> Progress {
        match self.mapping {
            Some(mapping) => self.rest.write(&mut NativeWriter { mapping, version: out.version }, out),
            None => {
                text.write(out, style, |out| self.rest.write(&mut self.printer, out).map(|()| Head::Bulk))
            }
        }
    }
}
