//! What people write can be found. The model builds each text from words and separators, so it needs no tokenizer.

use proptest::prelude::*;
use proptest::sample::{Index, select};
use seawall::config::Config;

use crate::test_engine::TestEngine;

/// The forms of each letter stand between spaces. All are equal: composed, decomposed, capital, of another width.
/// What follows a slash is equal to them with IGNOREACCENTS.
const SPACED_SCRIPTS: [&[&str]; 7] = [
    &[
        "k K Ｋ",
        "r R",
        "ss SS ß ẞ",
        "kg KG ㎏",
        "7 ７",
        "_",
        "é e\u{301} É E\u{301} /e",
        "ü u\u{308} Ü /u",
        "ø Ø /o",
        "ệ e\u{323}\u{302} /e",
    ],
    &["д Д", "й и\u{306} Й", "ё е\u{308} Ё /е", "ж Ж"],
    &["λ Λ", "σ ς Σ", "ά α\u{301} Ά /α", "ω Ω"],
    &["س", "ل", "أ ا\u{654} /ا", "مَ /م"],
    &["ש", "בּ /ב", "ם"],
    &["क", "कि", "ऩ न\u{93c}", "त्"],
    &["ა", "ბ", "ա Ա", "አ"],
];
const UNSPACED_SCRIPTS: [&[&str]; 5] = [
    &["北", "京", "天", "气", "𠮷"],
    &["東", "の", "が か\u{3099}", "ガ カ\u{3099} ｶﾞ", "ー ｰ"],
    &["서 \u{1109}\u{1165}", "울 \u{110b}\u{116e}\u{11af}", "은"],
    &["ก", "รุ", "ง", "ที่"],
    &["🌊", "❤ ❤\u{fe0f}"],
];
const SEPARATORS: [&str; 40] = [
    " ", "\n", "\r\n", "\t", "\u{a0}", "\u{3000}", "\u{2028}", "\u{200b}", "\0", "-", "‑", "–", "—", ".",
    ", ", "'", "’", "\"", "“", "”", " «", "» ", "„", "…", "。", "、", "，", "「", "」", "؟", "،", "।", "¿",
    " (", ") | ", " @", "*", " -", "$", "€ ",
];

#[derive(Clone, Debug)]
struct Word {
    letters: Vec<&'static str>,
    is_spaced: bool,
    /// What stands before it.
    separator: &'static str,
}

impl Word {
    /// `choice` chooses the forms.
    fn written(&self, choice: usize, may_drop_accents: bool) -> String {
        let form = |(at, letter): (usize, &&'static str)| {
            let forms =
                Vec::from_iter(letter.split(' ').filter(|it| may_drop_accents || !it.starts_with('/')));
            forms[(choice + at) % forms.len()].trim_start_matches('/')
        };
        self.letters.iter().enumerate().map(form).collect()
    }
}

fn word() -> impl Strategy<Value = Word> {
    let script = prop_oneof![
        select(&SPACED_SCRIPTS[..]).prop_map(|it| (it, true)),
        select(&UNSPACED_SCRIPTS[..]).prop_map(|it| (it, false))
    ];
    script.prop_flat_map(|(letters, is_spaced)| {
        let parts = (prop::collection::vec(select(letters), 1..6), select(&SEPARATORS[..]), any::<bool>());
        parts.prop_map(move |(letters, separator, is_glued)| Word {
            letters,
            is_spaced,
            separator: if is_glued && !is_spaced { "" } else { separator },
        })
    })
}

fn written(words: &[Word], choice: usize, may_drop_accents: bool) -> String {
    words.iter().map(|word| format!("{}{}", word.separator, word.written(choice, may_drop_accents))).collect()
}

fn indexed(options: &str, texts: &[Vec<Word>], choice: usize) -> TestEngine {
    let mut server = TestEngine::new(Config::default());
    server.run(&format!("FT.CREATE i {options} SCHEMA t TEXT"));
    for (key, words) in texts.iter().enumerate() {
        server.reply(&["HSET", &format!("k{key}"), "t", &written(words, choice, false)]);
    }
    server
}

