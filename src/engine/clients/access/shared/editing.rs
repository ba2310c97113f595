//! The changes of users that clients ask for. No gate refuses or delays them: each acts at once at this node.

use std::sync::Arc;

use seawall_base::protocol::client::Value;
use seawall_base::{injected, sometimes};
use seawall_config::acl::{Revoked, User};

use super::applying::{publish_users, update_accounts};
use super::deployment::Place;
use super::exchange::PEER_MARK;
use super::marks::mark_named;
use super::merging::Edit;
use super::note::{Note, RESET};
use crate::{Call, Failure, Flow, Job};

/// A change that takes rights away may need more bytes, as by `-get`. So it has room when others no longer have.
const REVOKING_LIMITS_FACTOR: usize = 2;

const LONG_NAME: Failure = Failure::fixed("ERR The name of a shared user can't be longer than 1 KB");
const OLDER_MEMBER: Failure =
    Failure::fixed("ERR A member of this group is too old for shared users. Upgrade all members first");

/// What the other nodes have answered before a change.
#[doc(hidden)]
#[derive(Default)]
pub struct Peers {
    /// A node that would not follow this change.
    unable: Option<String>,
}

impl Peers {
    fn refusal(&self) -> Option<Failure> {
        let node = self.unable.as_ref()?;
        Some(Failure::new(format!(
            "ERR {node} is too old to follow changes of users of the configuration, or lacks 'acl-shared yes'. Upgrade it first"
        )))
    }

    /// Rights can always be taken away. But the reply must not say OK if a failover would bring them back.
    fn warning(&self) -> Option<Failure> {
        let node = self.unable.as_ref()?;
        Some(Failure::new(format!(
            "INCOMPLETE The change is in force here, but {node} is too old to follow it, or lacks 'acl-shared yes'. Send it there too"
        )))
    }
}

