//! A module calls a command, uses a key, or replicates.

use std::mem::{replace, take};
use std::sync::LazyLock;

use seawall_base::injected;
use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::protocol::request::{OwnedRequest, Request};
use seawall_base::time::{Now, UnixTime};

use super::contract::Caller;
use super::events::settle;
use super::requests::filter;
use super::rules::{Refusal, check_slots, check_write, is_repeating, is_stray, logs_effects};
use super::state::Hosted;
use crate::changes::batch::{Origin, in_batch};
use crate::clients::access::gate::Moment;
use crate::clients::session::{Session, SessionHandle, User};
use crate::command::{Command, Flag};
use crate::durability::effects::Audience;
use crate::request::gates::checks::{MASTER_DOWN, writes_refused};
use crate::request::gates::resolve;
use crate::request::running::Running;
use crate::{Call, Engine, Failure, Flow, Prepared, Source};

/// Calls within calls, beyond which the stack could overflow.
const DEPTH_MAX: usize = 100;
const NO_REPLY: &str = "ERR This command goes on in the background, so a module cannot have its reply";

/// What a lookup has in place of a request.
static NO_REQUEST: LazyLock<OwnedRequest> = LazyLock::new(|| OwnedRequest::from_iter([""]));

/// How a module calls a command.
#[derive(Clone, Copy)]
pub struct Options {
    /// The protocol of the reply.
    pub version: Version,
    /// Who gets the effects.
    pub audience: Audience,
    /// Whose rights apply.
    pub user: User,
    /// A write is refused.
    pub only_reads: bool,
    /// A command that adds data is refused at `maxmemory`.
    pub obeys_maxmemory: bool,
    /// What a script could not call is refused.
    pub is_as_script: bool,
    /// The command is only checked.
    pub is_dry_run: bool,
}

impl Default for Options {
    fn default() -> Options {
        let [only_reads, obeys_maxmemory, is_as_script, is_dry_run] = [false; _];
        Options {
            version: Version::Resp2,
            audience: Audience::NONE,
            user: User::Internal,
            only_reads,
            obeys_maxmemory,
            is_as_script,
            is_dry_run,
        }
    }
}

/// A command that a module asks for.
#[derive(Clone, Copy)]
struct Asked<'a> {
    caller: Caller,
    options: Options,
    command: &'static Command,
    request: Request<'a>,
    prepared: Prepared,
    now: Now,
}

/// Runs a command in a session of its own, and returns the reply.
pub fn call(
    engine: &mut Engine,
    caller: Caller,
    request: Request<'_>,
    options: Options,
    now: Now,
) -> Result<Vec<u8>, Refusal> {
    // Filters and checks of passwords also run while a script is suspended, whose batch is still open.
    if engine.is_script_suspended() && !engine.scripts.is_calling {
        return Err(Refusal::NotForScripts(Failure::fixed("BUSY A script is running")));
    }
    let changed = filter(engine, None, request);
    let request = changed.as_ref().map_or(request, OwnedRequest::request);
    let asked = Asked::new(engine, caller, request, options, now)?;
    let (client, mut out) = (open_session(engine, caller, options, now), Vec::new());
    let ran = asked.check(engine, client).map(|()| match options.is_dry_run {
        true => Flow::Continue,
        false => asked.around(engine, |engine| asked.execute(engine, client, &mut out)),
    });
    match ran {
        // The handler has begun it, so it must be carried out.
        Ok(Flow::Job(job)) => {
            Hosted::of(engine).calls.jobs.push((client, job));
            Hosted::of(engine).host().wake();
            out.clear();
            Reply::new(&mut out, options.version).error(NO_REPLY);
            return Ok(out);
        }
        _ if asked.may_change_session() => engine.disconnect(client),
        _ => keep_session(engine, client),
    }
    ran.map(|_| out)
}

/// Runs a data command for an operation on an open key: without keyspace events, statistics and MONITOR.
pub fn edit(engine: &mut Engine, caller: Caller, request: Request<'_>, now: Now) -> Result<Vec<u8>, Failure> {
    let asked = Asked::new(engine, caller, request, Options::default(), now).map_err(Refusal::failure)?;
    if asked.command.has(Flag::Write) {
        check_write(engine, caller, asked.keys(), now.mono).map_err(Refusal::failure)?;
    }
    let (client, mut out) = (open_session(engine, caller, asked.options, now), Vec::new());
    let result = asked.around(engine, |engine| asked.handle_quietly(engine, client, &mut out));
    keep_session(engine, client);
    result.map(|()| out)
}

