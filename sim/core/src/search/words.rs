//! The vocabulary, random texts, and the words that each version of the rules finds in them.

use seawall_differential::random::Random;

pub const STOP_WORD: &str = "the";
/// Each with its stem. Beside these there are rare words, such as `w17`.
const WORDS: [(&str, &str); 8] = [
    ("run", "run"),
    ("runs", "run"),
    ("running", "run"),
    ("wall", "wall"),
    ("walls", "wall"),
    ("walked", "walk"),
    ("sea", "sea"),
    ("tea", "tea"),
];
/// One word in its composed, decomposed and unaccented form.
const CAFE: [&str; 3] = ["café", "cafe\u{301}", "cafe"];
/// The rules differ in these. However they are split, their words have no other stem.
const UNUSUAL: [&str; 10] =
    ["w1\nw2", "“w1”", "w2—w1", "w1-w2", "北京", "京北", "京w1", "Café", CAFE[1], CAFE[2]];
const IDEOGRAPHS: [char; 2] = ['北', '京'];

#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Rules {
    Ascii,
    Unicode,
    Unaccented,
}

impl Rules {
    /// The words of a text, without the stop word.
    pub fn words(self, text: &str) -> Vec<String> {
        let text = text.to_lowercase();
        let text = match self {
            Rules::Ascii => text.replace('\n', ""),
            Rules::Unicode => spaced(&text).replace(CAFE[1], CAFE[0]),
            Rules::Unaccented => spaced(&text).replace(CAFE[1], CAFE[2]).replace(CAFE[0], CAFE[2]),
        };
        text.split([' ', ',', '-']).filter(|it| !["", STOP_WORD].contains(it)).map(String::from).collect()
    }
}

fn spaced(text: &str) -> String {
    let text = text.replace(['\n', '“', '”', '—'], " ");
    IDEOGRAPHS.iter().fold(text, |text, it| text.replace(*it, &format!(" {it} ")))
}

/// Whether the words of a piece without spaces, typed into a search box, have to stand side by side.
pub fn is_phrase(piece: &str) -> bool {
    piece.contains('-') || piece.chars().all(|it| IDEOGRAPHS.contains(&it))
}

/// `None` if the word is not in the vocabulary.
pub fn stem(word: &str) -> Option<&str> {
    let is_of_rare = |it: char| "w“”—北京".contains(it);
    let is_rare =
        word.starts_with(is_of_rare) && word.chars().all(|it| is_of_rare(it) || it.is_ascii_digit());
    WORDS.iter().find(|it| it.0 == word).map(|it| it.1).or((is_rare || CAFE.contains(&word)).then_some(word))
}

pub fn word(random: &mut Random) -> String {
    if random.percent(30) { format!("w{}", random.below(100)) } else { random.pick(&WORDS).0.into() }
}

pub fn text(most_pieces: usize, random: &mut Random) -> String {
    let pieces = (0..=random.below(most_pieces)).map(|_| match random.below(12) {
        0 => STOP_WORD.into(),
        1 => word(random).to_uppercase() + ",",
        2..5 => (*random.pick(&UNUSUAL)).into(),
        _ => word(random),
    });
    pieces.collect::<Vec<_>>().join(" ")
}
