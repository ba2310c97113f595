//! Turns the log lines of a run's thread into events.

use std::cell::Cell;
use std::fmt::{self, Write};
use std::sync::LazyLock;

use tracing::dispatcher::{self, DefaultGuard, Dispatch};
use tracing::field::Field;
use tracing::level_filters::LevelFilter;
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Level, Metadata, Subscriber};

use super::{What, note, servers, sink};

/// The line of a server that has loaded its files.
const READY: &str = "Ready to accept connections";
/// The line of a replica that has loaded a snapshot. A whole resync may take one poll, so no state need show it.
const RESYNCED: &str = "MASTER <-> REPLICA sync: Finished with success";

/// With only one dispatcher alive, `tracing` lets the first thread that reaches a line decide for all whether that
/// line is wanted. A run that is not recorded would then switch lines off for one that is.
static SECOND: LazyLock<Dispatch> = LazyLock::new(|| Dispatch::new(Lines { is_recorded: false }));

thread_local!(static READER: Cell<fn(&str)> = const { Cell::new(|_| ()) });

/// Passes the servers' log lines on while the result lives, also in a run that is not recorded.
#[doc(hidden)]
pub fn read_log(reader: fn(&str)) -> Option<DefaultGuard> {
    READER.set(reader);
    (!sink::is_detailed()).then(|| install(Lines { is_recorded: false }))
}

/// Catches this thread's log lines while the result lives.
pub(super) fn catch() -> DefaultGuard {
    install(Lines { is_recorded: true })
}

fn install(lines: Lines) -> DefaultGuard {
    LazyLock::force(&SECOND);
    dispatcher::set_default(&Dispatch::new(lines))
}

struct Lines {
    is_recorded: bool,
}

impl Subscriber for Lines {
    /// Spans are the executor's. Counted names have events of their own.
    fn enabled(&self, about: &Metadata<'_>) -> bool {
        let is_wanted = if self.is_recorded {
            about.target() != "seawall_sim::simulation"
        } else {
            !about.target().starts_with("seawall_sim")
        };
        about.is_event() && *about.level() <= Level::INFO && is_wanted
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(LevelFilter::INFO)
    }

    fn event(&self, event: &Event<'_>) {
        let mut line = String::new();
        event.record(&mut |field: &Field, value: &dyn fmt::Debug| {
            let _ = match field.name() {
                "message" => write!(line, " {value:?}"),
                // These repeat the message for programs.
                name if name.starts_with("log.") => Ok(()),
                name => write!(line, " {name}={value:?}"),
            };
        });
        READER.get()(&line);
        match line.trim() {
            _ if !self.is_recorded => return,
            READY => servers::on_ready(),
            RESYNCED => servers::on_full_resync(),
            _ => {}
        }
        note(|| What::Log(line.trim().to_owned()));
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}
