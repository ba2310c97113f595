//! Runs the callbacks for the events of a batch, at once or in slices. Beyond its limit a run is stopped.

use std::mem::{replace, swap, take};

use seawall_base::time::{Monotonic, Now};
use seawall_base::{sometimes, tuned};
use tracing::warn;

use super::failures::{FailedRun, FailedRuns};
use super::progress::Progress;
use super::queue::Event;
use super::state::Triggers;
use crate::Engine;
use crate::clients::session::{Session, SessionHandle};
use crate::scripting::lua::{Machine, OldForm, Outcome, Step, UNSUSPENDED_MAX};
use crate::scripting::script::running::{Kind, Running};

/// What a command counts for, so that the limit also bounds what an endless loop writes.
const COMMAND_INSTRUCTIONS: u64 = 100;
/// The triggers of a request are suspended after this much work, or after the time of a script's slice.
const SLICE_INSTRUCTIONS: u64 = 100_000;
/// An endless trigger would otherwise hold up the server for as many limits as a batch has events.
const OVERRUNS_MAX: u32 = 10;
const OVERRUN: &str = "ERR The trigger has exceeded 'trigger-max-instructions'";
/// A line of the log has at most this much of a key.
const LOGGED_KEY_BYTES_MAX: usize = 128;

/// Works off the queue at once. The batch of its events must still be open.
pub(crate) fn run_queued(engine: &mut Engine, now: Now) {
    let mut batch = Batch { engine, now };
    if let Some((mut machine, mut progress)) = batch.begin() {
        batch.run(&mut machine, &mut progress, false);
        batch.finish(machine, progress);
    }
}

/// The open batch, whose events are queued.
pub(crate) struct Batch<'a> {
    pub engine: &'a mut Engine,
    /// When it began.
    pub now: Now,
}

impl Batch<'_> {
    /// A primary that was deposed during a script drops the writes of that batch.
    pub(super) fn is_dropped(&self) -> bool {
        self.engine.has_group_log() && !self.engine.is_serving_group()
    }

    /// `None` if no trigger is to run.
    #[inline]
    pub(super) fn begin(&mut self) -> Option<(Machine, Progress)> {
        if !self.engine.triggers.has_queued() || self.is_dropped() {
            self.engine.triggers.queue.clear();
            return None;
        }
        let engine = &mut *self.engine;
        let keyspace_bytes_max = engine.keyspace.memory_bytes() + engine.sessions.room.spare();
        let machine = engine.scripts.machine.take().expect("no script outlasts its batch");
        Some((machine, Progress::new(take(&mut engine.triggers.queue), keyspace_bytes_max)))
    }

    /// Returns whether all triggers have run. Their batch counts as one that has written.
    pub(super) fn run(&mut self, machine: &mut Machine, progress: &mut Progress, may_suspend: bool) -> bool {
        let (engine, now) = (&mut *self.engine, self.now);
        let session = engine.triggers.session.take().unwrap_or_else(|| Session::internal(now));
        let (client, slice_began) = (engine.sessions.insert(session), may_suspend.then(engine.stopwatch));
        let had_written = replace(&mut engine.scripts.batch_has_written, true);
        engine.triggers.keyspace_bytes_max = Some(progress.keyspace_bytes_max);
        let is_done =
            Caller { engine, machine, progress, client, now, slice_began, slice_work: 0 }.work_off();
        engine.triggers.keyspace_bytes_max = None;
        engine.scripts.batch_has_written = had_written;
        engine.flex.iter_mut().for_each(|flex| _ = flex.release(client));
        engine.triggers.session = engine.sessions.remove(client);
        if engine.triggers.session.as_ref().is_some_and(|session| session.closing.is_some()) {
            // A reply beyond the budget has closed it, but the node has no connection to wake.
            engine.woken.retain(|woken| *woken != client);
        }
        is_done
    }

    /// The machine must be idle.
    pub(super) fn finish(&mut self, machine: Machine, mut progress: Progress) {
        let triggers = &mut self.engine.triggers;
        progress.queue.clear();
        triggers.queue = progress.queue;
        triggers.session.take_if(|session| session.closing.is_some());
        triggers.loaded.iter_mut().for_each(|trigger| trigger.overruns = 0);
        self.engine.scripts.machine = Some(machine);
    }
}

