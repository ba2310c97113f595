//! The values of a key as replies and expressions get them.

use seawall_data::keyspace::HashRef;
use seawall_data::types::View as _;
use seawall_engine::Failure;
use seawall_json::reader::Part;
use seawall_jsonpath::{Budget, View};
use seawall_search_aggregate::Value;
use seawall_search_query::error::Error;
use seawall_search_query::schema::{Definition, KeyType, Kind, Rule};

use super::stored::{Location, Stored, text_of};
use super::values::{EXACT_INTEGER_MAX, long_digits};

const PRINTED_BYTES_PER_UNIT: usize = 2;
const COPIED_BYTES_PER_UNIT: usize = 32;
const VALUE_UNITS: usize = 8;

/// A field of the schema, another field of a hash, a path, or `__key`.
#[derive(Debug)]
pub struct Property {
    pub(super) location: Location,
    is_numeric: bool,
}

impl Property {
    pub fn named(name: &[u8], definition: &Definition) -> Property {
        let key_type = definition.rule.key_type;
        match definition.field(name) {
            Some((_, it)) => {
                Property { is_numeric: it.kind == Kind::Numeric, ..Property::at(&it.identifier, key_type) }
            }
            // Outside the schema only what begins with `$` is a path.
            None => Property::at(name, if name.starts_with(b"$") { key_type } else { KeyType::Hash }),
        }
    }

    pub fn at(identifier: &[u8], key_type: KeyType) -> Property {
        Property { location: Location::new(identifier, key_type), is_numeric: false }
    }

    fn value_of(&self, text: &[u8]) -> Value {
        self.is_numeric.then(|| Value::parse_stored(text)).flatten().unwrap_or_else(|| Value::text(text))
    }
}

/// Reads one key, within a budget of steps and bytes.
pub struct Loader<'a> {
    key: &'a [u8],
    stored: Stored<'a>,
    pub(super) budget: Budget,
    copying_units: usize,
}

