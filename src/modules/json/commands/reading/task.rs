//! The reply for one path in one document. Each result is written when it is found, so no list of them is kept.

use seawall_jsonpath::{Found, Node as _, Path, Results, View};

use super::measures::{Extent, IndexSearch};
use super::output::{Head, Output, Part, Progress};
use super::request::{Form, Question, Request};
use super::values::{Element, Rest};
use crate::commands::native::Mapping;
use crate::formats::printer::Printer;
use crate::stored::{Node, Shape, Sink};

const STEPS_PER_TASK: usize = 16;

/// The parts of a reply that a task may have begun.
#[derive(Default)]
pub struct Parts {
    pub results: Part,
    pub element: Part,
}

pub struct Task<'d> {
    request: &'d Request,
    results: Results<'d, Node<'d>>,
    count: usize,
    /// For the last result.
    work: Option<Work<'d>>,
    /// Of the JSON text that has all results.
    printer: Printer,
}

enum Work<'d> {
    /// Within the JSON text.
    Entry(Rest<'d>),
    Element(Element<'d>),
    Word(&'static str),
    Number(usize),
    Index(IndexSearch<'d>),
    Fields(Extent<'d>),
    Depth(Extent<'d>),
    WrongKind,
}

/// Writes what stands around the replies of all tasks.
#[inline]
pub fn write_all(
    request: &Request,
    object: &mut Part,
    out: &mut Output<'_>,
    tasks: impl FnOnce(&mut Output<'_>) -> Progress,
) -> Progress {
    let Question::TextByPath = request.question else { return tasks(out) };
    object.write(out, request.style.as_ref(), |out| {
        tasks(out)?;
        Printer::after_member(request.style.as_ref()).close(out.bytes, Shape::Object, 1);
        Ok(Head::Bulk)
    })
}

impl<'d> Task<'d> {
    #[inline]
    pub fn begin(
        request: &'d Request,
        path: &'d Path<'d>,
        root: Node<'d>,
        is_first: bool,
        out: &mut Output<'_>,
    ) -> Task<'d> {
        let mut printer = Printer::new(request.style.as_ref());
        if let Question::TextByPath = request.question {
            match is_first {
                true => printer.open(out.bytes, Shape::Object, 1),
                false => printer = Printer::after_member(request.style.as_ref()),
            }
            printer.entry(out.bytes, Some(path.text()));
        }
        out.budget.spend(STEPS_PER_TASK);
        Task { request, results: path.results(root), count: 0, work: None, printer }
    }

    pub fn write(&mut self, Parts { results, element }: &mut Parts, out: &mut Output<'_>) -> Progress {
        match self.request.question {
            _ if self.request.is_legacy => self.write_first(element, out),
            Question::TextByPath => self.write_array(element, out),
            Question::Text => results.write(out, self.request.style.as_ref(), |out| {
                self.write_array(element, out).map(|()| Head::Bulk)
            }),
            _ => results
                .write(out, None, |out| self.write_each(element, out).map(|()| Head::Array(self.count))),
        }
    }

    fn write_first(&mut self, element: &mut Part, out: &mut Output<'_>) -> Progress {
        if self.work.is_none() && !self.find(out)? {
            return Ok(self.request.legacy_no_match.clone().write(&mut out.reply())?);
        }
        self.finish_work(element, out)
    }

    fn write_array(&mut self, element: &mut Part, out: &mut Output<'_>) -> Progress {
        self.write_each(element, out)?;
        if self.count == 0 {
            self.printer.open(out.bytes, Shape::ARRAY, 0);
        }
        self.printer.close(out.bytes, Shape::ARRAY, self.count);
        Ok(())
    }

    fn write_each(&mut self, element: &mut Part, out: &mut Output<'_>) -> Progress {
        while self.work.is_some() || self.find(out)? {
            self.finish_work(element, out)?;
            out.budget.spend(1);
            out.budget.step()?;
        }
        Ok(())
    }

    /// False if there is no other result.
    fn find(&mut self, out: &mut Output<'_>) -> Progress<bool> {
        let Some(found) = self.results.next(out.budget)? else { return Ok(false) };
        let work = self.work.insert(work_for(self.request, found).unwrap_or(Work::WrongKind));
        if matches!(work, Work::Entry(_)) && !self.request.is_legacy {
            if self.count == 0 {
                self.printer.open(out.bytes, Shape::ARRAY, 1);
            }
            self.printer.entry(out.bytes, None);
        }
        self.count += 1;
        Ok(true)
    }

    fn finish_work(&mut self, element: &mut Part, out: &mut Output<'_>) -> Progress {
        let Some(work) = &mut self.work else { return Ok(()) };
        match work {
            Work::Entry(rest) => rest.write(&mut self.printer, out)?,
            Work::Element(it) => it.write(element, self.request.style.as_ref(), out)?,
            Work::Word(word) => out.reply().bulk(word.as_bytes()),
            Work::Number(number) => out.reply().integer(*number as i64),
            Work::Index(it) => {
                it.run(&mut self.results, out.budget).map(|index| out.reply().integer(index))?
            }
            Work::Fields(it) => it.run(out.budget).map(|it| out.reply().integer(it.fields as i64))?,
            Work::Depth(it) => it.run(out.budget).map(|it| out.reply().integer(it.depth as i64))?,
            Work::WrongKind if self.request.is_legacy => {
                return Err(self.request.legacy_wrong_kind.clone().into());
            }
            Work::WrongKind => out.reply().null(),
        }
        self.work = None;
        Ok(())
    }
}

/// `None` for a result of the wrong kind.
#[inline]
fn work_for<'d>(request: &'d Request, found: Found<'d, Node<'d>>) -> Option<Work<'d>> {
    let element = |found, form| Work::Element(Element::new(found, form, request.style.as_ref()));
    Some(match &request.question {
        Question::Text if request.is_legacy => element(found, Form::Text),
        Question::Text | Question::TextByPath => Work::Entry(Rest::of(found)),
        Question::Value(form) => element(found, *form),
        Question::Names => {
            (found.view() == View::Object).then(|| element(found, Form::Native(Mapping::Names)))?
        }
        Question::Word(of) => Work::Word(of(found.view())),
        Question::Number(of) => Work::Number(of(found.node()?)?),
        Question::Index { wanted, start, end } => Work::Index(IndexSearch::new(
            found.node().filter(|it| it.view() == View::Array)?,
            wanted.node(),
            *start,
            *end,
        )),
        Question::Fields => Work::Fields(Extent::of(found.node()?)),
        Question::Depth => Work::Depth(Extent::of(found.node()?)),
    })
}