/// One slice of a batch's triggers.
struct Caller<'a> {
    engine: &'a mut Engine,
    machine: &'a mut Machine,
    progress: &'a mut Progress,
    client: SessionHandle,
    now: Now,
    /// By the stopwatch. `None` if the slice lasts until all have run.
    slice_began: Option<Monotonic>,
    slice_work: u64,
}

impl Caller<'_> {
    /// Also runs the triggers of the keys that expire meanwhile. False if the slice has ended first.
    fn work_off(&mut self) -> bool {
        loop {
            let queue = take(&mut self.progress.queue);
            let is_done = queue.iter_from(self.progress.event).all(|(event, key)| self.call_all(event, key));
            self.progress.queue = queue;
            if !is_done || !self.engine.triggers.has_queued() {
                return is_done;
            }
            self.progress.queue.clear();
            self.progress.event = 0;
            swap(&mut self.progress.queue, &mut self.engine.triggers.queue);
        }
    }

    fn call_all(&mut self, event: &Event, key: &[u8]) -> bool {
        for index in take(&mut self.progress.trigger)..self.engine.triggers.loaded.len() {
            if !self.engine.triggers.loaded[index].filter.wants(event.db, event.name, key) {
                continue;
            }
            let Some(result) = self.call(index, event, key) else {
                self.progress.trigger = index;
                return false;
            };
            result.unwrap_or_else(|error| self.report(index, event, key, &error));
        }
        self.progress.event += 1;
        self.progress.events_left = self.progress.events_left.saturating_sub(1);
        true
    }

    fn is_slice_over(&self) -> bool {
        self.slice_began.filter(|_| self.slice_work > 0).is_some_and(|began| {
            self.slice_work >= tuned!(SLICE_INSTRUCTIONS, 200..=3000)
                || (self.engine.stopwatch)() - began > UNSUSPENDED_MAX
        })
    }

    /// Begins or continues a run. `None` if the slice ends before it does.
    fn call(&mut self, index: usize, event: &Event, key: &[u8]) -> Option<Result<(), Vec<u8>>> {
        let (instructions, step) = match self.progress.instructions.take() {
            Some(instructions) => (instructions, self.machine.go_on_later()),
            None if self.is_slice_over() => return None,
            None => match self.admit(index, event) {
                Ok(()) => (0, self.start(index, event, key)),
                Err(error) => return Some(Err(error.into())),
            },
        };
        self.drive(
            index,
            &mut Running::of_trigger(self.client, event.db, event.slot, self.now),
            step,
            instructions,
        )
    }

    /// Counts a run. Fails if it is left out.
    fn admit(&mut self, index: usize, event: &Event) -> Result<(), &'static str> {
        sometimes!("trigger: runs");
        sometimes!("trigger: runs after an expiry", event.name == "expired");
        self.slice_work += COMMAND_INSTRUCTIONS;
        self.engine.triggers.calls += 1;
        self.engine.triggers.loaded[index].calls += 1;
        match self.engine.triggers.loaded[index].overruns {
            OVERRUNS_MAX.. => Err(OVERRUN),
            _ if self.progress.events_left <= 1 => {
                Err("ERR The triggers of one write have met too many expired keys")
            }
            _ => Ok(()),
        }
    }

    fn start(&mut self, index: usize, event: &Event, key: &[u8]) -> Step {
        let trigger = &self.engine.triggers.loaded[index];
        let old = event
            .old
            .as_deref()
            .filter(|old| matches!(old.form, OldForm::Fields) || trigger.wants_old_value());
        self.engine.sessions[self.client].db = event.db;
        self.engine.scripts.called_nanos = 0;
        self.machine.set_budget(self.engine.sessions.room.spare());
        self.machine.start_trigger(event.db, old.map(|old| old.form), |run| {
            run.words.clear();
            run.words.push(key);
            run.words.push(event.name.as_bytes());
            old.into_iter().for_each(|old| old.words.words().for_each(|word| run.words.push(word)));
            (run.code, run.is_function, run.time_us) = (trigger.callback.code, true, self.now.wall.0);
        })
    }

    /// Serves the machine until the callback has ended, or the slice. `instructions` is what the run has counted so far.
    fn drive(
        &mut self,
        index: usize,
        running: &mut Running,
        mut step: Step,
        mut instructions: u64,
    ) -> Option<Result<(), Vec<u8>>> {
        while instructions <= self.engine.config.trigger_max_instructions || matches!(step, Step::Done(_)) {
            let work = match step {
                Step::Done(outcome) => return Some(self.end(index, outcome)),
                Step::Call => self.run_command(running),
                Step::Ask => self.answer(),
                Step::Slice => self.machine.slice_instructions(),
            };
            (instructions, self.slice_work) = (instructions + work, self.slice_work + work);
            if work > COMMAND_INSTRUCTIONS && self.is_slice_over() {
                sometimes!("trigger: a run is suspended");
                self.progress.instructions = Some(instructions);
                return None;
            }
            step = self.machine.go_on();
        }
        Some(self.stop(index))
    }

    /// Returns what the command counts for. However long the process was stopped in it, that is at most one slice more.
    fn run_command(&mut self, running: &mut Running) -> u64 {
        let engine = &mut *self.engine;
        self.machine.with_call(|request, reply, version| {
            engine.call_from_script(running, request.request(), reply, version)
        });
        if engine.scripts.called_nanos <= UNSUSPENDED_MAX.as_nanos() as u64 {
            return COMMAND_INSTRUCTIONS;
        }
        engine.scripts.called_nanos = 0;
        COMMAND_INSTRUCTIONS + self.machine.slice_instructions()
    }

    fn answer(&mut self) -> u64 {
        let answer =
            self.machine.with_call(|request, _, _| self.engine.may_call(self.client, request.request()));
        self.machine.answer(answer);
        COMMAND_INSTRUCTIONS
    }

    fn stop(&mut self, index: usize) -> Result<(), Vec<u8>> {
        sometimes!("trigger: exceeds its limit");
        self.engine.triggers.loaded[index].overruns += 1;
        while !matches!(self.machine.kill(), Step::Done(_)) {}
        self.release();
        Err(OVERRUN.into())
    }

    fn end(&mut self, index: usize, outcome: Outcome) -> Result<(), Vec<u8>> {
        let name = &self.engine.triggers.loaded[index].callback.name;
        let error = match outcome {
            Outcome::Thrown(thrown) => Some(Kind::Function(name[..].into()).explain(&thrown)),
            _ => self.machine.with_result(|reply| Some(reply.strip_prefix(b"-")?.trim_ascii_end().to_vec())),
        };
        self.release();
        error.map_or(Ok(()), Err)
    }

    fn release(&mut self) {
        self.machine.release_result();
        self.engine.scripts.note_ended(self.machine);
        self.engine.sessions[self.client].fieldsets.end_script();
    }

    #[cold]
    fn report(&mut self, index: usize, event: &Event, key: &[u8], error: &[u8]) {
        sometimes!("trigger: fails");
        let Triggers { failures, failed_runs, loaded, .. } = &mut self.engine.triggers;
        let trigger = &mut loaded[index];
        let logged = trigger.on_failure(error, self.now.mono);
        *failures += 1;
        if FailedRuns::takes_key(key) {
            let (name, error) =
                (trigger.callback.name.clone(), trigger.last_error.clone().unwrap_or_default());
            let (id, time, db, key) = (*failures, self.now.wall, event.db, key.to_vec());
            failed_runs.add(FailedRun { id, time, trigger: name, db, key, event: event.name, error });
        }
        let Some(error) = logged else { return };
        let details = match self.engine.config.hide_user_data_from_log {
            true => ". FUNCTION FAILURES has the key and the error.".to_owned(),
            false => format!(" of '{}': {error}", key[..key.len().min(LOGGED_KEY_BYTES_MAX)].escape_ascii()),
        };
        let (name, count) = (trigger.callback.name.escape_ascii(), trigger.failures);
        warn!(
            "Trigger '{name}' has failed ({count} so far), and the write stays. It ran for '{}'{details}",
            event.name
        );
    }
}
