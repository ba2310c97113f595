//! Gives the parser of a [`Loader`](super::Loader) the contents of a file that is compressed as a whole.

use super::input::Input;
use super::load::{Broken, Parsing};
use super::parts::Part;
use crate::compression::{Content, Damage, Decoder};

/// So much is decompressed before the parser runs again.
const STEP_BYTES: usize = 64 << 10;
/// A text of this length can be read from any compressed file. It is the default of `proto-max-bulk-len`.
pub const TEXT_BYTES_ALLOWED: u64 = 512 << 20;
/// The error for a compressed file that has more than RDB data.
pub const TRAILING_DATA: &str = "the compressed file has further data after the end of its RDB data";

pub(super) struct Compressed {
    pub decoder: Decoder,
    file_bytes: u64,
    piece: Vec<u8>,
    /// The parser has met the end. It is returned when the checksum of the last frame is known to be right.
    has_parsed_all: bool,
}

impl From<Damage> for Broken {
    fn from(Damage { at, what }: Damage) -> Broken {
        Broken { at, key: None, what }
    }
}

impl Compressed {
    pub fn new(file_bytes: u64) -> Compressed {
        let decoder = Decoder::new(Content::Snapshot);
        Compressed {
            decoder,
            file_bytes,
            piece: vec![0; seawall_base::tuned!(STEP_BYTES, 16..=4096)],
            has_parsed_all: false,
        }
    }

    pub fn feed(&mut self, chunk: &[u8]) {
        self.decoder.feed(chunk);
        if self.decoder.fed_bytes() >= self.file_bytes {
            self.decoder.finish();
        }
    }

    /// The next part. It cannot borrow from the input, which changes while the part is sought.
    pub fn next(
        &mut self,
        input: &mut Input,
        parsing: &mut Parsing,
    ) -> Result<Option<Part<'static>>, Broken> {
        loop {
            match parsing.next(input)? {
                Some(Part::End) => self.has_parsed_all = true,
                Some(part) => return Ok(Some(part.into_owned())),
                None => {}
            }
            let length =
                self.decoder.read(&mut self.piece).map_err(|damage| parsing.break_off(damage.into()))?;
            input.feed(&self.piece[..length]);
            if self.has_parsed_all && input.unread() > 0 {
                let at = self.decoder.fed_bytes();
                return Err(parsing.break_off(Broken { at, key: None, what: TRAILING_DATA.into() }));
            }
            if length == 0 {
                return if self.decoder.is_finished() { self.end(input, parsing) } else { Ok(None) };
            }
        }
    }

    /// All frames are read. Unless the RDB data have ended too, the parser says what is missing.
    fn end(&mut self, input: &mut Input, parsing: &mut Parsing) -> Result<Option<Part<'static>>, Broken> {
        if std::mem::take(&mut self.has_parsed_all) {
            return Ok(Some(Part::End));
        }
        input.finish();
        parsing.wanted = 0;
        Ok(parsing.next(input)?.map(Part::into_owned))
    }
}
