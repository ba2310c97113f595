//! The configuration itself: every parameter's value, accessible by name and as a typed field.
//!
//! Every parameter always has a valid value. A refused change changes nothing.
use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Deref, DerefMut};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use seawall_base::text::{Case, Glob};

use super::arguments::COMMAND_LINE;
use super::error::{Place, SetError};
use super::kinds::Origin;
use super::observation::TraceEnvironment;
use super::row::{Apply, Mutability, Row};
use super::rows;
use super::sentinel::SentinelDirective;
use super::settings::Settings;
use super::user::Users;
use super::values::Secret;
use crate::acl::{DEFAULT, PasswordHash, User};

/// CONFIG SET raises a smaller backlog to this size.
const BACKLOG_BYTES_MIN: u64 = 16 * 1024;

/// A `rename-command` directive. An empty new name removes the command. Whether the names are valid is
/// checked elsewhere, because the configuration does not know the command table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rename {
    /// The command's name.
    pub from: Vec<u8>,
    /// The command's new name; empty to remove the command.
    pub to: Vec<u8>,
    /// Position of the directive, for error messages.
    pub place: Place,
}

/// A parameter that CONFIG SET has changed.
#[derive(Clone, PartialEq, Eq)]
pub struct Changed {
    /// The parameter's name.
    pub name: &'static str,
    /// What the node must do now.
    pub apply: Apply,
    /// The canonical text before the change.
    before: Vec<u8>,
}

/// Omits the old value, because it may be a password.
impl std::fmt::Debug for Changed {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Changed")
            .field("name", &self.name)
            .field("apply", &self.apply)
            .finish_non_exhaustive()
    }
}

/// What a CONFIG SET has changed, and how to undo it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Changes {
    /// The parameters whose values differ now.
    pub list: Vec<Changed>,
    /// The parameters of loaded modules that were set, with their values before.
    #[doc(hidden)]
    pub of_modules: Vec<(String, Secret)>,
    /// If `requirepass` was set: the default user before that, and the new password.
    passwords: Option<(Arc<User>, Option<PasswordHash>)>,
    /// Whether CONFIG SET had given `io-threads` before.
    had_set_io_threads: bool,
    /// The parameters that lack their prerequisite since this change, with their warnings.
    unmet: Vec<(&'static str, &'static str)>,
}

impl Changes {
    /// Whether `requirepass` was set, which replaces all passwords of the default user.
    #[doc(hidden)]
    pub fn replaces_passwords(&self) -> bool {
        self.passwords.is_some()
    }

    /// Whether one of the changed parameters needs this step.
    pub fn ask_for(&self, apply: Apply) -> bool {
        self.list.iter().any(|changed| changed.apply == apply)
    }
}

/// All parameters. Dereferences to the typed fields of [`Settings`].
#[derive(Clone, Debug, PartialEq)]
pub struct Config {
    settings: Settings,
    /// Values of parameters without a field, if they differ from the default, and values that have a
    /// substitute.
    stored: BTreeMap<&'static str, Stored>,
    /// Commands to rename, in this order.
    pub renames: Vec<Rename>,
    /// The modules that are not built in.
    #[doc(hidden)]
    pub loadable: crate::loadable::Loadable,
    /// Positions of directives whose values only the system can check, for error messages.
    pub(super) places: BTreeMap<&'static str, Place>,
    /// Whether CONFIG SET has given `io-threads`. That counts as much as a line.
    pub(super) has_set_io_threads: bool,
    /// The directives of a sentinel, in the order of the file. `None` for other servers, which refuse them.
    pub sentinel: Option<Vec<SentinelDirective>>,
    /// All users. The default user is always among them, without the password of `requirepass`.
    pub(super) users: Users,
    /// The estimated memory of all users but the default one.
    pub(super) users_bytes: usize,
    /// The users as included files have them.
    pub(super) included_users: Users,
    /// The default user before the ACL file was read, if a line had declared it.
    pub(super) configured_default: Option<(Arc<User>, Place)>,
    /// The `requirepass` of the start, if it stands where CONFIG REWRITE cannot change it.
    pub(super) outside_requirepass: Option<Secret>,
    /// Whether the ACL file had the default user when it was last read or written.
    pub(super) has_default_in_acl_file: bool,
    /// Without such a line, the members of a group share their users.
    pub(super) has_acl_shared_line: bool,
    /// Positions of the `user` lines.
    pub(super) user_places: BTreeMap<Vec<u8>, Place>,
    #[doc(hidden)]
    pub trace_environment: TraceEnvironment,
}

