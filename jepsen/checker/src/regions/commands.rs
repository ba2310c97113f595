//! The writes that a command stands for.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use super::edit::{Change, Origin};
use super::element::{overridden, parse};
use super::key::{EQUAL_ITEMS, KeyState, MERGED};
use super::lists::ListCommand;
use super::order::Unordered;
use super::shown::{Element, Key, Kind, Shown, short};
use super::writes::{Amount, Operation};
use super::{bits, chunks, streams};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Family {
    Ttl,
    Increment,
    /// Sets or removes fields or members.
    Elements,
    List,
    Stream,
    /// Writes a bitmap or a sketch.
    Chunks(Kind),
}

/// Any other command replaces its keys whole.
const FAMILIES: [(Family, &str); 5] = [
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
    (
        Family::Stream,
        "xadd xdel xdelex xtrim xsetid xreadgroup xack xackdel xclaim xautoclaim xgroup|create xgroup|setid \
         xgroup|destroy xgroup|createconsumer xgroup|delconsumer",
    ),
];
/// In format 2 these write only the TTLs of fields.
const FIELD_TTLS: [&str; 6] = ["hexpire", "hexpireat", "hpexpire", "hpexpireat", "hpersist", "hgetex"];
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
    /// Whether its region had format 2. Only that merges extreme scores, the TTLs of fields, bits and registers.
    pub is_format_2: bool,
    /// Whether it had format 3. Only that merges edits and stored lists, and lets updates lose against deletions.
    pub is_format_3: bool,
}

