//! Reading an RDB file that arrives in pieces.
//!
//! A loader is reading (the header first, then parts), has reached the end, or has failed.

use std::collections::BTreeSet;
use std::fmt;

use seawall_base::text::quote::write_quoted;

use super::HEADER_BYTES;
use super::ahead::Preparation;
use super::compressed::{Compressed, TEXT_BYTES_ALLOWED};
use super::input::Input;
use super::parse::{Got, Parser, Stop, UNKNOWN_TYPE, UNSUPPORTED};
use super::parts::Part;
use crate::compression::is_compressed;
use crate::dump::{Limits, Version};
use crate::types::BlockRules;

/// A damaged length can make a key of much of the file, so a message shows only this much.
const SHOWN_KEY_BYTES: usize = 256;

/// An error in a file. Nothing after it can be read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Broken {
    /// Position in the file.
    pub at: u64,
    /// The key whose value cannot be read, if the error is in a value.
    pub key: Option<Vec<u8>>,
    /// Description of the error.
    pub what: String,
}

impl Broken {
    /// The key, if its value is of a type that this server lacks. Reading the same data again would not help.
    #[doc(hidden)]
    pub fn key_of_unknown_type(&self) -> Option<&[u8]> {
        self.key.as_deref().filter(|_| [UNKNOWN_TYPE, UNSUPPORTED].iter().any(|it| self.what.contains(it)))
    }
}

impl fmt::Display for Broken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} (at offset {}", self.what, self.at)?;
        if let Some(key) = &self.key {
            let mut quoted = Vec::new();
            write_quoted(&mut quoted, &key[..key.len().min(SHOWN_KEY_BYTES)]);
            let more = if key.len() > SHOWN_KEY_BYTES { "..." } else { "" };
            write!(f, ", key {}{more}", String::from_utf8_lossy(&quoted))?;
        }
        f.write_str(")")
    }
}

/// Reads a file. It is fed with pieces of the file, returns its parts, and keeps only the bytes of an
/// incomplete part. The file may be compressed as a whole, with LZ4 or Zstandard.
pub struct Loader {
    input: Input,
    parsing: Parsing,
    compressed: Option<Box<Compressed>>,
}

pub(super) struct Parsing {
    parser: Parser,
    /// Parsing is not tried again until this number of unparsed bytes is available.
    pub wanted: u64,
    /// Whether the input is the contents of a compressed file. Its length does not limit those in it then.
    is_decompressed: bool,
    /// The longest text that is read from such a file.
    text_bytes_max: u64,
    state: State,
}

#[derive(Debug)]
enum State {
    Going,
    Ended,
    Broken(Broken),
}

impl Loader {
    /// Starts reading a file. `file_bytes` is its length, including data after the end of the RDB data;
    /// `u64::MAX` if it is not known. `limits` decide how values are encoded in memory.
    pub fn new(limits: Limits, file_bytes: u64, verify_checksum: bool) -> Loader {
        Loader {
            input: Input::new(file_bytes, verify_checksum),
            parsing: Parsing {
                parser: Parser::new(limits),
                wanted: HEADER_BYTES as u64,
                is_decompressed: false,
                text_bytes_max: TEXT_BYTES_ALLOWED.max(if file_bytes == u64::MAX { 0 } else { file_bytes }),
                state: State::Going,
            },
            compressed: None,
        }
    }

    /// Allows texts of this length in a compressed file.
    #[doc(hidden)]
    pub fn allowing_texts_of(mut self, bytes: u64) -> Loader {
        self.parsing.text_bytes_max = self.parsing.text_bytes_max.max(bytes);
        self
    }

    /// Returns the commands between the keys as AUX fields named `COMMAND`. Otherwise they are an error.
    #[doc(hidden)]
    pub fn with_commands(mut self) -> Loader {
        self.parsing.parser.returns_commands = true;
        self
    }

