//! The options that name the files of results, and writing these files.
#![allow(clippy::disallowed_methods, reason = "the edge of a tool that writes files")]

use std::path::{Path, PathBuf};

use clap::Args;

use crate::results::Results;
use crate::{json, junit};

// A doc comment here would become the description of each command that has these options.
#[derive(Clone, Debug, Default, Args)]
#[allow(missing_docs, reason = "see above")]
pub struct Files {
    /// Write a page with a track for each node into this file
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    /// Write the results as JUnit XML into this file: a case for each scenario and promise
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Write the results as JSON into this file
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

impl Files {
    /// Creates the directories of the files, so that a wrong path is refused before a long run.
    pub fn prepare(&self) -> Result<(), String> {
        let all = [("--report", &self.report), ("--junit", &self.junit), ("--json", &self.json)];
        let given: Vec<(&str, &PathBuf)> =
            all.into_iter().filter_map(|(name, path)| Some((name, path.as_ref()?))).collect();
        given.iter().enumerate().try_for_each(|(place, (option, path))| {
            match given[..place].iter().find(|(_, other)| other == path) {
                Some((other, _)) => Err(format!("{other} and {option} name the same file")),
                None => prepare(path).map_err(|why| format!("{option} {}: {why}", path.display())),
            }
        })
    }

    /// The paths of the files that are wanted.
    pub fn paths(&self) -> impl Iterator<Item = &PathBuf> {
        [&self.report, &self.junit, &self.json].into_iter().flatten()
    }

    /// Whether any file is wanted.
    pub fn wants_any(&self) -> bool {
        self.wants_page() || self.junit.is_some() || self.json.is_some()
    }

    /// Whether `--report` was given.
    pub fn wants_page(&self) -> bool {
        self.report.is_some()
    }

    /// Writes the page, if one is wanted.
    pub fn save_page(&self, page: impl FnOnce() -> String) -> Result<(), String> {
        save(&self.report, page)
    }

    /// Writes the results in each form that is wanted.
    pub fn save_results(&self, results: impl Fn() -> Results) -> Result<(), String> {
        save(&self.junit, || junit::write(&results()))?;
        save(&self.json, || json::write(&results()))
    }

    /// The words of a command line without these options, so that repeating it overwrites no results.
    pub fn without_options(words: impl IntoIterator<Item = String>) -> Vec<String> {
        let (mut words, mut kept) = (words.into_iter(), Vec::new());
        while let Some(word) = words.next() {
            match word.split('=').next() {
                Some("--report" | "--junit" | "--json") if word.contains('=') => {}
                Some("--report" | "--junit" | "--json") => drop(words.next()),
                _ => kept.push(word),
            }
        }
        kept
    }
}

fn prepare(path: &Path) -> Result<(), String> {
    if path.is_dir() {
        return Err("this is a directory".into());
    }
    path.parent()
        .map_or(Ok(()), std::fs::create_dir_all)
        .map_err(|e| format!("cannot create its directory: {e}"))
}

fn save(path: &Option<PathBuf>, text: impl FnOnce() -> String) -> Result<(), String> {
    let Some(path) = path else { return Ok(()) };
    std::fs::write(path, text()).map_err(|e| format!("{}: {e}", path.display()))
}
