//! The standard output. What the playground says is indented, and replies of servers are not.

use std::cell::Cell;
use std::io::{self, IsTerminal, Write};

use super::terminal::{PROMPT, Terminal};
use crate::replies::printable;

const CLEAR_LINE: &str = "\r\x1b[K";

#[derive(Clone, Copy)]
pub enum Tone {
    Plain,
    Strong,
    Faint,
    Good,
    Bad,
}

pub struct Screen {
    /// The prompt, if it is on this screen.
    prompt: Option<Terminal>,
    is_terminal: bool,
    has_colours: bool,
    /// Whether the cursor's line has a display of progress, which the next output replaces.
    has_passing_line: Cell<bool>,
    is_closed: Cell<bool>,
}

impl Screen {
    pub fn new(prompt: Option<Terminal>) -> Screen {
        let prompt = prompt.filter(|_| io::stdout().is_terminal());
        let is_terminal =
            io::stdout().is_terminal() && std::env::var_os("TERM").is_some_and(|it| it != "dumb");
        let has_colours = is_terminal && std::env::var_os("NO_COLOR").is_none_or(|it| it.is_empty());
        Screen {
            prompt,
            is_terminal,
            has_colours,
            has_passing_line: Cell::new(false),
            is_closed: Cell::new(false),
        }
    }

    pub fn is_terminal(&self) -> bool {
        self.is_terminal
    }

    /// Whether the reader has gone away.
    pub fn is_closed(&self) -> bool {
        self.is_closed.get()
    }

    pub fn line(&self, text: &str) {
        self.parts(&[(Tone::Plain, text)]);
    }

    pub fn note(&self, tone: Tone, text: &str) {
        text.lines().for_each(|line| self.parts(&[(Tone::Plain, "  "), (tone, line)]));
    }

    /// A line of a report.
    pub fn field(&self, label: &str, tone: Tone, text: &str) {
        self.parts(&[(Tone::Faint, &format!("  {label:<9}")), (tone, text)]);
    }

    pub fn parts(&self, parts: &[(Tone, &str)]) {
        let line: String = parts.iter().map(|(tone, text)| self.painted(*tone, text)).collect();
        self.write(&format!("{}\n", line.trim_end_matches(' ')));
    }

    /// Shows a line as if it had been typed here, unless it was.
    pub fn echo(&self, line: &[u8]) {
        if self.prompt.is_none() {
            self.parts(&[(Tone::Strong, PROMPT), (Tone::Plain, &String::from_utf8_lossy(line))]);
        }
    }

    /// Only a terminal shows it. It is short enough not to wrap, since only one line is cleared.
    pub fn progress(&self, text: &str) {
        if self.is_terminal && !self.prompt.as_ref().is_some_and(Terminal::is_editing) {
            self.write(&self.painted(Tone::Faint, &format!("  {text:.76}")));
            self.has_passing_line.set(true);
        }
    }

    /// Removes a display of progress.
    pub fn clear(&self) {
        self.write("");
    }

    fn painted(&self, tone: Tone, text: &str) -> String {
        let code = match tone {
            Tone::Strong if self.has_colours => "1",
            Tone::Faint if self.has_colours => "2",
            Tone::Good if self.has_colours => "32",
            Tone::Bad if self.has_colours => "31",
            _ => return escaped(text),
        };
        format!("\x1b[{code}m{}\x1b[0m", escaped(text))
    }

    fn write(&self, text: &str) {
        if self.prompt.as_ref().is_some_and(|prompt| prompt.print_above(text)) {
            return;
        }
        let before = if self.has_passing_line.take() { CLEAR_LINE } else { "" };
        let mut stdout = io::stdout().lock();
        if stdout.write_all([before, text].concat().as_bytes()).and_then(|()| stdout.flush()).is_err() {
            self.is_closed.set(true);
        }
    }
}

/// Control characters, except line breaks, as escapes: a terminal would obey them.
pub fn escaped(text: &str) -> String {
    text.split('\n').map(|line| printable(line.as_bytes())).collect::<Vec<_>>().join("\n")
}

/// A number with commas between its thousands.
pub fn grouped(number: u64) -> String {
    match number {
        0..1000 => number.to_string(),
        _ => format!("{},{:03}", grouped(number / 1000), number % 1000),
    }
}
