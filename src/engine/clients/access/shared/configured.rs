//! The changes of users that come from the configuration: edits of its files, and CONFIG SET of `requirepass`.
//!
//! A user without a note is what this node's files say. From its first note on, the configuration in memory gets the
//! note's rules, so that ACL SAVE and CONFIG REWRITE write them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use seawall_config::Config;
use seawall_config::acl::{DEFAULT, Known, Part, Revoked, User};
use tracing::{info, warn};

use super::merging::Edit;
use super::note::Content;
use super::sources::Source;
use super::state::SharedUsers;

/// The time in Unix milliseconds, and a random number.
type Moment = (i64, u64);

/// Why the files of the configuration are read.
#[derive(Clone, Copy)]
enum Reading<'a> {
    Start,
    /// ACL LOAD, with the user that the configuration had before. That counts if it has no note.
    Load(Option<&'a User>),
}

/// The users of a configuration at one moment.
pub type ConfiguredUsers = BTreeMap<Vec<u8>, Arc<User>>;

impl SharedUsers {
    /// The users that a configuration has now.
    pub fn configured(config: &Config) -> ConfiguredUsers {
        config.user_names().filter_map(|name| Some((name.to_vec(), config.user(name)?))).collect()
    }

    /// Takes the text of the node's file at the start, and the edits of the configuration since that was saved.
    pub fn read_file(&mut self, text: &[u8], config: &Config, moment: Moment) {
        let (lines, damaged) = self.file.read(text);
        self.joining.lacks_file = text.is_empty();
        if damaged > 0 {
            warn!("{damaged} damaged lines of {} are skipped.", config.shared_users_path().display());
        }
        for (note, source) in lines {
            self.sources.insert(note.name().to_vec(), source);
            self.known.insert(note);
        }
        self.outdated.extend(self.known.notes().map(|note| note.name().to_vec()));
        self.outdated.clone().iter().for_each(|name| self.compare(name));
        for name in self.configured_names(config) {
            let source = self
                .sources
                .get(&name)
                .cloned()
                .unwrap_or_default()
                .before_start(config.user(&name).as_deref());
            if self.is_line_outdated(&name, &source, config) {
                continue;
            } else if self.was_changed(&name) {
                self.take_edit((&name, &source), Reading::Start, config, moment);
            }
            self.set_read_source(&name, source.after_start(config, &name));
        }
    }

    /// Takes the edits of the ACL file. `before` has the users from before ACL LOAD. Returns the name of a user whose line
    /// was left out, since it has a revoked password.
    pub(crate) fn on_acl_load(
        &mut self,
        before: &ConfiguredUsers,
        config: &Config,
        moment: Moment,
    ) -> Option<Vec<u8>> {
        let mut left_out = None;
        for name in
            self.configured_names(config).into_iter().chain(before.keys().cloned()).collect::<BTreeSet<_>>()
        {
            let (old, new) = (before.get(&name), config.user(&name));
            let mut source = self.sources.get(&name).cloned().unwrap_or_default();
            // A file without `default` leaves that user as it is.
            if name == DEFAULT && old == new.as_ref() {
                source.allow(new.as_deref());
                self.set_source(&name, source);
            } else if self.is_line_outdated(&name, &source, config) {
                left_out = Some(name.clone());
            } else {
                self.take_edit((&name, &source), Reading::Load(old.map(Arc::as_ref)), config, moment);
                self.set_read_source(&name, source.after_load(config, &name));
            }
            self.outdated.insert(name);
        }
        left_out
    }

    /// Such a line counts for nothing, and is judged again when the files are next read.
    fn is_line_outdated(&self, name: &[u8], source: &Source, config: &Config) -> bool {
        let (Some(note), Some(read)) = (self.known.get(name), config.user(name)) else { return false };
        let Content { user, history, .. } = note.content();
        let is_outdated = source.is_outdated(&read, user.as_ref(), &history);
        if is_outdated {
            warn!(
                "The configuration has a revoked password of the user '{}', so its line is ignored.",
                name.escape_ascii()
            );
        }
        is_outdated
    }

    /// [`SharedUsers::set_source`] for files that have just been read.
    fn set_read_source(&mut self, name: &[u8], mut source: Source) {
        if let Some(note) = self.known.get(name).filter(|_| source.has_user()) {
            source.note_known(&note.history());
        }
        self.set_source(name, source);
    }

    fn configured_names(&self, config: &Config) -> BTreeSet<Vec<u8>> {
        config.user_names().map(<[u8]>::to_vec).chain(self.sources.keys().cloned()).collect()
    }

