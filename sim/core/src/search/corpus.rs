//! The documents that a scan of the keyspace finds.

use std::collections::BTreeMap;

use seawall_data::keyspace::{EntryRef, HashRef, ObjectRef, Value};
use seawall_engine::Engine;
use seawall_json::reader::Part;
use serde_json::Value as Json;

use super::schema::{DIMENSIONS, Field, Kind, PREFIX, polygon, rules_of};
use super::words::{Rules, stem};
use crate::bare_engine::with_value;
use crate::workload::wild::recount::each_entry;

/// Documents by their keys.
pub type Corpus = BTreeMap<String, Document>;

#[derive(Clone, PartialEq, Debug)]
pub struct Document {
    /// In the order of the schema, each with its expiry.
    pub values: Vec<(&'static Field, Datum, Option<i64>)>,
    /// Those of its index.
    pub rules: Rules,
    expiry_ms: Option<i64>,
}

#[derive(Clone, PartialEq, Debug)]
pub enum Datum {
    /// The words of each text, without stop words.
    Texts(Vec<Vec<String>>),
    Tags(Vec<String>),
    /// A number, a place, the corners of a rectangle, or a vector.
    Numbers(Vec<f64>),
    /// It keeps the document out of the index.
    Bad,
    /// A request for another type has written something that the evaluator has no rule for.
    Unknown,
}

/// All documents as they are stored, also those that have expired or are bad.
pub fn scan(engine: &Engine, (db, is_json): (usize, bool), fields: &[&'static Field]) -> Corpus {
    let mut corpus = Corpus::new();
    let database = &engine.keyspace.databases[db];
    each_entry(database, |entry| {
        if entry.key().starts_with(PREFIX.as_bytes()) {
            let key = String::from_utf8_lossy(entry.key());
            corpus.extend(
                with_value(database, entry, |it| Document::of(it, is_json, fields))
                    .map(|it| (key.into(), it)),
            );
        }
    });
    corpus
}

/// What a query at this time sees.
pub fn visible(stored: &Corpus, now_ms: i64) -> Corpus {
    let is_alive = |expiry: Option<i64>| expiry.is_none_or(|at_ms| at_ms >= now_ms);
    let mut corpus = stored.clone();
    corpus.retain(|_, document| {
        document.values.retain_mut(|value| is_alive(value.2.take()));
        is_alive(document.expiry_ms.take()) && !document.has(&Datum::Bad)
    });
    corpus
}

impl Document {
    fn of(entry: EntryRef<'_>, is_json: bool, fields: &[&'static Field]) -> Option<Document> {
        match entry.value() {
            Value::Object(ObjectRef::Hash(hash)) if !is_json => Some(Document::of_hash(hash, fields)),
            Value::Object(ObjectRef::Module(it)) if is_json => {
                Some(Document::of_json(Part::root_of(it)?, fields))
            }
            _ => None,
        }
        .map(|document| Document {
            expiry_ms: entry.expiry().into_iter().chain(document.expiry_ms).min(),
            ..document
        })
    }

    fn of_hash(hash: HashRef<'_>, fields: &[&'static Field]) -> Document {
        let mut all = BTreeMap::new();
        hash.each(i64::MIN, |it| _ = all.insert(it.name.to_vec(), (it.value.to_vec(), it.expiry)));
        let values = fields.iter().filter_map(|field| {
            let (bytes, expiry_ms) = all.get(field.name.as_bytes())?;
            Some((*field, of_bytes(field.kind, rules_of(fields), bytes), *expiry_ms))
        });
        // A hash ends with its last field.
        let expiry_ms = all.values().try_fold(0, |latest, it| Some(it.1?.max(latest)));
        Document { values: values.collect(), rules: rules_of(fields), expiry_ms }
    }

