//! The indexes, aliases and dictionaries of one server or file. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::rc::Rc;

use seawall_base::text::parse_u64;
use seawall_search::definition::{
    SavedIndex, Words, add_fields, parse_create, to_commands, to_commands_with_rules,
};
use seawall_search_query::schema::{self, Definition, Vector};
use seawall_search_query::words::IndexRules;

use crate::replies::printable;

const WORDS_PER_COMMAND: usize = 1000;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Kind {
    Index,
    Alias,
    Dictionary,
}

/// The kind and the name of an item, and its database.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Name(pub Kind, pub Vec<u8>, pub u64);

impl Name {
    /// The index of this name in the same database.
    fn index(&self, name: &[u8]) -> Name {
        Name(Kind::Index, name.to_vec(), self.2)
    }
}

impl fmt::Display for Name {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = match self.0 {
            Kind::Index => "search index",
            Kind::Alias => "index alias",
            Kind::Dictionary => "search dictionary",
        };
        write!(out, "the {kind} '{}'", printable(&self.1))?;
        if self.2 == 0 { Ok(()) } else { write!(out, " of database {}", self.2) }
    }
}

#[derive(Clone, PartialEq, Debug)]
pub enum Item {
    Index(Box<Definition>),
    /// It is neither compared nor made, for this reason.
    Unsupported(String),
    /// The name of its index.
    Alias(Vec<u8>),
    Dictionary(BTreeSet<Vec<u8>>),
}

#[derive(Clone, Default, Debug)]
pub struct Catalog {
    pub(super) items: BTreeMap<Name, Item>,
    /// It comes from FT.INFO, so it lacks some options, and all aliases and dictionaries that were not asked for.
    pub is_partial: bool,
    /// Its server knows WORDRULES, and can have indexes outside database 0.
    pub knows_rules: bool,
    /// Its server knows WORDRULES, but only up to version 2.
    pub lacks_folding: bool,
}

impl Catalog {
    /// From commands as FT._EXPORT gives them. `None` if there is another.
    pub fn of_commands(commands: impl IntoIterator<Item = Words>) -> Option<Catalog> {
        let (mut catalog, mut db) = (Catalog::default(), 0);
        for words in commands {
            match slices(&words)[..] {
                [b"SELECT", number] => db = parse_u64(number)?,
                ref words => catalog.apply(db, words)?,
            }
        }
        Some(catalog)
    }

    fn apply(&mut self, db: u64, words: &[&[u8]]) -> Option<()> {
        match *words {
            [b"FT.CREATE" | b"FT._CREATEIFNX", name, ..] => {
                self.add_index(db, name, parse_create(&words[1..]).map_err(|it| it.0))
            }
            [b"FT.ALTER" | b"FT._ALTERIFNX", name, _, _, ref fields @ ..] => {
                add_fields(self.index_mut(db, name)?, fields).ok()?
            }
            [b"FT.SYNUPDATE", name, group, b"SKIPINITIALSCAN", ref terms @ ..]
            | [b"FT.SYNUPDATE", name, group, ref terms @ ..] => {
                let synonyms = &mut self.index_mut(db, name)?.synonyms;
                terms.iter().for_each(|term| synonyms.add(group, term));
            }
            [b"FT.ALIASADD", alias, index] => self.add_alias(db, alias, index),
            [b"FT.DICTADD", name, ref terms @ ..] => self.add_words(db, name, terms),
            _ => return None,
        }
        Some(())
    }

    fn index_mut(&mut self, db: u64, name: &[u8]) -> Option<&mut Definition> {
        match self.items.get_mut(&Name(Kind::Index, name.to_vec(), db))? {
            Item::Index(definition) => Some(definition),
            _ => None,
        }
    }

    pub(super) fn add_index(&mut self, db: u64, name: &[u8], definition: Result<Definition, String>) {
        let item = definition.map_or_else(Item::Unsupported, |it| Item::Index(Box::new(it)));
        self.items.insert(Name(Kind::Index, name.to_vec(), db), item);
    }

    pub(super) fn add_alias(&mut self, db: u64, alias: &[u8], index: &[u8]) {
        self.items.insert(Name(Kind::Alias, alias.to_vec(), db), Item::Alias(index.to_vec()));
    }

