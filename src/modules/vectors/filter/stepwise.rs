//! The test of a long attribute, in steps that end between its tokens. Between them it borrows nothing.

use std::ops::{ControlFlow, Range};

use seawall_base::tuned;

use super::json::{ArrayReader, FieldSearch, Json};
use super::value::{Operator, Value};
use super::{Filter, Step};

/// What a step costs beside the bytes that it reads.
const OPERATION_BYTES: usize = 64;
/// How much of a nested value a step reads. Unit tests stop after each token.
const STEP_BYTES: usize = if cfg!(test) { 1 } else { 4096 };

/// A [`Value`] without its references.
#[derive(Clone, Debug)]
enum Operand {
    Plain(Json<'static>),
    /// A part of the attribute, and what makes a value of it.
    Part(fn(&[u8]) -> Json<'_>, Range<usize>),
    /// By its place among the steps.
    Constant(usize),
}

impl Operand {
    fn of(json: Json<'_>, attribute: &[u8]) -> Operand {
        let place = |part: &[u8]| {
            let start = part.as_ptr().addr() - attribute.as_ptr().addr();
            start..start + part.len()
        };
        match json {
            Json::Null => Operand::Plain(Json::Null),
            Json::Number(number) => Operand::Plain(Json::Number(number)),
            Json::Text(part) => Operand::Part(|it| Json::Text(it), place(part)),
            Json::Escaped(part) => Operand::Part(|it| Json::Escaped(it), place(part)),
            Json::Array(part) => Operand::Part(|it| Json::Array(it), place(part)),
        }
    }

    fn value<'a>(self, filter: &'a Filter, attribute: &'a [u8]) -> Option<Value<'a>> {
        match self {
            Operand::Plain(json) => Some(Value::Json(json)),
            Operand::Part(json_of, place) => Some(Value::Json(json_of(&attribute[place]))),
            Operand::Constant(at) => match &filter.steps[at] {
                Step::Constant(constant) => Some(constant.value()),
                _ => None,
            },
        }
    }
}

/// A test under way.
#[derive(Debug, Default)]
pub(crate) struct StepwiseTest {
    fields: Vec<Operand>,
    stack: Vec<Operand>,
    next: usize,
    search: FieldSearch,
    /// How far `in` has come.
    items: Option<ArrayReader>,
}

impl StepwiseTest {
    /// Takes one step, and adds what it has read to `read_bytes`. After `None` the next call must get the same filter
    /// and attribute. The result is that of [`Matcher::passes`](super::Matcher::passes).
    pub fn advance(&mut self, filter: &Filter, attribute: &[u8], read_bytes: &mut usize) -> Option<bool> {
        let read = match filter.fields.get(self.fields.len()) {
            _ if attribute.is_empty() => None,
            Some(name) => self.find_field(name, attribute),
            None => self.run_step(filter, attribute),
        };
        *read_bytes += OPERATION_BYTES + read.unwrap_or(attribute.len());
        if read.is_some() && self.next < filter.steps.len() {
            return None;
        }
        let result = read.and(std::mem::take(self).stack.pop());
        Some(result.and_then(|it| it.value(filter, attribute)).is_some_and(Value::is_true))
    }

    fn find_field(&mut self, name: &[u8], attribute: &[u8]) -> Option<usize> {
        let before = self.search.read_bytes();
        let found = self.search.advance(attribute, name, tuned!(STEP_BYTES, 1..=8))?;
        let read_bytes = self.search.read_bytes() - before;
        if let ControlFlow::Break(json) = found {
            self.fields.push(Operand::of(json, attribute));
            self.search = FieldSearch::default();
        }
        Some(read_bytes)
    }

    fn run_step(&mut self, filter: &Filter, attribute: &[u8]) -> Option<usize> {
        let value = |operand: &Operand| operand.clone().value(filter, attribute);
        Some(match &filter.steps[self.next] {
            Step::Constant(_) => self.push(Operand::Constant(self.next), 0),
            Step::Field(at) => self.push(self.fields[*at].clone(), 0),
            Step::Compare(at, operator, constant) => {
                self.apply(*operator, value(&self.fields[*at])?, constant.value(), self.stack.len())
            }
            Step::Apply(operator) => {
                let kept = self.stack.len() - operator.operands();
                self.apply(*operator, value(&self.stack[kept])?, value(self.stack.last()?)?, kept)
            }
        })
    }

    /// When the result is known, it replaces all but `kept` operands of the stack. Returns the bytes that it has read.
    fn apply(&mut self, operator: Operator, left: Value<'_>, right: Value<'_>, kept: usize) -> usize {
        let (result, read_bytes) = match (operator, right) {
            (Operator::In, Value::Json(Json::Array(array))) => self.search_items(left, array),
            _ => (Some(operator.apply(left, right).number()), left.bytes() + right.bytes()),
        };
        let Some(result) = result else { return read_bytes };
        self.stack.truncate(kept);
        self.push(Operand::Plain(Json::Number(result)), read_bytes)
    }

    /// Each step reads the wanted value again, so it reads at least as much of the array.
    fn search_items(&mut self, wanted: Value<'_>, array: &[u8]) -> (Option<f64>, usize) {
        let mut reader = self.items.unwrap_or(ArrayReader::NEW);
        let (start, end) = (reader.at, reader.at + tuned!(STEP_BYTES, 1..=8) + wanted.bytes());
        let is_found = wanted.is_among(std::iter::from_fn(|| reader.next_item(array, end)).map(Value::Json));
        self.items = Some(reader).filter(|reader| !is_found && !reader.has_ended());
        (self.items.is_none().then_some(is_found.into()), wanted.bytes() + reader.at - start)
    }

    /// Ends a step with its result, and passes on the bytes that it has read.
    fn push(&mut self, result: Operand, read_bytes: usize) -> usize {
        self.stack.push(result);
        self.next += 1;
        read_bytes
    }

    pub fn memory_bytes(&self) -> usize {
        (self.fields.capacity() + self.stack.capacity()) * size_of::<Operand>()
    }
}
