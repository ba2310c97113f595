//! `--check-aof`: finds errors in the files of an AOF, and says what may be cut off. Pure: the caller reads
//! the files, shows the texts, and truncates.
//!
//! Only the last file of an AOF may be truncated. Otherwise later commands would run on data for which they
//! were not made.

use std::fmt::{self, Write};

use super::log::{Corrupt, Next, Reader, Torn};
use crate::persistence::rdb::MAGIC as DUMP_MAGIC;

/// Checks data in RDB format: a base, or the preamble of an old AOF.
pub trait DumpCheck {
    /// Adds the next bytes of the file, starting with its first. Returns the position after the RDB data once
    /// it has ended.
    fn feed(&mut self, chunk: &[u8]) -> Result<Option<u64>, Corrupt>;
}

/// The state of a file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The file has no errors.
    Valid,
    /// The file's end is incomplete.
    Torn(Torn),
    /// The file is damaged.
    Corrupt(Corrupt),
    /// The file is valid up to the requested time. Later commands begin at `cut_at`.
    Later {
        /// Position in the file.
        cut_at: u64,
    },
    /// The file's RDB data is damaged or incomplete.
    Dump(Corrupt),
    /// The file is in RDB format, and there is no check for it.
    Unchecked,
}

/// What the operator has requested.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Wish {
    /// Cut off what is not well-formed.
    pub fix: bool,
    /// Cut off what was written after this time, in seconds since 1970.
    pub until: Option<i64>,
}

/// What to do with a file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Repair {
    /// Nothing needs to be done.
    None,
    /// Truncate it to this length.
    Cut(u64),
    /// The file has errors, but may not be repaired, for this reason.
    Refused(String),
}

/// Checks one file, which is fed in pieces of any size.
pub struct FileCheck<'a> {
    file_bytes: u64,
    wish: Wish,
    dump: Option<Box<dyn DumpCheck + 'a>>,
    part: Part,
    fed: u64,
    commands: u64,
    verdict: Option<Verdict>,
}

enum Part {
    /// The first bytes, until they show the format.
    Start(Vec<u8>),
    Dump,
    Log(Box<Reader>),
}

/// The result of checking a file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FileReport {
    /// Size of the file.
    pub bytes: u64,
    /// Length of the valid part at its beginning.
    pub whole: u64,
    /// Number of commands in complete batches.
    pub commands: u64,
    /// The state of the file.
    pub verdict: Verdict,
}

