//! Python's Pickle, in the protocols 0 to 5.
//!
//! A pickle is a program for a stack machine, which imports names and calls them. Here a name is only a word, and a call
//! only a group with that word and its arguments.

use std::collections::BTreeMap;

use super::budget::{Budget, Failure};
use super::graph::{Brackets, Entry, Graph, Id, Item, pairs, singles};
use super::input::{Input, require};
use super::outcome::Likeness;

const STOP: u8 = b'.';

pub fn likeness(bytes: &[u8]) -> Likeness {
    match bytes {
        [0x80, 2..=5, .., b'.'] => Likeness::Certain,
        [b'(' | b'c' | b'}' | b']' | b'V' | b'X' | b'S', _, _, .., b'.'] => Likeness::Possible,
        _ => Likeness::None,
    }
}

pub fn parse(bytes: &[u8], graph: &mut Graph, budget: &mut Budget) -> Result<Id, Failure> {
    let mut machine = Machine {
        input: Input(bytes),
        graph,
        budget,
        stack: Vec::new(),
        marks: Vec::new(),
        memo: BTreeMap::new(),
    };
    while let Some(opcode) = Some(machine.input.byte()?).filter(|it| *it != STOP) {
        machine.budget.spend_values(1).and_then(|()| machine.step(opcode))?;
    }
    require(machine.stack.len() == 1 && machine.marks.is_empty())?;
    machine.input.expect_end().and_then(|()| machine.pop())
}

struct Machine<'a> {
    input: Input<'a>,
    graph: &'a mut Graph,
    budget: &'a mut Budget,
    stack: Vec<Id>,
    /// Heights of the stack.
    marks: Vec<usize>,
    memo: BTreeMap<u64, Id>,
}

/// The comments have the names of the opcodes.
impl<'a> Machine<'a> {
    fn step(&mut self, opcode: u8) -> Result<(), Failure> {
        match opcode {
            0x80 => _ = self.input.byte()?,            // PROTO
            0x95 => _ = self.input.take(8)?,           // FRAME
            b'(' => self.marks.push(self.stack.len()), // MARK
            b'0' if self.marks.last() == Some(&self.stack.len()) => _ = self.marks.pop(),
            b'0' => _ = self.pop()?,              // POP
            b'1' => _ = self.marked()?,           // POP_MARK
            b'2' => self.stack.push(self.top()?), // DUP
            b'p' | b'q' | b'r' | 0x94 | b'g' | b'h' | b'j' => self.use_memo(opcode)?,
            b'a' | b'e' | 0x90 | b's' | b'u' | b'b' => self.extend(opcode)?,
            _ => {
                let id = self.item(opcode).and_then(|it| self.add(it))?;
                self.stack.push(id);
            }
        }
        Ok(())
    }

    fn use_memo(&mut self, opcode: u8) -> Result<(), Failure> {
        let index = match opcode {
            b'p' | b'g' => self.input.number_until(b'\n')?, // PUT, GET
            b'q' | b'h' => self.unsigned(1)?,               // BINPUT, BINGET
            b'r' | b'j' => self.unsigned(4)?,               // LONG_BINPUT, LONG_BINGET
            _ => self.memo.len() as u64,                    // MEMOIZE
        };
        match opcode {
            b'g' | b'h' | b'j' => self.stack.push(*self.memo.get(&index).ok_or(Failure::Malformed)?),
            _ => _ = self.memo.insert(index, self.top()?),
        }
        Ok(())
    }

    fn extend(&mut self, opcode: u8) -> Result<(), Failure> {
        let entries = match opcode {
            b'a' => singles(&self.last(1)?),         // APPEND
            b'e' | 0x90 => singles(&self.marked()?), // APPENDS, ADDITEMS
            b's' => pairs(&self.last(2)?)?,          // SETITEM
            b'u' => pairs(&self.marked()?)?,         // SETITEMS
            _ => self.state()?,                      // BUILD
        };
        let target = self.top()?;
        let group = self.graph.group(target)?;
        if group.entries.is_empty() && entries.first().is_some_and(|it| it.0.is_some()) {
            group.brackets = Brackets::Curly;
        }
        group.entries.extend(entries);
        Ok(())
    }

    /// The attributes of an object, or whatever else its class has saved.
    fn state(&mut self) -> Result<Vec<Entry>, Failure> {
        let state = self.pop()?;
        match self.graph.group(state).is_ok_and(|it| it.name.is_none() && it.brackets == Brackets::Curly) {
            true => self.entries_of(state),
            false => Ok(vec![(Some(self.add(Item::word("state"))?), state)]),
        }
    }

