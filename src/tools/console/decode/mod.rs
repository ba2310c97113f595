//! Recognizes compressed and serialized values, and shows them as text.
//!
//! Any client may have written the value. So nothing in it is run, loaded or looked up, and one [`Budget`] bounds all
//! that it expands to, through all its layers.
//!
//! Pickle, Java and PHP have parsers of our own. The crates for them take no limit on what they allocate, and build
//! trees in which a value with shared references grows exponentially.
//!
//! | file | job |
//! |---|---|
//! | `budget`, `input` | the limits; reads bytes without trusting a length |
//! | `compression` | gzip, zlib, Zstandard and LZ4 |
//! | `msgpack`, `pickle`, `java`, `php` | parse a format into a `graph` |
//! | `text` | writes a graph as indented text |

mod budget;
mod compression;
mod graph;
mod input;
mod java;
mod msgpack;
mod outcome;
mod php;
mod pickle;
#[cfg(test)]
mod tests;
mod text;

use std::sync::{Mutex, PoisonError};

use budget::{Budget, Failure};
use graph::{Graph, Id};
pub use outcome::Decoded;
use outcome::Likeness;

/// One value is decoded at a time, so that the limits bound the memory of the whole console.
static TURN: Mutex<()> = Mutex::new(());

enum Reader {
    Bytes(fn(&[u8], &mut Budget) -> Result<Vec<u8>, Failure>),
    Values(fn(&[u8], &mut Graph, &mut Budget) -> Result<Id, Failure>),
}

struct Format {
    name: &'static str,
    likeness: fn(&[u8]) -> Likeness,
    reader: Reader,
}

const FORMATS: [Format; 9] = [
    Format { name: "gzip", likeness: compression::like_gzip, reader: Reader::Bytes(compression::gzip) },
    Format {
        name: "Zstandard",
        likeness: compression::like_zstd,
        reader: Reader::Bytes(compression::frames),
    },
    Format { name: "LZ4", likeness: compression::like_lz4, reader: Reader::Bytes(compression::frames) },
    Format { name: "Java", likeness: java::likeness, reader: Reader::Values(java::parse) },
    Format { name: "Pickle", likeness: pickle::likeness, reader: Reader::Values(pickle::parse) },
    Format { name: "PHP", likeness: php::likeness, reader: Reader::Values(php::parse) },
    Format { name: "zlib", likeness: compression::like_zlib, reader: Reader::Bytes(compression::zlib) },
    Format { name: "MessagePack", likeness: msgpack::likeness, reader: Reader::Values(msgpack::parse) },
    Format {
        name: "LZ4 block",
        likeness: compression::like_lz4_block,
        reader: Reader::Bytes(compression::lz4_block),
    },
];

pub fn decode(bytes: &[u8]) -> Decoded {
    let _turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
    let mut decoded = Decoded::default();
    decoded.open_layers(bytes, &mut Budget::default(), 0);
    decoded
}

impl Decoded {
    /// `outer` is the number of layers around the bytes.
    fn open_layers(&mut self, bytes: &[u8], budget: &mut Budget, outer: usize) {
        for format in FORMATS.iter().filter(|it| (it.likeness)(bytes) != Likeness::None) {
            let known = self.formats.len();
            self.formats.push(format.name);
            match budget::check_layers(outer + 1).and_then(|()| self.open(format, bytes, budget, outer + 1)) {
                Ok(()) => return,
                Err(Failure::Malformed) if (format.likeness)(bytes) == Likeness::Possible => {
                    self.formats.truncate(known)
                }
                Err(failure) => return self.problem = Some(failure.explained(format.name)),
            }
        }
    }

    fn open(
        &mut self,
        format: &Format,
        bytes: &[u8],
        budget: &mut Budget,
        layers: usize,
    ) -> Result<(), Failure> {
        match format.reader {
            Reader::Bytes(expand) => {
                let expanded = expand(bytes, budget)?;
                self.open_layers(&expanded, budget, layers);
                self.content.get_or_insert(expanded);
            }
            Reader::Values(parse) => {
                let mut graph = Graph::default();
                let root = parse(bytes, &mut graph, budget)?;
                let (text, problem) = text::of(&graph, root, &mut |it| inner(it, budget, layers));
                (self.content, self.problem) = (Some(text), problem);
            }
        }
        Ok(())
    }
}

/// Bytes within a structure, if they are certainly encoded too, and can be read.
fn inner(bytes: &[u8], budget: &mut Budget, layers: usize) -> Option<Decoded> {
    FORMATS.iter().find(|it| (it.likeness)(bytes) == Likeness::Certain)?;
    budget.spend_inner().ok()?;
    let mut decoded = Decoded::default();
    decoded.open_layers(bytes, budget, layers);
    let length = decoded.content.as_ref()?.len();
    budget.spend_copied(length).ok().map(|()| decoded)
}
