//! A user's rules applied to the command table, and the decision about a request.
//!
//! The rules are applied when they change. For most requests the gate then reads one entry and compares one
//! prefix. Permissions use the same `Command::keys_of` as Cluster, so it must find the keys that the handler
//! really uses.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use seawall_base::protocol::request::Request;
use seawall_config::acl::log::Reason;
use seawall_config::acl::{Access, Allowed, Budget, Selector, User};
use seawall_ha::sentinel::HELLO_CHANNEL;

use super::account::{Account, Commands, Shortcut};
use super::needs;
use crate::command::key_flags::VARIABLE_FLAGS;
use crate::command::table::{CommandId, CommandTable, Row};
use crate::command::{Category, Command, Flag};

/// The commands that lists of rules allow. A load makes thousands of accounts in one step, and most have the same lists.
pub(super) type KnownCommands = BTreeMap<Vec<Vec<u8>>, Commands>;

impl Commands {
    fn new(selector: &Selector, table: &CommandTable) -> Commands {
        let (mut commands, rules) = (Commands::default(), selector.commands.rules());
        let names = rules.iter().filter_map(|rule| rule[1..].strip_prefix(b"@"));
        let categories = Vec::from_iter(names.filter_map(|name| Some((name, table.category(name)?))));
        for (id, allowed) in
            (0..).zip(table.rows().iter().map(|row| decide(selector, &categories, row.command, table)))
        {
            commands.always.push(allowed == Allowed::Always);
            if let Allowed::With(words) = allowed {
                commands.first_arguments.extend(words.into_iter().map(|word| (id, word)));
            }
        }
        commands
    }

    /// Whether they have one that a sentinel needs for a failover: at a server, or at another sentinel. Such a user can
    /// redirect the deployment without any hello message.
    fn include_those_of_sentinels(&self, table: &CommandTable) -> bool {
        let is_needed = |row: &Row| {
            matches!(row.command.name, "slaveof" | "replicaof" | "sentinel|is-master-down-by-addr")
        };
        table.rows().iter().zip(&self.always).any(|(row, is_allowed)| *is_allowed && is_needed(row))
    }

    fn allows(&self, id: CommandId, request: Request<'_>) -> bool {
        let is_first = |word| request.get(1).is_some_and(|first| first.eq_ignore_ascii_case(word));
        self.always[id as usize] || self.first_arguments.iter().any(|(of, word)| *of == id && is_first(word))
    }
}

/// A request, and where it would run.
#[derive(Clone, Copy)]
pub(super) struct Question<'a> {
    pub id: CommandId,
    pub command: &'static Command,
    pub request: Request<'a>,
    pub db: usize,
    pub database_count: usize,
}

/// Why a request is not allowed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Denial<'a> {
    /// The kind of permission that is missing.
    pub reason: Reason,
    /// The number of keys or channels that were allowed before.
    passed: usize,
    /// The command, key, channel or database.
    pub object: &'a [u8],
}

impl Account {
    pub(super) fn new(
        name: &[u8],
        rules: Arc<User>,
        table: &CommandTable,
        known: &mut KnownCommands,
    ) -> Account {
        let is_unrestricted = rules.root.is_unrestricted();
        let rows = if is_unrestricted { &[] } else { table.rows() };
        let commands = |it: &Selector| match is_unrestricted {
            true => Commands::default(),
            false => known.entry(it.commands.rules()).or_insert_with(|| Commands::new(it, table)).clone(),
        };
        let allowed: Vec<_> = rules.selectors().map(commands).collect();
        let shortcuts =
            rows.iter().zip(&allowed[0].always).map(|(row, may)| shortcut(&rules.root, row, *may)).collect();
        let checksum =
            |word: &Vec<u8>| siphasher::sip::SipHasher13::new().hash(&[name, word].join(&b' ')) as u32;
        let digest = rules.line(name).iter().map(checksum).fold(0, u32::wrapping_add);
        let may_send_hellos =
            is_unrestricted || allowed.iter().any(|it| it.include_those_of_sentinels(table));
        let name = name.to_vec();
        Account {
            name,
            rules,
            digest,
            is_shared: false,
            may_send_hellos,
            is_unrestricted,
            allowed,
            shortcuts,
        }
    }

