//! The frames that the primary sends on a link: a byte of flags, two lengths, the client's output, and changes of its session.

use seawall_base::hash_slot::SLOT_COUNT;

use super::fields::{Fields, put_bytes, put_number};

/// A frame has at most this much output, and as many bytes of changes. Longer output takes several frames.
pub const PART_BYTES_MAX: usize = 4 << 20;
const HEAD_BYTES: usize = 9;

/// Bytes on a link that are no frame, or a frame that does not fit the connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Malformed(pub &'static str);

/// What a frame means for the oldest unanswered request.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Flags(u8);

impl Flags {
    /// The frame has only messages or changes.
    pub const NONE: Flags = Flags(0);
    /// The request has ended.
    pub const ANSWERS: Flags = Flags(1);
    /// The output goes on in the next frame.
    pub const PARTIAL: Flags = Flags(2);
    /// The request has decided who the client is. The proxy repeats it on a new link, so no password enters the log.
    pub const LOGIN: Flags = Flags(4);
    /// The request is part of the open transaction.
    pub const QUEUED: Flags = Flags(8);
    /// The client is to be closed after this output.
    pub const LAST: Flags = Flags(16);

    /// These flags, and the other one if the condition holds.
    pub fn with(self, other: Flags, condition: bool) -> Flags {
        Flags(self.0 | if condition { other.0 } else { 0 })
    }

    /// Whether the other flag is among these.
    pub fn has(self, other: Flags) -> bool {
        self.0 & other.0 != 0
    }
}

/// The kind of a subscription.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Space {
    /// SUBSCRIBE.
    Channels,
    /// PSUBSCRIBE.
    Patterns,
    /// SSUBSCRIBE.
    Shards,
}

impl Space {
    pub(super) fn parse(byte: u8) -> Option<Space> {
        [Space::Channels, Space::Patterns, Space::Shards].get(usize::from(byte)).copied()
    }

    pub(super) fn command(self) -> &'static [u8] {
        match self {
            Space::Channels => b"SUBSCRIBE",
            Space::Patterns => b"PSUBSCRIBE",
            Space::Shards => b"SSUBSCRIBE",
        }
    }
}

/// A change of a session.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Change<'a> {
    /// Its encoded [`Settings`](super::Settings).
    Settings(&'a [u8]),
    /// It has a further subscription.
    Subscribed(Space, &'a [u8]),
    /// It has lost one.
    Unsubscribed(Space, &'a [u8]),
    /// It has got all its messages up to this number of the group's messages.
    Messages(u64),
    /// The request blocks, or waits for CLIENT PAUSE. If the bytes are not empty, they replace it, as for XREAD with `$`.
    Blocked(&'a [u8]),
    /// The session has ended, and no unanswered request has run, since this shard does not serve the slot now.
    Redirected(Option<u16>),
}

impl<'a> Change<'a> {
    /// Appends it to the changes of a frame.
    pub fn write(self, out: &mut Vec<u8>) {
        let (kind, number, bytes) = match self {
            Change::Settings(bytes) => (0, 0, bytes),
            Change::Subscribed(space, name) => (1, space as u64, name),
            Change::Unsubscribed(space, name) => (2, space as u64, name),
            Change::Messages(count) => (3, count, &[][..]),
            Change::Blocked(request) => (4, 0, request),
            Change::Redirected(slot) => (5, slot.map_or(u64::from(SLOT_COUNT), u64::from), &[][..]),
        };
        out.push(kind);
        put_number(out, number);
        put_bytes(out, bytes);
    }

    fn read(fields: &mut Fields<'a>) -> Option<Change<'a>> {
        let (kind, number, bytes) = (fields.byte()?, fields.number()?, fields.bytes()?);
        let space = || Space::parse(u8::try_from(number).ok()?);
        Some(match kind {
            0 => Change::Settings(bytes),
            1 => Change::Subscribed(space()?, bytes),
            2 => Change::Unsubscribed(space()?, bytes),
            3 => Change::Messages(number),
            4 => Change::Blocked(bytes),
            5 => Change::Redirected(u16::try_from(number).ok().filter(|slot| *slot < SLOT_COUNT)),
            _ => return None,
        })
    }
}

/// A frame that has arrived whole.
#[derive(Clone, Copy, Debug)]
pub struct Frame<'a> {
    /// What it means for the oldest unanswered request.
    pub flags: Flags,
    /// What the client gets.
    pub output: &'a [u8],
    changes: &'a [u8],
}

impl<'a> Frame<'a> {
    /// The frame with which the bytes begin. `None` if it is not whole yet.
    pub fn parse(bytes: &'a [u8]) -> Result<Option<Frame<'a>>, Malformed> {
        let Some((&[flags, a, b, c, d, e, f, g, h], rest)) = bytes.split_first_chunk::<HEAD_BYTES>() else {
            return Ok(None);
        };
        let [output_bytes, change_bytes] =
            [[a, b, c, d], [e, f, g, h]].map(|it| u32::from_le_bytes(it) as usize);
        if flags >= 2 * Flags::LAST.0 || output_bytes.max(change_bytes) > PART_BYTES_MAX {
            return Err(Malformed("a frame has an unknown flag, or is too long"));
        }
        let parts = rest.get(..output_bytes + change_bytes).map(|body| body.split_at(output_bytes));
        Ok(parts.map(|(output, changes)| Frame { flags: Flags(flags), output, changes }))
    }

    /// Its length on the link.
    pub fn bytes(&self) -> usize {
        HEAD_BYTES + self.output.len() + self.changes.len()
    }

    /// Its changes, in order. Nothing may be read after an error.
    pub fn changes(&self) -> impl Iterator<Item = Result<Change<'a>, Malformed>> + use<'a> {
        let mut fields = Fields(self.changes);
        std::iter::from_fn(move || {
            (!fields.is_empty())
                .then(|| Change::read(&mut fields).ok_or(Malformed("a change cannot be read")))
        })
    }
}

/// Appends the frames for this output. The last one has the flags and the changes.
pub fn write_frames(out: &mut Vec<u8>, flags: Flags, mut output: &[u8], changes: &[u8]) {
    assert!(changes.len() <= PART_BYTES_MAX, "the proxy would refuse the frame");
    while output.len() > PART_BYTES_MAX {
        write_frame(out, Flags::PARTIAL, &output[..PART_BYTES_MAX], &[]);
        output = &output[PART_BYTES_MAX..];
    }
    write_frame(out, flags, output, changes);
}

fn write_frame(out: &mut Vec<u8>, flags: Flags, output: &[u8], changes: &[u8]) {
    out.reserve(HEAD_BYTES + output.len() + changes.len());
    out.push(flags.0);
    out.extend_from_slice(&(output.len() as u32).to_le_bytes());
    out.extend_from_slice(&(changes.len() as u32).to_le_bytes());
    out.extend_from_slice(output);
    out.extend_from_slice(changes);
}
