//! Running a script or function.
//!
//! The Lua machine stops for each command that the script calls. The engine checks the rules for scripts,
//! runs the command within the script's atomic batch, and passes the reply back to the machine.

use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::protocol::request::Request;
use seawall_base::time::{Monotonic, Now};

use super::running::{Kind, LongRun, NOT_ALLOWED, Runnable, Running, Suspended};
use super::triggers::calling::Batch;
use crate::command::Flag;
use crate::command::table::{CommandId, Row};
use crate::durability::effects::Audience;
use crate::host::requests::filter;
use crate::observability::audit::Context;
use crate::observability::audit::commands::on_unhandled;
use crate::request::gates;
use crate::roles::proxy::Forwarding;
use crate::scripting::lua::{Machine, Outcome, Run, Step, UNSUSPENDED_MAX};
use crate::{Call, Engine, Failure, Flow, Nested, Prepared, Source};

/// A script that has got less than this part of its budget from commands needs no more than that budget.
const SMALL_REPLIES_DIVISOR: usize = 16;
/// A script that returns the replies of its commands holds them in Lua and again in its result, each with some overhead.
const REPLY_COPIES: usize = 3;

impl Call<'_> {
    /// Shows the request that runs a script to MONITOR, whether or not the script succeeds.
    pub fn announce_script(&mut self) {
        if self.engine.monitors > 0 {
            let words: Vec<&[u8]> = self.request.iter().collect();
            self.engine.feed_monitors(self.client, &words, Source::Client, self.now);
        }
    }

    /// Runs a script or function. Its arguments begin at `first`, and the first `keys` of them are keys. If
    /// it takes long, it is suspended with [`Flow::Script`].
    pub fn run_script(
        &mut self,
        runnable: Runnable,
        (first, keys): (usize, usize),
        read_only: bool,
    ) -> Result<(), Failure> {
        let mut running = self.begin_script(&runnable, read_only)?;
        if let Some(routes) = self.engine.routes() {
            running.declare(routes, self.request.iter_from(first).take(keys));
        }
        let mut machine = self.engine.scripts.machine.take().ok_or(NOT_ALLOWED)?;
        let (request, version, time_us) = (self.request, running.version, self.now.wall.0);
        let is_function = matches!(runnable.kind, Kind::Function(_));
        machine.set_budget(self.engine.script_budget_bytes());
        let step = machine.start(|run: &mut Run| {
            run.words.clear();
            request.iter_from(first).for_each(|word| run.words.push(word));
            (run.code, run.is_function, run.keys) = (runnable.code, is_function, keys);
            (run.version, run.time_us) = (version, time_us);
        });
        match self.engine.drive(&mut machine, &mut running, step) {
            Some(outcome) => {
                let ended = self.engine.end_script(&running, outcome, &mut machine, &mut self.reply);
                self.engine.scripts.machine = Some(machine);
                self.propagate_nothing();
                if ended? {
                    self.note_failed();
                }
                Ok(())
            }
            None => {
                let request = self.request.to_owned();
                let suspended =
                    Suspended { running, machine, id: None, request, kill: false, transaction: None };
                self.engine.scripts.suspended = Some(Box::new(suspended));
                // The commands that it calls are propagated instead.
                self.propagate_nothing();
                self.then(Flow::Script);
                Ok(())
            }
        }
    }

    /// Checks whether a script may run. The gates have already checked scripts that declare flags in a
    /// shebang. The others are checked here.
    fn begin_script(&mut self, runnable: &Runnable, read_only: bool) -> Result<Running, Failure> {
        let engine = &mut *self.engine;
        if engine.nesting == 0 {
            engine.scripts.batch_has_written = false;
        }
        let is_applied = engine.is_applying();
        let is_stale = engine.is_master_down() && !is_applied;
        let shebang = runnable.shebang.unwrap_or_default();
        if shebang.no_cluster && engine.is_in_cluster() && !is_applied {
            return Err(Failure::fixed("ERR Can not run script on cluster, 'no-cluster' flag is set."));
        }
        if is_stale && !shebang.allow_stale {
            return Err(gates::MASTER_DOWN);
        }
        if read_only && runnable.shebang.is_some_and(|shebang| !shebang.no_writes) {
            return Err(Failure::fixed("ERR Can not execute a script with write flag using *_ro command."));
        }
        let is_memory_full = engine.config.maxmemory_bytes != 0 && engine.is_out_of_memory;
        Ok(Running {
            client: self.client,
            kind: runnable.kind.clone(),
            read_only: read_only || shebang.no_writes,
            is_memory_full: is_memory_full && !shebang.allow_oom && !is_applied,
            is_stale,
            wrote: false,
            reply_bytes: 0,
            has_exceeded_budget: false,
            may_cross_slots: runnable.shebang.is_none() || shebang.allow_cross_slot_keys,
            slot: None,
            admitted: Vec::new(),
            now: self.now,
            db: self.session().db,
            version: self.reply.version(),
        })
    }
}

