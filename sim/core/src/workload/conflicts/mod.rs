//! A client of an active-active region. It writes the same few keys as those of the other regions, and leaves their
//! values to the [`RegionChecker`].

mod requests;
mod subscriber;

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::regions::Vector;
use seawall_runtime::Runtime;
use tokio::sync::Notify;

use super::replicated::Shared;
use super::wild::BATCH_SCRIPT;
use crate::deployment::Number;
use crate::regions::{RegionChecker, epoch_of, vector_of};
use crate::runtime::SimRuntime;
use crate::session::{Outcome, Session, Words, words};
#[doc(hidden)]
pub use requests::{Keys, Requests};
#[doc(hidden)]
pub use subscriber::subscribe;

const BATCH_MAX: u64 = 5;
/// Random requests for streams meet these errors so often that they must count as answers.
const STREAM_ERRORS: [&str; 4] =
    ["NOGROUP", "BUSYGROUP", "ERR The ID specified", "ERR The XGROUP subcommand"];

/// One client.
#[doc(hidden)]
pub struct ConflictClient {
    pub shared: Shared,
    pub checker: RegionChecker,
    pub session: Session,
    pub requests: Requests,
    pub pause_max: Duration,
    /// Ends a pause, because a region is merging.
    pub hurry: Rc<Notify>,
    /// The number of rounds that were answered without an error.
    pub answers: Rc<Cell<u64>>,
}

impl ConflictClient {
    /// Works until the run stops its clients.
    pub async fn work(mut self) {
        while !self.shared.stop.get() {
            if let Some(node) = self.round().await
                && self.requests.random.percent(5)
            {
                let (peers, timeout_ms) =
                    (1 + self.requests.random.below(2), 1 + self.requests.random.below(300));
                confirm(&self.shared, &self.checker, &mut self.session, node, [peers, timeout_ms]).await;
            }
            let pause = self.requests.random.duration(&(Duration::from_micros(100)..self.pause_max));
            _ = SimRuntime::timeout(pause, self.hurry.notified()).await;
            super::pace::skip_rounds().await;
        }
    }

    /// Returns the server that has answered.
    async fn round(&mut self) -> Option<Number> {
        let db = if self.requests.random.percent(5) { "1" } else { "0" };
        let commands = [vec![words(&["SELECT", db]), self.requests.probe()], self.batch()].concat();
        let Outcome::Answered { node, replies } = self.session.request(b"", &commands).await else {
            return None;
        };
        let is_expected = |error: &[u8]| STREAM_ERRORS.iter().any(|it| error.starts_with(it.as_bytes()));
        self.answers
            .update(|count| count + u64::from(replies.iter().filter_map(Value::as_error).all(is_expected)));
        replies.iter().for_each(|reply| self.requests.note_ids(reply));
        Some(node)
    }

    fn batch(&mut self) -> Vec<Words> {
        let count = 1 + self.requests.random.below(BATCH_MAX);
        let requests = self.requests.draw(count);
        match self.requests.random.below(400) {
            0 => vec![words(&[self.requests.random.pick(&["FLUSHDB", "FLUSHALL"])])],
            1..80 => [vec![words(&["MULTI"])], requests, vec![words(&["EXEC"])]].concat(),
            80..120 => vec![script(requests)],
            _ => requests,
        }
    }
}

fn script(requests: Vec<Words>) -> Words {
    let counted = |request: Words| [request.len().to_string().into_bytes()].into_iter().chain(request);
    words(&["EVAL", BATCH_SCRIPT, "0", "plain"])
        .into_iter()
        .chain(requests.into_iter().flat_map(counted))
        .collect()
}

/// Sends REGION WAIT, and checks its reply. Returns the batches that were confirmed, if enough peers have done so.
#[doc(hidden)]
pub async fn confirm(
    shared: &Shared,
    checker: &RegionChecker,
    session: &mut Session,
    node: Number,
    [peers, timeout_ms]: [u64; 2],
) -> Option<Vector> {
    let (vector, stream) = (shared.deployment.inspect(node, vector_of)??, stream_of(shared, node)?);
    let request = [words(&["REGION", "WAIT", &peers.to_string(), &timeout_ms.to_string()])];
    let Outcome::Answered { replies, .. } = session.request_at(node, &request).await else { return None };
    let (Value::Integer(count), true) = (&replies[0], stream_of(shared, node)? == stream) else {
        return None;
    };
    shared.deployment.sim().count(&format!("REGION WAIT counts {count}"));
    checker
        .on_confirmed(node, &vector, *count as usize)
        .into_iter()
        .for_each(|it| shared.onlooker.accuse(it.into()));
    (*count as u64 >= peers).then_some(vector)
}

/// While this stays the same, a server has lost no batch.
fn stream_of(shared: &Shared, node: Number) -> Option<impl PartialEq + use<>> {
    let epoch = shared.deployment.inspect(node, epoch_of)?;
    shared
        .deployment
        .look(node)
        .filter(|it| it.is_settled)
        .map(|it| (it.life, it.id(), it.upstream.is_some(), epoch))
}
