//! sentinel.conf: directives ↔ state.

mod reading;
mod writing;

use std::collections::BTreeSet;
use std::net::SocketAddr;

use seawall_base::time::Monotonic;
use seawall_config::sentinel::{Scope, directive, subject};
use seawall_config::{Config, ConfigError, SentinelDirective, is_variable};

use super::Sentinel;
use super::settings::Settings;

/// The error for a directive that does not exist, or has another number of arguments.
const UNKNOWN: &str = "Unrecognized sentinel configuration statement.";

impl Sentinel {
    /// A sentinel with this configuration. `id` is its id if the file has none.
    pub fn load(config: &Config, id: String, seed: u64, now: Monotonic) -> Result<Sentinel, ConfigError> {
        let settings = Settings {
            port: config.port_for(config.tls.replication),
            password: config.requirepass.0.clone(),
            deny_scripts_reconfig: true,
            ..Settings::default()
        };
        let mut sentinel = Sentinel::new(id, settings, seed, now);
        let directives = ordered(config)?;
        let failed_over: Vec<&[u8]> =
            directives.iter().filter_map(|it| failed_over_group(&it.words)).collect();
        for directive in directives {
            let applied = sentinel.apply_directive(&directive.words, &failed_over, now);
            applied.map_err(|reason| directive.place.error(reason + advice(&directive.words)))?;
        }
        for group in sentinel.groups.values() {
            group.tell_monitored(&mut sentinel.context);
        }
        // A new id is saved before others get it.
        sentinel.context.changed();
        Ok(sentinel)
    }

    /// The new text of the file that holds the state. Its present text is `old`.
    pub fn page(&self, config: &Config, old: &[u8]) -> Vec<u8> {
        let lines = self.lines();
        if self.context.settings.state_file.is_empty() {
            config.rewrite_sentinel(old, &lines)
        } else {
            config.rewrite_state(old, &lines)
        }
    }
}

/// The group of a `config-epoch` directive that shows a failover.
fn failed_over_group(words: &[Vec<u8>]) -> Option<&[u8]> {
    let [name, group, epoch] = words else { return None };
    (name.eq_ignore_ascii_case(b"config-epoch") && epoch != b"0").then_some(group)
}

/// The directives in the order in which they make sense: those of the sentinel, of new groups, of groups.
fn ordered(config: &Config) -> Result<Vec<&SentinelDirective>, ConfigError> {
    let mut all: Vec<(Scope, &SentinelDirective)> = Vec::new();
    let mut seen = BTreeSet::new();
    for given in config.sentinel.iter().flatten() {
        let found = given.words.first().and_then(|name| directive(name));
        let (name, scope) =
            found.ok_or_else(|| given.place.error(UNKNOWN.to_owned() + advice(&given.words)))?;
        // Only within a file: one that is read later, such as a state file, may say something else.
        if let Some(reason) = must_be_unique(name)
            && !seen.insert((subject(&given.words), &given.place.source))
        {
            return Err(given.place.error(reason));
        }
        all.push((scope, given));
    }
    all.sort_by_key(|(scope, _)| *scope);
    Ok(all.into_iter().map(|(_, given)| given).collect())
}

/// The error if a file says twice what this directive sets.
fn must_be_unique(name: &str) -> Option<&'static str> {
    match name {
        "monitor" => Some("Duplicate master name."),
        "rename-command" => Some("Same command renamed multiple times with rename-command."),
        _ => None,
    }
}

/// A hint for the most common mistakes behind a refused line.
fn advice(words: &[Vec<u8>]) -> &'static str {
    let args = words.get(1..).unwrap_or_default();
    let texts = || words.iter().filter_map(|word| std::str::from_utf8(word).ok());
    if args.iter().any(|word| word.starts_with(b"#")) {
        " Put comments on a line of their own"
    } else if args.iter().any(|word| is_variable(word)) {
        " Variables are not replaced: write the value"
    } else if words.first().is_some_and(|name| name.eq_ignore_ascii_case(b"can-failover")) {
        " Remove the line: it has had no meaning since Redis 2.8"
    } else if texts().flat_map(str::chars).any(looks_like_ascii) {
        " The line contains non-ASCII characters that look like spaces or quotes. Type it again"
    } else if texts().any(|word| word.parse::<SocketAddr>().is_ok()) {
        " Separate the address and the port with a space"
    } else {
        ""
    }
}

/// Whether a character is a space or a quote that a text editor or a web page has put in place of the plain
/// one.
fn looks_like_ascii(letter: char) -> bool {
    matches!(letter, '\u{a0}' | '\u{2000}'..='\u{200f}' | '\u{2018}'..='\u{201f}' | '\u{202f}' | '\u{feff}')
}