impl Engine {
    /// What has happened at the primary or before a restart must happen here too, whatever it takes.
    #[inline]
    pub(super) fn script_budget_bytes(&self) -> usize {
        if self.is_applying() { usize::MAX } else { self.whole_budget_bytes() }
    }

    /// Serves the machine until the script has ended (its outcome) or its time slice is over (`None`).
    fn drive(&mut self, machine: &mut Machine, running: &mut Running, mut step: Step) -> Option<Outcome> {
        self.scripts.called_nanos = 0;
        let of_module = self.hosting.audience_of_call();
        let may_suspend = !self.is_applying() && of_module.is_none();
        let patience = std::time::Duration::from_millis(self.config.busy_reply_threshold_ms);
        let given_up_at = of_module.filter(|_| !self.is_applying()).map(|_| (self.stopwatch)() + patience);
        loop {
            step = match step {
                Step::Call => {
                    // All members of a group must have the same data.
                    let (log, replicas) =
                        if self.group.is_some() { (true, true) } else { machine.replicates() };
                    self.effects
                        .set_audience(Audience { log, replicas }.and(of_module.unwrap_or(Audience::ALL)));
                    if !(log && replicas) {
                        self.lose_exactness();
                    }
                    machine.with_call(|request, reply, version| {
                        self.call_from_script(running, request.request(), reply, version);
                        running.reply_bytes += reply.len();
                    });
                    if running.wrote && !self.is_applying() {
                        // Half of its writes would be worse than the memory, unless that endangers the process.
                        let spare_bytes = self.sessions.room.spare();
                        machine.set_budget(spare_bytes);
                        if running.reply_bytes > spare_bytes / SMALL_REPLIES_DIVISOR {
                            // The replies may have the only copy of elements that the script has removed.
                            let taken_bytes =
                                self.keyspace.memory_bytes() + self.unfreed_bytes() + spare_bytes;
                            let free_bytes =
                                (self.usable_memory_bytes() as usize / 4 * 3).saturating_sub(taken_bytes);
                            machine.extend_budget(
                                free_bytes.min(running.reply_bytes.saturating_mul(REPLY_COPIES)),
                            );
                        }
                    }
                    if self.scripts.called_nanos > UNSUSPENDED_MAX.as_nanos() as u64 && may_suspend {
                        return None;
                    }
                    machine.go_on()
                }
                Step::Ask => {
                    let answer =
                        machine.with_call(|request, _, _| self.may_call(running.client, request.request()));
                    machine.answer(answer);
                    machine.go_on()
                }
                // A script from the AOF or the primary runs to its end, since no connection would resume it.
                // No client can send SCRIPT KILL while a module waits for a script.
                Step::Slice if !running.wrote && given_up_at.is_some_and(|at| (self.stopwatch)() > at) => {
                    machine.kill()
                }
                Step::Slice if !may_suspend => machine.go_on(),
                Step::Slice => return None,
                Step::Done(outcome) => return Some(outcome),
            }
        }
    }