    fn item(&mut self, opcode: u8) -> Result<Item, Failure> {
        Ok(match opcode {
            b']' => Item::group(None, Brackets::Square, Vec::new()), // EMPTY_LIST
            b'}' => Item::group(None, Brackets::Curly, Vec::new()),  // EMPTY_DICT
            b')' => Item::group(None, Brackets::Round, Vec::new()),  // EMPTY_TUPLE
            b'l' => Item::group(None, Brackets::Square, singles(&self.marked()?)), // LIST
            b'd' => Item::group(None, Brackets::Curly, pairs(&self.marked()?)?), // DICT
            b't' => Item::group(None, Brackets::Round, singles(&self.marked()?)), // TUPLE
            0x85..=0x87 => {
                Item::group(None, Brackets::Round, singles(&self.last(usize::from(opcode - 0x84))?))
            } // TUPLE1 to 3
            0x8f => self.named("set", &[])?,                         // EMPTY_SET
            0x91 => self.marked().and_then(|it| self.named("frozenset", &it))?, // FROZENSET
            b'Q' => self.last(1).and_then(|it| self.named("persistent_id", &it))?, // BINPERSID
            b'c' | 0x93 => self.global(opcode)?,
            b'R' | 0x81 | 0x92 | b'i' | b'o' => self.call(opcode)?,
            _ => return self.scalar(opcode),
        })
    }

    fn scalar(&mut self, opcode: u8) -> Result<Item, Failure> {
        Ok(match opcode {
            b'N' => Item::word("None"),
            0x88 => Item::word("True"),
            0x89 => Item::word("False"),
            b'K' => Item::word(self.unsigned(1)?), // BININT1
            b'M' => Item::word(self.unsigned(2)?), // BININT2
            b'J' => Item::word(i32::from_le_bytes(self.input.array()?)), // BININT
            0x8a => long(self.counted(1)?),        // LONG1
            0x8b => long(self.counted(4)?),        // LONG4
            b'G' => Item::float(f64::from_be_bytes(self.input.array()?)), // BINFLOAT
            0x8c => Item::Text(self.counted(1)?.into()), // SHORT_BINUNICODE
            b'X' => Item::Text(self.counted(4)?.into()), // BINUNICODE
            0x8d => Item::Text(self.counted(8)?.into()), // BINUNICODE8
            b'C' | b'U' => Item::Bytes(self.counted(1)?.into()), // SHORT_BINBYTES, SHORT_BINSTRING
            b'B' | b'T' => Item::Bytes(self.counted(4)?.into()), // BINBYTES, BINSTRING
            0x8e | 0x96 => Item::Bytes(self.counted(8)?.into()), // BINBYTES8, BYTEARRAY8
            _ => return from_line(opcode, self.input.until(b'\n')?),
        })
    }

    /// GLOBAL has the module and the name as lines, and STACK_GLOBAL on the stack.
    fn global(&mut self, opcode: u8) -> Result<Item, Failure> {
        let parts = match opcode {
            0x93 => self.last(2)?.iter().map(|it| self.graph.items[*it].bytes()).collect(),
            _ => vec![self.input.until(b'\n')?, self.input.until(b'\n')?],
        };
        Ok(Item::Word(parts.join(&b'.')))
    }

    fn call(&mut self, opcode: u8) -> Result<Item, Failure> {
        let (callee, arguments) = match opcode {
            b'i' => (self.global(opcode).and_then(|it| self.add(it))?, singles(&self.marked()?)), // INST
            b'o' => {
                self.marked()?.split_first().map(|it| (*it.0, singles(it.1))).ok_or(Failure::Malformed)?
            } // OBJ
            _ => self.callee_with_arguments(if opcode == 0x92 { 3 } else { 2 })?, // NEWOBJ_EX, NEWOBJ, REDUCE
        };
        let packed = match arguments.first().map(|it| &self.graph.items[it.1]) {
            Some(Item::Bytes(bytes)) => &bytes[..],
            _ => &[],
        };
        let readable =
            date(self.graph.items[callee].bytes(), packed).map(|it| self.add(Item::word(it))).transpose()?;
        let first = readable.map(|it| (None, it)).or(arguments.first().copied());
        Ok(Item::group(
            Some(callee),
            Brackets::Round,
            first.into_iter().chain(arguments.into_iter().skip(1)).collect(),
        ))
    }

