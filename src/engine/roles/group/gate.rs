//! The gate of strong mode: only the primary runs commands on the data, unless a client accepts stale reads.
//!
//! A refused request has had no effect. While a primary is expected, requests wait instead.

use std::time::Duration;

use seawall_base::protocol::request::Request;
use seawall_base::time::{Monotonic, Now};
use seawall_ha::group::Address;
use seawall_ha::group::raft::Raft;

use super::state::{Data, GroupState, Removal, wall_less_monotonic_ms};
use crate::clients::access::shared::logins::is_shared_login;
use crate::clients::session::{Closing, Session, SessionHandle};
use crate::command::Flag;
use crate::command::command_flags::Intent;
use crate::command::table::Row;
use crate::request::gates::Verdict::{self, Pass, Refuse};
use crate::request::gates::{Admission, Candidate, Place, READ_ONLY};
use crate::roles::proxy;
use crate::roles::regions::rules::DEBUG_REFUSED;
use crate::roles::strong::keyless::needs_no_key;
use crate::scripting::script::running::Running;
use crate::{Engine, Failure};

pub(crate) const DISK_FULL: Failure = Failure::fixed(
    "MISCONF The disks of this group are nearly full. Reads and deletions are served. See GROUP INFO.",
);
const SCRIPT_AT_FOLLOWER: Failure =
    Failure::fixed("READONLY This member is not the primary. Pass the keys of the script as KEYS.");
const NO_ROOM: Failure = Failure::fixed(
    "MISCONF The disks of this group are full. Only reads, FLUSHDB and FLUSHALL are served. See GROUP INFO.",
);

#[inline(always)]
pub(crate) fn is_member(admission: &Admission<'_>) -> bool {
    admission.engine.group.is_some()
}

/// Refuses or delays a request that this member must not run now.
#[inline(never)]
pub(crate) fn served_in_group(engine: &mut Engine, candidate: Candidate<'_>, _: Place) -> Verdict {
    let Admission { session, row, intent, now, .. } = candidate.at(engine);
    let Some(state) = &engine.group else { return Pass };
    if let Some(verdict) =
        session.forwarded.as_ref().and_then(|link| proxy::gate::admit(&candidate.at(engine), link))
    {
        return verdict;
    }
    if engine.strong.is_enabled
        && let verdict @ (Refuse(_) | Verdict::Wait(_)) = engine.admit_in_shard(&candidate.at(engine))
    {
        return verdict;
    }
    let verdict = engine.admit_in_group(state, &candidate.at(engine));
    if session.inspections + 1 == session.commands
        && is_inspection(row)
        && !is_shared_login(engine, row.command.name, candidate.request)
    {
        engine.sessions[candidate.client].inspections += 1;
    } else if !verdict.is_pass() && !state.is_serving() && !engine.is_for_any_member(session, intent) {
        engine.note_wish_for_primary(candidate.client, now.mono);
    } else if verdict.is_pass()
        && state.is_serving()
        && row.has(Flag::Admin)
        && row.command.name == "group|remove"
    {
        let (request, port) =
            ((session.id, session.commands), engine.config.port_for(engine.config.tls.replication));
        let Ok(removed) = Address::parse(&String::from_utf8_lossy(candidate.request.arg(2)), port) else {
            return Pass;
        };
        engine.ask_for_turn();
        return engine
            .group
            .as_mut()
            .map_or(Pass, |state| wait_for_round(state, request, &removed, now.mono));
    }
    verdict
}

/// A member that has just died still counts as heard. If another were removed then, no majority would be left.
#[cold]
fn wait_for_round(state: &mut GroupState, request: (u64, u64), removed: &Address, now: Monotonic) -> Verdict {
    let timeout = state.group.settings.timeout;
    let begin = || Removal { request, round: state.group.begin_round(now), until: now + 2 * timeout };
    // The round of another request is waited out, and one that its client has abandoned is forgotten.
    let removal = state.removal.filter(|it| it.request == request || now < it.until).unwrap_or_else(begin);
    let is_due = removal.request == request
        && (state.group.has_outcome_of(removal.round, removed) || now >= removal.until);
    state.removal = (!is_due).then_some(removal);
    if is_due { Pass } else { Verdict::Wait(now + timeout / 200) }
}

/// Whether a connection may have been made before its library knew of the new primary. Most learn of it at once. Jedis
/// sleeps for 5 s after it has lost a sentinel. So later connections count too, but get errors for a second first.
fn has_missed_switch(state: &GroupState, connected: Monotonic, now: Monotonic) -> bool {
    const LEARNING_MAX: Duration = Duration::from_secs(10);
    let is_kept = now >= connected + Duration::from_secs(1);
    let soon = state.group.settings.timeout / 4;
    state.switched_at.is_some_and(|at| connected < at + soon || is_kept && connected < at + LEARNING_MAX)
}

