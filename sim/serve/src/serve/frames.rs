//! Splits what a server sends into replies, and what a client sends into requests. Unlike the decoder of the server's
//! own clients, this keeps each byte, so that a reply can be passed on as it is.

use seawall_base::protocol::request::{Batch, Limits, Parser};

use crate::session::Words;

/// Nothing that has addresses in it is nested deeper.
const DEPTH_MAX: usize = 16;

/// A reply, or a part of one. The first byte is its type in RESP.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Frame {
    /// A line: a simple string, an error, a number, or a null.
    Line(u8, Vec<u8>),
    /// A string with a length.
    Blob(u8, Vec<u8>),
    /// An array, set, push message or map. A map has its keys and values in turn.
    Aggregate(u8, Vec<Frame>),
}

/// The beginning of a frame.
struct Head<'a> {
    mark: u8,
    text: &'a [u8],
    /// Its length in bytes, with a blob's content and without an aggregate's elements.
    bytes: usize,
    is_blob: bool,
    elements: Option<usize>,
}

/// `None` if it has not arrived completely.
fn head(input: &[u8]) -> Option<Head<'_>> {
    let end = input.windows(2).position(|pair| pair == b"\r\n")?;
    let (mark, line) = (input[0], input.get(1..end).unwrap_or_default());
    let head = Head { mark, text: line, bytes: end + 2, is_blob: false, elements: None };
    Some(match (mark, str::from_utf8(line).ok().and_then(|digits| digits.parse::<usize>().ok())) {
        (b'$' | b'=' | b'!', Some(length)) => {
            let content = input.get(head.bytes..head.bytes + length + 2)?;
            Head { text: &content[..length], bytes: head.bytes + content.len(), is_blob: true, ..head }
        }
        (b'*' | b'~' | b'>', count) => Head { elements: count, ..head },
        (b'%', Some(pairs)) => Head { elements: Some(2 * pairs), ..head },
        // An attribute is followed by the value that it describes.
        (b'|', Some(pairs)) => Head { elements: Some(2 * pairs + 1), ..head },
        _ => head,
    })
}

impl Frame {
    /// Parses a complete reply. `None` if it is nested too deeply.
    pub fn parse(mut input: &[u8]) -> Option<Frame> {
        Frame::take(&mut input, DEPTH_MAX)
    }

    fn take(input: &mut &[u8], depth: usize) -> Option<Frame> {
        let Head { mark, text, bytes, is_blob, elements } = head(input)?;
        *input = &input[bytes..];
        Some(match elements {
            Some(count) => {
                let depth = depth.checked_sub(1)?;
                Frame::Aggregate(mark, (0..count).map(|_| Frame::take(input, depth)).collect::<Option<_>>()?)
            }
            None if is_blob => Frame::Blob(mark, text.to_vec()),
            None => Frame::Line(mark, text.to_vec()),
        })
    }

    pub fn bulk(text: impl Into<Vec<u8>>) -> Frame {
        Frame::Blob(b'$', text.into())
    }

    /// Empty for an aggregate.
    pub fn text(&self) -> &[u8] {
        match self {
            Frame::Line(_, text) | Frame::Blob(_, text) => text,
            Frame::Aggregate(..) => &[],
        }
    }

    pub fn write(&self, out: &mut Vec<u8>) {
        let mut line = |mark: u8, text: &[u8]| out.extend([&[mark], text, b"\r\n"].concat());
        match self {
            Frame::Line(mark, text) => line(*mark, text),
            Frame::Blob(mark, text) => {
                line(*mark, &[format!("{}\r\n", text.len()).as_bytes(), text].concat())
            }
            Frame::Aggregate(mark, elements) => {
                let count = if matches!(mark, b'%' | b'|') { elements.len() / 2 } else { elements.len() };
                line(*mark, count.to_string().as_bytes());
                elements.iter().for_each(|element| element.write(out));
            }
        }
    }
}

/// The first two strings of an array or a push message, which say what a message of Pub/Sub is.
pub(super) fn first_two(reply: &[u8]) -> Option<(&[u8], &[u8])> {
    let outer = head(reply).filter(|outer| outer.elements >= Some(2))?;
    let first = head(&reply[outer.bytes..]).filter(|first| first.is_blob)?;
    Some((first.text, head(&reply[outer.bytes + first.bytes..])?.text))
}

/// Collects bytes until a reply is complete. Each byte is looked at once.
#[derive(Default)]
pub(super) struct Replies {
    input: Vec<u8>,
    /// How far the first reply has been read, and how many of its frames are missing then.
    read: usize,
    missing: usize,
}

impl Replies {
    /// Calls `on_reply` for each reply that these bytes complete.
    pub fn feed(&mut self, bytes: &[u8], mut on_reply: impl FnMut(&[u8])) {
        self.input.extend_from_slice(bytes);
        let mut start = 0;
        while let Some(head) = head(&self.input[self.read..]) {
            self.missing = self.missing.max(1) - 1 + head.elements.unwrap_or(0);
            self.read += head.bytes;
            if self.missing == 0 {
                on_reply(&self.input[start..self.read]);
                start = self.read;
            }
        }
        self.input.drain(..start);
        self.read -= start;
    }

    /// Takes the bytes of the reply that is not complete.
    pub fn take_rest(&mut self) -> Vec<u8> {
        std::mem::take(self).input
    }
}

/// Collects bytes until a request is complete, with the server's parser.
#[derive(Default)]
pub(super) struct Requests {
    parser: Parser,
    input: Vec<u8>,
    /// Set after a protocol error. Nothing more is parsed.
    pub is_broken: bool,
}

impl Requests {
    /// The requests that these bytes complete.
    pub fn feed(&mut self, bytes: &[u8]) -> Vec<Words> {
        self.input.extend_from_slice(bytes);
        if self.is_broken {
            return Vec::new();
        }
        let (limits, mut batch) =
            (Limits { bulk_bytes_max: 512 << 20, authenticated: true }, Batch::default());
        let parsed = self.parser.parse(&self.input, &limits, usize::MAX, &mut batch);
        let requests =
            batch.iter(&self.input).map(|request| request.iter().map(<[u8]>::to_vec).collect()).collect();
        self.input.drain(..parsed.consumed);
        self.is_broken = parsed.error.is_some();
        requests
    }

    /// After a protocol error, takes the bytes from there on.
    pub fn take_garbage(&mut self) -> Vec<u8> {
        if self.is_broken { std::mem::take(&mut self.input) } else { Vec::new() }
    }
}
