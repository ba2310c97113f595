//! Cells: what one write has left at one element.

use seawall_data::keyspace::Value;
use smallvec::SmallVec;

use super::codec::{Dot, Input, Output};
use super::kind::PartKind;

/// The type of a key, among those of the first format. A bitmap or a sketch counts as a string, and a stream as a list.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    Ttl,
    String,
    Json,
    Hash,
    Set,
    SortedSet,
    List,
}

impl Kind {
    /// `None` for a type that regions do not support.
    #[inline]
    pub fn of(value: Value<'_>) -> Option<Kind> {
        PartKind::of(value).map(Kind::from)
    }

    /// What TYPE answers.
    pub fn name(self) -> &'static str {
        self.of_part().name()
    }

    /// The others have one element, whose name is empty.
    #[inline]
    pub fn is_collection(self) -> bool {
        self.of_part().is_collection()
    }

    pub(crate) fn of_part(self) -> PartKind {
        PartKind::ALL[self as usize]
    }
}

#[doc(hidden)]
impl From<PartKind> for Kind {
    #[inline]
    fn from(kind: PartKind) -> Kind {
        match kind {
            PartKind::Ttl => Kind::Ttl,
            PartKind::String | PartKind::Bitmap | PartKind::Sketch => Kind::String,
            PartKind::Json => Kind::Json,
            PartKind::Hash => Kind::Hash,
            PartKind::Set => Kind::Set,
            PartKind::SortedSet => Kind::SortedSet,
            PartKind::List | PartKind::Stream => Kind::List,
        }
    }
}

/// How a value meets the concurrent ones of its element (`conflicts.rs`).
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Debug, Default)]
#[non_exhaustive]
pub enum Role {
    #[default]
    Plain,
    /// A score that replaces only a lower one.
    Highest,
    /// A score that replaces only a higher one.
    Lowest,
    /// A *TTL cell*: it sets the expiry of a field, in place of the expiries of the plain values up to the dot `over`. Its
    /// bytes are shown only if the field has no value or sum.
    Ttl { over: Dot },
}

/// The value of an element. A score is the eight bytes of a double, and a JSON document is as DUMP writes it.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub struct Payload<'a> {
    pub bytes: &'a [u8],
    /// That of a field or of the key, in Unix milliseconds.
    pub expiry: Option<i64>,
    pub role: Role,
    /// The value without which this cell does not count (`store/updating.rs`).
    pub(crate) anchor: Option<Dot>,
    /// What edits have done to it (`edits/`). They are never elided.
    pub(crate) notes: &'a [u8],
    /// Its bytes stand only in the key's real value. No operation has such a payload.
    pub(crate) is_elided: bool,
}

/// The bits of a payload's first byte. The role stands between them.
const HAS_EXPIRY: u8 = 1;
const IS_ELIDED: u8 = 8;
const HAS_ANCHOR: u8 = 16;
const HAS_NOTES: u8 = 32;

impl<'a> Payload<'a> {
    #[inline]
    pub(crate) fn of(bytes: &'a [u8]) -> Payload<'a> {
        Payload::timed(bytes, None)
    }

    #[inline]
    pub(crate) fn timed(bytes: &'a [u8], expiry: Option<i64>) -> Payload<'a> {
        Payload { bytes, expiry, role: Role::Plain, anchor: None, notes: b"", is_elided: false }
    }

    pub(crate) fn elided(self) -> Payload<'a> {
        Payload { bytes: b"", is_elided: true, ..self }
    }

    /// Whether it has neither an anchor nor notes.
    #[inline]
    pub(crate) fn stands_alone(self) -> bool {
        self.anchor.is_none() && self.notes.is_empty()
    }

    /// Whether clients cannot tell two payloads apart.
    #[inline]
    pub(crate) fn looks_like(self, other: Payload<'_>) -> bool {
        (self.bytes, self.expiry) == (other.bytes, other.expiry)
    }

    pub fn score(self) -> Option<f64> {
        Some(f64::from_le_bytes(self.bytes.try_into().ok()?)).filter(|score| !score.is_nan())
    }

    #[inline]
    pub(crate) fn write(self, out: &mut impl Output) {
        let (role, over) = match self.role {
            Role::Plain => (0, None),
            Role::Highest => (1, None),
            Role::Lowest => (2, None),
            Role::Ttl { over } => (3, Some(over)),
        };
        out.byte(
            (u8::from(self.expiry.is_some()) * HAS_EXPIRY)
                | (role << 1)
                | (u8::from(self.is_elided) * IS_ELIDED)
                | (u8::from(self.anchor.is_some()) * HAS_ANCHOR)
                | (u8::from(!self.notes.is_empty()) * HAS_NOTES),
        );
        self.expiry.into_iter().for_each(|at_ms| out.word(at_ms.cast_unsigned()));
        over.into_iter().for_each(|dot| out.whole_dot(dot));
        self.anchor.into_iter().for_each(|dot| out.whole_dot(dot));
        if !self.notes.is_empty() {
            out.text(self.notes);
        }
        out.text(self.bytes);
    }

    #[inline]
    pub(crate) fn read(input: &mut Input<'a>) -> Option<Payload<'a>> {
        let flags = input.byte().filter(|flags| *flags < 2 * HAS_NOTES)?;
        let expiry = if flags & HAS_EXPIRY == 0 { None } else { Some(input.word()?.cast_signed()) };
        let role = match flags >> 1 & 3 {
            0 => Role::Plain,
            1 => Role::Highest,
            2 => Role::Lowest,
            _ => Role::Ttl { over: input.whole_dot()? },
        };
        let anchor = if flags & HAS_ANCHOR == 0 { None } else { Some(input.whole_dot()?) };
        let notes = if flags & HAS_NOTES == 0 { &[][..] } else { input.text()? };
        Some(Payload { bytes: input.text()?, expiry, role, anchor, notes, is_elided: flags & IS_ELIDED != 0 })
    }
}

/// Increments that have been added up. Integers stay exact beside floats.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub struct Amount {
    pub integer: i128,
    pub float: f64,
}

impl From<i64> for Amount {
    fn from(integer: i64) -> Amount {
        Amount { integer: integer.into(), float: 0.0 }
    }
}

impl From<f64> for Amount {
    fn from(float: f64) -> Amount {
        Amount { integer: 0, float }
    }
}

impl Amount {
    #[inline]
    pub(crate) fn plus(self, other: Amount) -> Amount {
        Amount { integer: self.integer.saturating_add(other.integer), float: self.float + other.float }
    }

