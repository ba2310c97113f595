//! Which values a write has changed on another server. That includes the faults of its version, since a replica must end
//! with its primary's data.

use std::collections::BTreeSet;

use seawall_engine::Failure;
use seawall_jsonpath::{Budget, Dialect, Located, Node as _, Path, Step, View};

use super::errors::{UNKNOWN_EFFECT, failure, search_failure};
use super::origin::{Origin, Origins};
use crate::stored::Node;

pub type Matches<'p, 'd> = Vec<Located<'p, Node<'d>>>;
type Locations = Vec<Vec<Step<'static>>>;

/// What a write does with its matches. The last three get only the outermost.
#[derive(Clone, Copy)]
pub enum Purpose {
    /// It changes those of one kind.
    Change(fn(View<'_>) -> bool),
    /// It inserts or removes elements of arrays, and so moves the matches inside them.
    Move,
    Merge,
    Replace,
    Delete,
    Clear,
}

impl Purpose {
    pub fn wants(self, view: View<'_>) -> bool {
        match self {
            Purpose::Change(is_wanted) => is_wanted(view),
            Purpose::Move => view == View::Array,
            _ => true,
        }
    }
}

/// Keeps what lies in no other, each once, sorted by location.
pub fn outermost<'p, T>(mut all: Vec<T>, steps: impl Fn(&T) -> &[Step<'p>]) -> Vec<T> {
    all.sort_by(|one, other| steps(one).cmp(steps(other)));
    all.dedup_by(|later, earlier| steps(later).starts_with(steps(earlier)));
    all
}

/// The matches on which all origins agree.
pub fn agreed<'d>(
    origins: Origins,
    path: &Path<'_>,
    root: Node<'d>,
    purpose: Purpose,
) -> Result<Matches<'static, 'd>, Failure> {
    let all = origins.agreed(|origin| changed(found(origin, path, root, purpose)?, origin, purpose))??;
    Ok(all.into_iter().filter_map(|steps| Some(Located { node: root.follow(&steps)?, steps })).collect())
}

fn found(origin: Origin, path: &Path<'_>, root: Node<'_>, purpose: Purpose) -> Result<Locations, Failure> {
    let theirs = Path::parse(path.text(), origin.dialect()).map_err(failure)?;
    // Valkey adds a missing member to each object that the path leads to.
    let may_add = origin == Origin::Valkey && matches!(purpose, Purpose::Replace);
    if theirs.last_step() != path.last_step()
        || may_add && theirs.misses_a_member(root).map_err(search_failure)?
    {
        return Err(UNKNOWN_EFFECT);
    }
    let all = theirs.locate(root, &mut Budget::unlimited()).map_err(search_failure)?;
    let wanted = all.iter().filter(|it| purpose.wants(it.node.view()));
    Ok(wanted.map(|it| it.steps.iter().map(Step::owned).collect()).collect())
}

fn changed(mut all: Locations, origin: Origin, purpose: Purpose) -> Result<Locations, Failure> {
    if let Purpose::Merge = purpose {
        return Ok(all);
    }
    all.sort();
    if origin == Origin::Valkey {
        all.dedup();
    }
    match purpose {
        _ if depends_on_order(&all, origin, purpose) => Err(UNKNOWN_EFFECT),
        Purpose::Change(_) | Purpose::Move => Ok(all),
        Purpose::Delete if origin != Origin::Valkey => Ok(deleted(without_skipped(all, origin)?)),
        Purpose::Replace if !matches!(origin, Origin::Stack2024 | Origin::Valkey) => {
            Ok(outermost(without_skipped(all, origin)?, Vec::as_slice))
        }
        _ => Ok(outermost(all, Vec::as_slice)),
    }
}

/// Whether the effect on these sorted matches depends on the order in which the origin has met them. Deleting the root
/// by a filter is no case that any origin provides for.
fn depends_on_order(all: &Locations, origin: Origin, purpose: Purpose) -> bool {
    let are_nested = || all.windows(2).any(|it| it[0] != it[1] && it[1].starts_with(&it[0]));
    match purpose {
        Purpose::Move => origin < Origin::Redis8_8 && are_nested(),
        Purpose::Replace => origin == Origin::Stack2024 && are_nested(),
        Purpose::Delete if all.first().is_some_and(Vec::is_empty) => true,
        Purpose::Delete => origin == Origin::Stack2024 && all.windows(2).any(|it| it[0] == it[1]),
        _ => false,
    }
}

/// Redis skips a match if its steps, joined by commas, begin with those of another. Until September 2025 that also held
/// for element 10 beside element 1. Since then it errs only for names that have a comma.
fn without_skipped(all: Locations, origin: Origin) -> Result<Locations, Failure> {
    let outer = outermost(all.iter().collect(), |it| it.as_slice());
    let mut texts: Vec<_> = outer.into_iter().map(|it| joined(it)).collect();
    texts.sort();
    if origin.dialect() != Dialect::Redis8_0 {
        let is_known = |start: &[u8]| texts.binary_search_by(|it| it[..].cmp(start)).is_ok();
        let may_err =
            texts.iter().any(|text| memchr::memchr_iter(b',', text).any(|at| is_known(&text[..at])));
        return if may_err { Err(UNKNOWN_EFFECT) } else { Ok(all) };
    }
    texts.dedup_by(|later, earlier| later.starts_with(earlier));
    let kept = BTreeSet::from_iter(texts);
    Ok(all.into_iter().filter(|it| kept.contains(&joined(it))).collect())
}

fn joined(steps: &[Step<'_>]) -> Vec<u8> {
    let text = |step: &Step<'_>| match step {
        Step::Index(index) => index.to_string().into_bytes(),
        Step::Name(name) => name.to_vec(),
    };
    steps.iter().map(text).collect::<Vec<_>>().join(&b',')
}

/// Redis deletes at an index as often as it was matched, so each repetition takes the next element that is left.
fn deleted(mut all: Locations) -> Locations {
    all.sort_by_key(Vec::len);
    for at in 1..all.len() {
        if let [.., earlier, later] = &mut all[..=at]
            && let ([parent @ .., Step::Index(taken)], [other @ .., Step::Index(index)]) =
                (&earlier[..], &mut later[..])
            && parent == other
        {
            *index = (*index).max(taken + 1);
        }
    }
    outermost(all, Vec::as_slice)
}
