//! What a sentinel needs before it starts: a file that it can write, and directives that make sense.

use std::path::{Path, PathBuf};

use seawall::config::{Config, Warning};
use seawall::runtime::tokio::Tokio;
use seawall::runtime::tokio::{host, input};
use seawall::runtime::{Monotonic, Runtime};
use seawall::sentinel::Sentinel;

use super::files::Writable;
use super::spelling::with_suggestion;

/// Directives that name a script, and Redis's error if there is none.
const SCRIPTS: [(&[u8], &str); 2] = [
    (b"notification-script", "Notification script seems non existing or non executable."),
    (b"client-reconfig-script", "Client reconfiguration script seems non existing or non executable."),
];

/// Reads the state, if it has a file of its own, and checks all directives. The error is a text for the operator.
pub fn prepare(config: &mut Config, config_file: &str, writable: Writable) -> Result<Vec<Warning>, String> {
    let own_file = config.part_from_state();
    let file = own_file.clone().unwrap_or_else(|| PathBuf::from(config_file));
    require_writable(&file, writable)?;
    let warnings = own_file
        .filter(|file| host::exists(file))
        .map_or(Ok(Vec::new()), |file| load_state(config, &file))?;
    // The node does this again. But a process in the background cannot show what is wrong.
    Sentinel::load(config, String::new(), 0, Monotonic(0)).map_err(with_suggestion)?;
    check_scripts(config)?;
    Ok(warnings)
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
    config.load_state(&name, &text, &mut super::files::included).map_err(|e| e.to_string())
}

fn check_scripts(config: &Config) -> Result<(), String> {
    for directive in config.sentinel.iter().flatten() {
        let [name, _, path] = directive.words.as_slice() else { continue };
        let script = SCRIPTS.iter().find(|(script, _)| script.eq_ignore_ascii_case(name));
        let path = config.in_directory(&String::from_utf8_lossy(path));
        if let Some((_, reason)) = script.filter(|_| !host::is_executable(&path)) {
            return Err(directive.place.error(*reason).to_string());
        }
    }
    Ok(())
}
