//! A module calls a command, uses a key, or replicates.
//!
//! A call runs nested, in a session of its own, and passes none of the gates of clients. It has the checks of [`Options`]
//! and of `rules.rs` instead. Its *audience* says who gets its effects: the AOF, the replicas, both, or by default
//! neither, since most modules replicate a command of their own.

use std::mem::{replace, take};
use std::sync::LazyLock;

use seawall_base::injected;
use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::protocol::request::{OwnedRequest, Request};
use seawall_base::time::{Now, UnixTime};

use super::contract::Caller;
use super::events::settle;
use super::hosted::Hosting;
use super::propagation;
use super::requests::filter;
use super::rules::{Refusal, check_slots, check_write, is_repeating, is_stray, logs_effects};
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
    /// The module has said that no reader should get them, and has not merely left that open.
    pub stays_local: bool,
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
        Options {
            version: Version::Resp2,
            audience: Audience::NONE,
            stays_local: false,
            user: User::Internal,
            only_reads: false,
            obeys_maxmemory: false,
            is_as_script: false,
            is_dry_run: false,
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

/// Runs a command in a session of its own, and returns the reply, which may be an error. After a refusal, nothing has
/// run.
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
    let (client, mut out) =
        (engine.sessions.insert(engine.hosting.session_for(caller, options, now)), Vec::new());
    let ran = match asked.check(engine, client) {
        Ok(()) if options.is_dry_run => Ok(Flow::Continue),
        Ok(()) => Ok(asked.around(engine, |engine| asked.execute(engine, client, &mut out))),
        Err(refusal) => Err(refusal),
    };
    match ran {
        // The handler has begun this work, so the node must carry it out, although the module cannot wait for its reply.
        Ok(Flow::Job(job)) => {
            engine.hosting.state().calls.jobs.push((client, job));
            engine.hosting.state().host().wake();
            out.clear();
            Reply::new(&mut out, options.version).error(NO_REPLY);
            return Ok(out);
        }
        // The next call must not inherit a subscription, a transaction or a name.
        _ if asked.may_change_session() => engine.disconnect(client),
        _ => keep_session(engine, client),
    }
    ran.map(|_| out)
}

/// Runs a data command for an operation of the module API on an open key, such as a push to a list. As in Redis, it
/// causes no keyspace event, and shows neither in the statistics nor in MONITOR.
pub fn edit(engine: &mut Engine, caller: Caller, request: Request<'_>, now: Now) -> Result<Vec<u8>, Failure> {
    let asked = Asked::new(engine, caller, request, Options::default(), now).map_err(Refusal::failure)?;
    if asked.command.has(Flag::Write) {
        check_write(engine, caller, asked.keys(), now.mono).map_err(Refusal::failure)?;
    }
    let (client, mut out) =
        (engine.sessions.insert(engine.hosting.session_for(caller, asked.options, now)), Vec::new());
    let result = asked.around(engine, |engine| asked.handle_quietly(engine, client, &mut out));
    keep_session(engine, client);
    result.map(|()| out)
}

