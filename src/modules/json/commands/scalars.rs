//! Changing numbers, booleans and strings.

use seawall_base::protocol::reply::{Reply, Version};
use seawall_engine::command::Command;
use seawall_engine::regions::{Amount, DocumentEdit};
use seawall_engine::{Call, Failure};
use seawall_jsonpath::{Last, Node as _, Path, Step, View};

use super::arguments::{self, peek};
use super::base::{ADD, WRITE};
use super::errors::{EXPECTED_STRING, NO_BOOLEAN, NO_NUMBER, NO_STRING};
use super::matches::Purpose;
use super::native::put_scalar;
use super::origin::Origin;
use super::rules::{Addition, Rules};
use super::typed_arrays::{leaves_a_type, may_differ};
use super::writing::{Outcome, Write, reply_count, reply_each};
use crate::formats::parser::as_double;
use crate::formats::printer::{Printer, print};
use crate::stored::{Shape, Sink, Value};

pub const NUMINCRBY: Command = Command {
    name: "json.numincrby",
    arity: 4,
    summary: "Adds to the numbers at a path.",
    syntax: "key path value",
    handler: |call| calculate(call, "json.numincrby", Operator::Add),
    ..WRITE
};

pub const NUMMULTBY: Command = Command {
    name: "json.nummultby",
    summary: "Multiplies the numbers at a path.",
    handler: |call| calculate(call, "json.nummultby", Operator::Multiply),
    ..NUMINCRBY
};

pub const NUMPOWBY: Command = Command {
    name: "json.numpowby",
    summary: "Raises the numbers at a path to a power.",
    handler: |call| calculate(call, "json.numpowby", Operator::Power),
    ..NUMINCRBY
};

pub const TOGGLE: Command = Command {
    name: "json.toggle",
    arity: 3,
    since: "2.0.0",
    summary: "Negates the booleans at a path.",
    syntax: "key path",
    handler: toggle,
    ..WRITE
};

pub const STRAPPEND: Command = Command {
    name: "json.strappend",
    arity: -3,
    summary: "Appends to the strings at a path.",
    syntax: "key [path] value",
    handler: strappend,
    ..ADD
};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Operator {
    Add,
    Multiply,
    Power,
}

impl Operator {
    /// The result with wrapping, and whether it has overflowed.
    fn on_integers(self, left: i64, right: i64) -> (i64, bool) {
        match self {
            Operator::Add => left.overflowing_add(right),
            Operator::Multiply => left.overflowing_mul(right),
            Operator::Power => {
                let (power, has_overflowed) = left.overflowing_pow(right as u32);
                (power, has_overflowed || u32::try_from(right).is_err())
            }
        }
    }

    /// For integers of which one is above `i64::MAX`. `None` if the result cannot be stored exactly.
    fn on_large_integers(self, left: View<'_>, right: View<'_>) -> Option<View<'static>> {
        let (left, right) = (as_integer(left)?, as_integer(right)?);
        let result = match self {
            Operator::Add => left + right,
            Operator::Multiply => left.checked_mul(right)?,
            Operator::Power => left.checked_pow(right.try_into().ok()?)?,
        };
        result.try_into().map(View::Int).or(result.try_into().map(View::Uint)).ok()
    }

    fn on_doubles(self, left: f64, right: f64) -> f64 {
        match self {
            Operator::Add => left + right,
            Operator::Multiply => left * right,
            Operator::Power => libm::pow(left, right),
        }
    }

    /// Redis before 8.8 lets integers wrap. Valkey takes doubles for a sum that overflows, and for every product.
    fn apply(self, left: View<'_>, right: View<'_>, origin: Origin) -> Result<View<'static>, Failure> {
        if origin == Origin::Valkey && self == Operator::Multiply {
            return self.as_doubles(left, right).map(integer_if_whole);
        }
        let (View::Int(one), View::Int(other)) = (left, right) else {
            let exact = self.on_large_integers(left, right).filter(|_| origin == Origin::Client);
            return exact.map_or_else(|| self.as_doubles(left, right).map(View::Float), Ok);
        };
        match (self.on_integers(one, other), origin) {
            ((_, true), Origin::Valkey) => self.as_doubles(left, right).map(View::Float),
            ((_, true), Origin::Client) => Err(Failure::fixed("ERR numeric overflow")),
            ((result, _), _) => Ok(View::Int(result)),
        }
    }

    fn as_doubles(self, left: View<'_>, right: View<'_>) -> Result<f64, Failure> {
        let (left, right) =
            as_double(left).zip(as_double(right)).ok_or(Failure::fixed("bad input number"))?;
        let result = Some(self.on_doubles(left, right)).filter(|it| it.is_finite());
        result.ok_or(Failure::fixed("ERR result is not a number"))
    }
}

