//! The changes that commands make to indexes and dictionaries. They are the same for a client, the replication stream and
//! another shard.

use std::rc::Rc;

use seawall_search_query::error::Error;
use seawall_search_query::schema::Definition;
use seawall_search_query::synonyms::Synonyms;
use seawall_search_query::words::IndexRules;

use super::root::{Catalog, word_bytes};
use super::versions::Item;
use crate::arguments::Arguments;
use crate::definition::{add_fields, parse_create, unserved, warn_of_unserved};
use crate::index::Index;

/// For the synonyms of one index, and for all dictionaries. They are saved and sent in one piece.
const WORD_LIST_BYTES_MAX: usize = 16 << 20;
const ALIASES_MAX: usize = 10_000;
const ALIAS_BYTES_MAX: usize = 1024;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verb {
    Create,
    Alter,
    Drop,
    AliasAdd,
    AliasUpdate,
    AliasDel,
    SynUpdate,
    DictAdd,
    DictDel,
}

/// In the order of [`Verb`]: the commands of the replication stream, as RediSearch sends them.
const PROPAGATED: [(Verb, &str); 9] = [
    (Verb::Create, "FT._CREATEIFNX"),
    (Verb::Alter, "FT._ALTERIFNX"),
    (Verb::Drop, "FT._DROPINDEXIFX"),
    (Verb::AliasAdd, "FT._ALIASADDIFNX"),
    (Verb::AliasUpdate, "FT.ALIASUPDATE"),
    (Verb::AliasDel, "FT._ALIASDELIFX"),
    (Verb::SynUpdate, "FT.SYNUPDATE"),
    (Verb::DictAdd, "FT.DICTADD"),
    (Verb::DictDel, "FT.DICTDEL"),
];

#[derive(Clone, Copy, Debug)]
pub struct Edit<'a> {
    pub verb: Verb,
    /// The first argument, and the others.
    pub name: &'a [u8],
    pub rest: &'a [&'a [u8]],
    /// Whether it is no error if the change has been made already.
    pub is_idempotent: bool,
    /// False if it has succeeded on another node.
    pub has_limits: bool,
    /// Whether a definition may have parts that cannot be served.
    pub keeps_unserved: bool,
    /// Those of a new index. RediSearch does not know them, so `rest` does not have them.
    pub rules: IndexRules,
}

impl<'a> Edit<'a> {
    /// A client's edit.
    pub fn new(verb: Verb, name: &'a [u8], rest: &'a [&'a [u8]]) -> Edit<'a> {
        let rules = IndexRules::default();
        Edit { verb, name, rest, is_idempotent: false, has_limits: true, keeps_unserved: false, rules }
    }

    /// Drops an index, and keeps its documents.
    pub fn dropping(name: &'a [u8]) -> Edit<'a> {
        Edit { is_idempotent: true, has_limits: false, ..Edit::new(Verb::Drop, name, &[b"_FORCEKEEPDOCS"]) }
    }

    /// Reads what [`Edit::command`] has given.
    pub fn of_command(words: &'a [&'a [u8]]) -> Option<Edit<'a>> {
        let [command, name, rest @ ..] = words else { return None };
        match PROPAGATED.iter().find(|it| it.1.as_bytes() == *command)?.0 {
            Verb::Drop => Some(Edit::dropping(name)),
            Verb::AliasAdd | Verb::AliasUpdate if rest.len() != 1 => None,
            Verb::AliasDel if !rest.is_empty() => None,
            verb => Some(Edit { keeps_unserved: true, ..Edit::new(verb, name, rest) }),
        }
    }

    /// Its form in the replication stream.
    pub fn command(&self) -> Vec<&'a [u8]> {
        [&[PROPAGATED[self.verb as usize].1.as_bytes(), self.name], self.rest].concat()
    }

    fn second(&self) -> &'a [u8] {
        self.rest.first().copied().unwrap_or_default()
    }

    fn made_already(&self, error: &str) -> Result<usize, Error> {
        if self.is_idempotent { Ok(0) } else { Err(error.into()) }
    }

    /// Fails for a part that cannot be served and that the index did not have before, unless such parts are kept.
    fn check_served(&self, definition: &Definition) -> Result<(), Error> {
        let unserved = unserved(definition);
        let Some(reason) = unserved.reasons().nth(definition.unserved.reasons().count()) else {
            return Ok(());
        };
        if !self.keeps_unserved {
            return Err(reason.into());
        }
        warn_of_unserved(definition);
        Ok(())
    }

    fn check_size(&self, what: &str, bytes: usize) -> Result<(), Error> {
        if self.has_limits && bytes > WORD_LIST_BYTES_MAX {
            return Err(format!("{what} are limited to {WORD_LIST_BYTES_MAX} bytes").into());
        }
        Ok(())
    }
}

impl Catalog {
    /// What an edit would change. It need not exist.
    pub(crate) fn item_of(&self, edit: Edit<'_>) -> Item {
        match edit.verb {
            Verb::Create => Item::Index(edit.name.into()),
            Verb::Alter | Verb::Drop | Verb::SynUpdate => Item::Index(self.resolve(edit.name).into()),
            Verb::AliasAdd | Verb::AliasUpdate | Verb::AliasDel => Item::Alias(edit.name.into()),
            Verb::DictAdd | Verb::DictDel => Item::Dictionary(edit.name.into()),
        }
    }