impl<'a> FileCheck<'a> {
    /// Starts checking a file of this size. `dump` checks its RDB data.
    pub fn new(file_bytes: u64, wish: Wish, dump: Option<Box<dyn DumpCheck + 'a>>) -> FileCheck<'a> {
        let part = Part::Start(Vec::new());
        FileCheck { file_bytes, wish, dump, part, fed: 0, commands: 0, verdict: None }
    }

    /// Adds the next bytes of the file. Returns false if no more are needed.
    pub fn feed(&mut self, chunk: &[u8]) -> bool {
        if self.verdict.is_some() {
            return false;
        }
        self.fed += chunk.len() as u64;
        match &mut self.part {
            Part::Start(start) => {
                start.extend_from_slice(chunk);
                let is_open = |magic: &&[u8]| magic.len() > start.len() && magic.starts_with(start);
                if !DUMP_MAGIC.iter().any(is_open) {
                    self.choose();
                }
            }
            Part::Dump => self.feed_dump(chunk),
            Part::Log(reader) => {
                reader.feed(chunk);
                self.read();
            }
        }
        self.verdict.is_none()
    }

    /// Detects the format from the first bytes.
    fn choose(&mut self) {
        let Part::Start(start) = &mut self.part else { return };
        let start = std::mem::take(start);
        if DUMP_MAGIC.iter().any(|magic| start.starts_with(magic)) {
            self.part = Part::Dump;
            self.feed_dump(&start);
        } else {
            self.begin_log(0, &start);
        }
    }

    fn feed_dump(&mut self, chunk: &[u8]) {
        let Some(dump) = &mut self.dump else {
            self.verdict = Some(Verdict::Unchecked);
            return;
        };
        match dump.feed(chunk) {
            Ok(None) => {}
            Ok(Some(end)) => {
                let behind = usize::try_from(self.fed.saturating_sub(end)).unwrap_or(usize::MAX);
                self.begin_log(end, &chunk[chunk.len().saturating_sub(behind)..]);
            }
            Err(corrupt) => self.verdict = Some(Verdict::Dump(corrupt)),
        }
    }

    fn begin_log(&mut self, origin: u64, bytes: &[u8]) {
        let reader = Reader::new(origin, self.file_bytes);
        let mut reader = match self.wish.until {
            Some(seconds) => reader.until(seconds),
            None => reader,
        };
        reader.feed(bytes);
        self.part = Part::Log(Box::new(reader));
        self.read();
    }

    fn read(&mut self) {
        let Part::Log(reader) = &mut self.part else { return };
        self.verdict = loop {
            match reader.next() {
                Ok(Next::Batch(batch)) => self.commands += batch.commands().count() as u64,
                Ok(Next::More) => break None,
                Ok(Next::End) => break Some(Verdict::Valid),
                Ok(Next::Torn(torn)) => break Some(Verdict::Torn(torn)),
                Ok(Next::Later { cut_at }) => break Some(Verdict::Later { cut_at }),
                Err(corrupt) => break Some(Verdict::Corrupt(corrupt)),
            }
        };
    }

    /// Ends the input and returns the result.
    pub fn finish(mut self) -> FileReport {
        if matches!(self.part, Part::Start(_)) {
            self.choose();
        }
        if let Part::Log(reader) = &mut self.part {
            reader.end();
            self.read();
        }
        let unfinished =
            || Corrupt { at: self.fed, whole: 0, what: "the RDB data ends too early".to_owned() };
        let verdict = self.verdict.unwrap_or_else(|| Verdict::Dump(unfinished()));
        let whole = match &self.part {
            // The reader has returned batches before it found that their checksum is wrong.
            _ if let Verdict::Corrupt(corrupt) = &verdict => corrupt.whole,
            Part::Log(reader) => reader.position(),
            _ if verdict == Verdict::Unchecked => self.file_bytes,
            _ => 0,
        };
        FileReport { bytes: self.file_bytes, whole, commands: self.commands, verdict }
    }
}

impl FileReport {
    /// Decides what to do with the file, given the operator's request.
    pub fn repair(&self, wish: Wish, is_last: bool) -> Repair {
        let cut_at = match &self.verdict {
            Verdict::Valid | Verdict::Unchecked => return Repair::None,
            Verdict::Later { cut_at: 0 } => {
                return Repair::Refused("it contains nothing up to the given timestamp".to_owned());
            }
            Verdict::Later { cut_at } => *cut_at,
            Verdict::Dump(_) => return Repair::Refused("damaged RDB data can't be repaired".to_owned()),
            Verdict::Torn(_) | Verdict::Corrupt(_) if !wish.fix => {
                return Repair::Refused("use --fix to truncate it to its valid part".to_owned());
            }
            Verdict::Torn(_) | Verdict::Corrupt(_) => self.whole,
        };
        if is_last {
            return Repair::Cut(cut_at);
        }
        Repair::Refused("it can't be truncated, because it is not the last file of the AOF".to_owned())
    }

