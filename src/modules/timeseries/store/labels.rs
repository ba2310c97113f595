//! The labels of a series, as one run of bytes.

use std::rc::Rc;

use seawall_data::types::size_class;
use seawall_data::types::{Movable, Moves};

use super::chunk::RC_BYTES;

/// This byte in place of a length says that eight bytes with the length follow.
const LONG: u8 = u8::MAX;

/// Names and values in the order in which they were given. A name may occur twice.
#[derive(Clone, Debug, PartialEq)]
pub struct Labels(Rc<[u8]>);

/// What the database's index has for a label.
pub fn term(name: &[u8], value: &[u8]) -> Vec<u8> {
    [name, b"=", value].concat()
}

impl Labels {
    pub fn new<'a>(pairs: impl Iterator<Item = (&'a [u8], &'a [u8])>) -> Labels {
        let mut run = Vec::new();
        for text in pairs.flat_map(|(name, value)| [name, value]) {
            run.push(u8::try_from(text.len()).unwrap_or(LONG));
            if text.len() >= LONG.into() {
                run.extend((text.len() as u64).to_le_bytes());
            }
            run.extend(text);
        }
        Labels(run.into())
    }

    pub fn iter(&self) -> impl Iterator<Item = (&[u8], &[u8])> {
        let mut rest = &*self.0;
        std::iter::from_fn(move || Some((take_text(&mut rest)?, take_text(&mut rest)?)))
    }

    /// The label at an offset, which moves on. The first is at 0.
    pub fn read(&self, offset: &mut usize) -> Option<(&[u8], &[u8])> {
        let mut rest = self.0.get(*offset..)?;
        let label = (take_text(&mut rest)?, take_text(&mut rest)?);
        *offset = self.0.len() - rest.len();
        Some(label)
    }

    pub fn values_of(&self, name: &[u8]) -> impl Iterator<Item = &[u8]> {
        self.iter().filter(move |label| label.0 == name).map(|label| label.1)
    }

    pub fn memory_bytes(&self) -> usize {
        size_class(RC_BYTES + self.0.len())
    }
}

fn take_text<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    let len = match *rest.split_off_first()? {
        LONG => u64::from_le_bytes(rest.split_off(..8)?.try_into().ok()?) as usize,
        len => len.into(),
    };
    rest.split_off(..len)
}

impl Movable for Labels {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        self.0.defrag(moves)
    }
}
