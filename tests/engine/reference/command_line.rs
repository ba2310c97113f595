//! The program's command line as data, for the completions and the man page.

use clap::ValueHint;
use seawall::config::kinds::Kind;
use seawall::config::row::{Row, Support};

use super::parameters;

/// What can be offered for a value.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Offer {
    Words(Vec<String>),
    Paths,
    Nothing,
}

/// An option, or without names an argument.
pub struct Argument {
    /// With their dashes.
    pub names: Vec<String>,
    /// What its value is called, and can be. `None` for a flag.
    pub value: Option<(String, Offer)>,
    pub help: String,
    pub default: Option<String>,
    pub is_required: bool,
}

pub struct Tool {
    /// Two words for a task of a tool, as in `cluster add`.
    pub name: String,
    pub about: String,
    pub long_about: String,
    pub options: Vec<Argument>,
    pub arguments: Vec<Argument>,
}

/// The options of the server that are not parameters: names, the name of the value, and what it does.
const MODES: [(&str, &str, &str); 8] = [
    ("--sentinel", "", "Run a sentinel"),
    ("--check-config", "", "Check the configuration as a start would, and exit"),
    ("--check-rdb", "FILE", "Check an RDB file and print statistics"),
    ("--check-aof", "PATH", "Check an AOF: its directory, its manifest or a single file"),
    ("--fix", "", "With --check-aof: truncate a damaged AOF to its valid part"),
    (
        "--truncate-to-timestamp",
        "SECONDS",
        "With --check-aof: remove everything written after this Unix time",
    ),
    ("-v --version", "", "Print the version"),
    ("-h --help", "", "Print help"),
];

pub fn modes() -> Vec<Argument> {
    let mode = |(names, value, help): (&str, &str, &str)| {
        let offer = if value == "SECONDS" { Offer::Nothing } else { Offer::Paths };
        let value = (!value.is_empty()).then(|| (value.to_owned(), offer));
        Argument {
            names: names.split(' ').map(String::from).collect(),
            value,
            help: help.into(),
            default: None,
            is_required: false,
        }
    };
    MODES.map(mode).into()
}

/// The parameters that have an effect.
pub fn rows() -> impl Iterator<Item = &'static Row> {
    parameters::sorted().into_iter().filter(|row| row.support() == Support::Supported)
}

/// All options of the server.
pub fn server_options() -> Vec<Argument> {
    let parameter = |row: &Row| Argument {
        names: vec![format!("--{}", row.name)],
        value: Some(("VALUE".into(), offer_of_row(row))),
        help: if row.default.is_empty() { String::new() } else { format!("default: {}", row.default) },
        default: None,
        is_required: false,
    };
    modes().into_iter().chain(rows().map(parameter)).collect()
}

fn offer_of_row(row: &Row) -> Offer {
    let words = |words: &[&str]| Offer::Words(words.iter().map(|word| word.to_string()).collect());
    match row.kind {
        Kind::Bool => words(&["yes", "no"]),
        Kind::Enum(all) | Kind::Flags(all) => words(all),
        _ if ["file", "dir", "unixsocket"].iter().any(|end| row.name.ends_with(end)) => Offer::Paths,
        _ => Offer::Nothing,
    }
}

/// The tasks of a tool follow it.
pub fn tools() -> Vec<Tool> {
    let mut all = seawall_tools::command().disable_help_subcommand(true);
    all.build();
    all.get_subcommands().flat_map(|it| [tool(it)].into_iter().chain(tasks(it))).collect()
}

fn tasks(command: &clap::Command) -> impl Iterator<Item = Tool> {
    command.get_subcommands().map(move |task| Tool { name: format!("{command} {task}"), ..tool(task) })
}

fn choice_of_task(command: &clap::Command) -> Option<Argument> {
    let names = command.get_subcommands().map(|it| it.get_name().into()).collect();
    let (value, help) = (Some(("COMMAND".into(), Offer::Words(names))), String::new());
    command.has_subcommands().then_some(Argument {
        names: Vec::new(),
        value,
        help,
        default: None,
        is_required: true,
    })
}

fn tool(command: &clap::Command) -> Tool {
    let shown = command.get_arguments().filter(|it| !it.is_hide_set()).map(argument);
    let (arguments, options) = shown.chain(choice_of_task(command)).partition(|it| it.names.is_empty());
    let about = command.get_about().map(ToString::to_string).unwrap_or_default();
    let long_about = command.get_long_about().map_or(about.clone(), ToString::to_string);
    Tool { name: command.get_name().into(), about, long_about, options, arguments }
}

fn argument(given: &clap::Arg) -> Argument {
    let long =
        given.get_long_and_visible_aliases().unwrap_or_default().into_iter().map(|name| format!("--{name}"));
    let name = given.get_value_names().map_or(given.get_id().as_str(), |names| &names[0]).to_uppercase();
    let value = given.get_action().takes_values().then(|| (name, offer_of_argument(given)));
    let default = given.get_default_values().first().filter(|_| value.is_some());
    Argument {
        names: given.get_short().map(|letter| format!("-{letter}")).into_iter().chain(long).collect(),
        default: default.map(|it| it.to_string_lossy().into_owned()),
        value,
        help: given.get_help().map(ToString::to_string).unwrap_or_default(),
        is_required: given.is_required_set(),
    }
}

fn offer_of_argument(given: &clap::Arg) -> Offer {
    let words: Vec<String> = given.get_possible_values().iter().map(|it| it.get_name().into()).collect();
    match given.get_value_hint() {
        _ if !words.is_empty() => Offer::Words(words),
        ValueHint::AnyPath | ValueHint::FilePath | ValueHint::DirPath => Offer::Paths,
        _ => Offer::Nothing,
    }
}

impl Tool {
    pub fn is_task(&self) -> bool {
        self.name.contains(' ')
    }

    /// What is offered where no option begins.
    pub fn offer(&self) -> Offer {
        let all = self.arguments.iter().filter_map(|it| it.value.as_ref()).map(|(_, offer)| offer.clone());
        all.min().unwrap_or(Offer::Nothing)
    }
}

#[test]
fn the_modes_are_those_of_the_usage() {
    let usage = seawall::config::arguments::usage("seawall");
    let options = usage.split([' ', '[', ']', '\n']).filter(|word| word.starts_with("--"));
    let mut named: Vec<&str> =
        options.filter(|it| seawall::config::rows::find(&it.as_bytes()[2..]).is_none()).collect();
    let mut listed: Vec<&str> = MODES.iter().filter_map(|(names, ..)| names.rsplit(' ').next()).collect();
    named.sort_unstable();
    named.dedup();
    listed.sort_unstable();
    assert_eq!(named, listed);
}
