//! The command that repeats one run of a table.

use seawall_scenario::conf::{CommandLine, Setup};

use super::grid::Row;

use crate::cli::quoted;

/// Options that are about the table, and not about one of its runs. Each has a value.
const OF_TABLE: [&str; 9] =
    ["--case", "--history", "--jobs", "--json", "--junit", "--report", "--runs", "--seed", "--versus"];

/// The words that give one configuration of the deployment.
pub struct Replay(Vec<String>);

impl Replay {
    /// Lines of `--set` that the run ignores are left out, since they may have passwords.
    pub fn new(command: &CommandLine, setup: &Setup, versus: &[String]) -> Replay {
        Replay::without(command, |line| setup.ignores(line), versus)
    }

    /// For a file that is played as it stands.
    pub fn as_typed(command: &CommandLine) -> Replay {
        Replay::without(command, |_| false, &[])
    }

    fn without(command: &CommandLine, is_ignored: impl Fn(&str) -> bool, versus: &[String]) -> Replay {
        // A `--set` beside the name of a scenario would replace those in its file.
        let words = if versus.is_empty() { &command.typed } else { &command.words };
        let is_needed = |option: &Vec<String>| {
            let text = option.join("=");
            let (name, value) = text.split_once('=').unwrap_or((&text, ""));
            !(OF_TABLE.contains(&name) || name == "--set" && is_ignored(value))
        };
        let program = [std::env::args().next().unwrap_or_default(), "play".into()];
        let versus = versus.iter().flat_map(|line| ["--set".to_owned(), line.clone()]);
        Replay(
            program
                .into_iter()
                .chain(options(words).into_iter().filter(is_needed).flatten())
                .chain(versus)
                .collect(),
        )
    }

    pub fn command(&self, row: Row, seed: u64) -> String {
        let words: Vec<String> = self.0.iter().map(|word| quoted(word)).collect();
        let case = row.case().map(|case| format!(" --case {}", case.name)).unwrap_or_default();
        format!("{}{case} --seed {seed}", words.join(" "))
    }
}

/// Each option with its value.
fn options(words: &[String]) -> Vec<Vec<String>> {
    words.chunk_by(|_, next| !next.starts_with("--")).map(<[String]>::to_vec).collect()
}
