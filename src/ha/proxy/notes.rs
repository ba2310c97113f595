//! What a group's log and its snapshots have about proxies. Each note is the argument of a PING, which other servers ignore.

use super::fields::{Fields, put_bytes, put_number};

const PREFIX: &[u8] = b"proxy-reply:";
/// The acknowledgement of a connection that has ended.
pub const ENDED: u64 = u64::MAX;

/// Whether a note is about proxies.
#[inline]
pub fn is_note(text: &[u8]) -> bool {
    text.starts_with(PREFIX)
}

/// Identifies a client's connection in a group.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct LinkName {
    /// The number that the group has given to its proxy.
    pub proxy: u64,
    /// The number that the proxy has given to it. None is used twice.
    pub connection: u64,
}

/// What a group knows of a proxy.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Registration {
    /// The hash of its token.
    pub token_hash: Vec<u8>,
    /// The ID of the group. Under another one the data may lack writes that the proxy has acknowledged.
    pub group: Vec<u8>,
    /// Its `proxy-timeout`.
    pub timeout_ms: u64,
}

/// Connections of one proxy, each with the position up to which the proxy has its frames.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Acknowledgements<'a>(pub &'a [u8]);

impl<'a> Acknowledgements<'a> {
    /// Appends one to an encoded list.
    pub fn write(out: &mut Vec<u8>, connection: u64, position: u64) {
        put_number(out, connection);
        put_number(out, position);
    }

    /// The connections and positions, as far as they can be read.
    pub fn iter(self) -> impl Iterator<Item = (u64, u64)> + use<'a> {
        let mut fields = Fields(self.0);
        std::iter::from_fn(move || Some((fields.number()?, fields.number()?)))
    }
}

/// A change of the [`Table`](super::Table).
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the comments of the variants name the fields")]
pub enum Note<'a> {
    /// A proxy is known from now on. `messages` is the number of messages that the group has counted.
    Register { proxy: u64, registration: Registration, messages: u64 },
    /// A proxy is forgotten.
    Drop { proxy: u64 },
    /// A connection's frames from `start` on. With `is_incomplete`, a request has had effects, and its reply is not among them.
    Frames { name: LinkName, acknowledged: u64, start: u64, is_incomplete: bool, bytes: &'a [u8] },
    /// Frames that a proxy has got are no longer needed.
    Release { proxy: u64, list: Acknowledgements<'a> },
    /// A script that clients of proxies use, with its SHA-1. With `is_loaded`, it stays until SCRIPT FLUSH.
    Script { sha: &'a [u8], is_loaded: bool, text: &'a [u8] },
    /// SCRIPT FLUSH.
    FlushScripts,
    /// Only in snapshots: kept messages, after the first `before` of the group.
    Messages { before: u64, bytes: &'a [u8] },
}

impl<'a> Note<'a> {
    /// Appends its text.
    pub fn write(&self, out: &mut Vec<u8>) {
        let mut put = |kind: u8, numbers: &[u64], strings: &[&[u8]]| {
            out.extend_from_slice(PREFIX);
            out.push(kind);
            numbers.iter().for_each(|number| put_number(out, *number));
            strings.iter().for_each(|bytes| put_bytes(out, bytes));
        };
        match *self {
            Note::Register { proxy, registration: ref it, messages } => {
                put(b'p', &[proxy, messages, it.timeout_ms], &[&it.token_hash, &it.group])
            }
            Note::Drop { proxy } => put(b'd', &[proxy], &[]),
            Note::Frames { name, acknowledged, start, is_incomplete, bytes } => {
                put(b'f', &[name.proxy, name.connection, acknowledged, start, is_incomplete.into()], &[bytes])
            }
            Note::Release { proxy, list } => put(b'r', &[proxy], &[list.0]),
            Note::Script { sha, is_loaded, text } => put(b's', &[is_loaded.into()], &[sha, text]),
            Note::FlushScripts => put(b'x', &[], &[]),
            Note::Messages { before, bytes } => put(b'm', &[before], &[bytes]),
        }
    }

    /// Its text.
    pub fn text(&self) -> Vec<u8> {
        let mut text = Vec::new();
        self.write(&mut text);
        text
    }

    /// `None` if the text is damaged, or is that of a later version.
    pub fn parse(text: &'a [u8]) -> Option<Note<'a>> {
        let mut it = Fields(text.strip_prefix(PREFIX)?);
        Some(match it.byte()? {
            b'p' => {
                let (proxy, messages, timeout_ms) = (it.number()?, it.number()?, it.number()?);
                let (token_hash, group) = (it.bytes()?.to_vec(), it.bytes()?.to_vec());
                Note::Register {
                    proxy,
                    registration: Registration { token_hash, group, timeout_ms },
                    messages,
                }
            }
            b'd' => Note::Drop { proxy: it.number()? },
            b'f' => Note::Frames {
                name: LinkName { proxy: it.number()?, connection: it.number()? },
                acknowledged: it.number()?,
                start: it.number().filter(|start| *start < ENDED / 2)?,
                is_incomplete: it.number()? != 0,
                bytes: it.bytes()?,
            },
            b'r' => Note::Release { proxy: it.number()?, list: Acknowledgements(it.bytes()?) },
            b's' => Note::Script { is_loaded: it.number()? != 0, sha: it.bytes()?, text: it.bytes()? },
            b'x' => Note::FlushScripts,
            b'm' => Note::Messages { before: it.number()?, bytes: it.bytes()? },
            _ => return None,
        })
    }
}
