//! Runs the requests of a burst.

use seawall_base::protocol::reply::Gap;
use seawall_data::types::table::prefetch_value;

use super::{Burst, Interruption};
use crate::clients::session::{Closing, SessionHandle, Traffic};
use crate::request::executed::Rest;
use crate::request::lookup::Lookup;
use crate::{Engine, Flow, Laps, Requests};

/// With more replies at once, or a larger transaction, a client could be near one of its limits. They are
/// checked by the engine's own thread.
const CLIENT_BYTES_MAX: usize = 128 << 10;
/// From here on they are checked at once. Otherwise all clients of an I/O thread could have a huge reply
/// before the first is closed.
const UNCOUNTED_BYTES_MAX: usize = 1 << 20;
/// A session and its input are prefetched so many parts before they are used.
const PARTS_AHEAD: usize = 2;

impl Engine {
    /// What another thread needs to fill bursts.
    pub fn lookup(&self) -> Lookup {
        Lookup::new(&self.table, *self.keyspace.hasher())
    }

    /// Prefetches for all requests of a burst. It assumes that they are for the first client's database.
    pub fn prefetch_burst(&mut self, burst: &Burst) {
        let Some(session) = burst.parts.first().and_then(|part| self.sessions.get(part.client)) else {
            return;
        };
        // Another core has written them.
        prefetch_value(&burst.prepared[..]);
        prefetch_value(&burst.parts[..]);
        burst.prepared.iter().for_each(|prepared| self.prefetch_first(session.db, prepared));
        self.prefetch_all(session.db, &burst.prepared);
        self.prefetch_elements(session.db, &burst.batch, &burst.input, &burst.prepared);
        self.stats.bursts += 1;
        self.stats.requests_in_bursts += burst.requests() as u64;
    }

    /// Runs one client's requests.
    #[inline]
    pub fn run_part(&mut self, burst: &mut Burst, part: usize, laps: &mut Laps) -> Option<Interruption> {
        let client = burst.client(part);
        let start = burst.output.len();
        let received = burst.parts[part].rest.start;
        if let Some(next) = burst.parts.get(part + PARTS_AHEAD) {
            self.sessions.prefetch(next.client);
            prefetch_value(&burst.input[next.rest.start]);
        }
        self.move_outbox(client, &mut burst.output);
        self.fill_gaps(true);
        let rest = self.run_requests(burst, part, start, laps);
        self.fill_gaps(false);
        let interruption = self.interruption(client, rest, &mut burst.output, start);
        // The reply of a blocked client goes to its outbox, which a message in the bulletin would overtake.
        if interruption.is_none() {
            self.open_share(client);
        }
        burst.parts[part].replies = start..burst.output.len();
        self.count_lent_traffic(client, burst.parts[part].rest.start - received, burst.output.len() - start);
        interruption
    }

    /// No reply may overtake a message, such as the invalidation of the key that it has.
    #[inline]
    fn move_outbox(&mut self, client: SessionHandle, output: &mut Vec<u8>) {
        self.close_share(client);
        let outbox = &mut self.sessions[client].outbox;
        if !outbox.is_empty() && !self.io_threads.faults.replies_overtake {
            output.extend_from_slice(&std::mem::take(outbox));
        }
    }

    /// Returns the rest of a request after which no other may run.
    #[inline]
    fn run_requests(
        &mut self,
        burst: &mut Burst,
        part: usize,
        start: usize,
        laps: &mut Laps,
    ) -> Option<Rest> {
        let Burst { input, batch, prepared, parts, output } = burst;
        let part = &mut parts[part];
        let (range, out_bytes_max) = (part.requests.clone(), start + CLIENT_BYTES_MAX + 1);
        let stopped = self.run_pipeline(
            part.client,
            Requests { batch, input, prepared, range, out_bytes_max },
            output,
            laps,
        );
        let end = match &stopped {
            None => part.requests.end,
            Some((index, Rest { flow: Flow::Paused(_), .. })) => *index,
            Some((index, _)) => index + 1,
        };
        if end > part.requests.start {
            part.rest.start = batch.end(end - 1);
        }
        stopped.map(|(_, rest)| rest)
    }

    #[inline]
    fn interruption(
        &mut self,
        client: SessionHandle,
        rest: Option<Rest>,
        output: &mut Vec<u8>,
        start: usize,
    ) -> Option<Interruption> {
        let owed_garbage = self.take_owed_garbage();
        let session = &self.sessions[client];
        let is_large = || session.transaction.is_some() && session.memory_bytes() > CLIENT_BYTES_MAX;
        let mut rest = match rest {
            Some(rest) => rest,
            None if owed_garbage > 0 || is_large() => Rest::of(Flow::Continue),
            None => return None,
        };
        debug_assert!(rest.argument.is_none(), "an I/O thread offers no argument");
        let (replies, gaps) = self.set_replies_aside(client, &mut rest, output, start);
        Some(Interruption { flow: rest.flow, replies, gaps, owed_garbage })
    }

    #[cold]
    fn set_replies_aside(
        &mut self,
        client: SessionHandle,
        rest: &mut Rest,
        output: &mut Vec<u8>,
        start: usize,
    ) -> (Vec<u8>, Vec<Gap>) {
        let unsent = output.len() - start + rest.gap_bytes();
        let (mut gaps, earlier) = (rest.take_gaps(), output[..start].to_vec());
        let mut replies = std::mem::replace(output, earlier);
        if unsent >= UNCOUNTED_BYTES_MAX && !self.survives_output(client, unsent, replies.len() - start) {
            return Default::default();
        }
        replies.drain(..start);
        gaps.iter_mut().for_each(|gap| gap.at -= start);
        (replies, gaps)
    }

    /// Applies the limits to replies, of which `output_bytes` are not shared with keys.
    fn survives_output(&mut self, client: SessionHandle, unsent: usize, output_bytes: usize) -> bool {
        if !self.close_if_over_hard_limit(client, unsent) {
            self.sessions.set_traffic(client, Traffic { output_bytes, ..self.sessions[client].traffic });
            self.evict_clients();
        }
        self.sessions[client].closing != Some(Closing::Now)
    }

    /// Counts what another thread has read from a client, and what it is to write.
    #[inline]
    pub fn count_lent_traffic(&mut self, client: SessionHandle, received: usize, sent: usize) {
        let session = &mut self.sessions[client];
        session.reads += u64::from(received > 0);
        session.traffic.received_bytes += received as u64;
        session.traffic.sent_bytes += sent as u64;
        self.stats.count_traffic(received, sent);
        if let Some(thread) = self.stats.io_threads.get_mut(usize::from(session.io_thread)) {
            thread.reads += u64::from(received > 0);
            thread.writes += u64::from(sent > 0);
        }
    }
}
