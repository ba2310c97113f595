//! The shared users of the data, and those of a load under way.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use seawall_base::{injected, sometimes};
use seawall_config::acl::{Known, PasswordHash, User};
use seawall_data::persistence::aof::BaseForm;
use tracing::warn;

use super::catalog::Catalog;
use super::note::Note;
use crate::Engine;
use crate::clients::client::SessionHandle;
use crate::state::contract::{Record, Records};

/// The users that are part of the data.
#[derive(Debug, Default)]
pub struct SharedUsers {
    pub(super) live: Catalog,
    /// Present while data are loaded. It replaces `live` in one step.
    incoming: Option<Catalog>,
    /// The names whose accounts may differ from `live`.
    pub(super) outdated: BTreeSet<Vec<u8>>,
    /// The logins at a follower of a group: the ID of the session, and the password unless it was a certificate.
    pub(super) unconfirmed: BTreeMap<SessionHandle, (u64, Option<PasswordHash>)>,
    /// The clients whose certificate has named no user during a load: the ID of the session, and the names.
    pub(crate) early_certificates: BTreeMap<SessionHandle, (u64, Vec<Vec<u8>>)>,
    /// The number of changes that clients have made at this node.
    pub own_changes: u64,
    pub(super) has_warned: bool,
}

impl SharedUsers {
    /// Those of an engine.
    pub fn of(engine: &Engine) -> &SharedUsers {
        &engine.shared_users
    }

    /// Equal at nodes that have the same users, versions and deletions.
    pub fn digest(&self) -> u64 {
        self.live.digest()
    }

    /// The number of users, without the deleted ones.
    pub fn count(&self) -> usize {
        self.live.user_count()
    }

    /// The notes of all users and deletions.
    pub fn notes(&self) -> impl ExactSizeIterator<Item = Vec<u8>> {
        self.live.notes().map(|note| note.text().to_vec())
    }

    /// The permissions of a new file with data. `None` leaves them to the umask, as in Redis, whose files have no users.
    #[doc(hidden)]
    pub fn data_file_mode(&self, config: &seawall_config::Config) -> Option<u32> {
        match config.data_file_mode.0 {
            0 => (config.shares_users() || self.count() > 0).then_some(0o600),
            mode => Some(mode),
        }
    }

    pub(crate) fn has(&self, name: &[u8]) -> bool {
        self.live.get(name).is_some_and(|note| !note.is_deletion())
    }

    /// The rules of a user. If one is not understood here, the user is off and may do nothing: that rule may be a denial.
    pub(crate) fn user(&self, name: &[u8], known: Known<'_>) -> Option<Arc<User>> {
        let user = self.live.get(name).filter(|note| !note.is_deletion())?.user(known).inspect_err(|error| {
            warn!("The shared user '{}' is off at this node. {}", name.escape_ascii(), error.message());
        });
        Some(Arc::new(user.unwrap_or_default()))
    }

    pub(super) fn insert(&mut self, note: Note) {
        self.outdated.extend(self.incoming.is_none().then(|| note.name().to_vec()));
        self.incoming.as_mut().unwrap_or(&mut self.live).insert(note);
    }

    /// Forgets all users and deletions.
    pub(super) fn reset(&mut self) {
        match self.incoming {
            Some(_) => self.begin_load(),
            None => self.replace(Catalog::default()),
        }
    }

    pub(crate) fn begin_load(&mut self) {
        self.incoming = Some(Catalog::default());
    }

    /// Makes the users of an engine that is about to be dropped those of the load.
    pub(crate) fn load_from(&mut self, other: &mut SharedUsers) {
        self.incoming = Some(other.incoming.take().unwrap_or_else(|| std::mem::take(&mut other.live)));
    }

    /// The users from before the load stay.
    pub(crate) fn give_up_load(&mut self) {
        self.incoming = None;
    }

    pub(super) fn end_load(&mut self) {
        let Some(loaded) = self.incoming.take() else { return };
        sometimes!("users: a load replaces them", loaded.digest() != self.digest());
        self.replace(loaded);
    }

    fn replace(&mut self, new: Catalog) {
        let (old, new) = (&std::mem::replace(&mut self.live, new), &self.live);
        let differs = |name: &&[u8]| old.get(name).map(Note::text) != new.get(name).map(Note::text);
        self.outdated
            .extend(old.notes().chain(new.notes()).map(Note::name).filter(differs).map(<[u8]>::to_vec));
    }

    /// What a snapshot of this moment has. The first base of an AOF is written before its load counts as ended.
    pub(crate) fn save(&self, is_loading_beside: bool) -> Option<Box<dyn Records>> {
        let catalog = self.incoming.as_ref().filter(|_| !is_loading_beside).unwrap_or(&self.live);
        let notes = Vec::from_iter(catalog.notes().cloned());
        (!notes.is_empty() && !injected!("snapshot-lacks-users")).then(|| Box::new(notes.into_iter()) as _)
    }
}

impl Records for std::vec::IntoIter<Note> {
    fn next_record(&mut self, _: BaseForm) -> Option<Record> {
        self.next().map(|note| Record::Note(note.text().to_vec()))
    }
}
