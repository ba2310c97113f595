//! The changes of shared users that clients and other shards ask for. Each is a write.

use seawall_base::protocol::client::Value;
use seawall_base::protocol::request::Request;
use seawall_base::{injected, sometimes};
use seawall_config::acl::User;

use super::applying::update_accounts;
use super::exchange::request;
use super::note::{Note, RESET};
use crate::clients::session::Session;
use crate::command::Flag;
use crate::command::command_flags::{Intent, USES_DATA};
use crate::command::table::Row;
use crate::{Call, Engine, Failure};

/// The commands that may change shared users.
pub(crate) const COMMANDS: [&str; 3] = ["acl|deluser", "acl|setuser", "acl|sync"];
/// Shards may reach the limits at the same time with different users. They still have to agree.
const MERGED_LIMITS_FACTOR: usize = 2;

const LONG_NAME: Failure = Failure::fixed("ERR The name of a shared user can't be longer than 1 KB");
const OLDER_MEMBER: Failure =
    Failure::fixed("ERR A member of this group is too old for shared users. Upgrade all members first");
const BAD_NOTE: Failure = Failure::fixed("ERR Invalid description of a shared user");
const AT_REPLICA: Failure = Failure::fixed("READONLY Shared users can only be changed at a primary.");

/// Whether a user of this name is shared, or would be.
pub(crate) fn is_shared_name(engine: &Engine, name: &[u8]) -> bool {
    engine.config.shares_users() && engine.config.user(name).is_none()
}

/// Whether a request for one of the [`COMMANDS`] changes shared users.
pub(crate) fn is_write(engine: &Engine, command: &str, request: Request<'_>) -> bool {
    match command {
        "acl|sync" => request.arg(2).eq_ignore_ascii_case(b"merge"),
        "acl|setuser" => is_shared_name(engine, request.arg(2)),
        _ => request.iter_from(2).any(|name| is_shared_name(engine, name)),
    }
}

/// What the gates have to know of such a request, beside the flags of its command.
pub(crate) fn intent_of_write() -> Intent {
    Intent::of(Flag::Write.bit() | USES_DATA)
}

/// Whether a request that may change shared users writes nothing else. It is one of the [`COMMANDS`], or an EXEC.
#[cold]
pub(crate) fn changes_only_users(session: &Session, row: &Row) -> bool {
    let Some(transaction) = session.transaction.as_ref().filter(|_| row.has(Flag::RunsQueue)) else {
        return true;
    };
    !transaction.intent().writes() && !transaction.intent().has_any(Flag::RunsScript)
}

