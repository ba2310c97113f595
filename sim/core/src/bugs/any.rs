//! An injected bug of either table.
//!
//! Programs match on all variants of [`Bug`], so that enum cannot grow, and the settings of a run can name only its bugs.
//! A bug of `added_rows.rs` is therefore chosen for the whole process, as `--bug` does.

use std::sync::OnceLock;

use seawall_config::Config;
use seawall_node::Faults;

use super::added_rows::ADDED_ROWS;
use super::rows::ROWS;
use super::{Bug, Injection, Row};
use crate::events::Finding;
use crate::options::Lies;
use crate::variation::Feature;

/// The bug of all runs whose settings name none.
static CHOSEN: OnceLock<AnyBug> = OnceLock::new();

/// An injected bug, by its place among the rows of both tables.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AnyBug(usize);

impl AnyBug {
    pub(super) const COUNT: usize = ROWS.len() + ADDED_ROWS.len();

    pub fn all() -> impl Iterator<Item = AnyBug> {
        (0..AnyBug::COUNT).map(AnyBug)
    }

    pub fn of(bug: Bug) -> AnyBug {
        AnyBug(bug as usize)
    }

    pub fn find(name: &str) -> Option<AnyBug> {
        AnyBug::all().find(|bug| bug.name() == name)
    }

    /// The bug of a run that has `named` in its settings.
    pub fn of_run(named: Option<Bug>) -> Option<AnyBug> {
        named.map(AnyBug::of).or(CHOSEN.get().copied())
    }

    /// Returns what the settings of a run must name to get this bug. If they cannot name it, all later runs of this
    /// process get it.
    pub fn choose(self) -> Option<Bug> {
        let named = Bug::ALL.get(self.0).copied();
        if named.is_none() {
            assert_eq!(*CHOSEN.get_or_init(|| self), self, "a process has at most one bug of the added rows");
        }
        named
    }

    pub(super) fn index(self) -> usize {
        self.0
    }

    pub(super) fn row(self) -> &'static Row {
        ROWS.get(self.0).unwrap_or_else(|| &ADDED_ROWS[self.0 - ROWS.len()])
    }

    pub fn name(self) -> &'static str {
        self.row().name
    }

    pub fn about(self) -> &'static str {
        self.row().about
    }

    /// The scenario that can find it.
    pub fn scenario(self) -> &'static str {
        self.row().scenario
    }

    /// Whether this finding comes from a check that the bug's row names, by its name or by a part of its message.
    pub fn is_shown_by(self, finding: &Finding) -> bool {
        self.row()
            .symptoms
            .iter()
            .any(|symptom| *symptom == finding.rule.name || finding.text.contains(symptom))
    }

    pub(super) fn lies(self) -> Lies {
        let mut lies = Lies::default();
        if let Injection::Disk(inject) = self.row().injection {
            inject(&mut lies);
        }
        lies
    }

    pub(crate) fn faults(self) -> Faults {
        let mut switches = Faults { simulated_scripts: true, ..Faults::default() };
        if let Injection::Switch(inject) = self.row().injection {
            inject(&mut switches);
        }
        switches
    }

    pub(crate) fn configure(self, config: &mut Config) {
        if let Injection::Setting(inject) = self.row().injection {
            inject(config);
        }
    }

    /// Whether the `injected!` line with this name is on now.
    pub(crate) fn has_line(self, name: &str) -> bool {
        match self.row().injection {
            Injection::Line | Injection::LineOf(_) => name == self.name(),
            Injection::LineNamed(line) => name == line,
            Injection::LineWithin(line, commands) => {
                name == line && commands.contains(&crate::replies::running())
            }
            _ => false,
        }
    }

    /// The feature that a run needs to meet it.
    pub(crate) fn feature(self) -> Option<Feature> {
        if let Injection::LineOf(feature) = self.row().injection { Some(feature) } else { None }
    }
}
