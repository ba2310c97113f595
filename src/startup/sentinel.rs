//! What a sentinel needs before it starts: a file that it can write, and directives that make sense.

use std::path::{Path, PathBuf};

use seawall::config::{Config, ConfigError, Place, SentinelDirective, Warning};
use seawall::runtime::tokio::Tokio;
use seawall::runtime::tokio::{host, input};
use seawall::runtime::{Monotonic, Runtime};
use seawall::sentinel::Sentinel;

use super::files::Writable;

/// Directives that name a script, and Redis's error if there is none.
const SCRIPTS: [(&[u8], &str); 2] = [
    (b"notification-script", "Notification script seems non existing or non executable."),
    (b"client-reconfig-script", "Client reconfiguration script seems non existing or non executable."),
];

/// Reads the state, if it has a file of its own. The error is a text for the operator.
pub fn prepare(config: &mut Config, config_file: &str, writable: Writable) -> Result<Vec<Warning>, String> {
    let own_file = config.part_from_state();
    let file = own_file.clone().unwrap_or_else(|| PathBuf::from(config_file));
    require_writable(&file, writable)?;
    own_file.filter(|file| host::exists(file)).map_or(Ok(Vec::new()), |file| load_state(config, &file))
}

/// The node checks the directives again. But a process in the background cannot show what is wrong.
pub fn wrong_directives(config: &Config) -> impl Iterator<Item = ConfigError> {
    let mut rest = Some(config.clone());
    std::iter::from_fn(move || {
        let config = rest.take()?;
        let error = Sentinel::load(&config, String::new(), 0, Monotonic(0))
            .and_then(|_| check_scripts(&config))
            .err()?;
        rest = without(config, &error.place);
        Some(error)
    })
}

/// Removes a wrong directive. With the only `monitor` line of a primary go the lines that would fail for lack of it.
fn without(mut config: Config, wrong: &Place) -> Option<Config> {
    let all = config.sentinel.as_mut()?;
    let removed = all.remove(all.iter().position(|it| it.place == *wrong)?);
    let has_same_name = |it: &SentinelDirective| it.words.get(1) == removed.words.get(1);
    let is_monitor =
        |it: &SentinelDirective| it.words.first().is_some_and(|word| word.eq_ignore_ascii_case(b"monitor"));
    if is_monitor(&removed) && !all.iter().any(|it| is_monitor(it) && has_same_name(it)) {
        all.retain(|it| !has_same_name(it));
    }
    Some(config)
}

fn require_writable(file: &Path, writable: Writable) -> Result<(), String> {
    if file.as_os_str().is_empty() {
        return Err(
            "Sentinel needs config file on disk to save state. Exiting... Name it as the first argument."
                .to_owned(),
        );
    }
    let opened = match input::is_stream(file) {
        true => Err(std::io::Error::other("it is not a regular file")),
        false => writable(file),
    };
    opened.map_err(|e| {
        let reason = host::reason(&e);
        format!(
            "Sentinel config file {} is not writable: {reason}. Exiting... Make it writable, or set 'sentinel \
             state-config-file' to a file that is",
            file.display()
        )
    })
}

fn load_state(config: &mut Config, file: &Path) -> Result<Vec<Warning>, String> {
    let name = file.display().to_string();
    let text = Tokio::read_file(file).map_err(|e| format!("can't read {name}: {}", host::reason(&e)))?;
    config
        .load_state(&name, &text, &mut super::files::included, |host| Tokio::look_up(host).ok())
        .map_err(|e| e.to_string())
}

fn check_scripts(config: &Config) -> Result<(), ConfigError> {
    for directive in config.sentinel.iter().flatten() {
        let [name, _, path] = directive.words.as_slice() else { continue };
        let script = SCRIPTS.iter().find(|(script, _)| script.eq_ignore_ascii_case(name));
        let path = config.in_directory(&String::from_utf8_lossy(path));
        if let Some((_, reason)) = script.filter(|_| !host::is_executable(&path)) {
            return Err(directive.place.error(*reason));
        }
    }
    Ok(())
}
