//! Writes commands whose arguments become available one at a time.

use seawall_base::protocol::client::{encode, encode_argument, encode_count};
use seawall_base::tuned;

use crate::types::Item;
use crate::types::stream::{IdText, StreamId};

/// Maximum number of elements in one command, as in Redis. A server that loads the AOF answers no clients
/// while a command runs.
pub(super) const ELEMENTS_MAX: usize = 64;

/// A buffer of commands.
#[derive(Debug, Default)]
pub(super) struct Commands {
    pub out: Vec<u8>,
    /// Whether the key that is being written is protected from eviction.
    pub is_blessed: bool,
}

impl Commands {
    /// Begins a command. The caller must add this number of arguments after its name.
    pub fn begin(&mut self, name: &[u8], words: usize) -> &mut Self {
        encode_count(&mut self.out, 1 + words);
        self.word(name)
    }

    /// Adds a complete command.
    pub fn whole(&mut self, words: &[&[u8]]) {
        encode(&mut self.out, words);
    }

    pub fn word(&mut self, word: &[u8]) -> &mut Self {
        encode_argument(&mut self.out, word);
        self
    }

    /// Begins an argument. The caller must add this number of bytes, and then call `end_word`.
    pub fn begin_word(&mut self, len: usize) {
        self.out.push(b'$');
        self.out.extend_from_slice(itoa::Buffer::new().format(len).as_bytes());
        self.end_word();
    }

    /// Ends an argument.
    pub fn end_word(&mut self) {
        self.out.extend_from_slice(b"\r\n");
    }

    pub fn item(&mut self, item: Item<'_>) -> &mut Self {
        self.word(item.text(&mut itoa::Buffer::new()))
    }

    pub fn number(&mut self, number: impl itoa::Integer) -> &mut Self {
        self.word(itoa::Buffer::new().format(number).as_bytes())
    }

    pub fn id(&mut self, id: StreamId) -> &mut Self {
        self.word(id.text(&mut IdText::default()))
    }
}

/// Spreads the elements of a value over several commands.
#[derive(Debug)]
pub(super) struct Row {
    name: &'static [u8],
    /// Number of arguments for each element.
    words: usize,
    /// Number of elements to come in the present command, and in later ones.
    here: usize,
    later: usize,
}

impl Row {
    /// For this number of elements with `words` arguments each.
    pub fn new(name: &'static [u8], words: usize, elements: usize) -> Row {
        Row { name, words, here: 0, later: elements }
    }

    pub fn is_within_command(&self) -> bool {
        self.here > 0
    }

    /// Returns the buffer to which the next element's arguments must be added. Begins a new command if
    /// necessary.
    pub fn element<'c>(&mut self, commands: &'c mut Commands, key: &[u8]) -> &'c mut Commands {
        if self.here == 0 {
            self.here = self.later.min(tuned!(ELEMENTS_MAX, 1..=3));
            self.later -= self.here;
            commands.begin(self.name, 1 + self.here * self.words).word(key);
        }
        self.here -= 1;
        commands
    }
}

/// Writes what follows the value of a key: its blessing and its expiry, if it has them. The expiry comes last, because
/// the key is gone after one that has passed.
pub(super) fn end_key(commands: &mut Commands, key: &[u8], expiry_ms: Option<i64>) {
    if std::mem::take(&mut commands.is_blessed) {
        commands.whole(&[b"BLESS", b"SET", key, b"NO-EVICT"]);
    }
    if let Some(at_ms) = expiry_ms {
        commands.begin(b"PEXPIREAT", 2).word(key).number(at_ms);
    }
}

/// Writes the expiry of a hash field.
pub(super) fn expire_field(commands: &mut Commands, key: &[u8], at_ms: i64, field: Item<'_>) {
    commands.begin(b"HPEXPIREAT", 5).word(key).number(at_ms).word(b"FIELDS").word(b"1").item(field);
}
