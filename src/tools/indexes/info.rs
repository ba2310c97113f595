//! Reads the RESP2 replies of FT.INFO and FT.SYNDUMP. Redis has no other commands that show a definition. Pure.

use seawall_base::protocol::client::Value;
use seawall_search::definition::{Words, add_fields, parse_create};
use seawall_search_query::schema::Definition;

use super::catalog::slices;

const UNKNOWN_FORM: &str = "FT.INFO describes it in an unknown form";

/// Names in FT.INFO, each with its option of FT.CREATE.
type Options = [(&'static str, &'static str)];

const OF_RULE: &Options = &[
    ("key_type", "ON"),
    ("filter", "FILTER"),
    ("default_language", "LANGUAGE"),
    ("language_field", "LANGUAGE_FIELD"),
    ("default_score", "SCORE"),
    ("score_field", "SCORE_FIELD"),
    ("payload_field", "PAYLOAD_FIELD"),
];
const OF_FIELD: &Options = &[("WEIGHT", "WEIGHT"), ("SEPARATOR", "SEPARATOR")];
const OF_VECTOR: &Options = &[
    ("data_type", "TYPE"),
    ("dim", "DIM"),
    ("distance_metric", "DISTANCE_METRIC"),
    ("M", "M"),
    ("ef_construction", "EF_CONSTRUCTION"),
    ("ef_runtime", "EF_RUNTIME"),
    ("graph_max_degree", "GRAPH_MAX_DEGREE"),
    ("construction_window_size", "CONSTRUCTION_WINDOW_SIZE"),
    ("compression", "COMPRESSION"),
    ("reduced_dim", "REDUCE"),
    ("training_threshold", "TRAINING_THRESHOLD"),
];
/// In the order that FT.CREATE needs, which is not that of FT.INFO.
const FLAGS: [&str; 8] =
    ["NOSTEM", "CASESENSITIVE", "WITHSUFFIXTRIE", "INDEXEMPTY", "INDEXMISSING", "SORTABLE", "UNF", "NOINDEX"];
/// The identifier, the name and the type, each behind its label.
const FIELD_HEAD_WORDS: usize = 6;

/// A value in a reply of names and values.
pub fn member<'a>(reply: &'a Value, name: &str) -> Option<&'a Value> {
    let mut pairs = reply.as_values()?.as_chunks::<2>().0.iter();
    pairs.find(|pair| pair[0].as_bytes() == Some(name.as_bytes())).map(|pair| &pair[1])
}

/// Versions differ in whether a number is sent as a text.
pub fn text(reply: &Value, name: &str) -> Option<Vec<u8>> {
    match member(reply, name)? {
        Value::Integer(number) => Some(number.to_string().into()),
        other => other.as_bytes().map(<[u8]>::to_vec),
    }
}

pub(super) fn words(list: &Value) -> Option<Words> {
    list.as_values()?.iter().map(|word| word.as_bytes().map(<[u8]>::to_vec)).collect()
}

/// Fields are added one by one, since an identifier such as `weight` would be an option of the field before it.
pub(super) fn definition(info: &Value, synonyms: &Value) -> Result<Definition, String> {
    let fields = member(info, "attributes").and_then(Value::as_values).unwrap_or_default();
    let fields: Vec<Words> = fields.iter().map(field).collect::<Option<_>>().ok_or(UNKNOWN_FORM)?;
    let (head, (first, others)) = head(info).zip(fields.split_first()).ok_or(UNKNOWN_FORM)?;
    let mut definition = parse_create(&[slices(&head), slices(first)].concat()).map_err(|it| it.0)?;
    others.iter().try_for_each(|field| add_fields(&mut definition, &slices(field))).map_err(|it| it.0)?;
    for pair in synonyms.as_values().unwrap_or_default().as_chunks::<2>().0 {
        let (word, groups) = pair[0].as_bytes().zip(words(&pair[1])).ok_or(UNKNOWN_FORM)?;
        groups.iter().for_each(|group| definition.synonyms.add(group, word));
    }
    Ok(definition)
}

/// The arguments of FT.CREATE up to SCHEMA.
fn head(info: &Value) -> Option<Words> {
    let (rule, mut all) = (member(info, "index_definition")?, vec![text(info, "index_name")?]);
    all.extend(options(rule, OF_RULE));
    all.extend(counted("PREFIX", words(member(rule, "prefixes")?)?));
    all.extend(words(member(info, "index_options")?)?);
    if let Some(list) = member(info, "stopwords_list") {
        all.extend(counted("STOPWORDS", words(list)?));
    }
    all.extend(options(info, &[("word_rules", "WORDRULES")]));
    all.extend(text(info, "ignores_accents").filter(|it| it == b"1").map(|_| "IGNOREACCENTS".into()));
    all.push("SCHEMA".into());
    Some(all)
}

fn field(info: &Value) -> Option<Words> {
    let mut all = vec![text(info, "identifier")?, "AS".into(), text(info, "attribute")?, text(info, "type")?];
    match text(info, "algorithm") {
        Some(algorithm) => all.extend(counted(algorithm, options(info, OF_VECTOR))),
        None => all.extend(options(info, OF_FIELD)),
    }
    all.extend(text(info, "coord_system"));
    let rest = info.as_values()?.get(FIELD_HEAD_WORDS..)?;
    let is_set = |flag: &&str| rest.iter().any(|word| word.as_bytes() == Some(flag.as_bytes()));
    all.extend(FLAGS.into_iter().filter(is_set).map(Vec::from));
    Some(all)
}

fn options(info: &Value, known: &Options) -> Words {
    let pair = |(name, option): &(&str, &str)| match (*option, &text(info, name)?[..]) {
        ("COMPRESSION", b"NO_COMPRESSION") | ("REDUCE" | "TRAINING_THRESHOLD", b"0") => None,
        ("SEPARATOR", b"") => Some([Vec::from(*option), vec![0]]),
        (_, value) => Some([Vec::from(*option), value.to_vec()]),
    };
    known.iter().filter_map(pair).flatten().collect()
}

fn counted(name: impl Into<Vec<u8>>, list: Words) -> impl Iterator<Item = Vec<u8>> {
    [name.into(), list.len().to_string().into()].into_iter().chain(list)
}
