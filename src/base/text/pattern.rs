//! Glob patterns, as in KEYS, SCAN, PSUBSCRIBE and CONFIG GET.
//!
//! | pattern | matches |
//! |---|---|
//! | `*` | any bytes, or none |
//! | `?` | one byte |
//! | `[abc]`, `[a-z]` | one byte of the class |
//! | `[^a]` | one byte that is not in the class |
//! | `\x` | the byte x itself |
//!
//! Every element except `*` matches exactly one byte. So only the last `*` ever has to be retried. Matching
//! takes at most pattern length times text length steps, and needs neither memory nor recursion.
//!
//! Some details are those of Redis, because users can see them:
//!
//! - A class without a closing bracket extends to the end of the pattern.
//! - Ranges compare bytes as signed numbers.
//! - In a class, an escaped byte is compared exactly, even with [`Case::Ignored`].
//! - An empty text matches only an empty pattern. KEYS and SCAN treat the pattern `*` as no pattern.

/// Whether upper and lower case letters are different.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Case {
    /// Upper and lower case letters are different.
    Matters,
    /// Upper and lower case ASCII letters are equal.
    Ignored,
}

/// Whether the pattern matches the whole text.
pub fn matches(pattern: &[u8], text: &[u8], case: Case) -> bool {
    matches_while(pattern, text, case, |_| true)
}

/// [`matches()`] with a limit on its work. `may_spend` gets the number of bytes of the pattern that a step
/// has read. If it returns false, the text does not match.
#[inline]
pub fn matches_while(pattern: &[u8], text: &[u8], case: Case, may_spend: impl FnMut(usize) -> bool) -> bool {
    GlobMatch::default().resume(pattern, text, case, may_spend).unwrap_or(false)
}

/// How far the match of a pattern has come.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default)]
pub struct GlobMatch {
    at: usize,
    read: usize,
    /// The last `*`: the position in the pattern after it, and the position in the text from which the rest
    /// was last tried.
    star: Option<(usize, usize)>,
}

impl GlobMatch {
    /// [`matches_while`], but `None` if `may_spend` has refused a step. The next call begins with that step.
    #[inline(always)]
    pub fn resume(
        &mut self,
        pattern: &[u8],
        text: &[u8],
        case: Case,
        mut may_spend: impl FnMut(usize) -> bool,
    ) -> Option<bool> {
        if text.is_empty() {
            return Some(pattern.is_empty());
        }
        let GlobMatch { at, read, star } = self;
        while *read < text.len() {
            if pattern.get(*at) == Some(&b'*') {
                if *at + 1 == pattern.len() {
                    return Some(true);
                }
                may_spend(1).then(|| *at += 1)?;
                *star = Some((*at, *read));
                continue;
            }
            match element(&pattern[*at..], text[*read], case) {
                (length, _) if !may_spend(length) => return None,
                (length, true) => (*at, *read) = (*at + length, *read + 1),
                (_, false) => {
                    let Some((after, tried)) = star else { return Some(false) };
                    *tried += 1;
                    (*at, *read) = (*after, *tried);
                }
            }
        }
        while pattern.get(*at) == Some(&b'*') {
            may_spend(1).then(|| *at += 1)?;
        }
        Some(*at == pattern.len())
    }
}

/// The length of the first element of the pattern, and whether it matches `byte`. The element must not be
/// `*`.
#[inline]
pub(super) fn element(pattern: &[u8], byte: u8, case: Case) -> (usize, bool) {
    match pattern {
        [] => (1, false),
        [b'?', ..] => (1, true),
        [b'[', rest @ ..] => {
            let (length, matched) = class(rest, byte, case);
            (length + 1, matched)
        }
        [b'\\', escaped, ..] => (2, same(*escaped, byte, case)),
        [literal, ..] => (1, same(*literal, byte, case)),
    }
}

fn same(a: u8, b: u8, case: Case) -> bool {
    a == b || (case == Case::Ignored && a.eq_ignore_ascii_case(&b))
}

/// Compares a class, which begins after its `[`, with `byte`. Returns the length of the class with its
/// closing bracket, and whether it matches.
fn class(pattern: &[u8], byte: u8, case: Case) -> (usize, bool) {
    let mut matched = false;
    let (length, negated) = each_member(pattern, |member| matched |= member.matches(byte, case));
    (length, matched != negated)
}

/// A part of a class.
#[derive(Clone, Copy)]
pub(super) enum Member {
    Escaped(u8),
    Range(u8, u8),
    Literal(u8),
}

impl Member {
    #[inline(always)]
    pub fn matches(self, byte: u8, case: Case) -> bool {
        match self {
            Member::Escaped(escaped) => escaped == byte,
            Member::Range(low, high) => in_range(low, high, byte, case),
            Member::Literal(literal) => same(literal, byte, case),
        }
    }
}

