//! The reply to a module's call. Modules want pointers into its bytes, so it has a parser of its own.

use std::ffi::c_int;
use std::ops::Range;
use std::sync::Arc;

use seawall_base::protocol::reply::Version;

use super::replies::reply;
use crate::context::{Context, Owner};
use crate::ffi::{ERR, Out, Status, functions};
use crate::text::Held;

functions! {
    FreeCallReply => free,
    CallReplyType => kind,
    CallReplyLength => length,
    CallReplyProto => protocol,
    CallReplyInteger => integer,
    CallReplyDouble => double,
    CallReplyBool => boolean,
    CallReplyStringPtr => string,
    CallReplyBigNumber => big_number,
    CallReplyVerbatim => verbatim,
    CallReplyArrayElement => element::<b'*'>,
    CallReplySetElement => element::<b'~'>,
    CallReplyMapElement => pair::<b'%'>,
    CallReplyAttribute => attribute,
    CallReplyAttributeElement => pair::<b'|'>,
    CreateStringFromCallReply => to_string,
    ReplyWithCallReply => pass_on,
}

/// The first bytes of the kinds, in the order of their numbers. No reply is a promise, the number 12.
const KINDS: &[u8] = b"$-:*_%~#,(=|?+";
const NULL_ARRAY: c_int = 14;

struct Whole {
    /// A zero follows the reply.
    bytes: Vec<u8>,
    /// Simple strings and null arrays have kinds of their own.
    is_exact: bool,
}

pub struct CallReply {
    whole: Arc<Whole>,
    owner: Owner,
    /// Its first byte. Every null has that of RESP3.
    kind: u8,
    encoded: Range<usize>,
    contents: Range<usize>,
    elements: Vec<CallReply>,
    attribute: Option<Box<CallReply>>,
    is_root: bool,
}

impl CallReply {
    /// `None` if the bytes are no reply.
    pub fn new(context: &Context, mut bytes: Vec<u8>, is_exact: bool) -> Option<Box<CallReply>> {
        bytes.push(0);
        let root = CallReply::parse(&Arc::new(Whole { bytes, is_exact }), Owner::of(context), 0)?;
        Some(root.owner.give(Box::new(CallReply { is_root: true, ..root })))
    }

    fn parse(whole: &Arc<Whole>, owner: Owner, start: usize) -> Option<CallReply> {
        let (&kind, rest) = whole.bytes.get(start..)?.split_first()?;
        let contents = start + 1..start + 1 + rest.iter().position(|byte| *byte == b'\r')?;
        let (elements, attribute, is_root) = Default::default();
        let mut it = CallReply {
            whole: whole.clone(),
            owner,
            kind,
            encoded: start..contents.end + 2,
            contents,
            elements,
            attribute,
            is_root,
        };
        it.parse_body()?;
        if kind != b'|' {
            return Some(it);
        }
        let described = CallReply::parse(whole, owner, it.encoded.end)?;
        Some(CallReply { encoded: start..described.encoded.end, attribute: Some(Box::new(it)), ..described })
    }

    fn parse_body(&mut self) -> Option<()> {
        match (self.kind, self.number::<usize>(b"$=*~>%|")) {
            (b'$' | b'*', None) => self.kind = b'_',
            (b'$' | b'=', Some(length)) => {
                self.contents = self.encoded.end..self.encoded.end + length;
                self.encoded.end += length + 2;
            }
            (b'%' | b'|', Some(pairs)) => self.parse_elements(2 * pairs)?,
            (_, count) => self.parse_elements(count.unwrap_or(0))?,
        }
        (self.encoded.end < self.whole.bytes.len()).then_some(())
    }

    fn parse_elements(&mut self, count: usize) -> Option<()> {
        for _ in 0..count {
            self.elements.push(CallReply::parse(&self.whole, self.owner, self.encoded.end)?);
            self.encoded.end = self.elements.last()?.encoded.end;
        }
        Some(())
    }

    fn bytes(&self) -> &[u8] {
        &self.whole.bytes[self.encoded.clone()]
    }

    fn contents(&self, kinds: &[u8]) -> Option<&[u8]> {
        kinds.contains(&self.kind).then(|| &self.whole.bytes[self.contents.clone()])
    }

