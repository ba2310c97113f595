//! Where JSON.SET, JSON.MSET and JSON.MERGE put their value.

use seawall_engine::{Call, Failure};
use seawall_jsonpath::{Dialect, Last, Located, Node as _, Path, Step, View};

use super::arguments::value_of;
use super::errors::NOT_AT_ROOT;
use super::matches::Purpose;
use super::rules::{Addition, Rules};
use crate::stored::Node;

const NOT_PLAIN: Failure = Failure::fixed("Err wrong static path");
const NO_ELEMENT: Failure = Failure::fixed("ERR array index out of range");

/// What happens to values that are there.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    Replace,
    /// XX.
    OnlyReplace,
    /// NX.
    OnlyAdd,
    Merge,
}

pub enum Targets<'p> {
    /// Values that exist. If there is none, the command answers null.
    Values(Vec<Vec<Step<'p>>>),
    /// A member that does not exist, in an object that does. Its name is the last step.
    NewMember(Vec<Step<'p>>),
}

impl<'p> Targets<'p> {
    const NONE: Targets<'p> = Targets::Values(Vec::new());

    /// Finds the targets, and checks that the document can take the addition there.
    pub fn find(
        path: &'p Path<'_>,
        root: Node<'_>,
        mode: Mode,
        addition: Addition,
        rules: &Rules,
    ) -> Result<Targets<'p>, Failure> {
        let matches =
            rules.locate(path, root, if mode == Mode::Merge { Purpose::Merge } else { Purpose::Replace })?;
        match (mode, matches.is_empty()) {
            (Mode::OnlyAdd, false) => path.is_plain().then_some(Targets::NONE).ok_or(NOT_PLAIN),
            (Mode::OnlyReplace, true) => Ok(Targets::NONE),
            // The origin has found members by a filter, and then missed them.
            (_, true) if !path.is_plain() && rules.origins.first().dialect() == Dialect::Redis8_0 => {
                Ok(Targets::NONE)
            }
            (_, true) => Targets::new_member(path, root, addition, rules),
            (Mode::Merge, false) => Targets::values(matches, root.memory_bytes(), addition, rules),
            (_, false) => {
                let replaced_bytes: usize = matches.iter().map(|it| it.node.memory_bytes()).sum();
                Targets::values(matches, root.memory_bytes().saturating_sub(replaced_bytes), addition, rules)
            }
        }
    }

    fn values(
        matches: Vec<Located<'p, Node<'_>>>,
        kept_bytes: usize,
        addition: Addition,
        rules: &Rules,
    ) -> Result<Targets<'p>, Failure> {
        rules.admit(addition, &mut matches.iter().map(|it| it.steps.len()), kept_bytes)?;
        Ok(Targets::Values(matches.into_iter().map(|it| it.steps).collect()))
    }

    fn new_member(
        path: &'p Path<'_>,
        root: Node<'_>,
        addition: Addition,
        rules: &Rules,
    ) -> Result<Targets<'p>, Failure> {
        let Last::Name(name) = path.last_step().ok_or(NOT_PLAIN)? else { return Err(NO_ELEMENT) };
        let Some(Located { mut steps, .. }) =
            path.locate_parent(root).filter(|it| it.node.view() == View::Object)
        else {
            return Ok(Targets::NONE);
        };
        steps.push(Step::Name(name.into()));
        rules.admit(addition.and_name(name), &mut [steps.len()].into_iter(), root.memory_bytes())?;
        Ok(Targets::NewMember(steps))
    }

    /// Checks that a missing key can be created.
    pub fn of_missing_key(
        path: &Path<'_>,
        addition: Addition,
        rules: &Rules,
    ) -> Result<Targets<'p>, Failure> {
        path.is_root().then_some(()).ok_or(NOT_AT_ROOT)?;
        rules.admit(addition, &mut [0].into_iter(), 0)?;
        Ok(Targets::Values(vec![Vec::new()]))
    }

    pub fn is_empty(&self) -> bool {
        matches!(self, Targets::Values(values) if values.is_empty())
    }
}

/// Checks the word after FORMAT, which names the format of the value.
pub fn check_format(call: &Call<'_>, option_at: usize, command: &str) -> Result<(), Failure> {
    match value_of(call, option_at, command)? {
        b"JSON" | b"STRING" => Ok(()),
        _ => Err(Failure::fixed("ERR wrong format")),
    }
}
