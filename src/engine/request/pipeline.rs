//! Runs the requests of a pipeline, and spares most of them the work that would give the same result again.
//!
//! Most gates look only at the state of the node and of the client, and at whether a request reads or writes. A
//! [plain](Plain) command changes none of that state. So once such a request has passed the gates, its kind is
//! *cleared*, as long as only plain commands run and the time stays the same. Requests of a cleared kind share one
//! [`Call`], and pass only the gates that look at their arguments or at memory.

use std::ops::Range;

use seawall_base::protocol::request::Batch;

use super::executed::{Executed, Rest};
use super::filtered;
use super::gates::{Candidate, Place};
use super::running::Source;
use crate::clients::session::{ReplyMode, SessionHandle};
use crate::command::Handler;
use crate::command::table::{CommandId, Plain, Row};
use crate::{Call, Engine, Flow, Laps, Prepared};

/// Requests of one client that have been parsed and prepared.
pub struct Requests<'a> {
    /// The batch that has them, perhaps among others.
    pub batch: &'a Batch,
    /// The bytes from which the batch was parsed.
    pub input: &'a [u8],
    /// For each request of the batch.
    pub prepared: &'a [Prepared],
    /// The indexes in the batch of those that have not run.
    pub range: Range<usize>,
    /// No further request runs when the output has reached this length.
    pub out_bytes_max: usize,
}

/// The kinds of plain requests that are cleared, as bits.
#[derive(Clone, Copy, Default)]
struct Cleared(u8);

impl Cleared {
    #[inline]
    fn has(self, kind: Plain) -> bool {
        self.0 & kind as u8 != 0
    }
}

impl Engine {
    /// Runs and counts requests, and serves the clients that wait for their changes, until one leaves a rest for its
    /// connection or fills the output. Returns the index of that request, and its rest.
    #[doc(hidden)]
    pub fn run_pipeline(
        &mut self,
        client: SessionHandle,
        mut requests: Requests<'_>,
        out: &mut Vec<u8>,
        laps: &mut Laps,
    ) -> Option<(usize, Rest)> {
        let mut cleared = Cleared::default();
        loop {
            let ran = if cleared.0 == 0 {
                None
            } else {
                self.run_cleared(&mut cleared, client, &mut requests, out, laps)
            };
            let (index, mut executed) = match ran {
                Some(ran) => ran,
                None if self.hosting.needs_second_look() => {
                    return run_filtered(self, client, &mut requests, out, laps);
                }
                None => self.run_next(&mut cleared, client, &mut requests, out, laps)?,
            };
            let (request, prepared, now) =
                (requests.batch.request(index, requests.input), requests.prepared[index], laps.now());
            let nanos = laps.end_one(|| cleared = Cleared::default());
            if executed.rest.is_some() || out.len() >= requests.out_bytes_max {
                let rest = executed.take_rest();
                if matches!(rest.flow, Flow::Paused(_)) {
                    let Requests { batch, input, prepared, range, .. } = requests;
                    self.fetch_ahead(client, range.map(move |at| (batch.request(at, input), prepared[at])));
                }
                self.finish_with_rest(client, (request, prepared), (executed.count, &rest), nanos, now);
                return Some((index, rest));
            }
            self.count_request(client, (&request, &prepared), executed.count, nanos, &now);
            self.serve_waiting(now);
        }
    }

    /// Runs the next request through all gates, and updates what is cleared. It still has to be finished.
    #[inline(always)]
    fn run_next(
        &mut self,
        cleared: &mut Cleared,
        client: SessionHandle,
        requests: &mut Requests<'_>,
        out: &mut Vec<u8>,
        laps: &Laps,
    ) -> Option<(usize, Executed)> {
        let index = requests.range.next()?;
        let (request, prepared) = (requests.batch.request(index, requests.input), &requests.prepared[index]);
        let is_last = requests.range.is_empty();
        let may_clear = !is_last
            && self.gets_only_replies(client)
            && !seawall_base::injected!("flex-gates-not-passed-again");
        let (executed, has_run) = self.run_through_gates(client, &request, prepared, out, laps.now());
        let kind = prepared
            .command
            .filter(|_| may_clear && has_run)
            .map_or(Plain::No, |id| self.table.row(id).plain);
        cleared.0 = if kind == Plain::No { 0 } else { cleared.0 | kind as u8 };
        Some((index, executed))
    }

    /// Whether a client gets all its replies, and plain commands cannot cause other output for it.
    fn gets_only_replies(&self, client: SessionHandle) -> bool {
        let session = &self.sessions[client];
        session.reply_mode == ReplyMode::On && session.subscriptions.is_none() && !self.tracking.is_on()
    }

