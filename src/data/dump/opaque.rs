//! A value of a module's type as its list of fields. Each field has a tag, so the list can be read without the module.

use std::rc::Rc;

use super::module::{TypeLoader, ValueBuilder};
use super::reader::Reader;
use crate::types::module::{Fields, Module, ModuleValue, ValueType, tag};

/// One thing that a module has saved.
#[derive(Clone, Copy, PartialEq, Debug)]
#[allow(missing_docs)]
pub enum Field<'a> {
    /// A signed one comes as its bits.
    Integer(u64),
    Float(f32),
    Double(f64),
    String(&'a [u8]),
}

impl Field<'_> {
    /// Writes it as a module does.
    #[inline]
    pub fn write(self, out: &mut Fields<'_>) {
        match self {
            Field::Integer(number) => out.unsigned(number),
            Field::Float(number) => out.float(number),
            Field::Double(number) => out.double(number),
            Field::String(text) => out.string(text),
        }
    }
}

/// Fields in memory: each has a byte for its tag, and eight for its number or its length.
#[derive(Default, Debug)]
pub struct FieldList(Vec<u8>);

impl FieldList {
    /// Reads fields up to the tag for their end, which stays unread. After `None` it can go on with more bytes.
    pub fn read(&mut self, from: &mut Reader<'_>) -> Option<()> {
        while from.rest().first() != Some(&(tag::END as u8)) {
            from.whole(|from| self.read_one(from))?;
        }
        Some(())
    }

    #[inline]
    fn read_one(&mut self, from: &mut Reader<'_>) -> Option<()> {
        match from.length()? {
            tag::SIGNED | tag::UNSIGNED => self.push(tag::UNSIGNED, from.length()?),
            tag::FLOAT => self.push(tag::FLOAT, u32::from_le_bytes(from.array()?).into()),
            tag::DOUBLE => self.push(tag::DOUBLE, u64::from_le_bytes(from.array()?)),
            tag::STRING => {
                let text = from.text()?;
                self.push(tag::STRING, text.len() as u64);
                self.0.extend_from_slice(&text);
            }
            _ => return None,
        }
        Some(())
    }

    #[inline]
    fn push(&mut self, tag: u64, word: u64) {
        self.0.push(tag as u8);
        self.0.extend_from_slice(&word.to_le_bytes());
    }

    /// The fields in their order.
    pub fn iter(&self) -> FieldIter<'_> {
        FieldIter(&self.0)
    }
}

/// The rest of a [`FieldList`].
#[derive(Default)]
pub struct FieldIter<'a>(&'a [u8]);

impl<'a> Iterator for FieldIter<'a> {
    type Item = Field<'a>;

    #[inline]
    fn next(&mut self) -> Option<Field<'a>> {
        let (&[tag, ref word @ ..], rest) = self.0.split_first_chunk::<9>()?;
        let word = u64::from_le_bytes(*word);
        self.0 = rest;
        Some(match tag.into() {
            tag::FLOAT => Field::Float(f32::from_bits(word as u32)),
            tag::DOUBLE => Field::Double(f64::from_bits(word)),
            tag::STRING => Field::String(self.0.split_off(..word as usize)?),
            _ => Field::Integer(word),
        })
    }
}

/// A value that no module has read. It is saved as it was loaded.
#[derive(Clone, Debug)]
pub struct Opaque {
    value_type: &'static ValueType,
    version: u16,
    /// Its contents.
    pub fields: Rc<FieldList>,
}

impl Opaque {
    /// Collects the values of a type, in any version of its encoding.
    pub const fn loader(value_type: &'static ValueType) -> TypeLoader {
        TypeLoader {
            value_type,
            begin: |version| Some(Box::new(Collecting { version, ..Collecting::default() })),
        }
    }
}

impl ModuleValue for Opaque {
    type Progress = ();

    fn value_type(&self) -> &'static ValueType {
        self.value_type
    }

    fn encoding_version(&self) -> u16 {
        self.version
    }

    fn len(&self) -> usize {
        1
    }

    fn memory_bytes(&self) -> usize {
        self.fields.0.capacity()
    }

    fn save(&self, (): &mut (), out: &mut Fields<'_>) -> bool {
        self.fields.iter().for_each(|field| field.write(out));
        true
    }
}

#[derive(Default, Debug)]
struct Collecting {
    value_type: Option<&'static ValueType>,
    version: u16,
    fields: FieldList,
}

impl ValueBuilder for Collecting {
    fn go_on(&mut self, from: &mut Reader<'_>) -> Option<Module> {
        self.fields.read(from)?;
        let fields = Rc::new(std::mem::take(&mut self.fields));
        Some(Module::new(Opaque { value_type: self.value_type?, version: self.version, fields }))
    }

    fn set_type(&mut self, value_type: &'static ValueType) {
        self.value_type = Some(value_type);
    }
}