    pub(super) fn add_words(&mut self, db: u64, name: &[u8], terms: &[&[u8]]) {
        let entry = self.items.entry(Name(Kind::Dictionary, name.to_vec(), db));
        if let Item::Dictionary(words) = entry.or_insert(Item::Dictionary(BTreeSet::new())) {
            words.extend(terms.iter().map(|term| term.to_vec()));
        }
    }

    /// Removes the items of the other databases, and returns their names.
    pub fn keep_databases(&mut self, is_kept: impl Fn(u64) -> bool) -> Vec<Name> {
        self.items.extract_if(.., |name, _| !is_kept(name.2)).map(|it| it.0).collect()
    }

    /// What a server with the catalog `target` can hold of this one, and a text for each thing that it cannot.
    pub fn fitted_to(&self, target: &Catalog) -> (Catalog, Vec<String>) {
        let mut fitted = self.clone();
        let outside = fitted.keep_databases(|db| db == 0 || target.knows_rules);
        let mut lost = Vec::from_iter(
            outside.iter().map(|it| format!("{it}, because the target indexes only database 0")),
        );
        for (name, item) in &mut fitted.items {
            if let Item::Index(it) = item
                && let Some((rules, why)) = target.older_rules(it.index_rules())
            {
                lost.push(format!("WORDRULES {} of {name}, because {why}", it.index_rules().version()));
                it.set_index_rules(rules);
            }
        }
        (fitted, lost)
    }

    /// The rules that its server has in the place of some that it does not know, and the reason.
    fn older_rules(&self, rules: IndexRules) -> Option<(IndexRules, &'static str)> {
        if !self.knows_rules && rules.version() > 1 {
            Some((IndexRules::default(), "the target has only the rules of RediSearch"))
        } else if self.lacks_folding && rules.folds() {
            Some((rules.base().into(), "the target has only version 2"))
        } else {
            None
        }
    }

    pub fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    pub fn has(&self, name: &Name) -> bool {
        self.items.contains_key(name)
    }

    pub fn names(&self) -> impl Iterator<Item = &Name> {
        self.items.keys()
    }

    pub fn index_names(&self) -> impl Iterator<Item = &Name> {
        self.names().filter(|name| name.0 == Kind::Index)
    }

    /// Such an index ends where nobody uses it, and deletes its keys. Its aliases are left out with it.
    pub fn leave_out_temporary(&mut self) {
        let is_temporary = |index: &Name| matches!(self.items.get(index), Some(Item::Index(it)) if it.options.temporary_ms.is_some());
        let found = self.items.iter().filter(|(name, item)| match item {
            Item::Alias(index) => is_temporary(&name.index(index)),
            _ => is_temporary(name),
        });
        let why =
            Item::Unsupported("a TEMPORARY index could expire in the target, and delete its keys".into());
        let found = Vec::from_iter(found.map(|(name, _)| (name.clone(), why.clone())));
        self.items.extend(found);
    }

    /// What no command is made for, each with the reason.
    pub fn unsupported(&self) -> impl Iterator<Item = String> {
        self.items.iter().filter_map(|(name, item)| match item {
            Item::Unsupported(why) => Some(format!("{name} ({})", printable(why.as_bytes()))),
            _ => None,
        })
    }

    /// How many indexes have a definition.
    pub fn index_count(&self) -> usize {
        self.items.values().filter(|item| matches!(item, Item::Index(_))).count()
    }

    /// Adds what it lacks. Returns the names for which `other` has something else.
    pub fn merge(&mut self, other: Catalog) -> Vec<Name> {
        let unequal =
            self.differences(&other).into_iter().filter(|it| self.has(it) && other.has(it)).collect();
        self.is_partial |= other.is_partial;
        other.items.into_iter().for_each(|(name, item)| _ = self.items.entry(name).or_insert(item));
        unequal
    }

    /// The names for which `target` is known to differ from this one.
    pub fn differences(&self, target: &Catalog) -> BTreeSet<Name> {
        let is_partial = self.is_partial || target.is_partial;
        let differs = |name: &&Name| match (self.items.get(*name), target.items.get(*name)) {
            (Some(Item::Unsupported(_)), _) => false,
            (None, _) => name.0 == Kind::Index || !self.is_partial,
            (Some(Item::Index(own)), Some(Item::Index(other))) if is_partial => shown(own) != shown(other),
            (own, other) => own != other,
        };
        self.names().chain(target.names()).filter(differs).cloned().collect()
    }

