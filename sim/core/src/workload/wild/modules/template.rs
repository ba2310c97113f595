//! The notation of templates.
//!
//! | text | what it stands for |
//! |---|---|
//! | `a\|b\|c` | one of these |
//! | `[...]` | the words within, or nothing |
//! | `{...}` | the words within, once or several times |
//! | `@name` | the words of a [placeholder](super::placeholders) |

use seawall_differential::random::Random;

use crate::session::Words;
use crate::workload::wild::values::{Values, long_tailed};

const OPTION_PERCENT: usize = 40;
const REPETITIONS_MAX: usize = 12;

/// A request that is being made.
pub(super) struct Draft<'a> {
    pub words: Words,
    /// How far the request's own key is from the round's focus.
    pub distance: usize,
    pub values: &'a mut Values,
    pub random: &'a mut Random,
}

/// A request by a template, for the key that is `distance` after the focus.
pub(in crate::workload::wild) fn expand(
    template: &str,
    distance: usize,
    values: &mut Values,
    random: &mut Random,
) -> Words {
    let mut draft = Draft { words: Vec::new(), distance, values, random };
    draft.add(template);
    draft.words
}

impl Draft<'_> {
    pub fn add(&mut self, mut template: &str) {
        while !template.is_empty() {
            let (part, rest) = template.split_at(first_part_len(template));
            self.add_part(part);
            template = rest.trim_start();
        }
    }

    fn add_part(&mut self, part: &str) {
        let times = match part.as_bytes()[0] {
            b'[' => usize::from(self.random.percent(OPTION_PERCENT)),
            b'{' => long_tailed(REPETITIONS_MAX, self.random),
            _ => return self.add_choice(part),
        };
        (0..times).for_each(|_| self.add(&part[1..part.len() - 1]));
    }

    fn add_choice(&mut self, choices: &str) {
        let word = *self.random.pick(&choices.split('|').collect::<Vec<_>>());
        match word.strip_prefix('@') {
            Some(name) => self.add_placeholder(name),
            None => self.push(word),
        }
    }

    pub fn push(&mut self, word: impl Into<Vec<u8>>) {
        self.words.push(word.into());
    }

    pub fn push_number(&mut self, number: impl ToString) {
        self.push(number.to_string());
    }

    pub fn push_one_of(&mut self, words: &[&str]) {
        let word = *self.random.pick(words);
        self.push(word);
    }
}

/// A part ends at the first blank outside of brackets.
fn first_part_len(template: &str) -> usize {
    let mut depth = 0;
    let is_end = |byte: u8| {
        depth += i32::from(b"[{".contains(&byte)) - i32::from(b"]}".contains(&byte));
        byte == b' ' && depth == 0
    };
    template.bytes().position(is_end).unwrap_or(template.len())
}
