//! Figures about hot keys and the sizes of keys.

use super::Unit::{Count, Milliseconds, Seconds};
use super::row::{flag, gauge, own};
use super::{Family, Field, Kind, Member, Row, Unit, View};
use crate::observability::big_keys::KeySizes;

pub(super) const HOT: &[Row] = &[
    flag("hotkeys-tracking-active", |view| {
        let hot_keys = &view.engine.hot_keys;
        hot_keys.collection().map(|_| hot_keys.is_tracking()).into()
    }),
    gauge("hotkeys-cmd-cpu-time", Milliseconds, |view| {
        view.engine.hot_keys.collection().map(|it| it.overhead.as_millis()).into()
    }),
];

pub(super) const SIZES: &[Row] = &[
    own(
        "The time since MEMORY BIGKEYS counted the keys of this section; -1 if it has not. 0 with up to \
         1,000 keys, which INFO counts itself",
        gauge("keysizes_age_seconds", Seconds, |view| {
            let age = last(view).map_or(-1, |last| (view.now.mono - last.ended).as_secs() as i64);
            if counts_at_once(view) { 0 } else { age }.into()
        }),
    ),
    own(
        "The number of MEMORY BIGKEYS that are running or wait for their turn",
        gauge("keysizes_pending_walks", Count, |view| view.engine.big_keys.pending().into()),
    ),
    Row::Each(Family {
        prefix: "db",
        label: "histogram",
        fields: &[Field { name: "", kind: Kind::Text, unit: Unit::None }],
        read: histograms,
    }),
];

/// INFO counts this many keys itself. More need the walk of MEMORY BIGKEYS, which runs in slices.
const COUNTED_KEYS_MAX: usize = 1000;

fn counts_at_once(view: &View<'_>) -> bool {
    let engine = view.engine;
    engine.keyspace.len() <= COUNTED_KEYS_MAX
        && !engine.hides_data()
        && engine.persistence.loading().is_none()
}

fn last<'a>(view: &View<'a>) -> Option<&'a KeySizes> {
    view.engine.big_keys.last().filter(|_| !view.engine.hides_data())
}

fn histograms<'a>(view: &View<'a>) -> Vec<Member<'a>> {
    let counted = counts_at_once(view).then(|| view.engine.count_key_sizes(view.now));
    let databases = counted.as_ref().or(last(view)).into_iter().flat_map(|last| &last.databases);
    let lines = databases.flat_map(|(db, histograms)| histograms.lines().map(move |line| (db, line)));
    let member = |(db, (name, bins)): (&usize, (&str, String))| Member {
        label: format!("{db}_distrib_{name}").into(),
        values: vec![bins.into()],
    };
    lines.map(member).collect()
}
