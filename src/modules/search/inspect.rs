//! What the simulator reads of an engine's state.

use std::any::Any;

use seawall_engine::state::ModuleState;
use seawall_search_index::Store;

use crate::catalog::Catalog;
use crate::index::Index;

/// The fields of an index, in the order of its schema.
pub fn field_names<'a>(
    state: &'a dyn ModuleState,
    index: &[u8],
) -> Option<impl Iterator<Item = &'a [u8]> + use<'a>> {
    Some(named(state, index)?.definition().fields.iter().map(|field| &field.name[..]))
}

/// Whether an index still scans the keyspace.
pub fn is_backfilling(state: &dyn ModuleState, index: &[u8]) -> bool {
    named(state, index).is_some_and(Index::is_backfilling)
}

/// The memory of all segments: as it is counted, and by a recount.
pub fn segment_bytes(state: &dyn ModuleState) -> [usize; 2] {
    [Store::memory_bytes, Store::recount_bytes].map(|bytes| indexes(state).map(|it| bytes(&it.store)).sum())
}

fn named<'a>(state: &'a dyn ModuleState, name: &[u8]) -> Option<&'a Index> {
    indexes(state).find(|index| index.definition().name == name)
}

fn indexes(state: &dyn ModuleState) -> impl Iterator<Item = &Index> {
    (state as &dyn Any).downcast_ref::<Catalog>().into_iter().flat_map(|it| it.indexes.iter())
}
