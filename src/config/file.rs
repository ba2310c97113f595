//! Reads redis.conf: lines of words, `#` comments, quotes, `include`.
//!
//! This module opens no files. For each `include`, the caller's closure returns the names and texts of the
//! files. No text causes a panic. After an error the configuration is only partly loaded, and the server must
//! not start.
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use seawall_base::text::lines::{Unreadable, decode, lines};
use seawall_base::text::quote::split_args;

use super::arguments::{COMMAND_LINE, STANDARD_INPUT};
use super::cluster::BUS_PROTECTION;
use super::error::{ConfigError, Place, Warning};
use super::kinds::{Origin, UNBALANCED};
use super::loadmodule;
use super::proxy::{BELONGS_TO_MEMBERS, ONLY_ROUTES};
use super::region_settings::REGION_PEER;
use super::roles::Roles;
use super::rows;
use super::sentinel::{self, SentinelDirective};
use super::store::{Config, Rename};
use super::user_lines::{Home, UserLine, split_file};
use crate::acl::{DEFAULT, Known};
use crate::loadable::{ModuleLine, ParameterLine};

/// Limit on nested includes, because files may include each other.
const INCLUDE_DEPTH_MAX: usize = 16;

/// Returns the names and texts of the files that an `include` names, in order. A pattern without matches
/// gives none. A plain path that cannot be read is an error with a message.
pub type Include<'a> = &'a mut dyn FnMut(&str) -> Result<Vec<(String, Vec<u8>)>, String>;

impl Config {
    /// Reads directives from `text`, which messages call `source`. They replace earlier values. Returns
    /// warnings about directives that have no effect.
    pub fn load(
        &mut self,
        source: &str,
        text: &[u8],
        read: Include<'_>,
    ) -> Result<Vec<Warning>, ConfigError> {
        self.load_all(&[(source, text)], read)
    }

    /// Reads several sources as if they were one file, so `save` lines add up across them.
    pub fn load_all(
        &mut self,
        sources: &[(&str, &[u8])],
        read: Include<'_>,
    ) -> Result<Vec<Warning>, ConfigError> {
        let mut loader = Loader::new(self, read, 1);
        loader.load(sources);
        loader.errors.pop().map_or(Ok(loader.warnings), Err)
    }

    /// Reads the whole configuration of a server, and goes on until it has found `errors_max` errors. It also warns
    /// of parameters that lack their prerequisite.
    #[doc(hidden)]
    pub fn load_whole(
        &mut self,
        sources: &[(&str, &[u8])],
        read: Include<'_>,
        errors_max: usize,
    ) -> (Vec<Warning>, Vec<ConfigError>) {
        let mut loader = Loader::new(self, read, errors_max);
        loader.load(sources);
        for (name, reason) in loader.config.unmet_prerequisites() {
            loader.warnings.extend(loader.seen.remove(name).map(|place| Warning { place, reason }));
        }
        (loader.warnings, loader.errors)
    }
}

struct Loader<'a> {
    config: &'a mut Config,
    read: Include<'a>,
    warnings: Vec<Warning>,
    errors: Vec<ConfigError>,
    /// This limit also ends files that include each other.
    errors_max: usize,
    /// Parameters that an earlier line has set, with the last such line.
    seen: BTreeMap<&'static str, Place>,
    /// Those that have a line of their own. It wins over an argument of `loadmodule`, wherever it stands.
    named: BTreeSet<&'static str>,
    /// Set after an `include`: the next `save` line replaces all earlier ones instead of adding to them.
    /// Redis does the same, and the `save` lines that CONFIG REWRITE appends rely on it.
    is_behind_include: bool,
    depth: usize,
    /// Position of the `aclfile` line.
    acl_file_at: Option<Place>,
    /// The `user` lines so far.
    users: Vec<UserLine>,
    /// The errors of lines that only a module could know, each with the number of other errors before it.
    unknown: Vec<(usize, ConfigError)>,
}

