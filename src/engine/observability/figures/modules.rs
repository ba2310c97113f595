//! The modules that are built in, in the form in which Redis lists loaded ones.

use super::{Family, Field, Kind, Member, Row, Unit, View};

const fn text(name: &'static str) -> Field {
    Field { name, kind: Kind::Text, unit: Unit::None }
}

pub(super) const ROWS: &[Row] = &[Row::Each(Family {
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
})];

fn modules<'a>(view: &View<'a>) -> Vec<Member<'a>> {
    let member = |(name, version): (&'static str, i64)| Member {
        label: "".into(),
        values: [name, &version.to_string(), "1", "0", "[]", "[]", "[]"]
            .map(|it| it.to_owned().into())
            .into(),
    };
    view.engine.table().modules().map(member).collect()
}
