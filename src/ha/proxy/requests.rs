//! The frames that a proxy sends on a link: a kind, a length, an acknowledgement, and a body.
//!
//! The first frame resumes the session. All others hold requests in RESP, which they may cut anywhere. So nothing that a
//! client sends can be taken for a frame.

use super::fields::{Fields, put_bytes, put_number};
use super::frames::Malformed;
use super::settings::{SETTINGS_BYTES_MAX, Settings};

const HEAD_BYTES: usize = 13;
const RESUME: u8 = b'S';
const REQUESTS: u8 = b'R';
/// The longest body of a frame of requests.
pub(super) const BODY_BYTES_MAX: usize = 64 << 10;
const RESUME_BYTES_MAX: usize = SETTINGS_BYTES_MAX + 64;

/// How a session goes on.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Resume {
    /// The encoded [`Settings`] that the proxy has got last.
    pub settings: Vec<u8>,
    /// The number of the next requests that restore the session. They get no reply.
    pub restoring: u64,
    /// The client has got all its messages up to this number of the group's messages.
    pub messages: u64,
    /// How long the first request after those has blocked already.
    pub blocked_ms: u64,
    /// The proxy's number when the connection began, if it has registered again since. The client's ID is made of that.
    pub first_proxy: Option<u64>,
}

impl Resume {
    pub(super) fn write(&self, out: &mut Vec<u8>, acknowledged: u64) {
        let mut body = Vec::new();
        [self.restoring, self.messages, self.blocked_ms].iter().for_each(|it| put_number(&mut body, *it));
        put_bytes(&mut body, &self.settings);
        // It comes last, because a primary of version 0.1.0 reads only up to here.
        self.first_proxy.into_iter().for_each(|number| put_number(&mut body, number));
        write_frame(out, RESUME, acknowledged, &body);
    }

    fn parse(body: &[u8]) -> Option<Resume> {
        let mut fields = Fields(body);
        let (restoring, messages, blocked_ms) = (fields.number()?, fields.number()?, fields.number()?);
        let settings = fields.bytes().filter(|bytes| Settings::parse(bytes).is_some())?.to_vec();
        Some(Resume { settings, restoring, messages, blocked_ms, first_proxy: fields.number() })
    }
}

/// Appends a frame with a part of the requests. Without any, it only acknowledges.
pub(super) fn write_requests(out: &mut Vec<u8>, acknowledged: u64, requests: &[u8]) {
    debug_assert!(requests.len() <= BODY_BYTES_MAX, "the primary would refuse the frame");
    write_frame(out, REQUESTS, acknowledged, requests);
}

fn write_frame(out: &mut Vec<u8>, kind: u8, acknowledged: u64, body: &[u8]) {
    out.reserve(HEAD_BYTES + body.len());
    out.push(kind);
    out.extend_from_slice(&(body.len() as u32).to_le_bytes());
    out.extend_from_slice(&acknowledged.to_le_bytes());
    out.extend_from_slice(body);
}

/// What has arrived beside the requests.
#[derive(Debug, Default)]
pub struct LinkInput {
    /// The proxy has all frames before this position.
    pub acknowledged: u64,
    /// The first frame, if it has just been completed. It precedes all requests.
    pub resume: Option<Resume>,
}

/// Takes the bytes of a link apart at the primary, wherever the network has cut them.
#[derive(Clone, Debug, Default)]
pub struct LinkReader {
    head: [u8; HEAD_BYTES],
    head_bytes: usize,
    /// What the body of the present frame still lacks.
    lacking_bytes: usize,
    /// The body of the first frame so far.
    first: Vec<u8>,
    has_resumed: bool,
}

impl LinkReader {
    /// Appends the requests among these bytes to `requests`. The link must end after an error.
    pub fn read(&mut self, mut bytes: &[u8], requests: &mut Vec<u8>) -> Result<LinkInput, Malformed> {
        let mut input = LinkInput::default();
        while !bytes.is_empty() {
            if self.lacking_bytes == 0 {
                self.read_head(&mut bytes, &mut input)?;
            } else {
                self.read_body(&mut bytes, requests, &mut input)?;
            }
        }
        Ok(input)
    }

    fn read_head(&mut self, bytes: &mut &[u8], input: &mut LinkInput) -> Result<(), Malformed> {
        let part = take(bytes, HEAD_BYTES - self.head_bytes);
        self.head[self.head_bytes..][..part.len()].copy_from_slice(part);
        self.head_bytes = (self.head_bytes + part.len()) % HEAD_BYTES;
        if self.head_bytes > 0 {
            return Ok(());
        }
        let [kind, a, b, c, d, acknowledged @ ..] = self.head;
        self.lacking_bytes = u32::from_le_bytes([a, b, c, d]) as usize;
        input.acknowledged = input.acknowledged.max(u64::from_le_bytes(acknowledged));
        match (kind, self.has_resumed, self.lacking_bytes) {
            (RESUME, false, 1..=RESUME_BYTES_MAX) | (REQUESTS, true, ..=BODY_BYTES_MAX) => Ok(()),
            _ => Err(Malformed("a frame is of the wrong kind, or too long")),
        }
    }

    fn read_body(
        &mut self,
        bytes: &mut &[u8],
        requests: &mut Vec<u8>,
        input: &mut LinkInput,
    ) -> Result<(), Malformed> {
        let part = take(bytes, self.lacking_bytes);
        self.lacking_bytes -= part.len();
        if self.has_resumed { requests } else { &mut self.first }.extend_from_slice(part);
        if !self.has_resumed && self.lacking_bytes == 0 {
            let resume = Resume::parse(&std::mem::take(&mut self.first));
            input.resume = Some(resume.ok_or(Malformed("the state of the session cannot be read"))?);
            self.has_resumed = true;
        }
        Ok(())
    }
}

fn take<'a>(bytes: &mut &'a [u8], bytes_max: usize) -> &'a [u8] {
    let (part, rest) = bytes.split_at(bytes.len().min(bytes_max));
    *bytes = rest;
    part
}
