//! The page of INFO fields.

use seawall::config::Config;
use seawall::engine::figures::{Family, Field, Kind, Row, SECTIONS, SENTINEL_SECTIONS, Section, Unit};

use super::{code, contents, table};
use crate::test_engine::TestEngine;

const HEAD: &str = "\
# INFO fields

All fields by section, in INFO's order. `INFO` shows most sections, `INFO name` one of them, and `INFO everything` all, apart from `compression` while that is not in use.

Fields have the names of Redis and Valkey, except for [Seawall's own](#only-in-seawall). A field is left out while it does not apply:
only a replica has `master_host`, for example. Fields about what Seawall never does are 0.

Some lines exist once for each database, replica or command. Below, `db<db>: keys` is the field `keys` in a line such as
`db0:keys=1,expires=0,avg_ttl=0`.

| kind | its value |
|---|---|
| counter | only grows, until a restart or `CONFIG RESETSTAT` |
| gauge | can grow and shrink |
| flag | is 0 or 1 |
| state | is one of a few words, such as `up` and `down` |
| text | names something, or is a size written for people |
| percentiles | is a list such as `p50=1.003,p99=3.007` |
";

pub fn page() -> String {
    let of_sentinel = SENTINEL_SECTIONS.iter().filter(|section| !is_in(SECTIONS, section));
    let sections: Vec<&Section> = SECTIONS.iter().chain(of_sentinel).collect();
    let links = contents(sections.iter().map(|section| section.name).chain(["search"]));
    let described: String = sections.iter().map(|section| describe(section)).collect();
    format!("{HEAD}{links}\n## Only in Seawall\n{}{described}{}", own(&sections), search())
}

fn search() -> String {
    let figures = TestEngine::new(Config::default()).engine.state().figures();
    let fields = table(["field", "kind"], figures.iter().map(|it| [code([it.name]), "gauge".into()]));
    format!(
        "\n## search\n\nOnly `INFO search`, `INFO modules` and `INFO everything` show this section. Memory is in bytes.\n{fields}"
    )
}

fn is_in(sections: &[Section], section: &Section) -> bool {
    sections.iter().any(|other| other.name == section.name)
}

fn own(sections: &[&Section]) -> String {
    let rows = sections.iter().flat_map(|section| section.rows.iter().map(|row| (section.name, row)));
    let own = rows.filter_map(|(section, row)| match row {
        Row::One(figure) => Some([code([figure.field.name]), section.to_owned(), figure.own?.to_owned()]),
        Row::Each(_) => None,
    });
    table(["field", "section", "what it tells"], own)
}

fn describe(section: &Section) -> String {
    let note = match (is_in(SECTIONS, section), is_in(SENTINEL_SECTIONS, section)) {
        (false, _) => "\nOnly a sentinel has this section.\n",
        (true, true) => "\nA sentinel has this section too.\n",
        _ if !section.by_default => "\n`INFO` without arguments leaves this section out.\n",
        _ => "",
    };
    let fields = match section.rows {
        [] => "\nThis section is empty.\n".to_owned(),
        rows => table(["field", "kind", "unit"], rows.iter().flat_map(lines)),
    };
    format!("\n## {}\n{note}{fields}", section.name)
}

fn lines(row: &Row) -> Vec<[String; 3]> {
    let line = |name: &str, field: &Field| [code([name]), kind(field.kind).into(), unit(field.unit).into()];
    match row {
        Row::One(figure) => vec![line(figure.field.name, &figure.field)],
        Row::Each(family) => family.fields.iter().map(|field| line(&name_in(family, field), field)).collect(),
    }
}

fn name_in(family: &Family, field: &Field) -> String {
    let separator = if field.name.is_empty() { "" } else { ": " };
    format!("{}<{}>{separator}{}", family.prefix, family.label, field.name)
}

fn kind(kind: Kind) -> &'static str {
    match kind {
        Kind::Counter => "counter",
        Kind::Gauge => "gauge",
        Kind::Flag => "flag",
        Kind::State => "state",
        Kind::Text => "text",
        Kind::Percentiles => "percentiles",
    }
}

fn unit(unit: Unit) -> &'static str {
    match unit {
        Unit::None => "",
        Unit::Count => "number",
        Unit::Bytes => "bytes",
        Unit::Days => "days",
        Unit::Seconds => "seconds",
        Unit::Milliseconds => "milliseconds",
        Unit::Microseconds => "microseconds",
        Unit::Percent => "percent",
        Unit::Ratio => "ratio",
        Unit::PerSecond => "per second",
        Unit::KibibytesPerSecond => "KiB per second",
    }
}
