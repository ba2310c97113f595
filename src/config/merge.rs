//! Writes some lines into redis.conf, and changes no other: an operator may have edited the file for the next start.
//!
//! New lines come last, so that they win over included files. UTF-16 becomes UTF-8.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use seawall_base::text::lines;

use super::rewrite::{LOADMODULE, OF_MODULES, Subject, USER, subject_of};
use super::store::Config;
use crate::acl::DEFAULT;

const ROLE: Subject = ("replicaof", Vec::new());

/// The lines of each parameter and user.
type Lines = BTreeMap<Subject, Vec<Vec<u8>>>;

/// A server's configuration and its file, as they were when the server last read or wrote each line. A difference in the
/// first is a change by a command, and one in the second an edit.
#[derive(Clone)]
pub struct Baseline {
    running: Lines,
    file: Lines,
}

impl Baseline {
    /// The baseline of a configuration whose file has this text.
    pub fn new(config: &Config, file: &[u8]) -> Baseline {
        Baseline { running: by_subject(&config.rewrite_all(b"")), file: by_subject(file) }
    }

    /// The text `old` with the server's role.
    pub fn merge_role(&mut self, config: &Config, old: &[u8]) -> Vec<u8> {
        self.merge(&Baseline::new(config, old), &[ROLE].into(), old)
    }

    /// The text `old` with the server's role, and with what commands have changed, unless its lines have been edited.
    pub fn merge_changes(&mut self, config: &Config, old: &[u8]) -> Vec<u8> {
        let present = Baseline::new(config, old);
        let unedited =
            &differences(&self.running, &present.running) - &differences(&self.file, &present.file);
        // The parameter of a module whose line has been removed would stop the next start.
        let has_other_modules = differences(&self.file, &present.file).iter().any(|it| it.0 == LOADMODULE);
        let safe = unedited.into_iter().filter(|it| it.0 != OF_MODULES || !has_other_modules);
        self.merge(&present, &safe.chain([ROLE]).collect(), old)
    }

    /// The parameters that commands have changed, and whose values in this text differ from the server's.
    pub fn unsaved(&self, config: &Config, file: &[u8]) -> BTreeSet<&'static str> {
        let present = Baseline::new(config, file);
        let unsaved =
            &differences(&self.running, &present.running) & &differences(&present.file, &present.running);
        unsaved.into_iter().map(|(name, _)| name).collect()
    }

    fn merge(&mut self, present: &Baseline, subjects: &BTreeSet<Subject>, old: &[u8]) -> Vec<u8> {
        let mut text = without(subjects, old);
        for subject in subjects {
            let lines = present.running.get(subject).cloned().unwrap_or_default();
            lines.iter().for_each(|line| append(&mut text, line));
            self.running.insert(subject.clone(), lines.clone());
            self.file.insert(subject.clone(), lines);
        }
        text
    }
}

/// `requirepass` and the default user set the same password, so an edit of one must keep both from being written.
fn subject(line: &[u8]) -> Option<Subject> {
    let subject = subject_of(line.trim_ascii())?;
    Some(if subject.0 == USER && subject.1 == DEFAULT { ("requirepass", Vec::new()) } else { subject })
}

fn by_subject(text: &[u8]) -> Lines {
    let (text, mut all) = (decoded(text), Lines::new());
    for (subject, line) in lines::lines(&text).filter_map(|line| Some((subject(line)?, line))) {
        all.entry(subject).or_default().push(line.trim_ascii().to_vec());
    }
    all
}

fn differences(one: &Lines, other: &Lines) -> BTreeSet<Subject> {
    let differs = |it: &&Subject| one.get(*it).into_iter().flatten().ne(other.get(*it).into_iter().flatten());
    one.keys().chain(other.keys()).filter(differs).cloned().collect()
}

fn without(subjects: &BTreeSet<Subject>, text: &[u8]) -> Vec<u8> {
    let is_in_line =
        |byte: &u8, next: &u8| *byte != b'\n' && (*byte != b'\r' || matches!(next, b'\r' | b'\n'));
    let stays =
        |with_end: &&[u8]| !lines::lines(with_end).filter_map(subject).any(|it| subjects.contains(&it));
    decoded(text).chunk_by(is_in_line).filter(stays).flatten().copied().collect()
}

/// Adds a line, which ends as the text's first line does.
fn append(text: &mut Vec<u8>, line: &[u8]) {
    let first = text.split_inclusive(|byte| *byte == b'\n').next().unwrap_or_default();
    let end: &[u8] = if first.ends_with(b"\r\n") { b"\r\n" } else { b"\n" };
    if !matches!(text.last(), None | Some(b'\n' | b'\r')) {
        text.extend(end);
    }
    text.extend([line, end].concat());
}

fn decoded(text: &[u8]) -> Cow<'_, [u8]> {
    lines::decode(text).unwrap_or(Cow::Borrowed(text))
}