fn as_integer(view: View<'_>) -> Option<i128> {
    match view {
        View::Int(number) => Some(number.into()),
        View::Uint(number) => Some(number.into()),
        _ => None,
    }
}

fn integer_if_whole(number: f64) -> View<'static> {
    let integer = number as i64;
    if integer as f64 == number && integer < i64::MAX { View::Int(integer) } else { View::Float(number) }
}

const NUMBERS: Purpose = Purpose::Change(|view| as_double(view).is_some());

/// A wrong operand is an error only if there is a number to change.
fn calculate(call: &mut Call<'_>, event: &'static str, operator: Operator) -> Result<(), Failure> {
    let (rules, path) = (Rules::of(call), arguments::path(call, 2)?);
    let (operand, mut write) = (rules.parse_operand(call.arg(3)), Write::new(call, event, &rules, &path));
    let operand = operand.as_ref().map(|it| it.value.node().view());
    let compute = |old: View<'_>| {
        rules.origins.agreed(|it| operator.apply(old, operand.map_err(Failure::clone)?, it))?
    };
    check_typed_arrays(call, &rules, &path, compute)?;
    write.is_portable &= operator == Operator::Add;
    let mut sent = None;
    let results = write.change_each(call, &path, NUMBERS, &mut |value| {
        let result = compute(value.node().view())?;
        let old = std::mem::replace(value, Value::of(result));
        let is_alike = operator == Operator::Add
            && operand.is_ok_and(|it| is_sum_alike(&path, old.node().view(), it, result));
        let changed = match operator {
            Operator::Add => {
                Outcome::Edited(DocumentEdit::Added(growth(old.node().view(), result)), is_alike)
            }
            _ => Outcome::Replaced,
        };
        let outcome = if old.node().is_surely(value.node()) { Outcome::Same } else { changed };
        sent = (write.is_portable && outcome != Outcome::Same && !is_alike).then(|| print(value.node()));
        Ok((result, outcome))
    })?;
    sent.iter().for_each(|text| call.propagate(&[b"JSON.SET", write.key.bytes, path.text(), text]));
    reply_numbers(&mut call.reply, &path, &results)
}

/// By how much a number has grown.
fn growth(old: View<'_>, new: View<'_>) -> Amount {
    let float = || as_double(new).zip(as_double(old)).map_or(0.0, |(new, old)| new - old).into();
    as_integer(new)
        .zip(as_integer(old))
        .map_or_else(float, |(new, old)| Amount { integer: new - old, float: 0.0 })
}

fn may_match_elements(path: &Path<'_>) -> bool {
    !matches!(path.last_step(), Some(Last::Name(_)))
}

/// Whether all servers get this sum. Otherwise replicas get the result.
fn is_sum_alike(path: &Path<'_>, old: View<'_>, operand: View<'_>, sum: View<'_>) -> bool {
    match (old, operand) {
        (View::Uint(_), _) | (_, View::Uint(_)) => false,
        (View::Int(one), View::Int(other)) if one.checked_add(other).is_none() => false,
        _ => !may_match_elements(path) || !leaves_a_type(old, sum),
    }
}

