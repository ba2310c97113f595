//! The gate of access control: the errors and log entries for requests that are denied.

use std::ops::Range;

use seawall_base::protocol::request::{OwnedRequest, Request};
use seawall_base::time::Now;
use seawall_config::acl::Access;
use seawall_config::acl::log::{Event, Reason};

use super::decision::{Denial, Question};
use crate::clients::client::{SessionHandle, User};
use crate::command::table::CommandId;
use crate::observability::audit::Context;
use crate::observability::audit::commands::Audited;
use crate::request::gates::{Admission, Candidate, Place, Verdict};
use crate::{Call, Engine, Failure, Prepared};

const RULES_CHANGED: &str = "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC \
    call. This command is no longer allowed for the following reason: no permission";

/// When a request is checked.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Moment {
    /// It has arrived, or its blocked client can be served.
    Arrival,
    /// EXEC runs it.
    Exec,
    /// A script calls it.
    Script,
    /// A module calls the command.
    Module,
}

/// Whether the client's user must not run the request. Then [`Engine::deny`] has the error.
#[inline(always)]
pub(crate) fn is_denied(admission: &Admission<'_>) -> bool {
    let &Admission { engine, client, session, request, prepared, .. } = admission;
    let (user, id) = (session.shown_user(), prepared.command.unwrap_or_default());
    !engine.accounts[user].allows_at_once(id, request) && engine.denial(user, client, id, request).is_some()
}

/// Logs and refuses a request that [is denied](is_denied).
#[inline(always)]
pub(crate) fn deny(engine: &mut Engine, candidate: Candidate<'_>, place: Place) -> Verdict {
    let Candidate { client, request, prepared, now, .. } = candidate;
    let moment = match place {
        // It arrives again, and must be logged only once.
        Place::Pipeline => return Verdict::Wait(now.mono),
        Place::Exec if engine.accounts.faults.trusts_queued => return Verdict::Pass,
        Place::Unblocked if engine.accounts.faults.trusts_blocked => return Verdict::Pass,
        Place::Exec => Moment::Exec,
        Place::Arrival | Place::Unblocked => Moment::Arrival,
    };
    Verdict::Refuse(engine.deny(client, (request, prepared), moment, now))
}

impl Engine {
    /// Why a user may not run a request in the database of a client. `None` if it may.
    #[inline(never)]
    pub fn denial<'a>(
        &self,
        user: User,
        client: SessionHandle,
        id: CommandId,
        request: Request<'a>,
    ) -> Option<Denial<'a>> {
        let account = &self.accounts[user];
        // The user with which members log in at each other may send ACL SYNC. It writes their log anyway, and without that
        // right no change of a user could leave a follower.
        let is_exchange_of_members = || {
            self.table.row(id).command.name == "acl|sync"
                && account.name == self.config.masteruser.as_bytes()
                && {
                    let link: OwnedRequest = [&b"GROUP"[..], b"LINK"].into_iter().collect();
                    let question =
                        self.command_of(link.request()).map(|id| self.question(client, id, link.request()));
                    question.is_some_and(|question| account.denial(question).is_none())
                }
        };
        account.denial(self.question(client, id, request)).filter(|_| !is_exchange_of_members())
    }

    fn question<'a>(&self, client: SessionHandle, id: CommandId, request: Request<'a>) -> Question<'a> {
        let (session, command) = (&self.sessions[client], self.table.row(id).command);
        let db = session.transaction.as_ref().and_then(|open| open.selected).unwrap_or(session.db);
        Question { id, command, request, db, database_count: self.keyspace.databases.len() }
    }

    /// Logs a request that is not permitted, and returns its error.
    #[cold]
    pub(crate) fn deny(
        &mut self,
        client: SessionHandle,
        (request, prepared): (Request<'_>, Prepared),
        moment: Moment,
        now: Now,
    ) -> Failure {
        let (user, id) = (self.sessions[client].shown_user(), prepared.command.unwrap_or_default());
        let Some(denial) = self.denial(user, client, id, request) else { return Failure::NO_AUTH };
        if moment == Moment::Arrival {
            self.sessions[client].last_command = self.table.row(id).command.name;
        }
        let name = &self.accounts[user].name;
        let failure = denial.failure(name, moment);
        self.log_denial(
            client,
            Event::new(denial.reason, self.context(client, moment), denial.object, name),
            now,
        );
        let context = match self.context(client, moment) {
            "lua" => Context::Script,
            "multi" => Context::Multi,
            _ => Context::Toplevel,
        };
        Audited { client, id, request, context, time: now.wall }.record_denial(
            self,
            denial.reason,
            denial.object,
        );
        failure
    }

    fn context(&self, client: SessionHandle, moment: Moment) -> &'static str {
        match moment {
            Moment::Script => "lua",
            Moment::Module => "module",
            Moment::Arrival if self.sessions[client].transaction.is_none() => "toplevel",
            _ => "multi",
        }
    }

    pub(super) fn log_denial(&mut self, client: impl Into<Option<SessionHandle>>, event: Event, now: Now) {
        self.stats.denials[event.reason as usize] += 1;
        // The session of a module's call would not tell who has asked.
        let client = self.hosting.host().and_then(|host| host.running_client()).or(client.into());
        let line = client.map(|client| self.client_line(client, 0, now)).unwrap_or_default();
        self.accounts.log.add(event, line, now.wall.millis(), self.config.acllog_max_len as usize);
    }

    /// The command of a request. `None` if it or its sub-command is unknown.
    pub fn command_of(&self, request: Request<'_>) -> Option<CommandId> {
        self.prepare(0, request)
            .command
            .filter(|id| self.table.row(*id).subcommands.is_empty() || request.len() == 1)
    }

    /// Whether a command may tell a client of a key that is in one of these databases. `None` stands for a key that
    /// could be any.
    pub fn may_see_key(
        &self,
        client: SessionHandle,
        command: CommandId,
        databases: Range<usize>,
        key: Option<&[u8]>,
    ) -> bool {
        self.accounts[self.sessions[client].shown_user()].shows_key(command, databases, key)
    }

    pub(crate) fn may_use_key(&self, client: SessionHandle, key: &[u8], access: Access) -> bool {
        self.accounts[self.sessions[client].shown_user()].allows_key(key, access)
    }

    /// `redis.acl_check_cmd`: whether a client may run a request. `None` if there is no such command.
    pub(crate) fn may_call(&self, client: SessionHandle, request: Request<'_>) -> Option<bool> {
        let id = self.command_of(request)?;
        Some(self.denial(self.sessions[client].shown_user(), client, id, request).is_none())
    }
}

