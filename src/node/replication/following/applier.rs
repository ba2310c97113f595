//! Splits bytes of a replication stream into atomic batches, and applies them.
//!
//! No other client sees a part of a batch. The offset advances in the same step in which a batch is applied, and
//! its bytes go to this node's own replicas unchanged.

use std::time::Duration;

use seawall_base::protocol::request::Request;
use seawall_base::{sometimes, tuned};
use seawall_engine::session::SessionHandle;
use seawall_engine::transfer::Decoding;
use seawall_engine::{Engine, Laps, Prepared, Unapplied};
use seawall_ha::replication::{Batches, Malformed};
use seawall_runtime::Runtime;

use crate::clock::laps;

/// Maximum number of requests that are looked up together.
const BATCH_MAX: usize = 256;
/// After this time other tasks run.
pub(crate) const SLICE: Duration = Duration::from_millis(1);

/// The input of each call begins with the first byte that has not been applied.
#[derive(Default)]
pub(crate) struct Applier {
    batches: Batches,
    prepared: Vec<Prepared>,
    replies: Vec<u8>,
    decoding: Decoding,
    /// The last call has ended before a batch, because a large payload or the state of a module needs more steps, or
    /// the batch needs the disk.
    pub is_held: bool,
}

impl Applier {
    /// Finds the next batches. Returns whether one is complete.
    pub fn read(&mut self, input: &[u8]) -> Result<bool, Malformed> {
        self.batches.read(input, tuned!(BATCH_MAX, 1..=4)).map(|()| !self.batches.whole().is_empty())
    }

    /// How many bytes are known to be missing.
    pub fn needs(&self, input: &[u8]) -> usize {
        self.batches.needs(input)
    }

    /// Applies the batches that were found, up to the end of a time slice. Returns their length, and whether the
    /// primary has asked for the offset. Nothing is applied after a command that fails.
    pub fn apply<R: Runtime>(
        &mut self,
        engine: &mut Engine,
        client: SessionHandle,
        input: &[u8],
    ) -> (usize, Result<bool, Unapplied>) {
        self.prepare(engine, client, input);
        let Applier { batches, prepared, replies, decoding, is_held } = self;
        *is_held = false;
        let mut laps = laps::<R>();
        let (begun, mut done, mut end, mut outcome) = (laps.now(), 0, 0, Ok(false));
        for span in batches.whole() {
            let requests = span.commands().map(|index| (batches.request(index, input), prepared[index]));
            if engine.has_state() {
                *is_held = !engine.prepare_state_for(
                    client,
                    batches.request(span.requests.start, input),
                    laps.now(),
                );
                laps.end_one(|| ());
                if *is_held {
                    break;
                }
            }
            if !engine.has_values_for(client, requests.clone()) {
                engine.fetch_ahead(
                    client,
                    (span.requests.end..prepared.len()).map(|at| (batches.request(at, input), prepared[at])),
                );
                *is_held = true;
                break;
            }
            *is_held =
                requests.clone().next().is_some_and(|first| !engine.decode_for(decoding, client, first));
            if *is_held {
                break;
            }
            engine.begin_batch(laps.now());
            let is_transaction = span.requests.len() > 1;
            if is_transaction {
                engine.show_applied(client, b"MULTI", laps.now());
            }
            let applied = apply_batch(engine, client, requests, replies, &mut laps);
            if is_transaction {
                engine.show_applied(client, b"EXEC", laps.now());
            }
            engine.end_batch(laps.now());
            match applied {
                Ok(false) => {}
                Ok(true) => outcome = Ok(true),
                Err(unapplied) => {
                    outcome = Err(unapplied);
                    break;
                }
            }
            (done, end) = (done + 1, span.end);
            if laps.now().mono - begun.mono > SLICE {
                sometimes!("replica: slice of the stream ends by time");
                break;
            }
        }
        engine.note_applied(client, &input[..end]);
        replies.shrink_to(64 * 1024);
        (batches.pass(done), outcome)
    }

    fn prepare(&mut self, engine: &mut Engine, client: SessionHandle, input: &[u8]) {
        let count = self.batches.whole().last().map_or(0, |last| last.requests.end);
        let db = engine.sessions[client].db;
        engine.prepare_all_applied(db, (self.batches.requests(), count, input), &mut self.prepared);
    }
}

/// Applies a command or a whole transaction. Returns whether the primary has asked for this node's offset.
#[inline]
fn apply_batch<'a>(
    engine: &mut Engine,
    client: SessionHandle,
    requests: impl ExactSizeIterator<Item = (Request<'a>, Prepared)> + Clone,
    replies: &mut Vec<u8>,
    laps: &mut Laps,
) -> Result<bool, Unapplied> {
    if requests.len() > 1 {
        // If one command of a transaction is unknown here, none of them is applied.
        requests.clone().try_for_each(|(request, prepared)| check(engine, request, prepared))?;
    }
    let mut is_asked = false;
    for (request, prepared) in requests {
        if is_replconf(request.name()) {
            is_asked |= request.len() > 1 && request.arg(1).eq_ignore_ascii_case(b"getack");
            continue;
        }
        replies.clear();
        apply_one(engine, client, request, prepared, replies, laps)?;
    }
    Ok(is_asked)
}

/// Applies one command, and counts it in the statistics like a client's.
#[inline]
fn apply_one(
    engine: &mut Engine,
    client: SessionHandle,
    request: Request<'_>,
    prepared: Prepared,
    replies: &mut Vec<u8>,
    laps: &mut Laps,
) -> Result<(), Unapplied> {
    let at = laps.now();
    let (count, result) = engine.apply_request(client, request, prepared, replies, at);
    result.or_else(|it| unless_skipped(engine, it))?;
    engine.count_request(client, (&request, &prepared), count, laps.end_one(|| ()), &at);
    Ok(())
}

/// Checks that a command of a transaction is known.
fn check(engine: &Engine, request: Request<'_>, prepared: Prepared) -> Result<(), Unapplied> {
    if is_replconf(request.name()) {
        return Ok(());
    }
    engine.check_applied(request, prepared).or_else(|it| unless_skipped(engine, it))
}

fn unless_skipped(engine: &Engine, unapplied: Unapplied) -> Result<(), Unapplied> {
    if engine.skips(&unapplied) { Ok(()) } else { Err(unapplied) }
}

fn is_replconf(name: &[u8]) -> bool {
    name.len() == 8 && name.eq_ignore_ascii_case(b"replconf")
}