impl<'a> Loader<'a> {
    fn new(config: &'a mut Config, read: Include<'a>, errors_max: usize) -> Loader<'a> {
        Loader {
            config,
            read,
            warnings: Vec::new(),
            errors: Vec::new(),
            errors_max,
            seen: BTreeMap::new(),
            named: BTreeSet::new(),
            is_behind_include: false,
            depth: 0,
            acl_file_at: None,
            users: Vec::new(),
            unknown: Vec::new(),
        }
    }

    fn load(&mut self, sources: &[(&str, &[u8])]) {
        sources.iter().for_each(|(source, text)| self.text(source, text));
        self.refuse_unknown();
        if let Some(place) = self.config.places.get(BUS_PROTECTION).cloned() {
            self.attempt(|loader| loader.config.check_bus().map_err(|reason| place.error(reason)));
        }
        self.config.share_users_of_group();
        self.attempt(Loader::check_region);
        self.attempt(Loader::check_proxy);
        self.attempt(Loader::check_modules);
        self.attempt(Loader::acl_file);
        self.attempt(Loader::declare_users);
    }

    /// Without a module, unknown lines are errors. If reading has stopped early, `name.param` may still have one.
    fn refuse_unknown(&mut self) {
        if self.config.loadable.lines.is_empty() {
            let is_cut = self.errors.len() >= self.errors_max;
            let all = self.unknown.drain(..).zip(self.config.loadable.unclaimed.drain(..));
            let certain = all.filter(|(_, line)| !is_cut || !line.name.contains('.')).take(self.errors_max);
            certain.enumerate().for_each(|(added, ((at, error), _))| self.errors.insert(at + added, error));
            self.errors.truncate(self.errors_max);
        }
    }

    fn check_modules(&mut self) -> Result<(), ConfigError> {
        let Some(ModuleLine { path, place, .. }) = self.config.loadable.lines.first() else { return Ok(()) };
        self.config
            .module_conflict(&String::from_utf8_lossy(path), false)
            .map_or(Ok(()), |reason| Err(place.error(reason)))
    }

    fn check_region(&mut self) -> Result<(), ConfigError> {
        let Some((name, reason)) = self.config.region_conflict() else { return Ok(()) };
        self.seen.get(name).or(self.seen.get("region")).map_or(Ok(()), |place| Err(place.error(reason)))
    }

    fn check_proxy(&mut self) -> Result<(), ConfigError> {
        let Some((name, reason)) = self.config.proxy_conflict() else {
            if self.config.proxy.is_sidecar() {
                self.check_sidecar();
            }
            self.config.fit_for_sidecar();
            return Ok(());
        };
        self.seen.get(name).or(self.seen.get("proxy-to")).map_or(Ok(()), |place| Err(place.error(reason)))
    }

    /// A line that a sidecar does not obey stops the start if it restricts clients, and else gets a warning.
    fn check_sidecar(&mut self) {
        let of_parameter = |(name, place): (&&str, &Place)| {
            Some((place.clone(), self.config.check_at_sidecar(rows::find(name.as_bytes())?.0)))
        };
        let mut verdicts = Vec::from_iter(self.seen.iter().filter_map(of_parameter));
        verdicts.extend(self.users.drain(..).map(|line| (line.place, Err(BELONGS_TO_MEMBERS))));
        verdicts.extend(self.config.renames.iter().map(|Rename { to, place, .. }| {
            (place.clone(), if to.is_empty() { Err(BELONGS_TO_MEMBERS) } else { Ok(Some(ONLY_ROUTES)) })
        }));
        self.acl_file_at = None;
        for (place, verdict) in verdicts {
            match verdict {
                Ok(None) => {}
                Ok(Some(reason)) => {
                    self.seen.retain(|_, other| *other != place);
                    self.warn(&place, reason);
                }
                Err(reason) => self.attempt(|_| Err(place.error(reason))),
            }
        }
    }

    /// Runs a step and keeps its error, unless there are enough errors.
    fn attempt(&mut self, step: impl FnOnce(&mut Self) -> Result<(), ConfigError>) {
        if self.errors.len() < self.errors_max
            && let Err(error) = step(self)
        {
            self.errors.push(error);
        }
    }

    /// `Config::check_users` looks at the names of commands later.
    fn declare_users(&mut self) -> Result<(), ConfigError> {
        let (lines, any): (_, Known<'_>) = (std::mem::take(&mut self.users), &|_| Ok(()));
        let roles = Roles::read(&lines, self.config.grammar(any))?;
        for line in lines.iter().filter(|line| line.home != Home::Role) {
            self.attempt(|loader| {
                loader.config.declare_line(line, &roles, any).map(|it| loader.warnings.extend(it))
            });
        }
        self.warnings.extend(self.config.replace_required_password(&lines));
        Ok(())
    }

    fn text(&mut self, source: &str, text: &[u8]) {
        let place = |line, text: &[u8]| Place {
            source: source.to_owned(),
            line,
            text: String::from_utf8_lossy(text).into_owned(),
        };
        let text = match decode(text) {
            Ok(text) => text,
            Err(Unreadable(reason)) => return self.attempt(|_| Err(place(1, b"").error(reason))),
        };
        for (index, line) in lines(&text).map(<[u8]>::trim_ascii).enumerate() {
            if !line.is_empty() && line[0] != b'#' {
                self.attempt(|loader| loader.line(place(index + 1, line), line));
            }
        }
    }

    fn line(&mut self, mut place: Place, line: &[u8]) -> Result<(), ConfigError> {
        // Before the line is parsed, because a malformed line may contain a password too.
        hide_secret(&mut place, line);
        let words = split_args(line).map_err(|_| place.error(UNBALANCED))?;
        let [name, args @ ..] = words.as_slice() else { return Ok(()) };
        hide_secret(&mut place, &words.join(&b' '));
        self.directive(&place, name, args).map_err(|reason| place.error(reason + advice(name, args)))
    }

    fn directive(&mut self, place: &Place, name: &[u8], args: &[Vec<u8>]) -> Result<(), String> {
        match (name.to_ascii_lowercase().as_slice(), args) {
            (b"include", [path]) => self.include(path),
            (b"rename-command", [from, to]) => {
                self.config.renames.push(Rename { from: from.clone(), to: to.clone(), place: place.clone() });
                Ok(())
            }
            (b"user", [name, rules @ ..]) => {
                let home = if self.depth > 0 { Home::Included } else { Home::Main };
                self.users.push(UserLine {
                    place: place.clone(),
                    name: name.clone(),
                    rules: rules.to_vec(),
                    home,
                });
                Ok(())
            }
            (b"role", [name, rules @ ..]) => {
                let (place, name, rules) = (place.clone(), name.clone(), rules.to_vec());
                self.users.push(UserLine { place, name, rules, home: Home::Role });
                Ok(())
            }
            (b"loadmodule", [path, arguments @ ..]) => self.module(place, path, arguments),
            (name, [_, ..]) if loadmodule::is_skipped_parameter(name) => {
                self.warn(place, "is a module's parameter that Seawall does not have, and has no effect");
                Ok(())
            }
            (name, [_]) if OBSOLETE.contains(&name) => {
                self.warn(place, "is obsolete in Redis and has no effect");
                Ok(())
            }
            (b"sentinel", [_, ..]) if self.config.sentinel.is_some() => {
                let (words, place) = (args.to_vec(), place.clone());
                let directive = SentinelDirective { words, place, is_elsewhere: self.depth > 0 };
                self.config.sentinel.get_or_insert_default().push(directive);
                Ok(())
            }
            (b"sentinel", [_, ..]) => Err(NOT_A_SENTINEL.into()),
            // The command line `--sentinel` without anything behind it.
            (b"sentinel", []) if self.config.sentinel.is_some() => Ok(()),
            (lower, [_, ..]) if !is_directive(lower) => {
                self.unknown
                    .push((self.errors.len(), place.error([BAD_DIRECTIVE, advice(name, args)].concat())));
                self.config.loadable.unclaimed.push(ParameterLine::new(name, args.join(&b' '), place));
                Ok(())
            }
            _ => {
                self.named.extend(rows::find(name).map(|(row, _)| row.name));
                self.parameter(place, name, args)
            }
        }
    }

    /// A module that is built in needs no file, but its arguments count.
    fn module(&mut self, place: &Place, path: &[u8], arguments: &[Vec<u8>]) -> Result<(), String> {
        if loadmodule::is_skipped(path) {
            self.warn(place, "is skipped: Seawall does not have this module, and its commands are unknown");
            return Ok(());
        }
        if !loadmodule::is_built_in(path) {
            let line =
                ModuleLine { path: path.to_vec(), arguments: arguments.to_vec(), place: place.clone() };
            self.config.loadable.add(line, self.depth > 0);
            return self
                .config
                .sentinel
                .is_none()
                .then_some(())
                .ok_or("A sentinel loads no modules. Remove this line".into());
        }
        self.warn(place, "loads no file: Seawall has the commands of this module built in");
        if let Some((name, value)) =
            loadmodule::implied_parameter(path).filter(|it| !self.named.contains(it.0))
        {
            self.parameter(place, name.as_bytes(), &[value])?;
        }
        for (parameter, value) in loadmodule::arguments(path, arguments) {
            match parameter {
                Some(name) if self.named.contains(name) => {
                    self.warn(
                        place,
                        "has an argument that has no effect, because another line sets its parameter",
                    );
                }
                Some(name) => self.parameter(place, name.as_bytes(), value.as_slice())?,
                None => self.warn(place, "has an argument that does not apply to Seawall and has no effect"),
            }
        }
        Ok(())
    }

    /// Reads the ACL file. As in Redis, that happens after all other lines.
    fn acl_file(&mut self) -> Result<(), ConfigError> {
        let Some(place) = self.acl_file_at.take().filter(|_| !self.config.aclfile.is_empty()) else {
            return Ok(());
        };
        if let Some(line) = self.users.iter().find(|line| line.name != DEFAULT) {
            return Err(line
                .place
                .error("Users can't be declared here if 'aclfile' is set. Move this line to that file"));
        }
        let file = self.config.aclfile.clone();
        let texts = self.read(&file).map_err(|reason| place.error(reason))?;
        if texts.is_empty() && file.contains(['*', '?', '[']) {
            // The name looks like a pattern. Without its users the server might have no password.
            return Err(place.error(format!("can't read {file}: No such file or directory")));
        }
        for (source, text) in texts {
            self.users.extend(split_file(&source, &text)?);
        }
        Ok(())
    }

    fn parameter(&mut self, place: &Place, name: &[u8], args: &[Vec<u8>]) -> Result<(), String> {
        let (row, _) = rows::find(name).ok_or(BAD_DIRECTIVE)?;
        if self.config.sentinel.is_some() && sentinel::ignores(row.name) {
            if !matches!(args, [value] if value.is_empty() || value == b"no") {
                self.warn(place, "does not apply to a sentinel and has no effect");
            }
            return Ok(());
        }
        let args: Vec<&[u8]> = args.iter().map(Vec::as_slice).collect();
        let replaces = row.name == "save" && std::mem::take(&mut self.is_behind_include);
        let origin = if self.seen.insert(row.name, place.clone()).is_none() || replaces {
            Origin::First
        } else {
            Origin::Further
        };
        match row.name {
            // Each line adds a peer.
            REGION_PEER => {
                self.config.assign(row, &[&[self.config.show(row), args.join(&b' ')].join(&b',')], origin)?
            }
            // Each line adds its names, and one without any removes them all.
            "group-trust-module"
                if matches!(origin, Origin::Further) && args.iter().any(|name| !name.is_empty()) =>
            {
                let earlier = self.config.show(row);
                let mut names =
                    Vec::from_iter(earlier.split(|byte| *byte == b' ').filter(|name| !name.is_empty()));
                names.retain(|name| !args.contains(name));
                self.config.assign(row, &[&[names, args].concat().join(&b' ')], origin)?
            }
            _ => self.config.assign(row, &args, origin)?,
        }
        if let "dir"
        | "logfile"
        | "io-threads"
        | "appendonly"
        | "appenddirname"
        | "appendfilename"
        | "aof-history-seconds"
        | BUS_PROTECTION = row.name
        {
            self.config.places.insert(row.name, place.clone());
        }
        if row.name == "aclfile" {
            self.acl_file_at = Some(place.clone());
        }
        self.config.has_acl_shared_line |= row.name == "acl-shared";
        if row.name == "requirepass" {
            let is_outside = self.depth > 0 || [COMMAND_LINE, STANDARD_INPUT].contains(&&*place.source);
            self.config.outside_requirepass = is_outside.then(|| self.config.requirepass.clone());
        }
        if let Some(reason) = row.warning(&self.config.show(row)) {
            self.warn(place, reason);
        }
        Ok(())
    }

    fn warn(&mut self, place: &Place, reason: &'static str) {
        self.warnings.push(Warning { place: place.clone(), reason });
    }

    fn include(&mut self, path: &[u8]) -> Result<(), String> {
        if self.depth == INCLUDE_DEPTH_MAX {
            return Err("includes are nested too deeply".into());
        }
        let path = std::str::from_utf8(path).map_err(|_| "argument must be valid UTF-8")?;
        let files = self.read(path)?;
        self.depth += 1;
        for (source, text) in files {
            self.is_behind_include = false;
            self.text(&source, &text);
            self.is_behind_include = true;
        }
        self.depth -= 1;
        Ok(())
    }

    /// Reads files. A relative path starts at the working directory that earlier lines have set.
    fn read(&mut self, path: &str) -> Result<Vec<(String, Vec<u8>)>, String> {
        let directory = Path::new(&self.config.dir);
        (self.read)(&directory.join(path).to_string_lossy())
    }
}

