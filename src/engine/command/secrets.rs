//! Keeps passwords out of MONITOR, the slow log and the log.

use seawall_base::protocol::request::Request;
use seawall_config::{rows, sentinel};

use super::request_keys::migrate_options;
use crate::command::Command;

/// A request's words, without those that may be passwords. That includes requests with a mistake.
pub(crate) fn shown_words<'a>(command: &Command, request: Request<'a>) -> Vec<&'a [u8]> {
    let mut words: Vec<&[u8]> = request.iter().collect();
    secret_places(command, request).into_iter().for_each(|at| words[at] = b"(redacted)");
    words
}

fn secret_places(command: &Command, request: Request<'_>) -> Vec<usize> {
    let end = request.len();
    let follows = |at: usize, is_name: fn(&[u8]) -> bool| is_name(request.arg(at - 1));
    match command.name {
        "auth" => (1..end).collect(),
        "acl" | "acl|setuser" | "acl|getuser" | "acl|deluser" => (2..end).collect(),
        "acl|dryrun" if request.get(3).is_some_and(may_have_password) => (4..end).collect(),
        "command|getkeys" | "command|getkeysandflags" if request.get(2).is_some_and(may_have_password) => {
            (3..end).collect()
        }
        "proxy|attach" | "proxy|renew" => (3..end.min(4)).collect(),
        "hello" => secrets_of_hello(request),
        "migrate" => {
            let logins = migrate_options(request).filter(|(_, name)| *name != "keys");
            logins.flat_map(|(at, name)| at + 1..end.min(at + 2 + usize::from(name == "auth2"))).collect()
        }
        "config" | "config|set" | "sentinel|set" | "sentinel|config" => {
            (2..end).filter(|at| follows(*at, is_secret)).collect()
        }
        _ => Vec::new(),
    }
}

/// Everything but the version, the names of options and the client's name.
fn secrets_of_hello(request: Request<'_>) -> Vec<usize> {
    let (mut at, mut secrets) = (2, Vec::new());
    while let Some(word) = request.get(at) {
        let (shown, hidden) = match &word.to_ascii_lowercase()[..] {
            b"setname" => (2, 0),
            b"auth" => (1, 2),
            _ => (0, 1),
        };
        secrets.extend(at + shown..request.len().min(at + shown + hidden));
        at += shown + hidden;
    }
    secrets
}

pub(crate) fn is_secret(parameter: &[u8]) -> bool {
    rows::find(parameter).is_some_and(|(row, _)| row.secret) || sentinel::is_secret(parameter)
}

/// Whether some bytes of input name a command that takes passwords.
pub fn may_have_password(input: &[u8]) -> bool {
    let input = input.to_ascii_lowercase();
    let names = ["auth", "hello", "acl", "config", "migrate", "sentinel"];
    names.iter().any(|name| memchr::memmem::find(&input, name.as_bytes()).is_some())
}
