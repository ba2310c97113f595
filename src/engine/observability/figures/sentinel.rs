//! Figures about the groups that a sentinel monitors.

use seawall_ha::group::Directory;
use seawall_ha::sentinel::{Group, Sentinel};

use super::Unit::{Count, Seconds};
use super::row::{Row, flag, gauge, text};
use super::{Family, Field, Kind, Member, Unit, Value, View};

pub(super) const ROWS: &[Row] = &[
    gauge("sentinel_masters", Count, |view| match view.engine.directory {
        Some(_) => 1_usize.into(),
        None => of(view, |sentinel| sentinel.groups().len().into()),
    }),
    flag("sentinel_tilt", |view| of(view, |sentinel| sentinel.tilt().is_on().into())),
    gauge("sentinel_tilt_since_seconds", Seconds, tilt_seconds),
    gauge("sentinel_total_tilt", Count, |view| of(view, |sentinel| sentinel.tilt().total().into())),
    gauge("sentinel_running_scripts", Count, |view| of(view, |sentinel| sentinel.scripts().running().into())),
    gauge("sentinel_scripts_queue_length", Count, |view| {
        of(view, |sentinel| sentinel.scripts().jobs().count().into())
    }),
    text("sentinel_simulate_failure_flags", |view| of(view, |sentinel| sentinel.crash_flags().into())),
    Row::Each(Family {
        prefix: "master",
        label: "group",
        fields: &[
            Field { name: "name", kind: Kind::Text, unit: Unit::None },
            Field { name: "status", kind: Kind::State, unit: Unit::None },
            Field { name: "address", kind: Kind::Text, unit: Unit::None },
            Field { name: "slaves", kind: Kind::Gauge, unit: Unit::Count },
            Field { name: "sentinels", kind: Kind::Gauge, unit: Unit::Count },
        ],
        read: groups,
    }),
];

fn of<'a>(view: &View<'a>, read: impl FnOnce(&'a Sentinel) -> Value<'a>) -> Value<'a> {
    view.engine.sentinel.as_deref().map_or(Value::Absent, read)
}

/// How long TILT mode has lasted, or -1.
fn tilt_seconds<'a>(view: &View<'a>) -> Value<'a> {
    let now = view.now.mono;
    of(view, |sentinel| sentinel.tilt().since().map_or(-1, |since| (now - since).as_secs() as i64).into())
}

fn groups<'a>(view: &View<'a>) -> Vec<Member<'a>> {
    let Some(sentinel) = view.engine.sentinel.as_deref() else {
        return view.engine.directory.iter().map(own_group).collect();
    };
    let by_name = sentinel.settings().announce_hostnames;
    let address = |group: &'a Group| group.primary().address();
    let member = |(number, group): (usize, &'a Group)| Member {
        label: number.to_string().into(),
        values: vec![
            group.name().into(),
            status(group).into(),
            // Redis does not put an IPv6 address in brackets here.
            format!("{}:{}", address(group).shown(by_name), address(group).port).into(),
            group.listed().count().into(),
            (group.members().len() + 1).into(),
        ],
    };
    sentinel.groups().enumerate().map(member).collect()
}

/// The group of a member that answers as a sentinel.
fn own_group(directory: &Directory) -> Member<'_> {
    let primary = directory.primary.as_ref().or(directory.last_primary.as_ref());
    let values = vec![
        directory.name.as_str().into(),
        if directory.primary.is_some() { "ok" } else { "odown" }.into(),
        primary.map_or("?:0".to_owned(), |primary| format!("{}:{}", primary.host, primary.port)).into(),
        directory.followers.len().into(),
        (directory.sentinels.len() + 1).into(),
    ];
    Member { label: "0".to_owned().into(), values }
}

/// Whether the primary of a group is `ok`, `sdown` or `odown`.
pub(crate) fn status(group: &Group) -> &'static str {
    match (group.down_since(), group.primary().down_since()) {
        (Some(_), _) => "odown",
        (None, Some(_)) => "sdown",
        (None, None) => "ok",
    }
}
