//! The fields in which a module's value is saved.

use std::hash::Hasher;

/// The numbers that precede the fields of a module's value.
#[allow(missing_docs)] // named after the kinds of fields
pub mod tag {
    pub const END: u64 = 0;
    pub const SIGNED: u64 = 1;
    pub const UNSIGNED: u64 = 2;
    pub const FLOAT: u64 = 3;
    pub const DOUBLE: u64 = 4;
    pub const STRING: u64 = 5;
}

/// A piece of the encoding of a value, in the terms of RDB files.
#[derive(Clone, Copy, Debug)]
pub enum Piece<'a> {
    /// A length, or another number in that encoding.
    Length(u64),
    /// A whole text. It may be compressed, or written as an integer.
    Text(&'a [u8]),
    /// Bytes as they are.
    Raw(&'a [u8]),
    /// The value is complete.
    End,
}

impl Piece<'_> {
    /// A text has the same hash as its length followed by its bytes.
    pub(super) fn hash(self, hasher: &mut dyn Hasher) {
        match self {
            Piece::Length(number) => hasher.write(&number.to_le_bytes()),
            Piece::Text(text) => {
                hasher.write(&(text.len() as u64).to_le_bytes());
                hasher.write(text);
            }
            Piece::Raw(bytes) => hasher.write(bytes),
            Piece::End => {}
        }
    }
}

/// What a value writes, for a receiver that compresses long strings.
#[derive(Clone, Copy)]
pub(super) enum Event<'a> {
    Piece(Piece<'a>),
    /// A string of this length follows in raw pieces.
    String(usize),
}

enum Receiver<'a> {
    Pieces(&'a mut dyn FnMut(Piece<'_>)),
    Events(&'a mut dyn FnMut(Event<'_>)),
}

/// Where a value writes its fields. Each has a tag, unless its method says otherwise.
pub struct Fields<'a> {
    receiver: Receiver<'a>,
    /// A measure of the work so far.
    pub(super) written_bytes: usize,
}

/// A piece costs about as much as this many more bytes.
const PIECE_BYTES: usize = 8;

impl<'a> Fields<'a> {
    /// Passes the pieces of all fields to `each`.
    pub fn new(each: &'a mut dyn FnMut(Piece<'_>)) -> Fields<'a> {
        Fields { receiver: Receiver::Pieces(each), written_bytes: 0 }
    }

    pub(super) fn of_events(each: &'a mut dyn FnMut(Event<'_>)) -> Fields<'a> {
        Fields { receiver: Receiver::Events(each), written_bytes: 0 }
    }

    /// Writes a piece without a tag.
    pub fn piece(&mut self, piece: Piece<'_>) {
        let bytes = if let Piece::Text(bytes) | Piece::Raw(bytes) = piece { bytes.len() } else { 0 };
        self.written_bytes += PIECE_BYTES + bytes;
        match &mut self.receiver {
            Receiver::Pieces(each) => each(piece),
            Receiver::Events(each) => each(Event::Piece(piece)),
        }
    }

    /// Writes an integer. Signed ones are written as their bits.
    pub fn unsigned(&mut self, number: u64) {
        self.tagged(tag::UNSIGNED, Piece::Length(number));
    }

    /// Writes a number of 32 bits.
    pub fn float(&mut self, number: f32) {
        self.tagged(tag::FLOAT, Piece::Raw(&number.to_le_bytes()));
    }

    /// Writes a number of 64 bits.
    pub fn double(&mut self, number: f64) {
        self.tagged(tag::DOUBLE, Piece::Raw(&number.to_le_bytes()));
    }

    /// Writes a string. It may be compressed.
    pub fn string(&mut self, text: &[u8]) {
        self.tagged(tag::STRING, Piece::Text(text));
    }

    /// Writes a string that is not worth an attempt to compress it.
    #[doc(hidden)]
    pub fn uncompressed_string(&mut self, bytes: &[u8]) {
        self.tagged(tag::STRING, Piece::Length(bytes.len() as u64));
        self.bytes(bytes);
    }

    /// Begins a string, of which exactly `len` bytes must follow by [`Fields::bytes`]. It may be compressed. For that
    /// the value may be saved twice, and must write the same pieces both times.
    pub fn begin_string(&mut self, len: usize) {
        self.piece(Piece::Length(tag::STRING));
        self.begin_text(len);
    }

    /// [`Fields::begin_string`] without a tag.
    #[doc(hidden)]
    pub fn begin_text(&mut self, len: usize) {
        match &mut self.receiver {
            Receiver::Pieces(each) => each(Piece::Length(len as u64)),
            Receiver::Events(each) => each(Event::String(len)),
        }
    }

    /// Writes some bytes of the string that has begun, without a tag.
    pub fn bytes(&mut self, bytes: &[u8]) {
        self.piece(Piece::Raw(bytes));
    }

    /// Counts work that has written nothing, such as measuring this many bytes, toward the size of a slice.
    pub fn count_work(&mut self, bytes: usize) {
        self.written_bytes += bytes;
    }

    pub(super) fn end(&mut self) {
        self.piece(Piece::End);
    }

    fn tagged(&mut self, tag: u64, piece: Piece<'_>) {
        self.piece(Piece::Length(tag));
        self.piece(piece);
    }
}
