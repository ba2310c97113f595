//! What all writes share: changing a document, and reporting that.

use std::cmp::Reverse;

use seawall_base::protocol::reply::Reply;
use seawall_data::keyspace::Key;
use seawall_engine::regions::{DocumentEdit, DocumentStep};
use seawall_engine::{Call, Class, Failure};
use seawall_jsonpath::{Node as _, Path, Step};

use super::errors::{NO_KEY, WRONG_KEY_TYPE};
use super::matches::Purpose;
use super::propagation::{Change, Changes};
use super::rules::{Addition, Rules};
use crate::document::Document;
use crate::formats::parser::Parsed;
use crate::stored::{Node, Value};

/// A write to one key.
pub struct Write<'w> {
    pub key: Key<'w>,
    pub event: &'static str,
    pub rules: &'w Rules,
    /// What is propagated in place of the request.
    pub command: Option<&'w [&'w [u8]]>,
    /// The command means the same to all servers. Otherwise its changes are propagated.
    pub is_portable: bool,
    pub addition: Addition,
}

/// A document that is being changed.
pub struct Editor<'e> {
    pub root: &'e mut Value,
    pub rules: &'e Rules,
    pub addition: Addition,
    pub record: Record,
}

/// What a write has done so far.
#[derive(Default)]
pub struct Record {
    /// Present if they are to be propagated.
    pub changes: Option<Changes>,
    /// Present in a region that merges edits.
    edits: Option<Vec<(Vec<DocumentStep>, DocumentEdit)>>,
    /// Large values that it has taken out.
    removed: Vec<Value>,
    /// It has stored something, though perhaps what was there. That causes the event, and nothing else.
    pub has_written: bool,
    has_changed: bool,
}

/// What an operation has done to one match.
#[derive(Clone, Copy, PartialEq)]
pub enum Outcome {
    Nothing,
    /// It has stored what was there.
    Same,
    Changed,
    /// It has changed the value, by a command that not all servers have, or read alike.
    Replaced,
    /// It has kept the elements from the first index to the second.
    Trimmed(usize, usize),
    /// It has changed a part, which regions merge with other such edits. The flag says that all servers read it alike.
    Edited(DocumentEdit, bool),
}

/// Changes one match, or fails before it does.
pub type Operation<'o, R> = &'o mut dyn FnMut(&mut Value) -> Result<(R, Outcome), Failure>;

