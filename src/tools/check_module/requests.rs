//! The user's requests: their lines, and the connection that sends them.

use std::collections::BTreeMap;
use std::io::{self, IsTerminal, Read};
use std::path::Path;

use seawall_base::text::parse_i64;
use seawall_base::text::quote::split_args;

use crate::connection::Connection;
use crate::replies::printable;
use crate::storage::terminal::{note, shown};
use crate::test_server::server::Server;

const SHOWN_BYTES: usize = 200;

/// The first error of each request that has got one, by its index.
pub type Refusals = BTreeMap<usize, String>;

pub struct Request {
    line: usize,
    text: String,
    words: Vec<Vec<u8>>,
    /// As in `seawall cli`, a number before the command repeats it.
    count: i64,
}

impl Request {
    /// `None` for a line without a request.
    fn parse(line: usize, text: &[u8]) -> Result<Option<Request>, String> {
        if text.is_empty() || text.starts_with(b"#") {
            return Ok(None);
        }
        let mut words = split_args(text).map_err(|_| format!("Line {line} has unbalanced quotes."))?;
        let count = match words.first().and_then(|it| parse_i64(it)).filter(|_| words.len() > 1) {
            Some(count @ 1..) => Some(count),
            Some(_) => return Err(format!("Line {line} begins with a count that is not positive.")),
            None => None,
        };
        words.drain(..usize::from(count.is_some()));
        Ok((!words.is_empty()).then(|| Request {
            line,
            text: abridged(text),
            words,
            count: count.unwrap_or(1),
        }))
    }

    /// As in `line 3: SET a 1`.
    pub fn title(&self) -> String {
        format!("line {}: {}", self.line, self.text)
    }

    /// The names that its command has in COMMAND LIST, without a subcommand and with one.
    pub fn command_names(&self) -> impl Iterator<Item = String> {
        (1..=self.words.len().min(2)).map(|count| printable(&self.words[..count].join(&b'|')).to_lowercase())
    }
}

pub fn abridged(text: &[u8]) -> String {
    printable(&text[..text.len().min(SHOWN_BYTES)]) + if text.len() > SHOWN_BYTES { "..." } else { "" }
}

/// Reads the standard input if there is no path, or the path is `-`.
pub fn read(path: Option<&Path>) -> Result<Vec<Request>, String> {
    let text = match path.filter(|it| *it != Path::new("-")) {
        Some(path) => std::fs::read(path).map_err(|e| format!("Cannot read {}: {e}", shown(path)))?,
        None => read_input().map_err(|e| format!("Cannot read the standard input: {e}"))?,
    };
    let lines = text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&text).split(|byte| *byte == b'\n');
    let parsed =
        (1..).zip(lines).filter_map(|(number, line)| Request::parse(number, line.trim_ascii()).transpose());
    let requests: Vec<Request> = parsed.collect::<Result<_, _>>()?;
    if requests.is_empty() {
        return Err("There are no requests. Give some with --requests FILE, or on the standard input.".into());
    }
    Ok(requests)
}

fn read_input() -> io::Result<Vec<u8>> {
    if io::stdin().is_terminal() {
        note("Type one request in each line, and end with Ctrl-D.");
    }
    let mut text = Vec::new();
    io::stdin().read_to_end(&mut text).map(|_| text)
}

/// It has a connection of its own, so that a SELECT or MULTI lasts from one request to the next.
pub struct Client {
    connection: Connection,
    pub refusals: Refusals,
}

impl Client {
    pub fn new(primary: &mut Server) -> io::Result<Client> {
        Ok(Client { connection: primary.connect()?, refusals: Refusals::new() })
    }

    /// An error reply is only noted, since a module must replicate exactly then too.
    pub fn send(&mut self, index: usize, request: &Request, primary: &mut Server) -> Result<(), String> {
        for _ in 0..request.count {
            let reply = self.connection.ask(&request.words).map_err(|e| {
                let log = primary.log_tail();
                format!(
                    "There is no reply to {}\nThe cause: {e}. The server's log ends with:\n{log}",
                    request.title()
                )
            })?;
            if let Some(error) = reply.as_error() {
                self.refusals.entry(index).or_insert_with(|| abridged(error.trim_ascii_end()));
            }
        }
        Ok(())
    }
}