fn is_inspection(row: &Row) -> bool {
    matches!(row.command.name, "auth" | "hello" | "client|setinfo" | "client|setname" | "group|info")
}

/// Refuses a command of a script that needs the primary, or for which the disks are too full. A script that has written
/// may finish.
#[inline]
pub(crate) fn member_runs_command(
    engine: &Engine,
    _: &Running,
    candidate: Candidate<'_>,
) -> Result<(), Failure> {
    let Some(state) = engine.group.as_ref().filter(|_| !engine.scripts.batch_has_written) else {
        return Ok(());
    };
    let Admission { session, row, intent, .. } = candidate.at(engine);
    let is_follower = || engine.strong.is_enabled && !engine.is_applying() && !engine.follows_outsider();
    match state.is_serving() {
        true => check_room(state, row, intent),
        false if is_follower() && !engine.is_for_any_member(session, intent) => Err(SCRIPT_AT_FOLLOWER),
        false => Ok(()),
    }
}

fn check_room(state: &GroupState, row: &Row, intent: Intent) -> Result<(), Failure> {
    match row.command.name {
        _ if !state.group.lacks_space() => Ok(()),
        "flushall" | "flushdb" => Ok(()),
        // They need memory, but no disk.
        "subscribe" | "psubscribe" | "ssubscribe" => Ok(()),
        _ if state.group.has_no_room() && changes(intent) => Err(NO_ROOM),
        _ if adds_data(intent) => Err(DISK_FULL),
        _ => Ok(()),
    }
}

fn adds_data(intent: Intent) -> bool {
    intent.has_any(Flag::DenyOom) || changes(intent) && !intent.writes()
}

impl Engine {
    fn admit_in_group(&self, state: &GroupState, admission: &Admission<'_>) -> Verdict {
        let &Admission { session, row, request, intent, now, .. } = admission;
        let is_surplus =
            self.counted_clients() > self.config.maxclients as usize && state.surplus.contains(&session.id);
        let is_for_group = || {
            matches!(row.command.parent_name(), "auth" | "group" | "proxy")
                && row.command.name != "proxy|attach"
        };
        if is_surplus && session.forwarded.is_none() && !is_for_group() {
            return Refuse(Failure::fixed("ERR max number of clients reached"));
        }
        if row.has(Flag::Admin)
            && !state.group.is_new()
            && let Err(failure) = check_administration(row, request)
        {
            return Refuse(failure);
        }
        if state.is_serving() {
            return self.admit_at_primary(state, row, intent, now);
        }
        if state.group.settings.keeps_only_log && state.is_without_data() {
            return admit_without_data(state, row, intent);
        }
        if state.data != Data::Own && is_shared_login(self, row.command.name, request) {
            return admit_login(self, state, now.mono);
        }
        let is_unguarded =
            state.group.faults.runs_scripts_anywhere && row.has(Flag::RunsScript) && !intent.writes();
        let is_for_any = self.is_for_any_member(session, intent) || is_unguarded;
        let shows_nothing = !intent.uses_data() && (intent.has_all(Flag::Loading) || state.data == Data::Own);
        let is_passed_on =
            row.command.name == "publish" && self.strong.hints().is_some() && session.transaction.is_none();
        if self.follows_outsider()
            || shows_nothing
            || is_passed_on
            || (is_for_any || needs_no_key(admission)) && self.has_committed_data(state)
        {
            return Pass;
        }
        wait_or_refuse(self, state, intent, is_for_any, now.mono)
    }

    fn admit_at_primary(&self, state: &GroupState, row: &Row, intent: Intent, now: Now) -> Verdict {
        // After a jump, keys would expire by a clock that is about to cost this member its role.
        if state.group.has_clock_jumped(wall_less_monotonic_ms(now, &self.test_clock)) {
            return Verdict::Wait(now.mono + state.group.settings.timeout / 40);
        }
        match intent.may_replicate().then(|| check_room(state, row, intent)) {
            Some(Err(failure)) => Refuse(failure),
            Some(Ok(())) if state.holds_writers() => self.wait_until_woken(now.mono),
            _ => Pass,
        }
    }

    pub(in crate::roles) fn is_for_any_member(&self, session: &Session, intent: Intent) -> bool {
        !intent.uses_data()
            || (session.accepts_replica || self.config.group.replica_reads) && !changes(intent)
    }

    /// Its connection is closed as soon as another primary is named, or now if that has just happened.
    #[cold]
    fn note_wish_for_primary(&mut self, client: SessionHandle, now: Monotonic) {
        let is_named = self.directory.as_ref().is_some_and(|directory| directory.primary.is_some());
        let session = &mut self.sessions[client];
        session.wants_primary = !is_named;
        if is_named
            && self.group.as_ref().is_some_and(|state| has_missed_switch(state, session.connected.mono, now))
        {
            self.close_session(client, Closing::AfterReply);
        }
    }

