//! Lets the tools but `cli` and `copy` take a server as redis-cli does: by `-h`, `-p`, `-s` and `-u`, or by a URL.
//!
//! The command line is rewritten before clap reads it, since those options replace a positional argument, and `-h`
//! alone asks for help. So a tool sees only a plain address, which it may print, and the options of `Login`.

use std::ffi::{OsStr, OsString};

use crate::address::{self, Named};

pub const HELP: &str = "\
In place of HOST:PORT you can write a host alone (port 6379), the path of a Unix socket, or a URL: \
redis://USER:PASSWORD@HOST:PORT, rediss:// for TLS, valkey:// or unix://. The options -h HOST, -p PORT, -s SOCKET and \
-u URL of redis-cli work too.";

/// Scripts pass it along with `-a`. These tools print no such warning.
const NO_AUTH_WARNING: &str = "--no-auth-warning";
/// The console's option for the database of a URL.
const FIRST_DB: &str = "--first-db";
const SERVER_OPTIONS: [&str; 4] = ["-u", "-h", "-p", "-s"];
const TWICE: &str = "The server is named twice. Give either an address, or -h, -p, -s and -u.";
const DATABASE: &str = "The URL names a database, but each key is restored into the database that it came from. \
                        Leave the number out, or choose one with --into-db.";

/// Where a tool takes its server.
#[derive(Clone, Copy, PartialEq)]
pub enum Place {
    FirstArgument,
    Into,
}

impl Place {
    pub fn of(tool: &clap::Command) -> Option<Place> {
        match tool.get_name() {
            "console" | "doctor" | "backup" | "rebalance" | "create" | "add" | "remove" | "repair" => {
                Some(Place::FirstArgument)
            }
            "restore" => Some(Place::Into),
            _ => None,
        }
    }
}

/// The words after the tool's name, in the form that the tool declares.
pub fn rewritten(tool: &clap::Command, words: &[OsString]) -> Result<Vec<OsString>, String> {
    let Some(place) = Place::of(tool) else {
        let is_kept = |word: &&OsString| *word != NO_AUTH_WARNING || find(tool, NO_AUTH_WARNING).is_some();
        return Ok(words.iter().filter(is_kept).cloned().collect());
    };
    let mut line = Line::read(tool, words);
    line.options.retain(|option| option.name != NO_AUTH_WARNING);
    if let Some(named) = line.take_server(tool, place)? {
        if let Some(db) = named.database.filter(|_| find(tool, FIRST_DB).is_some()) {
            line.take(FIRST_DB);
            line.put(FIRST_DB, Some(db.to_string()));
        }
        line.put_server(named, place)?;
    }
    Ok(line.into_words())
}

/// Removes the logins of URLs from a message that may quote any of these arguments.
pub fn without_passwords(message: &str, arguments: &[OsString]) -> String {
    arguments.iter().fold(message.to_owned(), |message, argument| {
        match argument.to_string_lossy().split_once("://") {
            Some((_, rest)) if rest.contains(['@', '?']) => message.replace(rest, "..."),
            _ => message,
        }
    })
}

struct GivenOption {
    /// With its dashes. It is the long name, if the tool declares one.
    name: String,
    value: Option<String>,
    words: Vec<OsString>,
}

#[derive(Default)]
struct Line {
    options: Vec<GivenOption>,
    positionals: Vec<OsString>,
}

impl Line {
    fn read(tool: &clap::Command, mut words: &[OsString]) -> Line {
        let mut line = Line::default();
        while let [word, rest @ ..] = words {
            words = rest;
            if word == "--" {
                line.positionals.extend_from_slice(std::mem::take(&mut words));
            } else if is_option(word) {
                let option = read_option(tool, word, rest.first());
                words = &rest[option.words.len() - 1..];
                line.options.push(option);
            } else {
                line.positionals.push(word.clone());
            }
        }
        line
    }

    /// An address that cannot be read stays, and the tool reports it in its own format.
    fn take_server(&mut self, tool: &clap::Command, place: Place) -> Result<Option<Named>, String> {
        let [url, host, port, socket] = SERVER_OPTIONS.map(|name| self.take(name));
        if let Some(it) =
            self.options.iter().find(|it| it.name != "-h" && SERVER_OPTIONS.contains(&&*it.name))
        {
            return Err(format!("{} needs a value.", it.name));
        }
        if [&url, &host, &port, &socket].iter().all(|it| it.is_none()) {
            return Ok(self.take_address(place));
        }
        match place {
            Place::FirstArgument if self.positionals.len() >= positionals_max(tool) => Err(TWICE.into()),
            Place::Into if self.take("--into").is_some() => Err(TWICE.into()),
            _ => address::of_options(url.as_deref(), host.as_deref(), port.as_deref(), socket.as_deref())
                .map(Some),
        }
    }

