//! What Java's `ObjectOutputStream` writes. The stream describes its classes itself, so none is loaded, and no
//! `readObject` runs. What a class has written beside its fields is shown as it is.

use std::rc::Rc;

use super::budget::{Budget, Failure, deeper};
use super::graph::{Brackets, Entry, Graph, Id, Item, pairs, singles};
use super::input::{Input, require};
use super::outcome::Likeness;

const MAGIC: &[u8] = b"\xac\xed\x00\x05";
const FIRST_HANDLE: u32 = 0x7e_0000;

const NULL: u8 = 0x70;
const REFERENCE: u8 = 0x71;
const CLASS_DESCRIPTION: u8 = 0x72;
const OBJECT: u8 = 0x73;
const STRING: u8 = 0x74;
const ARRAY: u8 = 0x75;
const CLASS: u8 = 0x76;
const BLOCK: u8 = 0x77;
const END_OF_BLOCKS: u8 = 0x78;
const RESET: u8 = 0x79;
const LONG_BLOCK: u8 = 0x7a;
const LONG_STRING: u8 = 0x7c;
const PROXY_DESCRIPTION: u8 = 0x7d;
const ENUM: u8 = 0x7e;

const HAS_WRITE_METHOD: u8 = 1;
const IS_EXTERNALIZABLE: u8 = 4;
const HAS_BLOCKS: u8 = 8;

/// Classes of `java.util` that write their elements after their sizes and tuning, which are left out.
const MAPS: [&str; 4] = ["HashMap", "Hashtable", "TreeMap", "concurrent.ConcurrentHashMap"];
const LISTS: [&str; 4] = ["ArrayList", "LinkedList", "ArrayDeque", "HashSet"];
/// Classes of `java.lang` that are shown as their only field.
const BOXES: [&str; 8] = ["Integer", "Long", "Short", "Byte", "Double", "Float", "Boolean", "Character"];

pub fn likeness(bytes: &[u8]) -> Likeness {
    if bytes.starts_with(MAGIC) { Likeness::Certain } else { Likeness::None }
}

pub fn parse(bytes: &[u8], graph: &mut Graph, budget: &mut Budget) -> Result<Id, Failure> {
    let mut parser = Parser { input: Input(bytes), graph, budget, handles: Vec::new() };
    let mut values = parser.input.expect(MAGIC).map(|()| Vec::new())?;
    while !parser.input.0.is_empty() {
        match parser.input.0.strip_prefix(&[RESET]) {
            Some(rest) => (parser.input.0, parser.handles) = (rest, Vec::new()),
            None => values.push(parser.value(0)?),
        }
    }
    if let [only] = values[..] {
        Ok(only)
    } else {
        parser.add(Item::group(None, Brackets::Square, singles(&values)))
    }
}

struct Class {
    name: Id,
    flags: u8,
    /// The code of each field's type, and its name.
    fields: Vec<(u8, Id)>,
    /// The handle of its superclass. That is complete before this class is, so the chain has no cycle.
    parent: Option<usize>,
}

enum Handle {
    Value(Id),
    Class(Rc<Class>),
    /// A class that is still being read.
    Incomplete,
}

struct Parser<'a> {
    input: Input<'a>,
    graph: &'a mut Graph,
    budget: &'a mut Budget,
    handles: Vec<Handle>,
}

