//! Reads the figures of INFO from outside the world, so that the server does not notice it.

use seawall_engine::Engine;
use seawall_engine::figures::{Row, SECTIONS, Value, View};
use seawall_runtime::Now;

use crate::bare_engine::apart;
use crate::deployment::{Deployment, Number};

/// What the clocks of a server show.
pub(super) fn now_at(deployment: &Deployment, node: Number) -> Now {
    let (sim, machine) = (deployment.sim(), deployment.id(node));
    Now { mono: sim.monotonic_clock_of(machine), wall: sim.wall_clock_of(machine) }
}

/// Those of these figures that the server has now, with their values. A name that ends in `_` stands for a family.
pub(super) fn read(deployment: &Deployment, node: Number, names: &[&str]) -> Option<Vec<(String, f64)>> {
    let now = now_at(deployment, node);
    deployment.inspect(node, |engine| apart(|| read_from(engine, now, names)))
}

/// Whether a primary has writes that its replicas or its group lack.
pub(crate) fn has_unreplicated_writes(deployment: &Deployment, node: Number) -> bool {
    let found = read(deployment, node, &["unreplicated_bytes", "commit_lag_bytes"]).unwrap_or_default();
    found.iter().any(|(_, bytes)| *bytes > 0.0)
}

/// The reason that a server has given for its last long wait.
pub(crate) fn claimed_reason(deployment: &Deployment, node: Number) -> Option<String> {
    let reason = SECTIONS.iter().flat_map(|section| section.rows).find_map(|row| match row {
        Row::One(figure) if figure.field.name == "last_long_wait_reason" => Some(figure.read),
        _ => None,
    })?;
    let text = |engine: &Engine| reason(&View::new(engine, now_at(deployment, node))).to_string();
    deployment.inspect(node, text).filter(|text| !text.is_empty())
}

fn read_from(engine: &Engine, now: Now, names: &[&str]) -> Vec<(String, f64)> {
    let (view, mut found) = (View::new(engine, now), Vec::new());
    for row in SECTIONS.iter().flat_map(|section| section.rows) {
        match row {
            Row::One(figure) if names.contains(&figure.field.name) => {
                found.extend(number(&(figure.read)(&view)).map(|it| (figure.field.name.to_owned(), it)))
            }
            Row::Each(family) if names.contains(&family.prefix) => {
                found.extend((family.read)(&view).iter().filter_map(|member| {
                    Some((format!("{}{}", family.prefix, member.label), number(member.values.first()?)?))
                }))
            }
            _ => {}
        }
    }
    found
}

/// A text counts as 1.
fn number(value: &Value<'_>) -> Option<f64> {
    match value {
        Value::Absent => None,
        Value::Whole(number) => Some(*number as f64),
        Value::Decimal(number, _) | Value::Percent(number) => Some(*number),
        _ => Some(1.0),
    }
}

/// Whether INFO has a figure or a family of this name. A check of a figure that does not exist could not fail.
#[cfg(test)]
pub(super) fn exists(name: &str) -> bool {
    SECTIONS.iter().flat_map(|section| section.rows).any(|row| match row {
        Row::One(figure) => figure.field.name == name,
        Row::Each(family) => family.prefix == name,
    })
}
