//! What an index consists of.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use seawall_base::time::Monotonic;
use seawall_search_index::Store;
use seawall_search_query::schema::{Definition, FieldId, Kind};
use seawall_search_query::words::IndexRules;
use seawall_search_query::work::Work;
use seawall_search_vectors::VectorIndex;

use super::backfill::Backfill;
use super::building::Build;
use super::expiries::Expiries;
use super::failures::Failures;
use super::key_set::KeySet;
use super::slots::MovedSlots;
use crate::definition::{self, SavedIndex};
use crate::source::Extractor;

const FREED_KEY_UNITS: usize = 20;

#[derive(Debug)]
pub struct Index {
    pub extractor: Rc<Extractor>,
    pub store: Store,
    pub vectors: BTreeMap<FieldId, VectorIndex>,
    pub failures: Failures,
    /// How many commands have named it.
    pub uses: u64,
    /// The first check of its lifetime after the latest use.
    pub last_use: Option<Monotonic>,
    pub aliases: BTreeSet<Vec<u8>>,
    /// The background is to drop it with its documents.
    pub has_expired: bool,
    /// How many differences of graphs writers have to settle.
    pub(super) owed_differences: usize,
    /// Evicted documents whose memory is about to be freed.
    pub(super) evicted: usize,
    pub slots: MovedSlots,
    lacks_old_keys: bool,
    definition_bytes: usize,
    pub(super) dirty: KeySet,
    pub(super) expiries: Expiries,
    pub(super) backfill: Option<Backfill>,
    pub(super) lacks_end_mark: bool,
    /// Whether a client has begun the latest backfill here, and the node has been a primary since.
    pub(super) is_primary_of_backfill: bool,
    pub(super) build: Option<Build>,
    pub(super) has_logged_pause: bool,
    /// The steps of its scan until the cold values that it has asked for are used.
    pub(super) batch_steps: usize,
    /// Grows whenever a key is indexed.
    pub(super) version: u64,
    handle: Handle,
}

/// Names an index from one slice to the next. A later index of the same name has another.
#[derive(Clone, Debug)]
pub struct Handle(Rc<[u8]>);

impl Handle {
    pub fn name(&self) -> &[u8] {
        &self.0
    }
}

impl PartialEq for Handle {
    fn eq(&self, other: &Handle) -> bool {
        Rc::ptr_eq(&self.0, &other.0)
    }
}

impl Index {
    /// An empty index whose backfill has begun.
    pub fn new(mut definition: Definition) -> Index {
        let lacks_old_keys = std::mem::take(&mut definition.options.skip_initial_scan);
        let mut index = Index::empty(Rc::new(Extractor::new(definition)), Backfill::of_definition(0));
        index.lacks_old_keys = lacks_old_keys;
        index.skip_backfill(true);
        index
    }

    /// Its definition with other rules, as FT.CREATE had it.
    pub fn definition_with(&self, rules: IndexRules) -> Definition {
        let mut definition = (**self.definition()).clone();
        definition.options.skip_initial_scan = self.lacks_old_keys;
        definition.set_index_rules(rules);
        definition
    }

    /// SKIPINITIALSCAN counts only as long as every definition has had it. Other indexes stay a function of the data.
    pub fn skip_backfill(&mut self, is_asked: bool) {
        self.lacks_old_keys &= is_asked;
        self.backfill.take_if(|it| self.lacks_old_keys && !it.is_awaited_whole());
    }

    fn empty(extractor: Rc<Extractor>, backfill: Backfill) -> Index {
        let mut index = Index {
            store: Store::new(extractor.definition.clone()),
            handle: Handle(extractor.definition.name[..].into()),
            definition_bytes: definition::memory_bytes(&extractor.definition),
            extractor,
            vectors: BTreeMap::new(),
            failures: Failures::default(),
            uses: 0,
            last_use: None,
            aliases: BTreeSet::new(),
            has_expired: false,
            lacks_old_keys: false,

            owed_differences: 0,
            evicted: 0,
            slots: MovedSlots::default(),
            dirty: KeySet::default(),
            expiries: Expiries::default(),
            backfill: Some(backfill),
            lacks_end_mark: false,
            is_primary_of_backfill: false,
            build: Some(Build::default()),
            has_logged_pause: false,
            batch_steps: 0,
            version: 0,
        };
        index.add_vector_fields();
        index
    }