fn check_typed_arrays(
    call: &mut Call<'_>,
    rules: &Rules,
    path: &Path<'_>,
    compute: impl Fn(View<'_>) -> Result<View<'static>, Failure>,
) -> Result<(), Failure> {
    if !rules.is_foreign() || !may_match_elements(path) {
        return Ok(());
    }
    let Some(root) = peek(call, &call.key(1))? else { return Ok(()) };
    let is_in_doubt = rules.locate(path, root, NUMBERS)?.iter().any(|it| {
        let ([parent @ .., Step::Index(_)], old) = (&it.steps[..], it.node.view()) else { return false };
        let both = root.follow(parent).zip(compute(old).ok());
        both.is_some_and(|(array, new)| rules.origins.any(|origin| may_differ(origin, array, old, new)))
    });
    if is_in_doubt { rules.doubt() } else { Ok(()) }
}

/// RESP3 gets an array of numbers for both kinds of path, and RESP2 gets JSON text.
fn reply_numbers(
    reply: &mut Reply<'_>,
    path: &Path<'_>,
    results: &[Option<View<'_>>],
) -> Result<(), Failure> {
    let all = results.iter().map(|result| result.unwrap_or(View::Null));
    if reply.version() == Version::Resp3 {
        reply.array(results.len());
        all.for_each(|view| put_scalar(reply, view));
        return Ok(());
    }
    let (mut printer, mut text) = (Printer::default(), Vec::with_capacity(32));
    if path.is_legacy() {
        printer.scalar(&mut text, *results.iter().flatten().next_back().ok_or(NO_NUMBER)?);
    } else {
        printer.open(&mut text, Shape::ARRAY, results.len());
        for view in all {
            printer.entry(&mut text, None);
            printer.scalar(&mut text, view);
        }
        printer.close(&mut text, Shape::ARRAY, results.len());
    }
    reply.bulk(&text);
    Ok(())
}

fn toggle(call: &mut Call<'_>) -> Result<(), Failure> {
    let (rules, path) = (Rules::of(call), arguments::path(call, 2)?);
    let write = Write::new(call, TOGGLE.name, &rules, &path);
    let results = write.change_each(
        call,
        &path,
        Purpose::Change(|view| matches!(view, View::Bool(_))),
        &mut |value| {
            let is_true = value.node().view() == View::Bool(false);
            *value = Value::of(View::Bool(is_true));
            Ok((is_true, Outcome::Changed))
        },
    )?;
    reply_each(&mut call.reply, &path, results, NO_BOOLEAN, |reply, is_true| match path.is_legacy() {
        true => reply.bulk(if is_true { b"true" } else { b"false" }),
        false => reply.integer(is_true.into()),
    })
}

/// A wrong operand is an error only if there is a string to change.
fn strappend(call: &mut Call<'_>) -> Result<(), Failure> {
    let (rules, text) = (Rules::of(call), call.arg(if call.len() == 3 { 2 } else { 3 }));
    let path = if call.len() == 3 { Path::legacy_root() } else { arguments::path(call, 2)? };
    let operand = rules.parse_operand(text);
    let addition = operand.as_ref().map_or(Addition::default(), |parsed| Addition::of(parsed, text));
    let write = Write { addition, ..Write::new(call, STRAPPEND.name, &rules, &path) };
    let results = write.change_each(
        call,
        &path,
        Purpose::Change(|view| matches!(view, View::Text(_))),
        &mut |value| {
            let more = text_of(&operand.as_ref().map_err(Failure::clone)?.value)?;
            value.append_text(more);
            let len = text_of(value)?.len();
            let appended = Outcome::Edited(DocumentEdit::Appended(len - more.len(), len), true);
            Ok((len, if more.is_empty() { Outcome::Same } else { appended }))
        },
    )?;
    reply_each(&mut call.reply, &path, results, NO_STRING, reply_count)
}

fn text_of(value: &Value) -> Result<&[u8], Failure> {
    if let View::Text(text) = value.node().view() { Ok(text) } else { Err(EXPECTED_STRING) }
}
