//! The arguments that the record of an administrative command may show.
//!
//! In a request with a mistake, a password can stand anywhere. So a command that has failed shows only what is known to
//! be something else.

use seawall_base::protocol::request::Request;
use seawall_config::{Config, rows};

use crate::command::{Command, secrets};

pub(super) const REDACTED: &[u8] = b"(redacted)";

/// The words after the command and its subcommand.
pub(super) fn shown<'a>(command: &Command, request: Request<'a>, has_failed: bool) -> Vec<&'a [u8]> {
    let usual = secrets::shown_words(command, request);
    let takes_passwords = secrets::may_have_password(command.name.as_bytes());
    let word = |at: usize| match (command.name, request.arg(at)) {
        ("acl|setuser", rule) if at > 2 && !has_failed && has_password(rule) => sign_of(rule),
        ("acl|setuser" | "acl|deluser" | "acl|getuser", word) => {
            (!has_password(word) && (at == 2 || !has_failed)).then_some(word)
        }
        ("config|set", _) => is_of_known_parameter(request, at).then_some(usual[at]),
        // Only a module knows which of its arguments are secret.
        ("module|load" | "module|loadex", path) => (at == 2).then_some(path),
        _ if command.is_loaded() => None,
        ("function|load", code) => library_line(code),
        ("migrate", _) if (at - 2.min(at)..at).any(|it| is_login_option(request.arg(it))) => None,
        ("acl|sync", note) if !has_failed => Some(first_words(note)),
        // The other arguments are data, or hashes of passwords.
        ("debug" | "ft.add", word) => (at == 1).then_some(word),
        ("acl|sync" | "ft._sync" | "function|restore", word) => {
            (word.len() <= "REPLACE".len()).then_some(word)
        }
        _ => (!has_failed || !takes_passwords).then_some(usual[at]),
    };
    (1 + usize::from(command.name.contains('|'))..request.len())
        .map(|at| word(at).filter(|it| !is_url_with_login(it)).unwrap_or(REDACTED))
        .collect()
}

/// A space may be missing before the rule, or a whole list of rules may have been sent as one word.
fn has_password(rule: &[u8]) -> bool {
    rule.iter().any(|byte| b"><#!".contains(byte))
}

/// Tells whether a valid rule adds or removes a password or a hash.
fn sign_of(rule: &[u8]) -> Option<&'static [u8]> {
    let all: [&[u8]; 4] = [b">(redacted)", b"<(redacted)", b"#(redacted)", b"!(redacted)"];
    all.into_iter().find(|it| it.first() == rule.first())
}

/// Whether CONFIG GET would answer with a password. Monitoring sends that command all the time.
pub(super) fn asks_for_secret(config: &Config, request: Request<'_>) -> bool {
    let found = config.get(&Vec::from_iter(request.iter().skip(2)));
    let is_secret = |name: &[u8]| {
        secrets::is_secret(name) || config.loadable.parameter(name).is_some_and(|it| it.is_secret)
    };
    found.iter().any(|(name, value)| !value.is_empty() && is_secret(name))
}

fn is_url_with_login(word: &[u8]) -> bool {
    memchr::memmem::find(word, b"://").is_some_and(|at| word[at..].contains(&b'@'))
}

/// MIGRATE takes these for keys if they stand after KEYS.
pub(super) fn is_login_option(word: &[u8]) -> bool {
    word.eq_ignore_ascii_case(b"auth") || word.eq_ignore_ascii_case(b"auth2")
}

/// The version and the name in the note of a shared user.
fn first_words(note: &[u8]) -> &[u8] {
    &note[..memchr::memchr_iter(b' ', note).nth(1).unwrap_or(note.len())]
}

/// The value of a misspelt `requirepass` is a password too.
fn is_of_known_parameter(request: Request<'_>, at: usize) -> bool {
    rows::find(request.arg(at - at % 2)).is_some()
}

/// The option REPLACE, or the line that names a library. Its code may have secrets.
fn library_line(word: &[u8]) -> Option<&[u8]> {
    match word.strip_prefix(b"#!lua name=") {
        Some(rest) => {
            let name = rest.iter().take_while(|it| it.is_ascii_alphanumeric() || **it == b'_');
            Some(&word[..word.len() - rest.len() + name.count()])
        }
        None => word.eq_ignore_ascii_case(b"replace").then_some(word),
    }
}
