//! One directive of a configuration, and where it stands.

use std::fmt::Display;

use seawall_base::text::quote::{split_args, write_quoted};
use seawall_config::rows;
use seawall_config::sentinel::{Scope, directive};

/// Directives that are not parameters.
const OTHERS: [&str; 6] = ["include", "loadmodule", "rename-command", "role", "sentinel", "user"];

/// A line that is neither empty nor a comment. It has no `Debug`, which would show passwords.
#[derive(Clone)]
pub(super) struct Line {
    /// `redis.conf:12`, or the option that has given it.
    pub place: String,
    /// At least one.
    pub words: Vec<Vec<u8>>,
    /// The directive by its usual name: `replicaof`, `sentinel monitor`. `None` if the server knows no such directive.
    name: Option<String>,
}

impl Line {
    /// `None` for an empty line or a comment.
    pub fn parse(place: String, text: &[u8]) -> Result<Option<Line>, String> {
        let text = text.trim_ascii();
        if text.starts_with(b"#") {
            return Ok(None);
        }
        let words =
            split_args(text).map_err(|_| format!("{place}: Unbalanced quotes in configuration line"))?;
        Ok((!words.is_empty()).then(|| Line::of(place, words)))
    }

    /// A line that stands in no file.
    pub fn added(words: &[&str]) -> Line {
        Line::of(String::new(), words.iter().map(|word| word.as_bytes().to_vec()).collect())
    }

    fn of(place: String, mut words: Vec<Vec<u8>>) -> Line {
        words[0].make_ascii_lowercase();
        Line { place, name: name_of(&words), words }
    }

    /// Empty if the directive is unknown. Its words are not shown then, since the line may be half a password.
    pub fn name(&self) -> &str {
        self.name.as_deref().unwrap_or_default()
    }

    pub fn is_for_sentinels(&self) -> bool {
        self.words[0] == b"sentinel"
    }

    /// Whether its name is one of these. `tls-*` stands for all that begin so.
    pub fn is_among(&self, names: &[&str]) -> bool {
        let name = self.name();
        names.iter().any(|it| it.strip_suffix('*').map_or(name == *it, |start| name.starts_with(start)))
    }

    /// A word in lower case; empty if the line has fewer.
    pub fn word(&self, position: usize) -> String {
        self.words.get(position).map(|word| String::from_utf8_lossy(word).to_lowercase()).unwrap_or_default()
    }

    /// The name of the monitored primary that the line is about, if it is about one.
    pub fn group(&self) -> Option<&str> {
        let (_, scope) = directive(self.words.get(1).filter(|_| self.is_for_sentinels())?)?;
        str::from_utf8(self.words.get(2).filter(|_| scope != Scope::Sentinel)?).ok()
    }

    /// The same line about another monitored primary.
    pub fn for_group(mut self, group: &str) -> Line {
        if self.group().is_some() {
            self.words[2] = group.into();
        }
        self
    }

    /// The line as a server reads it.
    pub fn text(&self) -> String {
        self.words.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ")
    }

    /// A message about this line.
    pub fn remark(&self, text: impl Display) -> String {
        let parts = [&*self.place, self.name(), &text.to_string()].map(str::to_owned);
        parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(": ")
    }

    /// The known directive that an unknown one resembles.
    pub fn meant(&self) -> Option<String> {
        let (start, word, names): (_, _, Vec<&str>) = match self.is_for_sentinels() {
            true => ("sentinel ", self.word(1), SENTINEL_NAMES.to_vec()),
            false => ("", self.word(0), rows::all().flat_map(|row| row.names()).chain(OTHERS).collect()),
        };
        let word: String = word.chars().take(64).collect();
        let (distance, name) =
            names.into_iter().map(|name| (strsim::osa_distance(&word, name), name)).min()?;
        let without_start = directive(word.as_bytes()).map(|(name, _)| format!("sentinel {name} NAME ..."));
        without_start.or_else(|| (distance <= 1 + name.len() / 8).then(|| format!("{start}{name}")))
    }
}

/// The directives of sentinel.conf that people type themselves.
const SENTINEL_NAMES: [&str; 13] = [
    "announce-hostnames",
    "announce-ip",
    "announce-port",
    "auth-pass",
    "auth-user",
    "down-after-milliseconds",
    "failover-timeout",
    "fence",
    "monitor",
    "parallel-syncs",
    "promote-stale",
    "resolve-hostnames",
    "sentinel-pass",
];

fn name_of(words: &[Vec<u8>]) -> Option<String> {
    match words {
        [first, second, ..] if first == b"sentinel" => Some(format!("sentinel {}", directive(second)?.0)),
        _ => {
            let other = OTHERS.into_iter().find(|name| name.as_bytes() == words[0]);
            other.or_else(|| Some(rows::find(&words[0])?.0.name)).map(str::to_owned)
        }
    }
}

fn quoted(word: &[u8]) -> String {
    let is_plain = |byte: &u8| byte.is_ascii_graphic() && !b"\"'\\".contains(byte);
    let mut text = Vec::new();
    if !word.is_empty() && word.iter().all(is_plain) {
        text.extend(word);
    } else {
        write_quoted(&mut text, word);
    }
    String::from_utf8_lossy(&text).into_owned()
}

/// The last of these lines with this name, which is the one that counts.
pub(super) fn last<'a>(lines: &'a [Line], name: &str) -> Option<&'a Line> {
    lines.iter().rfind(|line| line.name() == name)
}
