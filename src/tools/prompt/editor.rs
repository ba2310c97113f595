//! Reads lines from a terminal, with editing, history and completion.

use std::borrow::Cow;
use std::cell::Cell;
use std::io::{self, IsTerminal, Write};
use std::path::PathBuf;
use std::sync::mpsc::{Sender, channel};

use nix::sys::termios::{LocalFlags, SetArg, tcgetattr, tcsetattr};
use rustyline::config::{Behavior, CompletionType, Config};
use rustyline::error::ReadlineError;
use rustyline::history::FileHistory;
use rustyline::{Context, ExternalPrinter};

use super::secrets::may_have_password;
use super::vocabulary::Vocabulary;

const HISTORY_LINES: usize = 1000;

pub struct Editor {
    inner: rustyline::Editor<Helper, FileHistory>,
    history_file: Option<PathBuf>,
}

impl Editor {
    /// A history file that cannot be read or written is no error: containers often have no home directory.
    pub fn new(vocabulary: Vocabulary, history_file: Option<PathBuf>) -> io::Result<Editor> {
        let mut inner = config().and_then(rustyline::Editor::with_config).map_err(io::Error::other)?;
        inner.set_helper(Some(Helper { vocabulary, is_line_empty: Cell::new(true), columns: 0 }));
        // rustyline changes the permissions of the file, which must not happen to /dev/null.
        let history_file = history_file.filter(|path| path.is_file() || !path.exists());
        if let Some(path) = &history_file {
            let _ = inner.load_history(path);
        }
        Ok(Editor { inner, history_file })
    }

    /// `None` after Ctrl-D or Ctrl-C in an empty line. In any other line, Ctrl-C discards what was typed.
    pub fn read(&mut self, prompt: &str) -> io::Result<Option<String>> {
        self.measure(prompt);
        loop {
            match self.inner.readline(prompt) {
                Ok(line) => {
                    self.remember(line.trim());
                    return Ok(Some(line));
                }
                Err(ReadlineError::Interrupted) if !self.is_line_empty() => {}
                Err(ReadlineError::Interrupted | ReadlineError::Eof) => return Ok(None),
                Err(ReadlineError::Io(e)) if e.kind() == io::ErrorKind::InvalidData => {
                    writeln!(io::stderr(), "That is not UTF-8. In double quotes, write \\xHH for a byte.")?;
                }
                Err(e) => return Err(io::Error::other(e)),
            }
        }
    }

    /// Prints above the line that is being edited. `None` if the terminal cannot do that.
    ///
    /// It has a thread of its own: if the line is entered at that moment, rustyline blocks until the next prompt.
    pub fn printer(&mut self) -> Option<Sender<String>> {
        let (mut printer, (sender, texts)) = (self.inner.create_external_printer().ok()?, channel());
        let print = move || texts.into_iter().try_for_each(|text| printer.print(text));
        std::thread::Builder::new().spawn(print).ok().map(|_| sender)
    }

    fn measure(&mut self, prompt: &str) {
        let width = self.inner.dimensions().map_or(0, |(columns, _)| usize::from(columns));
        if let Some(helper) = self.inner.helper_mut() {
            helper.columns = width.saturating_sub(prompt.len() + 1);
        }
    }

    fn is_line_empty(&self) -> bool {
        self.inner.helper().is_none_or(|helper| helper.is_line_empty.get())
    }

    fn remember(&mut self, line: &str) {
        let is_added = !may_have_password(line) && self.inner.add_history_entry(line).unwrap_or(false);
        if let (true, Some(path)) = (is_added, &self.history_file) {
            let _ = self.inner.append_history(path);
        }
    }
}

/// Without bracketed paste, each pasted line is a command. A redirected output gets no prompts.
fn config() -> rustyline::Result<Config> {
    let behavior = if io::stdout().is_terminal() { Behavior::Stdio } else { Behavior::PreferTerm };
    let builder = Config::builder().max_history_size(HISTORY_LINES)?.behavior(behavior);
    Ok(builder.completion_type(CompletionType::List).bracketed_paste(false).build())
}

/// Reads a line of the standard input. A terminal does not show it.
pub fn read_password(prompt: &str) -> io::Result<String> {
    let read = || io::stdin().lines().next().unwrap_or(Ok(String::new()));
    let Ok(before) = tcgetattr(io::stdin()) else { return read() };
    let mut hidden = before.clone();
    hidden.local_flags = (before.local_flags - LocalFlags::ECHO) | LocalFlags::ECHONL;
    tcsetattr(io::stdin(), SetArg::TCSANOW, &hidden)?;
    let line = write!(io::stderr(), "{prompt}").and_then(|()| read());
    tcsetattr(io::stdin(), SetArg::TCSANOW, &before)?;
    line
}

struct Helper {
    vocabulary: Vocabulary,
    /// rustyline does not return the line after Ctrl-C, but it asks for a hint after each change.
    is_line_empty: Cell<bool>,
    /// The width of the terminal after the prompt. A hint ends there, since some would fill several rows.
    columns: usize,
}

/// Unlike a plain string, the right arrow does not copy it into the line.
struct Syntax(String);

impl rustyline::hint::Hint for Syntax {
    fn display(&self) -> &str {
        &self.0
    }

    fn completion(&self) -> Option<&str> {
        None
    }
}

impl rustyline::hint::Hinter for Helper {
    type Hint = Syntax;

    fn hint(&self, line: &str, _: usize, _: &Context<'_>) -> Option<Syntax> {
        self.is_line_empty.set(line.is_empty());
        let free = self.columns.checked_sub(line.chars().count())?;
        self.vocabulary.hint(line).map(|hint| Syntax(hint.chars().take(free).collect()))
    }
}

impl rustyline::completion::Completer for Helper {
    type Candidate = String;

    fn complete(
        &self,
        line: &str,
        cursor: usize,
        _: &Context<'_>,
    ) -> rustyline::Result<(usize, Vec<String>)> {
        Ok(self.vocabulary.complete(line.get(..cursor).unwrap_or(line)))
    }
}

impl rustyline::highlight::Highlighter for Helper {
    fn highlight_hint<'h>(&self, hint: &'h str) -> Cow<'h, str> {
        format!("\x1b[2m{hint}\x1b[0m").into()
    }
}

impl rustyline::validate::Validator for Helper {}
impl rustyline::Helper for Helper {}
