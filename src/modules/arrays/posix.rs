//! The regular expressions of ARGREP: POSIX extended ones over bytes, with the additions of the library TRE, which
//! Redis uses. They are translated for the crate `regex-automata`, whose syntax differs in brackets and escapes.
//!
//! Errors have the texts of Redis.

use crate::automaton::Automaton;

/// The largest number in `{}`.
const REPETITIONS_MAX: u32 = 255;
const CLASSES: [&str; 12] = [
    "alnum", "alpha", "blank", "cntrl", "digit", "graph", "lower", "print", "punct", "space", "upper",
    "xdigit",
];

const INVALID: &str = "invalid regular expression: Invalid regexp";
const MISSING_BRACE: &str = "invalid regular expression: Missing '}'";
const BAD_BOUNDS: &str = "invalid regular expression: Invalid contents of {}";
const BAD_RANGE: &str = "invalid regular expression: Invalid character range";

type Outcome<T> = Result<T, &'static str>;

/// Compiles a pattern into an automaton of at most `bytes_max`. An error is a message for the client.
pub fn compile(pattern: &[u8], ignores_case: bool, bytes_max: usize) -> Outcome<Automaton> {
    if pattern.is_empty() {
        return Err("regular expression is empty");
    }
    let source = Translation { rest: pattern, ..Translation::default() }.finish()?;
    Automaton::new(&source, ignores_case, bytes_max).ok_or("regular expression is too complex")
}

#[derive(Default)]
struct Translation<'a> {
    rest: &'a [u8],
    out: String,
    /// For each open group, whether a parenthesis has to close it. Flags such as `(?i)` open one that ends with the
    /// group around it.
    open: Vec<bool>,
    captures: u8,
    highest_reference: Option<u8>,
}

impl<'a> Translation<'a> {
    fn finish(mut self) -> Outcome<String> {
        while let Some(byte) = self.next() {
            self.translate(byte)?;
        }
        match self.highest_reference {
            _ if self.open.contains(&true) => Err("invalid regular expression: Missing ')'"),
            Some(number) if number > self.captures => {
                Err("invalid regular expression: Invalid back reference")
            }
            Some(_) => Err("regular expression backreferences are not supported"),
            None => Ok(self.out + &")".repeat(self.open.len())),
        }
    }

    fn translate(&mut self, byte: u8) -> Outcome<()> {
        match byte {
            b'(' => self.open_group()?,
            b')' if self.open.contains(&true) => self.close_group(),
            b'[' => self.bracket()?,
            b'\\' => self.escape()?,
            b'*' => self.repeat(0, None)?,
            b'+' => self.repeat(1, None)?,
            b'?' => self.repeat(0, Some(1))?,
            b'{' => self.bounds()?,
            b'|' | b'.' | b'^' | b'$' => self.out.push(byte.into()),
            _ => self.literal(byte),
        }
        Ok(())
    }

    fn open_group(&mut self) -> Outcome<()> {
        let (flags, needs_closing) =
            if self.take(b"?") { self.flags()? } else { (self.count_capture(), true) };
        self.out += &format!("(?{flags}:");
        self.open.push(needs_closing);
        Ok(())
    }

    fn count_capture(&mut self) -> String {
        self.captures = self.captures.saturating_add(1);
        String::new()
    }

    /// Reads what follows `(?`. Returns the flags, and whether a parenthesis has yet to come.
    fn flags(&mut self) -> Outcome<(String, bool)> {
        let (mut is_on, mut ignores_case, mut matches_newline) = (true, None, None);
        let needs_closing = loop {
            match self.next().ok_or(INVALID)? {
                b'i' => ignores_case = Some(is_on),
                b'n' => matches_newline = Some(!is_on),
                b'-' => is_on = false,
                // These choose among matches, and only their existence counts here.
                b'r' | b'U' => {}
                b'#' => break self.take_until(b")").map(|_| false).ok_or(INVALID)?,
                end @ (b':' | b')') => break end == b':',
                _ => return Err(INVALID),
            }
        };
        Ok((flags_text([('i', ignores_case), ('s', matches_newline)]), needs_closing))
    }

    fn close_group(&mut self) {
        while let Some(needs_closing) = self.open.pop() {
            self.out.push(')');
            if needs_closing {
                break;
            }
        }
    }

    fn bounds(&mut self) -> Outcome<()> {
        let least = self.number(10, usize::MAX);
        let (least, most) =
            if self.take(b",") { (least.or(Some(0)), self.number(10, usize::MAX)) } else { (least, least) };
        match (least, self.next()) {
            _ if most.is_some() && least > most => Err(BAD_BOUNDS),
            _ if least.max(most) > Some(REPETITIONS_MAX) => {
                Err("invalid regular expression: Maximum repetition in {} larger than 255")
            }
            (_, None) => Err(MISSING_BRACE),
            (Some(least), Some(b'}')) => self.repeat(least, most),
            (_, Some(b'+' | b'-' | b'#' | b'~')) => Err("approximate regular expressions are not supported"),
            _ => Err(BAD_BOUNDS),
        }
    }

