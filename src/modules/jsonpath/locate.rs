//! The locations of matches, for writes.

use std::borrow::Cow;

use crate::error::SelectError;
use crate::limits::Budget;
use crate::node::{Located, Node, Step, View};
use crate::search::{Edge, Search, Walk, follow};
use crate::syntax::{Dialect, Segment, Selector};

/// What a write needs for a match beside its location: its places in lists, its result, and its part of the reply.
const MATCH_BYTES: usize = 128;
/// What a write does at each level of a location beside the look-up: sorting, and storing the changed child.
const STEPS_PER_LEVEL: usize = 12;

pub(crate) fn plain<'p, 'd, N: Node<'d>>(
    segments: &'p [Segment<'_>],
    root: N,
    dialect: Dialect,
) -> Option<Located<'p, N>> {
    let mut found = Located { node: root, steps: Vec::with_capacity(segments.len()) };
    for segment in segments {
        let (edge, child) = follow(found.node, &segment.first, dialect, &mut Budget::unlimited())?;
        found.node = child;
        found.steps.push(step_of(edge)?);
    }
    Some(found)
}

pub(crate) fn all<'d, N: Node<'d>>(
    search: &mut Search<'d, N>,
    segments: &'d [Segment<'d>],
    root: N,
) -> Result<Vec<Located<'static, N>>, SelectError> {
    if search.dialect == Dialect::Valkey && !is_known_in_valkey(segments) {
        return Err(SelectError::UnknownEffect);
    }
    let (mut walk, mut found) = (Walk::new(segments, root, root, search.dialect), Vec::new());
    while let Some(node) = search.next_match(&mut walk)? {
        if search.dialect != Dialect::Redis8_0 || !is_missed(&walk)? {
            found.push(Located { node, steps: steps_of(&walk, &mut search.budget)? });
        }
        search.budget.step()?;
    }
    Ok(found)
}

/// Valkey reads `[*][?...]` as one selector, unlike `.*[?...]`. Its slices in reverse have other ends.
fn is_known_in_valkey(segments: &[Segment<'_>]) -> bool {
    !segments
        .windows(2)
        .any(|it| matches!((&it[0].first, &it[1].first), (Selector::Wildcard, Selector::Filter(_))))
        && !segments.iter().any(|it| matches!(it.first, Selector::Slice(slice) if slice.step < 0))
}

/// Old RedisJSON takes the position of a member that a filter selects for its name. So a write misses it, or hits a member
/// whose name is a number. Which one cannot be told, since members have another order there.
fn is_missed<'d, N: Node<'d>>(walk: &Walk<'d, N>) -> Result<bool, SelectError> {
    let filtered = walk.frames.iter().find(|it| it.condition.is_some() && it.node.view() == View::Object);
    let Some(object) = filtered.map(|it| it.node) else { return Ok(false) };
    // A wide object is not searched for each of its matches.
    const MEMBERS_MAX: usize = 1000;
    let is_number = |name: &[u8]| !name.is_empty() && name.iter().all(u8::is_ascii_digit);
    let may_hit = object.child_count() > MEMBERS_MAX || object.children().any(|(name, _)| is_number(name));
    if may_hit { Err(SelectError::UnknownEffect) } else { Ok(true) }
}

fn step_of(edge: Edge<'_>) -> Option<Step<'_>> {
    match edge {
        Edge::Index(index) => Some(Step::Index(index)),
        Edge::Name(name) => Some(Step::Name(Cow::Borrowed(name))),
        Edge::Itself => None,
    }
}

fn steps_of<'d, N: Node<'d>>(
    walk: &Walk<'d, N>,
    budget: &mut Budget,
) -> Result<Vec<Step<'static>>, SelectError> {
    let mut steps = Vec::with_capacity(walk.frames.len());
    for frame in &walk.frames {
        let name_bytes = if let Edge::Name(name) = frame.edge { name.len().next_multiple_of(8) } else { 0 };
        budget.allocate(size_of::<Step<'_>>() + name_bytes)?;
        budget.spend(STEPS_PER_LEVEL);
        budget.look_up(frame.node.child_count());
        steps.extend(step_of(frame.edge).as_ref().map(Step::owned));
    }
    budget.allocate(MATCH_BYTES).map(|()| steps)
}
