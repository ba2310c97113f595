//! What can be said about a command from its words alone.

use std::hash::{DefaultHasher, Hash, Hasher};

use seawall_base::protocol::request::OwnedRequest;
use seawall_engine::command::{Command, Flag};

use crate::probe::write_counts::PLAIN;
use crate::session::Words;

/// The name of a script is this, followed by the first digits of its SHA-1.
pub const SCRIPT_PREFIX: &str = "script:";
const SCRIPT_DIGITS: usize = 8;
/// The rest of a longer key is a wildcard in its pattern.
const PATTERN_BYTES_MAX: usize = 64;

/// What the requests from one line of a program have in common, from run to run.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Shape {
    /// The command in upper case, or the name of a script.
    pub name: String,
    /// The pattern of the first key.
    pub key: Option<String>,
}

impl Shape {
    pub fn of(words: &Words) -> Shape {
        let name = match script_of(words) {
            Some(digest) => format!("{SCRIPT_PREFIX}{digest:.SCRIPT_DIGITS$}"),
            None => row(words).map_or("", |it| it.parent_name()).to_ascii_uppercase(),
        };
        Shape { name, key: keys(words).first().map(|key| pattern(key)) }
    }
}

/// `None` for an unknown command.
pub fn row(words: &Words) -> Option<&'static Command> {
    let parent = PLAIN.find(words.first()?)?;
    Some(
        PLAIN
            .row(words.get(1).and_then(|word| PLAIN.find_subcommand(parent, word)).unwrap_or(parent))
            .command,
    )
}

/// In lower case, such as `get` or `config|set`. Empty for an unknown command.
pub fn name(words: &Words) -> &'static str {
    row(words).map_or("", |it| it.name)
}

pub fn may_write(words: &Words) -> bool {
    row(words).is_some_and(|it| it.has(Flag::Write) || it.has(Flag::RunsScript) && !it.has(Flag::ReadOnly))
}

/// False for what libraries send by themselves, such as HELLO, PING and CLUSTER SLOTS.
pub fn uses_data(words: &Words) -> bool {
    let flags = [Flag::Write, Flag::ReadOnly, Flag::RunsScript, Flag::PubSub];
    row(words).is_some_and(|it| flags.into_iter().any(|flag| it.has(flag)))
}

pub fn keys(words: &Words) -> Vec<Vec<u8>> {
    let Some(command) = row(words).filter(|it| it.arity_fits(words.len())) else { return Vec::new() };
    let request: OwnedRequest = words.iter().collect();
    command.keys_of(request.request()).map(|(key, _)| key.to_vec()).collect()
}

/// The SHA-1 of the script that a command runs. Libraries change between EVAL and EVALSHA when they reconnect.
pub fn script_of(words: &Words) -> Option<String> {
    match name(words) {
        "eval" | "eval_ro" => Some(sha1_smol::Sha1::from(words.get(1)?).hexdigest()),
        "evalsha" | "evalsha_ro" => Some(words.get(1)?.escape_ascii().to_string().to_ascii_lowercase()),
        _ => None,
    }
}

/// Equal for a request and its retry.
pub fn identity(db: usize, commands: &[Words]) -> u64 {
    let mut hasher = DefaultHasher::new();
    for words in commands {
        match script_of(words) {
            Some(digest) => (db, digest, &words[2..]).hash(&mut hasher),
            None => (db, name(words), &words[1..]).hash(&mut hasher),
        }
    }
    hasher.finish()
}

/// A glob that matches the key, and those that differ from it in numbers or IDs: `job:*:lock`.
pub fn pattern(key: &[u8]) -> String {
    let (shown, mut pattern) = (&key[..key.len().min(PATTERN_BYTES_MAX)], String::new());
    let parts = shown.chunk_by(|one, next| one.is_ascii_alphanumeric() && next.is_ascii_alphanumeric());
    for part in parts.chain((key.is_empty() || key.len() > shown.len()).then_some(&b"*"[..])) {
        let is_plain = part.iter().all(|byte| byte.is_ascii_alphabetic() || b":-_./{}@".contains(byte));
        if is_plain && !(part.len() >= 4 && part.iter().all(u8::is_ascii_hexdigit)) {
            pattern.extend(part.iter().map(|byte| char::from(*byte)));
        } else if !pattern.ends_with('*') {
            pattern.push('*');
        }
    }
    pattern
}
