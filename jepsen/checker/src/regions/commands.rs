//! The writes that a command stands for.

use std::collections::{BTreeMap, BTreeSet};

use super::edit::{Change, Origin};
use super::element::parse;
use super::key::{EQUAL_ITEMS, KeyState};
use super::lists::ListCommand;
use super::order::Unordered;
use super::shown::{Element, Key, Shown, short};
use super::writes::Amount;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Family {
    Ttl,
    Increment,
    /// Sets or removes fields or members.
    Elements,
    List,
}

/// Any other command replaces its keys whole.
const FAMILIES: [(Family, &str); 4] = [
    (Family::Ttl, "expire expireat pexpire pexpireat persist getex"),
    (Family::Increment, "incr incrby decr decrby incrbyfloat increx hincrby hincrbyfloat zincrby"),
    (
        Family::Elements,
        "hset hmset hsetnx hsetex hgetex hdel hgetdel hexpire hexpireat hpexpire hpexpireat hpersist sadd srem spop \
         smove zadd geoadd zrem zremrangebylex zremrangebyrank zremrangebyscore zpopmin zpopmax zmpop bzpopmin \
         bzpopmax bzmpop zmove bzmove zmovemember",
    ),
    (
        Family::List,
        "lpush lpushx rpush rpushx lpop rpop blpop brpop lmpop blmpop rpoplpush brpoplpush lmove blmove lmovem \
         blmovem ltrim lset linsert lrem",
    ),
];
/// These change only the key that their reply begins with.
const POPS: [&str; 8] = ["blpop", "brpop", "lmpop", "blmpop", "bzpopmin", "bzpopmax", "zmpop", "bzmpop"];
const ZADD_OPTIONS: [&str; 6] = ["nx", "xx", "gt", "lt", "ch", "incr"];
/// A message shows this many words of a command.
const WORDS_MAX: usize = 14;

/// A write command that has succeeded.
#[derive(Clone, Copy, Debug)]
pub struct Command<'a> {
    /// In lower case.
    pub name: &'a str,
    /// The request, with the command's name.
    pub words: &'a [&'a [u8]],
    /// The strings, numbers and nulls of its reply in their order, each as a text.
    pub reply: &'a [Vec<u8>],
    /// Whether a plain server would count it as a change.
    pub has_changed: bool,
}

impl<'a> Command<'a> {
    /// The keys that it may have written. `named` has those that its key specifications do not call read-only.
    pub fn keys(&self, db: usize, named: impl Iterator<Item = &'a [u8]>) -> BTreeSet<Key> {
        let key = |db, name: &[u8]| (db, name.to_vec());
        let last_db =
            || self.words[2..].windows(2).rev().find(|it| is(it[0], "db")).and_then(|it| parse(it[1]));
        match self.name {
            "sadd" | "zadd" | "geoadd" | "zincrby" => [key(db, self.words[1])].into(),
            _ if !self.has_changed => BTreeSet::new(),
            "move" => [db, parse(self.words[2]).unwrap_or(db)].map(|db| key(db, self.words[1])).into(),
            "copy" => [key(last_db().unwrap_or(db), self.words[2])].into(),
            name if POPS.contains(&name) => self.reply.iter().take(1).map(|name| key(db, name)).collect(),
            _ => named.map(|name| key(db, name)).collect(),
        }
    }

    pub(super) fn describe(&self) -> String {
        Vec::from_iter(self.words.iter().take(WORDS_MAX).map(|word| short(word))).join(" ").replace('"', "")
    }

    fn family(&self) -> Option<Family> {
        if self.name == "zadd" && self.has_option("incr") {
            return Some(Family::Increment);
        }
        FAMILIES
            .iter()
            .find(|(_, names)| names.split(' ').any(|it| it == self.name))
            .map(|(family, _)| *family)
    }

    /// Those of ZADD and GEOADD.
    fn options(&self) -> impl Iterator<Item = &'a [u8]> {
        self.words[2..].iter().copied().take_while(|word| ZADD_OPTIONS.iter().any(|it| is(word, it)))
    }

    fn has_option(&self, option: &str) -> bool {
        self.options().any(|word| is(word, option))
    }

    fn has_word(&self, token: &str) -> bool {
        self.words[2..].iter().any(|word| is(word, token))
    }

    fn every(&self, step: usize, from: usize) -> Vec<&'a [u8]> {
        self.words.iter().copied().skip(from).step_by(step).collect()
    }

    /// The names in `FIELDS count name...`, where each field has `step` words.
    fn fields(&self, step: usize) -> Vec<&'a [u8]> {
        let Some(at) = (2..self.words.len()).find(|at| is(self.words[*at], "fields")) else {
            return Vec::new();
        };
        self.every(step, at + 2).into_iter().take(parse(self.words[at + 1]).unwrap_or(0)).collect()
    }

    /// The element that it increments, and the amount, if Rust can read that.
    fn increment(&self) -> (&'a [u8], Option<Amount>) {
        let integer = |text: &[u8], sign: i128| parse::<i128>(text).map(|it| Amount::Integer(sign * it));
        let (float, words) = (|text: &[u8]| parse(text).map(Amount::Float), self.words);
        let sign = if self.name.starts_with("decr") { -1 } else { 1 };
        match self.name {
            "incr" | "decr" => (b"", integer(b"1", sign)),
            "incrby" | "decrby" => (b"", integer(words[2], sign)),
            "incrbyfloat" => (b"", float(words[2])),
            "increx" if self.has_word("byfloat") => (b"", float(&self.reply[1])),
            "increx" => (b"", integer(&self.reply[1], sign)),
            "hincrby" => (words[2], integer(words[3], sign)),
            "hincrbyfloat" => (words[2], float(words[3])),
            _ => (words[words.len() - 1], float(words[words.len() - 2])),
        }
    }
}

