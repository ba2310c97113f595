//! A row for each kind of stored data, and the functions that go through all rows.

use std::mem::{replace, take};

use seawall_base::injected;
use seawall_base::time::Now;
use seawall_data::keyspace::{Database, Keyspace};
use seawall_data::persistence::rdb::{Activity, BLESSED};
use seawall_ha::group::SampledKey;

use super::kind::Kind;
use super::{functions, keys};
use crate::clients::access::shared::applying as users;
use crate::durability::persistence::SaveHead;
use crate::host::values::load_aux;
use crate::roles::regions::figures::Figures;
use crate::roles::regions::files::{check_blessed, load_field as load_metadata};
use crate::roles::regions::state::Region;
use crate::state::contract::Records;
use crate::state::databases::chained;
use crate::{Engine, Failure};

/// What a load beside the data has read and its caller holds. The other kinds keep what they have read themselves.
#[derive(Default)]
pub(crate) struct Incoming {
    pub databases: Vec<Database>,
    /// The source texts of the function libraries.
    pub libraries: Vec<Vec<u8>>,
}

/// An AUX field of an RDB file.
#[derive(Clone, Copy)]
struct Field<'a> {
    name: &'a [u8],
    value: &'a [u8],
    /// The database of the keys before it.
    db: usize,
    now: Now,
}

