//! What a read asks of each of its paths and documents.

use seawall_base::protocol::reply::Reply;
use seawall_engine::Failure;
use seawall_jsonpath::View;

use crate::commands::errors::NO_PATH;
use crate::commands::native::Mapping;
use crate::formats::printer::Style;
use crate::stored::{Node, Value};

pub struct Request {
    pub question: Question,
    pub style: Option<Style>,
    /// The reply is for the first match, and no array.
    pub is_legacy: bool,
    pub legacy_no_match: Instead,
    pub legacy_wrong_kind: Failure,
}

impl Request {
    pub fn new(question: Question, is_legacy: bool) -> Request {
        Request {
            question,
            style: None,
            is_legacy,
            legacy_no_match: Instead::Error(NO_PATH),
            legacy_wrong_kind: NO_PATH,
        }
    }
}

/// What is told of each result.
pub enum Question {
    /// The value, within one JSON text for all results.
    Text,
    /// The value, within one JSON object that has the paths as names.
    TextByPath,
    Value(Form),
    Names,
    Word(fn(View<'_>) -> &'static str),
    /// `None` for a match of the wrong kind.
    Number(fn(Node<'_>) -> Option<usize>),
    /// The first index of a value in an array. The end is excluded, and 0 stands for none.
    Index {
        wanted: Value,
        start: i64,
        end: i64,
    },
    Fields,
    Depth,
}

/// The reply if there is nothing to answer for.
#[derive(Clone)]
pub enum Instead {
    Null,
    Zero,
    Empty,
    Error(Failure),
}

impl Instead {
    pub fn write(self, reply: &mut Reply<'_>) -> Result<(), Failure> {
        match self {
            Instead::Null => reply.null(),
            Instead::Zero => reply.integer(0),
            Instead::Empty => reply.array(0),
            Instead::Error(failure) => return Err(failure),
        }
        Ok(())
    }
}

/// How a value stands in a reply.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Form {
    /// JSON text in a bulk string.
    Text,
    /// That of FORMAT EXPAND1: strings and containers as text, and all else as with EXPAND.
    Shallow,
    Native(Mapping),
}

impl Form {
    /// The form of the word after FORMAT. `text` is the command's word for text.
    pub fn named(word: &[u8], text: &[u8]) -> Option<Form> {
        match word {
            b"EXPAND" => Some(Form::Native(Mapping::Expand)),
            b"EXPAND1" => Some(Form::Shallow),
            _ => (word == text).then_some(Form::Text),
        }
    }

    /// `None` for text.
    pub(super) fn mapping(self, view: View<'_>) -> Option<Mapping> {
        match self {
            Form::Native(mapping) => Some(mapping),
            Form::Shallow if !matches!(view, View::Text(_) | View::Array | View::Object) => {
                Some(Mapping::Expand)
            }
            _ => None,
        }
    }
}
