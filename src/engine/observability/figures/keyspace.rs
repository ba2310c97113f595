//! Figures about each database that has keys.

use super::{Family, Field, Kind, Member, Row, Unit, View};

pub(super) const ROWS: &[Row] = &[Row::Each(Family {
    prefix: "db",
    label: "db",
    fields: &[
        Field { name: "keys", kind: Kind::Gauge, unit: Unit::Count },
        Field { name: "expires", kind: Kind::Gauge, unit: Unit::Count },
        Field { name: "avg_ttl", kind: Kind::Gauge, unit: Unit::Milliseconds },
        Field { name: "subexpiry", kind: Kind::Gauge, unit: Unit::Count },
    ],
    read: databases,
})];

fn databases<'a>(view: &View<'a>) -> Vec<Member<'a>> {
    let all = view.engine.keyspace.databases.iter().enumerate();
    let databases = all.filter(|(_, db)| !db.is_empty() && !view.engine.hides_data());
    let member = |(index, db): (usize, &seawall_data::keyspace::Database)| Member {
        label: index.to_string().into(),
        values: vec![
            db.len().into(),
            db.volatile_len().into(),
            view.engine.average_ttl_ms(index).into(),
            db.timed_hashes().into(),
        ],
    };
    databases.map(member).collect()
}
