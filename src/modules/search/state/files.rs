//! The catalog in snapshots: definitions as RediSearch saves them, and all else as notes.

use std::iter;
use std::rc::Rc;

use seawall_data::dump::module::ModuleAux;
use seawall_data::persistence::aof::BaseForm;
use seawall_engine::state::{Record, Records};
use seawall_search_query::error::{Error, shown};
use seawall_search_query::schema::{FieldId, Kind};
use seawall_search_query::words::WordRules;
use seawall_search_vectors::{Loading, Saving};
use tracing::warn;

use crate::catalog::note::Note;
use crate::catalog::{Catalog, Item, Version};
use crate::definition::rdb::{self, DICTIONARIES_TYPE, DICTIONARIES_VERSION, INDEXES_TYPE, INDEXES_VERSION};
use crate::definition::{SavedIndex, Skipped, Words, to_commands, warn_of_unserved};
use crate::index::{Handle, Index};

/// The catalog at one moment. Its records are encoded when they are asked for.
pub struct Saved {
    dump: Box<dyn Iterator<Item = Record>>,
    commands: Box<dyn Iterator<Item = Words>>,
    notes: Box<dyn Iterator<Item = Vec<u8>>>,
}

impl Saved {
    pub fn of(catalog: &Catalog) -> Saved {
        if catalog.has_only_notes {
            let items = Vec::from_iter(catalog.versions.iter().map(|(item, _)| catalog.contents_note(item)));
            let notes = Box::new(items.into_iter().chain(notes(catalog)));
            return Saved { dump: Box::new(iter::empty()), commands: Box::new(iter::empty()), notes };
        }
        Saved {
            dump: Box::new(dump(catalog)),
            commands: Box::new(catalog.commands(to_commands)),
            notes: Box::new(notes(catalog)),
        }
    }
}

impl Records for Saved {
    fn next_record(&mut self, form: BaseForm) -> Option<Record> {
        let of_items =
            if form == BaseForm::Dump { self.dump.next() } else { self.commands.next().map(Record::Command) };
        of_items.or_else(|| self.notes.next().map(Record::Note))
    }
}

/// Empty lists are left out, since a server without RediSearch refuses a file that has one.
fn dump(catalog: &Catalog) -> impl Iterator<Item = Record> + use<> {
    let indexes = Vec::from_iter(catalog.indexes.iter().map(Index::saved));
    let exact = indexes.clone().into_iter().filter(|it| rdb::needs_encoding(&it.definition)).map(exact_note);
    let indexes = iter::once(indexes).filter(|all| !all.is_empty()).map(|all| {
        ModuleAux::encode(INDEXES_TYPE, INDEXES_VERSION, true, |out| rdb::save_indexes(&all, out))
    });
    let dictionaries = iter::once(catalog.dictionaries.clone()).filter(|all| !all.is_empty()).map(|all| {
        ModuleAux::encode(DICTIONARIES_TYPE, DICTIONARIES_VERSION, false, |out| {
            rdb::save_dictionaries(&all, out)
        })
    });
    indexes.chain(dictionaries).map(Record::Aux).chain(exact.map(Record::Note))
}

/// Its version and its rules follow in notes of their own, so nodes that know no rules can read this one.
fn exact_note(mut index: SavedIndex) -> Vec<u8> {
    Rc::make_mut(&mut index.definition).options.word_rules = WordRules::Ascii;
    Note::Contents(Item::Index(index.definition.name.clone()), Version::default(), &rdb::encode(&index))
        .encode()
}

fn notes(catalog: &Catalog) -> impl Iterator<Item = Vec<u8>> + use<> {
    let versions = catalog
        .versions
        .iter()
        .filter(|(item, version)| *version != Version::default() || !catalog.has(item));
    let versions =
        Vec::from_iter(versions.map(|(item, version)| Note::Version(item.clone(), version).encode()));
    let graphs = catalog.indexes.iter().flat_map(|index| {
        let fields = index.vectors.iter().filter(|it| it.1.graph_fingerprint() != 0);
        fields.map(|(field, vectors)| graph_notes(index.handle().clone(), *field, vectors.snapshot().save()))
    });
    let of_indexes = Vec::from_iter(catalog.indexes.iter().flat_map(index_notes));
    of_indexes.into_iter().chain(versions).chain(Vec::from_iter(graphs).into_iter().flatten())
}

/// The rules come first, since they begin the index again.
fn index_notes(index: &Index) -> impl Iterator<Item = Vec<u8>> {
    let backfill =
        index.lacks_end_mark().then(|| Note::Backfill { index: index.handle().name(), is_end: false });
    Note::of_rules(index.definition()).into_iter().chain(backfill).map(|note| note.encode())
}

fn graph_notes(index: Handle, field: FieldId, mut graph: Saving) -> impl Iterator<Item = Vec<u8>> {
    let parts = iter::from_fn(move || graph.next_part()).chain([Vec::new()]);
    parts.map(move |part| Note::Graph { index: index.name(), field, part: &part }.encode())
}

pub fn load_aux(catalog: &mut Catalog, mut aux: ModuleAux<'_>) {
    let loaded = match (&*aux.type_name, aux.is_before_keys) {
        (INDEXES_TYPE, true) => rdb::load_indexes(aux.version, &mut aux.fields)
            .map(|all| all.into_iter().for_each(|it| load_index(catalog, it))),
        (DICTIONARIES_TYPE, false) => rdb::load_dictionaries(aux.version, &mut aux.fields)
            .map(|all| all.into_iter().for_each(|(name, words)| catalog.set_dictionary(&name, Some(words)))),
        _ => Some(()),
    };
    if loaded.is_none() {
        let ModuleAux { type_name, version, .. } = aux;
        warn!(
            "The search definitions of type {type_name} in version {version} cannot be read. The keys are loaded without them"
        );
    }
}

fn load_index(catalog: &mut Catalog, index: Result<SavedIndex, Skipped>) {
    match index.inspect(|it| warn_of_unserved(&it.definition)) {
        Ok(index) => catalog.set_index(index),
        Err(Skipped { name, reason }) => warn_of_skipped(&name, &reason),
    }
}

pub fn warn_of_skipped(name: &[u8], Error(reason): &Error) {
    warn!("The search index '{}' is skipped: {reason}", shown(name));
}

pub fn load_graph(catalog: &mut Catalog, name: &[u8], field: FieldId, part: &[u8]) {
    let Some(index) = catalog.indexes.get_mut(name).filter(|it| it.vectors.contains_key(&field)) else {
        return;
    };
    let Some(&Kind::Vector(vector)) = index.definition().fields.get(field).map(|it| &it.kind) else { return };
    let begun = catalog.loading.take().filter(|it| it.0 == vector);
    let mut loading = begun.unwrap_or_else(|| Box::new((vector, Loading::new(vector))));
    if !part.is_empty() {
        loading.1.add_part(part);
        catalog.loading = Some(loading);
    } else if let Some(vectors) = loading.1.finish() {
        index.vectors.insert(field, vectors);
        index.rescan();
    } else {
        warn!("A saved graph of the search index '{}' cannot be used, and is built again", shown(name));
    }
}
