//! The command line of a run, and the scenario file that its first word may name.

use std::path::Path;

use clap::Command;
use clap::error::ErrorKind;
use seawall_base::text::lines::lines;

use super::files::{name_of, read_text};
use crate::recipes::{RECIPES, expand};

/// The words of a command line, and where each option came from.
#[derive(Clone, Debug, Default)]
pub struct CommandLine {
    /// The words as they were typed.
    pub typed: Vec<String>,
    /// The same with the options of the scenario in place of its name.
    pub words: Vec<String>,
    /// The options of the scenario file as `--name=value`, each after its place.
    written: Vec<(String, String)>,
}

impl CommandLine {
    /// Reads the scenario that the first word names. Each line of its file must be an option of `command`.
    pub fn read(typed: Vec<String>, command: &Command) -> Result<CommandLine, String> {
        let is_file = |name: &&String| !name.starts_with('-') && RECIPES.iter().all(|it| it.name != *name);
        let Some(name) = typed.first().filter(is_file) else {
            return Ok(CommandLine { words: expand(typed.clone(), |_| None), typed, written: Vec::new() });
        };
        let text = read_text(Path::new(name))
            .map_err(|why| format!("{why}. --help lists the built-in scenarios"))?;
        let text: Vec<_> = lines(&text).map(String::from_utf8_lossy).collect();
        let written = options_of(&name_of(Path::new(name)), &text);
        // A file may have thousands of lines, so they are parsed one by one only to find a mistake.
        let all = [""].into_iter().chain(written.iter().map(|(_, option)| option.as_str()));
        if command.clone().args_override_self(true).try_get_matches_from(all).is_err() {
            written.iter().try_for_each(|(place, option)| check(place, option, command))?;
        }
        Ok(CommandLine { words: expand(typed.clone(), |_| Some(text.join("\n"))), typed, written })
    }

    /// Whether this option was given, on the command line or in the scenario.
    pub fn has(&self, name: &str) -> bool {
        self.words
            .iter()
            .any(|word| word.strip_prefix("--").and_then(|it| it.split('=').next()) == Some(name))
    }

    /// Where a line of `--set` came from.
    pub(super) fn place_of_set(&self, line: &str) -> String {
        let found = self.written.iter().find(|(_, option)| option.strip_prefix("--set=") == Some(line));
        found.map_or("--set".into(), |(place, _)| place.clone())
    }

    /// Puts the place in the scenario file before a message that begins with the value of an option, or names one.
    pub fn locate(&self, mistake: String) -> String {
        let options = || self.used().filter_map(|(place, option)| Some((place, option.split_once('=')?)));
        let is_named = |name: &str| mistake.split([' ', ',', ':']).any(|word| word == name);
        let is_quoted = |value: &str| value.contains(' ') && mistake.starts_with(value);
        let found = options().find(|(_, (_, value))| is_quoted(value));
        match found.or_else(|| options().find(|(_, (name, _))| is_named(name))) {
            Some((place, _)) => format!("{place}: {mistake}"),
            None => mistake,
        }
    }

    fn used(&self) -> impl Iterator<Item = &(String, String)> {
        self.written.iter().filter(|(_, option)| self.words.contains(option))
    }
}

fn options_of(name: &str, text: &[impl AsRef<str>]) -> Vec<(String, String)> {
    let options = |line: &str| expand(vec!["./".into()], |_| Some(line.to_owned()));
    let placed = |(number, line): (usize, &str)| {
        options(line).into_iter().map(move |option| (format!("{name}:{number}"), option))
    };
    (1..).zip(text.iter().map(AsRef::as_ref)).flat_map(placed).collect()
}

fn check(place: &str, option: &str, command: &Command) -> Result<(), String> {
    let Err(error) = command.clone().try_get_matches_from(["", option]) else { return Ok(()) };
    let text = error.to_string();
    let lines = text.lines().map(|line| line.trim().trim_start_matches("error: "));
    let reason: Vec<&str> =
        lines.take_while(|line| !line.starts_with("Usage:") && !line.starts_with("For more")).collect();
    let reason = reason.join(" ").replace("  ", ". ").replace(char::is_control, "?");
    match error.kind() {
        ErrorKind::MissingRequiredArgument => Ok(()),
        ErrorKind::UnknownArgument => Err(format!(
            "{place}: {}. A scenario file has options; give a configuration by --redis-conf or --sentinel-conf",
            reason.trim()
        )),
        _ => Err(format!("{place}: {:.300}", reason.trim())),
    }
}
