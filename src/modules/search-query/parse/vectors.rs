//! KNN and VECTOR_RANGE.

use super::lexer::{Form, Kind, Token, unescape};
use super::parser::{Parser, error_at, wrong_type};
use crate::error::{Error, shown};
use crate::number;
use crate::query::{Node, Query, Reach, VectorQuery};
use crate::schema::{self, Definition};

/// A name and its value.
pub(super) type Attribute<'a> = (&'a [u8], &'a [u8]);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Setting {
    DistanceName,
    EfRuntime,
    Epsilon,
    /// SVS-VAMANA's EF_RUNTIME.
    WindowSize,
    // The rest are checked and have no effect: the search chooses its own plan.
    BufferCapacity,
    SearchHistory,
    HybridPolicy,
    BatchSize,
    ShardRatio,
}

impl Setting {
    pub(super) fn named(name: &[u8]) -> Option<Setting> {
        Some(match &name.to_ascii_lowercase()[..] {
            b"as" | b"yield_distance_as" => Setting::DistanceName,
            b"ef_runtime" => Setting::EfRuntime,
            b"epsilon" => Setting::Epsilon,
            b"search_window_size" => Setting::WindowSize,
            b"search_buffer_capacity" => Setting::BufferCapacity,
            b"use_search_history" => Setting::SearchHistory,
            b"hybrid_policy" => Setting::HybridPolicy,
            b"batch_size" => Setting::BatchSize,
            b"shard_k_ratio" => Setting::ShardRatio,
            _ => return None,
        })
    }
}

impl<'a> Parser<'a> {
    /// `=>[KNN …]`, and the settings in it, which are not yet applied.
    pub(super) fn knn(&mut self) -> Result<(VectorQuery, Vec<Attribute<'a>>), Error> {
        self.take()?;
        let command = self.expect(Kind::Text(Form::Word))?;
        if !command.is_keyword("knn") {
            return Err(error_at("Syntax error: Expecting Vector Similarity command", command));
        }
        let (count, name) = (self.numeric(integer)?, self.expect(Kind::Field)?);
        let (query, mut settings) = (self.vector_query(name, Reach::Nearest(count))?, Vec::new());
        while !self.accept(b']')? {
            settings.push((self.expect(Kind::Text(Form::Word))?.text, self.value()?));
        }
        Ok((query, settings))
    }

    /// What follows `@name:[`.
    pub(super) fn vector_range(&mut self, name: Token<'a>) -> Result<Node, Error> {
        self.counters.vector_ranges.add(1)?;
        self.take()?;
        let radius = self.number()?;
        if radius < 0.0 {
            return Err(query_error(&format!(
                "negative radius ({}) given in a range query",
                number::format(radius)
            )));
        }
        let query = self.vector_query(name, Reach::Within(radius))?;
        self.expect_symbol(b']')?;
        self.ranges.push(query);
        Ok(Node::VectorRange(self.ranges.len() - 1))
    }

    /// Takes the parameter that has the vector.
    fn vector_query(&mut self, name: Token<'a>, reach: Reach) -> Result<VectorQuery, Error> {
        let parameter = self.expect(Kind::Text(Form::Parameter))?;
        let Some((field, schema::Kind::Vector(options))) = self.field(name)?.map(|it| (it.0, &it.1.kind))
        else {
            return Err(wrong_type(name, "VECTOR"));
        };
        let vector = self.parameter(parameter)?;
        let (size, expected) = (vector.len(), options.size_bytes());
        if size != expected {
            return Err(query_error(&format!(
                "query vector blob size ({size}) does not match index's expected size ({expected})."
            )));
        }
        Ok(VectorQuery {
            field,
            vector: vector.to_vec(),
            reach,
            ef_runtime: None,
            epsilon: None,
            distance_name: None,
        })
    }
}

fn query_error(text: &str) -> Error {
    format!("Error parsing vector similarity query: {text}").into()
}

fn setting_error(text: &str) -> Error {
    format!("Error parsing vector similarity parameters: {text}").into()
}

