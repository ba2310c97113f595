//! What PHP's `serialize` writes. No class is loaded, so no `__wakeup` runs.

use super::budget::{Budget, Failure, deeper};
use super::graph::{Brackets, Graph, Id, Item};
use super::input::{Input, require};
use super::outcome::Likeness;

pub fn likeness(bytes: &[u8]) -> Likeness {
    match bytes {
        [b'a' | b'O' | b'C' | b'E' | b's' | b'i' | b'd' | b'b', b':', .., b';' | b'}'] | b"N;" => {
            Likeness::Possible
        }
        _ => Likeness::None,
    }
}

pub fn parse(bytes: &[u8], graph: &mut Graph, budget: &mut Budget) -> Result<Id, Failure> {
    let mut parser = Parser { input: Input(bytes), graph, budget, numbered: Vec::new() };
    let root = parser.value(0)?;
    parser.input.expect_end().map(|()| root)
}

struct Parser<'a> {
    input: Input<'a>,
    graph: &'a mut Graph,
    budget: &'a mut Budget,
    /// What references count from 1: all values but keys, and but references of the kind `R`.
    numbered: Vec<Id>,
}

impl<'a> Parser<'a> {
    fn value(&mut self, depth: usize) -> Result<Id, Failure> {
        let kind = self.kind()?;
        let id = match kind {
            b'a' | b'O' => return self.group(kind == b'O', depth),
            b'R' => return self.reference(),
            b'r' => self.reference()?,
            b'C' => self.custom()?,
            _ => self.scalar(kind).and_then(|it| self.graph.add(it, self.budget))?,
        };
        self.numbered.push(id);
        Ok(id)
    }

    fn kind(&mut self) -> Result<u8, Failure> {
        let kind = self.input.byte()?;
        self.input.expect(if kind == b'N' { b";" } else { b":" }).map(|()| kind)
    }

    fn scalar(&mut self, kind: u8) -> Result<Item, Failure> {
        Ok(match kind {
            b'N' => Item::word("null"),
            b'b' => Item::word(self.input.number_until::<u8>(b';')? != 0),
            b'i' => Item::word(self.input.number_until::<i64>(b';')?),
            b'd' => Item::float(self.input.number_until::<f64>(b';')?),
            b's' => Item::Text(self.string(b"\";")?.into()),
            b'E' => Item::Word(self.string(b"\";")?.into()),
            _ => return Err(Failure::Malformed),
        })
    }

    fn string(&mut self, end: &[u8]) -> Result<&'a [u8], Failure> {
        let length: usize = self.input.number_until(b':')?;
        let bytes = self.input.expect(b"\"").and_then(|()| self.input.take(length))?;
        self.input.expect(end).map(|()| bytes)
    }

    fn reference(&mut self) -> Result<Id, Failure> {
        let number: usize = self.input.number_until(b';')?;
        self.budget.spend_values(1)?;
        self.numbered.get(number.wrapping_sub(1)).copied().ok_or(Failure::Malformed)
    }

    fn class(&mut self) -> Result<Id, Failure> {
        self.string(b"\":").and_then(|it| self.graph.add(Item::Word(it.into()), self.budget))
    }

    fn group(&mut self, is_object: bool, depth: usize) -> Result<Id, Failure> {
        let name = is_object.then(|| self.class()).transpose()?;
        let id = self.graph.add(Item::group(name, Brackets::Curly, Vec::new()), self.budget)?;
        self.numbered.push(id);
        let count: usize = self.input.number_until(b':')?;
        self.input.expect(b"{")?;
        let entry = |_| Ok((Some(self.key(is_object)?), self.value(deeper(depth)?)?));
        let entries = (0..count).map(entry).collect::<Result<_, _>>()?;
        self.graph.group(id)?.entries = entries;
        self.input.expect(b"}").map(|()| id)
    }

    /// A property that is not public has its class or `*` before its name, between two zero bytes.
    fn key(&mut self, is_object: bool) -> Result<Id, Failure> {
        let kind = self.kind()?;
        let key = match require(matches!(kind, b'i' | b's')).and_then(|()| self.scalar(kind))? {
            Item::Text(name) if is_object => {
                Item::Word(name.rsplit(|it| *it == 0).next().unwrap_or_default().into())
            }
            key => key,
        };
        self.graph.add(key, self.budget)
    }

    /// An object that has written its own format.
    fn custom(&mut self) -> Result<Id, Failure> {
        let (name, length) = (self.class()?, self.input.number_until::<usize>(b':')?);
        let bytes = self.input.expect(b"{").and_then(|()| self.input.take(length))?;
        self.input.expect(b"}")?;
        let content = self.graph.add(Item::Text(bytes.into()), self.budget)?;
        self.graph.add(Item::group(Some(name), Brackets::Round, vec![(None, content)]), self.budget)
    }
}