    /// Returns the number of changes. After an error there are none.
    pub(crate) fn edit(&mut self, edit: Edit<'_>) -> Result<usize, Error> {
        match edit.verb {
            Verb::Create => self.create(edit),
            Verb::Alter => self.alter(edit),
            Verb::Drop => Ok(self.drop_named(edit)),
            Verb::AliasAdd | Verb::AliasUpdate => self.add_alias(edit),
            Verb::AliasDel => self.delete_alias(edit),
            Verb::SynUpdate => self.add_synonyms(edit),
            Verb::DictAdd => self.add_words(edit),
            Verb::DictDel => Ok(self.delete_words(edit)),
        }
    }

    fn create(&mut self, edit: Edit<'_>) -> Result<usize, Error> {
        if self.indexes.get(edit.name).is_some() {
            return edit.made_already("Index already exists");
        }
        let mut definition = parse_create(&edit.command()[1..])?;
        definition.set_index_rules(edit.rules);
        edit.check_served(&definition)?;
        self.add_index(Index::new(definition));
        Ok(1)
    }

    fn alter(&mut self, edit: Edit<'_>) -> Result<usize, Error> {
        let index = self.find(edit.name)?;
        let (fields, mut definition) = (added_fields(edit.rest)?, (**index.definition()).clone());
        match add_fields(&mut definition, fields) {
            Err(Error(text)) if text.starts_with("Duplicate field") => return edit.made_already(&text),
            added => added.and_then(|()| edit.check_served(&definition))?,
        }
        index.redefine(definition);
        index.skip_backfill(Arguments::new(edit.rest).accept("SKIPINITIALSCAN"));
        Ok(1)
    }

    fn drop_named(&mut self, edit: Edit<'_>) -> usize {
        let item = self.item_of(edit);
        let exists = self.has(&item);
        self.drop_index(item.name());
        exists.into()
    }

    fn add_alias(&mut self, edit: Edit<'_>) -> Result<usize, Error> {
        let index =
            self.indexes.get(edit.second()).ok_or("Unknown index name (or name is an alias itself)")?;
        if edit.verb == Verb::AliasAdd && self.aliased(edit.name).is_some() {
            let is_idempotent = edit.is_idempotent && index.aliases.contains(edit.name);
            return Edit { is_idempotent, ..edit }.made_already("Alias already exists");
        }
        if edit.has_limits && self.indexes.get(edit.name).is_some() {
            return Err("SEARCH_ALIAS_CONFLICT Alias conflicts with an existing index name".into());
        }
        if edit.has_limits && (index.aliases.len() >= ALIASES_MAX || edit.name.len() > ALIAS_BYTES_MAX) {
            return Err(
                format!("Index is limited to {ALIASES_MAX} aliases of {ALIAS_BYTES_MAX} bytes").into()
            );
        }
        self.set_alias(edit.name, edit.second());
        Ok(1)
    }

    fn delete_alias(&mut self, edit: Edit<'_>) -> Result<usize, Error> {
        if self.aliased(edit.name).is_none() {
            return edit.made_already("Alias does not exist");
        }
        self.remove_alias(edit.name);
        Ok(1)
    }

    fn add_synonyms(&mut self, edit: Edit<'_>) -> Result<usize, Error> {
        let (index, mut rest) = (self.find(edit.name)?, Arguments::new(edit.rest));
        let group = rest.word("group")?;
        rest.accept("SKIPINITIALSCAN");
        let added_bytes: usize = rest.clone().map(|word| Synonyms::member_bytes(group, word)).sum();
        edit.check_size(
            "The synonyms of an index",
            index.definition().synonyms.memory_bytes() + added_bytes,
        )?;
        index.add_synonyms(group, rest.rest());
        Ok(rest.rest().len())
    }

    fn add_words(&mut self, edit: Edit<'_>) -> Result<usize, Error> {
        let added_bytes: usize = edit.rest.iter().chain([&edit.name]).map(|word| word_bytes(word)).sum();
        edit.check_size("Dictionaries", self.dictionary_bytes + added_bytes)?;
        if !self.dictionaries.contains_key(edit.name) && !edit.rest.is_empty() {
            self.set_dictionary(edit.name, Some(Rc::default()));
        }
        let Some(words) = self.dictionaries.get_mut(edit.name).map(Rc::make_mut) else { return Ok(0) };
        let added = edit.rest.iter().filter(|word| words.insert(word.to_vec()));
        Ok(added.inspect(|word| self.dictionary_bytes += word_bytes(word)).count())
    }

    fn delete_words(&mut self, edit: Edit<'_>) -> usize {
        let Some(words) = self.dictionaries.get_mut(edit.name).map(Rc::make_mut) else { return 0 };
        let deleted = edit.rest.iter().filter(|word| words.remove(**word));
        let count = deleted.inspect(|word| self.dictionary_bytes -= word_bytes(word)).count();
        if words.is_empty() {
            self.set_dictionary(edit.name, None);
        }
        count
    }
}

/// The words behind SCHEMA ADD.
pub fn added_fields<'a>(words: &'a [&'a [u8]]) -> Result<&'a [&'a [u8]], Error> {
    let mut rest = Arguments::new(words);
    rest.accept("SKIPINITIALSCAN");
    rest.accept("SCHEMA").then_some(()).ok_or("ALTER must be followed by SCHEMA")?;
    rest.accept("ADD").then_some(()).ok_or("Unknown action passed to ALTER SCHEMA")?;
    Ok(Some(rest.rest()).filter(|it| !it.is_empty()).ok_or("No fields provided")?)
}
