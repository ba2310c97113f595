//! Scenarios as files, and the built-in ones.
//!
//! A file has one option a line, without the dashes: `nodes 5`, `fault partition 1,2 at 5 for 35`. Lines that
//! begin with `#` are comments. The first of them describes the scenario.

/// A built-in scenario.
#[derive(Clone, Copy, Debug)]
pub struct Recipe {
    /// Its name, which is given as the first word of the command line.
    pub name: &'static str,
    /// The text of its file.
    pub text: &'static str,
}

macro_rules! recipes {
    ($($name:literal)*) => {
        &[$(Recipe { name: $name, text: include_str!(concat!("../recipes/", $name, ".txt")) }),*]
    };
}

/// All built-in scenarios. docs/failovers.md shows their results.
pub const RECIPES: &[Recipe] = recipes![
    "sentinel-2013" "sentinel-inside" "sentinel-wait" "sentinel-handover" "sentinel-empty" "min-replicas-1" "min-replicas-2" "wait-2013" "single" "replicated"
    "cluster-minority" "cluster" "group" "group-2013" "strong-cluster"
    "reset-sentinels" "reset-servers" "follow-self" "replace-pods" "scale-up-down" "scale-to-one"
    "swap-roles" "restore" "rolling-restart" "two-machines"
];

/// The names of the built-in scenarios in which an operator acts.
pub const OPERATORS: &[&str] = &[
    "reset-sentinels",
    "reset-servers",
    "follow-self",
    "replace-pods",
    "scale-up-down",
    "scale-to-one",
    "swap-roles",
    "restore",
    "rolling-restart",
    "two-machines",
];

impl Recipe {
    /// Its description: the first line of the file.
    pub fn about(&self) -> &'static str {
        self.text.lines().next().map_or("", |line| line.trim_start_matches(['#', ' ']))
    }
}

/// The list of built-in scenarios, for the help text.
pub fn list() -> String {
    let lines = RECIPES.iter().map(|recipe| format!("  {:<18} {}", recipe.name, recipe.about()));
    format!(
        "The first argument can be the name of a scenario, or of a file with one option per line, without dashes\n('fault kill primary at 5 for 2'). Built-in scenarios:\n{}",
        lines.collect::<Vec<_>>().join("\n")
    )
}

/// The options in a file, as words of a command line.
pub fn options(text: &str) -> Vec<String> {
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    let option = |line: &str| match line.split_once([' ', '\t']) {
        Some((name, value)) => format!("--{name}={}", value.trim()),
        None => format!("--{line}"),
    };
    // A line may have been copied from a command.
    lines.map(|line| option(line.strip_prefix("--").unwrap_or(line))).collect()
}

/// If the first word is not an option, replaces it by the options of the built-in scenario, or of the file
/// that `read` finds under this name. Options that also follow on the command line take precedence, apart from
/// `--may-lose` and `--may-repeat`, which add to those of the file.
pub fn expand(words: Vec<String>, read: impl FnOnce(&str) -> Option<String>) -> Vec<String> {
    let Some(name) = words.first().filter(|name| !name.starts_with('-')) else { return words };
    let recipe = RECIPES.iter().find(|recipe| recipe.name == name).map(|recipe| recipe.text.to_owned());
    let Some(text) = recipe.or_else(|| read(name)) else { return words };
    let given = &words[1..];
    let name_of = |option: &str| option.split('=').next().unwrap_or_default().to_owned();
    let is_given = |option: &String| {
        !option.starts_with("--may-") && given.iter().any(|word| name_of(word) == name_of(option))
    };
    options(&text).into_iter().filter(|option| !is_given(option)).chain(given.iter().cloned()).collect()
}
