//! Makes and reads the payload of a large value in slices, between which other clients are served.

use std::borrow::Cow;

use seawall_base::tuned;

use super::expansion::{Excess, Expansion};
use super::footer::{self, Checksum};
use super::form::{Dialect, Form};
use super::format::Format;
use super::limits::Limits;
use super::load::{Begun, Building, Loaded, begin_as};
use super::reader::{Fault, Reader};
use super::save::Parts;
use super::writer::Writer;
use crate::types::{EntryRef, Frozen};

const SLICE_ELEMENTS: usize = 2048;
const DECODED_BYTES: usize = 128 << 10;
/// A slice reads its input in portions, since each may grow 88 times.
const PORTION_BYTES: usize = 2 << 10;
/// To copy or to sum bytes is much faster than to decode them.
const COPIED_BYTES: usize = 4 << 20;

/// The payload of a value, as that was when the dump began.
pub struct Dumping {
    value: Frozen,
    parts: Parts,
    writer: Writer,
    checksum: Checksum,
    pieces: Vec<Vec<u8>>,
}

impl Dumping {
    /// Begins a dump. `None` if the value is small, or if a snapshot is reading it.
    pub fn begin(entry: EntryRef<'_>, reader: impl Into<Dialect>, compress: bool) -> Option<Dumping> {
        let Dialect { version, back_lengths } = reader.into();
        let mut value = Frozen::of_entry(entry)?;
        if compress {
            value.compress();
        }
        let parts = Parts::new(value.head(), version);
        let mut writer = Writer::new(vec![parts.format().code()], compress).with_back_lengths(back_lengths);
        parts.head(&mut writer, value.head());
        Some(Dumping { value, parts, writer, checksum: Checksum::default(), pieces: Vec::new() })
    }

    /// Does one slice of the work. After the last one, returns the payload in pieces.
    pub fn step(&mut self) -> Option<Vec<Vec<u8>>> {
        let is_shown =
            self.value.show(tuned!(SLICE_ELEMENTS, 1..=4), |part| self.parts.part(&mut self.writer, part));
        self.checksum.add(&self.writer.out);
        if !self.writer.out.is_empty() {
            self.writer.out.shrink_to_fit();
            self.pieces.push(std::mem::take(&mut self.writer.out));
        }
        (is_shown && self.value.free(SLICE_ELEMENTS)).then(|| {
            let version = self.parts.format().version().to_le_bytes();
            self.pieces.push([&version[..], &self.checksum.value_with(&version).to_le_bytes()].concat());
            std::mem::take(&mut self.pieces)
        })
    }

    /// The length of the payload so far, with its footer.
    #[doc(hidden)]
    pub fn payload_bytes(&self) -> usize {
        self.checksum.bytes() as usize + footer::FOOTER_BYTES
    }

    /// Takes the pieces so far. The last step then returns only the later ones.
    #[doc(hidden)]
    pub fn take_pieces(&mut self) -> Vec<Vec<u8>> {
        std::mem::take(&mut self.pieces)
    }

    /// Frees a slice of a module's value whose dump is given up. True if the rest can be dropped at once.
    #[doc(hidden)]
    pub fn free_step(&mut self) -> bool {
        self.value.free(SLICE_ELEMENTS)
    }
}

/// A payload that is being read. Each step must get the same payload.
#[derive(Debug, Default)]
pub struct Restoring {
    checksum: Checksum,
    /// How many bytes have been decoded, and how many more than one portion the next element needs.
    position: usize,
    extra: usize,
    expansion: Expansion,
    excess: Option<Excess>,
    stage: Stage,
}

#[derive(Debug, Default)]
enum Stage {
    #[default]
    Summing,
    Copying(Vec<u8>),
    Building(Building),
    /// Without a value if the payload is malformed, or can only be read as a whole.
    Ended(Option<Loaded<'static>>),
}

impl Restoring {
    /// Does one slice of the work. True if there is no more.
    pub fn step(&mut self, payload: &[u8], limits: &Limits) -> bool {
        self.step_within(payload, limits, Expansion::UNLIMITED)
    }

    /// By how much the compressed texts have grown so far, or which limit has ended the work.
    #[doc(hidden)]
    pub fn expansion(&self) -> Result<Expansion, Excess> {
        self.excess.map_or(Ok(self.expansion), Err)
    }

