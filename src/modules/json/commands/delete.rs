//! JSON.DEL, JSON.FORGET and JSON.CLEAR.

use std::cmp::Reverse;
use std::ops::Range;

use seawall_engine::command::Command;
use seawall_engine::{Call, Failure};
use seawall_jsonpath::{Node as _, Path, Step, View};

use super::arguments::{self, peek};
use super::base::WRITE;
use super::errors::NO_KEY;
use super::matches::Purpose;
use super::origin::Origin;
use super::propagation::Change;
use super::rules::Rules;
use super::writing::{Editor, Write, reply_count};
use crate::formats::printer::print;
use crate::stored::{Node, Value};

pub const DEL: Command = Command {
    name: "json.del",
    summary: "Removes the values at a path. The key is deleted if nothing is left.",
    handler: del,
    ..WRITE
};

pub const FORGET: Command = Command { name: "json.forget", summary: "Another name of JSON.DEL.", ..DEL };

pub const CLEAR: Command = Command {
    name: "json.clear",
    since: "2.0.0",
    summary: "Empties the arrays and objects at a path, and sets the numbers to 0.",
    handler: clear,
    ..WRITE
};

/// What is left of a document after a removal.
enum Left {
    Something,
    /// The root is this empty container, which the origin keeps.
    Empty(Vec<u8>),
    Nothing,
}

fn del(call: &mut Call<'_>) -> Result<(), Failure> {
    if peek(call, &call.key(1))?.is_none() {
        call.reply.integer(0);
        return Ok(());
    }
    let (rules, path) = (Rules::of(call), arguments::path(call, 2)?);
    let write = Write::new(call, DEL.name, &rules, &path);
    let ((count, left), mut record) = write.edit(call, |editor| remove(editor, &path))?.ok_or(NO_KEY)?;
    record.changes.take_if(|_| !matches!(left, Left::Something));
    match left {
        Left::Something => {}
        Left::Empty(text) => call.propagate(&[b"JSON.SET", write.key.bytes, b"$", &text]),
        Left::Nothing => {
            call.remove(&write.key);
            call.propagate(&[b"DEL", write.key.bytes]);
        }
    }
    write.report(call, record);
    reply_count(&mut call.reply, count);
    Ok(())
}

/// The deepest matches go first, and those of one container together. So no removal moves a later match.
fn remove(editor: &mut Editor<'_>, path: &Path<'_>) -> Result<(usize, Left), Failure> {
    if path.is_root() {
        editor.record.discard(std::mem::replace(editor.root, Value::of(View::Null)));
        editor.record.note(&[], Change::Repeat);
        return Ok((1, Left::Nothing));
    }
    let matches = editor.rules.locate(path, editor.root.node(), Purpose::Delete)?;
    let is_emptied = !matches.is_empty()
        && matches.iter().filter(|it| it.steps.len() == 1).count() == editor.root.node().child_count();
    let is_kept = !is_emptied || editor.rules.origins.agreed(Origin::keeps_empty_documents)?;
    let mut all: Vec<_> = matches.into_iter().map(|it| it.steps).collect();
    all.sort_by_key(|steps| Reverse(steps.len()));
    all.chunk_by(|one, other| parent(one) == parent(other))
        .for_each(|siblings| remove_siblings(editor, siblings));
    let left = if is_emptied { Left::Empty(print(editor.root.node())) } else { Left::Something };
    Ok((all.len(), if is_kept { left } else { Left::Nothing }))
}

fn parent<'s, 'p>(steps: &'s [Step<'p>]) -> &'s [Step<'p>] {
    &steps[..steps.len().saturating_sub(1)]
}

fn remove_siblings(editor: &mut Editor<'_>, siblings: &[Vec<Step<'_>>]) {
    let secret = editor.rules.secret;
    editor.root.update(parent(&siblings[0]), secret, &mut |container| {
        let mut ranges = Vec::new();
        for step in siblings.iter().filter_map(|steps| steps.last()) {
            match step {
                Step::Name(name) => {
                    container.remove_member(name, secret).into_iter().for_each(|it| editor.record.discard(it))
                }
                Step::Index(index) => add_index(&mut ranges, *index),
            }
        }
        if !ranges.is_empty() {
            container.remove_elements(&ranges, secret);
        }
    });
    siblings.iter().rev().for_each(|steps| editor.record.note(steps, Change::Delete));
}

fn add_index(ranges: &mut Vec<Range<usize>>, index: usize) {
    match ranges.last_mut() {
        Some(last) if last.end == index => last.end += 1,
        _ => ranges.push(index..index + 1),
    }
}

/// What a value becomes, unless it stays as it is. Valkey also clears booleans and strings, and keeps a float a float.
fn cleared(node: Node<'_>, origin: Origin) -> Option<View<'_>> {
    let is_valkey = origin == Origin::Valkey;
    match node.view() {
        View::Int(0) | View::Float(0.0) => None,
        View::Float(_) if is_valkey => Some(View::Float(0.0)),
        View::Bool(true) if is_valkey => Some(View::Bool(false)),
        View::Text([_, ..]) if is_valkey => Some(View::Text(b"")),
        View::Int(_) | View::Uint(_) | View::Float(_) => Some(View::Int(0)),
        view => (node.child_count() > 0).then_some(view),
    }
}

/// Redis before 8.10 ignores further paths.
fn clear(call: &mut Call<'_>) -> Result<(), Failure> {
    (call.len() <= 3 || call.is_applying()).then_some(()).ok_or_else(|| Failure::arity(CLEAR.name))?;
    let (rules, path) = (Rules::of(call), arguments::path(call, 2)?);
    let command = [b"JSON.CLEAR", call.arg(1), path.text()];
    let write =
        Write { command: Some(&command), is_portable: false, ..Write::new(call, CLEAR.name, &rules, &path) };
    let count = write.run(call, |editor| {
        let mut changes = Vec::new();
        for it in rules.locate(&path, editor.root.node(), Purpose::Clear)? {
            changes.extend(
                rules
                    .origins
                    .agreed(|origin| cleared(it.node, origin))?
                    .map(|new| (Value::of(new), it.steps)),
            );
        }
        for (new, steps) in &changes {
            let new = new.node();
            editor.root.update(steps, rules.secret, &mut |value| _ = editor.record.replace(value, new));
            editor.record.note(steps, if new.head().is_some() { Change::Repeat } else { Change::Set(new) });
        }
        Ok(changes.len())
    })?;
    count.map(|count| reply_count(&mut call.reply, count)).ok_or(NO_KEY)
}
