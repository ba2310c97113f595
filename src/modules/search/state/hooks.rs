//! What the engine calls.

use seawall_base::injected;
use seawall_base::protocol::client::Value;
use seawall_base::protocol::request::Request;
use seawall_data::dump::module::ModuleAux;
use seawall_data::keyspace::EntryRef;
use seawall_engine::state::{Change, Data, Figure, ModuleState, Records, Status, Turn, Urgency};
use seawall_search_query::work::Work;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::files::{self, Saved};
use super::{figures, gossip, steps};
use crate::catalog::note::Note;
use crate::catalog::{Catalog, Item, Version};
use crate::cursors::Cursors;
use crate::definition::rdb::{DICTIONARIES_TYPE, INDEXES_TYPE};
use crate::index::Index;

/// What follows `FT.` or `_FT.` in the commands that never change a key.
const OF_CATALOG: &str = "create _createifnx _restoreifnx alter _alterifnx aliasadd _aliasaddifnx aliasupdate aliasdel \
    _aliasdelifx synupdate dictadd dictdel";

/// Eviction frees nothing of the segments that cursors hold. They must not take the memory of all keys.
fn on_evicted(index: &mut Index, key: &[u8], cursors: &mut Cursors) {
    index.key_evicted(key);
    if index.store.retired_bytes() > index.memory_bytes() / 2 {
        cursors.close_all(index.handle());
    }
}

