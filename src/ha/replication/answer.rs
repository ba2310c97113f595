//! Parses what a primary sends before the replication stream: the answer to PSYNC, and the line before a
//! snapshot.

use super::ReplicationId;

/// The primary's answer to PSYNC.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Resync {
    /// Full resync: a snapshot follows.
    Full {
        /// The replication ID of the stream to which the snapshot belongs.
        id: ReplicationId,
        /// The offset at which the snapshot was taken.
        offset: u64,
    },
    /// Partial resync: the stream follows from our offset on.
    Continue {
        /// The primary's new replication ID, if it sent one.
        id: Option<ReplicationId>,
    },
    /// The primary is loading, or has no link to its own primary. Try again later.
    Later,
    /// The primary does not know PSYNC, or answered with another error. SYNC may work.
    Unknown,
    /// The answer is malformed.
    Nonsense,
}

impl Resync {
    /// Parses the line, without its line end.
    pub fn parse(line: &[u8]) -> Resync {
        let mut words = line.split(|byte| *byte == b' ').filter(|word| !word.is_empty());
        match words.next().unwrap_or_default() {
            b"+FULLRESYNC" => {
                let id = words.next().and_then(ReplicationId::parse);
                match (id, words.next().and_then(number)) {
                    (Some(id), Some(offset)) => Resync::Full { id, offset },
                    _ => Resync::Nonsense,
                }
            }
            b"+CONTINUE" => match words.next() {
                None => Resync::Continue { id: None },
                Some(word) => ReplicationId::parse(word)
                    .map_or(Resync::Nonsense, |id| Resync::Continue { id: Some(id) }),
            },
            b"-NOMASTERLINK" | b"-LOADING" => Resync::Later,
            _ => Resync::Unknown,
        }
    }
}

/// How the end of a snapshot is found.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Form {
    /// The snapshot has this many bytes.
    Sized(u64),
    /// The snapshot ends with this mark.
    Marked([u8; Form::MARK_BYTES]),
}

impl Form {
    /// The length of a mark in bytes.
    pub const MARK_BYTES: usize = 40;

    /// Reads the line that stands before a snapshot.
    pub fn parse(line: &[u8]) -> Option<Form> {
        let rest = line.strip_prefix(b"$")?;
        match rest.strip_prefix(b"EOF:") {
            Some(mark) => Some(Form::Marked(mark.try_into().ok()?)),
            None => number(rest).map(Form::Sized),
        }
    }
}

fn number(text: &[u8]) -> Option<u64> {
    std::str::from_utf8(text).ok()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_understood() {
        let name = [b'a'; 40];
        let id = ReplicationId::parse(&name).expect("40 digits");
        let line = |text: &str| Resync::parse(&[text.as_bytes(), &name, b" 17"].concat());
        assert_eq!(line("+FULLRESYNC "), Resync::Full { id, offset: 17 });
        assert_eq!(line("+CONTINUE "), Resync::Continue { id: Some(id) });
        assert_eq!(Resync::parse(b"+CONTINUE"), Resync::Continue { id: None });
        assert_eq!(Resync::parse(b"+FULLRESYNC aa 17"), Resync::Nonsense);
        assert_eq!(Resync::parse(b"-LOADING Redis is loading"), Resync::Later);
        assert_eq!(Resync::parse(b"-ERR unknown command"), Resync::Unknown);
        assert_eq!(Form::parse(b"$120"), Some(Form::Sized(120)));
        assert_eq!(Form::parse(&[b"$EOF:", &name[..]].concat()), Some(Form::Marked(name)));
        assert_eq!((Form::parse(b"$EOF:aa"), Form::parse(b"-ERR"), Form::parse(b"$x")), (None, None, None));
    }
}
