//! Figures about an active-active region. They exist only with `region`.

use seawall_regions::links::PeerFigures;
use seawall_regions::store::Store;

use super::Unit::{self, Bytes, Count, Milliseconds};
use super::row::{Family, Field, Kind, Member, Row, counter, flag, gauge, own, text};
use super::{Value, View};
use crate::roles::regions::figures::Figures;
use crate::roles::regions::state::RegionState;

pub(super) const ROWS: &[Row] = &[
    own("The name of this server's region.", text("region", |view| of(view, |_| &view.config.region.name))),
    own(
        "The ID of the deployment. It is empty until all regions have been linked once.",
        text("region_deployment", |view| {
            of(view, |_| {
                Figures::of(view.engine).deployment().map(|id| format!("{id:016x}")).unwrap_or_default()
            })
        }),
    ),
    own(
        "The regions that belong to the deployment, with this one.",
        gauge("region_members", Count, |view| of_store(view, |it| it.vector.members().count())),
    ),
    own(
        "2 once all servers of all regions are upgraded, and 1 before. Streams need 2.",
        gauge("region_format", Count, |view| {
            of(view, |_| u64::from(Figures::of(view.engine).format().min(2)))
        }),
    ),
    own(
        "The latest format that all servers of all regions know. Merged edits and shared definitions need 3.",
        gauge("region_data_format", Count, |view| of(view, |_| u64::from(Figures::of(view.engine).format()))),
    ),
    own(
        "1 while this primary answers LOADING after its start, because it may lack writes of its peers.",
        flag("region_catching_up", |view| of(view, RegionState::is_catching_up)),
    ),
    own(
        "Why this server is no part of its deployment. It is empty otherwise.",
        text("region_problem", |view| of(view, |_| Figures::of(view.engine).problem().unwrap_or_default())),
    ),
    own(
        "The primaries that have ever written, in all regions. Beyond 65535, new ones refuse writes.",
        gauge("region_writers", Count, |view| of_store(view, |it| it.vector.real_writers().len())),
    ),
    own(
        "The memory of the metadata, with that of a merge.",
        gauge("region_metadata_bytes", Bytes, |view| of(view, RegionState::metadata_bytes)),
    ),
    own(
        "The memory of a merge. No key is evicted for it.",
        gauge("region_merge_bytes", Bytes, |view| of(view, RegionState::merge_bytes)),
    ),
    own(
        "The size of the temporary file of a merge.",
        gauge("region_merge_disk_bytes", Bytes, |view| of_store(view, |it| it.staged_bytes().1.unwrap_or(0))),
    ),
    own(
        "The memory of the writes that peers can resume from.",
        gauge("region_backlog_bytes", Bytes, |view| of(view, RegionState::backlog_bytes)),
    ),
    own(
        "Deleted counters that another region may still increment.",
        gauge("region_tombstones", Count, |view| of_store(view, Store::tombstones)),
    ),
    own(
        "Expired keys that wait for a peer, as the expiry cycle has last counted them.",
        gauge("region_hidden_keys", Count, |view| {
            of(view, |it| it.counts.hidden_keys.values().map(|it| it.count).sum::<usize>())
        }),
    ),
    own(
        "Keys that a merge has staged or not yet updated, or that still lack their metadata.",
        gauge("region_pending_keys", Count, |view| {
            of_store(view, |it| it.pending_keys(&view.engine.keyspace))
        }),
    ),
    own(
        "Values that have met a different concurrent one.",
        counter("region_conflicts", Count, |view| of_store(view, |it| it.conflicts)),
    ),
    own(
        "Values that were written for a peer, the primary or the AOF.",
        counter("region_received_writes", Count, |view| of(view, |it| it.counts.received_writes)),
    ),
    own(
        "Links from peers that have resumed from their backlog.",
        counter("region_partial_syncs", Count, |view| of(view, |it| it.counts.partial_syncs)),
    ),
    own(
        "Merges that this server has received.",
        counter("region_merges", Count, |view| of(view, |it| it.counts.merges)),
    ),
    own(
        "Equal on servers that have applied the same writes.",
        text("region_vector_digest", |view| of_store(view, |it| format!("{:016x}", it.vector.digest()))),
    ),
    Row::Each(Family {
        prefix: "peer",
        label: "number",
        fields: &[
            Field { name: "name", kind: Kind::Text, unit: Unit::None },
            Field { name: "state", kind: Kind::State, unit: Unit::None },
            Field { name: "lag_ms", kind: Kind::Gauge, unit: Milliseconds },
            Field { name: "unconfirmed_ms", kind: Kind::Gauge, unit: Milliseconds },
            Field { name: "clock_offset_ms", kind: Kind::Gauge, unit: Milliseconds },
            Field { name: "last_error", kind: Kind::Text, unit: Unit::None },
        ],
        read: |view| Figures::of(view.engine).peers(view.now).into_iter().enumerate().map(member).collect(),
    }),
];

fn of<'a, T: Into<Value<'a>>>(view: &View<'a>, read: impl FnOnce(&RegionState) -> T) -> Value<'a> {
    view.engine.regions.as_deref().filter(|_| view.config.region.is_enabled()).map(read).into()
}

fn of_store<'a, T: Into<Value<'a>> + Default>(view: &View<'a>, read: impl FnOnce(&Store) -> T) -> Value<'a> {
    of(view, |regions| regions.store.as_ref().map(read).unwrap_or_default())
}

fn member<'a>((number, peer): (usize, PeerFigures)) -> Member<'a> {
    let PeerFigures { name, state, lag_ms, unconfirmed_ms, clock_offset_ms, last_error } = peer;
    let values = vec![
        name.into(),
        state.into(),
        lag_ms.into(),
        unconfirmed_ms.into(),
        clock_offset_ms.into(),
        last_error.into(),
    ];
    Member { label: number.to_string().into(), values }
}
