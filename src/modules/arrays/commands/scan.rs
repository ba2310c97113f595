//! Reads that may be long. The first step works on the array itself, so a short read needs no clone.

use std::fmt::Debug;

use seawall_base::protocol::reply::Reply;
use seawall_base::tuned;
use seawall_base::work::Work;
use seawall_engine::{Call, Failure, LongRead};

use super::common::reply_index;
use crate::store::{Array, Element};
use crate::work::{slice, step_bytes};

const FREED_PER_STEP: usize = 256;
/// What it costs to find an element by its index.
pub const LOOKUP_UNITS: usize = 6;

/// A read in steps.
pub trait Scan: Debug + 'static {
    /// Works until the work is spent. True if it has nothing more to write.
    fn step(&mut self, array: &Array, step: &mut Step, reply: &mut Reply<'_>) -> bool;

    /// Bytes of intermediate results.
    fn held_bytes(&self) -> usize {
        0
    }

    /// Frees a slice of the intermediate results. True if the rest can be dropped at once.
    fn free_step(&mut self) -> bool {
        true
    }
}

/// One step of a scan.
pub struct Step {
    pub work: Work,
    /// The index of a long text whose head ends this step, and how much of the text later steps have written.
    long_text: Option<(u64, usize)>,
}

impl Step {
    fn new() -> Step {
        Step { work: slice(), long_text: None }
    }

    /// Writes the element at an index. After false the scan must write nothing more in this step.
    #[inline]
    pub fn write(&mut self, reply: &mut Reply<'_>, index: u64, element: Option<Element<'_>>) -> bool {
        match element {
            Some(Element::Text(text)) if text.len() > step_bytes() => {
                reply.raw(format!("${}\r\n", text.len()).as_bytes());
                self.long_text = Some((index, 0));
            }
            Some(element) => reply.bulk(element.text(&mut itoa::Buffer::new())),
            None => reply.null(),
        }
        self.work.spend_step(element.map_or(0, Element::copy_units))
    }

    /// [`Step::write`] with the index before the element.
    #[inline]
    pub fn write_pair(&mut self, reply: &mut Reply<'_>, index: u64, element: Option<Element<'_>>) -> bool {
        reply.array(2);
        reply_index(reply, index);
        self.write(reply, index, element)
    }
}

/// Answers by the scan that `begin` returns for the command's key. A missing key is an empty array. `begin` may write
/// the beginning of the reply, unless it fails.
pub fn answer<S: Scan>(
    call: &mut Call<'_>,
    begin: impl FnOnce(&Array, &mut Reply<'_>) -> Result<S, Failure>,
) -> Result<(), Failure> {
    let (key, empty, mut step) = (call.key(1), Array::default(), Step::new());
    let (array, reply) = call.read_as::<Array>(&key)?;
    let (array, start) = (array.unwrap_or(&empty), reply.position());
    let mut scan = begin(array, reply)?;
    let has_ended = scan.step(array, &mut step, reply);
    if !has_ended || step.long_text.is_some() {
        let (array, begun) = (array.clone(), Some(reply.out()[start..].to_vec()));
        reply.rewind(start);
        call.read_in_slices(Rest {
            array,
            scan: Box::new(scan),
            has_ended,
            long_text: step.long_text,
            begun,
        });
    }
    Ok(())
}

#[derive(Debug)]
struct Rest {
    array: Array,
    scan: Box<dyn Scan>,
    has_ended: bool,
    long_text: Option<(u64, usize)>,
    /// What the first step has written. Passing it on is a step, so that other clients run before the second.
    begun: Option<Vec<u8>>,
}

impl Rest {
    /// Writes the next part of a long text. Returns how much is written, or `None` at its end.
    fn write_part(&self, index: u64, written: usize, reply: &mut Reply<'_>) -> Option<usize> {
        let Element::Text(text) = self.array.get(index)? else { return None };
        let end = text.len().min(written + step_bytes());
        reply.raw(&text[written..end]);
        if end == text.len() {
            reply.raw(b"\r\n");
        }
        (end < text.len()).then_some(end)
    }
}

impl LongRead for Rest {
    fn step(&mut self, reply: &mut Reply<'_>) -> bool {
        if let Some(begun) = self.begun.take() {
            reply.raw(&begun);
        } else if let Some((index, written)) = self.long_text {
            self.long_text = self.write_part(index, written, reply).map(|written| (index, written));
        } else {
            let mut step = Step::new();
            self.has_ended = self.scan.step(&self.array, &mut step, reply);
            self.long_text = step.long_text;
        }
        self.has_ended && self.long_text.is_none()
    }

    fn held_bytes(&self) -> usize {
        self.scan.held_bytes()
    }

    fn dismantle(&mut self) -> bool {
        self.scan.free_step() && self.array.free(tuned!(FREED_PER_STEP, 1..=4))
    }
}
