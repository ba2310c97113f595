//! JSON.MERGE: the merge patches of RFC 7396.

use seawall_engine::command::Command;
use seawall_engine::{Call, Failure};
use seawall_jsonpath::{Node as _, Step, View};

use super::arguments::{self, peek};
use super::base::ADD;
use super::propagation::Change;
use super::rules::{Addition, Rules};
use super::targets::{Mode, Targets, check_format};
use super::writing::{Editor, Record, Write};
use crate::stored::{Builder, Node, Secret, Shape, Value};

pub const MERGE: Command = Command {
    name: "json.merge",
    arity: -4,
    since: "2.6.0",
    summary: "Merges a patch into the values at a path. A null in the patch removes a member.",
    syntax: "key path value",
    handler: merge,
    ..ADD
};

fn check_options(call: &Call<'_>) -> Result<(), Failure> {
    let check = |at| {
        if call.arg_is(at, "format") { check_format(call, at, MERGE.name) } else { Err(Failure::SYNTAX) }
    };
    (4..call.len()).step_by(2).try_for_each(check)
}

fn merge(call: &mut Call<'_>) -> Result<(), Failure> {
    check_options(call)?;
    let (rules, exists) = (Rules::of(call), peek(call, &call.key(1))?.is_some());
    let (patch, path) = (rules.parse(call.arg(3), None)?, arguments::path(call, 2)?);
    let mut addition = Addition::of(&patch, call.arg(3));
    addition.values = members(patch.value.node());
    let write = Write { is_portable: false, addition, ..Write::new(call, MERGE.name, &rules, &path) };
    if !exists {
        Targets::of_missing_key(&path, addition, &rules)?;
        Write { command: Some(&[b"JSON.SET", call.arg(1), b"$", call.arg(3)]), ..write }.create(call, patch);
        call.reply.ok();
        return Ok(());
    }
    let is_merged = write.run(call, |editor| {
        let targets = Targets::find(&path, editor.root.node(), Mode::Merge, addition, &rules)?;
        Ok(merge_at(editor, targets, patch.value.node()))
    })?;
    if is_merged == Some(true) {
        call.reply.ok()
    } else {
        call.reply.null()
    }
    Ok(())
}

/// The members that a patch merges one by one.
fn members(patch: Node<'_>) -> usize {
    if patch.view() == View::Object { patch.children().map(|(_, part)| 1 + members(part)).sum() } else { 0 }
}

/// A new member gets the patch with its nulls. A match that an earlier one has removed is skipped.
fn merge_at(editor: &mut Editor<'_>, targets: Targets<'_>, patch: Node<'_>) -> bool {
    let (secret, has_targets) = (editor.rules.secret, !targets.is_empty());
    editor.record.has_written = has_targets;
    match targets {
        Targets::Values(all) => all.into_iter().for_each(|steps| merge_value(editor, steps, patch)),
        Targets::NewMember(steps) => {
            let Some((Step::Name(name), parent)) = steps.split_last() else { return false };
            editor.root.update(parent, secret, &mut |object| object.add_member(name, patch, secret));
            editor.record.note(&steps, Change::Set(patch));
        }
    }
    if editor.root.node().head() == Some((Shape::Object, 0)) {
        // JSON.DEL of the last member would delete the key.
        editor.record.changes.iter_mut().for_each(|changes| changes.send_root());
    }
    has_targets
}

fn merge_value<'p>(editor: &mut Editor<'_>, steps: Vec<Step<'p>>, patch: Node<'p>) {
    // Servers that have narrow arrays also have this command.
    let repeats = editor.record.changes.as_ref().is_some_and(|changes| changes.has_narrow_array);
    let (location, secret) = (steps.clone(), editor.rules.secret);
    let mut merger =
        Merger { record: &mut editor.record, steps, secret, notes_each: !repeats, has_changed: false };
    editor.root.update(&location, secret, &mut |value| merger.merge(value, patch));
    if merger.has_changed && repeats {
        editor.record.note(&location, Change::Repeat);
    }
}

struct Merger<'m, 'p> {
    record: &'m mut Record,
    /// The location of the value at hand.
    steps: Vec<Step<'p>>,
    secret: Secret,
    notes_each: bool,
    has_changed: bool,
}

impl<'p> Merger<'_, 'p> {
    /// Members are removed last, so that a replica's document is never empty in between.
    fn merge(&mut self, value: &mut Value, patch: Node<'p>) {
        if patch.view() != View::Object || value.node().view() != View::Object {
            let new = without_nulls(patch, self.secret);
            if self.record.replace(value, new.node()) {
                self.note(Change::Set(new.node()));
            }
            return;
        }
        for removes in [false, true] {
            for (name, part) in patch.children().filter(|(_, part)| (part.view() == View::Null) == removes) {
                self.steps.push(Step::Name(name.into()));
                if removes {
                    self.remove(value, name)
                } else {
                    self.merge_member(value, name, part)
                }
                self.steps.pop();
            }
        }
    }

    fn merge_member(&mut self, object: &mut Value, name: &[u8], patch: Node<'p>) {
        if !object.update(&[Step::Name(name.into())], self.secret, &mut |member| self.merge(member, patch)) {
            let new = without_nulls(patch, self.secret);
            object.add_member(name, new.node(), self.secret);
            self.note(Change::Set(new.node()));
        }
    }

    fn remove(&mut self, object: &mut Value, name: &[u8]) {
        if let Some(removed) = object.remove_member(name, self.secret) {
            self.record.discard(removed);
            self.note(Change::Delete);
        }
    }

    fn note(&mut self, change: Change<'_>) {
        self.has_changed = true;
        if self.notes_each {
            self.record.note(&self.steps, change);
        }
    }
}

/// What a patch makes of a value that is no object. Nulls inside arrays stay.
fn without_nulls(patch: Node<'_>, secret: Secret) -> Value {
    let mut builder = Builder::new(secret, 0);
    add_without_nulls(&mut builder, patch);
    builder.take_value()
}

fn add_without_nulls(builder: &mut Builder, patch: Node<'_>) {
    if patch.view() != View::Object {
        return builder.node(patch);
    }
    builder.open(Shape::Object);
    for (name, part) in patch.children().filter(|(_, part)| part.view() != View::Null) {
        builder.name(name);
        add_without_nulls(builder, part);
    }
    builder.close();
}