fn is(word: &[u8], token: &str) -> bool {
    word.eq_ignore_ascii_case(token.as_bytes())
}

/// A command at one of its keys, which exists afterwards.
pub(super) struct Step<'a, 'm> {
    pub command: Command<'a>,
    pub key: &'a [u8],
    pub model: &'m KeyState<'m>,
    /// What the server has shown before, if that is known.
    pub before: Option<&'a Shown>,
    pub after: &'a Shown,
}

impl<'a> Step<'a, '_> {
    /// `gone` is the result of [`Step::gone`]. Fails if the command cannot have run on the model's value.
    pub fn changes(&self, gone: &'a [Vec<u8>]) -> Result<Vec<Change<'a>>, String> {
        let Some(family) = self.command.family() else { return Ok(Change::replacing(self.after)) };
        let own = match (self.model.doubt, family) {
            (Some(reason), _) => return Ok(vec![Change::Unknown(reason)]),
            (_, Family::Ttl) => vec![Change::Ttl(self.after.expiry)],
            (_, Family::Increment) => Vec::from_iter(self.increment()),
            (_, Family::Elements) => gone.iter().map(|it| Change::Remove(it)).chain(self.sets()).collect(),
            (_, Family::List) => vec![self.list().ok_or("the model has other items")?],
        };
        let is_write = self.command.has_changed || !own.is_empty();
        Ok(if is_write { self.common().chain(own).collect() } else { own })
    }

    /// The elements that the command has removed.
    pub fn gone(&self) -> Vec<Vec<u8>> {
        if matches!(self.command.name, "hset" | "hmset" | "hsetnx" | "sadd" | "zadd" | "geoadd") {
            return Vec::new();
        }
        let left = BTreeSet::from_iter(self.after.elements.iter().map(|it| &*it.name));
        self.model.names().filter(|name| !left.contains(name)).map(<[u8]>::to_vec).collect()
    }

    /// What each write does besides its own work.
    fn common(&self) -> impl Iterator<Item = Change<'a>> {
        let Step { model, after, command, .. } = self;
        let expiry =
            if model.kind.is_none() || command.name == "increx" { after.expiry } else { model.expiry };
        let writes_ttl = model.kind.is_none() || expiry.or(model.expiry).is_some();
        [model.kind.map_or(Change::Clear, Change::KeepOnly)]
            .into_iter()
            .chain(writes_ttl.then_some(Change::Ttl(expiry)))
    }

    fn increment(&self) -> Option<Change<'a>> {
        let ((name, amount), kind) = (self.command.increment(), self.after.kind);
        let result = self.after.get(name).filter(|_| self.command.reply != [b""])?;
        let is_counter = result.expiry.is_none();
        Some(match amount {
            Some(amount) if is_counter && amount.float().is_finite() => {
                Change::Increment(kind, result, amount)
            }
            None if is_counter => Change::Unknown("an amount is not decimal"),
            _ => Change::Set(kind, result),
        })
    }

    fn sets(&self) -> Vec<Change<'a>> {
        let after = BTreeMap::from_iter(self.after.elements.iter().map(|it| (&*it.name, it)));
        let named = self.named().into_iter().filter_map(|name| after.get(name).copied());
        named.filter(|it| !self.is_prevented(it)).map(|it| Change::Set(self.after.kind, it)).collect()
    }

    /// The elements that the command sets, unless an option prevents that.
    fn named(&self) -> Vec<&'a [u8]> {
        let command = self.command;
        match command.name {
            "hset" | "hmset" | "hsetnx" => command.every(2, 2),
            "hsetex" => command.fields(2),
            "hgetex" => command.fields(1),
            "sadd" => command.every(1, 2),
            "smove" if command.words[2] == self.key => command.every(1, 3),
            "zmove" | "bzmove" | "zmovemember" if command.words[2] == self.key => {
                command.reply.iter().step_by(2).map(Vec::as_slice).collect()
            }
            "zadd" => command.every(2, 3 + command.options().count()),
            "geoadd" => command.every(3, 4 + command.options().count()),
            "hexpire" | "hexpireat" | "hpexpire" | "hpexpireat" | "hpersist" => command
                .fields(1)
                .into_iter()
                .zip(command.reply)
                .filter(|it| it.1 == b"1")
                .map(|it| it.0)
                .collect(),
            _ => Vec::new(),
        }
    }

    fn is_prevented(&self, after: &Element) -> bool {
        let Some(old) = self.model.element(&after.name) else { return false };
        let is_same =
            || self.before.map_or(old.value.admits(&after.value), |it| it.get(&after.name) == Some(after));
        let has = |option| self.command.has_option(option);
        match self.command.name {
            "zadd" | "geoadd" => has("nx") || (has("gt") || has("lt")) && is_same(),
            "hgetex" => old.expiry.or(after.expiry).is_none(),
            _ => false,
        }
    }

    fn list(&self) -> Option<Change<'a>> {
        let fits = |index, value: &[u8]| {
            self.before.is_none_or(|it| it.elements.get(index).is_some_and(|it: &Element| it.value == value))
        };
        match self.model.order().arrange(fits) {
            Ok(before) => Some(Change::List(self.origins(&before)?, &self.after.elements)),
            Err(Unordered::Ambiguous) => Some(Change::Unknown(EQUAL_ITEMS)),
            Err(Unordered::Wrong(_)) => None,
        }
    }

    fn origins(&self, before: &[(usize, &[u8])]) -> Option<Vec<Origin>> {
        let (Command { name, words, reply, .. }, length_after) = (self.command, self.after.elements.len());
        let command = ListCommand { name, words, key: self.key, replied: reply.len(), length_after };
        command.origins(before).filter(|all| all.len() == length_after)
    }
}