/// Directives of Redis 1.2 to 7 that no longer exist but still appear in files. They concerned virtual
/// memory, shared objects, encodings that are gone, and a way to replicate scripts.
const OBSOLETE: [&[u8]; 16] = [
    b"glueoutputbuf",
    b"gopher-enabled",
    b"hash-max-zipmap-entries",
    b"hash-max-zipmap-value",
    b"list-max-ziplist-entries",
    b"list-max-ziplist-value",
    b"lua-replicate-commands",
    b"really-use-vm",
    b"shareobjects",
    b"shareobjectspoolsize",
    b"vm-enabled",
    b"vm-max-memory",
    b"vm-max-threads",
    b"vm-page-size",
    b"vm-pages",
    b"vm-swap-file",
];

/// A hint for the most common mistake behind a refused line.
fn advice(name: &[u8], args: &[Vec<u8>]) -> &'static str {
    let is_known = |name: &[u8]| rows::find(name).is_some();
    let first = name.split(|byte| matches!(byte, b':' | b'=')).next().unwrap_or_default();
    if args.iter().any(|arg| arg.starts_with(b"#")) && !name.eq_ignore_ascii_case(b"user") {
        ". Put comments on a line of their own"
    } else if args.iter().any(|arg| is_variable(arg)) {
        ". Variables are not replaced: write the value"
    } else if first.len() < name.len() && is_known(first) {
        ". Separate the name and the value with a space, not with ':' or '='"
    } else if !name.is_ascii() {
        ". The name contains non-ASCII characters that look like letters or spaces. Type the line again"
    } else if !is_directive(name) {
        ". If this directive belongs to another program or version, remove the line"
    } else {
        ""
    }
}

