//! The form of the feed's records. A note is `feed:`, and then any number of records.
//!
//! A record is a letter and its values. A number is written in groups of 7 bits, the lowest first. A text follows its
//! length, and an ID is two numbers. docs/internals/aof-format.md has the table of records.

use seawall_data::types::stream::{Entry, StreamId};

const PREFIX: &[u8] = b"feed:";
/// Begins a note whose records a server can do without. A version that does not know it ignores the note.
const OPTIONAL_PREFIX: &[u8] = b"feed+";
/// A note ends with the record that brings it to this size.
const NOTE_BYTES: usize = 64 << 10;
/// The most bytes of a key or name in a record. With it, a note stays below the least `proto-max-bulk-len`.
pub(super) const TEXT_BYTES_MAX: usize = 256 << 10;

/// The letters of the records.
pub(super) mod kind {
    /// Begins the feed, or replaces its rules.
    pub const RULES: u8 = b'R';
    /// Deletes the feed.
    pub const DELETE: u8 = b'X';
    /// Adds an entry: its ID, the number of its words, and those.
    pub const ENTRY: u8 = b'E';
    /// Drops the entries up to an ID.
    pub const DROP: u8 = b'D';
    /// Raises the last ID, and sets the number of entries that were ever added.
    pub const FIGURES: u8 = b'F';
    /// Hides the entries of some slots between two IDs, since another shard has them now.
    pub const MOVED: u8 = b'M';
    /// Adds a consumer group: its name, its last ID, and the entries that it has read.
    pub const GROUP: u8 = b'G';
    /// Adds a consumer to a group: both names, when it was seen, and when it was active.
    pub const CONSUMER: u8 = b'C';
    /// Pending entries of a consumer: both names, a count, and that many IDs with their time and deliveries.
    pub const PENDING: u8 = b'P';
    /// An entry that XNACK has given back: the group, the ID, and the deliveries.
    pub const NACKED: u8 = b'N';
    /// Optional. The owner of a consumer group: the group, the user, the first hidden entry, and the rights that hid it.
    pub const OWNER: u8 = b'O';
    /// Optional. The ID of the Raft group whose primary writes the feed, or an empty text.
    pub const WRITER: u8 = b'W';
}

/// Whether the text of a note is about the feed.
pub fn is_note(text: &[u8]) -> bool {
    text.starts_with(PREFIX) || text.starts_with(OPTIONAL_PREFIX)
}

/// A note that is being written.
#[derive(Debug)]
pub(super) struct Note(Vec<u8>);

impl Default for Note {
    fn default() -> Note {
        Note(PREFIX.to_vec())
    }
}

impl Note {
    /// A note for optional records.
    pub fn of_optional() -> Note {
        const { assert!(OPTIONAL_PREFIX.len() == PREFIX.len()) };
        Note(OPTIONAL_PREFIX.to_vec())
    }

    pub fn bytes(&self) -> &[u8] {
        &self.0
    }

    pub fn into_bytes(self) -> Vec<u8> {
        self.0
    }

    pub fn is_empty(&self) -> bool {
        self.0.len() == PREFIX.len()
    }

    pub fn is_full(&self) -> bool {
        self.0.len() >= seawall_base::tuned!(NOTE_BYTES, 32..=256)
    }

    /// Takes the note out of its place, which must get another before it is used again. It allocates nothing.
    pub fn take(&mut self) -> Note {
        Note(std::mem::take(&mut self.0))
    }

    pub fn clear(&mut self) {
        self.0.truncate(PREFIX.len());
    }

    pub fn begin(&mut self, kind: u8) -> &mut Note {
        self.0.push(kind);
        self
    }

    pub fn number(&mut self, mut number: u64) -> &mut Note {
        while number >= 0x80 {
            self.0.push(number as u8 | 0x80);
            number >>= 7;
        }
        self.0.push(number as u8);
        self
    }

    /// A number that is not negative, or none.
    pub fn optional(&mut self, number: Option<i64>) -> &mut Note {
        self.number(number.map_or(0, |number| (number as u64).wrapping_add(1)))
    }

    pub fn id(&mut self, id: StreamId) -> &mut Note {
        self.number(id.ms).number(id.seq)
    }

    pub fn text(&mut self, text: &[u8]) -> &mut Note {
        self.number(text.len() as u64).0.extend_from_slice(text);
        self
    }

    pub fn entry(&mut self, id: StreamId, words: &[&[u8]]) {
        self.begin(kind::ENTRY).id(id).number(words.len() as u64);
        words.iter().for_each(|word| _ = self.text(word));
    }

    /// [`Note::entry`] for one that is in a feed.
    pub fn copy(&mut self, entry: &Entry<'_>) {
        self.begin(kind::ENTRY).id(entry.id).number(entry.len() as u64 * 2);
        entry.words().for_each(|word| _ = self.text(word.text(&mut itoa::Buffer::new())));
    }
}

/// Reads the records of a note. Each method returns `None` if the note ends too early.
pub(super) struct Reader<'a>(&'a [u8]);

/// The most words of an entry. Later versions may add fields up to this.
const WORDS_MAX: usize = 16;

/// The fields and values of an entry, in turn.
pub(super) struct Words<'a> {
    all: [&'a [u8]; WORDS_MAX],
    len: usize,
}

impl<'a> Words<'a> {
    pub fn as_slice(&self) -> &[&'a [u8]] {
        &self.all[..self.len]
    }
}

impl<'a> Reader<'a> {
    pub fn new(note: &'a [u8]) -> Option<Reader<'a>> {
        note.strip_prefix(PREFIX).or_else(|| note.strip_prefix(OPTIONAL_PREFIX)).map(Reader)
    }

    /// The letter of the next record. `None` at the end.
    pub fn kind(&mut self) -> Option<u8> {
        self.0.split_off_first().copied()
    }

    pub fn number(&mut self) -> Option<u64> {
        let mut number = 0;
        for shift in (0..64).step_by(7) {
            let byte = *self.0.split_off_first()?;
            number |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Some(number);
            }
        }
        None
    }

    pub fn optional(&mut self) -> Option<Option<i64>> {
        Some(self.number()?.checked_sub(1).map(|number| number as i64))
    }

    pub fn id(&mut self) -> Option<StreamId> {
        Some(StreamId { ms: self.number()?, seq: self.number()? })
    }

    pub fn text(&mut self) -> Option<&'a [u8]> {
        let len = usize::try_from(self.number()?).ok()?;
        self.0.split_off(..len)
    }

    /// The rest of a record of the kind [`kind::ENTRY`].
    pub fn entry(&mut self) -> Option<(StreamId, Words<'a>)> {
        let (id, len) = (self.id()?, usize::try_from(self.number()?).ok()?);
        let mut words = Words { all: [&[]; WORDS_MAX], len };
        for word in words.all.get_mut(..len)? {
            *word = self.text().filter(|text| text.len() <= TEXT_BYTES_MAX)?;
        }
        (len > 0 && len.is_multiple_of(2)).then_some((id, words))
    }
}
