//! The records of commands: those that have run, and those that a gate has refused.

use seawall_base::injected;
use seawall_base::protocol::request::Request;
use seawall_base::time::UnixTime;
use seawall_config::acl::log::Reason;

use super::arguments;
use super::events::{Context, Event};
use super::state::{Audit, LastSubject, STARTED, Unfinished, code_of, result_of};
use super::text::{self, Subject};
use crate::clients::client::SessionHandle;
use crate::command::table::CommandId;
use crate::command::{Command, Flag};
use crate::observability::identity::address_text;
use crate::{Call, Engine, Failure, Flow, Job, Prepared};

const KEYS_MAX: usize = 16;
const ARGUMENTS_MAX: usize = 128;

/// Makes the engine record the events of `audit-events` from now on. The caller has to take the lines.
pub fn start(engine: &mut Engine) {
    engine.audit = Some(Box::new(Audit::new(&engine.identity.run_id, Vec::new())));
    on_new_commands(engine);
}

/// Must be called when the command table has grown.
pub(crate) fn on_new_commands(engine: &mut Engine) {
    let event = |command| Event::of(command).filter(|event| is_configured(engine, *event));
    let events = Vec::from_iter(engine.table.rows().iter().map(|row| event(row.command)));
    let Some(audit) = &mut engine.audit else { return };
    let audited = engine.table.rows_mut().iter_mut().zip(&events).filter(|(_, event)| event.is_some());
    audited.for_each(|(row, _)| row.handler = run_and_record);
    audit.events = events;
}

pub(super) fn is_configured(engine: &Engine, event: Event) -> bool {
    engine.config.audit.events.iter().any(|name| name == event.name())
}

/// A request that may get a record.
#[derive(Clone, Copy)]
pub(crate) struct Audited<'a> {
    pub client: SessionHandle,
    pub id: CommandId,
    pub request: Request<'a>,
    pub context: Context,
    pub time: UnixTime,
}

impl Context {
    /// That of the command that is running.
    #[inline]
    pub(crate) fn of(engine: &Engine) -> Context {
        match engine.nesting {
            0 => Context::Toplevel,
            _ if engine.scripts.is_calling => Context::of_script(engine),
            _ => Context::Multi,
        }
    }

    pub(crate) fn of_script(engine: &Engine) -> Context {
        if engine.triggers.is_running() { Context::Trigger } else { Context::Script }
    }
}

/// The handler of all audited commands. Unless a command simply succeeds, its outcome is known only in [`on_outcome`].
fn run_and_record(call: &mut Call<'_>) -> Result<(), Failure> {
    let (start, changes, command) =
        (call.reply.position(), call.engine.changes, call.engine.table.row(call.command).command);
    (call.engine.table.row(call.command).inner_handler)(call)?;
    call.reply.check_limit(start);
    // Shards compare their users and indexes each second.
    let is_routine = call.engine.changes == changes && matches!(command.name, "acl|sync" | "ft._sync");
    if call.has_simply_succeeded() && !is_routine && call.is_audited(start) {
        call.audited().record(call.engine, "ok");
    }
    Ok(())
}

/// Call it for a command that has not [simply succeeded](Call::has_simply_succeeded). Its reply begins at `start`.
#[cold]
pub(crate) fn on_outcome(call: &mut Call<'_>, failure: Option<&Failure>, start: usize) {
    let (audited, is_audited) = (call.audited(), call.is_audited(start));
    let command = call.engine.table.row(call.command).command;
    let is_of_script = matches!(audited.context, Context::Script | Context::Trigger);
    match (failure, call.flow.as_deref()) {
        _ if !is_audited => {}
        // A handler checks the keys that no argument names, such as those of an index.
        (Some(failure), _) if !command.has(Flag::RunsScript) && is_recorded_denial(call.engine, failure) => {
            audited.record_denial(call.engine, Reason::Command, command.name.as_bytes());
        }
        (Some(failure), _) => audited.record(call.engine, code_of(failure.text())),
        // The request runs again, or its client is released.
        (None, Some(Flow::Paused(_) | Flow::Blocked)) => {}
        (None, Some(Flow::Job(_))) if is_of_script => audited.record(call.engine, "ERR"),
        (None, Some(Flow::Job(Job::Shutdown(_) | Job::GuardedShutdown(..)))) => {
            audited.record(call.engine, STARTED)
        }
        (None, Some(Flow::Job(job))) => audited.await_job(call.engine, job),
        (None, _) => {
            audited.record(call.engine, result_of(call.reply.out().get(start..).unwrap_or_default()))
        }
    }
}

