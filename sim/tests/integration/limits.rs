//! The manual names an invariant for each rule, and each of those exists.

use std::path::Path;

const PROMISES: &str = include_str!("../../../docs/promises.md");
const CHECKS: &str = include_str!("../../../docs/testing/checks.md");
const RULES: &str = include_str!("../../core/src/invariant/rule.rs");

/// The cells of the first table below a heading.
fn table(page: &'static str, heading: &str) -> Vec<Vec<&'static str>> {
    let lines = page.lines().skip_while(|line| *line != heading).skip_while(|line| !line.starts_with('|'));
    let rows = lines.take_while(|line| line.starts_with('|')).skip(2);
    let rows: Vec<_> = rows.map(|row| row.trim_matches('|').split('|').map(str::trim).collect()).collect();
    assert!(!rows.is_empty(), "there is no table below {heading}");
    rows
}

fn rules() -> Vec<Vec<&'static str>> {
    table(CHECKS, "## The rules and their invariants")
}

fn quoted(cell: &str) -> impl Iterator<Item = &str> {
    cell.split('`').skip(1).step_by(2)
}

/// The names in the rows of `rule.rs`.
fn limits() -> Vec<&'static str> {
    let rows = RULES.split_once("\nrules! {").unwrap().1;
    rows.split("(\"").skip(1).filter_map(|row| row.split('"').next()).collect()
}

/// All sources below a directory, without white space.
#[allow(clippy::disallowed_methods, reason = "a test that reads the sources")]
fn sources(path: &Path) -> String {
    match std::fs::read_dir(path) {
        Ok(entries) => entries.map(|entry| sources(&entry.unwrap().path())).collect(),
        Err(_) => std::fs::read_to_string(path).unwrap_or_default().split_whitespace().collect(),
    }
}

/// The words of a cell, without the targets of its links.
fn words(cell: &str) -> String {
    let outside = cell
        .split("](")
        .enumerate()
        .map(|(i, part)| if i == 0 { part } else { part.split_once(')').unwrap().1 });
    outside.collect::<String>().replace('[', "")
}

#[test]
fn each_rule_names_invariants_and_scenarios_that_exist() {
    let (code, limits) = (
        ["src", "core/src"]
            .map(|folder| sources(&Path::new(env!("CARGO_MANIFEST_DIR")).join(folder)))
            .concat(),
        limits(),
    );
    let exists = |name: &str| limits.contains(&name) || code.contains(&format!("Rule::new(\"{name}\""));
    for row in rules() {
        assert!(quoted(row[1]).count() > 0 && quoted(row[1]).all(exists), "{row:?}");
        assert!(quoted(row[2]).all(|name| seawall_sim::scenario::find(name).is_some()), "{row:?}");
    }
}

#[test]
fn each_rule_that_redis_does_not_have_is_listed() {
    for promised in table(PROMISES, "## Rules that Redis does not have") {
        let rule = words(promised[0]);
        assert!(rules().iter().any(|row| row[0] == rule), "docs/testing/checks.md lacks the rule '{rule}'");
    }
}

#[test]
fn each_limit_is_in_the_manual() {
    assert!(limits().len() > 30);
    for name in limits() {
        assert!(rules().iter().any(|row| quoted(row[1]).any(|listed| listed == name)), "{name} has no rule");
        assert!(CHECKS.contains(&format!("\n| `{name}` |")), "{name} is not described");
    }
}