impl Call<'_> {
    /// Whether the client may read a key. It is for keys that no key specification marks as read.
    pub fn may_read_key(&self, key: &[u8]) -> bool {
        self.is_applying() || self.engine.may_use_key(self.client, key, Access { reads: true, writes: false })
    }

    /// Whether the client may change a key. It is for keys that no key specification marks as changed.
    pub fn may_write_key(&self, key: &[u8]) -> bool {
        self.is_applying() || self.engine.may_use_key(self.client, key, Access { reads: false, writes: true })
    }

    /// Whether this command may read all keys of database 0 that have a prefix.
    #[doc(hidden)]
    pub fn may_read_prefix(&self, prefix: &[u8]) -> bool {
        self.may_use_prefix(prefix, Access { reads: true, writes: false })
    }

    /// Whether this command may change all keys of database 0 that have a prefix.
    #[doc(hidden)]
    pub fn may_write_prefix(&self, prefix: &[u8]) -> bool {
        self.may_use_prefix(prefix, Access { reads: false, writes: true })
    }

    fn may_use_prefix(&self, prefix: &[u8], access: Access) -> bool {
        let account = &self.engine.accounts[self.engine.sessions[self.client].shown_user()];
        let question = self.engine.question(self.client, self.command, self.request);
        self.is_applying() || account.allows_prefix(question, prefix, access)
    }

    /// The name of the client's user.
    #[doc(hidden)]
    pub fn user_name(&self) -> &[u8] {
        &self.engine.accounts[self.engine.sessions[self.client].shown_user()].name
    }

    /// Whether this command may read keys whose names depend on data.
    pub fn may_read_any_key(&self) -> bool {
        let (engine, user) = (&*self.engine, self.engine.sessions[self.client].shown_user());
        let is_allowed =
            |id| engine.accounts[user].allows_with_any_key(engine.question(self.client, id, self.request));
        user == User::Internal || engine.command_of(self.request).is_some_and(is_allowed)
    }
}

impl Denial<'_> {
    /// What ACL DRYRUN says.
    pub fn explained(&self, user: &[u8]) -> Vec<u8> {
        let (before, after): (&[u8], &[u8]) = match self.reason {
            Reason::Key => (b"access the '", b"' key"),
            Reason::Channel => (b"access the '", b"' channel"),
            Reason::Database => (b"access database ", b""),
            _ => (b"run the '", b"' command"),
        };
        [b"User ", user, b" has no permissions to ", before, self.object, after].concat()
    }

    fn failure(&self, user: &[u8], moment: Moment) -> Failure {
        let (text, in_transaction) = match self.reason {
            Reason::Key => (b"No permissions to access a key".to_vec(), " to touch the specified keys"),
            Reason::Channel => (
                b"No permissions to access a channel".to_vec(),
                " to access one of the channels used as arguments",
            ),
            Reason::Database => (b"No permissions to access database".to_vec(), ""),
            _ => (self.explained(user), " to execute the command or subcommand"),
        };
        Failure::new(match moment {
            Moment::Arrival | Moment::Module => [b"NOPERM ", &text[..]].concat(),
            Moment::Script => [b"ERR ACL failure in script: ", &text[..]].concat(),
            Moment::Exec => [RULES_CHANGED, in_transaction].concat().into_bytes(),
        })
    }
}