/// Reads a class, which begins after its `[`. Returns its length with its closing bracket, and whether it is negated.
#[inline(always)]
pub(super) fn each_member(pattern: &[u8], mut each: impl FnMut(Member)) -> (usize, bool) {
    let negated = pattern.first() == Some(&b'^');
    let mut at = usize::from(negated);
    loop {
        let (member, length) = match pattern[at..] {
            [] => return (at, negated),
            [b']', ..] => return (at + 1, negated),
            [b'\\', escaped, ..] => (Member::Escaped(escaped), 2),
            [low, b'-', high, ..] => (Member::Range(low, high), 3),
            [literal, ..] => (Member::Literal(literal), 1),
        };
        each(member);
        at += length;
    }
}

fn in_range(low: u8, high: u8, byte: u8, case: Case) -> bool {
    let (mut ends, mut byte) = ([low as i8, high as i8], byte);
    ends.sort_unstable();
    if case == Case::Ignored {
        ends = ends.map(|end| end.cast_unsigned().to_ascii_lowercase().cast_signed());
        byte = byte.to_ascii_lowercase();
    }
    (ends[0]..=ends[1]).contains(&byte.cast_signed())
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn check(case: Case, yes: &[(&str, &str)], no: &[(&str, &str)]) {
        for (expected, pairs) in [(true, yes), (false, no)] {
            for (pattern, text) in pairs {
                assert_eq!(matches(pattern.as_bytes(), text.as_bytes(), case), expected, "{pattern} {text}");
            }
        }
    }

    #[test]
    fn elements_match_what_they_stand_for() {
        let yes = [
            ("", ""),
            ("*", "a"),
            ("h?llo", "hello"),
            ("h*llo", "heeeello"),
            ("h*llo*", "hllo"),
            ("*a*b", "xaxaxb"),
            ("h[ae]llo", "hallo"),
            ("h[^e]llo", "hbllo"),
            ("h[a-b]llo", "hbllo"),
            ("h[b-a]llo", "hallo"),
            (r"\*\?", "*?"),
            (r"[\]a]x", "]x"),
            ("a**", "a"),
        ];
        let no = [
            ("", "a"),
            ("*", ""),
            ("?", ""),
            ("h?llo", "hllo"),
            ("h[ae]llo", "hillo"),
            ("h[^e]llo", "hello"),
            ("a", "A"),
            (r"\*", "x"),
            ("ab", "a"),
            ("*a", "ab"),
        ];
        check(Case::Matters, &yes, &no);
    }

    #[test]
    fn odd_patterns_are_read_as_the_server_reads_them() {
        let yes = [
            ("[abc", "c"),
            ("[^", "x"),
            ("[a-", "-"),
            (r"[\", r"\"),
            ("[a-]", "_"),
            (r"a\", r"a\"),
            ("[^]", "x"),
        ];
        let no = [("[", "["), ("[]", "]"), ("[abc", "d"), ("[^", "xy")];
        check(Case::Matters, &yes, &no);
        assert!(matches(b"[\x01-\xff]", b"\x00", Case::Matters), "bytes are signed");
        assert!(!matches(b"[\x01-\xff]", b"a", Case::Matters), "bytes are signed");
    }

    #[test]
    fn case_can_be_ignored() {
        check(
            Case::Ignored,
            &[("MAX*", "maxmemory"), ("[A-C]x", "bX"), ("[Q]", "q"), (r"\Q", "q")],
            &[(r"[\Q]", "q")],
        );
    }

    #[test]
    fn stars_do_not_blow_up() {
        let pattern = [b"*a".repeat(5_000), b"b".to_vec()].concat();
        assert!(!matches(&pattern, &b"a".repeat(5_000), Case::Matters));
    }

    proptest! {
        #[test]
        fn a_text_matches_itself_escaped(text in prop::collection::vec(any::<u8>(), 0..20)) {
            let pattern: Vec<u8> = text.iter().flat_map(|byte| [b'\\', *byte]).collect();
            prop_assert!(matches(&pattern, &text, Case::Matters));
        }

        #[test]
        fn stars_and_literals_match_as_find_does(parts in prop::collection::vec("[ab]{0,2}", 1..5), text in "[ab]{1,12}") {
            let mut rest = text.as_str();
            let mut found = true;
            for part in &parts {
                match rest.find(part.as_str()) {
                    Some(at) => rest = &rest[at + part.len()..],
                    None => found = false,
                }
            }
            let pattern = format!("*{}*", parts.join("*"));
            prop_assert_eq!(matches(pattern.as_bytes(), text.as_bytes(), Case::Matters), found);
        }
    }
}
