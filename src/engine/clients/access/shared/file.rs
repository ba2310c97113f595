//! The lines of the node's file of users, and which changes are in it. A line is `CHECKSUM SOURCE NOTE`.
//!
//! A change appends a line, and the last line of a user counts. When most lines are outdated, the file is replaced. A line
//! has both the note and its source, since a note without it would make the configuration look edited.

use std::collections::BTreeSet;

use seawall_base::saves::Saves;
use siphasher::sip::SipHasher13;

use super::note::Note;
use super::sources::Source;

/// The file may have twice the bytes of its last whole text, and these.
const SLACK_BYTES: usize = 64 << 10;

/// What one save has to write and sync.
#[doc(hidden)]
#[derive(Debug)]
pub struct UsersText {
    pub bytes: Vec<u8>,
    /// Whether they replace the file, or are appended to it.
    pub is_whole: bool,
    /// The lines of a deployment that this node has left, for a file of their own.
    pub aside: Option<Vec<u8>>,
}

/// How far the file is behind.
#[derive(Debug, Default)]
pub(super) struct FileState {
    /// False for an engine without a node.
    pub is_kept: bool,
    pub saves: Saves,
    unsaved: BTreeSet<Vec<u8>>,
    /// How many more bytes may be appended. 0 if the file is missing, or may end within a line.
    room_bytes: usize,
}

impl FileState {
    /// Returns the notes and sources of a file in their order, and the number of its damaged lines.
    pub fn read(&mut self, text: &[u8]) -> (Vec<(Note, Source)>, usize) {
        let lines = Vec::from_iter(text.split_inclusive(|byte| *byte == b'\n'));
        let whole = Vec::from_iter(lines.iter().filter_map(|line| parse_line(line)));
        let damaged = lines.len() - whole.len();
        let last = whole.iter().map(|(note, _)| (note.name(), note.text().len()));
        let needed: usize = std::collections::BTreeMap::from_iter(last).values().sum();
        let is_sound = damaged == 0 && !text.is_empty();
        self.room_bytes = if is_sound { (2 * needed + SLACK_BYTES).saturating_sub(text.len()) } else { 0 };
        self.is_kept = true;
        (whole, damaged)
    }

    pub fn note_change(&mut self, name: &[u8]) {
        self.unsaved.insert(name.to_vec());
        self.saves.note();
    }

    /// The next save replaces the file.
    pub fn invalidate(&mut self) {
        self.room_bytes = 0;
    }

    /// `line` gives that of a user, and `all` the names of all.
    pub fn take_text<'n>(
        &mut self,
        line: impl Fn(&[u8]) -> Vec<u8>,
        all: impl Iterator<Item = &'n [u8]>,
    ) -> UsersText {
        let added = Vec::from_iter(std::mem::take(&mut self.unsaved).iter().flat_map(|name| line(name)));
        if added.len() < self.room_bytes {
            self.room_bytes -= added.len();
            return UsersText { bytes: added, is_whole: false, aside: None };
        }
        let bytes = Vec::from_iter(all.flat_map(line));
        self.room_bytes = bytes.len() + SLACK_BYTES;
        UsersText { bytes, is_whole: true, aside: None }
    }
}

fn checksum(rest: &[u8]) -> String {
    format!("{:016x}", SipHasher13::new().hash(rest))
}

pub(super) fn line(note: &Note, source: &Source) -> Vec<u8> {
    let rest = [source.text().as_bytes(), b" ", note.text(), b"\n"].concat();
    [checksum(&rest).as_bytes(), b" ", &rest].concat()
}

/// Whether the text of a file has more than the marks of a deployment.
pub fn has_changes_of_users(text: &[u8]) -> bool {
    text.split_inclusive(|byte| *byte == b'\n').filter_map(parse_line).any(|(note, _)| note.mark().is_none())
}

fn split_word(text: &[u8]) -> Option<(&[u8], &[u8])> {
    memchr::memchr(b' ', text).map(|at| (&text[..at], &text[at + 1..]))
}

fn parse_line(line: &[u8]) -> Option<(Note, Source)> {
    let (_, rest) = split_word(line).filter(|(sum, rest)| *sum == checksum(rest).as_bytes())?;
    let (source, note) = split_word(rest.strip_suffix(b"\n")?)?;
    Some((Note::parse(note)?, Source::parse(std::str::from_utf8(source).ok()?)?))
}