    pub(super) fn call_from_script(
        &mut self,
        running: &mut Running,
        request: Request<'_>,
        reply: &mut Vec<u8>,
        version: Version,
    ) {
        let (client, is_applying) = (running.client, self.is_applying());
        let changed = filter(self, Some(client), request);
        let request = changed.as_ref().map_or(request, |it| it.request());
        let prepared = self.prepare_at_once(request);
        let may = match self.check_from_script(running, request, prepared) {
            Ok(()) => {
                let how = Nested { version, source: Source::Script };
                self.scripts.is_calling = true;
                let rest = self.run_inside(client, request, prepared, reply, running.now, how);
                let job = rest.and_then(|rest| rest.flow.into_job());
                self.scripts.is_calling = false;
                if job.is_some() { Err(NOT_ALLOWED) } else { Ok(()) }
            }
            Err(failure) => {
                on_unhandled(
                    self,
                    client,
                    (request, prepared),
                    (Context::of_script(self), running.now.wall),
                    Some(&failure),
                );
                Err(failure)
            }
        };
        if let Err(failure) = may {
            self.count_rejected(prepared, &failure);
            reply.clear();
            Reply::new(reply, version).error(failure.text());
        }
        if is_applying {
            self.note_script_call(request, prepared, reply);
        } else if let Some(error) = reply.strip_prefix(b"-") {
            running.has_exceeded_budget |=
                [Failure::OVER_BUDGET, Failure::OVER_TIME].iter().any(|it| error.starts_with(it.text()));
        }
    }

    /// Writes the reply of a script that has ended. True if the reply contains errors. Errors that were not
    /// counted before are counted here.
    fn end_script(
        &mut self,
        running: &Running,
        outcome: Outcome,
        machine: &mut Machine,
        reply: &mut Reply<'_>,
    ) -> Result<bool, Failure> {
        self.effects.set_audience(Audience::ALL);
        self.scripts.note_ended(machine);
        self.sessions[running.client].db = running.db;
        self.sessions[running.client].fieldsets.end_script();
        match outcome {
            Outcome::Returned(errors) => {
                machine.append_result(reply.out()).map_err(|_| Failure::OVER_BUDGET)?;
                for text in errors.uncounted {
                    self.stats.count_error(Failure::new(text).code());
                }
                Ok(errors.any)
            }
            Outcome::Thrown(thrown) if thrown.counted => {
                reply.error(running.kind.explain(&thrown));
                Ok(true)
            }
            Outcome::Thrown(thrown) => Err(Failure::new(running.kind.explain(&thrown))),
            // A run has no other outcomes.
            _ => Err(NOT_ALLOWED),
        }
    }

    /// Called after a command that suspended: first for the command that runs the script, then for the EXEC
    /// around it, if there is one. Notes its id.
    pub(crate) fn note_suspended(&mut self, id: CommandId) {
        let Some(suspended) = &mut self.scripts.suspended else { return };
        match &mut suspended.transaction {
            Some(transaction) => transaction.id = transaction.id.or(Some(id)),
            None => suspended.id = suspended.id.or(Some(id)),
        }
    }

    /// Whether a script is suspended. Then nothing else may touch the data.
    #[inline]
    pub fn is_script_suspended(&self) -> bool {
        self.scripts.suspended.is_some()
    }

