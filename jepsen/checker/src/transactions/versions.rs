//! Determines the versions of each list: the order of appends that reads show, and what reads cannot have
//! seen.
//!
//! A list only grows. So the longest list that was read holds the order of all appends that were seen, and
//! every other read is a first part of it. Appends that were acknowledged and never seen come after it. If
//! reads disagree, only the part on which they agree is certain, and everything else comes after that.

use super::anomaly::{Findings, Kind};
use super::explain;
use super::log::{Key, Log, Malformed, MicroOp, Transaction};
use crate::durability::Fate;
use crate::history::Moment;

/// Stands for a writer that was refused, or that does not exist.
pub(super) const NOBODY: u32 = u32::MAX;

/// An append.
struct Append {
    element: i64,
    by: u32,
    /// Whether it is its transaction's last append to this list. Other transactions must see all of them or
    /// none.
    is_last: bool,
    /// The number of the last examined list that shows it; 0 if there is none.
    seen_in: u32,
}

/// One element of the longest list.
#[derive(Clone, Copy, Debug)]
pub(super) struct Version {
    /// The transaction that appended it, or [`NOBODY`].
    pub(super) by: u32,
    is_last: bool,
}

/// What is known about one list.
#[derive(Debug, Default)]
pub(super) struct Line<'a> {
    /// The certain part: the longest list that was read, as far as all reads agree on it.
    pub(super) list: &'a [i64],
    /// The writers of its elements.
    pub(super) versions: Vec<Version>,
    /// Executed transactions with appends after the certain part, sorted.
    pub(super) later: Vec<u32>,
    /// Length of the part on which all reads agree.
    agreed: usize,
    /// The transaction that read the longest list.
    reader: u32,
    /// Anomalies of its elements: for each kind the first position.
    strange: Vec<(usize, Kind)>,
    /// The read that began last, and when it began.
    latest: Option<(Moment, u32)>,
}

/// What is known about all lists.
pub(super) struct Versions<'a> {
    /// The lists, by key.
    pub(super) lines: Vec<Line<'a>>,
    /// Which transactions are certain to have been executed.
    pub(super) is_done: Vec<bool>,
}

/// Examines all reads, notes their anomalies, and determines the versions.
pub(super) fn infer<'a>(log: &'a Log, findings: &mut Findings) -> Result<Versions<'a>, Malformed> {
    let mut examiner = Examiner { log, appends: appends(log)?, examined: 0 };
    let mut lines = longest(log);
    for (key, line) in lines.iter_mut().enumerate() {
        (line.versions, line.strange) = examiner.examine(key, line.list);
        let duplicate = line.strange.iter().find(|(_, kind)| *kind == Kind::Duplicate);
        line.agreed = duplicate.map_or(line.list.len(), |(position, _)| *position);
    }
    for (position, transaction) in acknowledged(log) {
        for (key, list) in transaction.found() {
            let line = &mut lines[key.index()];
            line.latest = line.latest.max(Some((transaction.invoked, position)));
            examiner.judge(line, Read { key, list, by: position }, findings);
        }
    }
    examiner.find_lost(&lines, findings);
    let is_done = examiner.done();
    for (line, appends) in lines.iter_mut().zip(&examiner.appends) {
        line.keep_certain_part(appends, &is_done);
    }
    Ok(Versions { lines, is_done })
}

impl Line<'_> {
    /// Reduces the list to its certain part, and finds the later writers.
    fn keep_certain_part(&mut self, appends: &[Append], is_done: &[bool]) {
        let is_torn = self.agreed < self.list.len();
        self.list = &self.list[..self.agreed];
        self.versions.truncate(self.agreed);
        let mut agreed: Vec<i64> = if is_torn { self.list.to_vec() } else { Vec::new() };
        agreed.sort_unstable();
        let is_later = |append: &&Append| match is_torn {
            true => agreed.binary_search(&append.element).is_err(),
            false => append.seen_in == 0,
        };
        let later = appends.iter().filter(is_later).map(|append| append.by);
        self.later = later.filter(|by| is_done[*by as usize]).collect();
        self.later.sort_unstable();
        self.later.dedup();
    }
}

/// Acknowledged transactions with their positions.
pub(super) fn acknowledged(log: &Log) -> impl Iterator<Item = (u32, &Transaction)> {
    let all = (0..).zip(log.transactions());
    all.filter(|(_, transaction)| transaction.fate == Fate::Acknowledged)
}

/// All appends by key, sorted by element.
fn appends(log: &Log) -> Result<Vec<Vec<Append>>, Malformed> {
    let mut appends: Vec<Vec<Append>> = (0..log.key_count()).map(|_| Vec::new()).collect();
    for (by, transaction) in (0..).zip(log.transactions()) {
        for op in &transaction.ops {
            if let MicroOp::Append(key, element) = *op {
                let all = &mut appends[key.index()];
                if let Some(before) = all.last_mut().filter(|before| before.by == by) {
                    before.is_last = false;
                }
                all.push(Append { element, by, is_last: true, seen_in: 0 });
            }
        }
    }
    for (key, all) in (0..).zip(&mut appends) {
        all.sort_unstable_by_key(|append| append.element);
        if let Some(pair) = all.windows(2).find(|pair| pair[0].element == pair[1].element) {
            let key = log.name(Key(key)).to_owned();
            return Err(Malformed::AppendedTwice { key, element: pair[0].element });
        }
    }
    Ok(appends)
}

/// For each key, the longest list that was read.
fn longest(log: &Log) -> Vec<Line<'_>> {
    let mut lines: Vec<Line<'_>> = (0..log.key_count()).map(|_| Line::default()).collect();
    for (reader, transaction) in acknowledged(log) {
        for (key, list) in transaction.found() {
            let line = &mut lines[key.index()];
            if list.len() > line.list.len() {
                line.list = list;
                line.reader = reader;
            }
        }
    }
    lines
}

