//! Spans, as OpenTelemetry defines them, and the queue in which they wait to be sent.

use std::collections::VecDeque;
use std::fmt;

use seawall_base::time::UnixTime;

/// The limit on the spans that wait. Further ones are dropped.
const SPANS_MAX: usize = 4096;
/// The limit on the spans of requests, with their children, in each second.
const REQUEST_SPANS_MAX: usize = 1000;
/// Longer texts are cut off.
const TEXT_BYTES_MAX: usize = 256;

/// The ID of a trace.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TraceId(pub u128);

/// The ID of a span.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SpanId(pub u64);

impl TraceId {
    /// The ID that every node derives from this text.
    pub fn of(text: &str) -> TraceId {
        let [id @ .., _, _, _, _] = sha1_smol::Sha1::from(text).digest().bytes();
        TraceId(u128::from_be_bytes(id))
    }
}

impl SpanId {
    pub(super) fn of(text: &str) -> SpanId {
        SpanId(TraceId::of(text).0 as u64)
    }
}

impl fmt::Display for TraceId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{:032x}", self.0)
    }
}

/// A client's span, as W3C's header `traceparent` names it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Parent {
    /// Its trace and itself.
    pub ids: (TraceId, SpanId),
    /// Whether the client records it.
    pub is_sampled: bool,
}

impl Parent {
    /// Reads `VERSION-TRACE-SPAN-FLAGS`. Later versions may have more parts.
    pub fn parse(value: &[u8]) -> Option<Parent> {
        let mut parts = std::str::from_utf8(value).ok()?.split('-');
        let mut next = |digits: usize| {
            let is_hex = |part: &&str| part.len() == digits && part.bytes().all(|it| it.is_ascii_hexdigit());
            u128::from_str_radix(parts.next().filter(is_hex)?, 16).ok()
        };
        let (version, trace, span, flags) = (next(2)?, next(32)?, next(16)?, next(2)?);
        let is_valid = version != 0xff && trace != 0 && span != 0 && (version > 0 || parts.next().is_none());
        is_valid.then_some(Parent { ids: (TraceId(trace), SpanId(span as u64)), is_sampled: flags & 1 == 1 })
    }
}

/// The value of an attribute.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Attribute {
    /// A text.
    Text(String),
    /// A number.
    Number(i64),
}

impl From<&[u8]> for Attribute {
    fn from(bytes: &[u8]) -> Attribute {
        Attribute::Text(String::from_utf8_lossy(&bytes[..bytes.len().min(TEXT_BYTES_MAX)]).into_owned())
    }
}

impl From<&str> for Attribute {
    fn from(text: &str) -> Attribute {
        text.as_bytes().into()
    }
}

impl From<u64> for Attribute {
    fn from(number: u64) -> Attribute {
        Attribute::Number(number.try_into().unwrap_or(i64::MAX))
    }
}

/// Something that took time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Span {
    /// What it was.
    pub name: String,
    /// Its trace and itself.
    pub ids: (TraceId, SpanId),
    /// The span of which it is a part.
    pub parent: Option<SpanId>,
    /// Its beginning and its end.
    pub times: (UnixTime, UnixTime),
    /// Whether it is a client's request.
    pub is_request: bool,
    /// Whether it has failed.
    pub has_failed: bool,
    /// Details, with their names.
    pub attributes: Vec<(&'static str, Attribute)>,
}

impl Span {
    pub(super) fn new(name: &str, ids: (TraceId, SpanId), (began, ended): (UnixTime, UnixTime)) -> Span {
        let (name, times) = (name.to_owned(), (began, ended.max(began)));
        Span { name, ids, parent: None, times, is_request: false, has_failed: false, attributes: Vec::new() }
    }

    pub(super) fn child(&self, name: &str, id: SpanId, times: (UnixTime, UnixTime)) -> Span {
        Span { parent: Some(self.ids.1), ..Span::new(name, (self.ids.0, id), times) }
    }

    pub(super) fn set(&mut self, name: &'static str, value: Option<impl Into<Attribute>>) {
        self.attributes.extend(value.map(|value| (name, value.into())));
    }
}

/// What is known of a client's request for its span.
#[derive(Debug, Default)]
pub(crate) struct RequestTrace {
    /// What CLIENT TRACEPARENT has named.
    pub parent: Option<(TraceId, SpanId)>,
    /// Why it has waited before it ran, and since when.
    pub delay: Option<(&'static str, UnixTime)>,
    /// What it has waited for after it ran.
    pub blocked_on: Option<&'static str>,
}

/// A request that has a span, to which the wait of its reply can be added.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TracedRequest {
    /// Its number among the requests of its client.
    pub number: u64,
    pub ids: (TraceId, SpanId),
}

/// The spans that wait to be sent.
#[derive(Debug, Default)]
pub struct Spans {
    /// Whether there is a collector.
    pub is_on: bool,
    /// The number of spans that exceeded a limit, or that the collector did not take.
    pub dropped: u64,
    /// The number of spans that were taken, and are not delivered yet. They count for the limits.
    #[doc(hidden)]
    pub in_flight: usize,
    /// The number of IDs that were made. They do not come from the engine's generator, so traces change no decision.
    pub(super) ids: u64,
    queue: VecDeque<Span>,
    /// A second of the wall clock, and the spans of requests in it.
    of_requests: (i64, usize),
}

impl Spans {
    pub(super) fn push(&mut self, span: Span) {
        match self.queue.len() + self.in_flight < SPANS_MAX {
            true => self.queue.push_back(span),
            false => self.dropped += 1,
        }
    }

    /// Whether this many spans of a request are within the limits. Half the queue is kept for failovers.
    pub(super) fn admit_request(&mut self, spans: usize, now: UnixTime) -> bool {
        let before = if self.of_requests.0 == now.seconds() { self.of_requests.1 } else { 0 };
        self.of_requests = (now.seconds(), before + spans);
        let is_admitted =
            before + spans <= REQUEST_SPANS_MAX && self.queue.len() + self.in_flight < SPANS_MAX / 2;
        self.dropped += if is_admitted { 0 } else { spans as u64 };
        is_admitted
    }

    /// A span that has not been sent yet.
    pub(super) fn find(&mut self, id: SpanId) -> Option<&mut Span> {
        self.queue.iter_mut().rfind(|span| span.ids.1 == id)
    }

    /// Whether no span waits.
    pub fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    /// Removes all spans, and returns them.
    pub fn take(&mut self) -> Vec<Span> {
        std::mem::take(&mut self.queue).into()
    }
}
