//! The bytes on a link between members.
//!
//! The dialling side sends `GROUP LINK` to the port for clients. From then on both sides send frames: a letter, a
//! length, and that many bytes. Numbers have eight bytes, the lowest first. Frames and messages of unknown kinds are
//! skipped, and so are bytes after the known fields, so that a later version can add some.
//!
//! A frame beyond its limit is refused by its first nine bytes. Memory grows with the bytes that have arrived.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use seawall_base::send_queue::SendQueue;
use seawall_base::tuned;

use super::entry::{Entry, Note, Position};
use super::hello::Hello;
use super::raft::{Append, Appended, Body, Message};
use super::sample::{Check, Sample, SampledKey};

const HELLO: u8 = b'H';
const MESSAGE: u8 = b'M';
const CHECK: u8 = b'C';
/// The limit of a hello, and of any frame before the first hello.
const HELLO_BYTES_MAX: u64 = 256 << 10;
/// A message has whole batches, and one script or transaction can write much.
const MESSAGE_BYTES_MAX: u64 = 64 << 30;
const OTHER_BYTES_MAX: u64 = 16 << 20;
/// Epochs, offsets and rounds are at most this, so that no sum of them overflows.
pub(super) const NUMBER_MAX: u64 = 1 << 62;
const HEAD_BYTES: usize = 9;
/// A reply of a server that refuses the link is at most this long.
const LINE_BYTES_MAX: usize = 4096;
/// Larger entries are queued without a copy.
const COPIED_BYTES_MAX: usize = 16 << 10;

pub(super) enum Frame {
    Hello(Box<Hello>),
    Message(Message),
    Check(u64, Check),
    /// A reply in RESP from before the link began.
    Line(String),
    Unknown,
}

/// Removes the first frame from the input, if it is complete.
pub(super) fn take(input: &mut BytesMut, has_hello: bool) -> Result<Option<Frame>, &'static str> {
    let Some(&kind) = input.first() else { return Ok(None) };
    if matches!(kind, b'+' | b'-') {
        return take_line(input);
    }
    if !kind.is_ascii_uppercase() {
        return Err(MALFORMED);
    }
    let length = input.get(1..HEAD_BYTES).map(|mut bytes| bytes.get_u64_le());
    if length > Some(limit(kind, has_hello)) {
        return Err("it sends a frame that is too long");
    }
    let Some(length) = length.filter(|length| *length <= (input.len() - HEAD_BYTES) as u64) else {
        return Ok(None);
    };
    let bytes = input.split_to(HEAD_BYTES + length as usize).freeze().slice(HEAD_BYTES..);
    match kind {
        HELLO => Hello::parse(&bytes).map(|hello| Frame::Hello(Box::new(hello))),
        MESSAGE => Fields(bytes).message(),
        CHECK => Fields(bytes).check(),
        _ => Some(Frame::Unknown),
    }
    .ok_or(MALFORMED)
    .map(Some)
}

/// How many bytes the first frame of the input lacks. 0 if that is not known.
#[doc(hidden)]
pub fn missing_frame_bytes(input: &[u8]) -> u64 {
    let length = input.get(1..HEAD_BYTES).filter(|_| input[0].is_ascii_uppercase());
    length.map_or(0, |mut bytes| bytes.get_u64_le().saturating_sub((input.len() - HEAD_BYTES) as u64))
}

fn limit(kind: u8, has_hello: bool) -> u64 {
    match kind {
        _ if kind == HELLO || !has_hello => HELLO_BYTES_MAX,
        MESSAGE => MESSAGE_BYTES_MAX,
        _ => OTHER_BYTES_MAX,
    }
}