/// Lends `work` a [`Call`], so that a module can look keys up as a handler does. With `writes`, which [`check_write`]
/// must have allowed, expired keys are removed. Without it they are only hidden.
#[inline]
pub fn with_keys<T>(
    engine: &mut Engine,
    caller: Caller,
    writes: bool,
    now: Now,
    work: impl FnOnce(&mut Call<'_>) -> T,
) -> T {
    let client = caller.client.unwrap_or_else(|| {
        engine.sessions.insert(engine.hosting.session_for(caller, Options::default(), now))
    });
    let (command, now) =
        (engine.hosting.state().lookups[usize::from(writes)], time_of_data(now, engine.is_applying()));
    let result = in_batch(engine, Origin::Module, now, |engine| {
        let (request, out) = (&*NO_REQUEST, &mut Vec::new());
        let mut call =
            Call::new(engine, (client, request.request()), (Version::Resp2, Source::Waiting), out, now);
        (call.db, call.command) = (caller.db, command);
        let was_direct = replace(&mut call.engine.hosting.state().calls.is_direct, writes);
        let result = work(&mut call);
        call.engine.hosting.state().calls.is_direct = was_direct;
        result
    });
    if caller.client.is_none() {
        keep_session(engine, client);
    }
    settle(engine);
    result
}

/// Adds a command of the module's choice to the AOF and the replication stream, as far as `audience` says. False if the
/// command is unknown, or this node may not.
pub fn replicate(engine: &mut Engine, caller: Caller, words: &[&[u8]], audience: Audience, now: Now) -> bool {
    // An unknown command would stop each replica, and the next start.
    let Some(id) = words.first().and_then(|name| engine.table.find_original(name)) else { return false };
    // The group's log has the effects of the module's calls already, so followers would apply the change twice.
    if logs_effects(engine, caller) {
        return true;
    }
    if is_stray(engine) {
        // The module has changed its value already. `end_hold` has the data replaced.
        engine.hosting.state().has_stray_write = !injected!("module-keeps-write-after-demotion");
        engine.hosting.state().host().wake();
    }
    // Only its primary writes a group's log. An ordinary replica adds the command to its own AOF alone, which must fit its
    // data until they are replaced.
    let is_follower = engine.has_group_log() && !engine.is_serving_group();
    if is_follower && !is_repeating(engine) || has_lost_slot(engine, words) {
        return false;
    }
    // A group has one log for its files and its followers.
    let audience = if engine.has_group_log() { Audience::ALL } else { audience };
    engine.changes += 1;
    in_batch(engine, Origin::Module, now, |engine| {
        engine.effects.push_beside_effects(audience, caller.db, words);
        // Within a call that is not propagated, no replica gets the command.
        if propagation::is_wanted(engine) && engine.effects.audience() != Audience::NONE {
            let is_of_module = engine.table.row(id).command.is_loaded();
            engine.hosting.state().unreplicated.on_replicated(caller.db, words, is_of_module);
            // A command ends its own callback. For any other code, the end of the batch does.
            if caller.client.is_none() || engine.effects.origin() != Origin::Client {
                engine.effects.note_work_at_end();
            }
        }
    });
    true
}

/// Whether a thread replicates a command for a slot that has moved away. Replicas would create its keys again.
fn has_lost_slot(engine: &mut Engine, words: &[&[u8]]) -> bool {
    // On the node's thread, the slot cannot have moved since the command passed the gates.
    if !engine.hosting.state().is_lent || !engine.is_in_cluster() {
        return false;
    }
    let request = OwnedRequest::from_iter(words);
    let asked = Asked::new(engine, Caller::default(), request.request(), Options::default(), Now::default());
    asked.is_ok_and(|asked| check_slots(engine, asked.keys(), false).is_err())
}

/// The time by which keys have expired for a module's call. While a command of the primary or the AOF is applied, none has
/// that existed when the command first ran. Handlers that need the present take it from [`Call::clock`].
fn time_of_data(now: Now, is_applying: bool) -> Now {
    if is_applying { Now { wall: UnixTime(0), ..now } } else { now }
}

impl Hosting {
    /// A session for one call, with the caller's database and the options' protocol and user. Once it is among the
    /// engine's sessions, [`keep_session`] or a disconnection must follow.
    fn session_for(&mut self, caller: Caller, options: Options, now: Now) -> Session {
        let mut session = self.state().calls.idle_sessions.pop().unwrap_or_else(|| Session::internal(now));
        (session.db, session.version, session.user) = (caller.db, options.version, Some(options.user));
        session
    }
}

/// Closes the session of a call, and keeps it for the next. One that the server has closed, as for too large a reply, is
/// dropped.
fn keep_session(engine: &mut Engine, client: SessionHandle) {
    if engine.sessions[client].closing.is_some() {
        return engine.disconnect(client);
    }
    if let Some(flex) = &mut engine.flex {
        // The values that the call has fetched may become cold again.
        _ = flex.release(client);
    }
    let session = engine.sessions.remove(client);
    engine.hosting.state().calls.idle_sessions.extend(session);
}

impl<'a> Asked<'a> {
    /// Looks the command up by its original name, whatever `rename-command` says. Fails if it is unknown, or has the
    /// wrong number of arguments.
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
        Ok(Asked {
            caller,
            options,
            command: row.command,
            request,
            prepared,
            now: time_of_data(now, engine.is_applying()),
        })
    }

    fn keys(&self) -> impl Iterator<Item = &'a [u8]> + use<'a> {
        self.command.keys_of(self.request).map(|(key, _)| key)
    }

    /// Whether the command may leave something in its session. Commands that read or write data do not.
    fn may_change_session(&self) -> bool {
        !(self.command.has(Flag::Write) || self.command.has(Flag::ReadOnly))
    }

    /// Fails unless the command may run now, for the user of the options, in the session `client`.
    fn check(&self, engine: &mut Engine, client: SessionHandle) -> Result<(), Refusal> {
        let (hosted, id) = (engine.hosting.state(), self.prepared.command.unwrap_or_default());
        // Lua runs only on the node's thread.
        let is_script_on_thread = hosted.is_lent && self.command.has(Flag::RunsScript);
        if hosted.calls.audiences.len() >= DEPTH_MAX || is_script_on_thread {
            return Err(Refusal::NotForScripts(Failure::fixed("ERR A module can't call this command here")));
        }
        self.check_options(engine)?;
        if engine.denial(self.options.user, client, id, self.request).is_some() {
            let failure = engine.deny(client, (self.request, self.prepared), Moment::Module, self.now);
            return Err(Refusal::Denied(failure));
        }
        let may_write = self.command.has(Flag::Write)
            || self.command.has(Flag::RunsScript) && !self.command.has(Flag::ReadOnly);
        if may_write {
            check_write(engine, self.caller, self.keys(), self.now.mono)
        } else {
            check_slots(engine, self.keys(), false)
        }
    }

    /// The flags of the command. For a script or function that declares flags of its own, they follow those.
    fn flags(&self, engine: &Engine) -> u32 {
        let flags = engine.table.row(self.prepared.command.unwrap_or_default()).flags;
        if self.command.has(Flag::RunsScript)
            && let Some(script) = self.request.get(1)
            && let Some(shebang) = engine.scripts.shebang(self.command.name, script)
        {
            return shebang.refine(flags);
        }
        flags
    }

    /// Makes the checks that the module has asked for in its options, with the errors of Redis.
    fn check_options(&self, engine: &Engine) -> Result<(), Refusal> {
        let (options, name, flags) = (self.options, self.command.name, self.flags(engine));
        let has = |flag: Flag| flags & flag.bit() != 0;
        // A replica must repeat what its primary has done, however full it is.
        let is_full =
            || engine.is_memory_full() && !engine.leaves_memory_to_primary() && !engine.is_applying();
        if options.is_as_script && has(Flag::NoScript) {
            let text = format!("ERR command '{name}' is not allowed on script mode");
            return Err(Refusal::NotForScripts(Failure::new(text)));
        }
        if options.obeys_maxmemory && has(Flag::DenyOom) && is_full() {
            return Err(Refusal::NoRoom(Failure::OOM));
        }
        if options.only_reads && has(Flag::Write) {
            let text = format!("ERR Write command '{name}' was called while write is not allowed.");
            return Err(Refusal::NoRoom(Failure::new(text)));
        }
        if options.is_as_script && !engine.is_applying() {
            if let Some(failure) = writes_refused(engine, self.now.mono)
                && has(Flag::Write)
            {
                return Err(Refusal::NotForScripts(failure));
            }
            if engine.is_master_down() && !has(Flag::Stale) {
                return Err(Refusal::NotForScripts(MASTER_DOWN));
            }
        }
        Ok(())
    }

    /// Calls `run` as a nested command within an atomic batch, with the audience of this call.
    fn around<T>(&self, engine: &mut Engine, run: impl FnOnce(&mut Engine) -> T) -> T {
        in_batch(engine, Origin::Module, self.now, |engine| {
            // Replicas do not expire keys themselves, so they must hear of an expiry also if they get nothing of the call.
            let outer = engine.effects.replace_audience(Audience::ALL);
            for key in self.keys() {
                _ = engine.expire_if_due(self.caller.db, &engine.keyspace.hasher().key(key), self.now);
            }
            settle(engine);
            // A call within a call goes no further than the outer one, which its module may replicate in another way.
            let audience = outer.and(self.audience(engine));
            engine.effects.set_audience(audience);
            engine.hosting.state().calls.audiences.push(audience);
            let was_local = engine.hosting.state().calls.stays_local;
            engine.hosting.state().calls.stays_local |= self.options.stays_local;
            let result = nested(engine, run);
            engine.hosting.state().calls.stays_local = was_local;
            engine.hosting.state().calls.audiences.pop();
            // What a callback writes goes no further than the call that caused its event.
            settle(engine);
            engine.effects.set_audience(outer);
            result
        })
    }

    /// Who gets the effects of this call. A group has one log for its files and its followers, so there it is both or
    /// neither. It is both whatever the module wants, if the group does not trust it.
    fn audience(&self, engine: &Engine) -> Audience {
        let is_for_group = engine.has_group_log() && self.options.audience != Audience::NONE;
        if is_for_group || logs_effects(engine, self.caller) { Audience::ALL } else { self.options.audience }
    }

    /// Runs the command with statistics, events and MONITOR. The keys that it reads are tracked for the client whose
    /// command has made the outermost call.
    fn execute(&self, engine: &mut Engine, client: SessionHandle, out: &mut Vec<u8>) -> Flow {
        let running = Running::new(client, self.prepared, self.options.version, Source::Client);
        let outer = engine.hosting.state().calls.reader;
        engine.hosting.state().calls.reader = outer.or(self.caller.client);
        let flow = engine.execute(self.request, running, out, self.now).into_flow();
        engine.hosting.state().calls.reader = outer;
        flow
    }

    /// Calls only the command's handler, and propagates its change. It causes no keyspace event, counts no hit or miss,
    /// and leaves the key's access clock alone, since opening the key has done those.
    fn handle_quietly(
        &self,
        engine: &mut Engine,
        client: SessionHandle,
        out: &mut Vec<u8>,
    ) -> Result<(), Failure> {
        let (changes, lookups) = (engine.changes, (engine.stats.keyspace_hits, engine.stats.keyspace_misses));
        let was_quiet = replace(&mut engine.hosting.state().calls.is_quiet, true);
        let mut call =
            Call::new(engine, (client, self.request), (Version::Resp2, Source::Waiting), out, self.now);
        (call.command, call.touch) = (self.prepared.command.unwrap_or_default(), false);
        let result = (self.command.handler)(&mut call);
        if call.engine.changes != changes && !call.is_propagated {
            engine.effects.push_request(self.caller.db, self.request.name(), self.request.iter_from(1));
        }
        engine.hosting.state().calls.is_quiet = was_quiet;
        (engine.stats.keyspace_hits, engine.stats.keyspace_misses) = lookups;
        result
    }
}

/// Calls `run` one level deeper, where no command may block, and with a budget of time of its own.
fn nested<T>(engine: &mut Engine, run: impl FnOnce(&mut Engine) -> T) -> T {
    let outer_slices = take(&mut engine.budget.slices_at_once);
    // A script that is called here must not take the writes of an earlier batch for its own.
    engine.scripts.batch_has_written &= engine.nesting > 0;
    engine.nesting += 1;
    let result = run(engine);
    engine.nesting -= 1;
    engine.budget.slices_at_once = outer_slices;
    result
}