    /// When a request that waits is looked at again: after this time, or when no primary is expected any more.
    pub(crate) fn end_of_wait(&self, now: Monotonic, longest: Duration) -> Monotonic {
        let expected = self.group.as_ref().map(|state| state.group.primary_expected_until());
        expected.filter(|until| *until > now).map_or(now + longest, |until| until.min(now + longest))
    }

    /// Whether this server is still an ordinary replica, whose data are to become a group's.
    pub fn follows_outsider(&self) -> bool {
        !self.config.replicaof.is_empty()
    }

    /// Whether the data have effects that may be undone, and no round covers what is said about them.
    pub fn hides_data(&self) -> bool {
        let state = self.group.as_ref().filter(|state| !state.is_serving());
        state.is_some_and(|it| {
            it.data == Data::Invalid
                || it.group.is_set_aside()
                || self.replication.stream.offset() > it.committed()
        })
    }

    pub(in crate::roles) fn has_committed_data(&self, state: &GroupState) -> bool {
        state.data == Data::Current
            && self.replication.stream.offset() <= state.committed()
            && !state.group.is_set_aside()
    }
}

/// A message that is published at a follower would not reach the subscribers of other members.
fn changes(intent: Intent) -> bool {
    intent.writes() || intent.has_any(Flag::PubSub) && intent.may_replicate()
}

/// Its subscribers would get no messages, and its snapshots would be empty.
fn admit_without_data(state: &GroupState, row: &Row, intent: Intent) -> Verdict {
    let needs_none = intent.has_all(Flag::Loading) || matches!(row.command.name, "ping" | "bgrewriteaof");
    if needs_none && !intent.uses_data() && !intent.has_any(Flag::PubSub) {
        return Pass;
    }
    let primary = state.group.primary_address().map(|primary| format!(" The primary is {primary}."));
    Refuse(Failure::new(format!("READONLY This member keeps only the log.{}", primary.unwrap_or_default())))
}

/// A login as a shared user reads the data. A member first applies what earlier primaries may have acknowledged.
fn admit_login(engine: &Engine, state: &GroupState, now: Monotonic) -> Verdict {
    let group = &state.group;
    let is_follower = engine.has_committed_data(state) && !group.raft().is_some_and(Raft::is_primary);
    match (group.primary_address(), state.is_replaying()) {
        (Some(_), true) if is_follower => Verdict::Wait(now + group.settings.timeout / 100),
        (Some(_), false) if is_follower => Pass,
        (None, false) if is_follower && now >= group.primary_expected_until() => Pass,
        _ => wait_or_refuse(engine, state, Intent::default(), true, now),
    }
}

fn wait_or_refuse(
    engine: &Engine,
    state: &GroupState,
    intent: Intent,
    is_for_any: bool,
    now: Monotonic,
) -> Verdict {
    let group = &state.group;
    if let (Data::Failed(why), true) = (&state.data, is_for_any) {
        return Refuse(Failure::new(format!("ERR This member has no data: {why}")));
    }
    match group.primary_address() {
        _ if group.is_stalled() => {
            Refuse(Failure::new(format!("CLUSTERDOWN {}", group.problem().unwrap_or_default())))
        }
        _ if group.raft().is_some_and(Raft::is_primary)
            && !state.is_without_data()
            && !group.is_set_aside() =>
        {
            engine.wait_until_woken(now)
        }
        Some(_) if is_for_any => Refuse(Failure::LOADING),
        Some(_) if intent.writes() => Refuse(READ_ONLY),
        // After this code, client libraries look for the primary.
        Some(primary) => Refuse(Failure::new(format!(
            "READONLY This member is not the primary, which is {primary}. For stale reads, send READONLY first."
        ))),
        None if now < group.primary_expected_until() => engine.wait_until_woken(now),
        None => {
            let problem = group.problem().unwrap_or_default();
            Refuse(Failure::new(format!("CLUSTERDOWN The group has no primary. {problem}").trim_end()))
        }
    }
}

fn check_administration(row: &Row, request: Request<'_>) -> Result<(), Failure> {
    let is =
        |at: usize, word: &str| request.get(at).is_some_and(|it| it.eq_ignore_ascii_case(word.as_bytes()));
    match row.command.name {
        "replicaof" | "slaveof" => Err(Failure::fixed("ERR REPLICAOF not allowed in a group. Use FAILOVER.")),
        "psync" if is(3, "failover") => {
            Err(Failure::fixed("ERR FAILOVER to a member of a group is not allowed."))
        }
        "debug" if DEBUG_REFUSED.iter().any(|word| is(1, word)) => {
            Err(Failure::fixed("ERR This DEBUG subcommand is not allowed in a group."))
        }
        _ => Ok(()),
    }
}