    pub(crate) fn minus(self, other: Amount) -> Amount {
        self.plus(Amount { integer: other.integer.saturating_neg(), float: -other.float })
    }

    #[inline]
    pub(crate) fn write(self, out: &mut impl Output) {
        let low = self.integer as i64;
        out.signed(low);
        out.signed((self.integer.wrapping_sub(low.into()) >> 64) as i64);
        out.optional((self.float != 0.0).then(|| self.float.to_bits()));
    }

    #[inline]
    pub(crate) fn read(input: &mut Input<'_>) -> Option<Amount> {
        let integer = i128::from(input.signed()?).wrapping_add(i128::from(input.signed()?) << 64);
        let float = input.optional()?.map_or(0.0, f64::from_bits);
        float.is_finite().then_some(Amount { integer, float })
    }
}

/// What an increment has answered, if the sum of doubles differs from it. It holds while the element's other cells are
/// those that the increment has seen. So floats are rounded as on a plain server unless writes are concurrent.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Rounded<'a> {
    pub inputs_hash: u64,
    pub bytes: &'a [u8],
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Content<'a> {
    /// A value whose payload stands only in the key's real value. No operation has it.
    Shown,
    Value(Payload<'a>),
    /// All increments of one writer from the time `since` on. That time and the writer are the sum's name.
    Sum {
        since: u64,
        total: Amount,
        rounded: Option<Rounded<'a>>,
    },
    /// Another writer has removed a sum as it was at the time `seen`. If it returns, this total is subtracted.
    Reset {
        sum: Dot,
        seen: u64,
        total: Amount,
    },
}

const SHOWN: u8 = 0;
const VALUE: u8 = 1;
const SUM: u8 = 2;
const RESET: u8 = 3;
const FIELD_TTL: u8 = 4;

impl<'a> Content<'a> {
    #[inline]
    pub(crate) fn write(&self, out: &mut impl Output) {
        match *self {
            Content::Shown => out.byte(SHOWN),
            Content::Value(payload) => {
                out.byte(VALUE);
                payload.write(out);
            }
            Content::Sum { since, total, rounded } => {
                out.byte(SUM);
                out.word(since);
                total.write(out);
                out.optional(rounded.map(|it| it.inputs_hash));
                rounded.iter().for_each(|it| out.text(it.bytes));
            }
            Content::Reset { sum, seen, total } => {
                out.byte(RESET);
                out.whole_dot(sum);
                out.word(seen);
                total.write(out);
            }
        }
    }

    #[inline]
    pub(crate) fn read(input: &mut Input<'a>) -> Option<Content<'a>> {
        Some(match input.byte()? {
            SHOWN => Content::Shown,
            VALUE => Content::Value(Payload::read(input)?),
            SUM => Content::Sum {
                since: input.word()?,
                total: Amount::read(input)?,
                rounded: read_rounded(input)?,
            },
            RESET => {
                Content::Reset { sum: input.whole_dot()?, seen: input.word()?, total: Amount::read(input)? }
            }
            _ => return None,
        })
    }
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Cell<'a> {
    pub dot: Dot,
    pub content: Content<'a>,
}

pub type Cells<'a> = SmallVec<Cell<'a>, 3>;

impl<'a> Cell<'a> {
    #[inline]
    pub(crate) fn value(dot: Dot, payload: Payload<'a>) -> Cell<'a> {
        Cell { dot, content: Content::Value(payload) }
    }

    #[inline]
    pub(crate) fn shown(dot: Dot) -> Cell<'a> {
        Cell { dot, content: Content::Shown }
    }