/// Call it for a request that ends without its handler: a gate has refused it, or its blocked client is released.
#[cold]
pub(crate) fn on_unhandled(
    engine: &mut Engine,
    client: SessionHandle,
    (request, prepared): (Request<'_>, Prepared),
    (context, time): (Context, UnixTime),
    failure: Option<&Failure>,
) {
    let Some(id) = prepared.command.filter(|_| engine.audit.is_some() && !engine.is_applying()) else {
        return;
    };
    let has_record = failure.is_some_and(|failure| is_recorded_denial(engine, failure));
    // A client without a password must not be able to fill the disk.
    if !has_record && !engine.must_authenticate(&engine.sessions[client]) {
        Audited { client, id, request, context, time }
            .record(engine, failure.map_or("ok", |it| code_of(it.text())));
    }
}

fn is_recorded_denial(engine: &Engine, failure: &Failure) -> bool {
    (failure.code() == "NOPERM" || failure.text().starts_with(b"ERR ACL failure"))
        && is_configured(engine, Event::Denied)
}

impl<'a> Call<'a> {
    /// Whether a handler that has returned no error has written its whole reply, and has left no work.
    #[inline(always)]
    pub(crate) fn has_simply_succeeded(&self) -> bool {
        self.flow.is_none() && !self.has_failed && self.reply.missing_bytes() == 0
    }

    /// A node runs its own part of a query to all shards as a nested command. The query has the record.
    #[inline(always)]
    fn is_audited(&self, start: usize) -> bool {
        let engine = &*self.engine;
        if !self.is_nested() {
            return !(injected!("audit-skips-pipelines") && start > 0);
        }
        !(engine.is_applying()
            || engine.sessions[self.client].asking.is_some()
            || engine.scripts.is_calling && injected!("audit-skips-scripts"))
    }

    #[inline(always)]
    fn audited(&self) -> Audited<'a> {
        let (context, time) = (Context::of(self.engine), self.now.wall);
        Audited { client: self.client, id: self.command, request: self.request, context, time }
    }
}

impl Audited<'_> {
    #[inline(always)]
    fn record(&self, engine: &mut Engine, result: &str) {
        let Some(event) = self.prepare_subject(engine) else { return };
        let (Some(audit), row) = (engine.audit.as_deref_mut(), engine.table.row(self.id)) else { return };
        let is_routine = event == Event::Admin
            && row.command.name == "config|get"
            && !arguments::asks_for_secret(&engine.config, self.request);
        if is_routine || !audit.begin_line(event, self.time) {
            return;
        }
        audit.lines.extend_from_slice(&audit.last_subjects[self.client.index()].fields);
        if event != Event::Admin && result == "ok" && row.has_one_key && row.first_key == 1 {
            // Most records have this form, which is worth writing in three pieces.
            audit.lines.extend_from_slice(b",\"keys\":[\"");
            text::escape(&mut audit.lines, self.request.get(1).unwrap_or_default());
            return audit.lines.extend_from_slice(b"\"],\"result\":\"ok\"}\n");
        }
        self.write_details(&mut audit.lines, row.command, event, !matches!(result, "ok" | STARTED));
        text::field(&mut audit.lines, "result", result);
        audit.end_line();
    }

    fn await_job(&self, engine: &mut Engine, job: &Job) {
        let (Some(event), Some(audit)) = (self.prepare_subject(engine), engine.audit.as_deref_mut()) else {
            return;
        };
        let mut fields = audit.last_subjects[self.client.index()].fields.clone();
        self.write_details(&mut fields, engine.table.row(self.id).command, event, false);
        audit.unfinished.push_back(Unfinished {
            client: self.client,
            job: std::mem::discriminant(job),
            event,
            fields,
        });
    }

    /// The keys, and the arguments of an administrative command.
    pub(super) fn write_details(&self, out: &mut Vec<u8>, command: &Command, event: Event, has_failed: bool) {
        let keys = command.arity_fits(self.request.len()).then(|| command.keys_of(self.request));
        let is_key = |word: &&[u8]| command.name != "migrate" || !arguments::is_login_option(word);
        text::list(out, "keys", keys.into_iter().flatten().map(|(key, _)| key).take_while(is_key), KEYS_MAX);
        if event == Event::Admin {
            text::list(
                out,
                "args",
                arguments::shown(command, self.request, has_failed).into_iter(),
                ARGUMENTS_MAX,
            );
        }
    }

    /// Brings the client's last subject up to date. `None` if the request gets no record.
    #[inline(always)]
    fn prepare_subject(&self, engine: &mut Engine) -> Option<Event> {
        let (audit, session) = (engine.audit.as_deref()?, &engine.sessions[self.client]);
        let event = audit.events[self.id as usize]?;
        let source = Some((session.id, session.db, session.user, self.id, self.context));
        match audit.last_subjects.get(self.client.index()) {
            Some(last) if last.source == source && last.client_name.iter().eq(&session.name) => {
                (!last.fields.is_empty()).then_some(event)
            }
            _ => self.rewrite_subject(engine, event),
        }
    }

    #[inline(never)]
    fn rewrite_subject(&self, engine: &mut Engine, event: Event) -> Option<Event> {
        let (all, session) = (&mut engine.audit.as_deref_mut()?.last_subjects, &engine.sessions[self.client]);
        all.resize_with(all.len().max(self.client.index() + 1), LastSubject::default);
        let LastSubject { source, client_name, address, fields } = &mut all[self.client.index()];
        let before = source.replace((session.id, session.db, session.user, self.id, self.context));
        if before.is_none_or(|(id, ..)| id != session.id) {
            *address =
                if self.context == Context::Trigger { String::new() } else { address_text(&session.peer) };
        }
        client_name.clone_from(&session.name);
        fields.clear();
        let (user, wanted) = (engine.accounts.name_of(self.client, session), &engine.config.audit.users);
        let command = engine.table.row(self.id).command.name;
        let is_wanted =
            event == Event::Admin || wanted.is_empty() || wanted.iter().any(|it| it.as_bytes() == user);
        is_wanted.then(|| {
            Subject { event, user, address, session, context: self.context, command }.write(fields)
        })?;
        Some(event)
    }
}
