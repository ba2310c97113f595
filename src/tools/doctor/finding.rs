//! What a check returns.

use super::survey::{Examined, Survey};

/// Its number is the exit status.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    Warning = 1,
    /// Data or service are being lost, or one failure is enough for that.
    Danger = 2,
}

impl Severity {
    pub fn danger_if(is_danger: bool) -> Severity {
        if is_danger { Severity::Danger } else { Severity::Warning }
    }
}

#[derive(Clone, Debug, PartialEq, serde::Serialize)]
pub struct Finding {
    pub severity: Severity,
    /// Their addresses.
    pub nodes: Vec<String>,
    pub problem: String,
}

impl Finding {
    pub fn at<'a>(
        nodes: impl IntoIterator<Item = Examined<'a>>,
        severity: Severity,
        problem: impl Into<String>,
    ) -> Finding {
        Finding {
            severity,
            nodes: nodes.into_iter().map(|it| it.address.clone()).collect(),
            problem: problem.into(),
        }
    }
}

pub struct Check {
    /// For `--ignore`, and in the output.
    pub name: &'static str,
    pub run: fn(&Survey) -> Vec<Finding>,
    /// What can be lost.
    pub risk: &'static str,
    pub fix: &'static str,
}

/// Runs a check that looks at one node at a time.
pub fn for_nodes(survey: &Survey, check: impl Fn(Examined) -> Option<(Severity, String)>) -> Vec<Finding> {
    survey
        .nodes()
        .filter_map(|node| check(node).map(|(severity, problem)| Finding::at([node], severity, problem)))
        .collect()
}

/// The first few items, and how many are left out.
pub fn some_of(items: &[String]) -> String {
    const SHOWN_MAX: usize = 8;
    match items.split_at_checked(SHOWN_MAX) {
        Some((first, rest)) if !rest.is_empty() => format!("{} and {} more", first.join(", "), rest.len()),
        _ => items.join(", "),
    }
}

/// Items that differ only in their nodes become one.
pub fn merged<T, K: PartialEq>(
    items: Vec<T>,
    key: fn(&T) -> K,
    nodes: fn(&mut T) -> &mut Vec<String>,
) -> Vec<T> {
    let mut all: Vec<(K, T)> = Vec::new();
    for (own, mut item) in items.into_iter().map(|item| (key(&item), item)) {
        match all.iter_mut().find(|(known, _)| *known == own) {
            Some((_, first)) => nodes(first).append(nodes(&mut item)),
            None => all.push((own, item)),
        }
    }
    let tidied = |(_, mut item): (K, T)| {
        nodes(&mut item).sort();
        nodes(&mut item).dedup();
        item
    };
    all.into_iter().map(tidied).collect()
}
