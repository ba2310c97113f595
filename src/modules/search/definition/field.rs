//! Reads one field of a schema. It ends before the first word that is no option in that place.

use seawall_search_query::error::{Error, shown};
use seawall_search_query::schema::{Definition, Field, Flags, KeyType, Kind, System, Tag, Text, Vamana};

use super::vector::parse_vector;
use crate::arguments::{Arguments, keyword};

const BAD_MATCHER: &str = "Matcher Format: <2 chars algorithm>:<2 chars language>. Support algorithms: double metaphone \
    (dm). Supported languages: English (en), French (fr), Portuguese (pt) and Spanish (es)";
const OPTIONS: [&str; 13] = [
    "CASESENSITIVE",
    "FLAT",
    "INDEXEMPTY",
    "INDEXMISSING",
    "NOINDEX",
    "NOSTEM",
    "PHONETIC",
    "SEPARATOR",
    "SORTABLE",
    "SPHERICAL",
    "UNF",
    "WEIGHT",
    "WITHSUFFIXTRIE",
];

/// Whether an identifier could be taken for an option of the field before it.
pub fn is_option(word: &[u8]) -> bool {
    OPTIONS.iter().any(|name| word.eq_ignore_ascii_case(name.as_bytes()))
}

/// Reads what follows the identifier. A TEXT field has no number yet.
pub fn parse_field(
    definition: &Definition,
    identifier: &[u8],
    rest: &mut Arguments<'_>,
) -> Result<(Field, Option<Vamana>), Error> {
    let name = if rest.accept("AS") { rest.next().ok_or("AS requires an argument")? } else { identifier };
    if definition.field(name).is_some() {
        return Err(format!("Duplicate field in schema - {}", shown(name)).into());
    }
    let (kind, vamana) = kind(name, definition.rule.key_type, rest)?;
    let mut field =
        Field { name: name.to_vec(), identifier: identifier.to_vec(), kind, flags: Flags::default() };
    while type_option(&mut field, rest)? {}
    if !matches!(field.kind, Kind::Vector(_)) {
        closing_options(&mut field, definition.rule.key_type, rest)?;
    }
    Ok((field, vamana))
}

fn kind(name: &[u8], key_type: KeyType, rest: &mut Arguments<'_>) -> Result<(Kind, Option<Vamana>), Error> {
    let word = rest.next().ok_or_else(|| format!("Field `{}` does not have a type", shown(name)))?;
    let kind = match &keyword(word)[..] {
        b"TEXT" => Kind::Text(Text { number: 0, weight: 1.0, no_stem: false, phonetic: false }),
        b"TAG" => {
            Kind::Tag(Tag { separator: (key_type == KeyType::Hash).then_some(b','), case_sensitive: false })
        }
        b"NUMERIC" => Kind::Numeric,
        b"GEO" => Kind::Geo,
        b"VECTOR" => return parse_vector(rest).map(|(vector, vamana)| (Kind::Vector(vector), vamana)),
        b"GEOSHAPE" => Kind::Shape(coordinate_system(rest)),
        _ => return Err(format!("Invalid field type for field `{}`", shown(name)).into()),
    };
    Ok((kind, None))
}

fn coordinate_system(rest: &mut Arguments<'_>) -> System {
    if rest.accept("SPHERICAL") || !rest.accept("FLAT") { System::Spherical } else { System::Flat }
}

/// Reads an option that may stand before SORTABLE. False if there is none.
fn type_option(field: &mut Field, rest: &mut Arguments<'_>) -> Result<bool, Error> {
    match &mut field.kind {
        Kind::Text(text) if rest.accept("NOSTEM") => text.no_stem = true,
        Kind::Text(text) if rest.accept("WEIGHT") => text.weight = rest.finite("weight")?,
        Kind::Text(text) if rest.accept("PHONETIC") => {
            check_matcher(rest.next().ok_or("PHONETIC requires an argument")?)?;
            text.phonetic = true;
        }
        Kind::Tag(tag) if rest.accept("SEPARATOR") => tag.separator = separator(rest)?,
        Kind::Tag(tag) if rest.accept("CASESENSITIVE") => tag.case_sensitive = true,
        Kind::Text(_) | Kind::Tag(_) if rest.accept("WITHSUFFIXTRIE") => field.flags.suffix_trie = true,
        Kind::Text(_) | Kind::Tag(_) if rest.accept("INDEXEMPTY") => field.flags.index_empty = true,
        _ if rest.accept("INDEXMISSING") => field.flags.index_missing = true,
        _ => return Ok(false),
    }
    Ok(true)
}

/// All four stand for the same algorithm.
fn check_matcher(name: &[u8]) -> Result<(), Error> {
    if matches!(name, b"dm:en" | b"dm:fr" | b"dm:pt" | b"dm:es") { Ok(()) } else { Err(BAD_MATCHER.into()) }
}

/// NUL stands for none, as in RDB files.
fn separator(rest: &mut Arguments<'_>) -> Result<Option<u8>, Error> {
    match rest.next().ok_or("SEPARATOR requires an argument")? {
        [0] => Ok(None),
        [byte] => Ok(Some(*byte)),
        other => Err(format!("Tag separator must be a single character. Got `{}`", shown(other)).into()),
    }
}

fn closing_options(field: &mut Field, key_type: KeyType, rest: &mut Arguments<'_>) -> Result<(), Error> {
    let keeps_case = matches!(field.kind, Kind::Numeric | Kind::Tag(Tag { case_sensitive: true, .. }));
    let flags = &mut field.flags;
    loop {
        if rest.accept("SORTABLE") {
            flags.sortable = true;
            flags.unnormalized |= rest.accept("UNF") || keeps_case || key_type == KeyType::Json;
        } else if rest.accept("NOINDEX") {
            flags.no_index = true;
        } else if flags.no_index && flags.index_missing {
            let name = shown(&field.name);
            return Err(
                format!("'Field `{name}` cannot be defined with both `NOINDEX` and `INDEXMISSING`'").into()
            );
        } else {
            return Ok(());
        }
    }
}
