//! Reads `user` lines: those of redis.conf, and the ACL file.
//!
//! They are applied after all other lines, since `acl-pubsub-default` and `requirepass` may follow them.
use std::sync::Arc;

use seawall_base::text::lines::{decode, lines};
use seawall_base::text::quote::split_args;

use super::error::{ConfigError, Place, Warning};
use super::roles::Roles;
use super::store::Config;
use crate::acl::{DEFAULT, Known, Patterns, User, is_word};

const KEEPS_PASSWORD: &str = "says 'nopass', but another line sets a password, so a password is required";
const REPLACES_PASSWORD: &str = "lacks the password of 'requirepass', which is therefore not valid. Remove the line \
    that is outdated";
const OVERRIDES: &str = "overrides what an earlier line says of this user. Remove the line that is outdated";
const GETS_CHANNELS: &str =
    "grants no Pub/Sub channels, but all commands and keys, so it gets all channels too";

/// A line `user NAME RULE...` or `role NAME RULE...`.
pub(super) struct UserLine {
    pub place: Place,
    pub name: Vec<u8>,
    pub rules: Vec<Vec<u8>>,
    pub home: Home,
}

/// The kind of file in which a line stands.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Home {
    Main,
    Included,
    AclFile,
    /// Any file: the line declares a role.
    Role,
}

/// Splits an ACL file. Its messages show nothing of a line, which may have a password anywhere.
pub(super) fn split_file(source: &str, text: &[u8]) -> Result<Vec<UserLine>, ConfigError> {
    let place = |line| Place { source: source.to_owned(), line, text: "user (hidden)".to_owned() };
    let text = decode(text).map_err(|reason| place(1).error(reason.0))?;
    let all = lines(&text).map(<[u8]>::trim_ascii).zip(1..);
    let split = |(line, number)| match words(line).as_slice() {
        [keyword, name, rules @ ..] if keyword.eq_ignore_ascii_case(b"user") => Ok(UserLine {
            place: place(number),
            name: name.clone(),
            rules: rules.to_vec(),
            home: Home::AclFile,
        }),
        [keyword, name, rules @ ..] if keyword.eq_ignore_ascii_case(b"role") => {
            Ok(UserLine { place: place(number), name: name.clone(), rules: rules.to_vec(), home: Home::Role })
        }
        _ => Err(place(number).error("Lines of an ACL file must start with the user keyword and a username")),
    };
    all.filter(|(line, _)| !matches!(line, [] | [b'#', ..])).map(split).collect()
}

/// As in Redis, a quote in an ACL file is part of its password or pattern. But no rule begins with one, so
/// such a line is read like one of redis.conf. `>"password"` gives the default user both meanings.
fn words(line: &[u8]) -> Vec<Vec<u8>> {
    let plain: Vec<_> =
        line.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty()).map(Vec::from).collect();
    let is_default = plain.get(1).is_some_and(|name| name == DEFAULT);
    let is_quoted = |rule: &Vec<u8>| {
        matches!((&rule[..], is_default), ([b'"' | b'\'', ..], _) | ([b'>', b'"' | b'\'', ..], true))
    };
    let Some(mut words) = split_args(line).ok().filter(|_| plain.iter().skip(2).any(is_quoted)) else {
        return plain;
    };
    words.extend(
        plain
            .into_iter()
            .filter(|rule| matches!(rule[..], [b'>', b'"', .., b'"'] | [b'>', b'\'', .., b'\''])),
    );
    words
}

impl Config {
    /// ACL LOAD: replaces all users by those of a file, or changes nothing. If the file does not name the
    /// default user, that stays as it is.
    pub fn load_users(&mut self, text: &[u8], known: Known<'_>) -> Result<Vec<Warning>, ConfigError> {
        let mut next = self.clone();
        next.users.retain(|name, _| name == DEFAULT);
        next.users_bytes = 0;
        next.user_places.clear();
        next.has_default_in_acl_file = false;
        let lines = split_file(&self.aclfile, text)?;
        if let Some((user, place)) = &self.configured_default
            && lines.iter().any(|line| line.name == DEFAULT && line.home != Home::Role)
        {
            next.declare(DEFAULT, user.clone(), place, Home::Main);
        }
        let warnings = next.declare_all(&lines, known)?;
        *self = next;
        Ok(warnings)
    }

    /// Notes that ACL SAVE has written all users.
    pub fn on_users_saved(&mut self) {
        self.has_default_in_acl_file = true;
    }

