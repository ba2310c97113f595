//! The loaded triggers, and their counts.

use std::time::Duration;

use seawall_base::time::Monotonic;

use super::failures::FailedRuns;
use super::filter::EventFilter;
use super::progress::Unanswered;
use super::queue::{OldValue, Queue};
use crate::clients::session::Session;
use crate::scripting::lua::{CodeId, LibraryFunction, LibraryTrigger, OldForm};
use crate::{Engine, Failure};

/// Each event is compared with all triggers.
const TRIGGERS_MAX: usize = 256;
const LOG_INTERVAL: Duration = Duration::from_secs(1);
const ERROR_BYTES_MAX: usize = 1024;

const BAD_EVENT: Failure = Failure::fixed(
    "ERR The event of a trigger must be __keyspace@DB__:KEY-PATTERN or __keyevent@DB__:EVENT-PATTERN, where DB is a \
     number or *",
);
const FUTILE_EVENT: Failure = Failure::fixed(
    "ERR Name one event, in lower case. The events evicted, keymiss, new, overwritten and type_changed fire no trigger",
);

/// A trigger, with its counts since its library was loaded at this node.
#[derive(Debug)]
pub struct Trigger {
    pub callback: LibraryFunction,
    /// The pattern, as the library has given it.
    pub event: Vec<u8>,
    pub calls: u64,
    pub failures: u64,
    pub last_error: Option<Vec<u8>>,
    pub(super) filter: EventFilter,
    /// How often it has exceeded its limit in the present batch.
    pub(super) overruns: u32,
    library: Vec<u8>,
    logged_at: Option<Monotonic>,
}

impl Trigger {
    fn new(library: &[u8], registered: &LibraryTrigger) -> Result<Trigger, Failure> {
        let LibraryTrigger { callback, event } = registered.clone();
        let filter = EventFilter::parse(&event).ok_or(BAD_EVENT)?;
        if filter.is_futile() {
            return Err(FUTILE_EVENT);
        }
        let (library, last_error, logged_at) = (library.to_vec(), None, None);
        Ok(Trigger {
            callback,
            event,
            filter,
            library,
            last_error,
            logged_at,
            calls: 0,
            failures: 0,
            overruns: 0,
        })
    }

    /// Fails if it would never run. Earlier releases have stored such triggers, so only FUNCTION LOAD asks.
    pub(crate) fn check_event(&self) -> Result<(), Failure> {
        let (name, event) = (self.callback.name.escape_ascii(), self.event.escape_ascii());
        match self.filter.names_known_event() {
            true => Ok(()),
            false => Err(Failure::new(format!(
                "ERR Trigger {name} would never run: no keyspace event matches '{event}'"
            ))),
        }
    }

    pub(super) fn wants_old_value(&self) -> bool {
        self.callback.flags.iter().any(|flag| flag == b"old-value")
    }

    /// Counts a failure. Returns its text if the log is to get a line.
    pub(super) fn on_failure(&mut self, error: &[u8], now: Monotonic) -> Option<String> {
        self.failures += 1;
        let error = self.last_error.insert(error[..error.len().min(ERROR_BYTES_MAX)].to_vec());
        let is_due = self.logged_at.is_none_or(|at| now >= at + LOG_INTERVAL);
        self.logged_at = if is_due { Some(now) } else { self.logged_at };
        is_due.then(|| String::from_utf8_lossy(error).replace(char::is_control, " "))
    }
}

/// The triggers of all libraries.
#[derive(Debug, Default)]
pub struct Triggers {
    /// Since the start, also of triggers that are gone.
    pub calls: u64,
    pub failures: u64,
    pub failed_runs: FailedRuns,
    /// Sorted by name.
    pub(super) loaded: Vec<Trigger>,
    pub(super) queue: Queue,
    /// The session of their commands. It is among the sessions only while they run, so no list of clients shows it.
    pub(super) session: Option<Session>,
    /// While they run: the size that the keyspace may reach.
    pub(super) keyspace_bytes_max: Option<usize>,
    /// The present events are those of an expiry.
    pub(super) is_expiring: bool,
    /// The fields or members whose expiry is about to be reported.
    pub(super) expired_fields: Option<Box<OldValue>>,
    /// While it is set, the suspended script stands for these triggers.
    pub(super) unanswered: Option<Box<Unanswered>>,
    has_had_any: bool,
}

impl Triggers {
    pub fn of(engine: &Engine) -> &Triggers {
        &engine.triggers
    }

    #[inline(always)]
    pub fn is_empty(&self) -> bool {
        self.loaded.is_empty()
    }

    pub fn all(&self) -> &[Trigger] {
        &self.loaded
    }

    pub fn of_library<'a>(&'a self, library: &'a [u8]) -> impl Iterator<Item = &'a Trigger> {
        self.loaded.iter().filter(move |trigger| trigger.library == library)
    }

    /// Whether the present command is called by a trigger.
    #[inline(always)]
    pub fn is_running(&self) -> bool {
        self.keyspace_bytes_max.is_some()
    }

    /// While triggers run: by how much they may still let the keyspace grow. Only this protects the process from them.
    #[inline]
    pub(crate) fn growth_bytes_max(engine: &Engine) -> Option<usize> {
        engine.triggers.keyspace_bytes_max.map(|most| most.saturating_sub(engine.keyspace.memory_bytes()))
    }

    pub(crate) fn queued_bytes(&self) -> usize {
        self.queue.bytes()
    }

    #[inline(always)]
    pub(crate) fn has_queued(&self) -> bool {
        !self.queue.is_empty()
    }

    pub(crate) fn is_suspended(&self) -> bool {
        self.unanswered.is_some()
    }

    /// Lets the next event, which must be that of their expiry, carry the names of these fields or members.
    pub(crate) fn note_expired_fields(&mut self, names: &[Vec<u8>]) {
        if !self.is_empty() {
            self.expired_fields =
                Some(Box::new(OldValue { form: OldForm::Fields, words: names.iter().collect() }));
        }
    }

    /// `None` until a trigger has been loaded.
    pub(crate) fn if_used(&self) -> Option<&Triggers> {
        self.has_had_any.then_some(self)
    }

    /// Checks the triggers of a library that is about to be added or replaced.
    pub(crate) fn prepare(&self, library: &[u8], new: &[LibraryTrigger]) -> Result<Vec<Trigger>, Failure> {
        let mut others = self.loaded.iter().filter(|it| it.library != library).map(|it| &it.callback.name);
        if others.clone().count() + new.len() > TRIGGERS_MAX {
            return Err(Failure::new(format!("ERR There can't be more than {TRIGGERS_MAX} triggers")));
        }
        match others.find(|name| new.iter().any(|it| it.callback.name == **name)) {
            Some(name) => Err(Failure::new([b"ERR Trigger ", &name[..], b" already exists"].concat())),
            None => new.iter().map(|registered| Trigger::new(library, registered)).collect(),
        }
    }

    pub(crate) fn add(&mut self, triggers: Vec<Trigger>) {
        self.has_had_any |= !triggers.is_empty();
        self.loaded.extend(triggers);
        self.loaded.sort_by(|one, other| one.callback.name.cmp(&other.callback.name));
    }

    /// Removes the triggers of a library. Returns their callbacks, which the machine has to release.
    pub(crate) fn remove_library(&mut self, library: &[u8]) -> Vec<CodeId> {
        self.loaded.extract_if(.., |it| it.library == library).map(|it| it.callback.code).collect()
    }
}
