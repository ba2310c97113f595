//! Finds the mistakes in a user's transcript before it is played. Pure.

use seawall_config::{Config, ConfigError};
use seawall_ha::sentinel::Sentinel;
use seawall_runtime::Monotonic;
use seawall_transcript::{Identity, SIMULATOR, Script, Step};

use super::commands;
use super::file_commands::FileCommands;
use super::layout::{Kind, Layout, Member};

/// The text without what editors and habits add. Every line keeps its number.
pub(super) fn tidy(text: &str) -> String {
    text.lines().map(|line| tidy_line(line.trim_start()) + "\n").collect()
}

fn tidy_line(line: &str) -> String {
    let is_boolean = matches!(line.split_whitespace().next(), Some("#t" | "#f"));
    match line.split_at_checked(1) {
        // An error may end with a space.
        Some(("-", _)) => line.into(),
        Some(("#", _)) if !is_boolean => "#".into(),
        Some(("!", command)) if command.trim_start().starts_with(char::is_alphabetic) => {
            format!("! {}", command.trim())
        }
        _ => line.trim_end().into(),
    }
}

/// An error begins with the line number, or with a space if it has none.
pub(super) fn check(script: &Script, layout: Option<&Layout>) -> Result<(), String> {
    if !script.is_for(&Identity::ours()) {
        return Err(" its `only` line leaves Seawall out".into());
    }
    script.check()?;
    script
        .steps
        .iter()
        .try_for_each(|step| check_step(step, layout).map_err(|why| format!("{}: {why}", step.line + 1)))?;
    check_files(script, layout).map_err(|error| locate(&error, script))
}

fn check_step(step: &Step, layout: Option<&Layout>) -> Result<(), String> {
    let (client, member) = (&step.client, Member::parse(&step.client));
    match layout {
        None if client == SIMULATOR || member.is_some() => Err("this needs a `topology` line".into()),
        None => Ok(()),
        Some(_) if client == SIMULATOR => check_command(&step.words()?),
        Some(layout) if member.is_some_and(|member| layout.has(member)) => Ok(()),
        Some(layout) if layout.kind == Kind::Group && is_client_of_group(client, layout) => Ok(()),
        Some(_) => Err(format!(
            "'{client}' is no server (n0, n1, ...) and no sentinel (s0, s1, ...) of the topology"
        )),
    }
}

fn is_client_of_group(client: &str, layout: &Layout) -> bool {
    match Member::parse(client) {
        Some(Member::Sentinel(number)) => layout.has(Member::Server(number)),
        _ => client.starts_with("primary"),
    }
}

fn check_command(words: &[Vec<u8>]) -> Result<(), String> {
    let Some(name) = words.first().map(|name| String::from_utf8_lossy(name).to_lowercase()) else {
        return Ok(());
    };
    if !commands::NAMES.split(' ').chain(FileCommands::NAMES).any(|known| known == name) {
        return Err(format!("the simulator has no command `{name}`"));
    }
    if name == "on" { check_command(words.get(2..).unwrap_or_default()) } else { Ok(()) }
}

fn check_files(script: &Script, layout: Option<&Layout>) -> Result<(), ConfigError> {
    let Some(layout) = layout else {
        // A variable stands for a port.
        let lines = script.others.iter().map(|(_, line)| line).chain(&script.options);
        return lines
            .filter(|line| !line.contains("${"))
            .try_for_each(|line| load(Config::default(), line).map(drop));
    };
    layout.servers.iter().try_for_each(|text| load(Config::default(), text).map(drop))?;
    layout.sentinels.iter().try_for_each(|text| {
        Sentinel::load(&load(Config::of_sentinel(), text)?, String::new(), 0, Monotonic::default()).map(drop)
    })
}

fn load(mut config: Config, text: &str) -> Result<Config, ConfigError> {
    config.load("a transcript", text.as_bytes(), &mut |_| Ok(Vec::new()))?;
    Ok(config)
}

/// The error with the line of the transcript that it is about, if that can be found.
fn locate(error: &ConfigError, script: &Script) -> String {
    let number = script.lines.iter().position(|line| line.ends_with(&error.place.text));
    let number = number.map(|number| format!("{}:", number + 1)).unwrap_or_default();
    format!("{number} '{}': {}", error.place.text, error.reason)
}
