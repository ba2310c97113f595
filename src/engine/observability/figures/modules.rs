//! The modules, built in or loaded, and what the loaded ones change.

use super::row::{self, flag, own};
use super::{Family, Field, Kind, Member, Row, Unit, Value, View};
use crate::host::{LoadedModule, has_types};

const fn text(name: &'static str) -> Field {
    Field { name, kind: Kind::Text, unit: Unit::None }
}

pub(super) const ROWS: &[Row] = &[
    Row::Each(Family {
        prefix: "module",
        label: "",
        fields: &[
            text("name"),
            text("ver"),
            text("api"),
            text("filters"),
            text("usedby"),
            text("using"),
            text("options"),
        ],
        read: modules,
    }),
    own(
        "The modules that were loaded from files. It and the next two fields exist only if there is one.",
        row::text("loaded_modules", |view| names(view, |_| true)),
    ),
    own(
        "The loaded modules that have a data type.",
        row::text("loaded_modules_with_types", |view| names(view, |it| !it.types.is_empty())),
    ),
    own(
        "1 if a child process makes the snapshots, because a loaded module has a data type.",
        flag("snapshots_fork", |view| {
            view.engine.hosting.loaded().first().map(|_| has_types(&view.engine.config)).into()
        }),
    ),
];

fn names(view: &View<'_>, is_wanted: fn(&&LoadedModule) -> bool) -> Value<'static> {
    let all = view.engine.hosting.loaded();
    all.first().map(|_| Vec::from_iter(all.iter().filter(is_wanted).map(|it| it.name)).join(",")).into()
}

fn modules<'a>(view: &View<'a>) -> Vec<Member<'a>> {
    let member = |(name, version): (&'static str, i64)| {
        let (filters, options) =
            view.engine.hosting.host().map(|host| host.describe(name)).unwrap_or_default();
        let values = [
            name,
            &version.to_string(),
            "1",
            &filters.to_string(),
            "[]",
            "[]",
            &format!("[{}]", options.join("|")),
        ];
        Member { label: "".into(), values: values.map(|it| it.to_owned().into()).into() }
    };
    view.engine.table().modules().map(member).collect()
}
