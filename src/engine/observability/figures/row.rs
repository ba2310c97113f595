//! The rows of the table: single figures, and families of figures with labels.

use std::borrow::Cow;

use super::{Value, View};

/// A row of a section.
#[derive(Clone, Copy, Debug)]
pub enum Row {
    /// One figure: a line `name:value` of INFO.
    One(Figure),
    /// The same figures of several things: a line of INFO for each thing.
    Each(Family),
}

/// Reads a figure's value from the engine.
pub type Read = for<'a> fn(&View<'a>) -> Value<'a>;

/// A figure: what it is, and how it is read.
#[derive(Clone, Copy, Debug)]
pub struct Figure {
    /// Name, kind and unit.
    pub field: Field,
    /// Reads the value. It is [`Value::Absent`] while the figure does not apply.
    pub read: Read,
    /// For a figure that only Seawall has: what it tells, as `docs/reference/info.md` says it.
    pub own: Option<&'static str>,
}

/// Figures that exist once for each database, replica, command or the like. INFO writes a line for each member
/// of the family: prefix, label and figures, such as `db0:keys=1,expires=0,avg_ttl=0`.
#[derive(Clone, Copy, Debug)]
pub struct Family {
    /// What INFO writes before the label.
    pub prefix: &'static str,
    /// What the label stands for.
    pub label: &'static str,
    /// The figures of each member. A single one may have no name. Texts and states identify the member, so
    /// they can serve as further labels of its numbers.
    pub fields: &'static [Field],
    /// Reads all members that exist at the moment.
    pub read: for<'a> fn(&View<'a>) -> Vec<Member<'a>>,
}

/// A member of a family.
#[derive(Clone, PartialEq, Debug)]
pub struct Member<'a> {
    /// Its label, such as the number of a database.
    pub label: Cow<'a, str>,
    /// A value for each of the family's fields, in their order. The last ones may be missing, but none is absent.
    pub values: Vec<Value<'a>>,
}

/// The description of a figure.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Field {
    /// The name in INFO.
    pub name: &'static str,
    /// What its values mean.
    pub kind: Kind,
    /// The unit of its values.
    pub unit: Unit,
}

/// What the values of a figure mean.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// A number that only grows, until a restart or CONFIG RESETSTAT.
    Counter,
    /// A number that can grow and shrink.
    Gauge,
    /// 0 or 1.
    Flag,
    /// One of a few words, such as `up` and `down`.
    State,
    /// A text or a number that names something, such as a version or a port. Also a size written for people,
    /// which another figure shows in bytes.
    Text,
    /// Percentiles of a distribution.
    Percentiles,
}

/// The unit of a figure.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs)] // the names say it
pub enum Unit {
    /// For flags, states and texts.
    None,
    /// A number of things.
    Count,
    Bytes,
    Days,
    Seconds,
    Milliseconds,
    Microseconds,
    /// 0 to 100.
    Percent,
    /// A quotient, 1 if both parts are equal.
    Ratio,
    PerSecond,
    KibibytesPerSecond,
}

pub(super) const fn counter(name: &'static str, unit: Unit, read: Read) -> Row {
    Row::One(Figure { field: Field { name, kind: Kind::Counter, unit }, read, own: None })
}

pub(super) const fn gauge(name: &'static str, unit: Unit, read: Read) -> Row {
    Row::One(Figure { field: Field { name, kind: Kind::Gauge, unit }, read, own: None })
}

pub(super) const fn flag(name: &'static str, read: Read) -> Row {
    Row::One(Figure { field: Field { name, kind: Kind::Flag, unit: Unit::None }, read, own: None })
}

pub(super) const fn state(name: &'static str, read: Read) -> Row {
    Row::One(Figure { field: Field { name, kind: Kind::State, unit: Unit::None }, read, own: None })
}

pub(super) const fn text(name: &'static str, read: Read) -> Row {
    Row::One(Figure { field: Field { name, kind: Kind::Text, unit: Unit::None }, read, own: None })
}

/// Marks a single figure as one that only Seawall has.
pub(super) const fn own(description: &'static str, mut row: Row) -> Row {
    if let Row::One(figure) = &mut row {
        figure.own = Some(description);
    }
    row
}

/// The value of a figure about something that this server never does.
pub(super) const fn never(_: &View<'_>) -> Value<'static> {
    Value::Whole(0)
}
