//! Suspends the triggers of a client's request when they take long. For the rest of the engine they are then a suspended
//! function: the batch stays open, and other clients wait or get BUSY. The client's connection resumes them.
//!
//! They count as a function that has written, so FUNCTION KILL is refused. Sentinels send that command by themselves, and
//! it would leave a write without the effects of its triggers.
//!
//! The triggers of any other batch run at once, since no connection would resume them. Those batches have few events.

use seawall_base::protocol::request::Request;
use seawall_base::time::Now;
use seawall_base::{injected, sometimes};

use super::calling::Batch;
use super::progress::{Progress, Unanswered};
use crate::changes::batch;
use crate::clients::session::{ClientRole, SessionHandle};
use crate::command::Flag;
use crate::command::table::CommandId;
use crate::scripting::lua::Step;
use crate::scripting::script::running::{Kind, Running, Suspended};
use crate::{Call, Flow, Prepared, Source};

impl Batch<'_> {
    /// If this is the outermost batch, runs its triggers for a slice. True if they are suspended after it. Then
    /// [`Batch::hold_reply`] must follow, and the batch must stay open.
    pub(crate) fn suspends(&mut self, client: SessionHandle, request: Request<'_>) -> bool {
        let is_resumable =
            self.engine.sessions[client].role == ClientRole::Ordinary && !injected!("trigger-in-own-batch");
        if !(self.engine.effects.has_work_at_its_end() && self.engine.triggers.has_queued() && is_resumable) {
            return false;
        }
        crate::host::events::end_batch(self.engine, &self.now);
        let Some((mut machine, mut progress)) = self.begin() else { return false };
        if self.run(&mut machine, &mut progress, true) {
            self.finish(machine, progress);
            return false;
        }
        sometimes!("trigger: a request is suspended");
        let running = Running { kind: self.kind(&progress), ..Running::of_trigger(client, 0, 0, self.now) };
        let suspended = Suspended {
            running,
            machine,
            id: None,
            request: request.to_owned(),
            kill: false,
            transaction: None,
        };
        let unanswered = Unanswered { progress, reply: Vec::new(), flow: Flow::Continue, uncounted: None };
        (self.engine.scripts.suspended, self.engine.triggers.unanswered) =
            (Some(suspended.into()), Some(unanswered.into()));
        true
    }

    /// What FUNCTION STATS shows.
    fn kind(&self, progress: &Progress) -> Kind {
        Kind::Function(self.engine.triggers.loaded[progress.trigger].callback.name[..].into())
    }

    /// [`Batch::suspends`] for a script or transaction that was suspended itself. It ends the batch otherwise.
    pub(crate) fn end_or_suspend(&mut self, client: SessionHandle, request: Request<'_>) {
        if !self.suspends(client, request) {
            batch::end(self.engine, &self.now);
        }
    }

    /// Keeps the reply and the flow of the request until its triggers have ended.
    pub(crate) fn hold_reply(&mut self, reply: Vec<u8>, flow: Flow, uncounted: Option<CommandId>) -> Flow {
        if let Some(unanswered) = &mut self.engine.triggers.unanswered {
            (unanswered.reply, unanswered.flow, unanswered.uncounted) = (reply, flow, uncounted);
        }
        Flow::Script
    }

    /// Runs the next slice. After the last one it ends the batch, and appends the reply to `out`.
    pub(in crate::scripting::script) fn resume(
        &mut self,
        mut suspended: Box<Suspended>,
        out: &mut Vec<u8>,
        now: Now,
    ) -> Flow {
        let Some(mut unanswered) = self.engine.triggers.unanswered.take() else { return Flow::Continue };
        let progress = &mut unanswered.progress;
        if self.is_dropped() {
            while progress.instructions.is_some() && !matches!(suspended.machine.kill(), Step::Done(_)) {}
        } else if !self.run(&mut suspended.machine, progress, true) {
            suspended.running.kind = self.kind(progress);
            (self.engine.scripts.suspended, self.engine.triggers.unanswered) =
                (Some(suspended), Some(unanswered));
            return Flow::Script;
        }
        let (Suspended { running, machine, request, .. }, Unanswered { progress, reply, flow, uncounted }) =
            (*suspended, *unanswered);
        self.finish(machine, progress);
        batch::end(self.engine, &self.now);
        self.engine.scripts.batch_has_written = true;
        let start = out.len();
        out.extend(reply);
        let Some(id) = uncounted else { return flow };
        self.count(running.client, (request.request(), id), out.len() - start, now);
        match (flow, self.engine.apply_reply_mode(running.client, out, start)) {
            (Flow::Job(job), false) => Flow::SilentJob(job),
            (flow, _) => flow,
        }
    }

    /// What follows the end of an ordinary request's batch.
    fn count(
        &mut self,
        client: SessionHandle,
        (request, id): (Request<'_>, CommandId),
        reply_bytes: usize,
        now: Now,
    ) {
        self.engine.settle_garbage(false);
        self.engine.note_for_confirming(client, id, true);
        let prepared = Prepared { command: Some(id), key: None };
        self.engine.count_answered(client, (request, prepared), reply_bytes, now.mono - self.now.mono, now);
    }
}

impl Call<'_> {
    /// [`Batch::suspends`] for a command that has ended. Only a reply that is whole can be held.
    pub(crate) fn suspends_triggers(&mut self, source: Source, flow: &Flow) -> bool {
        let is_transaction = || self.engine.table.row(self.command).has(Flag::RunsQueue);
        self.engine.triggers.has_queued()
            && source == Source::Client
            && (*flow == Flow::Continue || matches!(flow, Flow::Job(_)) && is_transaction())
            && !(self.reply.has_gaps() || self.argument.is_some() || self.is_counted_later)
            && Batch { engine: self.engine, now: self.now }.suspends(self.client, self.request)
    }
}
