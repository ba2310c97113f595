//! The bytes on a link between members.
//!
//! The dialling side sends `GROUP LINK` to the port for clients. From then on both sides send frames: a letter, a
//! length, and that many bytes. Numbers have eight bytes, the lowest first. Frames and messages of unknown kinds are
//! skipped, and so are bytes after the known fields, so that a later version can add some.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use seawall_base::send_queue::SendQueue;

use super::entry::{Entry, Note, Position};
use super::hello::Hello;
use super::raft::{Append, Appended, Body, Message};

const HELLO: u8 = b'H';
const MESSAGE: u8 = b'M';
const HEAD_BYTES: usize = 9;
/// A reply of a server that refuses the link is at most this long.
const LINE_BYTES_MAX: usize = 4096;
/// Larger entries are queued without a copy.
const COPIED_BYTES_MAX: usize = 16 << 10;

pub(super) enum Frame {
    Hello(Box<Hello>),
    Message(Message),
    /// A reply in RESP from before the link began.
    Line(String),
    Unknown,
}

/// Removes the first frame from the input, if it is complete.
pub(super) fn take(input: &mut BytesMut) -> Result<Option<Frame>, &'static str> {
    let Some(&kind) = input.first() else { return Ok(None) };
    if matches!(kind, b'+' | b'-') {
        return take_line(input);
    }
    if !kind.is_ascii_uppercase() {
        return Err(MALFORMED);
    }
    let length = input.get(1..HEAD_BYTES).map(|mut bytes| bytes.get_u64_le());
    let Some(length) = length.filter(|length| *length <= (input.len() - HEAD_BYTES) as u64) else {
        return Ok(None);
    };
    let bytes = input.split_to(HEAD_BYTES + length as usize).freeze().slice(HEAD_BYTES..);
    match kind {
        HELLO => Hello::parse(&bytes).map(|hello| Frame::Hello(Box::new(hello))),
        MESSAGE => Fields(bytes).message(),
        _ => Some(Frame::Unknown),
    }
    .ok_or(MALFORMED)
    .map(Some)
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
    fn number(&mut self) -> Option<u64> {
        self.0.try_get_u64_le().ok()
    }

    fn position(&mut self) -> Option<Position> {
        Some(Position { epoch: self.number()?, offset: self.number()? })
    }

    fn message(&mut self) -> Option<Frame> {
        let (epoch, kind) = (self.number()?, self.number()?);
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
        let (is_note, length) = (self.number()? != 0, usize::try_from(self.number()?).ok()?);
        let bytes = (1..=self.0.len()).contains(&length).then(|| self.0.split_to(length))?;
        let note = if is_note { Some(Note::parse_command(&bytes)?) } else { None };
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
    if entry.bytes.len() <= COPIED_BYTES_MAX {
        return bytes.put_slice(&entry.bytes);
    }
    queue.push(std::mem::take(bytes).into());
    queue.push(entry.bytes.clone());
}
