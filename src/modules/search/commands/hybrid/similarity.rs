//! The VSIM clause. It becomes the text of a query, because that is what other shards get.

use seawall_search_query::error::{Error, shown};
use seawall_search_query::schema::{Definition, Kind, Vector};

use crate::arguments::{Arguments, keyword};
use crate::matching::{Order, QueryOptions, Selection};

const DEFAULT_K: usize = 10;
const DISTANCE: &str = "__vsim_distance";

#[derive(Debug)]
pub struct Similarity<'a> {
    pub field_options: Vector,
    pub score_name: Option<&'a [u8]>,
    field: &'a [u8],
    /// A parameter with `$`, or the bytes.
    vector: &'a [u8],
    k: Option<usize>,
    radius: Option<&'a [u8]>,
    /// EF_RUNTIME of KNN, or EPSILON of RANGE.
    effort: Option<&'a [u8]>,
    filter: Option<&'a [u8]>,
}

pub fn unknown(word: &[u8], clause: &str) -> Error {
    format!("Unknown argument `{}` in {clause}", shown(word)).into()
}

impl<'a> Similarity<'a> {
    /// Reads what follows the word VSIM.
    pub fn parse(rest: &mut Arguments<'a>, definition: &Definition) -> Result<Similarity<'a>, Error> {
        let field = rest.word("VSIM")?.strip_prefix(b"@").ok_or("Missing @ prefix for vector field name")?;
        let Some(&Kind::Vector(field_options)) = definition.field(field).map(|it| &it.1.kind) else {
            return Err(format!("Expected a VECTOR field `{}`", shown(field)).into());
        };
        let (vector, (score_name, k, radius, effort, filter)) = (rest.word("VSIM")?, Default::default());
        let mut clause = Similarity { field_options, score_name, field, vector, k, radius, effort, filter };
        while clause.accept(rest)? {}
        Ok(clause)
    }

    /// A second FILTER is a step.
    fn accept(&mut self, rest: &mut Arguments<'a>) -> Result<bool, Error> {
        if let Some(method) = ["KNN", "RANGE"].into_iter().find(|it| !self.has_method() && rest.accept(it)) {
            self.read_method(method, Arguments::new(rest.list(method)?))?;
        } else if self.filter.is_none() && rest.accept("FILTER") {
            self.filter = Some(filter(rest)?);
        } else if rest.accept("YIELD_SCORE_AS") {
            self.score_name = Some(rest.word("YIELD_SCORE_AS")?);
        } else {
            return Ok(false);
        }
        Ok(true)
    }

    fn has_method(&self) -> bool {
        self.k.is_some() || self.radius.is_some()
    }

    fn read_method(&mut self, method: &str, mut words: Arguments<'a>) -> Result<(), Error> {
        while let Some(word) = words.next() {
            match (method, &keyword(word)[..]) {
                ("KNN", b"K") => self.k = Some(words.positive("K")?),
                ("RANGE", b"RADIUS") => self.radius = Some(words.word("RADIUS")?),
                ("KNN", b"EF_RUNTIME") | ("RANGE", b"EPSILON") => self.effort = Some(words.word(method)?),
                ("KNN", b"SHARD_K_RATIO") => _ = words.word("SHARD_K_RATIO")?,
                (_, b"YIELD_SCORE_AS") => self.score_name = Some(words.word("YIELD_SCORE_AS")?),
                _ => return Err(unknown(word, method)),
            }
        }
        let required = if method == "KNN" { "K" } else { "RADIUS" };
        if self.has_method() { Ok(()) } else { Err(format!("Missing required argument {required}").into()) }
    }

    /// The nearest documents, up to `window` of them.
    pub fn selection(
        &self,
        mut options: QueryOptions,
        window: usize,
        definition: &Definition,
    ) -> Result<Selection, Error> {
        let filter = self.filter.filter(|it| it.trim_ascii() != b"*");
        // A filter that is a query by itself cannot reach beyond its brackets.
        let parsed = filter.map(|text| options.query(text, definition)).transpose()?;
        if parsed.is_some_and(|query| query.knn.is_some() || !query.ranges.is_empty()) {
            return Err("Vector expressions are not allowed in FT.HYBRID VSIM FILTER".into());
        }
        self.add_parameters(&mut options)?;
        let text = self.text(filter.map(|it| [b"(", it, b" )"].concat()), window);
        let order = Order::By { name: DISTANCE.into(), is_ascending: true };
        Ok(Selection { order, most: window, ..Selection::new(&text, options) })
    }

    fn add_parameters(&self, options: &mut QueryOptions) -> Result<(), Error> {
        let params = &mut options.parsing.params;
        for (name, word) in
            [("__vsim", Some(self.vector)), ("__vsim_radius", self.radius), ("__vsim_effort", self.effort)]
        {
            let value = match word {
                Some([b'$', own @ ..]) => {
                    params.get(own).ok_or_else(|| format!("No such parameter `{}`", shown(own)))?
                }
                Some(word) => word,
                None => continue,
            };
            params.insert(name.into(), value.to_vec());
        }
        Ok(())
    }

    /// FLAT is exact, and ignores EF_RUNTIME and EPSILON.
    fn text(&self, filter: Option<Vec<u8>>, window: usize) -> Vec<u8> {
        let setting = if self.radius.is_some() { "epsilon" } else { "ef_runtime" };
        let effort =
            self.effort.and(self.field_options.hnsw).map(|_| format!("; ${setting}: $__vsim_effort"));
        let end = format!(" $__vsim]=>{{$yield_distance_as: {DISTANCE}{}}} ", effort.unwrap_or_default());
        let field = escaped(self.field);
        if self.radius.is_some() {
            return [
                b"@",
                &field[..],
                b":[VECTOR_RANGE $__vsim_radius",
                end.as_bytes(),
                &filter.unwrap_or_default(),
            ]
            .concat();
        }
        let knn = format!("=>[KNN {} @", self.k.unwrap_or(DEFAULT_K).min(window));
        [filter.as_deref().unwrap_or(b"*"), knn.as_bytes(), &field, end.as_bytes()].concat()
    }
}

/// A query and hints for the plan, which have no effect. The count of these words may stand before them.
fn filter<'a>(rest: &mut Arguments<'a>) -> Result<&'a [u8], Error> {
    _ = rest.accept("1") || rest.accept("3") || rest.accept("5");
    let query = rest.word("FILTER")?;
    while let Some(hint) = ["POLICY", "BATCH_SIZE"].into_iter().find(|it| rest.accept(it)) {
        rest.word(hint)?;
    }
    Ok(query)
}

fn escaped(name: &[u8]) -> Vec<u8> {
    let needs_backslash =
        |byte: u8| byte != b'_' && (byte.is_ascii_punctuation() || byte.is_ascii_whitespace());
    name.iter().flat_map(|&byte| needs_backslash(byte).then_some(b'\\').into_iter().chain([byte])).collect()
}
