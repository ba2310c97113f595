//! The name of a field decides its type and options. So the evaluator takes only the names from a server, and notices
//! if a file or a replica loses an option.

use seawall_differential::random::Random;
use serde_json::{Value as Json, json};

use super::words::{Rules, text};

/// The index of hashes and that of JSON documents.
pub const INDEXES: [&str; 2] = ["hashes", "json"];
/// All keys of the wild client have it.
pub const PREFIX: &str = "unnoted:{";
pub const COLOURS: [&str; 4] = ["red", "green", "grey", "blue"];

#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Kind {
    Text { weight: u32, has_stems: bool },
    Tag,
    Number,
    Place,
    Area,
    Vector,
}

#[derive(PartialEq, Debug)]
pub struct Field {
    pub name: &'static str,
    pub kind: Kind,
    pub declaration: &'static str,
}

pub const DIMENSIONS: usize = 3;
/// FT.CREATE has this number of the fields. FT.ALTER adds the others.
pub const FIRST_FIELDS: usize = 8;
pub static FIELDS: [Field; 11] = [
    field("title", Kind::Text { weight: 2, has_stems: true }, "TEXT WEIGHT 2"),
    field("body", Kind::Text { weight: 1, has_stems: false }, "TEXT NOSTEM"),
    field("colour", Kind::Tag, "TAG INDEXMISSING"),
    field("price", Kind::Number, "NUMERIC SORTABLE"),
    field("place", Kind::Place, "GEO"),
    field("area", Kind::Area, "GEOSHAPE FLAT"),
    field("flat", Kind::Vector, "VECTOR FLAT 6 TYPE FLOAT32 DIM 3 DISTANCE_METRIC L2"),
    field(
        "graph",
        Kind::Vector,
        "VECTOR HNSW 12 TYPE FLOAT32 DIM 3 DISTANCE_METRIC L2 M 2 EF_CONSTRUCTION 4 EF_RUNTIME 1",
    ),
    field("note", Kind::Text { weight: 1, has_stems: true }, "TEXT"),
    field("stock", Kind::Number, "NUMERIC"),
    field(
        "later",
        Kind::Vector,
        "VECTOR HNSW 10 TYPE FLOAT32 DIM 3 DISTANCE_METRIC L2 M 3 EF_CONSTRUCTION 8",
    ),
];

const fn field(name: &'static str, kind: Kind, declaration: &'static str) -> Field {
    Field { name, kind, declaration }
}

pub fn field_named(name: &[u8]) -> Option<&'static Field> {
    FIELDS.iter().chain(MARKERS.iter().map(|it| &it.0)).find(|field| field.name.as_bytes() == name)
}

/// An index that has one of these fields has these rules. No document has such a field.
pub static MARKERS: [(Field, Rules, &str); 3] = [
    (field("ascii", Kind::Tag, "TAG"), Rules::Ascii, "WORDRULES 1"),
    (field("unicode", Kind::Tag, "TAG"), Rules::Unicode, "WORDRULES 2"),
    (field("unaccented", Kind::Tag, "TAG"), Rules::Unaccented, "IGNOREACCENTS"),
];

pub fn rules_of(fields: &[&Field]) -> Rules {
    MARKERS.iter().find(|it| fields.contains(&&it.0)).map_or(Rules::Ascii, |it| it.1)
}

/// The lowest and the highest corner, as integers.
pub fn rectangle(random: &mut Random) -> [f64; 4] {
    let (x, y) = (random.below(5), random.below(5));
    [x, y, x + 1 + random.below(5), y + 1 + random.below(5)].map(|it| it as f64)
}

pub fn polygon([left, low, right, high]: [f64; 4]) -> String {
    format!("POLYGON(({left} {low}, {right} {low}, {right} {high}, {left} {high}, {left} {low}))")
}

/// Its elements are small integers, so distances are exact and often equal.
pub fn vector(random: &mut Random) -> Vec<f64> {
    (0..DIMENSIONS).map(|_| random.below(9) as f64 - 4.0).collect()
}

pub fn blob(vector: &[f64]) -> Vec<u8> {
    vector.iter().flat_map(|it| (*it as f32).to_le_bytes()).collect()
}

impl Field {
    /// Now and then it is a value that keeps the document out of the index.
    pub fn json_value(&self, random: &mut Random) -> Json {
        match (self.kind, random.below(100)) {
            (_, 0) => json!({}),
            (_, 1) => Json::Null,
            (Kind::Text { .. }, 2..20) => json!([text(5, random), text(5, random)]),
            (Kind::Tag, 2..40) => json!([random.pick(&COLOURS), random.pick(&COLOURS)]),
            (Kind::Number, _) => json!(random.below(10)),
            (Kind::Vector, _) => json!(vector(random)),
            _ => json!(String::from_utf8_lossy(&self.hash_value(random))),
        }
    }

    /// Now and then it is a value that keeps the document out of the index.
    pub fn hash_value(&self, random: &mut Random) -> Vec<u8> {
        match (self.kind, random.below(70)) {
            (_, 0) => "tea".into(),
            (Kind::Text { .. }, _) => text(5, random).into(),
            (Kind::Tag, 1..20) => format!("{}, RED", random.pick(&COLOURS)).into(),
            (Kind::Tag, _) => (*random.pick(&COLOURS)).into(),
            (Kind::Number, _) => random.below(10).to_string().into(),
            (Kind::Place, _) => format!("{},{}", random.below(4), random.below(4)).into(),
            (Kind::Area, _) => polygon(rectangle(random)).into(),
            (Kind::Vector, _) => blob(&vector(random)),
        }
    }
}