/// What the server does with one kind. `mod.rs` has the order of the steps of a load.
struct Row {
    /// Whether the server has nothing of this kind. Only a server without any data may be filled by a group.
    is_empty: fn(&Engine) -> bool,
    /// Whether a replica that has some refuses the snapshot of a primary that has restarted empty.
    is_worth_a_failover: bool,
    /// Remembers the present moment for a snapshot. Returns the records that the file gets before its keys.
    begin_save: fn(&mut Engine, &mut SaveHead) -> Option<Box<dyn Records>>,
    /// Makes a place for what is loaded beside the present data.
    begin_beside: fn(&mut Engine),
    /// Prepares for a load of either way.
    begin_load: fn(&mut Engine),
    /// Takes an AUX field of this kind. False if it has no use for it. An error ends the load.
    load_field: fn(&mut Engine, Field<'_>) -> Result<bool, String>,
    /// Takes what a second engine has loaded from an AOF, as if this one had loaded it beside its data.
    take_from_twin: fn(&mut Engine, &mut Engine, &mut Incoming),
    /// Drops the present data, but not what is being loaded beside them.
    clear: fn(&mut Engine, Now),
    /// Puts into force what was loaded beside the data.
    adopt: fn(&mut Engine, &mut Incoming) -> Result<(), Failure>,
    /// Drops what a load has read and not put into force.
    give_up: fn(&mut Engine),
    /// Ends a load of either way, also one that was given up.
    end_load: fn(&mut Engine),
    /// Its part of the sum by which the members of a group find out that they differ. Members of different versions
    /// compare that sum, so a part must be 0 for all data that an earlier version could have had without counting them.
    checksum: fn(&Engine, &[SampledKey]) -> u64,
}

const KEYS: Row = Row {
    is_empty: |engine| engine.keyspace.is_empty(),
    is_worth_a_failover: true,
    // The save walks the keys in slices, so they have no records.
    begin_save: |engine, head| {
        keys::begin_save(&mut engine.keyspace, engine.config.rdbcompression, head);
        None
    },
    begin_beside: |engine| engine.following.incoming = Some(engine.keyspace.empty_like()),
    begin_load: |engine| engine.persistence.next_blessed = None,
    load_field: |engine, field| {
        if field.name == BLESSED {
            check_blessed(&engine.config, field.value)?;
            engine.persistence.next_blessed = Some(field.value.to_vec());
        } else if let Some(activity) = Activity::parse(field.value) {
            engine.load_activity(field.db, &activity);
        }
        Ok(true)
    },
    take_from_twin: |engine, twin, incoming| {
        let empty = Keyspace::new(1, *engine.keyspace.hasher());
        incoming.databases = replace(&mut twin.keyspace, empty).databases.into_iter().collect();
    },
    clear: keys::clear,
    adopt: |engine, incoming| {
        keys::adopt(&mut engine.keyspace, take(&mut incoming.databases));
        Ok(())
    },
    give_up: keys::give_up,
    end_load: |_| {},
    checksum: |engine, _| keys::checksum(&engine.keyspace),
};

const MODULE_STATES: Row = Row {
    is_empty: |engine| engine.state().save().is_none(),
    // An application can define its indexes again, as it must with Redis.
    is_worth_a_failover: false,
    begin_save: |engine, _| engine.state().save(),
    begin_beside: |engine| engine.states.set_incoming(Some(engine.table.new_state())),
    begin_load: |_| {},
    // A loaded module comes first, since it may bring its own version of a built-in type.
    load_field: |engine, Field { name, value, now, .. }| {
        Ok(load_aux(engine, name, value)? || engine.load_state_aux(name, value, now))
    },
    take_from_twin: |engine, twin, _| engine.states.take_incoming_from(&mut twin.states),
    clear: |engine, _| {
        if !injected!("deposed-keeps-index") {
            engine.states.replace(engine.table.new_state());
        }
    },
    adopt: |engine, _| {
        engine.states.adopt_incoming();
        Ok(())
    },
    give_up: |engine| engine.states.set_incoming(None),
    end_load: |_| {},
    checksum: |_, _| 0,
};

/// Users are loaded beside the present ones in both ways, and are merged into those that the node knows only
/// when the load ends. So no password is valid that the end of an AOF revokes.
const SHARED_USERS: Row = Row {
    is_empty: |engine| engine.shared_users.count() == 0,
    // Without its users an application could not log in.
    is_worth_a_failover: true,
    begin_save: |engine, _| engine.shared_users.save(engine.is_loading_beside()),
    begin_beside: |_| {},
    begin_load: |engine| engine.shared_users.begin_load(),
    load_field: |engine, field| Ok(users::apply_note(engine, field.value)),
    take_from_twin: |engine, twin, _| engine.shared_users.load_from(&mut twin.shared_users),
    clear: |_, _| {},
    adopt: |_, _| Ok(()),
    give_up: |engine| engine.shared_users.give_up_load(),
    end_load: users::end_load,
    checksum: |_, _| 0,
};

const REGION_METADATA: Row = Row {
    is_empty: |engine| Figures::of(engine).store().is_none(),
    // Without keys there are only deletions, which the peers have too.
    is_worth_a_failover: false,
    // The save walks the metadata in slices, as it does the keys.
    begin_save: |engine, _| {
        Region::of(engine)?.begin_save();
        None
    },
    begin_beside: |_| {},
    begin_load: drop_loaded_metadata,
    load_field: |engine, field| load_metadata(engine, field.name, field.value).map(|()| true),
    // Only a plain server loads an AOF in a second engine.
    take_from_twin: |_, _, _| {},
    clear: |engine, _| {
        if let Some(mut region) = Region::of(engine) {
            region.replace_store(None);
        }
    },
    adopt: |engine, _| {
        if let Some(mut region) = Region::of(engine) {
            region.adopt_incoming();
        }
        Ok(())
    },
    give_up: drop_loaded_metadata,
    end_load: drop_loaded_metadata,
    checksum: |engine, sampled| Figures::of(engine).sample_checksum(sampled),
};

fn drop_loaded_metadata(engine: &mut Engine) {
    if let Some(mut region) = Region::of(engine) {
        region.drop_loaded();
    }
}

const FEED: Row = Row {
    is_empty: |engine| engine.feed.is_absent(),
    // A feed only describes keys. Without any, its readers lose nothing that a marker would not tell them.
    is_worth_a_failover: false,
    // The save reads the entries in slices, as it does the keys.
    begin_save: |engine, _| {
        engine.feed.begin_save();
        None
    },
    begin_beside: |engine| engine.feed.begin_beside(),
    begin_load: |_| {},
    load_field: |engine, field| engine.feed.load(field.value).map(|()| true),
    take_from_twin: |engine, twin, _| engine.feed.load_from(&mut twin.feed),
    clear: |engine, _| engine.feed.clear(),
    adopt: |engine, _| {
        engine.feed.adopt();
        Ok(())
    },
    give_up: |engine| engine.feed.give_up_load(),
    // Emptying the databases for the load has queued events, which are no changes.
    end_load: |engine| engine.feed.forget_events(),
    checksum: |engine, _| engine.feed.checksum(),
};

/// Only members of a group use it, and a group drops the proxies of any other.
const PROXY_TABLE: Row = Row {
    is_empty: |_| true,
    is_worth_a_failover: false,
    begin_save: |engine, _| engine.proxies.save(),
    begin_beside: |engine| engine.proxies.begin_beside(),
    begin_load: |_| {},
    load_field: |engine, field| {
        if engine.group.is_some() {
            engine.proxies.load(field.value);
        }
        Ok(true)
    },
    take_from_twin: |_, _, _| {},
    clear: |engine, _| engine.proxies.clear(),
    adopt: |engine, _| {
        engine.proxies.adopt();
        Ok(())
    },
    give_up: |engine| engine.proxies.give_up_load(),
    end_load: |_| {},
    checksum: |_, _| 0,
};

/// The reader of a file loads a library at once, or keeps it for [`Incoming`].
const FUNCTIONS: Row = Row {
    is_empty: |engine| engine.scripts.libraries().is_empty(),
    // An application can load them again, as it must with Redis.
    is_worth_a_failover: false,
    // Libraries have a code of their own in an RDB file, and replicas can ask for them alone.
    begin_save: |engine, head| {
        head.libraries = functions::texts(engine.scripts.libraries());
        None
    },
    begin_beside: |_| {},
    begin_load: |_| {},
    load_field: |_, _| Ok(false),
    take_from_twin: |_, twin, incoming| incoming.libraries = functions::texts(twin.scripts.libraries()),
    clear: |engine, _| engine.flush_libraries(),
    adopt: |engine, incoming| functions::adopt(engine, &incoming.libraries),
    give_up: |_| {},
    end_load: |_| {},
    checksum: |engine, _| functions::checksum(engine.scripts.libraries()),
};

fn row(kind: Kind) -> &'static Row {
    match kind {
        Kind::Keys => &KEYS,
        Kind::ModuleStates => &MODULE_STATES,
        Kind::SharedUsers => &SHARED_USERS,
        Kind::RegionMetadata => &REGION_METADATA,
        Kind::Feed => &FEED,
        Kind::ProxyTable => &PROXY_TABLE,
        Kind::Functions => &FUNCTIONS,
    }
}

