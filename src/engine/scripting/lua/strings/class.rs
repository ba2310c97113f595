//! The items of a pattern that stand for one byte.

#[derive(Clone, Copy)]
pub(super) enum Class<'p> {
    Any,
    Byte(u8),
    /// What follows a `%`.
    Escaped(u8),
    /// What stands between brackets, and whether a `^` comes before it.
    Set(&'p [u8], bool),
}

impl<'p> Class<'p> {
    /// Reads the class that begins with `first`. Also returns what follows it.
    #[inline]
    pub fn read(first: u8, rest: &'p [u8]) -> Result<(Class<'p>, &'p [u8]), &'static str> {
        match (first, rest) {
            (b'.', _) => Ok((Class::Any, rest)),
            (b'%', []) => Err("malformed pattern (ends with '%')"),
            (b'%', [letter, rest @ ..]) => Ok((Class::Escaped(*letter), rest)),
            (b'[', [b'^', rest @ ..]) => Class::read_set(rest, true),
            (b'[', _) => Class::read_set(rest, false),
            _ => Ok((Class::Byte(first), rest)),
        }
    }

    fn read_set(text: &'p [u8], is_negated: bool) -> Result<(Class<'p>, &'p [u8]), &'static str> {
        let mut at = 0;
        loop {
            at += match text.get(at).ok_or("malformed pattern (missing ']')")? {
                b']' if at > 0 => return Ok((Class::Set(&text[..at], is_negated), &text[at + 1..])),
                b'%' => 2,
                _ => 1,
            };
        }
    }

    /// The work of testing one byte.
    #[inline]
    pub fn steps(self) -> usize {
        if let Class::Set(members, _) = self { 1 + members.len() / 8 } else { 1 }
    }

    #[inline]
    pub fn has(self, byte: u8) -> bool {
        match self {
            Class::Any => true,
            Class::Byte(own) => own == byte,
            Class::Escaped(letter) => is_named(letter, byte),
            Class::Set(members, is_negated) => is_member(members, byte) != is_negated,
        }
    }
}

fn is_member(mut members: &[u8], byte: u8) -> bool {
    let mut is_found = false;
    while !is_found {
        (is_found, members) = match members {
            [] => break,
            // A range has ended with the first of two. Lua reads the closing bracket as escaped then.
            [b'%'] => return byte == b']',
            [b'%', letter, rest @ ..] => (is_named(*letter, byte), rest),
            [low, b'-', high, rest @ ..] => ((*low..=*high).contains(&byte), rest),
            [own, rest @ ..] => (*own == byte, rest),
        };
    }
    is_found
}

/// A capital letter names the complement. What names no class stands for itself.
#[inline]
fn is_named(letter: u8, byte: u8) -> bool {
    let is_in_class = match letter | 0x20 {
        b'a' => byte.is_ascii_alphabetic(),
        b'c' => byte.is_ascii_control(),
        b'd' => byte.is_ascii_digit(),
        b'l' => byte.is_ascii_lowercase(),
        b'p' => byte.is_ascii_punctuation(),
        b's' => matches!(byte, b' ' | b'\t'..=b'\r'),
        b'u' => byte.is_ascii_uppercase(),
        b'w' => byte.is_ascii_alphanumeric(),
        b'x' => byte.is_ascii_hexdigit(),
        b'z' => byte == 0,
        _ => return letter == byte,
    };
    is_in_class == letter.is_ascii_lowercase()
}