    /// The stack has what is called, a tuple of arguments, and perhaps a dictionary of further ones.
    fn callee_with_arguments(&mut self, count: usize) -> Result<(Id, Vec<Entry>), Failure> {
        let parts = self.last(count)?;
        let arguments = parts[1..].iter().map(|it| self.entries_of(*it)).collect::<Result<Vec<_>, _>>()?;
        Ok((parts[0], arguments.concat()))
    }

    /// The copy is paid for, since one large group may be used many times.
    fn entries_of(&mut self, id: Id) -> Result<Vec<Entry>, Failure> {
        let entries = &self.graph.group(id)?.entries;
        self.budget.spend_values(entries.len()).map(|()| entries.clone())
    }

    fn named(&mut self, name: &str, values: &[Id]) -> Result<Item, Failure> {
        Ok(Item::group(Some(self.add(Item::word(name))?), Brackets::Round, singles(values)))
    }

    fn add(&mut self, item: Item) -> Result<Id, Failure> {
        self.graph.add(item, self.budget)
    }

    fn unsigned(&mut self, width: usize) -> Result<u64, Failure> {
        Ok(self.input.take(width)?.iter().rev().fold(0, |sum, it| sum << 8 | u64::from(*it)))
    }

    fn counted(&mut self, width: usize) -> Result<&'a [u8], Failure> {
        self.unsigned(width).and_then(|it| self.input.take(it))
    }

    fn top(&self) -> Result<Id, Failure> {
        self.stack.last().copied().ok_or(Failure::Malformed)
    }

    fn pop(&mut self) -> Result<Id, Failure> {
        self.stack.pop().ok_or(Failure::Malformed)
    }

    fn last(&mut self, count: usize) -> Result<Vec<Id>, Failure> {
        let start = self.stack.len().checked_sub(count).ok_or(Failure::Malformed)?;
        Ok(self.stack.split_off(start))
    }

    fn marked(&mut self) -> Result<Vec<Id>, Failure> {
        let count = self.marks.pop().and_then(|it| self.stack.len().checked_sub(it));
        self.last(count.ok_or(Failure::Malformed)?)
    }
}

/// The values of protocol 0. Strings keep Python's escapes.
fn from_line(opcode: u8, line: &[u8]) -> Result<Item, Failure> {
    let number = line.strip_suffix(b"L").unwrap_or(line);
    match (opcode, line) {
        (b'I', b"00") => Ok(Item::word("False")),
        (b'I', b"01") => Ok(Item::word("True")),
        (b'I' | b'L' | b'F', _) if str::from_utf8(number).is_ok_and(|it| it.parse::<f64>().is_ok()) => {
            Ok(Item::Word(number.into()))
        }
        (b'V', _) => {
            Ok(Item::Word(format!("\"{}\"", String::from_iter(line.iter().map(|it| char::from(*it)))).into()))
        }
        (b'S', [b'\'' | b'"', ..]) => Ok(Item::Word(line.into())),
        _ => Err(Failure::Malformed),
    }
}

/// Two's complement, with the lowest byte first. A number beyond 128 bits is shown in hexadecimal.
fn long(bytes: &[u8]) -> Item {
    let is_negative = bytes.last().is_some_and(|it| *it >= 0x80);
    if bytes.len() <= 16 {
        return Item::word(
            bytes.iter().rev().fold(-i128::from(is_negative), |sum, it| sum << 8 | i128::from(*it)),
        );
    }
    let digits = hex::encode(Vec::from_iter(bytes.iter().rev().copied()));
    Item::word(if is_negative {
        format!("0x{digits} - 2**{}", 8 * bytes.len())
    } else {
        format!("0x{digits}")
    })
}

/// The classes of dates pack their fields into bytes. The highest bit of the month tells a repeated hour.
fn date(class: &[u8], packed: &[u8]) -> Option<String> {
    let ([high, low, month, day], time) =
        packed.split_first_chunk().filter(|_| class.starts_with(b"datetime.date"))?;
    let date = format!("{:04}-{:02}-{day:02}", u16::from_be_bytes([*high, *low]), month & 0x7f);
    match *time {
        [] => Some(date),
        [hour, minute, second, a, b, c] => {
            Some(format!("{date} {hour:02}:{minute:02}:{second:02}.{:06}", u32::from_be_bytes([0, a, b, c])))
        }
        _ => None,
    }
}
