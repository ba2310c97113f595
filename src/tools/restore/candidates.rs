//! The batches of an AOF that may come from the command of `--before-last`, and whether the last one certainly does.

use std::collections::VecDeque;

use seawall_base::protocol::Request;
use seawall_base::text::quote::write_quoted;
use seawall_commands::logged::{Likeness, name_index};

use super::moment;

const LISTED_MAX: usize = 10;
/// A command is shown up to this many words, and up to the first word that is longer than this.
const WORDS_MAX: usize = 8;
const WORD_BYTES_MAX: usize = 200;

#[derive(Clone, Default)]
pub struct Candidates {
    /// The last of them, with their timestamps.
    listed: VecDeque<(Likeness, Option<i64>, String)>,
    has_renamed: bool,
}

impl Candidates {
    /// Similar commands count only while there is nothing better.
    pub fn add(&mut self, likeness: Likeness, seconds: Option<i64>, command: Request<'_>) {
        if likeness > Likeness::Similar || !self.has_likely() {
            self.listed.push_back((likeness, seconds, text(command)));
            self.listed.drain(..self.listed.len().saturating_sub(LISTED_MAX));
            self.has_renamed |= likeness == Likeness::Renamed;
        }
    }

    pub fn has_likely(&self) -> bool {
        self.listed.back().is_some_and(|(likeness, ..)| *likeness > Likeness::Similar)
    }

    /// Whether the command that is meant may have been logged as another.
    pub fn is_unclear(&self) -> bool {
        let needed = if self.has_renamed { Likeness::Equal } else { Likeness::Longer };
        self.has_likely() && self.listed.back().is_some_and(|(likeness, ..)| *likeness < needed)
    }

    pub fn lines(&self, source: &str) -> impl Iterator<Item = String> {
        self.listed.iter().map(move |(_, seconds, text)| {
            let time = seconds.map(|it| format!(", {}", moment::text(it))).unwrap_or_default();
            format!("  {source}{time}:{text}\n")
        })
    }
}

/// Its first words, as `--before-last` takes them.
fn text(command: Request<'_>) -> String {
    let (mut line, words) = (Vec::new(), command.iter_from(name_index(command)));
    for word in words.take(WORDS_MAX).take_while(|it| it.len() <= WORD_BYTES_MAX) {
        line.push(b' ');
        let is_plain =
            !word.is_empty() && word.iter().all(|it| it.is_ascii_graphic() && !b"\"'".contains(it));
        if is_plain { line.extend(word) } else { write_quoted(&mut line, word) }
    }
    String::from_utf8_lossy(&line).into_owned()
}