#[doc(hidden)]
impl Call<'_> {
    /// Whether a user of this name is shared, or would be. Fails if it is, and this node cannot change it.
    pub fn edits_shared_user(&self, name: &[u8]) -> Result<bool, Failure> {
        let is_shared = is_shared_name(self.engine, name);
        // The gates let writes pass at a writable replica.
        if is_shared && self.engine.replication.is_replica() { Err(AT_REPLICA) } else { Ok(is_shared) }
    }

    /// Takes what the other shards know of these users. Cluster libraries send each change to any primary, and one that
    /// built on an older version would undo the last. False if the handler has to return without a reply, and runs again.
    pub fn catch_up_on_users(&mut self, names: &[&[u8]]) -> bool {
        if names.is_empty() || self.is_nested() || !self.is_in_cluster() {
            return true;
        }
        let Some(answers) = self.probe_shards(request("GET", names.iter().map(|name| name.to_vec()))) else {
            return false;
        };
        let notes =
            answers.iter().flatten().filter_map(Value::as_values).flatten().filter_map(Value::as_bytes);
        // A shard that is silent or refuses must not prevent a revocation.
        _ = self.merge_shared_users(notes);
        true
    }

    /// Fails if a user has a rule of a later version. To add rules here would take the others away at all nodes.
    pub fn check_rules_are_understood(&self, name: &[u8]) -> Result<(), Failure> {
        match self
            .engine
            .shared_users
            .live
            .get(name)
            .map(|note| note.user(&|rule| self.engine.table.check_rule(rule)))
        {
            Some(Err(_)) => Err(Failure::fixed(
                "ERR This node does not understand the rules of this user. Begin with 'reset'",
            )),
            _ => Ok(()),
        }
    }

    /// Fails if the data have this user, and this node could not delete it.
    pub fn check_user_is_not_dormant(&self, name: &[u8]) -> Result<(), Failure> {
        if !self.config().shares_users()
            && self.engine.shared_users.has(name)
            && self.config().user(name).is_none()
        {
            return Err(Failure::fixed(
                "ERR This user is shared, and can only be deleted with 'acl-shared yes'",
            ));
        }
        Ok(())
    }

    pub fn set_shared_user(&mut self, name: &[u8], user: &User) -> Result<(), Failure> {
        // Such a member would lack the user also after its upgrade. Those that exist must stay revocable.
        if !self.engine.shared_users.has(name)
            && self.engine.group.as_ref().is_some_and(|it| it.group.has_older_member())
        {
            return Err(OLDER_MEMBER);
        }
        let note = self.next_note(name, Some(user)).ok_or(LONG_NAME)?;
        self.engine.shared_users.live.check_room(&note, 1).map_err(Failure::fixed)?;
        self.engine.shared_users.own_changes += 1;
        self.write_notes([note]);
        if injected!("stream-has-password") {
            self.engine.propagate_note(&Vec::from_iter(self.request.iter()).join(&b' '));
        }
        Ok(())
    }

    /// Returns how many of the users existed. In a cluster the others are deleted too, since they may be on their way here.
    pub fn delete_shared_users(&mut self, mut names: Vec<&[u8]>) -> usize {
        let before = self.engine.shared_users.count();
        names.retain(|name| self.engine.shared_users.has(name) || self.is_in_cluster());
        let notes = Vec::from_iter(names.into_iter().filter_map(|name| self.next_note(name, None)));
        self.engine.shared_users.own_changes += notes.len() as u64;
        self.write_notes(notes);
        before - self.engine.shared_users.count()
    }

    /// Takes those notes of another shard that are newer than this one's. One that does not fit holds up no other.
    pub fn merge_shared_users<'t>(&mut self, texts: impl Iterator<Item = &'t [u8]>) -> Result<(), Failure> {
        let has_no_password = |note: &Note| note.rules().all(|rule| !matches!(rule, [b'>' | b'<', ..]));
        let notes: Option<Vec<Note>> = texts.map(|text| Note::parse(text).filter(has_no_password)).collect();
        if self.engine.replication.is_replica() {
            return Err(AT_REPLICA);
        } else if self.engine.cluster.as_ref().is_some_and(|cluster| cluster.members().nth(1).is_none()) {
            // After CLUSTER RESET, its old cluster goes on sending until it forgets this node.
            return Err(Failure::fixed("TRYAGAIN This node knows no other node"));
        }
        let results = Vec::from_iter(notes.ok_or(BAD_NOTE)?.into_iter().map(|note| self.merge_note(note)));
        update_accounts(self.engine, Some(self.client));
        results.into_iter().collect()
    }

    /// Forgets all users without deleting them, so that neither they nor deletions spread in the next cluster.
    pub fn reset_shared_users(&mut self) {
        if self.engine.shared_users.live.notes().len() > 0 {
            self.engine.shared_users.reset();
            self.propagate_change(RESET);
            update_accounts(self.engine, Some(self.client));
        }
    }

    fn merge_note(&mut self, note: Note) -> Result<(), Failure> {
        if self.engine.shared_users.live.lacks(&note) {
            self.engine.shared_users.live.check_room(&note, MERGED_LIMITS_FACTOR).map_err(Failure::fixed)?;
            sometimes!("users: another shard's change is merged");
            self.write_note(note);
        }
        Ok(())
    }

    fn next_note(&mut self, name: &[u8], user: Option<&User>) -> Option<Note> {
        let last = self.engine.shared_users.live.get(name).map(|note| note.version).unwrap_or_default();
        Note::new(last.next(self.now.wall.millis(), self.engine.random() >> 1), name, user)
    }

    fn write_notes(&mut self, notes: impl IntoIterator<Item = Note>) {
        notes.into_iter().for_each(|note| self.write_note(note));
        update_accounts(self.engine, Some(self.client));
    }

    fn write_note(&mut self, note: Note) {
        self.propagate_change(note.text());
        self.engine.shared_users.insert(note);
    }

    fn propagate_change(&mut self, text: &[u8]) {
        self.engine.changes += 1;
        // The request may have passwords.
        self.propagate_nothing();
        if !injected!("user-change-skips-log") {
            self.engine.propagate_note(text);
        }
    }
}