    /// Runs and finishes requests while they are cleared. If one leaves more than its reply, it ends with that one,
    /// which still has to be finished.
    #[inline(never)]
    fn run_cleared(
        &mut self,
        cleared: &mut Cleared,
        client: SessionHandle,
        requests: &mut Requests<'_>,
        out: &mut Vec<u8>,
        laps: &mut Laps,
    ) -> Option<(usize, Executed)> {
        let Requests { batch, input, prepared, out_bytes_max, .. } = *requests;
        let (prepared, version) = (&prepared[..requests.range.end], self.sessions[client].version);
        prepared.get(requests.range.start)?;
        let (first, has_gates) =
            (batch.request(requests.range.start, input), self.has_gates_in_pipeline(client));
        let mut call = Call::new(self, (client, first), (version, Source::Client), out, laps.now());
        loop {
            let index = requests.range.start;
            let prepared = prepared.get(index)?;
            call.request = batch.request(index, input);
            let (id, handler) = call.admit_cleared(*cleared, has_gates, prepared)?;
            requests.range.start += 1;
            let count = match call.handle(id, handler) {
                (Ok(()), handled) if call.lets_others_follow(out_bytes_max) => {
                    call.conclude_plainly(id, handled)
                }
                (result, handled) => {
                    let executed = call.conclude(id, Source::Client, result, handled);
                    return Some((index, self.end_request(client, executed, out, handled.start)));
                }
            };
            let nanos = laps.end_one(|| *cleared = Cleared::default());
            call.engine.count_request(client, (&call.request, prepared), count, nanos, &call.now);
            call.engine.serve_waiting(call.now);
        }
    }
}

/// The rest of [`Engine::run_pipeline`] if what was prepared may not hold.
#[cold]
fn run_filtered(
    engine: &mut Engine,
    client: SessionHandle,
    requests: &mut Requests<'_>,
    out: &mut Vec<u8>,
    laps: &mut Laps,
) -> Option<(usize, Rest)> {
    for index in &mut requests.range {
        let rest = filtered::run(engine, client, requests.batch.request(index, requests.input), out, laps);
        if !rest.is_nothing() || out.len() >= requests.out_bytes_max {
            return Some((index, rest));
        }
    }
    engine.hosting.state().filtering.is_outdated = false;
    None
}

impl<'a> Call<'a> {
    /// Begins the call's request if it is cleared. Otherwise it has to pass all gates, which decide about its error.
    #[inline(always)]
    fn admit_cleared(
        &mut self,
        cleared: Cleared,
        has_gates: bool,
        prepared: &Prepared,
    ) -> Option<(CommandId, Handler)> {
        let id = prepared.command?;
        let row = self.engine.table.row(id);
        if !cleared.has(row.plain) || !row.arguments.contains(&self.request.len()) {
            return None;
        }
        let Row { command, first_key, is_repeatable, handler, .. } = *row;
        debug_assert!(
            self.is_rightly_cleared(id, prepared),
            "a plain command has changed what a gate looks at"
        );
        // ASKING holds for the request with a certain number.
        let session = &mut self.engine.sessions[self.client];
        session.commands += 1;
        let earlier_name = std::mem::replace(&mut session.last_command, command.name);
        if has_gates && !self.passes_gates(id, prepared) {
            let session = &mut self.engine.sessions[self.client];
            (session.commands, session.last_command) = (session.commands - 1, earlier_name);
            return None;
        }
        self.turn_to(first_key, prepared.key);
        self.limit_own_reply(is_repeatable);
        Some((id, handler))
    }

    #[inline(always)]
    fn lets_others_follow(&self, out_bytes_max: usize) -> bool {
        self.has_only_replied() && self.reply.position() < out_bytes_max
    }

    #[inline(always)]
    fn candidate(&self, id: CommandId, prepared: &Prepared) -> Candidate<'a> {
        Candidate::new(self.client, self.engine.table.row(id), (self.request, *prepared), self.now)
    }

    #[inline(never)]
    fn passes_gates(&mut self, id: CommandId, prepared: &Prepared) -> bool {
        self.engine.pass_gates(self.candidate(id, prepared), Place::Pipeline).is_pass()
    }

    /// Whether all that a request of a cleared kind is spared would have had no effect.
    fn is_rightly_cleared(&self, id: CommandId, prepared: &Prepared) -> bool {
        let session = &self.engine.sessions[self.client];
        self.engine.passes_skipped_gates(self.candidate(id, prepared))
            && self.engine.gets_only_replies(self.client)
            && session.transaction.is_none()
            && session.outbox.is_empty()
    }
}