/// For the fuzzer: the known frames at the beginning of these bytes, as this version writes them.
pub fn reencode(bytes: &[u8]) -> Vec<u8> {
    let (mut input, mut queue, mut output) = (BytesMut::from(bytes), SendQueue::default(), Vec::new());
    while let Ok(Some(frame)) = take(&mut input, true) {
        match frame {
            Frame::Hello(hello) => push_hello(&mut queue, &hello),
            Frame::Message(message) => push_message(&mut queue, &message),
            Frame::Check(number, check) => push_check(&mut queue, number, &check),
            Frame::Line(_) | Frame::Unknown => {}
        }
    }
    while let Some(length) = queue.unsent().inspect(|part| output.extend_from_slice(part)).map(<[u8]>::len) {
        queue.note_sent(length);
    }
    output
}

const MALFORMED: &str = "it does not speak the protocol of groups";

fn take_line(input: &mut BytesMut) -> Result<Option<Frame>, &'static str> {
    match input.iter().take(LINE_BYTES_MAX).position(|byte| *byte == b'\n') {
        Some(end) => {
            Ok(Some(Frame::Line(input.split_to(end + 1).trim_ascii_end().escape_ascii().to_string())))
        }
        None if input.len() < LINE_BYTES_MAX => Ok(None),
        None => Err(MALFORMED),
    }
}

struct Fields(Bytes);

impl Fields {
    fn bits(&mut self) -> Option<u64> {
        self.0.try_get_u64_le().ok()
    }

    fn number(&mut self) -> Option<u64> {
        self.bits().filter(|number| *number <= NUMBER_MAX)
    }

    /// A length, and that many bytes.
    fn bytes(&mut self) -> Option<Bytes> {
        let length = usize::try_from(self.number()?).ok()?;
        (length <= self.0.len()).then(|| self.0.split_to(length))
    }

    fn check(&mut self) -> Option<Frame> {
        let number = self.bits()?;
        let check = match self.bits()? {
            0 => Check::Sample(self.sample()?),
            1 => Check::Digest(self.bits()?),
            2 => Check::Outvoted,
            _ => return Some(Frame::Unknown),
        };
        Some(Frame::Check(number, check))
    }

    fn sample(&mut self) -> Option<Sample> {
        let (position, method, totals) = (self.position()?, self.bits()?, self.bits()?);
        let keys = (0..self.number()?).map(|_| self.sampled_key()).collect::<Option<_>>()?;
        Some(Sample { position, method, totals, keys })
    }

    fn sampled_key(&mut self) -> Option<SampledKey> {
        Some(SampledKey {
            db: self.number()?,
            is_large: self.bits()? != 0,
            checksum: self.bits()?,
            name: self.bytes()?,
        })
    }

    fn position(&mut self) -> Option<Position> {
        Some(Position { epoch: self.number()?, offset: self.number()? })
    }

    fn message(&mut self) -> Option<Frame> {
        let (epoch, kind) = (self.number()?, self.bits()?);
        let body = match kind {
            0 => Body::AskPreVote(self.position()?),
            1 => Body::PreVote,
            2 => Body::AskVote(self.position()?),
            3 => Body::Vote,
            4 => Body::Append(self.append()?),
            5 => Body::Appended(self.appended()?),
            6 => Body::Truncate { reported: self.position()?, epoch_end: self.position()? },
            7 => Body::Fetch,
            8 => Body::TakeOver,
            9 => Body::Outdated,
            _ => return Some(Frame::Unknown),
        };
        Some(Frame::Message(Message { epoch, body }))
    }

    fn append(&mut self) -> Option<Append> {
        let (start, commit, acknowledged, round) =
            (self.position()?, self.number()?, self.number()?, self.number()?);
        let entries = (0..self.number()?).map(|_| self.entry()).collect::<Option<_>>()?;
        Some(Append { start, entries, commit, acknowledged, round })
    }

    fn entry(&mut self) -> Option<Entry> {
        let (is_note, bytes) = (self.bits()? != 0, self.bytes().filter(|bytes| !bytes.is_empty())?);
        let note = if is_note {
            Some(Note::parse_command(&bytes).filter(|it| it.epoch <= NUMBER_MAX)?)
        } else {
            None
        };
        Some(Entry { bytes, note })
    }

