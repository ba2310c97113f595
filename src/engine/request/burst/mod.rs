//! A burst: requests of several clients that travel to the engine together, with space for their replies.
//!
//! It owns all that it refers to, so it can move between threads, and each buffer has one owner at a time.
//! Single requests then profit from prefetching as one client's pipeline does.

mod running;

use std::ops::Range;

use seawall_base::protocol::request::{Batch, Limits, Parser};

use super::lookup::Lookup;
use super::prepared::Prepared;
use crate::clients::client::SessionHandle;

/// A larger request does not travel in a burst. No parameter can set a lower limit.
const REQUEST_BYTES_MAX: usize = 32 << 10;
const LIMITS: Limits = Limits { bulk_bytes_max: REQUEST_BYTES_MAX, authenticated: true };
/// A burst with this many requests takes no further client.
const FULL_REQUESTS: usize = 64;
/// A burst with this much input takes no further client.
const FULL_BYTES: usize = 48 << 10;
/// The capacity that the output keeps for the next use.
const OUTPUT_KEPT_BYTES: usize = 64 << 10;

/// Requests of several clients, and their replies.
#[derive(Default, Debug)]
pub struct Burst {
    input: Vec<u8>,
    batch: Batch,
    prepared: Vec<Prepared>,
    parts: Vec<Part>,
    output: Vec<u8>,
}

/// What belongs to one client.
#[derive(Debug)]
struct Part {
    client: SessionHandle,
    /// Its input that has not run.
    rest: Range<usize>,
    requests: Range<usize>,
    replies: Range<usize>,
}

/// What a client has sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Found {
    /// Requests, which are in the burst now, together with any incomplete one behind them.
    Requests,
    /// No complete request yet.
    Nothing,
    /// Something that cannot travel in a burst: an error, a large request, or a command for the server
    /// itself.
    Special,
}

impl Burst {
    /// Adds the input of an authenticated client. It must begin with a request.
    pub fn add(&mut self, client: SessionHandle, input: [&[u8]; 2], lookup: &Lookup) -> Found {
        let (start, first) = (self.input.len(), self.prepared.len());
        input.iter().for_each(|bytes| self.input.extend_from_slice(bytes));
        let found = self.parse(start, lookup);
        if found == Found::Requests {
            let (rest, requests) = (start..self.input.len(), first..self.prepared.len());
            self.parts.push(Part { client, rest, requests, replies: 0..0 });
        } else {
            self.input.truncate(start);
            self.batch.truncate(first);
            self.prepared.truncate(first);
        }
        found
    }

    fn parse(&mut self, start: usize, lookup: &Lookup) -> Found {
        let first = self.batch.len();
        let parsed = Parser::parse_behind(&self.input, start, &LIMITS, &mut self.batch);
        let requests = (first..self.batch.len()).map(|index| self.batch.request(index, &self.input));
        self.prepared.extend(requests.map_while(|request| lookup.prepare(request)));
        match self.batch.len() {
            count if parsed.error.is_some() || self.prepared.len() < count => Found::Special,
            count if count > first => Found::Requests,
            _ if self.input.len() - start > REQUEST_BYTES_MAX => Found::Special,
            _ => Found::Nothing,
        }
    }

    /// The number of requests.
    pub fn requests(&self) -> usize {
        self.prepared.len()
    }

    /// Whether it should take no further client.
    pub fn is_full(&self) -> bool {
        self.requests() >= FULL_REQUESTS || self.input.len() >= FULL_BYTES
    }

    /// The numbers of its parts. Each client has one.
    pub fn parts(&self) -> Range<usize> {
        0..self.parts.len()
    }

    /// The client of a part.
    #[inline]
    pub fn client(&self, part: usize) -> SessionHandle {
        self.parts[part].client
    }

    /// The input of a part that has not run.
    pub fn rest(&self, part: usize) -> &[u8] {
        &self.input[self.parts[part].rest.clone()]
    }

    /// The replies of a part. A second call returns none.
    pub fn take_replies(&mut self, part: usize) -> &[u8] {
        &self.output[std::mem::take(&mut self.parts[part].replies)]
    }

    /// Makes it empty, and keeps its memory.
    pub fn clear(&mut self) {
        self.input.clear();
        self.batch.clear();
        self.prepared.clear();
        self.parts.clear();
        self.output.clear();
        self.output.shrink_to(OUTPUT_KEPT_BYTES);
    }
}

/// Why a client's connection has to be served by the engine's own thread now.
#[derive(Debug)]
pub struct Interruption {
    /// How its last request has ended.
    pub flow: crate::command::flow::Flow,
    /// Its replies, which are no longer in the burst.
    pub replies: Vec<u8>,
    /// The large strings that belong into them.
    pub gaps: Vec<seawall_base::protocol::reply::Gap>,
    /// Discarded data that it has to free, in bytes.
    pub owed_garbage: usize,
}
