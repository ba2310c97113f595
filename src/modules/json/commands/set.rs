//! JSON.SET and JSON.MSET.

use std::collections::{BTreeMap, BTreeSet};

use seawall_engine::command::{Command, KeySpec};
use seawall_engine::key_flags::{ACCESS, RW, UPDATE};
use seawall_engine::{Call, Failure};
use seawall_jsonpath::{Node as _, Path, Step, View};

use super::arguments::{self, peek, value_of};
use super::base::ADD;
use super::origin::Origin;
use super::propagation::Change;
use super::rules::{Addition, Rules};
use super::targets::{Mode, Targets, check_format};
use super::writing::{Editor, Record, Write};
use crate::formats::parser::{Floats, Parsed};
use crate::stored::{Node, Value, Width};

pub const SET: Command = Command {
    name: "json.set",
    arity: -4,
    summary: "Stores a document, replaces the values at a path, or adds a member.",
    syntax: "key path value [NX | XX] [FPHA <FP16 | BF16 | FP32 | FP64>]",
    handler: set,
    ..ADD
};

pub const MSET: Command = Command {
    name: "json.mset",
    arity: -4,
    keys: &[KeySpec::range(1, -1, 3, &[RW, ACCESS, UPDATE])],
    since: "2.6.0",
    summary: "Sets values in several documents, all or none.",
    syntax: "key path value [key path value ...]",
    handler: mset,
    ..ADD
};

fn read_options(call: &Call<'_>) -> Result<(Mode, Option<Floats>), Failure> {
    let (mut mode, mut floats, mut rest) = (Mode::Replace, None, 4..call.len());
    while let Some(at) = rest.next() {
        match ["nx", "xx", "format", "fpha"].into_iter().find(|word| call.arg_is(at, word)) {
            Some("nx") if mode == Mode::Replace => mode = Mode::OnlyAdd,
            Some("xx") if mode == Mode::Replace => mode = Mode::OnlyReplace,
            Some("format") => check_format(call, at, SET.name).map(|()| rest.start += 1)?,
            Some("fpha") => {
                (floats, rest.start) = (Some(floats_named(value_of(call, at, SET.name)?)?), at + 2)
            }
            _ => return Err(Failure::SYNTAX),
        }
    }
    Ok((mode, floats))
}

fn floats_named(word: &[u8]) -> Result<Floats, Failure> {
    let widths = [
        ("fp16", Some(Width::Fp16)),
        ("bf16", Some(Width::Bf16)),
        ("fp32", Some(Width::Fp32)),
        ("fp64", None),
    ];
    let found = widths.into_iter().find(|(name, _)| word.eq_ignore_ascii_case(name.as_bytes()));
    found.map(|(_, width)| Floats(width)).ok_or(Failure::fixed("ERR invalid FPHA type"))
}

fn set(call: &mut Call<'_>) -> Result<(), Failure> {
    let (rules, (mode, floats)) = (Rules::of(call), read_options(call)?);
    let parsed = rules.parse(call.arg(3), floats);
    let (parsed, path) = match (parsed, arguments::path(call, 2)) {
        (Ok(parsed), Ok(path)) => (parsed, path),
        (Err(failure), _) | (_, Err(failure)) => return peek(call, &call.key(1)).and(Err(failure)),
    };
    let write =
        Write { addition: Addition::of(&parsed, call.arg(3)), ..Write::new(call, SET.name, &rules, &path) };
    let is_set = set_one(call, &write, &path, parsed, mode)?;
    if is_set {
        call.reply.ok()
    } else {
        call.reply.null()
    }
    Ok(())
}

fn set_one(
    call: &mut Call<'_>,
    write: &Write<'_>,
    path: &Path<'_>,
    parsed: Parsed,
    mode: Mode,
) -> Result<bool, Failure> {
    let is_set = write.run(call, |editor| {
        let targets = Targets::find(path, editor.root.node(), mode, write.addition, write.rules)?;
        Ok(put(editor, &targets, parsed.value.node()))
    })?;
    if is_set.is_some() || mode == Mode::OnlyReplace {
        return Ok(is_set == Some(true));
    }
    Targets::of_missing_key(path, write.addition, write.rules)?;
    write.create(call, parsed);
    Ok(true)
}

/// False unless there are targets, and all still exist.
fn put(editor: &mut Editor<'_>, targets: &Targets<'_>, new: Node<'_>) -> bool {
    match targets {
        Targets::Values(all) => {
            all.iter().fold(!all.is_empty(), |is_set, steps| replace(editor, steps, new) && is_set)
        }
        Targets::NewMember(steps) => add_member(editor, steps, new),
    }
}

fn replace(editor: &mut Editor<'_>, steps: &[Step<'_>], new: Node<'_>) -> bool {
    editor.root.update(steps, editor.rules.secret, &mut |value| {
        if editor.record.replace(value, new) {
            editor.record.note(steps, Change::Repeat);
        }
    })
}