    /// The suspended script.
    pub fn long_run(&self) -> Option<LongRun<'_>> {
        let suspended = self.scripts.suspended.as_deref()?;
        let Suspended { running, request, .. } = suspended;
        Some(LongRun { kind: &running.kind, request, since: running.now.mono })
    }

    /// Decides what happens to another client's request while a script is suspended. Until
    /// `busy-reply-threshold` has passed the request waits until the returned time. After that it is refused,
    /// unless its command is allowed.
    #[cold]
    pub(crate) fn while_script_runs(&self, row: &Row, now: Now) -> Result<Option<Monotonic>, Failure> {
        let Some(long) = self.long_run() else { return Ok(None) };
        let patience = std::time::Duration::from_millis(self.config.busy_reply_threshold_ms);
        let busy_from = long.since + patience;
        if now.mono < busy_from {
            Ok(Some(busy_from))
        } else if row.has(Flag::AllowBusy) {
            Ok(None)
        } else {
            Err(long.kind.busy())
        }
    }

    /// Fails while a script is suspended.
    pub fn refuse_while_script_runs(&self) -> Result<(), Failure> {
        self.long_run().map_or(Ok(()), |long| Err(long.kind.busy()))
    }

    /// Continues the suspended script, or the suspended triggers of a request. At their end, the reply is appended to `out`.
    pub fn resume_script(&mut self, out: &mut Vec<u8>, now: Now) -> Flow {
        let Some(suspended) = self.scripts.suspended.take() else { return Flow::Continue };
        let (client, begun, start) = (suspended.running.client, suspended.running.now, out.len());
        let flow = match self.triggers.is_suspended() {
            true => Batch { engine: self, now: begun }.resume(suspended, out, now),
            false => self.run_slice(suspended, out, now),
        };
        let mut flow = self.hold_reply_of_flush(flow, out, start);
        if flow != Flow::Script {
            if self.scripts.batch_has_written && self.aof.policy.refusal().is_some() {
                self.aof.policy.on_write_despite_refusal();
            }
            if self.effects.wanted() {
                self.note_write(client);
            }
            if self.tracking.is_on() {
                self.tracked_request_ended(client);
            }
            if let Some(mut forwarding) = Forwarding::of(self, client) {
                flow = forwarding.on_script_end(out.split_off(start), flow);
            }
            self.wake_held_back();
            self.serve_waiting(now);
        }
        flow
    }

    fn run_slice(&mut self, mut suspended: Box<Suspended>, out: &mut Vec<u8>, now: Now) -> Flow {
        let machine = &mut suspended.machine;
        let step = if suspended.kill { machine.kill() } else { machine.go_on() };
        let Some(outcome) = self.drive(machine, &mut suspended.running, step) else {
            self.scripts.suspended = Some(suspended);
            return Flow::Script;
        };
        let start = out.len();
        let Suspended { running, mut machine, id, request, mut transaction, .. } = *suspended;
        if let Some(transaction) = &mut transaction {
            out.append(&mut transaction.take_replies());
        }
        let reply_start = out.len();
        let mut reply = Reply::new(out, running.version);
        let ended = self.end_script(&running, outcome, &mut machine, &mut reply);
        self.scripts.machine = Some(machine);
        Batch { engine: self, now: running.now }.end_or_suspend(running.client, request.request());
        if let Some(id) = id
            && !matches!(ended, Ok(false))
        {
            self.stats.commands[id as usize].failed += 1;
        }
        if let Err(failure) = ended {
            self.stats.count_error(failure.code());
            Reply::new(out, running.version).error(failure.text());
        }
        let (client, begun) = (running.client, running.now);
        let prepared = Prepared { command: id, key: None };
        self.count_answered(
            client,
            (request.request(), prepared),
            out.len() - reply_start,
            now.mono - begun.mono,
            now,
        );
        let flow = match transaction {
            Some(mut left) => {
                left.performance.note_reply(&out[reply_start..], true);
                self.resume_transaction(client, left, out, start, (begun, now))
            }
            None => {
                self.apply_reply_mode(client, out, start);
                Flow::Continue
            }
        };
        match self.triggers.is_suspended() {
            true => Batch { engine: self, now: begun }.hold_reply(out.split_off(start), flow, None),
            false => flow,
        }
    }

    /// Ends a suspended script although it may have written, since the data are about to be dropped.
    pub(crate) fn abandon_script(&mut self) {
        self.scripts.suspended.iter_mut().for_each(|suspended| suspended.kill = true);
    }

    /// SCRIPT KILL or FUNCTION KILL.
    pub fn kill_script(&mut self, functions: bool) -> Result<(), Failure> {
        let Some(suspended) = &mut self.scripts.suspended else {
            return Err(Failure::fixed("NOTBUSY No scripts in execution right now."));
        };
        if suspended.running.wrote {
            return Err(Failure::fixed(
                "UNKILLABLE Sorry the script already executed write commands against the dataset. You can either wait \
                 the script termination or kill the server in a hard way using the SHUTDOWN NOSAVE command.",
            ));
        }
        if functions != matches!(suspended.running.kind, Kind::Function(_)) {
            return Err(suspended.running.kind.busy());
        }
        suspended.kill = true;
        Ok(())
    }
}