/// One read of one list.
#[derive(Clone, Copy)]
struct Read<'a> {
    key: Key,
    list: &'a [i64],
    by: u32,
}

/// Compares reads with appends.
struct Examiner<'a> {
    log: &'a Log,
    appends: Vec<Vec<Append>>,
    /// Number of lists examined so far.
    examined: u32,
}

impl Examiner<'_> {
    /// The writers of a list's elements, and for each kind of anomaly its first position.
    fn examine(&mut self, key: usize, list: &[i64]) -> (Vec<Version>, Vec<(usize, Kind)>) {
        self.examined += 1;
        let mut strange: Vec<(usize, Kind)> = Vec::new();
        let mut versions = Vec::with_capacity(list.len());
        let all = &mut self.appends[key];
        for (position, element) in list.iter().enumerate() {
            let found = all.binary_search_by_key(element, |append| append.element);
            let append = found.ok().map(|index| &mut all[index]);
            let is_refused = |by: u32| self.log.transactions()[by as usize].fate == Fate::Refused;
            let kind = match &append {
                None => Some(Kind::Unwritten),
                Some(append) if append.seen_in == self.examined => Some(Kind::Duplicate),
                Some(append) if is_refused(append.by) => Some(Kind::AbortedRead),
                Some(_) => None,
            };
            if let Some(kind) = kind.filter(|kind| !strange.iter().any(|(_, known)| known == kind)) {
                strange.push((position, kind));
            }
            versions.push(match append {
                Some(append) => {
                    append.seen_in = self.examined;
                    let by = if is_refused(append.by) { NOBODY } else { append.by };
                    Version { by, is_last: append.is_last }
                }
                None => Version { by: NOBODY, is_last: true },
            });
        }
        (versions, strange)
    }

    /// Notes the anomalies of a read.
    fn judge(&mut self, line: &mut Line, read: Read, findings: &mut Findings) {
        if line.list.starts_with(read.list) {
            let last = read.list.len().checked_sub(1).map(|last| line.versions[last]);
            self.note(&line.strange, last, read, findings);
            return;
        }
        let pairs = line.list.iter().zip(read.list);
        line.agreed = line.agreed.min(pairs.take_while(|(one, other)| one == other).count());
        let (versions, strange) = self.examine(read.key.index(), read.list);
        self.note(&strange, versions.last().copied(), read, findings);
        let (log, reader) = (self.log, line.reader);
        findings.note(Kind::IncompatibleOrder, read.list.len(), || {
            let reason = explain::incompatible(log, read.key, (read.by, read.list), (reader, line.list));
            explain::example(log, &one_or_two(reader, Some(read.by)), &[read.key], &[reason])
        });
    }

    /// Notes elements that a read must not show. `strange` holds their positions. `last` is the last element,
    /// which must be its transaction's last append.
    fn note(&self, strange: &[(usize, Kind)], last: Option<Version>, read: Read, findings: &mut Findings) {
        let log = self.log;
        for &(position, kind) in strange.iter().filter(|(position, _)| *position < read.list.len()) {
            findings.note(kind, read.list.len(), || {
                let element = read.list[position];
                let writer = self.writer(read.key, element);
                let reason = explain::element(log, kind, read.key, element, read.by, writer);
                explain::example(log, &one_or_two(read.by, writer), &[read.key], &[reason])
            });
        }
        if let (Some(last), Some(&element)) = (last, read.list.last())
            && last.by != NOBODY
            && last.by != read.by
            && !last.is_last
        {
            findings.note(Kind::IntermediateRead, read.list.len(), || {
                let kind = Kind::IntermediateRead;
                let reason = explain::element(log, kind, read.key, element, read.by, Some(last.by));
                explain::example(log, &[last.by, read.by], &[read.key], &[reason])
            });
        }
    }

    fn writer(&self, key: Key, element: i64) -> Option<u32> {
        let all = &self.appends[key.index()];
        all.binary_search_by_key(&element, |append| append.element).ok().map(|index| all[index].by)
    }

    /// Notes acknowledged appends that were never seen, although the list was read afterwards.
    fn find_lost(&self, lines: &[Line], findings: &mut Findings) {
        for ((key, line), appends) in (0..).zip(lines).zip(&self.appends) {
            let Some((began, reader)) = line.latest else { continue };
            for append in appends.iter().filter(|append| append.seen_in == 0) {
                let over = self.log.transactions()[append.by as usize].over();
                if over.is_some_and(|over| over < began) {
                    findings.note(Kind::LostAppend, line.list.len(), || {
                        let (kind, writer) = (Kind::LostAppend, Some(append.by));
                        let reason =
                            explain::element(self.log, kind, Key(key), append.element, reader, writer);
                        explain::example(self.log, &[append.by, reader], &[Key(key)], &[reason])
                    });
                }
            }
        }
    }

    /// Which transactions were executed: those that were acknowledged, and those with an append that was
    /// seen.
    fn done(&self) -> Vec<bool> {
        let transactions = self.log.transactions();
        let mut is_done: Vec<bool> =
            transactions.iter().map(|transaction| transaction.fate == Fate::Acknowledged).collect();
        for append in self.appends.iter().flatten().filter(|append| append.seen_in > 0) {
            let position = append.by as usize;
            is_done[position] = transactions[position].fate != Fate::Refused;
        }
        is_done
    }
}

fn one_or_two(reader: u32, writer: Option<u32>) -> Vec<u32> {
    let other = writer.filter(|writer| *writer != reader);
    other.into_iter().chain([reader]).collect()
}