    fn take_edit(
        &mut self,
        (name, source): (&[u8], &Source),
        reading: Reading<'_>,
        config: &Config,
        moment: Moment,
    ) {
        let read = config.user(name);
        let noted = self.known.get(name).filter(|note| note.has_history()).map(|note| note.content());
        let old = if let Reading::Load(old) = reading { old } else { None };
        let before = noted.as_ref().map_or(old, |it| it.user.as_ref());
        let mut after = match &noted {
            Some(it) if it.is_configured || source.has_user() || read.is_none() => {
                source.apply_edits(before, read.as_deref())
            }
            _ => read.as_deref().cloned(),
        };
        if let (Reading::Start, Some(Content { user: Some(in_force), history, .. }), Some(edited)) =
            (reading, &noted, &mut after)
        {
            let wanted = edited.clone();
            source.limit_at_start(edited, in_force, history);
            if *edited != wanted {
                warn!(
                    "The configuration grants the user '{}' rights that may have been revoked since. Use ACL SETUSER.",
                    name.escape_ascii()
                );
            }
        }
        if after.as_ref() != before {
            info!("The configuration has changed the shared user '{}'.", name.escape_ascii());
            self.change_configured(
                Edit { name, before, after, revoked: Revoked::default(), is_configured: true },
                moment,
            );
        }
    }

    /// Call it when CONFIG SET has given `requirepass` a value.
    pub fn on_required_password(&mut self, config: &Config, moment: Moment) {
        let before = self.known.get(DEFAULT).and_then(|note| note.content().user);
        let (after, revoked) =
            (config.user(DEFAULT).map(Arc::unwrap_or_clone), Revoked::of(&[Part::Passwords]));
        self.change_configured(
            Edit { name: DEFAULT, before: before.as_ref(), after, revoked, is_configured: true },
            moment,
        );
    }

    fn change_configured(&mut self, edit: Edit<'_>, (now_ms, random): Moment) {
        let edit = self.completed(edit);
        self.note_for(&edit, now_ms, random).into_iter().for_each(|note| self.add_own(note));
    }

    /// A change of a user that has hidden the note of an older version replaces all of that note.
    pub(super) fn completed<'a>(&self, mut edit: Edit<'a>) -> Edit<'a> {
        if edit.is_configured && self.known.get(edit.name).is_some_and(|note| !note.has_history()) {
            edit.revoked.parts.extend(Part::ALL);
        }
        edit.completed()
    }

    fn set_source(&mut self, name: &[u8], source: Source) {
        let before = match source == Source::default() {
            true => self.sources.remove(name),
            false => self.sources.insert(name.to_vec(), source.clone()),
        };
        if self.known.get(name).is_some() && before.unwrap_or_default() != source {
            self.file.note_change(name);
        }
    }

    fn change_sources(&mut self, change: impl Fn(&[u8], &mut Source)) {
        for (name, mut source) in self.sources.clone() {
            change(&name, &mut source);
            self.set_source(&name, source);
        }
    }

    /// Call it when the text for the ACL file or the configuration file is made. Returns the users that it has.
    pub fn before_rewrite(&mut self, config: &Config, is_acl_file: bool) -> Option<ConfiguredUsers> {
        let has_users = config.shares_users() && (is_acl_file || config.aclfile.is_empty());
        self.change_sources(|name, source| {
            if has_users {
                source.allow(config.user(name).as_deref());
            }
            if name == DEFAULT && !is_acl_file {
                source.allow_required(config);
            }
        });
        has_users.then(|| SharedUsers::configured(config))
    }

    /// Call it when a file with all these users is on disk.
    pub fn after_rewrite(&mut self, written: &ConfiguredUsers) {
        for (name, mut source) in self.sources.clone() {
            source.on_written(written.get(&name).map(Arc::as_ref));
            self.set_read_source(&name, source);
        }
    }

    /// Gives a user of the configuration the rules of its note.
    pub(super) fn update_configuration(&mut self, name: &[u8], config: &mut Config, known: Known<'_>) {
        if self.newly_shared.remove(name) && self.was_changed(name) {
            warn_of_replacement(name, config.user(name).as_deref(), self.user(name, known).as_deref());
        }
        let is_configured = config.has_user(name) || self.sources.get(name).is_some_and(Source::has_user);
        if is_configured && self.was_changed(name) {
            match self.user(name, known) {
                Some(user) => config.set_user(name, Arc::unwrap_or_clone(user)),
                None => _ = config.remove_user(name),
            }
        }
    }
}

/// The first change of a user gives all nodes its whole rules from one of them. If their files have differed, that can
/// lock a client out, or let one in.
fn warn_of_replacement(name: &[u8], own: Option<&User>, shared: Option<&User>) {
    let what = match (own, shared) {
        (Some(own), Some(shared)) => {
            let differs = |part: &Part| !own.covers(*part, shared) || !shared.covers(*part, own);
            let parts = Vec::from_iter(Part::ALL.into_iter().filter(differs).map(name_of_part));
            if parts.is_empty() {
                return;
            }
            format!("gives it other {}", parts.join(", "))
        }
        (Some(_), None) => "deletes it".into(),
        (None, Some(_)) => "adds it, although this node's configuration lacks it".into(),
        (None, None) => return,
    };
    warn!(
        "The user '{}' was as each node's configuration has it. A change at another node {what}, and counts here from now on.",
        name.escape_ascii()
    );
}

fn name_of_part(part: Part) -> &'static str {
    match part {
        Part::Login => "flags",
        Part::Passwords => "passwords",
        Part::Commands => "commands",
        Part::Keys => "keys",
        Part::Channels => "channels",
        Part::Databases => "databases",
        Part::Selectors => "selectors",
    }
}