impl Record {
    pub fn note(&mut self, steps: &[Step<'_>], change: Change<'_>) {
        let edit = if matches!(change, Change::Delete) { DocumentEdit::Deleted } else { DocumentEdit::Set };
        self.note_as(steps, change, edit);
    }

    fn note_as(&mut self, steps: &[Step<'_>], change: Change<'_>, edit: DocumentEdit) {
        let owned = |step: &Step<'_>| match step {
            Step::Index(index) => DocumentStep::Index(*index),
            Step::Name(name) => DocumentStep::Name(name.to_vec()),
        };
        self.edits.iter_mut().for_each(|edits| edits.push((steps.iter().map(owned).collect(), edit)));
        (self.has_written, self.has_changed) = (true, true);
        self.changes.iter_mut().for_each(|changes| changes.note(steps, change));
    }

    /// Keeps a large value, so that it is freed in slices.
    pub fn discard(&mut self, value: Value) {
        self.removed.extend(matches!(value, Value::Linked(_)).then_some(value));
    }

    /// False if the value is the same.
    pub fn replace(&mut self, value: &mut Value, new: Node<'_>) -> bool {
        self.has_written = true;
        let differs = !value.node().is_surely(new);
        if differs {
            self.discard(std::mem::replace(value, new.to_value()));
        }
        differs
    }

    fn note_outcome(&mut self, steps: &[Step<'_>], value: Node<'_>, outcome: Outcome) {
        match outcome {
            Outcome::Nothing => {}
            Outcome::Same => self.has_written = true,
            Outcome::Changed => self.note(steps, Change::Repeat),
            Outcome::Replaced => self.note(steps, Change::Set(value)),
            Outcome::Trimmed(first, last) => {
                let edit = DocumentEdit::Trimmed { first, count: value.child_count() };
                self.note_as(steps, Change::Trim(first, last), edit);
            }
            Outcome::Edited(edit, true) => self.note_as(steps, Change::Repeat, edit),
            Outcome::Edited(edit, false) => self.note_as(steps, Change::Set(value), edit),
        }
    }
}

impl<'w> Write<'w> {
    /// A write to the request's first key that adds nothing.
    pub fn new(call: &Call<'w>, event: &'static str, rules: &'w Rules, path: &Path<'_>) -> Write<'w> {
        let is_portable = rules.is_portable(path);
        Write { key: call.key(1), event, rules, command: None, is_portable, addition: Addition::default() }
    }

    /// Stores a document under a key that is missing.
    pub fn create(&self, call: &mut Call<'_>, parsed: Parsed) {
        call.create(&self.key, Document::new(parsed));
        call.record_document(&self.key, &[]);
        call.changed(Class::Module, self.event, &self.key);
        self.command.into_iter().for_each(|command| call.propagate(command));
    }

    /// Runs an edit, which must leave the document as it was if it fails. `None` if the key is missing.
    pub fn run<R>(
        &self,
        call: &mut Call<'_>,
        edit: impl FnOnce(&mut Editor<'_>) -> Result<R, Failure>,
    ) -> Result<Option<R>, Failure> {
        let Some((result, record)) = self.edit(call, edit)? else { return Ok(None) };
        self.report(call, record);
        Ok(Some(result))
    }

    /// [`Write::run`] for a caller that reports the record itself.
    pub fn edit<R>(
        &self,
        call: &mut Call<'_>,
        edit: impl FnOnce(&mut Editor<'_>) -> Result<R, Failure>,
    ) -> Result<Option<(R, Record)>, Failure> {
        let needs_changes = !self.is_portable && call.has_followers();
        let repeated_bytes = needs_changes.then(|| self.command(call).iter().map(|it| it.len()).sum());
        let edits = call.has_region_format_3().then(Vec::new);
        let edited = call.edit(&self.key, |document: &mut Document, _| {
            let record = Record {
                changes: repeated_bytes.map(|it| self.changes(document, it)),
                edits,
                ..Record::default()
            };
            document.edit(self.addition.has_narrow_array, |root| {
                let mut editor = Editor { root, rules: self.rules, addition: self.addition, record };
                edit(&mut editor).map(|result| (result, editor.finish()))
            })
        });
        edited.map_err(|_| WRONG_KEY_TYPE)?.map(|edited| edited.result).transpose()
    }

    fn changes(&self, document: &Document, repeated_bytes: usize) -> Changes {
        let has_narrow_array = self.addition.has_narrow_array || document.may_have_narrow_array();
        self.rules.repeated_bytes.set(if has_narrow_array { repeated_bytes } else { 0 });
        Changes::new(document.root(), has_narrow_array, repeated_bytes)
    }

    fn command<'c>(&'c self, call: &Call<'c>) -> Vec<&'c [u8]> {
        let request =
            || [call.original_name()].into_iter().chain((1..call.len()).map(|at| call.arg(at))).collect();
        self.command.map_or_else(request, <[_]>::to_vec)
    }

    pub fn report(&self, call: &mut Call<'_>, record: Record) {
        record.removed.into_iter().for_each(|value| call.discard(Document::from(value)));
        if self.rules.is_in_doubt.get() {
            call.log_doubt(self.event, self.key.bytes);
        }
        if !record.has_changed {
            if record.has_written {
                call.event(Class::Module, self.event, &self.key);
            }
            return;
        }
        record.edits.iter().for_each(|edits| call.record_document(&self.key, edits));
        call.changed(Class::Module, self.event, &self.key);
        match (record.changes, self.command) {
            (Some(changes), _) => changes.propagate(call, &self.command(call)),
            (None, Some(command)) => call.propagate(command),
            (None, None) => {}
        }
    }

    /// Applies an operation to each match of the wanted kind. The other matches have no result.
    pub fn change_each<R>(
        &self,
        call: &mut Call<'_>,
        path: &Path<'_>,
        purpose: Purpose,
        operation: Operation<'_, R>,
    ) -> Result<Vec<Option<R>>, Failure> {
        self.run(call, |editor| editor.change_each(path, purpose, operation))?.ok_or(NO_KEY)
    }
}

/// The locations of matches, each with the number of its match.
type Numbered<'p> = Vec<(usize, Vec<Step<'p>>)>;

impl Editor<'_> {
    fn finish(mut self) -> Record {
        self.record.changes.iter_mut().for_each(|changes| changes.finish(self.root.node()));
        self.record
    }

    /// The number of all matches, and the wanted ones. The deepest come first, since an operation may move what is inside
    /// its match.
    fn wanted<'p>(&self, path: &'p Path<'_>, purpose: Purpose) -> Result<(usize, Numbered<'p>), Failure> {
        let matches = self.rules.locate(path, self.root.node(), purpose)?;
        let count = matches.len();
        let wanted = matches.into_iter().enumerate().filter(|(_, it)| purpose.wants(it.node.view()));
        let mut wanted: Numbered<'p> = wanted.map(|(number, it)| (number, it.steps)).collect();
        wanted.sort_by_key(|(_, steps)| Reverse(steps.len()));
        let mut depths = wanted.iter().map(|(_, steps)| steps.len());
        self.rules.admit(self.addition, &mut depths, self.root.node().memory_bytes())?;
        Ok((count, wanted))
    }

    fn change_each<R>(
        &mut self,
        path: &Path<'_>,
        purpose: Purpose,
        operation: Operation<'_, R>,
    ) -> Result<Vec<Option<R>>, Failure> {
        let (count, wanted) = self.wanted(path, purpose)?;
        let mut before = (wanted.len() > 1).then(|| self.root.clone());
        let mut results: Vec<_> = (0..count).map(|_| None).collect();
        for (number, steps) in wanted {
            let result = self.change(&steps, operation);
            results[number] =
                result.inspect_err(|_| before.take().into_iter().for_each(|it| *self.root = it))?;
        }
        before.into_iter().for_each(|value| self.record.discard(value));
        Ok(results)
    }

    fn change<R>(&mut self, steps: &[Step<'_>], operation: Operation<'_, R>) -> Result<Option<R>, Failure> {
        let mut result = None;
        self.root.update(steps, self.rules.secret, &mut |value| {
            let done = operation(value);
            result =
                Some(done.inspect(|(_, outcome)| self.record.note_outcome(steps, value.node(), *outcome)));
        });
        Ok(result.transpose()?.map(|(result, _)| result))
    }
}

/// Answers with an array of all results. For a legacy path it is the last result alone, and `none` if there is none.
pub fn reply_each<R>(
    reply: &mut Reply<'_>,
    path: &Path<'_>,
    results: Vec<Option<R>>,
    none: Failure,
    mut write: impl FnMut(&mut Reply<'_>, R),
) -> Result<(), Failure> {
    if path.is_legacy() {
        return results.into_iter().flatten().next_back().map(|last| write(reply, last)).ok_or(none);
    }
    reply.array(results.len());
    for result in results {
        result.map(|result| write(reply, result)).unwrap_or_else(|| reply.null());
    }
    Ok(())
}

/// Writes a length as an integer.
pub fn reply_count(reply: &mut Reply<'_>, count: usize) {
    reply.integer(count as i64);
}
