//! Runs the callbacks for the events of a batch. A trigger is never suspended: beyond its limit it is stopped.

use std::mem::{replace, take};

use seawall_base::sometimes;
use seawall_base::time::Now;
use tracing::warn;

use super::queue::{Event, Queue};
use crate::Engine;
use crate::clients::session::{Session, SessionHandle};
use crate::scripting::lua::{Machine, Outcome, Step, UNSUSPENDED_MAX};
use crate::scripting::script::running::{Kind, Running};

/// What a command counts for, so that the limit also bounds what an endless loop writes.
const COMMAND_INSTRUCTIONS: u64 = 100;
/// An endless trigger would otherwise hold up the server for as many limits as a batch has events.
const OVERRUNS_MAX: u32 = 10;
/// Ends a chain of triggers in which each writes the next expired key.
const FURTHER_EVENTS_MAX: usize = 10_000;
const OVERRUN: &str = "ERR The trigger has exceeded 'trigger-max-instructions'";
/// A line of the log has at most this much of a key.
const LOGGED_KEY_BYTES_MAX: usize = 128;

/// Works off the queue. The batch of its events must still be open.
pub(crate) fn run_queued(engine: &mut Engine, now: Now) {
    // A primary that was deposed during a script drops the writes of that batch.
    if engine.triggers.queue.is_empty() || engine.has_group_log() && !engine.is_serving_group() {
        return engine.triggers.queue.clear();
    }
    let mut queue = take(&mut engine.triggers.queue);
    let mut machine = engine.scripts.machine.take().expect("no script outlasts its batch");
    with_own_session(engine, now, |engine, client| {
        let events_left = 2 * queue.len() + FURTHER_EVENTS_MAX;
        Caller { engine, machine: &mut machine, client, now, events_left }.work_off(&mut queue);
    });
    engine.triggers.loaded.iter_mut().for_each(|trigger| trigger.overruns = 0);
    (engine.triggers.queue, engine.scripts.machine) = (queue, Some(machine));
}

/// Gives `work` the session of triggers. Their batch counts as one that has written, so that no script in it can be
/// killed.
fn with_own_session(engine: &mut Engine, now: Now, work: impl FnOnce(&mut Engine, SessionHandle)) {
    let session = engine.triggers.session.take().unwrap_or_else(|| Session::internal(now));
    let client = engine.sessions.insert(session);
    let had_written = replace(&mut engine.scripts.batch_has_written, true);
    engine.triggers.keyspace_bytes_max = Some(engine.keyspace.memory_bytes() + engine.sessions.room.spare());
    work(engine, client);
    engine.triggers.keyspace_bytes_max = None;
    engine.scripts.batch_has_written = had_written;
    engine.flex.iter_mut().for_each(|flex| _ = flex.release(client));
    engine.triggers.session = engine.sessions.remove(client);
    if engine.triggers.session.take_if(|session| session.closing.is_some()).is_some() {
        // A reply beyond the budget has closed it, but the node has no connection to wake.
        engine.woken.retain(|woken| *woken != client);
    }
}

struct Caller<'a> {
    engine: &'a mut Engine,
    machine: &'a mut Machine,
    client: SessionHandle,
    now: Now,
    events_left: usize,
}

impl Caller<'_> {
    /// Also runs the triggers of the keys that expire meanwhile.
    fn work_off(&mut self, queue: &mut Queue) {
        loop {
            queue.iter().for_each(|(event, key)| self.call_all(event, key));
            queue.clear();
            if self.engine.triggers.queue.is_empty() {
                return;
            }
            std::mem::swap(queue, &mut self.engine.triggers.queue);
        }
    }

    fn call_all(&mut self, event: &Event, key: &[u8]) {
        self.events_left = self.events_left.saturating_sub(1);
        for index in 0..self.engine.triggers.loaded.len() {
            if self.engine.triggers.loaded[index].filter.wants(event.db, event.name, key)
                && let Err(error) = self.call(index, event, key)
            {
                self.report(index, event, key, &error);
            }
        }
    }

    fn call(&mut self, index: usize, event: &Event, key: &[u8]) -> Result<(), Vec<u8>> {
        sometimes!("trigger: runs");
        sometimes!("trigger: runs after an expiry", event.name == "expired");
        self.engine.triggers.calls += 1;
        self.engine.triggers.loaded[index].calls += 1;
        if self.engine.triggers.loaded[index].overruns >= OVERRUNS_MAX {
            return Err(OVERRUN.into());
        } else if self.events_left == 0 {
            return Err("ERR The triggers of one write have met too many expired keys".into());
        }
        let step = self.start(index, event, key);
        let outcome = self.drive(&mut Running::of_trigger(self.client, event.db, event.slot, self.now), step);
        self.end(index, outcome)
    }

    fn start(&mut self, index: usize, event: &Event, key: &[u8]) -> Step {
        let trigger = &self.engine.triggers.loaded[index];
        let old = event.old.as_deref().filter(|_| trigger.wants_old_value());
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

    /// Serves the machine until the callback has ended. `None` if it has exceeded its limit.
    fn drive(&mut self, running: &mut Running, mut step: Step) -> Option<Outcome> {
        let mut instructions = 0;
        while instructions <= self.engine.config.trigger_max_instructions || matches!(step, Step::Done(_)) {
            instructions += match step {
                Step::Done(outcome) => return Some(outcome),
                Step::Call => self.run_command(running),
                Step::Ask => self.answer(),
                Step::Slice => self.machine.slice_instructions(),
            };
            step = self.machine.go_on();
        }
        while !matches!(self.machine.kill(), Step::Done(_)) {}
        None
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

    fn end(&mut self, index: usize, outcome: Option<Outcome>) -> Result<(), Vec<u8>> {
        let trigger = &mut self.engine.triggers.loaded[index];
        trigger.overruns += u32::from(outcome.is_none());
        sometimes!("trigger: exceeds its limit", outcome.is_none());
        let error = match outcome {
            None => Some(OVERRUN.into()),
            Some(Outcome::Thrown(thrown)) => {
                Some(Kind::Function(trigger.callback.name[..].into()).explain(&thrown))
            }
            Some(_) => {
                self.machine.with_result(|reply| Some(reply.strip_prefix(b"-")?.trim_ascii_end().to_vec()))
            }
        };
        self.machine.release_result();
        self.engine.scripts.note_ended(self.machine);
        self.engine.sessions[self.client].fieldsets.end_script();
        error.map_or(Ok(()), Err)
    }

    #[cold]
    fn report(&mut self, index: usize, event: &Event, key: &[u8], error: &[u8]) {
        sometimes!("trigger: fails");
        self.engine.triggers.failures += 1;
        let trigger = &mut self.engine.triggers.loaded[index];
        let Some(error) = trigger.on_failure(error, self.now.mono) else { return };
        let details = match self.engine.config.hide_user_data_from_log {
            true => ". FUNCTION LIST has the error.".to_owned(),
            false => format!(" of '{}': {error}", key[..key.len().min(LOGGED_KEY_BYTES_MAX)].escape_ascii()),
        };
        let (name, count) = (trigger.callback.name.escape_ascii(), trigger.failures);
        warn!(
            "Trigger '{name}' has failed ({count} so far), and the write stays. It ran for '{}'{details}",
            event.name
        );
    }
}
