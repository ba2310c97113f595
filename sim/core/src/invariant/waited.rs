//! Invariant: WAIT never counts a replica that does not have the write.

use crate::events::Rule;
use crate::loadable::elements_of;
use seawall_checker::durability::Effect;
use seawall_data::keyspace::{ObjectRef, Value};
use seawall_data::types::list::End;
use seawall_data::types::stream::StreamId;
use seawall_engine::Engine;

pub(super) const WAIT_COUNT: Rule =
    Rule::new("wait-count", "WAIT counts only replicas that have the write.").of("P6");

/// Whether a node holds a write.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Found {
    There,
    Missing,
    /// It cannot be known: the node was down or had a full resync in the meantime, or the value may have been
    /// overwritten.
    Unknown,
}

/// Whether a node holds a write. Only appended elements are looked for, since no client removes them.
pub(super) fn holds(engine: &Engine, db: usize, effects: &[Effect]) -> Found {
    let appended = effects.iter().find_map(|effect| match effect {
        Effect::Append { key, element } => Some((key, element)),
        _ => None,
    });
    let (Some((key, element)), Some(_)) = (appended, engine.keyspace.databases.get(db)) else {
        return Found::Unknown;
    };
    let entry = crate::bare_engine::stored(engine, db, key);
    let is_there = match entry.as_ref().map(|it| it.entry().value()) {
        Some(Value::Object(ObjectRef::Set(set))) => set.contains(element),
        Some(Value::Object(ObjectRef::SortedSet(set))) => set.score(element).is_some(),
        Some(Value::Object(ObjectRef::Stream(stream))) => {
            let mut is_there = false;
            stream.log().visit(StreamId::MIN..=StreamId::MAX, usize::MAX, |entry| {
                is_there |= entry.words().last().is_some_and(|word| word.to_vec() == *element)
            });
            is_there
        }
        Some(Value::Object(ObjectRef::List(list))) => {
            let mut is_there = false;
            // The latest elements are near the end.
            list.take(End::Back, 0, usize::MAX, |item| is_there |= item.to_vec() == *element);
            is_there
        }
        Some(Value::Object(ObjectRef::Module(value))) => {
            elements_of(value).is_some_and(|it| it.contains(element))
        }
        _ => false,
    };
    if is_there { Found::There } else { Found::Missing }
}

pub(super) fn check(others: &[Found], counted: i64) -> Result<(), String> {
    let possible = others.iter().filter(|found| **found != Found::Missing).count() as i64;
    if counted <= possible {
        return Ok(());
    }
    Err(format!("WAIT counts {counted} replicas, and {possible} at most can have the write"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_who_has_it_is_counted() {
        use Found::{Missing, There, Unknown};
        assert!(check(&[There, Missing, Unknown], 2).is_ok());
        assert!(check(&[There, Missing, Missing], 2).is_err());
    }
}
