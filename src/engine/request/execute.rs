//! Calls a command's handler, and passes on what it has done: to the effects, the statistics, and clients that track
//! keys or run MONITOR.

use seawall_base::protocol::request::Request;
use seawall_base::time::Now;

use super::executed::{Count, Executed, Rest};
use super::running::{Running, Source};
use crate::changes::batch::{self, Origin};
use crate::command::table::{CommandId, Row};
use crate::command::{Command, Flag, Handler};
use crate::host::requests::shown_words;
use crate::observability::audit::commands::on_outcome;
use crate::triggers::calling::Batch;
use crate::{Call, Engine, Failure, Flow};

/// What is known when a handler has returned.
#[derive(Clone, Copy)]
pub(crate) struct Handled {
    has_changed: bool,
    /// Where the reply begins.
    pub start: usize,
}

impl Engine {
    /// Calls the handler. Its effects form an atomic batch.
    #[inline(always)]
    pub(crate) fn execute(
        &mut self,
        request: Request<'_>,
        Running { client, id, key, version, source }: Running,
        out: &mut Vec<u8>,
        now: Now,
    ) -> Executed {
        let Row { first_key, is_repeatable, handler, .. } = *self.table.row(id);
        let mut call = Call::new(self, (client, request), (version, source), out, now);
        call.turn_to(first_key, key);
        call.limit_reply(is_repeatable, source);
        let (result, handled) = call.handle(id, handler);
        call.reply.check_limit(handled.start);
        match (result, handled) {
            (Ok(()), handled) if call.has_only_replied() => {
                Executed { count: call.conclude_plainly(id, handled), rest: None }
            }
            (result, handled) => call.conclude(id, source, result, handled),
        }
    }
}