    /// The commands that make all of it in a server of this version.
    pub fn commands(&self) -> Vec<Words> {
        self.changes(&Catalog { knows_rules: true, ..Catalog::default() }, &self.names().cloned().collect())
    }

    /// The commands that make `target` equal to this one for these names. They delete no key. They begin and end in
    /// database 0.
    pub fn changes(&self, target: &Catalog, names: &BTreeSet<Name>) -> Vec<Words> {
        let is_named = |(name, _): &(&Name, &Item)| names.contains(*name);
        // Aliases go before their indexes, and come after them.
        let old =
            target.items.iter().rev().filter(is_named).map(|(name, item)| (name, removals(&name.1, item)));
        let is_replaced = |index: Name| names.contains(&index) && self.has(&index);
        let dropped_aliases = target.items.iter().filter(|it| {
            !is_named(it) && matches!(it.1, Item::Alias(index) if is_replaced(it.0.index(index)))
        });
        let new = self.items.iter().filter(is_named).chain(dropped_aliases);
        in_their_databases(
            old.chain(new.map(|(name, item)| (name, additions(&name.1, item, target.knows_rules)))),
        )
    }
}

fn in_their_databases<'a>(all: impl Iterator<Item = (&'a Name, Vec<Words>)>) -> Vec<Words> {
    let (mut selected, mut commands) = (0, Vec::new());
    for (db, own) in all.map(|(name, own)| (name.2, own)).chain([(0, Vec::new())]) {
        if std::mem::replace(&mut selected, db) != db {
            commands.push(command("SELECT", db.to_string().as_bytes(), &[]));
        }
        commands.extend(own);
    }
    commands
}

pub(super) fn slices(words: &Words) -> Vec<&[u8]> {
    words.iter().map(Vec::as_slice).collect()
}

/// Without what the FT.INFO of some version leaves out.
fn shown(definition: &Definition) -> Definition {
    let mut shown = definition.clone();
    let options = &mut shown.options;
    (options.temporary_ms, options.skip_initial_scan, options.index_all) = (None, false, false);
    for field in &mut shown.fields {
        match &mut field.kind {
            schema::Kind::Text(text) => text.phonetic = false,
            schema::Kind::Vector(Vector { hnsw: Some(graph), .. }) => {
                (graph.ef_runtime, graph.epsilon) = (0, 0.0)
            }
            _ => {}
        }
    }
    shown
}

fn additions(name: &[u8], item: &Item, has_rules: bool) -> Vec<Words> {
    let of_index = if has_rules { to_commands_with_rules } else { to_commands };
    match item {
        Item::Index(it) => of_index(&SavedIndex { definition: Rc::from(it.clone()), aliases: Vec::new() }),
        Item::Unsupported(_) => Vec::new(),
        Item::Alias(index) => vec![command("FT.ALIASADD", name, &[index])],
        Item::Dictionary(words) => in_parts("FT.DICTADD", name, words),
    }
}

fn removals(name: &[u8], item: &Item) -> Vec<Words> {
    match item {
        // Without the option, a TEMPORARY index takes its keys with it.
        Item::Index(_) | Item::Unsupported(_) => vec![command("FT.DROPINDEX", name, &[b"_FORCEKEEPDOCS"])],
        Item::Alias(_) => vec![command("FT.ALIASDEL", name, &[])],
        Item::Dictionary(words) => in_parts("FT.DICTDEL", name, words),
    }
}

fn in_parts(verb: &str, name: &[u8], words: &BTreeSet<Vec<u8>>) -> Vec<Words> {
    let words = Vec::from_iter(words.iter().map(Vec::as_slice));
    words.chunks(WORDS_PER_COMMAND).map(|part| command(verb, name, part)).collect()
}

fn command(verb: &str, name: &[u8], rest: &[&[u8]]) -> Words {
    [verb.as_bytes(), name].iter().chain(rest).map(|word| word.to_vec()).collect()
}
