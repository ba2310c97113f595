//! The log: events of `tracing`, written as lines.
//!
//! As in Redis, the file is opened for each line, so it may be moved away at any time.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "src/runtime is where the operating system may be used"
)]

use std::fmt;
use std::io::{self, Write};
use std::os::fd::AsFd;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU8, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};

use tracing::{Event, Level, Subscriber};
use tracing_subscriber::fmt::format::{FormatEvent, FormatFields, Writer};
use tracing_subscriber::fmt::{FmtContext, MakeWriter};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::{Layer, filter};

use super::crash;
use super::log_line::Head;
pub use super::log_line::{Format, Timestamps};

/// How much is logged. The levels are those of Redis.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[repr(u8)]
pub enum Verbosity {
    /// Only what is important or wrong.
    Warning,
    /// What an operator wants to know.
    Notice,
    /// Many details that are rarely useful.
    Verbose,
    /// Everything.
    Debug,
    /// Nothing is logged.
    Nothing,
}

static VERBOSITY: AtomicU8 = AtomicU8::new(Verbosity::Notice as u8);
static FORMATS: Mutex<(Format, Timestamps)> = Mutex::new((Format::Legacy, Timestamps::Legacy));
static LOG_FILE: OnceLock<Option<PathBuf>> = OnceLock::new();

/// Starts logging to a file, or to standard output.
pub fn start(file: Option<PathBuf>, verbosity: Verbosity) {
    set_verbosity(verbosity);
    // Only the first call has an effect; a process starts its log once.
    let _ = LOG_FILE.set(file);
    let lines = tracing_subscriber::fmt::layer().event_format(Line).with_ansi(false).with_writer(Target);
    let enabled = filter::dynamic_filter_fn(|metadata, _| is_logged(*metadata.level()));
    let _ = tracing::subscriber::set_global_default(
        tracing_subscriber::registry().with(lines.with_filter(enabled)),
    );
}

/// Lets a crash by a signal leave a last line in the log, which must have been started.
#[doc(hidden)]
pub fn report_crashes() {
    crash::note_zone(&chrono::Local::now());
    crash::install(LOG_FILE.get().and_then(Option::as_deref), || {
        let (format, timestamps) = FORMATS.try_lock().map(|formats| *formats).unwrap_or_default();
        is_logged(Level::ERROR).then(|| crash::Style { format, timestamps, role: role_names() })
    });
}

/// Changes how much is logged (CONFIG SET loglevel).
pub fn set_verbosity(verbosity: Verbosity) {
    VERBOSITY.store(verbosity as u8, Ordering::Relaxed);
}

/// Changes the format of lines.
pub fn set_format(format: Format, timestamps: Timestamps) {
    *FORMATS.lock().unwrap_or_else(PoisonError::into_inner) = (format, timestamps);
}

fn is_logged(level: Level) -> bool {
    let verbosity = VERBOSITY.load(Ordering::Relaxed);
    verbosity != Verbosity::Nothing as u8 && verbosity_of(level) as u8 <= verbosity
}

fn verbosity_of(level: Level) -> Verbosity {
    match level {
        Level::ERROR | Level::WARN => Verbosity::Warning,
        Level::INFO => Verbosity::Notice,
        Level::DEBUG => Verbosity::Verbose,
        Level::TRACE => Verbosity::Debug,
    }
}

fn level_names(level: Level) -> (char, &'static str) {
    match verbosity_of(level) {
        Verbosity::Warning => ('#', "warning"),
        Verbosity::Notice => ('*', "notice"),
        Verbosity::Verbose => ('-', "verbose"),
        Verbosity::Debug | Verbosity::Nothing => ('.', "debug"),
    }
}

/// Opens the destination of a line.
struct Target;

impl<'a> MakeWriter<'a> for Target {
    type Writer = Box<dyn Write>;

    fn make_writer(&'a self) -> Box<dyn Write> {
        let Some(Some(path)) = LOG_FILE.get() else { return standard_output() };
        match std::fs::OpenOptions::new().append(true).create(true).open(path) {
            Ok(file) => Box::new(file),
            Err(_) => Box::new(io::sink()),
        }
    }
}

/// The letter for the node's role, which each line shows.
static ROLE: AtomicU8 = AtomicU8::new(b'M');

/// Sets the role that lines show.
pub(super) fn tell_role(is_replica: bool) {
    ROLE.store(if is_replica { b'S' } else { b'M' }, Ordering::Relaxed);
}

/// Lets lines show that this is a sentinel.
pub fn tell_sentinel() {
    ROLE.store(b'X', Ordering::Relaxed);
}

/// This process is a fork. It waits for no lock, which another thread of its parent may have held.
#[doc(hidden)]
pub fn tell_child() {
    ROLE.store(b'C', Ordering::Relaxed);
}

fn is_child() -> bool {
    ROLE.load(Ordering::Relaxed) == b'C'
}

fn standard_output() -> Box<dyn Write> {
    match is_child().then(|| io::stdout().as_fd().try_clone_to_owned()) {
        None => Box::new(io::stdout()),
        Some(Ok(descriptor)) => Box::new(std::fs::File::from(descriptor)),
        Some(Err(_)) => Box::new(io::sink()),
    }
}

/// Lets the report of a crash name the loaded modules, and the command of theirs that its thread runs.
#[doc(hidden)]
pub fn tell_modules(names: String, command: fn() -> Option<&'static str>) {
    *crash::MODULES.lock().unwrap_or_else(PoisonError::into_inner) = Some((names, command));
}

fn role_names() -> (char, &'static str) {
    match ROLE.load(Ordering::Relaxed) {
        b'S' => ('S', "replica"),
        b'C' => ('C', "child"),
        b'X' => ('X', "sentinel"),
        _ => ('M', "primary"),
    }
}

/// Formats an event as a line.
struct Line;

impl<S, N> FormatEvent<S, N> for Line
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(&self, _: &FmtContext<'_, S, N>, mut line: Writer<'_>, event: &Event<'_>) -> fmt::Result {
        let (format, timestamps) = match is_child() {
            true => FORMATS.try_lock().map(|formats| *formats).unwrap_or_default(),
            false => *FORMATS.lock().unwrap_or_else(PoisonError::into_inner),
        };
        let now = chrono::Local::now();
        crash::note_zone(&now);
        let (timestamp, level) = (timestamps.write(now), level_names(*event.metadata().level()));
        format.write(
            &mut line,
            Head { pid: std::process::id(), role: role_names(), timestamp, level },
            event,
        )?;
        writeln!(line)
    }
}
