//! What the simulator reads of an engine's state.

use seawall_engine::Engine;
use seawall_engine::state::Databases;
use seawall_search_index::Store;
use seawall_search_query::schema::Definition;

use crate::catalog::Catalog;
use crate::index::Index;

/// The definition of an index of a database.
pub fn definition<'a>(engine: &'a Engine, db: usize, index: &[u8]) -> Option<&'a Definition> {
    Some(named(engine, db, index)?.definition())
}

/// Whether an index still scans the keyspace.
pub fn is_backfilling(engine: &Engine, db: usize, index: &[u8]) -> bool {
    named(engine, db, index).is_some_and(Index::is_backfilling)
}

/// The memory of all segments: as it is counted, and by a recount.
pub fn segment_bytes(engine: &Engine) -> [usize; 2] {
    let states = Databases::of(engine);
    let catalogs = || states.all::<Catalog>().map(|(_, catalog)| catalog);
    let sum = |bytes: fn(&Store) -> usize| {
        catalogs().flat_map(|it| it.indexes.iter()).map(|it| bytes(&it.store)).sum()
    };
    [sum(Store::memory_bytes), sum(Store::recount_bytes)]
}

fn named<'a>(engine: &'a Engine, db: usize, name: &[u8]) -> Option<&'a Index> {
    Catalog::of(Databases::of(engine), db)?.indexes.get(name)
}
