//! The primary code of Lawrence Philips's Double Metaphone, which is the one that RediSearch indexes.
//!
//! The library that has it, `rphonetic`, would add a parser library and three procedural macros to the build.

use crate::query::PHONETIC_PREFIX;

const CODE_BYTES_MAX: usize = 4;
/// A shorter word of a document gets no code.
const WORD_BYTES_MIN: usize = 3;
/// The rest of a longer word is not looked at.
const WORD_BYTES_MAX: usize = 64;

/// How a word sounds.
pub(crate) struct Phonetic {
    term: [u8; 1 + CODE_BYTES_MAX],
    len: usize,
}

impl Phonetic {
    /// The code of a word in lower case, if it has a letter that sounds.
    pub(crate) fn of(word: &[u8]) -> Option<Phonetic> {
        let mut letter = Letter { word: &word[..word.len().min(WORD_BYTES_MAX)], at: 0 };
        letter.at = isize::from(letter.has(0, &["gn", "kn", "pn", "wr", "ps"]));
        let mut code = Phonetic { term: [PHONETIC_PREFIX; _], len: 1 };
        while code.len < code.term.len() && letter.following() >= 0 {
            let (sounds, letters) = letter.sound();
            for sound in sounds.bytes().take(code.term.len() - code.len) {
                code.term[code.len] = sound;
                code.len += 1;
            }
            letter.at += letters;
        }
        (code.len > 1).then_some(code)
    }

    /// The code that the index stores for a word.
    pub(crate) fn in_document(word: &[u8]) -> Option<Phonetic> {
        if word.len() < WORD_BYTES_MIN { None } else { Phonetic::of(word) }
    }

    pub(crate) fn term(&self) -> &[u8] {
        &self.term[..self.len]
    }
}

/// A part of a code, and the number of letters that it stands for.
type Sound = (&'static str, isize);

/// A place in a word. Spaces follow the word's end.
struct Letter<'a> {
    word: &'a [u8],
    at: isize,
}

