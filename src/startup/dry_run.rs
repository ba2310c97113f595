//! `--check-config`: what a start checks, without listening and without changing or creating anything.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use seawall::config::{Config, Sources, Warning};
use seawall::node::{check_config, check_data_files, flex_warnings};
use seawall::runtime::tokio::{Tokio, host};

use super::{Loaded, check_platform, enter_first_directory, files, loading, logging, pid_file};

/// A file with more is probably no configuration.
const MISTAKES_MAX: usize = 100;

/// The warnings and the verdict. The error lists the mistakes, in the words with which a start would end.
pub fn check(sources: &Sources) -> Result<String, String> {
    let (mut loaded, mut mistakes) = loading::load(sources, host::check_writable, MISTAKES_MAX)?;
    mistakes.extend(on_this_machine(&mut loaded.config, mistakes.is_empty()));
    if mistakes.is_empty() {
        Ok(warnings(loaded) + "The configuration is valid.")
    } else {
        Err(listed(mistakes))
    }
}

/// Addresses and files depend on several lines, so they are checked only if all lines were understood.
fn on_this_machine(config: &mut Config, is_understood: bool) -> Vec<String> {
    if let Err(mistake) = enter_first_directory(config) {
        return vec![mistake];
    }
    let mut mistakes = Vec::from_iter(logging::file(config, host::check_writable).err());
    mistakes.extend(check_platform(config).err());
    mistakes.extend(missing_modules(config));
    if is_understood {
        mistakes.extend(files::keep_tls_pipes(config).and_then(|()| check_addresses(config)).err());
        mistakes.extend(check_files(config).and_then(|()| check_data(config)).err());
    }
    mistakes
}

/// No code of a module runs here. The system searches its own directories for a name without a slash.
fn missing_modules(config: &Config) -> impl Iterator<Item = String> {
    let is_missing = |path: &[u8]| {
        path.contains(&b'/') && !host::exists(&config.in_directory(&String::from_utf8_lossy(path)))
    };
    let missing = config.loadable.lines.iter().filter(move |line| is_missing(&line.path));
    missing.map(|line| line.place.error("Can't load the module: No such file or directory").to_string())
}

fn listed(mut mistakes: Vec<String>) -> String {
    let (is_cut, mut seen) = (mistakes.len() >= MISTAKES_MAX, BTreeSet::new());
    mistakes.truncate(MISTAKES_MAX);
    mistakes.retain(|mistake| seen.insert(mistake.clone()));
    match mistakes.len() {
        _ if is_cut => mistakes.push("The check has stopped here. There may be more mistakes.".into()),
        1 => {}
        count => mistakes.push(format!("The configuration has {count} mistakes.")),
    }
    mistakes.join("\n\n")
}

fn warnings(Loaded { config, is_default, warnings, .. }: Loaded) -> String {
    let no_file = is_default.then(|| "No file was named, so only the defaults were checked.".to_owned());
    let all = warnings.into_iter().chain(no_file).chain(later_failures(&config));
    let all = all.chain(flex_warnings::<Tokio>(&config)).chain(memory_warning(&config));
    let all = all.chain(unchecked_lines(&config));
    all.map(|warning| format!("Warning: {}\n", warning.trim_start_matches("WARNING: "))).collect()
}

fn unchecked_lines(config: &Config) -> impl Iterator<Item = String> {
    let reason = "was not checked. The start fails unless a loaded module has this parameter";
    config
        .loadable
        .unclaimed
        .iter()
        .map(move |line| Warning { place: line.place.clone(), reason }.to_string())
}

fn memory_warning(config: &Config) -> Option<String> {
    let machine = Some(host::system_memory_bytes()).filter(|bytes| *bytes > 0);
    config.memory_warning(machine.into_iter().chain(host::memory_limit_bytes()).min()?)
}

fn check_addresses(config: &Config) -> Result<(), String> {
    let needed = check_config::<Tokio>(config).map_err(|e| e.to_string())?;
    match needed.iter().find(|address| !host::has_address(address.ip())) {
        Some(address) => Err(format!(
            "Could not listen on {address}: this machine does not have that address. Change 'bind' or 'http-bind', or put '-' \
             before the address to make it optional."
        )),
        None => Ok(()),
    }
}

/// The files without which a node does not start.
fn check_files(config: &Config) -> Result<(), String> {
    if !config.unixsocket.is_empty() {
        check_beside("Can't create the Unix socket", &config.in_directory(&config.unixsocket))?;
    }
    if let Some(file) = config.audit_path() {
        host::check_writable(&file).map_err(about("Can't open the audit log", &file))?;
    }
    if config.has_bus() {
        check_beside("Can't write cluster-config-file", &config.in_directory(&config.cluster.config_file))?;
    }
    match config.in_directory(&config.appenddirname) {
        _ if !config.appendonly => Ok(()),
        aof if host::exists(&aof) => {
            host::check_directory(&aof).map_err(about("Can't create files in", &aof))
        }
        aof => check_beside("Can't open or create append-only dir", &aof),
    }
}

/// Files that Redis has written often belong to another user.
fn check_data(config: &Config) -> Result<(), String> {
    let written = check_data_files::<Tokio>(config).map_err(|e| e.to_string())?;
    written.iter().try_for_each(|file| host::check_writable(file).map_err(about("Can't write to", file)))
}

/// What does not stop a start, but would fail.
fn later_failures(config: &Config) -> impl Iterator<Item = String> {
    let saves =
        config.sentinel.is_none() && config.get(&[b"save"]).iter().any(|(_, points)| !points.is_empty());
    let rdb = saves.then(|| check_beside("Can't save", &config.in_directory(&config.dbfilename)));
    let pid = pid_file(config)
        .map(|file| host::check_writable(&file).map_err(about("Can't write the PID file", &file)));
    rdb.into_iter().chain(pid).filter_map(Result::err)
}

/// Whether something new can be created in the directory of this path.
fn check_beside(what: &str, path: &Path) -> Result<(), String> {
    host::check_directory(path.parent().unwrap_or(path)).map_err(about(what, path))
}

fn about(what: &str, path: &Path) -> impl Fn(io::Error) -> String {
    move |e| format!("{what} {}: {}", path.display(), host::reason(&e))
}