/// The text of a value. `Debug` hides it if it is secret.
#[derive(Clone, PartialEq)]
struct Stored {
    text: Vec<u8>,
    secret: bool,
}

impl std::fmt::Debug for Stored {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let text = String::from_utf8_lossy(&self.text);
        if self.secret { f.write_str("(hidden)") } else { write!(f, "{text:?}") }
    }
}

impl Deref for Config {
    type Target = Settings;
    #[inline]
    fn deref(&self) -> &Settings {
        &self.settings
    }
}

impl DerefMut for Config {
    fn deref_mut(&mut self) -> &mut Settings {
        &mut self.settings
    }
}

impl Default for Config {
    fn default() -> Self {
        let mut config = Config {
            settings: Settings::default(),
            stored: BTreeMap::new(),
            renames: Vec::new(),
            loadable: Default::default(),
            places: BTreeMap::new(),
            sentinel: None,
            users: Users::from([(DEFAULT.to_vec(), Arc::new(User::unrestricted()))]),
            users_bytes: 0,
            included_users: Users::new(),
            configured_default: None,
            has_acl_shared_line: false,
            outside_requirepass: None,
            has_default_in_acl_file: false,
            user_places: BTreeMap::new(),
            has_set_io_threads: false,
            trace_environment: TraceEnvironment::default(),
        };
        for row in rows::all() {
            let written = config.write(row, row.default.as_bytes().to_vec());
            debug_assert!(written.is_ok(), "the default of {} does not fit its field", row.name);
        }
        config
    }
}