impl Letter<'_> {
    fn byte(&self, offset: isize) -> u8 {
        usize::try_from(self.at + offset).map_or(0, |at| self.word.get(at).copied().unwrap_or(b' '))
    }

    fn has(&self, offset: isize, texts: &[&str]) -> bool {
        texts.iter().any(|text| text.bytes().zip(offset..).all(|(byte, at)| self.byte(at) == byte))
    }

    fn is(&self, offset: isize, letters: &str) -> bool {
        letters.as_bytes().contains(&self.byte(offset))
    }

    fn is_vowel(&self, offset: isize) -> bool {
        self.is(offset, "aeiouy")
    }

    fn word_begins(&self, texts: &[&str]) -> bool {
        self.has(-self.at, texts)
    }

    /// The number of letters after this one.
    fn following(&self) -> isize {
        self.word.len() as isize - 1 - self.at
    }

    fn is_germanic(&self) -> bool {
        self.word_begins(&["van ", "von ", "sch"])
    }

    fn is_slavic_or_germanic(&self) -> bool {
        self.word.iter().any(|it| matches!(it, b'w' | b'k')) || self.word.windows(2).any(|it| it == b"cz")
    }

    /// A sound that also covers the next letter, if that is one of these.
    fn with(&self, sound: &'static str, silent: &str) -> Sound {
        (sound, 1 + isize::from(self.is(1, silent)))
    }

    fn sound(&self) -> Sound {
        match self.byte(0) {
            _ if self.at == 0 && self.is_vowel(0) => ("A", 1),
            b'b' => self.with("P", "b"),
            b'c' => self.c(),
            b'd' if self.has(1, &["gi", "ge", "gy"]) => ("J", 3),
            b'd' if self.is(1, "g") => ("TK", 2),
            b'd' => self.with("T", "td"),
            b'f' => self.with("F", "f"),
            b'g' => self.g(),
            b'h' if (self.at == 0 || self.is_vowel(-1)) && self.is_vowel(1) => ("H", 2),
            b'j' => self.j(),
            b'k' => self.with("K", "k"),
            b'l' => self.with("L", "l"),
            b'm' if self.has(-1, &["umb"]) && (self.following() == 1 || self.has(2, &["er"])) => ("M", 2),
            b'm' => self.with("M", "m"),
            b'n' => self.with("N", "n"),
            b'p' if self.is(1, "h") => ("F", 2),
            b'p' => self.with("P", "pb"),
            b'q' => self.with("K", "q"),
            b'r' if !self.is_french_r() => self.with("R", "r"),
            b's' => self.s(),
            b't' => self.t(),
            b'v' => self.with("F", "v"),
            b'w' => self.w(),
            b'x' if self.at == 0 => ("S", 1),
            b'x' if self.following() > 0 || !self.has(-2, &["au", "ou"]) => self.with("KS", "cx"),
            b'z' if self.is(1, "h") => ("J", 2),
            b'z' => self.with("S", "z"),
            _ => ("", 1),
        }
    }

    fn is_french_r(&self) -> bool {
        self.following() == 0
            && self.has(-2, &["ie"])
            && !self.has(-4, &["me", "ma"])
            && !self.is_slavic_or_germanic()
    }

    fn c(&self) -> Sound {
        match self.byte(1) {
            b'h' => (if self.is_hard_ch() { "K" } else { "X" }, 2),
            b'a' if self.at == 0 && self.has(0, &["caesar"]) => ("S", 2),
            b'z' if !self.has(-2, &["wi"]) => ("S", 2),
            b'c' if self.has(2, &["ia"]) => ("X", 3),
            b'c' if self.at != 1 || !self.is(-1, "m") => self.cc(),
            b'k' | b'g' | b'q' => ("K", 2),
            b'i' | b'e' | b'y' => ("S", 2),
            b' ' if self.is(2, "cqg") => ("K", 3),
            b'c' if !self.is(2, "ei") => ("K", 2),
            _ => ("K", 1),
        }
    }

    fn cc(&self) -> Sound {
        if !self.is(2, "ieh") || self.has(2, &["hu"]) {
            return ("K", 2);
        }
        (if self.at == 1 && self.is(-1, "a") || self.has(-1, &["uccee", "ucces"]) { "KS" } else { "X" }, 3)
    }

    fn is_hard_ch(&self) -> bool {
        let follows_a = self.at > 1 && !self.is_vowel(-2) && self.is(-1, "a");
        let is_greek = self.has(2, &["arac", "aris", "or", "ym", "em"]) && !self.has(2, &["ore"]);
        follows_a && (!self.is(2, "ie") || self.has(-2, &["bacher", "macher"]))
            || self.at == 0 && is_greek
            || self.at > 0 && (self.has(2, &["ae"]) || self.word_begins(&["mc"]))
            || self.is_germanic()
            || self.has(-2, &["orches", "archit", "orchid"])
            || self.has(2, &["ia", "t", "s"])
            || (self.at == 0 || self.is(-1, "aoue")) && self.is(2, "lrnmbhfvw ")
    }

    fn g(&self) -> Sound {
        match self.byte(1) {
            b'h' => (self.gh(), 2),
            b'n' if self.at == 1 && self.is_vowel(-1)
                || self.has(2, &["ey"])
                || self.is_slavic_or_germanic() =>
            {
                ("KN", 2)
            }
            b'n' => ("N", 2),
            b'l' if self.is(2, "i") && !self.is_slavic_or_germanic() => ("KL", 2),
            _ if self.is(1, "eiy") || self.has(-1, &["aggi", "oggi"]) => {
                (if self.is_hard_g() { "K" } else { "J" }, 2)
            }
            _ => self.with("K", "g"),
        }
    }

    fn is_hard_g(&self) -> bool {
        let is_exception =
            self.word_begins(&["danger", "ranger", "manger"]) || self.has(-1, &["e", "i", "rgy", "ogy"]);
        self.at == 0 && self.has(1, &["es", "ep", "eb", "el", "ey", "ib", "il", "in", "ie", "ei"])
            || self.has(1, &["er", "y"]) && !is_exception
            || self.has(1, &["et"])
            || self.is_germanic()
    }

    fn gh(&self) -> &'static str {
        match self.byte(-1) {
            _ if self.at == 0 && self.is(2, "i") => "J",
            _ if !self.is_vowel(-1) => "K",
            _ if self.is(-2, "bhd") || self.is(-3, "bhd") || self.is(-4, "bh") => "",
            b'u' if self.is(-3, "cglrt") => "F",
            b'i' => "",
            _ => "K",
        }
    }

    fn j(&self) -> Sound {
        if self.word_begins(&["san "]) || self.at == 0 && self.has(0, &["jose "]) {
            return ("H", 1);
        }
        let is_inner = self.at > 0 && self.following() > 0 && !self.has(0, &["jose"]);
        self.with(if is_inner && (self.is(1, "ltksnmbz") || self.is(-1, "skl")) { "" } else { "J" }, "j")
    }

    fn s(&self) -> Sound {
        match self.byte(1) {
            b'l' if self.is(-1, "iy") => ("", 1),
            b'u' if self.at == 0 && self.has(0, &["sugar"]) => ("X", 1),
            b'h' => (if self.has(2, &["eim", "oek", "olm", "olz"]) { "S" } else { "X" }, 2),
            b'c' if self.has(2, &["hoo", "huy", "hed", "hem"]) => ("SK", 3),
            b'c' if self.is(2, "h") => ("X", 3),
            b'c' => (if self.is(2, "iey") { "S" } else { "SK" }, 3),
            _ if self.following() == 0 && self.has(-2, &["ai", "oi"]) => ("", 1),
            _ => self.with("S", "sz"),
        }
    }

    fn t(&self) -> Sound {
        if self.has(1, &["ion", "ia", "ch"]) {
            ("X", 3)
        } else if self.has(1, &["h", "th"]) {
            (if self.has(2, &["om", "am"]) || self.is_germanic() { "T" } else { "0" }, 2)
        } else {
            self.with("T", "td")
        }
    }

    fn w(&self) -> Sound {
        let is_polish = self.has(1, &["icz", "itz"]) && !self.word_begins(&["sch"]);
        match self.byte(1) {
            b'r' => ("R", 2),
            _ if is_polish => (if self.at == 0 { "ATS" } else { "TS" }, 4),
            _ if self.at == 0 && self.is(1, "aeiouyh") => ("A", 1),
            _ => ("", 1),
        }
    }
}
