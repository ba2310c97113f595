//! Reads the configuration from environment, file, standard input and options, and finds the mistakes in its lines.

use std::path::Path;

use seawall::commands;
use seawall::config::arguments::{COMMAND_LINE, STANDARD_INPUT, Sources};
use seawall::config::{Config, ConfigError, Rename};
use seawall::engine::access::is_absent;
use seawall::runtime::tokio::{host, input};

use super::files::{self, Writable};
use super::spelling::{tool_hint, with_suggestion};
use super::{otel, sentinel};

/// A lower `maxmemory` was probably meant in another unit.
const MAXMEMORY_MIN: u64 = 1 << 20;

/// A configuration, and what there is to say of it.
pub struct Loaded {
    pub config: Config,
    /// Absolute path; empty for none.
    pub config_file: String,
    /// Whether nobody gave a file or an option.
    pub is_default: bool,
    pub warnings: Vec<String>,
}

/// The configuration, and the texts of its mistakes. It stops looking at `mistakes_max`. `writable` tests the file in
/// which a sentinel keeps its state. The error says that a source cannot be read.
pub fn load(
    sources: &Sources,
    writable: Writable,
    mistakes_max: usize,
) -> Result<(Loaded, Vec<String>), String> {
    let (texts, mut loaded) = (texts(sources)?, before_lines(sources)?);
    let mut mistakes = apply(&mut loaded, &texts, mistakes_max);
    mistakes.extend(
        wrong_renames(&loaded.config).into_iter().chain(wrong_users(&loaded.config)).map(with_suggestion),
    );
    if sources.is_sentinel && mistakes.len() < mistakes_max {
        match sentinel::prepare(&mut loaded.config, &loaded.config_file, writable) {
            Ok(warnings) => loaded.warnings.extend(warnings.iter().map(ToString::to_string)),
            Err(mistake) => mistakes.push(mistake),
        }
        mistakes.extend(sentinel::wrong_directives(&loaded.config).take(mistakes_max).map(with_suggestion));
    }
    loaded.warnings.extend(small_maxmemory(&loaded.config));
    Ok((loaded, mistakes))
}

fn before_lines(sources: &Sources) -> Result<Loaded, String> {
    let mut config = if sources.is_sentinel { Config::of_sentinel() } else { Config::default() };
    let path =
        sources.file.as_ref().map(|file| host::absolute_path(Path::new(file)).map_err(unreadable(file)));
    let config_file = path.transpose()?.unwrap_or_default().display().to_string();
    let (environment, warnings) = otel::read();
    config.trace_environment = environment;
    Ok(Loaded { config, config_file, is_default: *sources == Sources::default(), warnings })
}

fn unreadable(file: &str) -> impl Fn(std::io::Error) -> String {
    move |e| format!("Fatal error, can't open config file '{file}': {e}{}", tool_hint(file))
}

/// The name and the text of each source. Later ones win.
fn texts(sources: &Sources) -> Result<Vec<(&str, Vec<u8>)>, String> {
    // Images set it, because charts start the program without their entry point.
    let is_unprotected = host::variable("SEAWALL_PROTECTED_MODE").is_some_and(|value| value == "no");
    let mut texts = Vec::from_iter(is_unprotected.then(|| ("(environment)", b"protected-mode no".to_vec())));
    if let Some(file) = &sources.file {
        texts.push((file.as_str(), input::read(Path::new(file)).map_err(unreadable(file))?));
    }
    if sources.stdin {
        let text = input::read_standard_input().map_err(|e| format!("Can't read standard input: {e}"))?;
        texts.push((STANDARD_INPUT, text));
    }
    texts.push((COMMAND_LINE, sources.directives.clone()));
    Ok(texts)
}

/// Applies the texts, and the files that they name. Returns the mistakes.
fn apply(loaded: &mut Loaded, texts: &[(&str, Vec<u8>)], mistakes_max: usize) -> Vec<String> {
    let texts: Vec<(&str, &[u8])> = texts.iter().map(|(source, text)| (*source, text.as_slice())).collect();
    let mut empty_files = Vec::new();
    let mut read = |name: &str| {
        let found = files::included(name)?;
        empty_files.extend(found.iter().filter(|(_, text)| text.is_empty()).map(|(name, _)| name.clone()));
        Ok(found)
    };
    let (warnings, errors) = loaded.config.load_whole(&texts, &mut read, mistakes_max);
    loaded.warnings.extend(warnings.iter().map(ToString::to_string));
    errors
        .into_iter()
        .map(with_suggestion)
        .chain(files::check_acl_pipe(&loaded.config, &empty_files).err())
        .collect()
}

/// Only the command table can tell whether the rules of users name what exists.
fn wrong_users(config: &Config) -> Vec<ConfigError> {
    let table = commands::table_for(config);
    // Rules may name the commands of modules, so the node checks them when it has loaded those.
    config.wrong_users(&|rule| if config.loadable.lines.is_empty() { table.check_rule(rule) } else { Ok(()) })
}

/// Only the command table can tell whether `rename-command` makes sense.
fn wrong_renames(config: &Config) -> Vec<ConfigError> {
    let (servers, mut table) = (commands::table(), commands::table_for(config));
    let apply = |Rename { from, to, place }: &Rename| match table.find(from) {
        _ if is_absent(from) => None,
        // A sentinel has few commands. To hide one that only servers have changes nothing.
        None if config.sentinel.is_some() && servers.find(from).is_some() => None,
        None => Some(place.error("No such command in rename-command")),
        Some(_) => (!table.rename(from, to)).then(|| place.error("Target command name already exists")),
    };
    config.renames.iter().filter_map(apply).collect()
}

fn small_maxmemory(config: &Config) -> Option<String> {
    let limit = Some(config.maxmemory_bytes).filter(|limit| (1..MAXMEMORY_MIN).contains(limit))?;
    Some(format!(
        "WARNING: You specified a maxmemory value that is less than 1MB (current value is {limit} bytes). Are you sure \
         this is what you really want?"
    ))
}
