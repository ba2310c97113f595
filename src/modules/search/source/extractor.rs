//! Makes a document of a key, by a definition.

use std::rc::Rc;

use seawall_jsonpath::Budget;
use seawall_search_aggregate::{Expression, Value};
use seawall_search_query::document::{Document, Shape, Values};
use seawall_search_query::error::Error;
use seawall_search_query::language::Language;
use seawall_search_query::number;
use seawall_search_query::schema::{Definition, FieldId};
use seawall_search_query::words::WordRules;
use seawall_search_query::work::Work;

use super::contents::{Loader, Property};
use super::stored::{Location, Stored};
use super::values;
use crate::definition::unserved;

/// What the paths of a schema may do in one document. It is no parameter, since all nodes must agree.
const PATH_STEPS_MAX: u64 = 4_000_000;
const FIELD_UNITS: usize = 10;

/// Why a key is not in the index.
#[derive(Debug)]
pub struct BadDocument {
    pub field: Option<FieldId>,
    pub error: Error,
}

impl From<Error> for BadDocument {
    fn from(error: Error) -> BadDocument {
        BadDocument { field: None, error }
    }
}

/// A definition whose paths and filter are parsed.
#[derive(Debug)]
pub struct Extractor {
    pub definition: Rc<Definition>,
    locations: Vec<Location>,
    filter: Option<(Expression, Vec<Property>)>,
    language: Option<Property>,
    score: Option<Property>,
}

impl Extractor {
    pub fn new(mut definition: Definition) -> Extractor {
        definition.unserved = unserved(&definition);
        let rule = &definition.rule;
        let outside_schema = |name: &Vec<u8>| Property::at(name, rule.key_type);
        Extractor {
            locations: definition
                .fields
                .iter()
                .map(|it| Location::new(&it.identifier, rule.key_type))
                .collect(),
            filter: rule.filter.as_ref().and_then(|text| filter_of(text, &definition)),
            language: rule.language_field.as_ref().map(outside_schema),
            score: rule.score_field.as_ref().map(outside_schema),
            definition: Rc::new(definition),
        }
    }

    /// `None` if the filter excludes the key.
    pub fn document<'a>(
        &'a self,
        key: &[u8],
        stored: Stored<'a>,
        work: &mut Work,
    ) -> Result<Option<Document<'a>>, BadDocument> {
        let mut loader = Loader::new(key, stored, Budget::new(PATH_STEPS_MAX));
        let document = self.read(stored, &mut loader);
        work.spend(loader.spent_units() + FIELD_UNITS * self.locations.len());
        document.iter().flatten().flat_map(|it| &it.fields).for_each(|it| spend_for_shapes(it, work));
        document
    }

    fn read<'a>(
        &'a self,
        stored: Stored<'a>,
        loader: &mut Loader<'_>,
    ) -> Result<Option<Document<'a>>, BadDocument> {
        if !self.passes_filter(loader)? {
            return Ok(None);
        }
        let mut fields = Vec::with_capacity(self.locations.len());
        for id in 0..self.locations.len() {
            let values = self.values(id, stored, &mut loader.budget);
            fields.push(values.map_err(|error| BadDocument { field: Some(id), error })?);
        }
        Ok(Some(Document { score: self.score(loader), language: self.language(loader), fields }))
    }

    fn values<'a>(
        &'a self,
        id: FieldId,
        stored: Stored<'a>,
        budget: &mut Budget,
    ) -> Result<Values<'a>, Error> {
        let (kind, location) = (&self.definition.fields[id].kind, &self.locations[id]);
        match stored {
            _ if self.definition.unserved.fields.contains_key(&id) => Ok(Values::Missing),
            Stored::Hash(hash, now_ms) => {
                location.in_hash(hash, now_ms).map_or(Ok(Values::Missing), |it| values::of_text(kind, it))
            }
            Stored::Json(root) => {
                let matches = location.in_json(root, budget)?;
                budget.spend(matches.iter().map(|it| it.memory_bytes() / 32).sum());
                budget.step().map_err(|_| "The indexed values of the document are too large")?;
                values::of_matches(kind, matches)
            }
        }
    }

    /// Appends the vectors of one field. False if it has none.
    pub fn vectors(&self, id: FieldId, stored: Stored<'_>, out: &mut Vec<u8>, work: &mut Work) -> bool {
        let mut budget = Budget::new(PATH_STEPS_MAX);
        let values = self.values(id, stored, &mut budget);
        work.spend(FIELD_UNITS + 2 * budget.spent() as usize);
        let Ok(Values::Vectors(bytes)) = values else { return false };
        out.extend_from_slice(&bytes);
        true
    }

    fn passes_filter(&self, loader: &mut Loader<'_>) -> Result<bool, Error> {
        let Some((filter, properties)) = &self.filter else {
            return Ok(self.definition.rule.filter.is_none());
        };
        let values = properties.iter().map(|it| Ok(loader.value(it)?.unwrap_or(Value::Null)));
        Ok(filter.is_true(&values.collect::<Result<Vec<_>, Error>>()?))
    }

    /// A score or a language that is not understood gives way to the default.
    fn score(&self, loader: &mut Loader<'_>) -> f64 {
        let own = self.score.as_ref().and_then(|it| match loader.value(it).ok()?? {
            Value::Number(score) => Some(score),
            other => number::parse(other.as_text()?),
        });
        own.filter(|it| it.is_finite()).unwrap_or(self.definition.rule.score)
    }

    fn language(&self, loader: &mut Loader<'_>) -> Language {
        let own = self.language.as_ref().and_then(|it| Language::named(loader.value(it).ok()??.as_text()?));
        // Version 1 of the rules knows only the languages that have a stemmer.
        let is_known = |it: &Language| it.has_stemmer() || self.definition.word_rules() != WordRules::Ascii;
        own.filter(is_known).unwrap_or(self.definition.rule.language)
    }

    /// The earliest expiry among the fields that it reads, and that have not expired.
    pub fn field_expiry_ms(&self, stored: Stored<'_>) -> Option<i64> {
        let Stored::Hash(hash, now_ms) = stored else { return None };
        hash.soonest()?;
        let others = self.filter.iter().flat_map(|it| &it.1).chain(&self.language).chain(&self.score);
        let all = self.locations.iter().chain(others.map(|it| &it.location));
        all.filter_map(|it| hash.find(&it.identifier, now_ms)?.expiry).min()
    }
}

/// Each has been validated in one step. Its encoded form has about the size of its text.
fn spend_for_shapes(values: &Values<'_>, work: &mut Work) {
    if let Values::Shapes(shapes) = values {
        for shape in shapes {
            work.spend_step(Shape::parse_units(shape.encoded().len()));
        }
    }
}

fn filter_of(text: &[u8], definition: &Definition) -> Option<(Expression, Vec<Property>)> {
    let filter = Expression::parse(text).ok()?;
    let properties = filter.properties().iter().map(|name| Property::named(name, definition)).collect();
    Some((filter, properties))
}