fn integer(text: &[u8]) -> Option<usize> {
    str::from_utf8(text).ok()?.parse::<i64>().ok()?.try_into().ok()
}

/// Applies all settings of a clause. `is_hybrid` says that it is KNN with a filter.
pub(super) fn configure(
    query: &mut VectorQuery,
    definition: &Definition,
    settings: &[Attribute],
    is_hybrid: bool,
) -> Result<(), Error> {
    let has_graph =
        matches!(&definition.fields[query.field].kind, schema::Kind::Vector(it) if it.hnsw.is_some());
    for (at, (name, value)) in settings.iter().enumerate() {
        let setting = Setting::named(name).ok_or_else(|| setting_error("Invalid option"))?;
        check_use(setting, query.reach, has_graph, is_hybrid).map_err(setting_error)?;
        apply(query, setting, value)?;
        if settings[..at].iter().any(|earlier| earlier.0.eq_ignore_ascii_case(name)) {
            return Err(setting_error("Parameter was specified twice"));
        }
    }
    Ok(())
}

fn check_use(setting: Setting, reach: Reach, has_graph: bool, is_hybrid: bool) -> Result<(), &'static str> {
    match (setting, reach) {
        (Setting::HybridPolicy | Setting::BatchSize, _) if !is_hybrid => {
            Err("hybrid query attributes were sent for a non-hybrid query")
        }
        (Setting::HybridPolicy | Setting::BatchSize | Setting::DistanceName | Setting::ShardRatio, _) => {
            Ok(())
        }
        _ if !has_graph => Err("Invalid option"),
        (Setting::EfRuntime, Reach::Within(_)) => Err("Invalid option"),
        (Setting::Epsilon, Reach::Nearest(_)) => {
            Err("range query attributes were sent for a non-range query")
        }
        _ => Ok(()),
    }
}

fn apply(query: &mut VectorQuery, setting: Setting, value: &[u8]) -> Result<(), Error> {
    let invalid = || setting_error("Invalid value was given");
    let count = || integer(value).filter(|it| *it > 0).ok_or_else(invalid);
    let up_to = |most| number::parse(value).filter(|it| *it > 0.0 && *it <= most).ok_or_else(invalid);
    let is_any = |words: &[&str]| words.iter().any(|word| value.eq_ignore_ascii_case(word.as_bytes()));
    match setting {
        Setting::DistanceName => name_distance(query, value),
        Setting::EfRuntime | Setting::WindowSize => count().map(|it| query.ef_runtime = Some(it)),
        Setting::Epsilon => up_to(f64::MAX).map(|it| query.epsilon = Some(it)),
        Setting::BufferCapacity | Setting::BatchSize => count().map(drop),
        Setting::ShardRatio => up_to(1.0).map(drop),
        Setting::SearchHistory => is_any(&["on", "off", "auto"]).then_some(()).ok_or_else(invalid),
        Setting::HybridPolicy if is_any(&["batches", "adhoc_bf"]) => Ok(()),
        Setting::HybridPolicy => Err(setting_error("invalid hybrid policy was given")),
    }
}

fn name_distance(query: &mut VectorQuery, name: &[u8]) -> Result<(), Error> {
    let Some(first) = query.distance_name.replace(unescape(name).into_owned()) else { return Ok(()) };
    Err(format!("Distance field was specified twice for vector query: {} and {}", shown(&first), shown(name))
        .into())
}

pub(super) fn check_distance_names(query: &Query, definition: &Definition) -> Result<(), Error> {
    let names = || query.ranges.iter().chain(&query.knn).filter_map(|it| it.distance_name.as_deref());
    for (at, name) in names().enumerate() {
        if definition.field(name).is_some() {
            return Err(format!("Property `{}` already exists in schema", shown(name)).into());
        }
        if names().take(at).any(|earlier| earlier == name) {
            return Err(format!("Property `{}` specified more than once", shown(name)).into());
        }
    }
    Ok(())
}