impl<'a> Loader<'a> {
    pub fn new(key: &'a [u8], stored: Stored<'a>, budget: Budget) -> Loader<'a> {
        Loader { key, stored, budget, copying_units: 0 }
    }

    pub fn spent_units(&self) -> usize {
        2 * self.budget.spent() as usize + self.copying_units
    }

    /// What the rule of an index reads. All nodes and versions must agree on the documents, so a number is only its
    /// double, and a larger integer of JSON is a text.
    pub(super) fn value(&mut self, property: &Property) -> Result<Option<Value>, Error> {
        let value = self.read(property, |loader, part| match part.view() {
            View::Int(it) if it.unsigned_abs() <= EXACT_INTEGER_MAX => loader.converted(part),
            View::Int(_) | View::Uint(_) => Ok(Value::text(&loader.printed(part, Vec::new())?)),
            _ => loader.converted(part),
        })?;
        Ok(value.map(|it| if let Value::Stored(number, _) = it { Value::Number(number) } else { it }))
    }

    /// Of a path it gives the first match.
    pub fn first_match(&mut self, property: &Property) -> Result<Option<Value>, Error> {
        self.read(property, Loader::converted)
    }

    fn read(
        &mut self,
        property: &Property,
        convert: impl FnOnce(&mut Self, Part<'_>) -> Result<Value, Error>,
    ) -> Result<Option<Value>, Error> {
        match self.stored {
            _ if property.location.identifier == b"__key" => Ok(Some(Value::text(self.key))),
            Stored::Hash(hash, now_ms) => {
                let text = property.location.in_hash(hash, now_ms);
                self.count(text.as_ref().map_or(0, |it| it.len()))?;
                Ok(text.map(|it| property.value_of(&it)))
            }
            Stored::Json(root) => {
                let matches = property.location.in_json(root, &mut self.budget)?;
                matches.first().map(|it| convert(self, *it)).transpose()
            }
        }
    }

    /// Of a path it gives all matches as a JSON array, as dialect 3 has it.
    pub fn all_matches(&mut self, property: &Property) -> Result<Option<Value>, Error> {
        let (Stored::Json(root), true) = (self.stored, property.location.is_path()) else {
            return self.first_match(property);
        };
        let matches = property.location.in_json(root, &mut self.budget)?;
        (!matches.is_empty()).then(|| self.as_array(&matches)).transpose()
    }

    /// The [`Value::items`] of a path. As for the index, a single array stands for its elements, and nulls are left out.
    pub fn items(&mut self, property: &Property) -> Result<Option<Value>, Error> {
        let (Stored::Json(root), true) = (self.stored, property.location.is_path()) else {
            return self.first_match(property);
        };
        match &property.location.in_json(root, &mut self.budget)?[..] {
            [only] if only.view() == View::Array => self.as_items(only.children()),
            [only] => self.converted(*only).map(Some),
            matches => self.as_items(matches.iter().copied()),
        }
    }

    fn as_items<'p>(&mut self, parts: impl Iterator<Item = Part<'p>>) -> Result<Option<Value>, Error> {
        let mut items = Vec::new();
        for part in parts {
            self.budget.step().map_err(|_| "A field has too many items for GROUPBY")?;
            self.count(0)?;
            items.extend((part.view() != View::Null).then(|| self.converted(part)).transpose()?);
        }
        Ok(Value::items(items.into_iter()))
    }

    /// All fields of a hash but those that the rule reads, or a JSON document as the field `$`.
    pub fn whole(
        &mut self,
        rule: &Rule,
        is_array: bool,
        out: &mut Vec<(Vec<u8>, Value)>,
    ) -> Result<(), Error> {
        match self.stored {
            Stored::Json(root) if is_array => out.push((b"$".to_vec(), self.as_array(&[root])?)),
            Stored::Json(root) => out.push((b"$".to_vec(), self.converted(root)?)),
            Stored::Hash(hash, now_ms) => self.fields(hash, now_ms, out)?,
        }
        let special = [&rule.language_field, &rule.score_field, &rule.payload_field];
        out.retain(|(name, _)| !special.iter().any(|it| it.as_ref() == Some(name)));
        Ok(())
    }

    fn fields(
        &mut self,
        hash: HashRef<'_>,
        now_ms: i64,
        out: &mut Vec<(Vec<u8>, Value)>,
    ) -> Result<(), Error> {
        let mut counted = Ok(());
        hash.each(now_ms, |field| {
            if counted.is_ok() {
                let (name, text) = (field.name.to_vec(), text_of(field.value));
                counted = self.count(name.len() + text.len());
                out.extend(counted.is_ok().then(|| (name, Value::text(&text))));
            }
        });
        // The order in a table differs between nodes.
        if hash.encoding() == "hashtable" {
            out.sort_unstable_by(|one, other| one.0.cmp(&other.0));
        }
        counted
    }

    fn converted(&mut self, part: Part<'_>) -> Result<Value, Error> {
        Ok(match part.view() {
            View::Null => Value::Null,
            View::Bool(is_true) => Value::Number(u8::from(is_true).into()),
            view @ View::Int(number) => Value::stored(number as f64, long_digits(view)),
            view @ View::Uint(number) => Value::stored(number as f64, long_digits(view)),
            View::Float(number) => Value::stored(number, None),
            View::Text(text) => self.count(text.len()).map(|()| Value::text(text))?,
            _ => Value::text(&self.printed(part, Vec::new())?),
        })
    }

    fn as_array(&mut self, parts: &[Part<'_>]) -> Result<Value, Error> {
        let mut text = Vec::new();
        for part in parts {
            text.push(if text.is_empty() { b'[' } else { b',' });
            text = self.printed(*part, text)?;
        }
        text.push(b']');
        Ok(match parts.first().filter(|it| !matches!(it.view(), View::Array | View::Object)) {
            Some(first) => Value::matches(self.converted(*first)?, &text),
            None => Value::text(&text),
        })
    }

    fn printed(&mut self, part: Part<'_>, mut text: Vec<u8>) -> Result<Vec<u8>, Error> {
        self.count(2 * part.memory_bytes())?;
        let start = text.len();
        part.print(&mut text);
        self.copying_units += (text.len() - start) / PRINTED_BYTES_PER_UNIT;
        Ok(text)
    }

    fn count(&mut self, bytes: usize) -> Result<(), Error> {
        self.copying_units += VALUE_UNITS + bytes / COPIED_BYTES_PER_UNIT;
        let too_much = |_| String::from_utf8_lossy(Failure::OVER_BUDGET.text()).into();
        self.budget.allocate(bytes + 2 * size_of::<Value>()).map_err(too_much)
    }
}
