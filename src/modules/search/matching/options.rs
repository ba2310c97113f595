//! The options that FT.SEARCH, FT.AGGREGATE and their relatives share.

use std::ops::Bound;

use seawall_config::Config;
use seawall_search_index::Scorer;
use seawall_search_query::error::{Error, shown};
use seawall_search_query::language::Language;
use seawall_search_query::query::{Node, Proximity, Query};
use seawall_search_query::schema::{Definition, FieldId, Kind, TextFields};
use seawall_search_query::{geo, number, parse};

use crate::arguments::{Arguments, keyword};

/// The most FILTER and GEOFILTER options of a request.
pub const FILTERS_MAX: usize = 1024;

#[derive(Clone, Debug)]
pub struct QueryOptions {
    pub parsing: parse::Options,
    pub scorer: Scorer,
    /// False in FT.HYBRID, where tags only filter unless they have a `$weight`.
    pub scores_tags: bool,
    /// 0 for none.
    pub timeout_ms: u64,
    pub in_keys: Option<Vec<Vec<u8>>>,
    pub filters: Vec<Filter>,
}

impl QueryOptions {
    pub fn new(config: &Config) -> QueryOptions {
        let search = config.search();
        QueryOptions {
            parsing: parse::Options {
                dialect: search.default_dialect(),
                min_prefix: search.min_prefix(),
                ..Default::default()
            },
            scorer: Scorer::named(search.default_scorer()).unwrap_or_default(),
            timeout_ms: search.timeout_ms(),
            scores_tags: true,
            in_keys: None,
            filters: Vec::new(),
        }
    }

    /// Reads the option of this name, which is in upper case. False if there is none.
    pub fn accept(
        &mut self,
        name: &[u8],
        rest: &mut Arguments<'_>,
        definition: &Definition,
    ) -> Result<bool, Error> {
        match name {
            b"DIALECT" => self.parsing.dialect = dialect(rest)?,
            b"PARAMS" => self.read_params(rest.list("PARAMS")?)?,
            b"VERBATIM" => self.parsing.verbatim = true,
            b"NOSTOPWORDS" => self.parsing.no_stop_words = true,
            b"INORDER" => self.parsing.proximity.in_order = true,
            b"SLOP" => self.parsing.proximity.slop = rest.integer("SLOP")?.try_into().ok(),
            b"LANGUAGE" => {
                self.parsing.language =
                    Some(Language::named(rest.word("LANGUAGE")?).ok_or("No such language")?)
            }
            b"INFIELDS" => self.parsing.in_fields = text_fields(rest.list("INFIELDS")?, definition)?,
            b"INKEYS" => self.in_keys = Some(rest.list("INKEYS")?.iter().map(|it| it.to_vec()).collect()),
            b"SCORER" => self.scorer = scorer(rest.word("SCORER")?)?,
            b"TIMEOUT" => self.timeout_ms = timeout_ms(rest)?,
            b"FORMAT" => check_format(rest.word("FORMAT")?)?,
            b"EXPANDER" => _ = rest.word("EXPANDER")?,
            // The total is always exact.
            b"WITHCOUNT" | b"WITHOUTCOUNT" => {}
            _ => return Ok(false),
        }
        Ok(true)
    }

    fn read_params(&mut self, words: &[&[u8]]) -> Result<(), Error> {
        if !self.parsing.params.is_empty() {
            return Err("Multiple PARAMS are not allowed. Parameters can be defined only once".into());
        }
        let (pairs @ [_, ..], []) = words.as_chunks() else {
            return Err("Parameters must be specified in PARAM VALUE pairs".into());
        };
        let repeated = pairs
            .iter()
            .find(|[name, value]| self.parsing.params.insert(name.to_vec(), value.to_vec()).is_some());
        repeated.map_or(Ok(()), |[name, _]| Err(format!("Duplicate parameter `{}`", shown(name)).into()))
    }

    pub fn add_filter(&mut self, words: &[&[u8]]) -> Result<(), Error> {
        if self.filters.len() == FILTERS_MAX {
            return Err(format!("Too many filters: the limit is {FILTERS_MAX}").into());
        }
        self.filters.push(Filter(words.iter().map(|it| it.to_vec()).collect()));
        Ok(())
    }