    /// The report on the file, for the operator.
    pub fn describe(&self, name: &str) -> String {
        let mut text = String::new();
        let FileReport { bytes, whole, commands, .. } = self;
        // Writing to a string cannot fail.
        let _ = write!(text, "AOF analyzed: filename={name}, size={bytes}, ok_up_to={whole}, ");
        let _ = write!(
            text,
            "diff={}, commands={commands}\n{name}: {}",
            bytes.saturating_sub(*whole),
            self.verdict
        );
        text
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Verdict::Valid => formatter.write_str("valid"),
            Verdict::Torn(torn) => write!(formatter, "{torn}"),
            Verdict::Corrupt(corrupt) => write!(formatter, "{corrupt}"),
            Verdict::Later { cut_at } => write!(
                formatter,
                "everything from offset {cut_at} on is newer \
                                                            than the given timestamp"
            ),
            Verdict::Dump(Corrupt { at, what, .. }) => {
                write!(formatter, "damaged RDB data at offset {at}: {what}")
            }
            Verdict::Unchecked => formatter.write_str("in RDB format: not checked"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::log::Sums;
    use super::*;

    /// A substitute for RDB data: five letters, the number of further bytes, and these bytes.
    #[derive(Default)]
    struct Toy(Vec<u8>);

    impl DumpCheck for Toy {
        fn feed(&mut self, chunk: &[u8]) -> Result<Option<u64>, Corrupt> {
            self.0.extend_from_slice(chunk);
            let Some(&count) = self.0.get(5) else { return Ok(None) };
            if count == b'!' {
                return Err(Corrupt { at: 5, whole: 0, what: "bad".into() });
            }
            let end = 6 + usize::from(count - b'0');
            Ok((self.0.len() >= end).then_some(end as u64))
        }
    }

    fn check(bytes: &[u8], wish: Wish) -> FileReport {
        let report = |chunk: usize| {
            let mut check = FileCheck::new(bytes.len() as u64, wish, Some(Box::new(Toy::default())));
            let _ = bytes.chunks(chunk).all(|chunk| check.feed(chunk));
            check.finish()
        };
        assert_eq!(report(1), report(1000));
        report(3)
    }

    const FIX: Wish = Wish { fix: true, until: None };
    const PING: &str = "*1\r\n$4\r\nPING\r\n";

    #[test]
    fn a_dump_a_log_and_both_are_checked() {
        let cases = [
            (String::new(), 0, 0, "valid"),
            (PING.repeat(2), 28, 2, "valid"),
            ("REDIS3abc".into(), 9, 0, "valid"),
            (format!("REDIS3abc{PING}"), 23, 1, "valid"),
            (
                format!("REDIS3abc{PING}*1\r\n"),
                23,
                1,
                "ends in the middle of a command: valid up to offset 23, followed by 4 bytes with 0 complete commands",
            ),
            ("REDIS9abc".into(), 0, 0, "damaged RDB data at offset 9: the RDB data ends too early"),
            ("REDIS!abc".into(), 0, 0, "damaged RDB data at offset 5: bad"),
            (
                format!("{PING}x{PING}"),
                14,
                1,
                "Bad file format at offset 14: expected '*', got 'x'. Valid up to offset 14",
            ),
        ];
        for (bytes, whole, commands, verdict) in cases {
            let report = check(bytes.as_bytes(), FIX);
            assert_eq!(
                (report.whole, report.commands, report.verdict.to_string().as_str()),
                (whole, commands, verdict)
            );
        }
        let mut check = FileCheck::new(9, FIX, None);
        assert!(!check.feed(b"REDIS3abc"));
        assert_eq!(check.finish().verdict, Verdict::Unchecked);
    }

    #[test]
    fn a_log_is_cut_before_what_does_not_fit_its_checksum() {
        let (mut log, mut sums) = (Vec::new(), Sums::default());
        for _ in 0..2 {
            log.extend_from_slice(PING.repeat(3).as_bytes());
            sums.add(PING.repeat(3).as_bytes());
            sums.write(&mut log);
        }
        assert_eq!(check(&log, FIX).repair(FIX, true), Repair::None);
        let second = log.len() as u64 / 2;
        log[second as usize + 12] ^= 1;
        assert_eq!(check(&log, FIX).repair(FIX, true), Repair::Cut(second));
    }

    #[test]
    fn only_the_last_files_log_is_cut_and_only_on_request() {
        let torn = check(format!("{PING}*1").as_bytes(), FIX);
        assert_eq!(torn.repair(FIX, true), Repair::Cut(14));
        assert!(matches!(torn.repair(FIX, false), Repair::Refused(_)));
        assert!(matches!(torn.repair(Wish::default(), true), Repair::Refused(_)));
        assert!(matches!(check(b"REDIS!", FIX).repair(FIX, true), Repair::Refused(_)));
        let until = |seconds| {
            let wish = Wish { fix: false, until: Some(seconds) };
            check(format!("#TS:5\r\n{PING}#TS:7\r\n{PING}").as_bytes(), wish).repair(wish, true)
        };
        assert_eq!((until(6), until(7)), (Repair::Cut(21), Repair::None));
        assert!(matches!(until(4), Repair::Refused(_)));
    }
}