    fn of_json(root: Part<'_>, fields: &[&'static Field]) -> Document {
        let mut text = Vec::new();
        root.print(&mut text);
        let root = serde_json::from_slice::<Json>(&text);
        let values = fields.iter().filter_map(|field| match &root {
            Ok(root) => Some((*field, of_json(field.kind, rules_of(fields), root.get(field.name)?)?, None)),
            Err(_) => Some((*field, Datum::Unknown, None)),
        });
        Document { values: values.collect(), rules: rules_of(fields), expiry_ms: None }
    }

    pub fn has(&self, datum: &Datum) -> bool {
        self.values.iter().any(|value| value.1 == *datum)
    }

    pub fn get(&self, field: &str) -> Option<&Datum> {
        self.values.iter().find(|value| value.0.name == field).map(|value| &value.1)
    }

    pub fn numbers(&self, field: &str) -> Option<&[f64]> {
        if let Datum::Numbers(numbers) = self.get(field)? { Some(numbers) } else { None }
    }

    pub fn expiries_ms(&self) -> impl Iterator<Item = i64> {
        self.values.iter().filter_map(|value| value.2).chain(self.expiry_ms)
    }
}

fn of_bytes(kind: Kind, rules: Rules, bytes: &[u8]) -> Datum {
    let text = String::from_utf8_lossy(bytes);
    let numbers = text.split(',').map(|it| it.parse::<i8>().ok().map(f64::from));
    match (kind, numbers.collect::<Option<Vec<_>>>()) {
        (Kind::Text { .. }, _) => of_texts(kind, rules, &[&text]),
        (Kind::Tag, _) => of_texts(kind, rules, &text.split(',').collect::<Vec<_>>()),
        (Kind::Vector, _) if bytes.len() == 4 * DIMENSIONS => {
            Datum::Numbers(bytes.as_chunks().0.iter().map(|it| f32::from_le_bytes(*it).into()).collect())
        }
        (Kind::Number, Some(all)) if all.len() == 1 => Datum::Numbers(all),
        (Kind::Place, Some(all)) if all.len() == 2 && all[1] < 80.0 => Datum::Numbers(all),
        (Kind::Area, _) if let Some(corners) = corners_of(&text) => Datum::Numbers(corners.into()),
        _ if stem(&text).is_some() => Datum::Bad,
        _ => Datum::Unknown,
    }
}

fn corners_of(text: &str) -> Option<[f64; 4]> {
    let numbers: Vec<f64> = text.split(['(', ')', ',', ' ']).filter_map(|it| it.parse().ok()).collect();
    let corners = [*numbers.first()?, *numbers.get(1)?, *numbers.get(4)?, *numbers.get(5)?];
    (polygon(corners) == text).then_some(corners)
}

fn of_json(kind: Kind, rules: Rules, value: &Json) -> Option<Datum> {
    let parts = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
    let texts: Option<Vec<_>> = parts.iter().map(Json::as_str).collect();
    let small = |it: &Json| it.as_f64().filter(|it| it.fract() == 0.0 && it.abs() < 1000.0);
    Some(match (kind, value, texts, parts.iter().map(small).collect::<Option<Vec<_>>>()) {
        (Kind::Tag, Json::Null, ..) => Datum::Tags(Vec::new()),
        (_, Json::Null, ..) => return None,
        (_, Json::Object(_), ..) => Datum::Bad,
        (Kind::Text { .. } | Kind::Tag, _, Some(texts), _) => of_texts(kind, rules, &texts),
        (Kind::Place | Kind::Area, Json::String(text), ..) => of_bytes(kind, rules, text.as_bytes()),
        (Kind::Number, Json::Number(_), _, Some(number)) => Datum::Numbers(number),
        (Kind::Vector, _, _, Some(all)) if all.len() == DIMENSIONS => Datum::Numbers(all),
        (Kind::Vector, _, _, Some(_)) => Datum::Bad,
        _ => Datum::Unknown,
    })
}

fn of_texts(kind: Kind, rules: Rules, texts: &[&str]) -> Datum {
    if kind == Kind::Tag {
        return Datum::Tags(texts.iter().map(|it| it.trim().to_lowercase()).collect());
    }
    let words =
        |text: &&str| Some(rules.words(text)).filter(|all| all.iter().all(|word| stem(word).is_some()));
    texts.iter().map(words).collect::<Option<_>>().map_or(Datum::Unknown, Datum::Texts)
}