    /// The query of a text, with the filters.
    pub fn query(&self, text: &[u8], definition: &Definition) -> Result<Query, Error> {
        let mut query = parse::parse(text, definition, &self.parsing)?;
        if !self.scores_tags {
            remove_tag_scores(&mut query.root);
        }
        if !self.filters.is_empty() {
            let filters = self.filters.iter().map(|it| it.node(definition));
            let root = Some(query.root).filter(|it| *it != Node::All || query.knn.is_none());
            query.root = Node::And(
                root.into_iter().map(Ok).chain(filters).collect::<Result<_, _>>()?,
                Proximity::default(),
            );
        }
        Ok(query)
    }
}

/// The three words after FILTER of FT.SEARCH, or the five after GEOFILTER.
#[derive(Clone, Debug)]
pub struct Filter(pub Vec<Vec<u8>>);

impl Filter {
    /// A filter on a field that does not exist passes nothing.
    fn node(&self, definition: &Definition) -> Result<Node, Error> {
        let node = match &self.0[..] {
            [name, low, high] => {
                let (low, high) = (bound(low, "lower")?, bound(high, "upper")?);
                field_of(name, &Kind::Numeric, definition)?.map(|id| Node::Range(id, low, high))
            }
            [name, longitude, latitude, radius, unit] => {
                let circle = geo::circle(longitude, latitude, radius, unit)?;
                field_of(name, &Kind::Geo, definition)?.map(|id| Node::Circle(id, circle))
            }
            _ => None,
        };
        Ok(node.unwrap_or(Node::Nothing))
    }
}

fn bound(text: &[u8], end: &str) -> Result<Bound<f64>, Error> {
    number::bound(text).ok_or_else(|| format!("Bad {end} range: {}", shown(text)).into())
}

fn remove_tag_scores(node: &mut Node) {
    match node {
        Node::Tags(..) => *node = Node::Weighted(Box::new(std::mem::replace(node, Node::Nothing)), 0.0),
        Node::And(parts, _) | Node::Or(parts) => parts.iter_mut().for_each(remove_tag_scores),
        Node::Optional(inner) => remove_tag_scores(inner),
        _ => {}
    }
}

fn field_of(name: &[u8], kind: &Kind, definition: &Definition) -> Result<Option<FieldId>, Error> {
    let id = definition.field(name).filter(|(_, field)| field.kind == *kind).map(|it| it.0);
    id.map(|id| definition.check_served(id).map(|()| id)).transpose()
}

fn text_fields(names: &[&[u8]], definition: &Definition) -> Result<Option<TextFields>, Error> {
    names
        .iter()
        .filter_map(|name| definition.field(name))
        .try_for_each(|it| definition.check_served(it.0))?;
    let bits = definition.fields.iter().map(|field| match field.kind {
        Kind::Text(text) if names.contains(&&field.name[..]) => 1 << text.number,
        _ => 0,
    });
    Ok((!names.is_empty()).then(|| bits.sum()))
}

fn dialect(rest: &mut Arguments<'_>) -> Result<u8, Error> {
    match rest.next().ok_or("Need an argument for DIALECT")? {
        [digit @ b'1'..=b'4'] => Ok(digit - b'0'),
        _ => Err("DIALECT requires a non negative integer >=1 and <= 4".into()),
    }
}

fn timeout_ms(rest: &mut Arguments<'_>) -> Result<u64, Error> {
    let number = number::parse(rest.next().ok_or("Need argument for TIMEOUT")?);
    Ok(number.filter(|it| *it >= 0.0).ok_or("TIMEOUT requires a non negative integer")? as u64)
}

fn scorer(name: &[u8]) -> Result<Scorer, Error> {
    Scorer::named(name).ok_or_else(|| format!("No such scorer {}", shown(name)).into())
}

fn check_format(name: &[u8]) -> Result<(), Error> {
    if keyword(name) == b"STRING" {
        Ok(())
    } else {
        Err(format!("FORMAT {} is not supported", shown(name)).into())
    }
}
