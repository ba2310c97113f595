//! Whole indexes and dictionaries, as files and other shards have them.

use std::collections::BTreeSet;
use std::rc::Rc;

use seawall_engine::state::Databases;
use seawall_search_query::error::Error;
use seawall_search_query::schema::{Definition, Options};
use seawall_search_query::words::IndexRules;

use super::note::Note;
use super::root::Catalog;
use super::versions::{Item, Version};
use crate::definition::{SavedIndex, Words, dictionary_commands, rdb, to_commands_with_rules};
use crate::index::Index;
use crate::wire::{Reader, Writer};

const MALFORMED: &str = "ERR The definition is not understood";

/// Whether an index can keep what it has indexed.
fn is_extension(new: &Definition, old: &Definition) -> bool {
    let without_those_of_fields =
        |it: &Options| Options { max_text_fields: false, vamana: [].into(), ..it.clone() };
    new.fields.starts_with(&old.fields)
        && (&new.rule, &new.stop_words, new.index_rules()) == (&old.rule, &old.stop_words, old.index_rules())
        && without_those_of_fields(&new.options) == without_those_of_fields(&old.options)
}

fn without_aliases(index: &Index) -> Vec<u8> {
    rdb::encode(&SavedIndex { definition: index.definition().clone(), aliases: Vec::new() })
}

impl Catalog {
    pub(crate) fn has(&self, item: &Item) -> bool {
        match item {
            Item::Index(name) => self.indexes.get(name).is_some(),
            Item::Dictionary(name) => self.dictionaries.contains_key(name),
            Item::Alias(name) => self.aliased(name).is_some(),
        }
    }

    /// An item as bytes. They are empty if it does not exist.
    pub(crate) fn contents(&self, item: &Item) -> Vec<u8> {
        let mut out = Writer::default();
        match item {
            Item::Alias(name) => self.aliased(name).iter().for_each(|index| out.bytes(index)),
            Item::Index(name) => {
                out.0.extend(self.indexes.get(name).iter().flat_map(|it| without_aliases(it)))
            }
            Item::Dictionary(name) => self
                .dictionaries
                .get(name)
                .iter()
                .for_each(|words| out.list(words.iter(), |out, it| out.bytes(it))),
        }
        out.0
    }

    /// The note that gives another node the item as it is here, outside a cluster.
    pub(crate) fn contents_note(&self, item: &Item) -> Vec<u8> {
        Note::Contents(item.clone(), Version::default(), &self.contents(item)).encode()
    }

    /// Takes what [`Catalog::contents`] has given. If that fails nothing has changed.
    pub(crate) fn set_contents(&mut self, item: &Item, contents: &[u8]) -> Result<(), Error> {
        match (item, contents) {
            (Item::Index(name), []) => self.drop_index(name),
            (Item::Index(name), _) => self
                .set_index(rdb::decode(contents).filter(|it| it.definition.name == *name).ok_or(MALFORMED)?),
            (Item::Alias(name), []) => self.remove_alias(name),
            (Item::Alias(name), _) => {
                let index = Reader(contents).bytes().filter(|it| self.indexes.get(it).is_some());
                self.set_alias(name, index.ok_or("Its index is missing")?);
            }
            (Item::Dictionary(name), []) => self.set_dictionary(name, None),
            (Item::Dictionary(name), _) => {
                let words: Option<BTreeSet<_>> = Reader(contents).list(usize::MAX, Reader::owned);
                self.set_dictionary(name, Some(Rc::new(words.filter(|it| !it.is_empty()).ok_or(MALFORMED)?)));
            }
        }
        Ok(())
    }

    pub(crate) fn set_index(&mut self, SavedIndex { definition, aliases }: SavedIndex) {
        let (name, definition) = (definition.name.clone(), Rc::unwrap_or_clone(definition));
        match self.indexes.get_mut(&name).filter(|it| is_extension(&definition, it.definition())) {
            Some(index) => {
                index.redefine(definition);
                index.note_use();
            }
            None => self.add_index(Index::new(definition)),
        }
        aliases.iter().for_each(|alias| self.set_alias(alias, &name));
    }

    /// Begins an index again with other rules. Their note follows the definition at once, so nothing is indexed twice.
    pub(crate) fn set_word_rules(&mut self, name: &[u8], rules: IndexRules) {
        if let Some(index) = self.indexes.get(name).filter(|it| it.definition().index_rules() != rules) {
            self.add_index(Index::new(index.definition_with(rules)));
        }
    }

    /// The commands that make all items again, as they are now.
    pub(crate) fn commands(
        &self,
        of_index: fn(&SavedIndex) -> Vec<Words>,
    ) -> impl Iterator<Item = Words> + use<> {
        let (indexes, dictionaries) =
            (Vec::from_iter(self.indexes.iter().map(Index::saved)), self.dictionaries.clone());
        let of_dictionaries = dictionaries.into_iter().flat_map(|it| dictionary_commands(&[it].into()));
        indexes.into_iter().flat_map(move |it| of_index(&it)).chain(of_dictionaries)
    }

    /// [`Catalog::commands`] for all databases, with WORDRULES. Those of each but the first follow a SELECT.
    pub fn commands_of_all(states: &Databases) -> impl Iterator<Item = Words> + use<> {
        let catalogs = states.all::<Catalog>();
        let all = catalogs.filter(|it| !it.1.versions.is_empty()).map(|(db, catalog)| {
            let select = (db > 0).then(|| vec!["SELECT".into(), db.to_string().into()]);
            select.into_iter().chain(catalog.commands(to_commands_with_rules))
        });
        Vec::from_iter(all).into_iter().flatten()
    }

    /// Forgets the items that were dropped long ago.
    pub(crate) fn forget_old_drops(&mut self) {
        let old =
            self.versions.iter().filter(|(item, version)| self.versions.is_old(*version) && !self.has(item));
        Vec::from_iter(old.map(|it| it.0.clone())).iter().for_each(|item| self.versions.forget(item));
    }
}