    fn repeat(&mut self, least: u32, most: Option<u32>) -> Outcome<()> {
        if !self.take(b"?") && matches!(self.rest.first(), Some(b'*' | b'+')) {
            return Err("invalid regular expression: Invalid use of repetition operators");
        }
        if self.out.is_empty() || self.out.ends_with(['|', ':']) {
            self.out += "(?:)";
        }
        self.out += &format!("{{{least},{}}}", most.map(|most| most.to_string()).unwrap_or_default());
        Ok(())
    }

    fn escape(&mut self) -> Outcome<()> {
        match self.next().ok_or("invalid regular expression: Trailing backslash")? {
            byte if b"tnrfawWsSdDB<>".contains(&byte) => self.out.extend(['\\', byte.into()]),
            // For TRE both ends of the text are boundaries of words.
            b'b' => self.out += r"(?:^|$|\b)",
            b'e' => self.literal(0x1b),
            b'x' => self.hexadecimal()?,
            b'Q' => self.quoted(),
            digit @ b'0'..=b'9' => self.highest_reference = self.highest_reference.max(Some(digit - b'0')),
            byte => self.exactly(byte.into()),
        }
        Ok(())
    }

    fn hexadecimal(&mut self) -> Outcome<()> {
        let has_braces = self.take(b"{");
        let code = self.number(16, if has_braces { 8 } else { 2 }).unwrap_or(0);
        self.exactly(code);
        if has_braces && !self.take(b"}") { Err(MISSING_BRACE) } else { Ok(()) }
    }

    fn quoted(&mut self) {
        let text = self.take_until(br"\E").unwrap_or_else(|| std::mem::take(&mut self.rest));
        for byte in text {
            self.literal(*byte);
        }
        self.out += "(?:)";
    }

    /// Within brackets a backslash is an ordinary character, and so is a `]` that comes first.
    fn bracket(&mut self) -> Outcome<()> {
        let opening = if self.take(b"^") { "[^" } else { "[" };
        self.out += opening;
        self.bracket_item(true)?;
        while !self.take(b"]") {
            self.bracket_item(false)?;
        }
        self.out.push(']');
        Ok(())
    }

    fn bracket_item(&mut self, is_first: bool) -> Outcome<()> {
        let (len, low, high) = match *self.rest {
            [] => return Err("invalid regular expression: Missing ']'"),
            [low, b'-', high, ..] if high != b']' => (3, low, high),
            [b'[', b'.' | b'=', ..] => return Err("invalid regular expression: Unknown collating element"),
            [b'[', b':', ..] => return self.class(),
            [b'-', next, ..] if next != b']' && !is_first => return Err(BAD_RANGE),
            [byte, ..] => (1, byte, byte),
        };
        self.rest = &self.rest[len..];
        self.out += &format!(r"\x{low:02x}-\x{high:02x}");
        if low <= high { Ok(()) } else { Err(BAD_RANGE) }
    }

    fn class(&mut self) -> Outcome<()> {
        let class =
            CLASSES.iter().map(|name| format!("[:{name}:]")).find(|class| self.take(class.as_bytes()));
        self.out += &class.ok_or("invalid regular expression: Unknown character class name")?;
        Ok(())
    }

    fn literal(&mut self, byte: u8) {
        self.out += &format!(r"\x{byte:02x}");
    }

    /// A character that keeps its case in spite of NOCASE. One that is no byte matches nothing.
    fn exactly(&mut self, code: u32) {
        self.out += &if code < 256 { format!(r"(?-i:\x{code:02x})") } else { r"[^\x00-\xff]".to_owned() };
    }

    fn next(&mut self) -> Option<u8> {
        self.rest.split_off_first().copied()
    }

    fn take(&mut self, text: &[u8]) -> bool {
        self.rest.strip_prefix(text).map(|rest| self.rest = rest).is_some()
    }

    /// Takes `end` too, but returns only what comes before it.
    fn take_until(&mut self, end: &[u8]) -> Option<&'a [u8]> {
        let (text, rest) = self.rest.split_at(memchr::memmem::find(self.rest, end)?);
        self.rest = &rest[end.len()..];
        Some(text)
    }

    fn number(&mut self, radix: u32, digits_max: usize) -> Option<u32> {
        let digits = self.rest.iter().take(digits_max).map_while(|byte| char::from(*byte).to_digit(radix));
        self.rest = &self.rest[digits.clone().count()..];
        digits.reduce(|number, digit| number.saturating_mul(radix).saturating_add(digit))
    }
}

/// Flags that are switched on or off, as in `i-s`.
fn flags_text(flags: [(char, Option<bool>); 2]) -> String {
    let switched = |to| flags.iter().filter(|flag| flag.1 == Some(to)).map(|flag| flag.0).collect::<String>();
    format!("{}-{}", switched(true), switched(false)).trim_end_matches('-').to_owned()
}
