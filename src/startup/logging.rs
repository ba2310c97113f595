//! Puts the parameters of the log into force.

use std::path::PathBuf;

use seawall::config::{Config, LogLevel};
use seawall::runtime::tokio::host;
use seawall::runtime::tokio::log::{self, Format, Timestamps, Verbosity};

use super::files::Writable;

/// The file to log to, which can be written to; `None` for standard output.
pub fn file(config: &mut Config, writable: Writable) -> Result<Option<PathBuf>, String> {
    if config.logfile == "stdout" {
        // The name of standard output until Redis 2.6.
        config.logfile.clear();
    }
    if config.logfile.is_empty() {
        return Ok(None);
    }
    let file = PathBuf::from(&config.logfile);
    if let Err(e) = writable(&file) {
        let reason = format!("Can't open the log file: {}", host::reason(&e));
        return Err(config.refusal("logfile", reason + ". Create its directory, or set another file"));
    }
    Ok(Some(file))
}

pub fn start(file: Option<PathBuf>, config: &Config) {
    if config.sentinel.is_some() {
        log::tell_sentinel();
    }
    apply(config);
    log::start(file, verbosity(config.loglevel));
    log::report_crashes();
}

/// Sets level and format.
pub fn apply(config: &Config) {
    let value = |name: &str| config.get(&[name.as_bytes()]).pop().unwrap_or_default().1;
    let format = match &value("log-format")[..] {
        b"json" => Format::Json,
        b"logfmt" => Format::Logfmt,
        _ => Format::Legacy,
    };
    let timestamps = match &value("log-timestamp-format")[..] {
        b"iso8601" => Timestamps::Iso8601,
        b"milliseconds" => Timestamps::Milliseconds,
        _ => Timestamps::Legacy,
    };
    log::set_format(format, timestamps);
    log::set_verbosity(verbosity(config.loglevel));
}

fn verbosity(level: LogLevel) -> Verbosity {
    match level {
        LogLevel::Debug => Verbosity::Debug,
        LogLevel::Verbose => Verbosity::Verbose,
        LogLevel::Notice => Verbosity::Notice,
        LogLevel::Warning => Verbosity::Warning,
        LogLevel::Nothing => Verbosity::Nothing,
    }
}