fn rows() -> impl DoubleEndedIterator<Item = &'static Row> {
    Kind::ALL.iter().map(|kind| row(*kind))
}

/// Whether the server has no data of any kind.
pub(crate) fn is_empty(engine: &Engine) -> bool {
    rows().all(|row| (row.is_empty)(engine))
}

/// Whether a replica has data that it should not give up for those of an empty primary.
pub(crate) fn is_worth_a_failover(engine: &Engine) -> bool {
    rows().any(|row| row.is_worth_a_failover && !(row.is_empty)(engine))
}

/// Lets all kinds remember the present moment. Returns the records that the file gets before its keys.
pub(crate) fn begin_save(engine: &mut Engine, head: &mut SaveHead) -> Option<Box<dyn Records>> {
    chained(rows().map(|row| (row.begin_save)(engine, head)))
}

/// Makes the next load one beside the present data.
pub(crate) fn begin_beside(engine: &mut Engine) {
    rows().for_each(|row| (row.begin_beside)(engine));
}

pub(crate) fn begin_load(engine: &mut Engine) {
    rows().for_each(|row| (row.begin_load)(engine));
}

/// Loads an AUX field that follows keys of the database `db`. False if it is no stored data that this server knows.
pub fn load_field(
    engine: &mut Engine,
    db: usize,
    name: &[u8],
    value: &[u8],
    now: Now,
) -> Result<bool, String> {
    let Some(kind) = Kind::of_field(name, value) else { return Ok(false) };
    (row(kind).load_field)(engine, Field { name, value, db, now })
}

/// Takes all data of an engine that is about to be dropped, for [`adopt`].
pub(crate) fn take_from_twin(engine: &mut Engine, twin: &mut Engine) -> Incoming {
    let mut incoming = Incoming::default();
    rows().for_each(|row| (row.take_from_twin)(engine, twin, &mut incoming));
    incoming
}

/// Drops the present data. The keys go last, so that no other kind does work for their loss.
pub(crate) fn clear(engine: &mut Engine, now: Now) {
    rows().rev().for_each(|row| (row.clear)(engine, now));
}

/// Puts into force what was loaded beside the data. [`clear`] must precede it, and [`end_load`] must follow.
pub(crate) fn adopt(engine: &mut Engine, mut incoming: Incoming) -> Result<(), Failure> {
    rows().try_for_each(|row| (row.adopt)(engine, &mut incoming))
}

/// Drops what a load has read and not put into force.
pub(crate) fn give_up(engine: &mut Engine) {
    rows().rev().for_each(|row| (row.give_up)(engine));
}

pub(crate) fn end_load(engine: &mut Engine) {
    rows().for_each(|row| (row.end_load)(engine));
}

/// What the members of a group compare beside the values of the `sampled` keys.
pub(crate) fn checksum(engine: &Engine, sampled: &[SampledKey]) -> u64 {
    rows().map(|row| (row.checksum)(engine, sampled)).fold(0, u64::wrapping_add)
}