    /// Why no selector allows a request. Of their reasons, it is the one that came furthest.
    pub(super) fn denial<'a>(&self, question: Question<'a>) -> Option<Denial<'a>> {
        let mut furthest = None;
        for (_, denial) in self.answers(question) {
            let Some(denial) = denial else { return self.denied_hello(question) };
            furthest = furthest.max(Some(denial));
        }
        furthest.or(Some(question.denied(Reason::Command)))
    }

    /// Sentinels believe hello messages, and send their passwords to the addresses in them. So the right to publish on
    /// all channels is not enough for theirs.
    fn denied_hello<'a>(&self, question: Question<'a>) -> Option<Denial<'a>> {
        let is_hello = question.command.name == "publish" && question.request.get(1) == Some(HELLO_CHANNEL);
        if is_hello && !self.may_send_hellos {
            return Some(Denial { object: HELLO_CHANNEL, ..question.denied(Reason::Channel) });
        }
        None
    }

    /// Whether a selector allows the request, and also reading any key.
    pub(super) fn allows_with_any_key(&self, question: Question<'_>) -> bool {
        self.answers(question)
            .any(|(selector, denial)| denial.is_none() && selector.keys.allows_pattern(b"*"))
    }

    /// Whether one selector allows the command, all these databases, and reading or writing the key. `None` stands
    /// for a key that could be any.
    pub(crate) fn shows_key(&self, id: CommandId, databases: Range<usize>, key: Option<&[u8]>) -> bool {
        let (any_use, mut budget) = (Access { reads: false, writes: false }, Budget::default());
        let has_databases = |it: &Selector| {
            it.databases.as_ref().is_none_or(|allowed| databases.clone().all(|db| allowed.contains(&db)))
        };
        let mut has_key = |it: &Selector| match key {
            Some(key) => it.keys.allows_within(key, any_use, &mut budget),
            None => it.keys.allows_pattern(b"*"),
        };
        let mut selectors = self.rules.selectors().zip(&self.allowed);
        self.is_unrestricted
            || selectors.any(|(it, allowed)| allowed.always[id as usize] && has_databases(it) && has_key(it))
    }

    /// Whether a selector allows this use of a key, by whatever command.
    pub(super) fn allows_key(&self, key: &[u8], access: Access) -> bool {
        let mut budget = Budget::default();
        self.is_unrestricted
            || self.rules.selectors().any(|it| it.keys.allows_within(key, access, &mut budget))
    }

    /// Whether one selector allows reading a key of a database, by whatever command.
    pub(crate) fn reads_key_in(&self, db: usize, key: &[u8]) -> bool {
        let (reading, mut budget) = (Access { reads: true, writes: false }, Budget::default());
        let has_database = |it: &&Selector| it.databases.as_ref().is_none_or(|allowed| allowed.contains(&db));
        self.rules.selectors().filter(has_database).any(|it| it.keys.allows_within(key, reading, &mut budget))
    }

    /// Whether one selector allows the command, and this use of all keys of database 0 that have a prefix.
    pub(super) fn allows_prefix(&self, question: Question<'_>, prefix: &[u8], access: Access) -> bool {
        let mut budget = Budget::default();
        let mut has_keys = |it: &Selector| {
            it.databases.as_ref().is_none_or(|allowed| allowed.contains(&0))
                && it.keys.allows_prefix(prefix, access, &mut budget)
        };
        self.is_unrestricted || self.answers(question).any(|(it, denial)| denial.is_none() && has_keys(it))
    }

    fn answers<'a>(&self, question: Question<'a>) -> impl Iterator<Item = (&Selector, Option<Denial<'a>>)> {
        let mut budget = Budget::default();
        self.rules.selectors().zip(&self.allowed).map(move |(selector, allowed)| match self.is_unrestricted {
            true => (selector, None),
            false => (selector, question.put_to(selector, allowed, &mut budget)),
        })
    }

    /// Whether the user has all keys, and could give itself any other right. Then code that runs with all rights adds none.
    pub(crate) fn can_get_all_rights(&self, table: &CommandTable) -> bool {
        let setuser = table.find_original(b"acl").and_then(|acl| table.find_subcommand(acl, b"setuser"));
        let has_both = |(it, allowed): (&Selector, &Commands)| {
            it.keys.is_all() && setuser.is_some_and(|id| allowed.always[id as usize])
        };
        self.is_unrestricted || self.rules.selectors().zip(&self.allowed).any(has_both)
    }

    /// Whether a subscription may stay.
    pub(super) fn may_hear(&self, name: &[u8], is_pattern: bool) -> bool {
        let mut budget = Budget::default();
        self.rules.selectors().any(|selector| has_channel(selector, name, is_pattern, &mut budget))
    }
}

