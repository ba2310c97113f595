//! Which database's indexes a request means. Each handler that uses the catalog chooses first.
//!
//! An index belongs to the database in which it was made, as in Valkey. Redis has indexes only in database 0, and finds
//! them from any database. So a command that only reads looks there for a name that the client's database lacks. One
//! that changes an index or an alias never does.

use seawall_config::search::Compatibility;
use seawall_engine::{Call, Failure};

use crate::catalog::Catalog;

/// Chooses the client's database if `is_meant` holds for its catalog.
pub fn choose(call: &mut Call<'_>, is_meant: impl FnOnce(&Catalog) -> bool) {
    let db = call.db_index();
    let is_own = db != 0
        && !call.is_applying()
        && (call.is_write()
            || !call.is_in_cluster()
                && (call.config().search().compatibility() == Compatibility::Valkey
                    || Catalog::of(call.states(), db).is_some_and(is_meant)));
    call.choose_state(if is_own { db } else { 0 });
}

/// For the name of an index or an alias.
pub fn choose_for_name(call: &mut Call<'_>, name: &[u8]) {
    choose(call, |catalog| catalog.indexes.get(catalog.resolve(name)).is_some());
}

/// For lists of indexes.
pub fn choose_for_all(call: &mut Call<'_>) {
    choose(call, |catalog| catalog.indexes.iter().len() > 0);
}

/// All databases share the dictionaries, as in Redis.
pub fn choose_for_dictionaries(call: &mut Call<'_>) {
    call.choose_state(0);
}

/// The shards of a cluster agree only on the indexes of database 0.
pub fn choose_for_creation(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.db_index() != 0 && call.is_in_cluster() {
        return Err(Failure::fixed("Cannot create index on db != 0"));
    }
    call.choose_state(call.db_index());
    Ok(())
}

/// Whether the chosen indexes are those of database 0, and the client has selected another.
pub fn is_of_another_database(call: &mut Call<'_>) -> bool {
    call.db_index() != 0 && !call.state::<Catalog>().0.has_only_notes
}