/// An earlier part of JSON.MSET may have added the member, or replaced its object. Redis then keeps that member's value.
fn add_member(editor: &mut Editor<'_>, steps: &[Step<'_>], new: Node<'_>) -> bool {
    let Some((Step::Name(name), parent)) = steps.split_last() else { return false };
    let Some(object) = editor.root.node().follow(parent).filter(|it| it.view() == View::Object) else {
        return false;
    };
    if object.member(name).is_some() {
        return editor.rules.origins.first().is_like_redis() || replace(editor, steps, new);
    }
    let secret = editor.rules.secret;
    editor.record.note(steps, Change::Repeat);
    editor.root.update(parent, secret, &mut |object| object.add_member(name, new, secret))
}

/// A part of JSON.MSET that has been checked.
struct Part<'p> {
    /// The position of its key among the arguments.
    at: usize,
    path: &'p Path<'p>,
    parsed: Parsed,
    addition: Addition,
    targets: Targets<'p>,
}

impl<'p> Part<'p> {
    fn check(call: &mut Call<'_>, at: usize, path: &'p Path<'p>, rules: &Rules) -> Result<Part<'p>, Failure> {
        let text = call.arg(at + 2);
        rules.repeated_bytes.set(if call.has_followers() { call.arg(at).len() + text.len() } else { 0 });
        let root = peek(call, &call.key(at))?;
        let parsed = rules.parse(text, None)?;
        let addition = Addition::of(&parsed, text);
        let targets = match root {
            Some(root) => Targets::find(path, root, Mode::Replace, addition, rules)?,
            None => Targets::of_missing_key(path, addition, rules)?,
        };
        Ok(Part { at, path, parsed, addition, targets })
    }

    /// Unless the request is propagated as it came, each part is a JSON.SET.
    fn apply(self, call: &mut Call<'_>, rules: &Rules, is_as_it_came: bool) -> Result<(), Failure> {
        let command = [b"JSON.SET", call.arg(self.at), call.arg(self.at + 1), call.arg(self.at + 2)];
        let command = (!is_as_it_came).then_some(&command[..]);
        let write = Write::new(call, MSET.name, rules, self.path);
        let write = Write { key: call.key(self.at), command, addition: self.addition, ..write };
        if write.run(call, |editor| Ok(put(editor, &self.targets, self.parsed.value.node())))?.is_none() {
            write.create(call, self.parsed);
        }
        Ok(())
    }
}

/// All paths are looked up before anything changes.
fn mset<'a>(call: &mut Call<'a>) -> Result<(), Failure> {
    (call.len() % 3 == 1).then_some(()).ok_or_else(|| Failure::arity(MSET.name))?;
    let (rules, keys_at) = (Rules::of(call), (1..call.len()).step_by(3));
    let paid = |path: Path<'a>| rules.pay(0, path.memory_bytes()).map(|()| path);
    let paths: Vec<_> =
        keys_at.clone().map(|at| arguments::path(call, at + 1).and_then(paid)).collect::<Result<_, _>>()?;
    let parts = keys_at.clone().zip(&paths).map(|(at, path)| Part::check(call, at, path, &rules));
    let parts: Vec<_> = parts.collect::<Result<_, _>>()?;
    let repeats_a_key = keys_at.map(|at| call.arg(at)).collect::<BTreeSet<_>>().len() < parts.len();
    let lacks_targets = parts.iter().any(|part| part.targets.is_empty());
    if rules.origins.is(Origin::Client)
        && (lacks_targets || repeats_a_key && !succeeds_on_clones(call, &parts, &rules)?)
    {
        call.reply.null();
        return Ok(());
    }
    if repeats_a_key && parts.iter().any(|part| matches!(part.targets, Targets::NewMember(_))) {
        rules.origins.agreed(Origin::is_like_redis)?;
    }
    let is_as_it_came = !repeats_a_key && !lacks_targets && paths.iter().all(|path| rules.is_portable(path));
    parts.into_iter().try_for_each(|part| part.apply(call, &rules, is_as_it_came))?;
    call.reply.ok();
    Ok(())
}

/// Whether no part removes the target of a later one. A key that is repeated may also grow by each part.
fn succeeds_on_clones(call: &mut Call<'_>, parts: &[Part<'_>], rules: &Rules) -> Result<bool, Failure> {
    let mut clones = BTreeMap::new();
    for part in parts {
        let key = call.key(part.at);
        let root = peek(call, &key)?;
        let root =
            clones.entry(key.bytes).or_insert_with(|| root.map_or(Value::of(View::Null), Node::to_value));
        let mut editor = Editor { root, rules, addition: part.addition, record: Record::default() };
        if !put(&mut editor, &part.targets, part.parsed.value.node()) {
            return Ok(false);
        }
        rules.check_size(editor.root.node().memory_bytes())?;
    }
    Ok(true)
}