    pub(super) fn declare_all(
        &mut self,
        lines: &[UserLine],
        known: Known<'_>,
    ) -> Result<Vec<Warning>, ConfigError> {
        let mut warnings = Vec::new();
        let roles = Roles::read(lines, self.grammar(known))?;
        for line in lines.iter().filter(|line| line.home != Home::Role) {
            warnings.extend(self.declare_line(line, &roles, known)?);
        }
        warnings.extend(self.replace_required_password(lines));
        Ok(warnings)
    }

    /// Call it when these lines have been declared. As in Redis, a line of the default user has all its passwords, since
    /// that of `requirepass` may have been taken away. Only `nopass` yields to `requirepass`.
    pub(super) fn replace_required_password(&mut self, lines: &[UserLine]) -> Option<Warning> {
        let line = lines.iter().rfind(|line| line.name == DEFAULT && line.home != Home::Role)?;
        let user = &self.users[DEFAULT];
        self.required_password().filter(|hash| !user.takes_any_password && !user.lists_password(*hash))?;
        self.requirepass.0.clear();
        Some(Warning { place: line.place.clone(), reason: REPLACES_PASSWORD })
    }

    /// An error changes nothing.
    pub(super) fn declare_line(
        &mut self,
        line: &UserLine,
        roles: &Roles<'_>,
        known: Known<'_>,
    ) -> Result<Vec<Warning>, ConfigError> {
        let mut user = self.declared(line, roles, known).map_err(|reason| line.place.error(reason))?;
        let mut reasons = Vec::new();
        if line.name == DEFAULT {
            reasons.extend(grant_channels(&mut user, line).into_iter().chain(self.keep_passwords(&mut user)));
        }
        let is_repeated = self.user_places.contains_key(&line.name);
        reasons.extend((is_repeated && *self.users[&line.name] != user).then_some(OVERRIDES));
        self.declare(&line.name, Arc::new(user), &line.place, line.home);
        Ok(reasons.into_iter().map(|reason| Warning { place: line.place.clone(), reason }).collect())
    }

    fn declare(&mut self, name: &[u8], user: Arc<User>, place: &Place, home: Home) {
        if home == Home::Included {
            self.included_users.insert(name.to_vec(), user.clone());
        }
        if home != Home::AclFile && name == DEFAULT {
            self.configured_default = Some((user.clone(), place.clone()));
        }
        self.has_default_in_acl_file |= home == Home::AclFile && name == DEFAULT;
        self.insert_user(name, user);
        self.user_places.insert(name.to_vec(), place.clone());
    }

    /// A line may replace one of another file: CONFIG REWRITE writes one for a user of an included file that
    /// has changed.
    fn declared(
        &self,
        UserLine { place, name, rules, .. }: &UserLine,
        roles: &Roles<'_>,
        known: Known<'_>,
    ) -> Result<User, String> {
        if name.is_empty() || !is_word(name) {
            return Err("Usernames can't be empty, or contain spaces or null characters".to_owned());
        }
        let (grammar, rules) = (self.grammar(known), roles.expand(rules)?);
        let user = User::new(grammar).with(&rules, grammar).map_err(|e| e.message())?;
        self.check_room(name, &user)?;
        let may_repeat = name == DEFAULT && is_administrator(&user) && is_administrator(&self.users[DEFAULT]);
        match self.user_places.get(name).filter(|first| first.source == place.source && !may_repeat) {
            Some(first) => {
                Err(format!("Duplicate user '{}' found, also in line {}", name.escape_ascii(), first.line))
            }
            None => Ok(user),
        }
    }

    /// `nopass` lifts no password of the default user. Redis would let the `nopass` that a rewrite has left override a
    /// `requirepass` that was added later.
    fn keep_passwords(&self, user: &mut User) -> Option<&'static str> {
        if !user.takes_any_password {
            return None;
        } else if self.user_places.contains_key(DEFAULT) {
            self.users[DEFAULT].passwords().for_each(|hash| user.add_password(hash));
        }
        let has_password = !user.takes_any_password || self.required_password().is_some();
        (has_password && user.is_on).then_some(KEEPS_PASSWORD)
    }
}

fn is_administrator(user: &User) -> bool {
    user.is_on && user.root.commands.is_all() && user.root.keys.is_all()
}

/// Redis 6.0 had no rules for channels, and wrote its default user without any. Such a user could grant them
/// itself.
fn grant_channels(user: &mut User, line: &UserLine) -> Option<&'static str> {
    let is_for_channels =
        |rule: &Vec<u8>| rule.starts_with(b"&") || rule.eq_ignore_ascii_case(b"resetchannels");
    if !is_administrator(user) || user.root.channels.is_all() || line.rules.iter().any(is_for_channels) {
        return None;
    }
    user.root.channels = Patterns::new(true);
    Some(GETS_CHANNELS)
}
