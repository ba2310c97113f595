//! The gap file of an AOF: for which seconds its node had all writes of its deployment.
//!
//! A timestamp says when a write has reached this node, which may be long after the primary ran it. The node often
//! learns of that only later, so the record must be revised, and cannot stand between the commands.
//!
//! ```text
//! 1790000300 0 0        the last recorded second, `unacknowledged_from`, `replicas`
//! 1790000000 current    each line holds until the next
//! 1790000100 gap
//! 1790000160 current
//! ```

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// Beyond this number of lines, the oldest become one gap.
const LINES_MAX: usize = 4096;

/// What is known about a node's data at the end of a second.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Freshness {
    /// They were those of the deployment.
    Current,
    /// Nothing says that they lacked writes, but the node could not verify it.
    Unverified,
    /// The node was away, behind or replaced.
    Gap,
}

impl Freshness {
    fn word(self) -> &'static str {
        match self {
            Freshness::Current => "current",
            Freshness::Unverified => "unverified",
            Freshness::Gap => "gap",
        }
    }

    fn of_word(word: &str) -> Freshness {
        let found = [Freshness::Current, Freshness::Unverified].into_iter().find(|it| it.word() == word);
        found.unwrap_or(Freshness::Gap)
    }
}

/// The contents of a gap file. Times are Unix seconds.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GapRecord {
    /// The last second that is recorded.
    pub through: i64,
    /// At a primary outside a group: the first second after which not all its replicas were heard.
    pub unacknowledged_from: Option<i64>,
    /// How many replicas could replace that primary.
    pub replicas: u16,
    /// Neighbours differ.
    changes: BTreeMap<i64, Freshness>,
}

impl GapRecord {
    /// A record that says nothing about the time before this second.
    pub fn beginning_at(second: i64) -> GapRecord {
        let changes = [(second, Freshness::Gap)].into();
        GapRecord { through: second, unacknowledged_from: None, replicas: 0, changes }
    }

    /// `None` if the file is damaged.
    pub fn parse(text: &[u8]) -> Option<GapRecord> {
        let mut lines = str::from_utf8(text).ok()?.lines();
        let mut head = lines.next()?.split_whitespace();
        let time = |word: &str| word.parse::<i64>().ok().filter(|it| it.unsigned_abs() < 1 << 48);
        let change = |line: &str| {
            line.split_once(' ').and_then(|(second, word)| Some((time(second)?, Freshness::of_word(word))))
        };
        Some(GapRecord {
            through: time(head.next()?)?,
            unacknowledged_from: Some(time(head.next()?)?).filter(|it| *it != 0),
            replicas: head.next()?.parse().ok()?,
            changes: lines.map(change).collect::<Option<_>>()?,
        })
    }

    /// The first line. Its length is fixed, so that it can be overwritten.
    pub fn head(&self) -> String {
        format!("{:20} {:20} {:5}\n", self.through, self.unacknowledged_from.unwrap_or(0), self.replicas)
    }

    /// The whole file.
    pub fn text(&self) -> String {
        self.changes
            .iter()
            .fold(self.head(), |text, (second, it)| text + &format!("{second} {}\n", it.word()))
    }

    /// Whether two records differ at most in their [`GapRecord::head`].
    pub fn has_lines_of(&self, other: &GapRecord) -> bool {
        self.changes == other.changes
    }

    /// `None` before the record begins. After its end, only a server without replicas can have missed nothing.
    pub fn at(&self, second: i64) -> Option<Freshness> {
        let is_alone = self.unacknowledged_from.is_some() && self.replicas == 0;
        match second > self.through {
            true if is_alone => None,
            true => Some(Freshness::Gap),
            false => self.changes.range(..=second).next_back().map(|(_, it)| *it),
        }
    }

    /// The recorded gaps, the oldest first.
    pub fn gaps(&self) -> impl Iterator<Item = RangeInclusive<i64>> {
        let ends = self.changes.keys().skip(1).map(|next| next - 1).chain([self.through]);
        let all = self.changes.iter().zip(ends);
        all.filter_map(|((start, it), end)| (*it == Freshness::Gap).then_some(*start..=end))
    }

    /// Records or revises some seconds. Seconds that are skipped become a gap.
    pub fn mark(&mut self, seconds: RangeInclusive<i64>, freshness: Freshness) {
        let (first, last) = seconds.into_inner();
        if first > last {
            return;
        } else if first > self.through + 1 {
            self.set_from(self.through + 1, Freshness::Gap);
        }
        let after = self.at(last + 1).filter(|_| last < self.through);
        while let Some((&second, _)) = self.changes.range(first..=last + 1).next() {
            self.changes.remove(&second);
        }
        self.set_from(first, freshness);
        after.into_iter().for_each(|it| self.set_from(last + 1, it));
        self.through = self.through.max(last);
        self.shorten();
    }

    fn set_from(&mut self, second: i64, freshness: Freshness) {
        if self.changes.range(..second).next_back().is_none_or(|(_, before)| *before != freshness) {
            self.changes.insert(second, freshness);
        }
    }

    fn shorten(&mut self) {
        while self.changes.len() > LINES_MAX
            && let Some((start, _)) = self.changes.pop_first()
        {
            self.changes.pop_first();
            if let Some(next) = self.changes.first_entry().filter(|it| *it.get() == Freshness::Gap) {
                next.remove();
            }
            self.changes.insert(start, Freshness::Gap);
        }
    }
}