    fn appended(&mut self) -> Option<Appended> {
        let (end, synced, round) = (self.position()?, self.number()?, self.number()?);
        (synced <= end.offset).then_some(Appended { end, synced, round, is_refused: self.number()? != 0 })
    }
}

pub(super) fn push_hello(queue: &mut SendQueue, hello: &Hello) {
    let text = hello.text();
    let mut bytes = head(HELLO, text.len());
    bytes.put_slice(text.as_bytes());
    queue.push(bytes.into());
}

pub(super) fn push_message(queue: &mut SendQueue, Message { epoch, body }: &Message) {
    let entries = if let Body::Append(append) = body { &append.entries[..] } else { &[] };
    let numbers = numbers(body);
    let length = 8 * (1 + numbers.len()) + entries.iter().map(|entry| 16 + entry.bytes.len()).sum::<usize>();
    let mut bytes = head(MESSAGE, length);
    [*epoch].iter().chain(&numbers).for_each(|number| bytes.put_u64_le(*number));
    entries.iter().for_each(|entry| put_entry(queue, &mut bytes, entry));
    if !bytes.is_empty() {
        queue.push(bytes.into());
    }
}

pub(super) fn push_check(queue: &mut SendQueue, number: u64, check: &Check) {
    let (numbers, keys) = match check {
        Check::Sample(Sample { position, method, totals, keys }) => {
            (vec![number, 0, position.epoch, position.offset, *method, *totals, keys.len() as u64], &keys[..])
        }
        Check::Digest(digest) => (vec![number, 1, *digest], &[][..]),
        Check::Outvoted => (vec![number, 2], &[][..]),
    };
    let mut bytes =
        head(CHECK, 8 * numbers.len() + keys.iter().map(|key| 32 + key.name.len()).sum::<usize>());
    numbers.into_iter().for_each(|number| bytes.put_u64_le(number));
    for SampledKey { db, name, is_large, checksum } in keys {
        [*db, u64::from(*is_large), *checksum, name.len() as u64]
            .into_iter()
            .for_each(|it| bytes.put_u64_le(it));
        bytes.put_slice(name);
    }
    queue.push(bytes.into());
}

fn head(kind: u8, length: usize) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(HEAD_BYTES + length.min(COPIED_BYTES_MAX));
    bytes.put_u8(kind);
    bytes.put_u64_le(length as u64);
    bytes
}

/// The kind of a message, and its fields.
fn numbers(body: &Body) -> Vec<u64> {
    match *body {
        Body::AskPreVote(end) => vec![0, end.epoch, end.offset],
        Body::PreVote => vec![1],
        Body::AskVote(end) => vec![2, end.epoch, end.offset],
        Body::Vote => vec![3],
        Body::Append(Append { start, ref entries, commit, acknowledged, round }) => {
            vec![4, start.epoch, start.offset, commit, acknowledged, round, entries.len() as u64]
        }
        Body::Appended(Appended { end, synced, round, is_refused }) => {
            vec![5, end.epoch, end.offset, synced, round, is_refused.into()]
        }
        Body::Truncate { reported, epoch_end } => {
            vec![6, reported.epoch, reported.offset, epoch_end.epoch, epoch_end.offset]
        }
        Body::Fetch => vec![7],
        Body::TakeOver => vec![8],
        Body::Outdated => vec![9],
    }
}

fn put_entry(queue: &mut SendQueue, bytes: &mut Vec<u8>, entry: &Entry) {
    bytes.put_u64_le(entry.note.is_some().into());
    bytes.put_u64_le(entry.length());
    if entry.bytes.len() <= tuned!(COPIED_BYTES_MAX, 16..=512) {
        return bytes.put_slice(&entry.bytes);
    }
    queue.push(std::mem::take(bytes).into());
    queue.push(entry.bytes.clone());
}