impl<'a> Command<'a> {
    /// The keys that it may have written. `named` has those that its key specifications do not call read-only.
    pub fn keys(&self, db: usize, named: impl Iterator<Item = &'a [u8]>) -> BTreeSet<Key> {
        let key = |db, name: &[u8]| (db, name.to_vec());
        let last_db =
            || self.words[2..].windows(2).rev().find(|it| is(it[0], "db")).and_then(|it| parse(it[1]));
        match self.name {
            "sadd" | "zadd" | "geoadd" | "zincrby" => [key(db, self.words[1])].into(),
            // A read that finds nothing is judged too, and a claim that finds nothing may create its consumer.
            "xreadgroup" | "xclaim" | "xautoclaim" => named.map(|name| key(db, name)).collect(),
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
        let is_listed = |names: &str| names.split(' ').any(|it| it == self.name);
        match self.name {
            "zadd" if self.has_option("incr") => Some(Family::Increment),
            "pfadd" | "pfmerge" if self.is_format_2 => Some(Family::Chunks(Kind::Sketch)),
            _ if self.is_format_2 && bits::are_single(*self) => Some(Family::Chunks(Kind::Bitmap)),
            _ => FAMILIES.iter().find(|(_, names)| is_listed(names)).map(|(family, _)| *family),
        }
    }

    /// Whether it writes only values that exist.
    fn is_update(&self) -> bool {
        let has_from = |from: usize, token| self.words.iter().skip(from).any(|word| is(word, token));
        self.is_format_3
            && match self.name {
                "set" => ["xx", "ifeq", "ifdeq"].into_iter().any(|token| has_from(3, token)),
                "msetex" => has_from(2 + 2 * parse(self.words[1]).unwrap_or(0_usize), "xx"),
                "hsetex" => self.has_word("fxx"),
                "zadd" | "geoadd" => self.has_option("xx") && !self.has_option("incr"),
                "json.set" => !matches!(self.words[2], b"$" | b"." | b"") || has_from(4, "xx"),
                name => name == "lset" || name.starts_with("json.") || FIELD_TTLS.contains(&name),
            }
    }

    /// How a score of ZADD must compare to an earlier, concurrent one in order to win.
    fn extreme(&self) -> Option<Ordering> {
        let options = [("gt", Ordering::Greater), ("lt", Ordering::Less)];
        let is_given =
            |(option, _): &(&str, _)| self.is_format_2 && self.name == "zadd" && self.has_option(option);
        options.into_iter().find(is_given).map(|(_, better)| better)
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

pub(super) fn is(word: &[u8], token: &str) -> bool {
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
        let is_chunked = matches!(self.model.kind, Some(Kind::Bitmap | Kind::Sketch));
        let Some(family) = self.command.family().filter(|it| !is_chunked || *it != Family::Increment) else {
            return Ok(self.whole());
        };
        let removals = gone.iter().map(|it| Change::Remove(it));
        let own = match (self.model.doubt, family) {
            (Some(reason), _) => return Ok(vec![Change::Unknown(reason)]),
            (_, Family::Ttl) => vec![Change::Ttl(self.after.expiry)],
            (_, Family::Increment) => self.increment().unwrap_or_default(),
            (_, Family::Elements) => removals.chain(self.sets()).collect(),
            (_, Family::Stream) => {
                let removals = removals.filter(|_| self.command.has_changed);
                removals.chain(streams::changes(self.command, self.before, self.after)).collect()
            }
            (_, Family::Chunks(kind)) => return Ok(self.chunks(kind)),
            (_, Family::List) => vec![self.list().ok_or("the model has other items")?],
        };
        let is_write = self.command.has_changed || own.iter().any(|it| !matches!(it, Change::Possible(_)));
        let as_updates = self.command.is_update().then_some(Change::AsUpdates);
        Ok(if is_write { self.common().chain(as_updates).chain(own).collect() } else { own })
    }

    /// The changes of a command that writes the whole value.
    fn whole(&self) -> Vec<Change<'a>> {
        let Step { command, model, after, .. } = self;
        let is_edit = command.is_format_3 && matches!(command.name, "append" | "setrange" | "bitfield");
        let is_merging = is_edit || command.is_format_3 && after.kind == Kind::List;
        let replacing =
            || is_merging.then_some(Change::AsMerging).into_iter().chain(Change::replacing(after)).collect();
        let values = after.elements.iter().map(|it| Change::Set(after.kind, it));
        match model.doubt.filter(|it| *it != MERGED) {
            _ if !is_edit && !command.is_update() => replacing(),
            Some(reason) => vec![Change::Unknown(reason)],
            None if model.kind != Some(after.kind) => replacing(),
            None if matches!(command.name, "json.mset" | "json.merge") => {
                vec![Change::Unknown("the command may have replaced the document or edited it")]
            }
            None if is_edit => self.common().chain([Change::AsMerging]).chain(values).collect(),
            None if after.kind == Kind::Json => {
                self.common().chain([Change::AsUpdates, Change::AsMerging]).chain(values).collect()
            }
            None => {
                let first = [Change::KeepOnly(after.kind), Change::Ttl(after.expiry), Change::AsUpdates];
                first.into_iter().chain(values).collect()
            }
        }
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

    fn chunks(&self, kind: Kind) -> Vec<Change<'a>> {
        match chunks::changes(kind, self) {
            None => Change::replacing(self.after),
            // As in Redis, PFMERGE is a write also if it raises no register.
            Some(own) if own.is_empty() && self.command.name != "pfmerge" => own,
            Some(own) if self.model.kind == Some(kind) => self.common().chain(own).collect(),
            Some(own) => [Change::Clear, Change::Ttl(self.after.expiry)].into_iter().chain(own).collect(),
        }
    }

    fn increment(&self) -> Option<Vec<Change<'a>>> {
        let ((name, amount), kind) = (self.command.increment(), self.after.kind);
        let result = self.after.get(name).filter(|_| self.command.reply != [b""])?;
        let live = self.model.live(name);
        let has_only_ttls = !live.is_empty() && live.iter().all(|(_, it)| it.is_field_ttl());
        let is_counter = if self.command.is_format_2 { !has_only_ttls } else { result.expiry.is_none() };
        Some(match amount {
            Some(amount) if is_counter && amount.float().is_finite() => {
                let ttl = result.expiry.map(|_| self.field_ttl(result));
                [Change::Increment(kind, result, amount)].into_iter().chain(ttl).collect()
            }
            None if is_counter => vec![Change::Unknown("an amount is not decimal")],
            _ => vec![Change::Set(kind, result)],
        })
    }

    fn field_ttl(&self, field: &'a Element) -> Change<'a> {
        Change::FieldTtl(field, overridden(self.model.live(&field.name), self.model.view))
    }

    fn set(&self, element: &'a Element) -> Change<'a> {
        let Step { command, after, .. } = self;
        match command.extreme() {
            Some(better) => Change::Write(after.kind, element.clone(), Operation::Extreme(better)),
            None if command.is_format_2 && FIELD_TTLS.contains(&command.name) => self.field_ttl(element),
            None => Change::Set(after.kind, element),
        }
    }

    fn sets(&self) -> Vec<Change<'a>> {
        let after = BTreeMap::from_iter(self.after.elements.iter().map(|it| (&*it.name, it)));
        let named = self.named().into_iter().filter_map(|name| after.get(name).copied());
        named.filter(|it| !self.is_prevented(it)).map(|it| self.set(it)).collect()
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