/// Whether a word is a shell variable, which some program or container should have replaced.
pub fn is_variable(word: &[u8]) -> bool {
    matches!(word, [b'$', b'{' | b'A'..=b'Z', ..])
}

/// Directives that are not parameters.
const KNOWN_OTHERS: [&[u8]; 6] =
    [b"role", b"include", b"rename-command", b"user", b"loadmodule", b"sentinel"];

/// Whether the server itself reads lines with this name.
#[doc(hidden)]
pub fn is_directive(name: &[u8]) -> bool {
    rows::find(name).is_some() || KNOWN_OTHERS.iter().any(|known| known.eq_ignore_ascii_case(name))
}

const BAD_DIRECTIVE: &str = "Bad directive or wrong number of arguments";
const NOT_A_SENTINEL: &str =
    "sentinel directive while not in sentinel mode. Start a sentinel with the option '--sentinel'";

/// Removes passwords from the text that messages show. `line` begins with the directive's name.
fn hide_secret(place: &mut Place, line: &[u8]) {
    let name =
        line.split(|byte| byte.is_ascii_whitespace() || b":=".contains(byte)).next().unwrap_or_default();
    let is_secret = name.eq_ignore_ascii_case(b"user")
        || name.eq_ignore_ascii_case(b"role")
        || rows::find(name).map_or_else(|| loadmodule::names_password(name), |(row, _)| row.secret);
    if is_secret {
        place.text = format!("{} (hidden)", String::from_utf8_lossy(name));
    }
    let mut words = line.split(|byte| byte.is_ascii_whitespace()).filter(|word| !word.is_empty());
    let (Some(name), Some(first)) = (words.next(), words.next()) else { return };
    if name.eq_ignore_ascii_case(b"sentinel") && sentinel::is_secret(first) {
        place.text = format!("sentinel {} (hidden)", String::from_utf8_lossy(first));
    }
    if name.eq_ignore_ascii_case(b"loadmodule") && words.any(loadmodule::names_password) {
        place.text = format!("loadmodule {} (hidden)", String::from_utf8_lossy(first));
    }
}