impl Parser<'_> {
    fn value(&mut self, depth: usize) -> Result<Id, Failure> {
        match self.input.byte()? {
            NULL => self.add(Item::word("null")),
            REFERENCE => self.referenced_value(),
            STRING => self.text(2).and_then(|it| self.add_with_handle(Item::Text(it))),
            LONG_STRING => self.text(8).and_then(|it| self.add_with_handle(Item::Text(it))),
            BLOCK => self.bytes(1).and_then(|it| self.add(it)),
            LONG_BLOCK => self.bytes(4).and_then(|it| self.add(it)),
            tag @ (OBJECT | ARRAY | ENUM | CLASS) => self.instance(tag, deeper(depth)?),
            _ => Err(Failure::Malformed),
        }
    }

    /// It gets its handle before its content, which may refer to it.
    fn instance(&mut self, tag: u8, depth: usize) -> Result<Id, Failure> {
        let class = self.description(depth).and_then(|it| self.class_at(it.ok_or(Failure::Malformed)?))?;
        let id = self.add_with_handle(Item::group(Some(class.name), Brackets::Round, Vec::new()))?;
        self.graph.items[id] = match tag {
            OBJECT => self.object(&class, depth)?,
            ARRAY => self.array(&class, depth)?,
            ENUM => Item::group(Some(class.name), Brackets::Round, singles(&[self.value(depth)?])),
            _ => return Ok(id),
        };
        Ok(id)
    }

    fn object(&mut self, class: &Rc<Class>, depth: usize) -> Result<Item, Failure> {
        let mut entries = Vec::new();
        for level in self.lineage(class)?.iter().rev() {
            entries.extend(self.data_of(level, depth)?);
        }
        if let ([(_, value)], true) = (&entries[..], self.is_among(class, "java.lang.", &BOXES)) {
            let word = self.graph.items[*value].bytes();
            return self.budget.spend_copied(word.len()).map(|()| Item::Word(word.into()));
        }
        let has_keys = entries.first().is_none_or(|it| it.0.is_some());
        Ok(Item::group(Some(class.name), if has_keys { Brackets::Curly } else { Brackets::Square }, entries))
    }

    /// The class and those of its superclasses that have data of their own in the stream.
    fn lineage(&mut self, class: &Rc<Class>) -> Result<Vec<Rc<Class>>, Failure> {
        let mut all = vec![class.clone()];
        while let Some(parent) =
            all.last().and_then(|it| it.parent).filter(|_| class.flags & IS_EXTERNALIZABLE == 0)
        {
            self.budget.spend_values(1)?;
            all.push(self.class_at(parent)?);
        }
        Ok(all)
    }

    /// Without blocks, only the class itself could tell where its external data end.
    fn data_of(&mut self, class: &Class, depth: usize) -> Result<Vec<Entry>, Failure> {
        require(class.flags & (IS_EXTERNALIZABLE | HAS_BLOCKS) != IS_EXTERNALIZABLE)?;
        let field = |(code, name): &(u8, Id)| Ok((Some(*name), self.typed(*code, depth)?));
        let fields = class.fields.iter().map(field).collect::<Result<Vec<_>, _>>()?;
        let written = if class.flags & (HAS_WRITE_METHOD | HAS_BLOCKS) == 0 {
            Vec::new()
        } else {
            self.annotation(depth)?
        };
        let mut elements = Vec::from_iter(written.iter().filter(|it| !it.0).map(|it| it.1));
        if self.is_among(class, "java.util.", &MAPS) {
            // ConcurrentHashMap ends with a pair of nulls.
            elements.truncate(
                elements.len().saturating_sub(if self.is_among(class, "java.util.", &MAPS[3..]) {
                    2
                } else {
                    0
                }),
            );
            return pairs(&elements);
        }
        match self.is_among(class, "java.util.", &LISTS) {
            true => Ok(singles(&elements)),
            false => Ok(fields.into_iter().chain(written.iter().map(|it| (None, it.1))).collect()),
        }
    }

    /// The values up to the end mark, each with whether it is a block of bytes.
    fn annotation(&mut self, depth: usize) -> Result<Vec<(bool, Id)>, Failure> {
        let mut values = Vec::new();
        while self.input.peek()? != END_OF_BLOCKS {
            values.push((matches!(self.input.peek()?, BLOCK | LONG_BLOCK), self.value(depth)?));
        }
        self.input.byte().map(|_| values)
    }

    /// The second letter of the class's name is the code of the elements' type.
    fn array(&mut self, class: &Class, depth: usize) -> Result<Item, Failure> {
        let code = *self.graph.items[class.name].bytes().get(1).ok_or(Failure::Malformed)?;
        if code == b'B' {
            return self.bytes(4).and_then(|it| self.budget.spend_copied(it.bytes().len()).map(|()| it));
        }
        let values =
            (0..self.unsigned(4)?).map(|_| self.typed(code, depth)).collect::<Result<Vec<_>, _>>()?;
        Ok(Item::group(None, Brackets::Square, singles(&values)))
    }

    fn typed(&mut self, code: u8, depth: usize) -> Result<Id, Failure> {
        let item = match code {
            b'L' | b'[' => return self.value(depth),
            b'Z' => Item::word(self.input.byte()? != 0),
            b'B' => Item::word(i8::from_be_bytes(self.input.array()?)),
            b'S' => Item::word(i16::from_be_bytes(self.input.array()?)),
            b'I' => Item::word(i32::from_be_bytes(self.input.array()?)),
            b'J' => Item::word(i64::from_be_bytes(self.input.array()?)),
            b'F' => Item::float(f32::from_be_bytes(self.input.array()?)),
            b'D' => Item::float(f64::from_be_bytes(self.input.array()?)),
            b'C' => Item::word(format!(
                "'{}'",
                String::from_utf16_lossy(&[u16::from_be_bytes(self.input.array()?)])
            )),
            _ => return Err(Failure::Malformed),
        };
        self.add(item)
    }

    /// The handle of a class, or `None` for null.
    fn description(&mut self, depth: usize) -> Result<Option<usize>, Failure> {
        match self.input.byte()? {
            NULL => Ok(None),
            REFERENCE => self.handle().and_then(|it| self.class_at(it).map(|_| Some(it))),
            tag @ (CLASS_DESCRIPTION | PROXY_DESCRIPTION) => {
                self.new_description(tag, deeper(depth)?).map(Some)
            }
            _ => Err(Failure::Malformed),
        }
    }

    fn new_description(&mut self, tag: u8, depth: usize) -> Result<usize, Failure> {
        let handle = self.handles.len();
        self.handles.push(Handle::Incomplete);
        let mut class = if tag == PROXY_DESCRIPTION { self.proxy_class()? } else { self.class(depth)? };
        self.annotation(depth)?;
        class.parent = self.description(depth)?;
        self.handles[handle] = Handle::Class(Rc::new(class));
        Ok(handle)
    }

    fn class(&mut self, depth: usize) -> Result<Class, Failure> {
        let name = self.name()?;
        let [_serial_version @ .., flags] = self.input.array::<9>()?;
        let fields = (0..self.unsigned(2)?).map(|_| self.field(depth)).collect::<Result<_, _>>()?;
        Ok(Class { name, flags, fields, parent: None })
    }

    fn field(&mut self, depth: usize) -> Result<(u8, Id), Failure> {
        let field = (self.input.byte()?, self.name()?);
        if matches!(field.0, b'L' | b'[') {
            self.value(depth)?;
        }
        Ok(field)
    }

    /// It is named after its first interface.
    fn proxy_class(&mut self) -> Result<Class, Failure> {
        let interfaces = (0..self.unsigned(4)?).map(|_| self.name()).collect::<Result<Vec<_>, _>>()?;
        let name = interfaces.first().map_or_else(|| self.add(Item::word("Proxy")), |it| Ok(*it))?;
        Ok(Class { name, flags: 0, fields: Vec::new(), parent: None })
    }

    fn referenced_value(&mut self) -> Result<Id, Failure> {
        let handle = self.handle()?;
        if let Some(Handle::Value(id)) = self.handles.get(handle) { Ok(*id) } else { Err(Failure::Malformed) }
    }

    fn class_at(&self, handle: usize) -> Result<Rc<Class>, Failure> {
        if let Some(Handle::Class(class)) = self.handles.get(handle) {
            Ok(class.clone())
        } else {
            Err(Failure::Malformed)
        }
    }

    fn handle(&mut self) -> Result<usize, Failure> {
        self.budget.spend_values(1)?;
        Ok(u32::from_be_bytes(self.input.array()?).wrapping_sub(FIRST_HANDLE) as usize)
    }

    fn is_among(&self, class: &Class, package: &str, names: &[&str]) -> bool {
        let name = self.graph.items[class.name].bytes().strip_prefix(package.as_bytes());
        names.iter().any(|it| name == Some(it.as_bytes()))
    }

    fn name(&mut self) -> Result<Id, Failure> {
        self.text(2).and_then(|it| self.add(Item::Word(it)))
    }

    fn text(&mut self, width: usize) -> Result<Vec<u8>, Failure> {
        self.unsigned(width).and_then(|it| self.input.take(it)).map(from_modified_utf8)
    }

    fn bytes(&mut self, width: usize) -> Result<Item, Failure> {
        self.unsigned(width).and_then(|it| self.input.take(it)).map(|it| Item::Bytes(it.into()))
    }

    fn unsigned(&mut self, width: usize) -> Result<u64, Failure> {
        Ok(self.input.take(width)?.iter().fold(0, |sum, it| sum << 8 | u64::from(*it)))
    }

    fn add(&mut self, item: Item) -> Result<Id, Failure> {
        self.graph.add(item, self.budget)
    }

    fn add_with_handle(&mut self, item: Item) -> Result<Id, Failure> {
        self.add(item).inspect(|id| self.handles.push(Handle::Value(*id)))
    }
}

/// Java encodes each unit of UTF-16 by itself, and zero in two bytes.
fn from_modified_utf8(bytes: &[u8]) -> Vec<u8> {
    if str::from_utf8(bytes).is_ok() {
        return bytes.into();
    }
    let unit = |group: &[u8]| {
        let mask = [0xff, 0x1f, 0x0f][group.len().min(3) - 1];
        group[1..].iter().fold(u16::from(group[0] & mask), |sum, it| sum << 6 | u16::from(it & 0x3f))
    };
    String::from_utf16_lossy(&Vec::from_iter(bytes.chunk_by(|_, next| next & 0xc0 == 0x80).map(unit)))
        .into_bytes()
}