impl ModuleState for Catalog {
    fn name(&self) -> &'static str {
        "search"
    }

    fn sibling(&self) -> Box<dyn ModuleState> {
        let mut catalog = Box::<Catalog>::default();
        catalog.has_only_notes = true;
        catalog
    }

    fn status(&self) -> Option<Status> {
        let mut status = self.indexes.status();
        status.memory_bytes += self.own_bytes();
        status.has_work |= self.cursors.has_garbage() || !self.requested_drops.is_empty();
        (status.has_work || !self.versions.is_empty()).then_some(status)
    }

    fn on_change(&mut self, change: Change<'_>) -> bool {
        match change {
            _ if injected!("unheard-change") => return false,
            Change::Key(key) => return self.indexes.for_key(key, Index::key_changed),
            Change::Evicted(key) => {
                return self.indexes.for_key(key, |index, key| on_evicted(index, key, &mut self.cursors));
            }
            Change::Flushed { .. } if injected!("deposed-keeps-index") => {}
            Change::Flushed { is_of_shard } => {
                self.clear();
                is_of_shard.then(|| self.versions.on_flush_of_shard());
            }
            Change::Trimmed(_) if injected!("index-keeps-trimmed") => return false,
            Change::Trimmed(tables) => {
                self.indexes.for_each(|_| true, |index| index.slots.on_trim(tables));
                return true;
            }
            Change::Swapped => self.indexes.rebuild(),
            Change::Writer => {
                self.indexes.for_each(|_| true, Index::on_new_writer);
                return true;
            }
            Change::Role => self.indexes.for_each(|_| true, Index::on_role_change),
        }
        self.cursors.clear();
        true
    }

    fn needs_value(&self, key: &[u8]) -> bool {
        self.indexes.of_key(key).any(|index| index.is_dirty(key))
    }

    fn follows(&self, entry: EntryRef<'_>) -> bool {
        self.indexes.of_key(entry.key()).any(|index| index.has_type_of(entry))
    }

    fn step(&mut self, data: Data<'_>, turn: &mut Turn) -> bool {
        let work = &mut Work::slice();
        match turn.urgency {
            Urgency::Background => steps::in_background(self, data, turn, work),
            Urgency::Writer => steps::for_writer(self, data, turn, work),
            Urgency::Load => steps::for_load(self, data, work),
        }
    }

    fn dismantle(&mut self) -> bool {
        self.clear();
        steps::free(self, &mut Work::slice())
    }

    fn prepare_note(&mut self, note: &[u8], data: Data<'_>) -> bool {
        let Some(Note::Mark { index, .. }) = Note::decode(note) else { return true };
        self.indexes.get_mut(index).is_none_or(|it| {
            injected!("early-mark") && it.is_backfilling() || it.complete(data, &mut Work::slice())
        })
    }

    fn apply_note(&mut self, note: &[u8], _: Data<'_>) -> bool {
        match Note::decode(note) {
            Some(Note::Mark { index, mark }) => _ = self.indexes.get_mut(index).map(|it| it.apply(mark)),
            Some(Note::Graph { index, field, part }) => files::load_graph(self, index, field, part),
            Some(Note::Version(item, version)) => self.versions.set(item, version),
            Some(Note::Contents(item, version, contents)) => match self.set_contents(&item, contents) {
                Ok(()) if version == Version::default() => {}
                Ok(()) => self.versions.set(item, version),
                Err(reason) => files::warn_of_skipped(item.name(), &reason),
            },
            Some(Note::Rules { index, rules }) => self.set_word_rules(index, rules),
            Some(Note::Backfill { index, is_end }) => {
                _ = self.indexes.get_mut(index).map(|it| it.on_backfill_mark(is_end))
            }
            None => return false,
        }
        true
    }

    fn may_skip(&self, request: Request<'_>) -> bool {
        let name = request.name().to_ascii_lowercase();
        let has_option = |option: &[u8]| request.get(2).is_some_and(|it| it.eq_ignore_ascii_case(option));
        match name.strip_prefix(b"ft.").or(name.strip_prefix(b"_ft.")) {
            Some(b"dropindex" | b"_dropindexifx") => !has_option(b"dd"),
            Some(b"drop" | b"_dropifx") => has_option(b"keepdocs") || has_option(b"_forcekeepdocs"),
            name => OF_CATALOG.split(' ').any(|known| Some(known.as_bytes()) == name),
        }
    }

    /// A temporary index lasts as long as its own region uses it. The words of a dictionary would not merge.
    fn shared_items(&self) -> Vec<(Vec<u8>, Vec<u8>)> {
        let is_lasting = |name: &[u8]| {
            self.indexes.get(name).is_some_and(|it| it.definition().options.temporary_ms.is_none())
        };
        let items = self.versions.iter().map(|it| it.0).filter(|item| match item {
            Item::Index(name) => is_lasting(name),
            Item::Alias(name) => self.aliased(name).is_some_and(is_lasting),
            Item::Dictionary(_) => false,
        });
        items
            .map(|it| (Note::Contents(it.clone(), Version::default(), &[]).encode(), self.contents_note(it)))
            .collect()
    }

    fn aux_types(&self) -> &'static [&'static str] {
        &[INDEXES_TYPE, DICTIONARIES_TYPE]
    }

    fn load_aux(&mut self, aux: ModuleAux<'_>, _: Data<'_>) {
        files::load_aux(self, aux);
    }

    fn save(&self) -> Option<Box<dyn Records>> {
        self.versions.iter().next().map(|_| Box::new(Saved::of(self)) as _)
    }

    fn fingerprint(&self) -> u64 {
        let items = self.versions.iter().map(|it| it.0).filter(|item| self.has(item));
        let of_items =
            items.fold(0, |sum, item| xxh3_64_with_seed(&[item.name(), &self.contents(item)].concat(), sum));
        let graphs = self.indexes.iter().flat_map(|index| index.vectors.values());
        graphs.fold(of_items, |sum, it| xxh3_64_with_seed(&it.graph_fingerprint().to_le_bytes(), sum))
    }

    fn figures(&self) -> Vec<Figure> {
        figures::of(self)
    }

    fn export(&self, sent: &mut Vec<u8>) -> Vec<Vec<Vec<u8>>> {
        gossip::changes_since(self, &std::mem::replace(sent, gossip::versions(self)))
    }

    fn gossip(&self, reply: Option<&Value>) -> Option<Vec<Vec<u8>>> {
        gossip::next_request(self, reply)
    }
}