impl Call<'_> {
    /// Begins an atomic batch and calls the handler. [`Call::conclude`] must follow.
    #[inline(always)]
    pub(crate) fn handle(&mut self, id: CommandId, handler: Handler) -> (Result<(), Failure>, Handled) {
        let (start, before) = (self.reply.position(), self.engine.changes);
        self.command = id;
        self.engine.stats.total_commands_processed += 1;
        self.engine.stats.commands[id as usize].calls += 1;
        batch::begin(self.engine, Origin::Client);
        let result = handler(self);
        let has_changed = self.engine.changes != before;
        if has_changed && !self.is_propagated && self.engine.effects.wanted() {
            self.propagate_request();
        }
        (result, Handled { has_changed, start })
    }

    /// Propagates a command that has changed something as it came.
    #[inline(never)]
    fn propagate_request(&mut self) {
        // The AOF and replicas need the original name: `rename-command` only applies to this node.
        let is_renamed = self.engine.table.has_renamed();
        let name = if is_renamed {
            self.engine.table.row(self.command).command.parent_name().as_bytes()
        } else {
            self.request.name()
        };
        self.engine.effects.push_request(self.db, name, self.request.iter_from(1));
    }

    /// Whether a command that has succeeded has left nothing but its reply and effects, no client may have to hear of it, and
    /// no trigger is due. Then [`Call::conclude_plainly`] is enough.
    #[inline(always)]
    pub(crate) fn has_only_replied(&self) -> bool {
        self.flow.is_none()
            && !self.has_failed
            && self.argument.is_none()
            && !self.reply.has_gaps()
            && self.reply.missing_bytes() == 0
            && !self.engine.tracking.is_on()
            && self.engine.monitors == 0
            && !(self.engine.effects.has_work_at_its_end() && self.engine.triggers.has_queued())
    }

    /// Ends the atomic batch, and notes the command's write for WAIT and the output gate.
    #[inline(always)]
    pub(crate) fn conclude_plainly(
        &mut self,
        id: CommandId,
        Handled { has_changed, start }: Handled,
    ) -> Count {
        let engine = &mut *self.engine;
        batch::end(engine, &self.now);
        engine.settle_garbage(engine.nesting > 0);
        if has_changed && engine.replication.is_replica() && engine.persistence.replaying().is_none() {
            // The primary does not know what a client writes to a replica.
            engine.note_own_expiries(self.client, self.request, id);
        }
        // PUBLISH, or FLUSHALL without any keys, changes nothing here, but may at a replica.
        if engine.effects.wanted() && (has_changed || self.is_propagated) {
            engine.note_write(self.client);
        }
        engine.note_for_confirming(self.client, id, has_changed);
        Count::Now { reply_bytes: self.reply.position().saturating_sub(start) }
    }

    /// Ends the atomic batch, and writes the error if there is one.
    #[inline(never)]
    pub(crate) fn conclude(
        &mut self,
        id: CommandId,
        source: Source,
        mut result: Result<(), Failure>,
        handled: Handled,
    ) -> Executed {
        let awaits_record = self.engine.audit.is_some() && !(result.is_ok() && self.has_simply_succeeded());
        if self.reply.missing_bytes() > 0 || result.as_ref().is_err_and(|it| *it == Failure::OVER_BUDGET) {
            result = self.settle_excess(handled.start, handled.has_changed);
        }
        if awaits_record {
            on_outcome(self, result.as_ref().err(), handled.start);
        }
        let flow = Flow::of(self.flow.take());
        if flow == Flow::Script {
            // The batch stays open until the script has ended.
            self.engine.note_suspended(id);
            return Executed::new(Count::Later, flow);
        }
        if !matches!(flow, Flow::Paused(_)) {
            // This precedes the end of the batch, where a trigger may change what a tracking client has just read.
            self.tell_others(self.engine.table.row(id).command, source, &flow);
        }
        let is_suspended = self.suspends_triggers(source, &flow);
        if !is_suspended {
            self.conclude_plainly(id, handled);
        }
        self.engine.stats.commands[id as usize].failed += u64::from(self.has_failed || result.is_err());
        if let Err(failure) = result {
            self.replace_reply(handled.start, &failure);
        }
        if is_suspended {
            let (reply, mut batch) =
                (self.reply.out().split_off(handled.start), Batch { engine: self.engine, now: self.now });
            return Executed::new(Count::Later, batch.hold_reply(reply, flow, Some(id)));
        }
        let rest = Rest { flow, gaps: self.reply.take_gaps(), argument: self.argument.take().map(|it| *it) };
        Executed { count: self.count_of(id, &rest, handled.start), rest: rest.boxed() }
    }

    /// When a command counts that has left this rest, and whose reply begins at `start`.
    fn count_of(&mut self, id: CommandId, rest: &Rest, start: usize) -> Count {
        if matches!(rest.flow, Flow::Paused(_) | Flow::Blocked) {
            // The command is called again when its client gets the reply, and only that call counts.
            self.engine.stats.total_commands_processed -= 1;
            self.engine.stats.commands[id as usize].calls -= 1;
            Count::Later
        } else if self.is_counted_later {
            Count::Later
        } else {
            Count::Now { reply_bytes: self.reply.position().saturating_sub(start) + rest.gap_bytes() }
        }
    }

    /// An error replaces all that the handler has written so far.
    fn replace_reply(&mut self, start: usize, failure: &Failure) {
        self.engine.count_failure(failure);
        self.reply.lift_limit();
        drop(self.reply.take_gaps());
        self.reply.rewind(start);
        self.reply.error(failure.text());
    }

    fn tell_others(&mut self, command: &'static Command, source: Source, flow: &Flow) {
        if self.engine.tracking.is_on() && command.has(Flag::ReadOnly) {
            self.engine.remember_reads(self.client, command, self.request);
        }
        // As in Redis, MONITOR shows neither administrative commands nor QUIT.
        if self.engine.monitors > 0
            && source != Source::Waiting
            && !(command.has(Flag::SkipMonitor) || command.has(Flag::Admin) || matches!(flow, Flow::Close))
        {
            let words = shown_words(self.engine, self.client, command, self.request);
            self.engine.feed_monitors(self.client, &words, source, self.now);
        }
    }
}