impl Config {
    /// What kind of server this is: `standalone`, `cluster` or `sentinel`.
    pub fn mode(&self) -> &'static str {
        match self.sentinel {
            Some(_) => "sentinel",
            None if self.cluster.enabled => "cluster",
            None => "standalone",
        }
    }

    /// The configuration of a sentinel before its file is read. It has no data, and clients come from other
    /// machines.
    pub fn of_sentinel() -> Config {
        let mut config = Config { sentinel: Some(Vec::new()), ..Config::default() };
        config.port = 26379;
        config.protected_mode = false;
        config.save.0.clear();
        config
    }

    /// The file that holds a sentinel's state, if it has one of its own. From then on, the directives so far
    /// belong to files that the sentinel never writes. Those of the command line are saved like changes.
    pub fn part_from_state(&mut self) -> Option<PathBuf> {
        let directives = self.sentinel.as_mut()?;
        let is_file = |found: &&SentinelDirective| {
            found.words.first().is_some_and(|name| name.eq_ignore_ascii_case(b"state-config-file"))
        };
        let path = directives.iter().rfind(is_file)?.words.get(1)?;
        let path = String::from_utf8_lossy(path).into_owned();
        let written = directives.iter_mut().filter(|found| found.place.source != COMMAND_LINE);
        written.for_each(|found| found.is_elsewhere = true);
        Some(self.in_directory(&path))
    }

    /// The collector of traces; empty for none.
    #[doc(hidden)]
    pub fn trace_endpoint(&self) -> &str {
        if self.trace.endpoint.is_empty() { &self.trace_environment.endpoint } else { &self.trace.endpoint }
    }

    /// Whether the AOF gets timestamps.
    #[inline]
    pub fn writes_aof_timestamps(&self) -> bool {
        self.aof_timestamp_enabled || self.aof_history_seconds > 0
    }

    /// The path of a file in the working directory. It is absolute, so it stays valid when CONFIG SET changes
    /// `dir`.
    pub fn in_directory(&self, name: &str) -> PathBuf {
        Path::new(&self.dir).join(name)
    }

    /// The path at which a file is written before it is complete. The name is always the same, so that
    /// crashes do not leave many files behind. It contains the port, so that two servers can share a
    /// directory.
    pub fn temporary_path(&self, name: &str) -> PathBuf {
        self.in_directory(&format!("temp-{}-{name}", self.main_port()))
    }

    /// `port`, or `tls-port` if there is no other.
    pub fn main_port(&self) -> u16 {
        if self.port == 0 { self.tls.port } else { self.port }
    }

    /// The port by which other nodes reach this one, if they use TLS or if they do not.
    pub fn port_for(&self, uses_tls: bool) -> u16 {
        if uses_tls && self.tls.port != 0 { self.tls.port } else { self.port }
    }

    /// Names and values, as CONFIG GET returns them. A pattern finds listed names. A name without wildcards
    /// finds any parameter, and is returned as the client spelt it. Each name appears once; the result is
    /// sorted by name.
    pub fn get(&self, patterns: &[&[u8]]) -> Vec<(Vec<u8>, Vec<u8>)> {
        let (mut found, mut seen) = (BTreeMap::new(), BTreeSet::new());
        for pattern in patterns {
            if pattern.iter().any(|byte| b"*?[".contains(byte)) {
                let new = seen.insert(pattern).then(|| listed(pattern)).into_iter().flatten();
                found.extend(new.map(|(name, row)| (name.as_bytes().to_vec(), row)));
            } else if let Some((row, name)) = rows::find(pattern)
                && !found.contains_key(name.as_bytes())
            {
                found.insert(pattern.to_vec(), row);
            }
        }
        let mut found = BTreeMap::from_iter(found.into_iter().map(|(name, row)| (name, self.answer(row))));
        found.extend(patterns.iter().flat_map(|pattern| self.loadable.get(pattern)));
        found.into_iter().collect()
    }

    /// The error message for a parameter that the system refuses at startup, with its line if it has one.
    pub fn refusal(&self, name: &str, reason: String) -> String {
        self.places.get(name).map_or(reason.clone(), |place| place.error(reason).to_string())
    }

    /// Whether a line has set one of the parameters whose positions are kept.
    pub fn has_line(&self, name: &str) -> bool {
        self.places.contains_key(name)
    }

    /// Sets several parameters as CONFIG SET does: all or none. `local` means that the client connects from
    /// this machine.
    /// The caller must then do what the returned [`Changes`] need. If that fails, it calls [`Config::undo`].
    pub fn set(&mut self, pairs: &[(&[u8], &[u8])], local: bool) -> Result<Changes, SetError> {
        let rows = self.settable(pairs, local)?;
        let mut next = self.clone();
        let mut changes = Changes { had_set_io_threads: self.has_set_io_threads, ..Changes::default() };
        for ((row, name), (_, value)) in rows.into_iter().zip(pairs) {
            let before = next.show(row);
            next.assign(row, &[value], Origin::Set).map_err(|reason| SetError::refused(name, reason))?;
            if row.name == "repl-backlog-size" && next.show(row) != before {
                // As in Redis. A value from redis.conf may be smaller.
                next.repl_backlog_size_bytes = next.repl_backlog_size_bytes.max(BACKLOG_BYTES_MIN);
            }
            next.has_set_io_threads |= row.name == "io-threads";
            if next.show(row) != before || matches!(row.apply, Apply::Tls | Apply::IoThreads) {
                changes.list.push(Changed { name: row.name, apply: row.apply, before });
            }
            if row.name == "requirepass" {
                // As in Redis, the new password replaces all others.
                changes.passwords = Some((next.users[DEFAULT].clone(), next.required_password()));
                next.take_passwords(&User::unrestricted());
            }
        }
        next.check_bus_change(self)?;
        next.check_region_change(self)?;
        next.check_change_for_modules()?;
        if next.group.is_enabled() && !next.appendonly {
            return Err(SetError::refused("appendonly", "a member of a group keeps its log in the AOF"));
        }
        let known = self.unmet_prerequisites();
        changes.unmet = next.unmet_prerequisites().into_iter().filter(|it| !known.contains(it)).collect();
        *self = next;
        Ok(changes)
    }

    /// Log lines about the changed parameters that have no effect. They show no values, which may be
    /// passwords.
    pub fn warnings(&self, changes: &Changes) -> Vec<String> {
        let warning = |changed: &Changed| {
            let (row, name) = rows::find(changed.name.as_bytes())?;
            Some(format!("CONFIG SET: '{name}' {}", row.warning(&self.show(row))?))
        };
        let unmet = changes.unmet.iter().map(|(name, warning)| format!("CONFIG SET: '{name}' {warning}"));
        changes.list.iter().filter_map(warning).chain(unmet).collect()
    }

    /// Restores the values from before a [`Config::set`].
    pub fn undo(&mut self, mut changes: Changes) {
        // In a transaction, a later command may have set other passwords. They stay.
        let now = self.user(DEFAULT).unwrap_or_default();
        match changes
            .passwords
            .take()
            .filter(|(_, set)| now.passwords().eq(*set) && now.takes_any_password == set.is_none())
        {
            Some((before, _)) => self.take_passwords(&before),
            None => changes.list.retain(|changed| changed.name != "requirepass"),
        }
        if changes.ask_for(Apply::IoThreads) {
            self.has_set_io_threads = changes.had_set_io_threads;
        }
        for changed in changes.list {
            // These values were valid before, so `write` accepts them.
            let _ = rows::find(changed.name.as_bytes()).map(|(row, _)| self.write(row, changed.before));
        }
    }

    /// The rows of the parameters that CONFIG SET names, if all of them may be set.
    fn settable(
        &self,
        pairs: &[(&[u8], &[u8])],
        local: bool,
    ) -> Result<Vec<(&'static Row, &'static str)>, SetError> {
        let mut seen = BTreeSet::new();
        let mut found = Vec::new();
        for (typed, _) in pairs {
            let text = String::from_utf8_lossy(typed);
            let (row, name) =
                rows::find(typed).ok_or_else(|| SetError::Unknown(text.clone().into_owned()))?;
            let refused = |reason| Err(SetError::refused(&text, reason));
            match row.mutability {
                Mutability::Immutable => return refused("can't set immutable config"),
                Mutability::Protected if !self.enable_protected_configs.allows(local) => {
                    return refused("can't set protected config");
                }
                _ if !seen.insert(name) => return refused("duplicate parameter"),
                _ => found.push((row, name)),
            }
        }
        Ok(found)
    }

    /// The canonical text of a parameter's value.
    pub(super) fn show(&self, row: &Row) -> Vec<u8> {
        match (self.stored.get(row.name), &row.field) {
            (Some(stored), _) => stored.text.clone(),
            (None, Some(field)) => (field.get)(&self.settings).show(),
            (None, None) => row.default.into(),
        }
    }

    /// The canonical text of a parameter that has no field.
    pub(super) fn stored_text(&self, row: &Row) -> &[u8] {
        self.stored.get(row.name).map_or(row.default.as_bytes(), |stored| &stored.text)
    }

    /// The value as CONFIG GET returns it.
    fn answer(&self, row: &Row) -> Vec<u8> {
        let field = row.field.filter(|_| !self.stored.contains_key(row.name));
        field.map_or_else(|| self.show(row), |field| (field.get)(&self.settings).answer())
    }

    /// Sets a parameter from the given arguments.
    pub(super) fn assign(&mut self, row: &Row, args: &[&[u8]], origin: Origin) -> Result<(), String> {
        if row.name == "otlp-endpoint" {
            // An empty value turns traces off, whatever the environment says.
            self.trace_environment.endpoint.clear();
        }
        if let [arg] = args
            && let Some(substitute) = row.substitute(arg)
        {
            return self.write(row, substitute.given.into());
        }
        let text = (row.revise)(row, row.kind.parse(args, &self.show(row), origin))?;
        self.write(row, text)
    }

    /// Sets a parameter from a canonical text.
    fn write(&mut self, row: &Row, text: Vec<u8>) -> Result<(), String> {
        if let Some(substitute) = row.substitute(&text) {
            self.write(row, substitute.used.into())?;
        } else if let Some(field) = &row.field {
            self.stored.remove(row.name);
            let fits = (field.get_mut)(&mut self.settings).read(&text);
            // The kind has checked ranges already. What can still fail is text that is not UTF-8.
            return if fits { Ok(()) } else { Err("argument must be valid UTF-8".to_owned()) };
        }
        if text == row.default.as_bytes() {
            self.stored.remove(row.name);
        } else {
            self.stored.insert(row.name, Stored { text, secret: row.secret });
        }
        Ok(())
    }
}

/// Listed names that match the pattern, with their rows.
fn listed(pattern: &[u8]) -> impl Iterator<Item = (&'static str, &'static Row)> {
    let pattern = Glob::new(pattern, Case::Ignored);
    let names = |row: &'static Row| [row.name].into_iter().chain(row.aliases.iter().copied());
    rows::all()
        .filter(|row| row.listed)
        .flat_map(move |row| names(row).map(move |name| (name, row)))
        .filter(move |(name, _)| pattern.matches(name.as_bytes()))
}
