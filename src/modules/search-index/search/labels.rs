//! Terms and fields as profiles and explanations name them: short, and on one line.

use seawall_search_query::error::shown;
use seawall_search_query::query::{PHONETIC_PREFIX, Pattern, STEM_PREFIX};
use seawall_search_query::schema::{Definition, FieldId, Kind, TextFields};

use crate::segment::dictionary::TermKind;

const NAMES_BYTES_MAX: usize = 128;

pub fn field(definition: &Definition, id: FieldId) -> String {
    definition.fields.get(id).map(|it| shown(&it.name)).unwrap_or_default()
}

pub fn text_fields(definition: &Definition, fields: TextFields) -> String {
    let all = definition.fields.iter();
    let chosen = all.filter(|it| matches!(it.kind, Kind::Text(text) if fields >> text.number & 1 == 1));
    let bytes = chosen.flat_map(|it| b"|".iter().chain(&it.name)).skip(1).take(NAMES_BYTES_MAX);
    shown(&Vec::from_iter(bytes.copied()))
}

/// A term of a dictionary, as FT.EXPLAIN spells it. A tag is without its field.
pub fn term(kind: TermKind, term: &[u8]) -> String {
    match (kind, term) {
        (TermKind::Tag, [_, _, tag @ ..]) => shown(tag),
        (_, [STEM_PREFIX, stem @ ..]) => format!("+{}", shown(stem)),
        (_, [PHONETIC_PREFIX, code @ ..]) => format!("<{}", shown(code)),
        _ => shown(term),
    }
}

/// Like [`term`], but a tag is written as in a query.
pub fn term_with_field(definition: &Definition, kind: TermKind, bytes: &[u8]) -> String {
    match bytes.first_chunk().filter(|_| kind == TermKind::Tag) {
        Some(id) => {
            format!("@{}:{{{}}}", field(definition, u16::from_be_bytes(*id).into()), term(kind, bytes))
        }
        None => term(kind, bytes),
    }
}

pub fn pattern(pattern: &Pattern) -> String {
    let (kind, text) = match pattern {
        Pattern::Exact(text) => ("EXACT", text),
        Pattern::Prefix(text) => ("PREFIX", text),
        Pattern::Suffix(text) => ("SUFFIX", text),
        Pattern::Infix(text) => ("INFIX", text),
        Pattern::Wildcard(text) => ("WILDCARD", text),
        Pattern::Fuzzy(text, _) => ("FUZZY", text),
    };
    format!("{kind} - {}", shown(text))
}
