//! What ends a check early, and the verdict. Pure.

use std::collections::BTreeSet;
use std::io;

use super::comparing::Comparer;
use super::requests::{Refusals, Request};
use super::servers::Module;
use crate::replies::counted;

/// A list is cut after this many items.
const LISTED_MAX: usize = 10;

pub type Result<T> = std::result::Result<T, Stop>;

pub enum Stop {
    /// The module does not replicate exactly.
    Found(Finding),
    /// The check cannot go on.
    Failed(String),
}

impl From<String> for Stop {
    fn from(why: String) -> Stop {
        Stop::Failed(why)
    }
}

impl From<io::Error> for Stop {
    fn from(error: io::Error) -> Stop {
        Stop::Failed(format!("A temporary server has failed: {error}."))
    }
}

pub struct Finding {
    summary: String,
    details: Vec<String>,
}

impl Finding {
    pub fn stop<T>(summary: String, details: Vec<String>) -> Result<T> {
        Err(Stop::Found(Finding { summary, details }))
    }

    pub fn text(&self) -> String {
        let details =
            String::from_iter(self.details.iter().flat_map(|it| it.lines()).map(|it| format!("  {it}\n")));
        format!(
            "{}\n{details}The module does not replicate exactly. Do not name it in group-trust-module.",
            self.summary
        )
    }
}

/// The first items, and the number of the others.
pub fn shortened(mut items: Vec<String>) -> Vec<String> {
    if items.len() > LISTED_MAX {
        let others = items.split_off(LISTED_MAX).len();
        items.push(format!("and {others} more"));
    }
    items
}

/// For a check that has found no difference. It first names all that the check does not cover.
pub fn verdict(module: &Module, requests: &[Request], refusals: &Refusals, comparer: &Comparer) -> String {
    let mut lines = Vec::from_iter(untried(module, requests));
    let refused =
        refusals.iter().map(|(index, error)| format!("Refused: {} ({error})", requests[*index].title()));
    lines.extend(shortened(refused.collect()));
    let late = comparer
        .perhaps_late
        .iter()
        .map(|it| format!("Perhaps replicated too late, or for an earlier request, {it}"));
    lines.extend(shortened(late.collect()));
    lines.extend(comparer.not_compared.iter().map(|(name, keys)| {
        format!(
            "Not compared: the values of {} of the type {name}. The type has no digest callback, and may save equal values \
             differently.",
            counted(keys.len(), "key")
        )
    }));
    if let count @ 1.. = comparer.expired.len() {
        lines.push(format!(
            "Not compared throughout: {} that expired during the check.",
            counted(count, "key")
        ));
    }
    let is_all_compared =
        comparer.not_compared.is_empty() && comparer.expired.is_empty() && comparer.perhaps_late.is_empty();
    lines.push(match is_all_compared {
        true => format!("The module {} replicates these requests exactly.", module.name),
        false => format!(
            "The module {} replicates these requests exactly, as far as they could be compared.",
            module.name
        ),
    });
    lines.join("\n")
}

fn untried(module: &Module, requests: &[Request]) -> Option<String> {
    let sent = BTreeSet::from_iter(requests.iter().flat_map(Request::command_names));
    let untried = Vec::from_iter(module.writing_commands.difference(&sent).cloned());
    (!untried.is_empty())
        .then(|| format!("Not tried, although they may write: {}.", shortened(untried).join(", ")))
}
