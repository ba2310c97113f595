//! Rules for the table. That values are read as their kind says is tested in `tests/engine/info_fields.rs`.

use std::collections::BTreeSet;

use super::Unit::{
    Bytes, Days, KibibytesPerSecond, Microseconds, Milliseconds, PerSecond, Percent, Ratio, Seconds,
};
use super::{Field, Kind, Row, SECTIONS, SENTINEL_SECTIONS, Section, Unit};

/// Endings of names that tell the unit. The first that fits counts.
const ENDINGS: &[(&str, Unit)] = &[
    ("_per_sec", PerSecond),
    ("_kbps", KibibytesPerSecond),
    ("_bytes", Bytes),
    ("_size", Bytes),
    ("_offset", Bytes),
    ("_perc", Percent),
    ("_ratio", Ratio),
    ("usec", Microseconds),
    ("_milliseconds", Milliseconds),
    ("_seconds", Seconds),
    ("_seconds_ago", Seconds),
    ("_sec", Seconds),
    ("_days", Days),
];

/// The lists of fields in which a name must be unique: a section's figures, and each family.
fn lists(section: &Section) -> Vec<Vec<Field>> {
    let single = section.rows.iter().filter_map(|row| match row {
        Row::One(figure) => Some(figure.field),
        Row::Each(_) => None,
    });
    let families = section.rows.iter().filter_map(|row| match row {
        Row::One(_) => None,
        Row::Each(family) => Some(family.fields.to_vec()),
    });
    [single.collect()].into_iter().chain(families).collect()
}

fn all_lists() -> impl Iterator<Item = Vec<Field>> {
    SECTIONS.iter().chain(SENTINEL_SECTIONS).flat_map(lists)
}

fn is_number(field: &Field) -> bool {
    matches!(field.kind, Kind::Counter | Kind::Gauge | Kind::Percentiles)
}

#[test]
fn names_are_unique() {
    for fields in all_lists() {
        let names: BTreeSet<&str> = fields.iter().map(|field| field.name).collect();
        assert_eq!(names.len(), fields.len(), "{names:?}");
    }
}

#[test]
fn numbers_have_a_unit_and_nothing_else_has() {
    for field in all_lists().flatten() {
        assert_eq!(is_number(&field), field.unit != Unit::None, "{field:?}");
    }
}

#[test]
fn units_are_those_that_names_tell() {
    for field in all_lists().flatten().filter(is_number) {
        if let Some((_, unit)) = ENDINGS.iter().find(|(ending, _)| field.name.ends_with(ending)) {
            assert_eq!(field.unit, *unit, "{}", field.name);
        }
    }
}

#[test]
fn sizes_written_for_people_are_also_there_in_bytes() {
    for fields in all_lists() {
        for size in fields.iter().filter_map(|field| field.name.strip_suffix("_human")) {
            assert!(fields.iter().any(|field| field.name == size && field.unit == Bytes), "{size}");
        }
    }
}