    /// Begins again, for other data. Queries wait until it is built. Returns what has to be freed.
    pub fn rebuild(&mut self) -> Index {
        let aliases = std::mem::take(&mut self.aliases);
        let empty = Index::empty(self.extractor.clone(), Backfill::awaited());
        std::mem::replace(self, Index { aliases, lacks_end_mark: self.lacks_end_mark, ..empty })
    }

    /// Looks at all keys again. Queries wait for that.
    pub fn rescan(&mut self) {
        self.begin_backfill(Backfill::awaited());
    }

    /// Takes a definition with further fields or other synonyms.
    pub fn redefine(&mut self, definition: Definition) {
        debug_assert!(definition.fields.starts_with(&self.definition().fields));
        let old_fields = self.definition().fields.len();
        let has_new_fields = definition.fields.len() > old_fields;
        self.extractor = Rc::new(Extractor::new(definition));
        self.store.redefine(self.extractor.definition.clone());
        self.definition_bytes = definition::memory_bytes(self.definition());
        if has_new_fields {
            self.add_vector_fields();
            let is_awaited = self.backfill.as_ref().is_some_and(Backfill::is_awaited_whole);
            let next =
                Backfill::of_definition(self.backfill.as_ref().map_or(old_fields, Backfill::complete_fields));
            self.begin_backfill(if is_awaited { Backfill::awaited() } else { next });
        }
    }

    /// Only queries use synonyms. The definition is copied only if something else holds it.
    pub fn add_synonyms(&mut self, group: &[u8], words: &[&[u8]]) {
        let add = |to: &mut Definition| {
            for word in words {
                let word = to.normalized(word);
                to.synonyms.add(group, &word);
            }
        };
        if let Some(extractor) = Rc::get_mut(&mut self.extractor) {
            return add(Rc::make_mut(&mut extractor.definition));
        }
        let mut definition = (**self.definition()).clone();
        add(&mut definition);
        self.redefine(definition)
    }

    pub fn saved(&self) -> SavedIndex {
        SavedIndex { definition: self.definition().clone(), aliases: self.aliases.iter().cloned().collect() }
    }

    fn add_vector_fields(&mut self) {
        for (id, field) in self.extractor.definition.fields.iter().enumerate() {
            if let Kind::Vector(vector) = field.kind
                && !self.extractor.definition.unserved.fields.contains_key(&id)
            {
                self.vectors.entry(id).or_insert_with(|| VectorIndex::new(vector));
            }
        }
    }

    pub fn definition(&self) -> &Rc<Definition> {
        &self.extractor.definition
    }

    pub fn handle(&self) -> &Handle {
        &self.handle
    }

    pub fn version(&self) -> u64 {
        self.version
    }

    pub fn vector_bytes(&self) -> usize {
        self.vectors.values().map(VectorIndex::memory_bytes).sum()
    }

    pub fn memory_bytes(&self) -> usize {
        let fixed = size_of::<Index>() + self.definition_bytes + self.definition().synonyms.memory_bytes();
        fixed
            + self.store.memory_bytes()
            + self.vector_bytes()
            + self.dirty.memory_bytes()
            + self.expiries.memory_bytes()
    }

    /// True if the rest can be dropped at once.
    pub fn free_step(&mut self, work: &mut Work) -> bool {
        while self.dirty.pop().is_some() || self.expiries.free_one() {
            work.spend(FREED_KEY_UNITS);
            if work.is_spent() {
                return false;
            }
        }
        self.store.free_step(work)
            && self.vectors.values_mut().all(|it| !work.is_spent() && it.free_step(work))
    }
}
