//! The shared users that this node knows, those of its data, and those of a load under way.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use seawall_base::saves::{Change, Saves};
use seawall_base::time::Monotonic;
use seawall_base::{injected, sometimes};
use seawall_config::Config;
use seawall_config::acl::{Known, PasswordHash, User};
use seawall_data::persistence::aof::BaseForm;
use tracing::{info, warn};

use super::catalog::Catalog;
use super::deployment::{Authority, Joining};
use super::file::{FileState, UsersText, line};
use super::history::History;
use super::merging::Edit;
use super::note::Note;
use super::sources::Sources;
use crate::Engine;
use crate::clients::client::SessionHandle;
use crate::state::contract::{Record, Records};

/// Stands for a change that no client of this process has made.
const NOT_OWN: Change = Change::MAX;

/// The users whose changes reach other nodes.
#[derive(Debug, Default)]
pub struct SharedUsers {
    pub(super) known: Catalog,
    pub(super) live: Catalog,
    /// Present while data are loaded. It replaces `live` in one step.
    incoming: Option<Catalog>,
    /// The names whose notes in `live` have not been merged into `known`.
    pub(super) unmerged: BTreeSet<Vec<u8>>,
    /// The names whose accounts may differ from `known`.
    pub(super) outdated: BTreeSet<Vec<u8>>,
    /// The users of a configuration whose first note has come from another node, and is not in force yet.
    pub(super) newly_shared: BTreeSet<Vec<u8>>,
    /// The names for which `known` has more than `live`, each with the first such change that was made here.
    pub(super) unpublished: BTreeMap<Vec<u8>, Change>,
    pub(super) sources: Sources,
    pub(super) file: FileState,
    pub(super) joining: Joining,
    /// The ID under which this process makes changes.
    writer: u64,
    /// The logins at a follower of a group: the ID of the session, and the password unless it was a certificate.
    pub(super) unconfirmed: BTreeMap<SessionHandle, (u64, Option<PasswordHash>)>,
    /// The clients whose certificate has named no user during a load: the ID of the session, and the names.
    pub(crate) early_certificates: BTreeMap<SessionHandle, (u64, Vec<Vec<u8>>)>,
    /// The number of changes that were made at this node.
    pub own_changes: u64,
    pub(super) has_warned: bool,
}

/// The notes of the data.
impl SharedUsers {
    /// Those of an engine.
    pub fn of(engine: &Engine) -> &SharedUsers {
        &engine.shared_users
    }

    /// Equal at nodes whose data have the same notes.
    pub fn digest(&self) -> u64 {
        self.live.digest()
    }

    /// The number of users in the data, without the deleted ones and those of a configuration.
    pub fn count(&self) -> usize {
        self.live.user_count()
    }

    /// The notes of all users and deletions in the data.
    pub fn notes(&self) -> impl ExactSizeIterator<Item = Vec<u8>> {
        self.live.notes().map(|note| note.text().to_vec())
    }

    /// The permissions of a new file with data. `None` leaves them to the umask, as in Redis, whose files have no users.
    #[doc(hidden)]
    pub fn data_file_mode(&self, config: &Config) -> Option<u32> {
        match config.data_file_mode.0 {
            0 => (config.shares_users() || self.live.notes().len() > 0).then_some(0o600),
            mode => Some(mode),
        }
    }

    pub(super) fn insert(&mut self, note: Note) {
        self.unmerged.extend(self.incoming.is_none().then(|| note.name().to_vec()));
        self.incoming.as_mut().unwrap_or(&mut self.live).insert(note);
    }

    /// Forgets all users and deletions. A reset in a file that is loaded is older than what the node knows.
    pub(super) fn reset(&mut self) {
        if self.incoming.is_some() {
            return self.begin_load();
        }
        self.forget_known();
        self.live = Catalog::default();
    }

    /// Empties the data, and keeps what this node knows.
    pub(super) fn reset_data(&mut self) {
        if self.incoming.is_some() {
            return self.begin_load();
        }
        self.live = Catalog::default();
        self.unmerged.clear();
        Vec::from_iter(self.known.notes().map(|note| note.name().to_vec()))
            .iter()
            .for_each(|name| self.compare(name));
    }

    pub(super) fn forget_known(&mut self) {
        self.joining.departures += 1;
        let known = std::mem::take(&mut self.known);
        self.outdated.extend(known.notes().map(|note| note.name().to_vec()));
        known.notes().for_each(|note| self.file.note_change(note.name()));
        self.unpublished.clear();
        self.file.invalidate();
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
        let snapshot = self.joining.snapshot.take();
        let Some(loaded) = self.incoming.take() else { return };
        if self.joining.lacks_file && snapshot.is_none() && loaded.user_count() > 0 {
            info!(
                "The data have {} shared users, which can log in here. See ACL USERS.",
                loaded.user_count()
            );
        }
        sometimes!("users: a load replaces them", loaded.digest() != self.digest());
        let (old, new) = (&std::mem::replace(&mut self.live, loaded), &self.live);
        let differs = |name: &&[u8]| old.get(name).map(Note::text) != new.get(name).map(Note::text);
        self.unmerged
            .extend(old.notes().chain(new.notes()).map(Note::name).filter(differs).map(<[u8]>::to_vec));
        snapshot.into_iter().for_each(|snapshot| self.on_snapshot(snapshot));
        if injected!("load-replaces-known-users") {
            self.forget_known();
            self.joining.departures -= 1;
            self.unmerged.extend(self.live.notes().map(|note| note.name().to_vec()));
        }
    }