/// Lends the lookups of a handler. With `writes`, which [`check_write`] must have allowed, expired keys are removed.
#[inline]
pub fn with_keys<T>(
    engine: &mut Engine,
    caller: Caller,
    writes: bool,
    now: Now,
    work: impl FnOnce(&mut Call<'_>) -> T,
) -> T {
    let client = caller.client.unwrap_or_else(|| open_session(engine, caller, Options::default(), now));
    let (command, now) = (Hosted::of(engine).lookups[usize::from(writes)], time_of_data(engine, now));
    let result = in_batch(engine, Origin::Module, now, |engine| {
        let (request, out) = (&*NO_REQUEST, &mut Vec::new());
        let mut call =
            Call::new(engine, (client, request.request()), (Version::Resp2, Source::Waiting), out, now);
        (call.db, call.command) = (caller.db, command);
        work(&mut call)
    });
    if caller.client.is_none() {
        keep_session(engine, client);
    }
    settle(engine);
    result
}

/// Adds a command to the AOF and the replication stream. False if it is unknown, or this node may not.
pub fn replicate(engine: &mut Engine, caller: Caller, words: &[&[u8]], audience: Audience, now: Now) -> bool {
    if words.first().and_then(|name| engine.table.find_original(name)).is_none() {
        return false;
    } else if logs_effects(engine, caller) {
        return true;
    } else if is_stray(engine) {
        Hosted::of(engine).has_stray_write = !injected!("module-keeps-write-after-demotion");
        Hosted::of(engine).host().wake();
    }
    // A replica adds it only to its own AOF, which must fit its data until they are replaced.
    if engine.has_group_log() && !engine.is_serving_group() && !is_repeating(engine)
        || has_lost_slot(engine, words)
    {
        return false;
    }
    let audience = if engine.has_group_log() { Audience::ALL } else { audience };
    engine.changes += 1;
    in_batch(engine, Origin::Module, now, |engine| {
        engine.effects.push_beside_effects(audience, caller.db, words)
    });
    true
}

/// Whether a thread replicates a command for a slot that has moved away. Replicas would create its keys again.
fn has_lost_slot(engine: &mut Engine, words: &[&[u8]]) -> bool {
    Hosted::of(engine).is_lent && engine.is_in_cluster() && {
        let request = OwnedRequest::from_iter(words);
        let asked =
            Asked::new(engine, Caller::default(), request.request(), Options::default(), Now::default());
        asked.is_ok_and(|asked| check_slots(engine, asked.keys(), false).is_err())
    }
}

/// Nothing expires for a command that is applied.
fn time_of_data(engine: &Engine, now: Now) -> Now {
    if engine.is_applying() { Now { wall: UnixTime(0), ..now } } else { now }
}

fn open_session(engine: &mut Engine, caller: Caller, options: Options, now: Now) -> SessionHandle {
    let mut session = Hosted::of(engine).calls.idle_sessions.pop().unwrap_or_else(|| Session::internal(now));
    (session.db, session.version, session.user) = (caller.db, options.version, Some(options.user));
    engine.sessions.insert(session)
}

fn keep_session(engine: &mut Engine, client: SessionHandle) {
    if engine.sessions[client].closing.is_some() {
        return engine.disconnect(client);
    }
    engine.flex.iter_mut().for_each(|flex| _ = flex.release(client));
    let session = engine.sessions.remove(client);
    Hosted::of(engine).calls.idle_sessions.extend(session);
}

impl<'a> Asked<'a> {
    fn new(
        engine: &Engine,
        caller: Caller,
        request: Request<'a>,
        options: Options,
        now: Now,
    ) -> Result<Asked<'a>, Refusal> {
        let prepared = engine.prepare_applied(caller.db, request);
        let is_known = prepared
            .command
            .is_some_and(|id| engine.table.row(id).subcommands.is_empty() || request.len() == 1);
        let row = resolve(&engine.table, prepared, request).map_err(if is_known {
            Refusal::Arity
        } else {
            Refusal::Unknown
        })?;
        Ok(Asked { caller, options, command: row.command, request, prepared, now: time_of_data(engine, now) })
    }

    fn keys(&self) -> impl Iterator<Item = &'a [u8]> + use<'a> {
        self.command.keys_of(self.request).map(|(key, _)| key)
    }

    fn may_change_session(&self) -> bool {
        !(self.command.has(Flag::Write) || self.command.has(Flag::ReadOnly))
    }

    fn check(&self, engine: &mut Engine, client: SessionHandle) -> Result<(), Refusal> {
        let (hosted, id) = (Hosted::of(engine), self.prepared.command.unwrap_or_default());
        if hosted.calls.audiences.len() >= DEPTH_MAX || hosted.is_lent && self.command.has(Flag::RunsScript) {
            return Err(Refusal::NotForScripts(Failure::fixed("ERR A module can't call this command here")));
        }
        self.check_options(engine)?;
        if engine.denial(self.options.user, client, id, self.request).is_some() {
            return Err(Refusal::Denied(engine.deny(
                client,
                (self.request, self.prepared),
                Moment::Module,
                self.now,
            )));
        }
        match self.command.has(Flag::Write)
            || self.command.has(Flag::RunsScript) && !self.command.has(Flag::ReadOnly)
        {
            true => check_write(engine, self.caller, self.keys(), self.now.mono),
            false => check_slots(engine, self.keys(), false),
        }
    }

    fn check_options(&self, engine: &Engine) -> Result<(), Refusal> {
        let (Asked { command, options, .. }, name) = (self, self.command.name);
        let shebang = self
            .request
            .get(1)
            .filter(|_| command.has(Flag::RunsScript))
            .and_then(|it| engine.scripts.shebang(name, it));
        let flags = engine.table.row(self.prepared.command.unwrap_or_default()).flags;
        let has = |flag: Flag| shebang.map_or(flags, |it| it.refine(flags)) & flag.bit() != 0;
        let is_full =
            || engine.is_memory_full() && !engine.leaves_memory_to_primary() && !engine.is_applying();
        if options.is_as_script && has(Flag::NoScript) {
            Err(Refusal::NotForScripts(Failure::new(format!(
                "ERR command '{name}' is not allowed on script mode"
            ))))
        } else if options.obeys_maxmemory && has(Flag::DenyOom) && is_full() {
            Err(Refusal::NoRoom(Failure::OOM))
        } else if options.only_reads && has(Flag::Write) {
            Err(Refusal::NoRoom(Failure::new(format!(
                "ERR Write command '{name}' was called while write is not allowed."
            ))))
        } else if options.is_as_script && !engine.is_applying() {
            let stale = (engine.is_master_down() && !has(Flag::Stale)).then_some(MASTER_DOWN);
            let refused = writes_refused(engine, self.now.mono).filter(|_| has(Flag::Write));
            refused.or(stale).map_or(Ok(()), |failure| Err(Refusal::NotForScripts(failure)))
        } else {
            Ok(())
        }
    }

    /// Runs the command nested, for its audience. What has expired goes first, since all must hear of that.
    fn around<T>(&self, engine: &mut Engine, run: impl FnOnce(&mut Engine) -> T) -> T {
        in_batch(engine, Origin::Module, self.now, |engine| {
            let outer = engine.effects.replace_audience(Audience::ALL);
            self.keys().for_each(|key| {
                _ = engine.expire_if_due(self.caller.db, &engine.keyspace.hasher().key(key), self.now)
            });
            settle(engine);
            let audience = outer.and(self.audience(engine));
            engine.effects.set_audience(audience);
            Hosted::of(engine).calls.audiences.push(audience);
            let noted =
                (engine.reply_bytes, take(&mut engine.uncounted), take(&mut engine.budget.slices_at_once));
            // A nested script does not forget what an earlier batch has written.
            engine.scripts.batch_has_written &= engine.nesting > 0;
            engine.nesting += 1;
            let result = run(engine);
            engine.nesting -= 1;
            (engine.reply_bytes, engine.uncounted, engine.budget.slices_at_once) = noted;
            Hosted::of(engine).calls.audiences.pop();
            // What a callback writes goes no further than the call that caused its event.
            settle(engine);
            engine.effects.set_audience(outer);
            result
        })
    }

    /// A group has one log for its files and its followers.
    fn audience(&self, engine: &Engine) -> Audience {
        let is_for_group = engine.has_group_log() && self.options.audience != Audience::NONE;
        if is_for_group || logs_effects(engine, self.caller) { Audience::ALL } else { self.options.audience }
    }

    fn execute(&self, engine: &mut Engine, client: SessionHandle, out: &mut Vec<u8>) -> Flow {
        let running = Running::new(client, self.prepared, self.options.version, Source::Client);
        let outer = Hosted::of(engine).calls.reader;
        Hosted::of(engine).calls.reader = outer.or(self.caller.client);
        let flow = engine.execute(self.request, running, out, self.now);
        Hosted::of(engine).calls.reader = outer;
        flow
    }

    fn handle_quietly(
        &self,
        engine: &mut Engine,
        client: SessionHandle,
        out: &mut Vec<u8>,
    ) -> Result<(), Failure> {
        let (changes, lookups) = (engine.changes, (engine.stats.keyspace_hits, engine.stats.keyspace_misses));
        let was_quiet = replace(&mut Hosted::of(engine).calls.is_quiet, true);
        let mut call =
            Call::new(engine, (client, self.request), (Version::Resp2, Source::Waiting), out, self.now);
        (call.command, call.touch) = (self.prepared.command.unwrap_or_default(), false);
        let result = (self.command.handler)(&mut call);
        if call.engine.changes != changes && !call.is_propagated {
            engine.effects.push_request(self.caller.db, self.request.name(), self.request.iter_from(1));
        }
        Hosted::of(engine).calls.is_quiet = was_quiet;
        (engine.stats.keyspace_hits, engine.stats.keyspace_misses) = lookups;
        result
    }
}