    /// Returns the auxiliary data of these module types as AUX fields, for `ModuleAux::parse`.
    #[doc(hidden)]
    pub fn keeping_modules(mut self, names: &'static [&'static str]) -> Loader {
        self.parsing.parser.kept_modules.extend(names);
        self
    }

    /// Announces the chunk that is fed next, whole or in pieces. Call it for all chunks or none, and only after all
    /// parts have been taken.
    #[doc(hidden)]
    pub fn expect(&mut self, mut preparation: Preparation) {
        if preparation.frames_bytes.is_some() {
            (self.parsing.is_decompressed, self.input.file_bytes) = (true, u64::MAX);
        }
        preparation.texts.input_end = self.input.place(0);
        self.input.preparation = Some(preparation);
    }

    /// Lets a long list or stream that is not complete yet give its nodes to the file of cold values. Returns the
    /// memory that it still has.
    #[doc(hidden)]
    pub fn follow_block_rules(&mut self, rules: &BlockRules) -> usize {
        self.parsing.parser.follow_block_rules(rules)
    }

    /// [`Loader::feed`] for a caller that only checks the file. A list or stream can be larger than the memory, so those
    /// that span several pieces lose their beginning.
    #[doc(hidden)]
    pub fn feed_for_check(&mut self, chunk: &[u8]) {
        self.parsing.parser.forget_nodes();
        self.feed(chunk);
    }

    /// Adds the next bytes of the file.
    pub fn feed(&mut self, chunk: &[u8]) {
        if let Some(compressed) = &mut self.compressed {
            return compressed.feed(chunk);
        }
        self.input.feed(chunk);
        if self.input.position() == 0 && self.input.preparation.is_none() && is_compressed(&self.input.buffer)
        {
            self.begin_compressed();
        }
    }

    #[cold]
    fn begin_compressed(&mut self) {
        let mut compressed = Compressed::new(std::mem::replace(&mut self.input.file_bytes, u64::MAX));
        compressed.feed(&std::mem::take(&mut self.input.buffer));
        (self.compressed, self.parsing.is_decompressed) = (Some(Box::new(compressed)), true);
    }

    /// Ends the input, whatever length was announced. An incomplete part is an error from now on.
    pub fn finish(&mut self) {
        if let Some(compressed) = &mut self.compressed {
            return compressed.decoder.finish();
        }
        self.input.finish();
        self.parsing.wanted = 0;
    }

    /// The next part. `None` if it needs more bytes, or if the end has been reached. An error is returned
    /// again by each later call.
    #[allow(clippy::should_implement_trait, reason = "a part borrows from the loader")]
    pub fn next(&mut self) -> Result<Option<Part<'_>>, Broken> {
        match self {
            Loader { input, parsing, compressed: Some(compressed) } => compressed.next(input, parsing),
            Loader { input, parsing, compressed: None } => parsing.next(input),
        }
    }

    /// Up to `count` parts, as [`next`](Self::next) returns them. Empty if more bytes are needed, or if the
    /// end has been reached. An error is returned only after the parts before it. `each` is called for each
    /// part as soon as it is read, with its index.
    pub fn batch(
        &mut self,
        count: usize,
        each: impl FnMut(usize, &Part<'_>),
    ) -> Result<Vec<Part<'_>>, Broken> {
        match self {
            Loader { input, parsing, compressed: Some(it) } => {
                gather(count, each, || it.next(input, parsing))
            }
            Loader { input, parsing, compressed: None } => {
                let input = &*input;
                gather(count, each, || parsing.next(input))
            }
        }
    }

    /// Number of parsed bytes. After the end, this is where the data after the RDB data begins.
    pub fn position(&self) -> u64 {
        match (&self.compressed, &self.parsing.state) {
            (Some(compressed), State::Ended) => compressed.decoder.fed_bytes(),
            _ => self.input.position(),
        }
    }

    /// Bytes that are not parsed yet. After the end, these are the data after the RDB data, unless the file is compressed.
    pub fn rest(&self) -> &[u8] {
        &self.input.buffer[self.input.at.get()..]
    }

    /// The version in the header; `None` until it is read.
    pub fn version(&self) -> Option<Version> {
        self.parsing.parser.version()
    }

    /// Takes the keys with a wrong number that was corrected from their data, with the name of that number.
    /// Returns those since the last call.
    pub fn take_corrected(&mut self) -> Vec<(Vec<u8>, &'static str)> {
        std::mem::take(&mut self.parsing.parser.corrected)
    }

    /// Takes the names of the modules whose auxiliary data was skipped since the last call.
    pub fn take_skipped_modules(&mut self) -> BTreeSet<String> {
        std::mem::take(&mut self.parsing.parser.skipped_modules)
    }

    /// Number of keys that were skipped because their value has no elements. Old servers wrote such keys.
    pub fn empty_keys(&self) -> u64 {
        self.parsing.parser.empty_keys
    }
}

fn gather<'a>(
    count: usize,
    mut each: impl FnMut(usize, &Part<'_>),
    mut next: impl FnMut() -> Result<Option<Part<'a>>, Broken>,
) -> Result<Vec<Part<'a>>, Broken> {
    let mut parts = Vec::with_capacity(count);
    while parts.len() < count {
        match next() {
            Ok(Some(part)) => {
                each(parts.len(), &part);
                parts.push(part);
            }
            Err(broken) if parts.is_empty() => return Err(broken),
            Ok(None) | Err(_) => break,
        }
    }
    Ok(parts)
}

impl Parsing {
    pub fn next<'a>(&mut self, input: &'a Input) -> Result<Option<Part<'a>>, Broken> {
        let Parsing { parser, wanted, state, .. } = self;
        if let State::Broken(broken) = state {
            return Err(broken.clone());
        }
        if matches!(state, State::Ended) || (input.unread() as u64) < *wanted {
            return Ok(None);
        }
        let mut from = input.reader();
        let got = parser.read(&mut from);
        input.at.set(input.buffer.len() - from.rest().len());
        *wanted = 0;
        match got {
            Ok(Got::Part(part)) => Ok(Some(part)),
            Ok(Got::End(checksum)) if checksum.is_none_or(|given| input.is_right(given)) => {
                *state = State::Ended;
                Ok(Some(Part::End))
            }
            Ok(Got::End(_)) => {
                let what = "wrong checksum: the file is damaged or was changed".to_owned();
                Err(self.refuse(Broken { at: input.position() - size_of::<u64>() as u64, key: None, what }))
            }
            Err(Stop::Missing(bytes)) if self.is_decompressed && bytes > self.text_bytes_max => {
                let what = format!(
                    "a text is longer than {} bytes, the limit in a compressed file: a length is wrong, or else decompress \
                     the file or raise proto-max-bulk-len",
                    self.text_bytes_max
                );
                Err(self.refuse(Broken { at: input.position(), key: None, what }))
            }
            Err(Stop::Missing(bytes)) => {
                *wanted = from.rest().len() as u64 + bytes;
                Ok(None)
            }
            Err(Stop::Broken { left, key, what }) => {
                Err(self.refuse(Broken { at: input.place(left), key, what }))
            }
        }
    }

    /// Ends at an error of the parser, whose positions are not those of a compressed file.
    #[cold]
    fn refuse(&mut self, mut broken: Broken) -> Broken {
        if self.is_decompressed {
            broken.what.insert_str(0, "in the decompressed data: ");
        }
        self.break_off(broken)
    }

    pub fn break_off(&mut self, broken: Broken) -> Broken {
        self.state = State::Broken(broken.clone());
        broken
    }
}
