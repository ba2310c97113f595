//! Which terms are wanted.

use seawall_search_query::error::Error;
use seawall_search_query::parse::limits::{PATTERNS_MAX, QUERY_BYTES_MAX};
use seawall_search_query::query::Term;
use seawall_search_query::schema::{Definition, FieldId, Kind, TextFields};

use crate::wire::{Reader, Writer};

pub const COMMAND_NAME: &str = "ft._shardterms";
pub const DISTANCE_MAX: u8 = 4;
/// Lower case may make a query's words longer.
const ENCODED_BYTES_MAX: usize = 2 * QUERY_BYTES_MAX;

/// Its answer consists of numbered lists of terms.
#[derive(Clone, Debug)]
pub enum Question {
    /// One list: all tags of a field.
    Tags(FieldId),
    /// A list for each word: the words within this many edits.
    Similar(Vec<Term>, u8),
}

impl Question {
    pub fn of_tags(name: &[u8], definition: &Definition) -> Result<Question, Error> {
        let (id, field) = definition.field(name).ok_or("No such field")?;
        definition.check_served(id)?;
        if matches!(field.kind, Kind::Tag(_)) {
            Ok(Question::Tags(id))
        } else {
            Err("Not a tag field".into())
        }
    }

    /// The request for another shard.
    pub fn request(&self, definition: &Definition) -> Vec<Vec<u8>> {
        let (kind, argument) = match self {
            Question::Tags(field) => ("TAGS", definition.fields[*field].name.clone()),
            Question::Similar(words, edits) => ("SIMILAR", encode_similar(words, *edits)),
        };
        vec![COMMAND_NAME.into(), definition.name.clone(), kind.into(), argument]
    }

    /// Reads the last two words of a [request](Question::request).
    pub fn decode(kind: &[u8], argument: &[u8], definition: &Definition) -> Result<Question, Error> {
        if kind == b"TAGS" {
            return Question::of_tags(argument, definition);
        }
        let from = (kind == b"SIMILAR" && argument.len() <= ENCODED_BYTES_MAX).then_some(Reader(argument));
        from.and_then(decode_similar).ok_or("The question of a shard is malformed".into())
    }
}

fn encode_similar(words: &[Term], edits: u8) -> Vec<u8> {
    let mut out = Writer::default();
    out.list(words, |out, word| {
        out.bytes(&word.bytes);
        out.bytes(&word.fields.to_le_bytes());
    });
    out.count(edits.into());
    out.0
}

fn decode_similar(mut from: Reader<'_>) -> Option<Question> {
    let words = from.list(PATTERNS_MAX, |from| {
        Some(Term { bytes: from.owned()?, fields: TextFields::from_le_bytes(from.bytes()?.try_into().ok()?) })
    })?;
    Some(Question::Similar(words, from.count().filter(|edits| *edits <= DISTANCE_MAX)?))
}