impl<'a> Question<'a> {
    fn put_to(self, selector: &Selector, allowed: &Commands, budget: &mut Budget) -> Option<Denial<'a>> {
        // Each selector searches the arguments for keys.
        if !budget.spend(self.request.len()) {
            return Some(self.denied(Reason::Command));
        }
        self.denied_database(selector)
            .or_else(|| (!allowed.allows(self.id, self.request)).then(|| self.denied(Reason::Command)))
            .or_else(|| self.denied_key(selector, budget))
            .or_else(|| self.denied_channel(selector, budget))
    }

    fn denied(self, reason: Reason) -> Denial<'a> {
        Denial { reason, passed: 0, object: self.command.name.as_bytes() }
    }

    fn denied_database(self, selector: &Selector) -> Option<Denial<'a>> {
        let databases = selector.databases.as_ref()?;
        let lacks = |db| db < self.database_count && !databases.contains(&db);
        if let Some((object, _)) = needs::databases(self.command, self.request).find(|(_, db)| lacks(*db)) {
            return Some(Denial { object, ..self.denied(Reason::Database) });
        }
        let is_denied =
            self.command.name == "flushall" || lacks(self.db) && needs::uses_selected(self.command);
        is_denied.then(|| self.denied(Reason::Database))
    }

    fn denied_key(self, selector: &Selector, budget: &mut Budget) -> Option<Denial<'a>> {
        let mut keys = needs::keys(self.command, self.request).enumerate();
        let (passed, (object, _)) =
            keys.find(|(_, (key, access))| !selector.keys.allows_within(key, *access, budget))?;
        Some(Denial { reason: Reason::Key, passed, object })
    }

    fn denied_channel(self, selector: &Selector, budget: &mut Budget) -> Option<Denial<'a>> {
        let is_denied = |(name, is_pattern)| !has_channel(selector, name, is_pattern, budget);
        let (passed, (object, _)) = needs::find_channel(self.command, self.request, is_denied)?;
        Some(Denial { reason: Reason::Channel, passed, object })
    }
}

fn has_channel(selector: &Selector, name: &[u8], is_pattern: bool, budget: &mut Budget) -> bool {
    if is_pattern {
        budget.spend(name.len()) && selector.channels.allows_pattern(name)
    } else {
        selector.channels.allows_within(name, Access::FULL, budget)
    }
}

/// Every user may log in again or leave. A sub-command is also in the categories of its command.
fn decide(
    selector: &Selector,
    categories: &[(&[u8], Category)],
    command: &Command,
    table: &CommandTable,
) -> Allowed {
    if command.has(Flag::NoAuth) {
        return Allowed::Always;
    }
    let parent =
        table.find_original(command.parent_name().as_bytes()).map_or(command, |id| table.row(id).command);
    let is_in = |name: &[u8]| {
        categories.iter().any(|&(named, it)| named == name && (command.is_in(it) || parent.is_in(it)))
    };
    selector.commands.decide(command.name.to_ascii_lowercase().as_bytes(), is_in)
}

fn shortcut(root: &Selector, row: &Row, is_allowed: bool) -> Shortcut {
    if !is_allowed || root.databases.is_some() || needs::has_channels(row.command) {
        return Shortcut::None;
    }
    match row.command.keys {
        keys if keys.is_empty() || root.keys.is_all() => Shortcut::Always,
        [key] if row.has_one_key && row.first_key == 1 && !row.command.arity_fits(1) => {
            Shortcut::Key(if key.flags.contains(VARIABLE_FLAGS) {
                Access::FULL
            } else {
                needs::access(key.flags)
            })
        }
        _ => Shortcut::None,
    }
}
