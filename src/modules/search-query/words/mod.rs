//! From texts to the terms and tags of an index.

mod analyzer;
mod case;
mod phonetic;
mod stems;
mod tags;
mod tokenizer;

pub use analyzer::{Analyzer, Occurrence, Stem};
pub use case::lower_case;
pub(crate) use phonetic::Phonetic;
pub(crate) use stems::StemCache;
pub use stems::stem;
pub use tags::each_tag;
pub use tokenizer::{Tokenizer, is_separator, is_stop_word};