    #[inline]
    pub(crate) fn ttl(dot: Dot, expiry: Option<i64>) -> Cell<'a> {
        Cell::value(dot, Payload::timed(b"", expiry))
    }

    #[inline]
    pub(crate) fn payload(&self) -> Option<Payload<'a>> {
        if let Content::Value(payload) = self.content { Some(payload) } else { None }
    }

    /// The payload of a TTL cell.
    #[inline]
    pub(crate) fn ttl_payload(&self) -> Option<Payload<'a>> {
        self.payload().filter(|it| matches!(it.role, Role::Ttl { .. }))
    }

    #[inline]
    pub(crate) fn anchor(&self) -> Option<Dot> {
        self.payload()?.anchor
    }

    /// Whether it is only the anchor of one of these cells, which has taken its place.
    #[inline]
    pub(crate) fn is_superseded(&self, cells: &[Cell<'_>]) -> bool {
        cells.len() > 1
            && self.id() == CellId::Value(self.dot)
            && cells.iter().any(|it| it.anchor() == Some(self.dot) && it.ttl_payload().is_none())
    }

    /// Whether its bytes stand only in the real value.
    #[inline]
    pub(crate) fn is_incomplete(&self) -> bool {
        matches!(self.content, Content::Shown | Content::Value(Payload { is_elided: true, .. }))
    }

    /// Gives an incomplete cell what it lacks. `real` is the payload of its element in the real value.
    #[inline]
    pub(crate) fn complete(&mut self, real: Payload<'a>) {
        match &mut self.content {
            Content::Shown => self.content = Content::Value(real),
            Content::Value(own) if own.is_elided => (own.bytes, own.is_elided) = (real.bytes, false),
            _ => {}
        }
    }

    /// The name of the sum that this cell is.
    #[inline]
    pub(crate) fn sum_name(&self) -> Option<Dot> {
        if let Content::Sum { since, .. } = self.content {
            Some(Dot { time: since, ..self.dot })
        } else {
            None
        }
    }

    /// The name of the sum that this cell resets.
    #[inline]
    pub(crate) fn reset_sum(&self) -> Option<Dot> {
        if let Content::Reset { sum, .. } = self.content { Some(sum) } else { None }
    }

    #[inline]
    pub(crate) fn id(&self) -> CellId {
        match self.content {
            Content::Value(Payload { role: Role::Ttl { .. }, .. }) => CellId::FieldTtl(self.dot),
            Content::Shown | Content::Value(_) => CellId::Value(self.dot),
            Content::Sum { .. } => CellId::Sum(self.dot),
            Content::Reset { sum, .. } => CellId::Reset(self.dot, sum),
        }
    }

    #[inline]
    pub(crate) fn write(&self, out: &mut impl Output, reference: Dot) {
        out.dot(self.dot, reference);
        self.content.write(out);
    }

    #[inline]
    pub(crate) fn read(input: &mut Input<'a>, reference: Dot) -> Option<Cell<'a>> {
        Some(Cell { dot: input.dot(reference)?, content: Content::read(input)? })
    }

    /// The cells in bytes that this server has written or checked.
    #[inline]
    pub(crate) fn all(bytes: &'a [u8], reference: Dot) -> impl Iterator<Item = Cell<'a>> {
        Input(bytes).checked_items(move |input| Cell::read(input, reference))
    }
}

#[inline]
fn read_rounded<'a>(input: &mut Input<'a>) -> Option<Option<Rounded<'a>>> {
    let Some(inputs_hash) = input.optional()? else { return Some(None) };
    Some(Some(Rounded { inputs_hash, bytes: input.text()? }))
}

/// Tells the cells of one element apart. One batch can leave a value, a TTL cell, a sum, and a reset for each other sum.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CellId {
    Value(Dot),
    FieldTtl(Dot),
    Sum(Dot),
    Reset(Dot, Dot),
}

impl CellId {
    #[inline]
    pub fn write(self, out: &mut impl Output, reference: Dot) {
        let (tag, dot, sum) = match self {
            CellId::Value(dot) => (VALUE, dot, None),
            CellId::FieldTtl(dot) => (FIELD_TTL, dot, None),
            CellId::Sum(dot) => (SUM, dot, None),
            CellId::Reset(dot, sum) => (RESET, dot, Some(sum)),
        };
        out.dot(dot, reference);
        out.byte(tag);
        sum.into_iter().for_each(|sum| out.whole_dot(sum));
    }

    #[inline]
    pub fn read(input: &mut Input<'_>, reference: Dot) -> Option<CellId> {
        let dot = input.dot(reference)?;
        match input.byte()? {
            VALUE => Some(CellId::Value(dot)),
            FIELD_TTL => Some(CellId::FieldTtl(dot)),
            SUM => Some(CellId::Sum(dot)),
            RESET => Some(CellId::Reset(dot, input.whole_dot()?)),
            _ => None,
        }
    }
}