#[doc(hidden)]
impl Call<'_> {
    /// Takes what other nodes know of these users, since a grant would lose against a revocation that it does not know.
    /// Cluster libraries send each change to any primary. `None` if the handler has to return without a reply, and runs again.
    pub fn catch_up_on_users(&mut self, names: &[&[u8]], has_grants: bool) -> Option<Peers> {
        let is_configured = names.iter().any(|name| self.config().has_user(name));
        let is_needed =
            has_grants || is_configured || names.iter().any(|it| self.engine.accounts.find(it).is_none());
        let mut unable = self.unable_follower();
        if is_needed && self.has_peers() && !self.is_nested() {
            let request = self.engine.shared_users.get_request(&Place::of(self.engine), names);
            for answer in self.probe_shards(request)?.iter().flatten() {
                unable = self.take_answer(answer).or(unable);
            }
        }
        // A failover to such a member would lock a new user out, or let one in that is local there.
        Some(Peers { unable: unable.filter(|_| is_configured).or_else(|| self.unable_member()) })
    }

    fn has_peers(&self) -> bool {
        self.engine.shared_users.file.is_kept
            && (self.is_in_cluster() || self.engine.replication.is_replica())
    }

    /// An answer has the address of a node and its reply. Returns the address if that node lacks this version's users.
    fn take_answer(&mut self, answer: &Value) -> Option<String> {
        let [address, reply] = answer.as_values()? else { return None };
        let texts = Vec::from_iter(reply.as_values().into_iter().flatten().filter_map(Value::as_bytes));
        // A node that is silent or refuses must not prevent a revocation.
        if let Some(reply) = reply.as_values() {
            _ = self.take_from_other_node(|users, place| users.on_get_reply(place, reply).map(drop));
        }
        let lacks_sharing = reply.as_error().is_some_and(|text| text == super::exchange::NOT_SHARING.text());
        let is_unable = lacks_sharing || reply.as_values().is_some() && !texts.contains(&PEER_MARK);
        is_unable.then(|| format!("the node {}", address.as_bytes().unwrap_or_default().escape_ascii()))
    }

    /// Redis and Valkey do not count: they never get shared users, and no upgrade would change that.
    fn unable_follower(&self) -> Option<String> {
        let mut replicas = self.engine.replication.served().map(|(_, replica)| replica);
        let unable = replicas
            .find(|it| it.capabilities.triggers && !it.capabilities.shared_users && !it.only_snapshot);
        let replica = unable.map(|it| format!("the replica {}:{}", it.address().escape_default(), it.port));
        replica.or_else(|| self.unable_member())
    }

    fn unable_member(&self) -> Option<String> {
        let has_one = self.engine.group.as_ref().is_some_and(|it| it.group.has_member_without_users());
        has_one.then(|| "a member of this group".into())
    }

    /// Fails if the data have this user, and this node could not delete it.
    pub fn check_user_is_not_dormant(&self, name: &[u8]) -> Result<(), Failure> {
        let is_stored = self.engine.shared_users.live.get(name).is_some_and(|note| !note.is_deletion());
        if is_stored && !self.config().has_user(name) {
            return Err(Failure::fixed(
                "ERR This user is shared, and can only be deleted with 'acl-shared yes'",
            ));
        }
        Ok(())
    }

    /// ACL SETUSER with `acl-shared`, including its reply.
    pub fn set_shared_user(&mut self, name: &[u8], rules: &[&[u8]], peers: &Peers) -> Result<(), Failure> {
        if injected!("revocation-is-a-write") {
            crate::request::gates::writes_refused(self.engine, self.now.mono).map_or(Ok(()), Err)?;
        }
        if mark_named(name).is_some() {
            return Err(Failure::fixed("ERR This name is reserved"));
        }
        let before = self.user_in_force(name);
        let after = Some(self.user_with(name, before.as_deref(), rules)?);
        let (revoked, is_configured) = (Revoked::by(rules), self.config().has_user(name));
        let edit = Edit { name, before: before.as_deref(), after, revoked, is_configured };
        let edit = self.engine.shared_users.completed(edit);
        let revokes = !edit.revoked.is_empty();
        if revokes || edit.after.as_ref() != edit.before || !self.engine.shared_users.was_changed(name) {
            peers.refusal().filter(|_| is_configured && !revokes).map_or(Ok(()), Err)?;
            let note = self.checked_note(&edit)?;
            self.add_note(note, &edit);
        }
        self.engine.shared_users.await_publication(name);
        if injected!("stream-has-password") && !self.engine.replication.is_replica() {
            self.engine.propagate_note(&Vec::from_iter(self.request.iter()).join(&b' '));
        }
        self.end_change_of_users(b"+OK\r\n".to_vec(), peers);
        Ok(())
    }

    fn user_in_force(&self, name: &[u8]) -> Option<Arc<User>> {
        self.engine.accounts.find(name).map(|user| self.engine.accounts[user].rules.clone())
    }

    /// A script that sends `<old` to each node finds it removed at all but the first. Any other password is a mistake.
    fn user_with(&self, name: &[u8], before: Option<&User>, rules: &[&[u8]]) -> Result<User, Failure> {
        let (note, known) =
            (self.engine.shared_users.known.get(name), |rule: &[u8]| self.engine.table.check_rule(rule));
        let is_reset = rules.first().is_some_and(|rule| rule.eq_ignore_ascii_case(b"reset"));
        // To add rules here would take those of a later version away at all nodes.
        if !is_reset && note.is_some_and(|note| note.user(&known).is_err()) {
            return Err(Failure::fixed(
                "ERR This node does not understand the rules of this user. Begin with 'reset'",
            ));
        }
        let (grammar, removed) =
            (self.config().grammar(&known), note.map(|it| it.history().removed).unwrap_or_default());
        let mut user = before.cloned().unwrap_or_else(|| User::new(grammar));
        let named = Revoked::by(rules).passwords.into_iter().filter(|it| removed.contains(&it.fingerprint()));
        if !user.takes_any_password {
            named.for_each(|hash| user.add_password(hash));
        }
        user.with(rules, grammar).map_err(|e| Failure::new(e.reply()))
    }

    fn checked_note(&mut self, edit: &Edit<'_>) -> Result<Note, Failure> {
        // Such a member would lack the user also after its upgrade. Those that exist must stay revocable.
        if edit.before.is_none() && self.engine.group.as_ref().is_some_and(|it| it.group.has_older_member()) {
            return Err(OLDER_MEMBER);
        } else if let Some(user) = edit.after.as_ref().filter(|_| edit.is_configured) {
            self.config()
                .check_room(edit.name, user)
                .map_err(|reason| Failure::new(format!("ERR {reason}")))?;
        }
        let note = self.note_for(edit).ok_or(LONG_NAME)?;
        let factor =
            if edit.before.is_some() && !edit.revoked.is_empty() { REVOKING_LIMITS_FACTOR } else { 1 };
        self.engine.shared_users.known.check_room(&note, factor).map_err(Failure::fixed)?;
        Ok(note)
    }

    fn note_for(&mut self, edit: &Edit<'_>) -> Option<Note> {
        let random = self.engine.random();
        self.engine.shared_users.note_for(edit, self.now.wall.millis(), random)
    }

    fn add_note(&mut self, note: Note, edit: &Edit<'_>) {
        sometimes!("users: a replica takes a change", self.engine.replication.is_replica());
        match edit.after.clone() {
            Some(user) if edit.is_configured && injected!("configured-user-stays-local") => {
                self.engine.config.set_user(edit.name, user);
                self.engine.shared_users.outdated.insert(edit.name.to_vec());
            }
            _ => self.engine.shared_users.add_own(note),
        }
    }

    /// ACL DELUSER with `acl-shared`, including its reply. Unknown users are deleted too, since they may be on their way here.
    pub fn delete_shared_users(&mut self, names: &[&[u8]], peers: &Peers) {
        let mut count = 0;
        for &name in &std::collections::BTreeSet::from_iter(
            names.iter().copied().filter(|it| mark_named(it).is_none()),
        ) {
            let (before, is_configured) = (self.user_in_force(name), self.config().has_user(name));
            let is_configured =
                is_configured || self.engine.shared_users.known.get(name).is_some_and(|it| it.is_configured);
            let edit = Edit {
                name,
                before: before.as_deref(),
                after: None,
                revoked: Revoked::default(),
                is_configured,
            };
            let edit = edit.completed();
            self.note_for(&edit).into_iter().for_each(|note| self.add_note(note, &edit));
            count += usize::from(before.is_some());
        }
        self.end_change_of_users(format!(":{count}\r\n").into_bytes(), peers);
    }

    /// The end of a CONFIG SET that has replaced the passwords of `default`, including its reply.
    pub fn share_required_password(&mut self) {
        let moment = (self.now.wall.millis(), self.engine.random());
        self.engine.shared_users.on_required_password(&self.engine.config, moment);
        self.end_change_of_users(b"+OK\r\n".to_vec(), &Peers { unable: self.unable_follower() });
    }

    /// The reply waits for the disk and for other nodes. A module cannot wait.
    fn end_change_of_users(&mut self, reply: Vec<u8>, peers: &Peers) {
        self.put_users_into_force();
        let reply = peers.warning().map_or(reply, |warning| [b"-", warning.text(), b"\r\n"].concat());
        let (is_module, users) = (self.session().id == 0, &self.engine.shared_users);
        let change = users.saves().last();
        if users.file.is_kept && !is_module {
            return self.then(Flow::Job(Job::after_users_are_saved(change, reply)));
        }
        self.reply.out().extend_from_slice(&reply);
    }

    pub(super) fn put_users_into_force(&mut self) {
        // The request may have passwords.
        self.propagate_nothing();
        update_accounts(self.engine, Some(self.client));
        publish_users(self.engine, self.now);
        if self.session().closing.is_some() {
            self.then(Flow::Close);
        }
    }

    /// Forgets all users without deleting them, so that neither they nor deletions spread in the next cluster.
    pub fn reset_shared_users(&mut self) {
        let users = &mut self.engine.shared_users;
        if users.live.notes().len() + users.known.notes().len() > 0 {
            users.reset();
            self.engine.changes += 1;
            self.propagate_nothing();
            self.engine.propagate_note(RESET);
            update_accounts(self.engine, Some(self.client));
        }
    }
}