    fn number<T: std::str::FromStr>(&self, kinds: &[u8]) -> Option<T> {
        str::from_utf8(self.contents(kinds)?).ok()?.parse().ok()
    }

    fn needs_resp3(&self) -> bool {
        !b"$+-:*".contains(&self.bytes()[0]) || self.elements.iter().any(CallReply::needs_resp3)
    }
}

type Maybe<'r> = Option<&'r CallReply>;

fn pointer(bytes: Option<&[u8]>, length: Out<usize>) -> *const u8 {
    bytes.inspect(|bytes| length.set(bytes.len())).map_or(std::ptr::null(), <[u8]>::as_ptr)
}

/// An element is freed with its root.
extern "C" fn free(reply: *mut CallReply) {
    // SAFETY: it is null or alive, and a root is a box that the module gives up.
    if let Some(root) = unsafe { reply.as_ref().is_some_and(|it| it.is_root).then(|| Box::from_raw(reply)) } {
        root.owner.take_back(&*root);
    }
}

extern "C" fn kind(reply: Maybe) -> c_int {
    match reply {
        Some(it) if it.kind == b'+' && !it.whole.is_exact => 0,
        Some(it) if it.whole.is_exact && it.bytes().starts_with(b"*-") => NULL_ARRAY,
        _ => reply
            .and_then(|it| KINDS.iter().position(|kind| *kind == it.kind))
            .map_or(-1, |number| number as c_int),
    }
}

extern "C" fn length(reply: Maybe) -> usize {
    reply.and_then(|it| it.number(b"*~%|").or(it.contents(b"$+-").map(<[u8]>::len))).unwrap_or(0)
}

extern "C" fn protocol(reply: Maybe, length: Out<usize>) -> *const u8 {
    pointer(reply.map(CallReply::bytes), length)
}

extern "C" fn integer(reply: Maybe) -> i64 {
    reply.and_then(|it| it.number(b":")).unwrap_or(i64::MIN)
}

extern "C" fn double(reply: Maybe) -> f64 {
    reply.and_then(|it| it.number(b",")).unwrap_or(i64::MIN as f64)
}

extern "C" fn boolean(reply: Maybe) -> c_int {
    reply.and_then(|it| it.contents(b"#")).map_or(c_int::MIN, |letter| (letter == b"t").into())
}

extern "C" fn string(reply: Maybe, length: Out<usize>) -> *const u8 {
    pointer(reply.and_then(|it| it.contents(b"$+-")), length)
}

extern "C" fn big_number(reply: Maybe, length: Out<usize>) -> *const u8 {
    pointer(reply.and_then(|it| it.contents(b"(")), length)
}

extern "C" fn verbatim(reply: Maybe, length: Out<usize>, format: Out<*const u8>) -> *const u8 {
    let contents = reply.and_then(|it| it.contents(b"=")).inspect(|contents| format.set(contents.as_ptr()));
    pointer(contents.and_then(|contents| contents.get("txt:".len()..)), length)
}

extern "C" fn element<const KIND: u8>(reply: Maybe, index: usize) -> Maybe {
    reply.filter(|it| it.kind == KIND)?.elements.get(index)
}

extern "C" fn pair<'r, const KIND: u8>(
    reply: Maybe<'r>,
    index: usize,
    key: Out<&'r CallReply>,
    value: Out<&'r CallReply>,
) -> Status {
    key.set_some(element::<KIND>(reply, index.saturating_mul(2)));
    value.set_some(element::<KIND>(reply, index.saturating_mul(2) | 1))
}

extern "C" fn attribute(reply: Maybe) -> Maybe {
    reply?.attribute.as_deref()
}

extern "C" fn to_string(reply: Maybe) -> Option<Held> {
    Some(reply?.owner.string(reply?.contents(b"$+-:")?))
}

/// A call that the server has refused has no reply, and the client must get one.
extern "C" fn pass_on(context: &Context, passed: Maybe) -> Status {
    match passed {
        Some(passed) if context.version() == Version::Resp2 && passed.needs_resp3() => ERR,
        Some(passed) => reply(context, |it| it.raw(passed.bytes())),
        None => reply(context, |it| it.error("ERR The server has refused a call of the module")),
    }
}
