//! Suggests the nearest name for one that is mistyped.

use std::path::Path;

use seawall::config::arguments::COMMAND_LINE;
use seawall::config::{ConfigError, rows, sentinel};
use seawall::runtime::tokio::host;

use super::valid_form;

/// Directives that are not parameters.
const DIRECTIVES: [&str; 5] = ["include", "rename-command", "user", "role", "sentinel"];
/// Options that are not directives.
const OPTIONS: [&str; 5] = ["check-config", "check-rdb", "check-aof", "help", "version"];
/// No name is longer. The time of a comparison grows with the length.
const NAME_BYTES_MAX: usize = 64;

/// The error's text. If its line has an unknown name that is near a known one, that is suggested. For a
/// wrong value a valid form is.
pub fn with_suggestion(mut error: ConfigError) -> String {
    error.place.text = escaped(&error.place.text);
    if let Some(hint) = valid_form::hint(&error.place.text) {
        return format!("{error}\n{hint}");
    }
    let line = error.place.text.to_ascii_lowercase();
    let words: Vec<&str> = line.split_ascii_whitespace().take(2).collect();
    let (count, found) = match words[..] {
        ["sentinel", name] if error.reason.starts_with("Unrecognized") => {
            (2, nearest(name, sentinel::names()))
        }
        [name, ..] if error.reason.starts_with("Bad directive") => {
            (1, nearest(name, names_in(&error.place.source)))
        }
        _ => (0, None),
    };
    let Some(name) = found else { return error.to_string() };
    if matches!(name, "user" | "role")
        || sentinel::is_secret(name.as_bytes())
        || rows::find(name.as_bytes()).is_some_and(|(row, _)| row.secret)
    {
        error.place.text = format!("{} (hidden)", words[..count].join(" "));
    }
    format!("{error}\nDid you mean '{name}'?")
}

fn escaped(line: &str) -> String {
    let shown =
        |it: char| if it.is_control() && it != '\t' { it.escape_debug().to_string() } else { it.into() };
    line.chars().map(shown).collect()
}

fn names_in(source: &str) -> impl Iterator<Item = &'static str> + use<> {
    let options = if source == COMMAND_LINE { &OPTIONS[..] } else { &[] };
    rows::all().flat_map(|row| row.names()).chain(DIRECTIVES).chain(options.iter().copied())
}

/// A line to add to the error about a configuration file, if there is none and its name is nearly a tool's, or is
/// an option without its dashes.
pub fn tool_hint(file: &str) -> String {
    let tools = seawall_tools::command();
    let found = match file {
        "help" | "version" => Some(format!("--{file}")),
        _ => nearest(file, tools.get_subcommands().map(|tool| tool.get_name())).map(String::from),
    };
    let found = found.filter(|_| !host::exists(Path::new(file)));
    found.map(|tool| format!("\nDid you mean 'seawall {tool}'?")).unwrap_or_default()
}

/// The known name with the fewest edits, if they are at most a quarter of the letters, or one. `None` for a
/// name that is known.
fn nearest<'a>(given: &str, known: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let plain = Some(given).filter(|it| it.len() <= NAME_BYTES_MAX)?.to_ascii_lowercase().replace('_', "-");
    let (edits, name) =
        known.map(|name| (strsim::osa_distance(&plain, name), name)).min_by_key(|(edits, _)| *edits)?;
    (name != given && edits <= (plain.len() / 4).max(1)).then_some(name)
}
