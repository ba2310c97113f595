//! From texts to the terms and tags of an index.

mod accents;
mod analyzer;
mod case;
mod folding;
mod phonetic;
mod rules;
mod stems;
mod stop_words;
mod tags;
mod tokenizer;
mod unicode;

pub(crate) use accents::{second_stem, with_accents};
pub use analyzer::{Analyzer, Occurrence, Stem};
pub use case::lower_case;
pub use folding::Folding;
pub(crate) use folding::Places;
pub(crate) use phonetic::Phonetic;
pub use rules::{IndexRules, WordRules};
pub(crate) use stems::StemCache;
pub use stems::stem;
pub use stop_words::is_stop_word;
pub(crate) use stop_words::{begins_stop_word, is_left_out};
pub use tags::each_tag;
pub(crate) use tokenizer::is_separator_by;
pub use tokenizer::{Tokenizer, is_separator};
pub(crate) use unicode::{begins_with_ideograph, begins_with_single, is_single};