/// The numbers of the documents. In a transaction, a query of any length is answered at once.
fn found(server: &mut TestEngine, query: &str, typed: &str) -> Vec<usize> {
    server.run("MULTI");
    server.reply(&["FT.SEARCH", "i", query, "NOCONTENT", "DIALECT", "2", "PARAMS", "2", "q", typed]);
    let reply = server.run("EXEC");
    assert!(reply.starts_with("*1\r\n*"), "{query} with {typed:?}: {reply}");
    let mut keys = Vec::from_iter(reply.lines().filter_map(|line| line.strip_prefix('k')?.parse().ok()));
    keys.sort_unstable();
    keys
}

fn texts() -> impl Strategy<Value = Vec<Vec<Word>>> {
    prop::collection::vec(prop::collection::vec(word(), 1..8), 1..5)
}

proptest! {
    #[test]
    fn every_word_and_run_of_words_finds_its_document(
        texts in texts(),
        (stored, typed) in (0..12_usize, 0..12_usize),
        options in select(&["LANGUAGE english", "LANGUAGE chinese", "LANGUAGE indonesian", "IGNOREACCENTS"][..]),
    ) {
        let (mut server, words) = (indexed(options, &texts, stored), &texts[0]);
        for (first, last) in (0..words.len()).flat_map(|first| (first..words.len()).map(move |last| (first, last))) {
            let text = written(&words[first..=last], typed, options == "IGNOREACCENTS");
            for query in ["$q", "@t:$q", "($q)=>{$slop: 0; $inorder: true}", "%$q%"] {
                prop_assert!(found(&mut server, query, &text).contains(&0), "{query} with {text:?}");
            }
            let phrase = format!("\"{}\"", text.replace('"', " "));
            prop_assert!(found(&mut server, &phrase, "").contains(&0), "{phrase:?}");
            prop_assert!(!found(&mut server, "-$q", &text).contains(&0), "-$q with {text:?}");
        }
    }

    #[test]
    fn a_word_between_spaces_finds_only_the_documents_that_have_it(
        texts in texts(),
        (stored, typed) in (0..12_usize, 0..12_usize),
    ) {
        let mut server = indexed("LANGUAGE indonesian", &texts, stored);
        for word in texts.iter().flatten().filter(|word| word.is_spaced) {
            let having = (0..texts.len()).filter(|key| texts[*key].iter().any(|it| it.letters == word.letters));
            prop_assert_eq!(found(&mut server, "$q", &word.written(typed, false)), Vec::from_iter(having));
        }
    }

    #[test]
    fn every_part_of_a_word_without_spaces_finds_its_document(texts in texts(), cuts in any::<[Index; 2]>()) {
        let mut server = indexed("LANGUAGE english", &texts, 0);
        for word in texts[0].iter().filter(|word| !word.is_spaced) {
            let [one, other] = cuts.map(|cut| cut.index(word.letters.len()));
            let part = Word { letters: word.letters[one.min(other)..=one.max(other)].to_vec(), ..word.clone() };
            let text = part.written(1, false);
            for query in [text.clone(), format!("{text}*"), format!("*{text}*"), format!("w'*{text}*'")] {
                prop_assert!(found(&mut server, &query, "").contains(&0), "{query}");
            }
        }
    }

    #[test]
    fn nothing_in_a_parameter_is_syntax(typed in "[ -~\n“京]{0,24}", rules in select(&["WORDRULES 1", "WORDRULES 2", "WORDRULES 3"][..])) {
        let mut server = indexed(&format!("{rules} STOPWORDS 0"), &[], 0);
        server.reply(&["HSET", "k0", "t", &format!("unrelated {typed}")]);
        server.run("HSET k1 t neighbouring");
        let has_word = typed.contains(|it: char| it.is_ascii_alphanumeric());
        let keys = found(&mut server, "$q", &typed);
        prop_assert!(keys == [0] || keys.is_empty() && !has_word, "{keys:?}");
    }
}