    /// [`Restoring::step`], in which compressed texts may grow by `allowed` more bytes.
    #[doc(hidden)]
    pub fn step_within(&mut self, payload: &[u8], limits: &Limits, allowed: Expansion) -> bool {
        let body = footer::open_unverified(payload).unwrap_or_default();
        let next = match std::mem::take(&mut self.stage) {
            Stage::Summing => self.sum(payload, body, limits),
            Stage::Copying(text) => Some(copy(text, &body[self.position..])),
            Stage::Building(building) => self.build(building, body, limits, allowed),
            ended => Some(ended),
        };
        self.stage = next.unwrap_or(Stage::Ended(None));
        matches!(self.stage, Stage::Ended(_))
    }

    /// The value. If there is none, the payload has to be read in the usual way, which also tells what is
    /// wrong.
    pub fn into_value(self) -> Option<Loaded<'static>> {
        if let Stage::Ended(value) = self.stage { value } else { None }
    }

    fn sum(&mut self, payload: &[u8], body: &[u8], limits: &Limits) -> Option<Stage> {
        if !footer::has_checksum(payload) {
            return self.begin(payload, body, limits);
        }
        let (signed, given) = payload.split_last_chunk()?;
        if let Some(slice) = signed[self.checksum.bytes() as usize..].chunks(COPIED_BYTES).next() {
            self.checksum.add(slice);
            return Some(Stage::Summing);
        }
        (self.checksum.value() == u64::from_le_bytes(*given)).then(|| self.begin(payload, body, limits))?
    }

    fn begin(&mut self, payload: &[u8], body: &[u8], limits: &Limits) -> Option<Stage> {
        // A value that begins with a compressed text can only be read as a whole.
        let mut reader = Reader::new(body).within(Expansion::default());
        let stage = match Format::of_code(reader.byte()?, footer::numbering(payload))? {
            Format::Form(Form::Text) if reader.length()? != reader.rest().len() as u64 => return None,
            Format::Form(Form::Text) => Stage::Copying(Vec::with_capacity(reader.rest().len())),
            format => match begin_as(format, &mut reader, limits)? {
                Begun::Partly(building) => Stage::Building(building),
                Begun::Whole(_) => return None,
            },
        };
        self.position = body.len() - reader.rest().len();
        Some(stage)
    }

    fn build(
        &mut self,
        mut building: Building,
        body: &[u8],
        limits: &Limits,
        mut allowed: Expansion,
    ) -> Option<Stage> {
        let mut done_bytes = 0;
        while done_bytes < tuned!(DECODED_BYTES, 16..=256) {
            let end = body.len().min(self.position + tuned!(PORTION_BYTES, 16..=256) + self.extra);
            let mut reader =
                Reader::of_part(&body[self.position..end], (body.len() - end) as u64).within(allowed);
            let object = building.go_on(&mut reader, limits);
            done_bytes += end - self.position + reader.decompressed_bytes;
            self.position = end - reader.rest().len();
            allowed = self.count_expansion(allowed, &reader);
            if let Some(object) = object {
                return Some(Stage::Ended((self.position == body.len()).then_some(Loaded::Object(object))));
            }
            let Fault::Missing(missing) = reader.fault() else { return None };
            self.extra = 2 * reader.rest().len() + missing as usize;
        }
        Some(Stage::Building(building))
    }

    /// Returns what is left of `allowed`, with which the reader has begun.
    fn count_expansion(&mut self, allowed: Expansion, reader: &Reader<'_>) -> Expansion {
        self.expansion.stored_bytes += allowed.stored_bytes - reader.allowed.stored_bytes;
        self.expansion.allocated_bytes += allowed.allocated_bytes - reader.allowed.allocated_bytes;
        self.excess = reader.excess();
        reader.allowed
    }
}

fn copy(mut text: Vec<u8>, whole: &[u8]) -> Stage {
    match whole[text.len()..].chunks(COPIED_BYTES).next() {
        Some(slice) => text.extend_from_slice(slice),
        None => return Stage::Ended(Some(Loaded::Text(Cow::Owned(text)))),
    }
    Stage::Copying(text)
}