    /// What a snapshot of this moment has. The first base of an AOF is written before its load counts as ended.
    pub(crate) fn save(&self, is_loading_beside: bool) -> Option<Box<dyn Records>> {
        let catalog = self.incoming.as_ref().filter(|_| !is_loading_beside).unwrap_or(&self.live);
        let notes = Vec::from_iter(catalog.notes().cloned());
        (!notes.is_empty() && !injected!("snapshot-lacks-users")).then(|| Box::new(notes.into_iter()) as _)
    }
}

/// The notes that this node knows.
impl SharedUsers {
    /// Equal at nodes that know the same changes.
    pub fn known_digest(&self) -> u64 {
        self.known.digest()
    }

    /// Whether a change of this user was ever made that replaces the one of a configuration.
    pub fn was_changed(&self, name: &[u8]) -> bool {
        self.known.get(name).is_some_and(Note::has_history)
    }

    /// Whether the configuration hides a user that an older version has made.
    pub(crate) fn is_shadowed(&self, config: &Config, name: &[u8]) -> bool {
        config.has_user(name) && self.known.get(name).is_some_and(|it| !it.has_history() && !it.is_deletion())
    }

    /// The rules of a user. If one is not understood here, the user is off and may do nothing: that rule may be a denial.
    pub(crate) fn user(&self, name: &[u8], known: Known<'_>) -> Option<Arc<User>> {
        let user =
            self.known.get(name).filter(|note| !note.is_deletion())?.user(known).inspect_err(|error| {
                warn!("The shared user '{}' is off at this node. {}", name.escape_ascii(), error.message());
            });
        Some(Arc::new(user.unwrap_or_default()))
    }

    /// The note for a change at this node. `random` is used for the first one.
    pub(super) fn note_for(&mut self, edit: &Edit<'_>, now_ms: i64, random: u64) -> Option<Note> {
        if self.writer == 0 {
            self.writer = History::writer_from(random);
        }
        edit.note(self.known.get(edit.name), self.writer, now_ms)
    }

    /// Makes a note from [`SharedUsers::note_for`] the last one of its user.
    pub(super) fn add_own(&mut self, note: Note) {
        let name = note.name().to_vec();
        self.own_changes += 1;
        self.learn(note);
        self.newly_shared.remove(&name);
        self.await_publication(&name);
    }

    /// Lets the reply to the present request wait until the data have this user's note.
    pub(super) fn await_publication(&mut self, name: &[u8]) {
        let change = self.file.saves.last();
        self.unpublished.get_mut(name).into_iter().for_each(|first| *first = change.min(*first));
    }

    /// Makes a note, which includes the present one, the last one of its user.
    pub(super) fn learn(&mut self, note: Note) {
        let name = note.name().to_vec();
        if !self.was_changed(&name) && (note.is_configured || self.sources.contains_key(&name)) {
            self.newly_shared.insert(name.clone());
        }
        self.known.insert(note);
        self.file.note_change(&name);
        self.compare(&name);
        self.outdated.insert(name);
    }

    /// Adds to `known` what the data have brought.
    pub(super) fn merge_data(&mut self, authority: Authority) {
        if !self.admit_data(authority) {
            return;
        }
        for name in std::mem::take(&mut self.unmerged) {
            match self.live.get(&name).and_then(|note| self.known.merged(note)) {
                Some(merged) => self.learn(merged),
                None => self.compare(&name),
            }
        }
    }

    pub(super) fn compare(&mut self, name: &[u8]) {
        if self.known.get(name).is_some_and(|note| self.live.lacks(note)) {
            self.unpublished.entry(name.to_vec()).or_insert(NOT_OWN);
        } else {
            self.unpublished.remove(name);
        }
    }

    /// Whether this node knows changes that its data lack.
    pub fn has_unpublished(&self) -> bool {
        !self.unpublished.is_empty()
    }

    fn unpublished_until(&self, change: Change) -> impl Iterator<Item = &Vec<u8>> {
        self.unpublished.iter().filter(move |(_, first)| **first <= change).map(|(name, _)| name)
    }

    /// Whether the data have the changes that were made here, up to this one.
    pub fn has_published(&self, change: Change) -> bool {
        self.unpublished_until(change).next().is_none()
    }

    /// Whether the data have the rules that these changes gave, be it by other changes.
    pub fn has_published_rules(&self, change: Change) -> bool {
        let rules = |catalog: &Catalog, name: &[u8]| catalog.get(name).map(|note| note.content().user);
        self.unpublished_until(change).all(|name| rules(&self.known, name) == rules(&self.live, name))
    }
}

/// The node's file.
impl SharedUsers {
    /// Which changes are on disk.
    pub fn saves(&self) -> &Saves {
        &self.file.saves
    }

    /// Asks for a save, also if nothing has changed or the last one has just failed.
    pub fn ask_for_save(&mut self) -> Change {
        self.file.saves.note()
    }

    /// What a save has to write, if one is due. [`SharedUsers::end_save`] must follow.
    pub fn begin_save(&mut self, now: Monotonic) -> Option<UsersText> {
        let SharedUsers { known, sources, file, joining, .. } = self;
        let line = |name: &[u8]| {
            let source = sources.get(name).cloned().unwrap_or_default();
            known.get(name).map(|note| line(note, &source)).unwrap_or_default()
        };
        (file.saves.begin() || file.saves.retry(now)).then(|| UsersText {
            aside: joining.aside.take(),
            ..file.take_text(line, known.notes().map(Note::name))
        })
    }

    /// After a failure it is not known what the file has.
    pub fn end_save(&mut self, result: Result<(), String>, now: Monotonic) {
        if result.is_err() {
            self.file.invalidate();
        }
        self.file.saves.end(result, now);
    }
}

impl Records for std::vec::IntoIter<Note> {
    fn next_record(&mut self, _: BaseForm) -> Option<Record> {
        self.next().map(|note| Record::Note(note.text().to_vec()))
    }
}
