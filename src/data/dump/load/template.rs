//! Reading hashes that Redis 8.10 writes with a template: a list of field names that many hashes share. They
//! become ordinary hashes.
//!
//! An RDB file defines each template once, and its hashes refer to it by number. A payload contains the
//! names.

use std::collections::BTreeMap;

use seawall_base::text::number::parse_u64;

use super::pack;
use crate::dump::form::Form;
use crate::dump::limits::Limits;
use crate::dump::reader::Reader;
use crate::types::{Expiry, Hash};

type Texts = Vec<Vec<u8>>;

/// How the names in a payload are written.
const NAMES_LISTPACK: u64 = 0;
const NAMES_TEXTS: u64 = 1;

/// The templates of a file, by number.
#[derive(Debug, Default)]
pub struct Templates(BTreeMap<u64, Texts>);

impl Templates {
    /// Reads the definition of a template. `None` if it is malformed, or if its number is taken.
    pub fn define(&mut self, from: &mut Reader<'_>) -> Option<()> {
        let (number, count) = (from.length()?, from.count()?);
        self.0.insert(number, texts(from, count)?).is_none().then_some(())
    }

    /// Reads a hash in one of the forms with a template.
    pub fn hash(&self, form: Form, from: &mut Reader<'_>, limits: &Limits) -> Option<Hash> {
        match form {
            Form::HashTemplateListpack => {
                let names = names(from)?;
                hash_of(&names, packed(from)?.get(1..)?, limits)
            }
            Form::HashTemplateListpackRef => {
                let items = packed(from)?;
                let (number, values) = items.split_first()?;
                hash_of(self.0.get(&parse_u64(number)?)?, values, limits)
            }
            Form::HashTemplate => with_values(&names(from)?, from, limits),
            _ => with_values(self.0.get(&from.length()?)?, from, limits),
        }
    }
}

fn names(from: &mut Reader<'_>) -> Option<Texts> {
    match from.length()? {
        NAMES_LISTPACK => packed(from),
        NAMES_TEXTS => from.count().and_then(|count| texts(from, count)),
        _ => None,
    }
}

fn texts(from: &mut Reader<'_>, count: usize) -> Option<Texts> {
    (0..count).map(|_| from.text().map(Vec::from)).collect()
}

/// The elements of a listpack. In a listpack of values, the first is the number of the template.
fn packed(from: &mut Reader<'_>) -> Option<Texts> {
    Some(pack::listpack(from)?.view().iter().map(|item| item.to_vec()).collect())
}

fn with_values(names: &[Vec<u8>], from: &mut Reader<'_>, limits: &Limits) -> Option<Hash> {
    hash_of(names, &texts(from, names.len())?, limits)
}

/// `None` if there is no name, if one is repeated, or if the number of values is another.
fn hash_of(names: &[Vec<u8>], values: &[Vec<u8>], limits: &Limits) -> Option<Hash> {
    let mut hash = Hash::default();
    hash.expect(names.len(), limits.hash);
    let is_whole = !names.is_empty()
        && names.len() == values.len()
        && names.iter().zip(values).all(|(name, value)| hash.set(name, value, Expiry::Clear, limits.hash));
    is_whole.then_some(hash)
}