    fn take_address(&mut self, place: Place) -> Option<Named> {
        if place == Place::FirstArgument {
            let named = address::parse(self.positionals.first()?.to_str()?).ok()?;
            self.positionals.remove(0);
            return Some(named);
        }
        let at = self.options.iter().position(|it| it.name == "--into")?;
        let named = address::parse(self.options[at].value.as_ref()?).ok()?;
        self.options.remove(at);
        Some(named)
    }

    fn put_server(&mut self, named: Named, place: Place) -> Result<(), String> {
        match place {
            Place::FirstArgument => self.positionals.insert(0, named.address.into()),
            Place::Into if named.database.is_some_and(|it| it != 0) => return Err(DATABASE.into()),
            Place::Into => self.put("--into", Some(named.address)),
        }
        for (name, value) in [("--user", named.user), ("--password", named.password)] {
            if value.is_some() {
                self.take(name);
                self.put(name, value);
            }
        }
        if named.tls {
            self.put("--tls", None);
        }
        Ok(())
    }

    /// Removes the option wherever it has a value, and returns the last value.
    fn take(&mut self, name: &str) -> Option<String> {
        self.options.extract_if(.., |it| it.name == name && it.value.is_some()).last()?.value
    }

    /// Replaces the option where it has no value, as in `--into -h HOST`.
    fn put(&mut self, name: &str, value: Option<String>) {
        self.options.retain(|it| it.name != name || it.value.is_some());
        let word = value.as_ref().map_or(name.into(), |value| format!("{name}={value}"));
        self.options.insert(0, GivenOption { name: name.into(), value, words: vec![word.into()] });
    }

    /// The options come last if they can, so that one without its value does not take a positional argument.
    fn into_words(self) -> Vec<OsString> {
        let options = Vec::from_iter(self.options.into_iter().flat_map(|it| it.words));
        match self.positionals.iter().any(|word| is_option(word)) {
            true => [options, vec!["--".into()], self.positionals].concat(),
            false => [self.positionals, options].concat(),
        }
    }
}

fn positionals_max(tool: &clap::Command) -> usize {
    let is_list = |it: &clap::Arg| matches!(it.get_action(), clap::ArgAction::Append);
    if tool.get_positionals().any(is_list) { usize::MAX } else { tool.get_positionals().count() }
}

fn is_option(word: &OsStr) -> bool {
    matches!(word.as_encoded_bytes(), [b'-', _, ..])
}

fn read_option(tool: &clap::Command, word: &OsString, next: Option<&OsString>) -> GivenOption {
    let text = word.to_string_lossy();
    let (name, attached) = split_option(&text);
    let declared = find(tool, name);
    let takes_value = declared.is_none_or(|it| it.get_action().takes_values() && !it.is_require_equals_set());
    let takes_any =
        declared.is_some_and(|it| it.is_allow_hyphen_values_set() || it.is_allow_negative_numbers_set());
    let takes_next = takes_value && attached.is_none() && name != NO_AUTH_WARNING;
    let next = next.filter(|next| takes_next && (takes_any || !is_option(next)));
    GivenOption {
        name: declared.and_then(clap::Arg::get_long).map_or(name.into(), |long| format!("--{long}")),
        value: attached.map(String::from).or(next.map(|it| it.to_string_lossy().into())),
        words: [word].into_iter().chain(next).cloned().collect(),
    }
}

/// The name and the value of `--name=value` or `-nvalue`.
fn split_option(word: &str) -> (&str, Option<&str>) {
    match word.split_at_checked(2) {
        Some(("--", _)) => word.split_once('=').map_or((word, None), |(name, value)| (name, Some(value))),
        Some((_, "") | ("-h", "elp")) | None => (word, None),
        Some((name, value)) => (name, Some(value.strip_prefix('=').unwrap_or(value))),
    }
}

fn find<'a>(tool: &'a clap::Command, name: &str) -> Option<&'a clap::Arg> {
    tool.get_arguments().find(|it| match name.strip_prefix("--") {
        Some(long) => {
            it.get_long() == Some(long) || it.get_all_aliases().is_some_and(|all| all.contains(&long))
        }
        None => it.get_short().is_some_and(|letter| name == format!("-{letter}")),
    })
}
