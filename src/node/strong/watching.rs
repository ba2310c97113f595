//! Gets the reports of another shard from one of its members. If that falls silent or names no primary, the next is asked.

use std::convert::Infallible;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::{Decoder, Value, encode};
use seawall_engine::Engine;
use seawall_ha::cluster::NodeId;
use seawall_ha::group::Address;
use seawall_ha::shard::Report;
use seawall_runtime::Runtime;
use tracing::warn;

use super::connecting::{connect, next_frame};
use crate::clock::now;
use crate::peer::Connection;
use crate::shared::Shared;

/// Followers refuse a new shard until their primary knows it, so a few failures in a row are usual.
const FAILURES_TO_WARN: u64 = 5;

/// The shards that this node watches.
pub(super) fn shards(engine: &Engine) -> impl Iterator<Item = NodeId> {
    let known = engine.strong.hints().into_iter().flat_map(|hints| hints.map().shards.keys().copied());
    known.filter(|shard| silence_max(engine, *shard).is_some())
}

/// How long a member may be without naming its primary. `None` if this node does not watch that shard.
fn silence_max(engine: &Engine, shard: NodeId) -> Option<Duration> {
    let hints = engine.strong.hints().filter(|hints| hints.shard != shard)?;
    // A removed shard goes on watching, since clients may still start from its members.
    let is_watched = hints.map().shards.contains_key(&shard) && !engine.strong.is_superseded();
    is_watched.then(|| hints.heartbeat_interval(engine.shard_timeout()) * 3)
}

/// Runs as long as the shard is watched.
pub(super) async fn run<R: Runtime>(shared: Rc<Shared<R>>, shard: NodeId) {
    // The watchers of a shard begin at different members.
    let (mut turn, mut failures) = (R::random() as u16, 0u64);
    while let Some(address) = member(&shared, shard, turn) {
        let Err(why) = watch(&shared, shard, &address).await;
        let is_heard =
            shared.engine.borrow().strong.hints().is_some_and(|hints| hints.status(shard).is_some());
        failures = if is_heard { 0 } else { failures + 1 };
        if failures == FAILURES_TO_WARN {
            warn!("The shard {shard} is not heard. {address}: {why}");
        }
        let wait = shared.engine.borrow().shard_timeout()
            / if is_heard || why.kind() == io::ErrorKind::ResourceBusy { 40 } else { 8 };
        turn = turn.wrapping_add(1);
        R::sleep(wait).await;
    }
}

fn member<R: Runtime>(shared: &Shared<R>, shard: NodeId, turn: u16) -> Option<Address> {
    let engine = shared.engine.borrow();
    let members = silence_max(&engine, shard).map(|_| engine.strong.members(shard))?;
    Some(members[usize::from(turn).checked_rem(members.len())?].address.clone())
}

async fn watch<R: Runtime>(shared: &Shared<R>, shard: NodeId, address: &Address) -> io::Result<Infallible> {
    let longest = || silence_max(&shared.engine.borrow(), shard).ok_or(io::ErrorKind::NotFound);
    let mut watch = R::timeout(longest()?, Box::pin(Watch::open(shared, shard, address))).await??;
    loop {
        R::timeout(longest()?, watch.hear_of_primary())
            .await
            .map_err(|_| io::Error::other("it names no primary"))??;
    }
}

struct Watch<'a, R: Runtime> {
    shared: &'a Shared<R>,
    shard: NodeId,
    /// What this node has said of its own shard.
    own: Report,
    connection: Connection<R>,
    decoder: Decoder,
    /// The last report and its text. Most reports repeat it.
    last: Option<(Vec<u8>, Report)>,
}

impl<'a, R: Runtime> Watch<'a, R> {
    async fn open(shared: &'a Shared<R>, shard: NodeId, address: &Address) -> io::Result<Self> {
        let (mut connection, mut request) = (connect(shared, address).await?, Vec::new());
        let own = shared.engine.borrow().shard_report().ok_or(io::ErrorKind::NotFound)?;
        let timeout_ms = shared.engine.borrow().config.group.timeout_ms.to_string();
        encode(&mut request, &["SHARD", "WATCH", &shard.to_string(), &own.to_string(), &timeout_ms]);
        connection.send(&request).await?;
        Ok(Watch { shared, shard, own, connection, decoder: Decoder::default(), last: None })
    }

    async fn hear_of_primary(&mut self) -> io::Result<()> {
        loop {
            let frame = next_frame(&mut self.connection, &mut self.decoder).await?;
            if let Some([Value::Bulk(kind), Value::Bulk(text)]) = frame.as_values()
                && kind == b"report"
                && self.on_report(text)?
            {
                return Ok(());
            }
        }
    }

    fn on_report(&mut self, text: &[u8]) -> io::Result<bool> {
        let is_repeated = self.last.as_ref().is_some_and(|(last, _)| last == text);
        if !is_repeated {
            self.last = String::from_utf8_lossy(text).parse().ok().map(|report| (text.to_vec(), report));
        }
        let report = self.last.as_ref().map(|(_, report)| report).filter(|report| report.shard == self.shard);
        let report = report.ok_or_else(|| io::Error::other("it sends no report of that shard"))?;
        let names_primary = self.shared.engine.borrow_mut().on_shard_report(report, is_repeated, now::<R>());
        self.shared.deliver();
        if report.is_follower && self.shared.engine.borrow().strong.awaits_recognition() {
            return Err(io::Error::new(io::ErrorKind::ResourceBusy, "it is not the primary"));
        }
        self.check_own_report().map(|()| names_primary)
    }

    /// Only a new connection tells the other shard where this one is.
    fn check_own_report(&self) -> io::Result<()> {
        let is_valid = self
            .shared
            .engine
            .borrow()
            .strong
            .hints()
            .is_some_and(|it| it.shard == self.own.shard && self.own.map.knows_place(it.map(), it.shard));
        if is_valid { Ok(()) } else { Err(io::Error::other("this shard has other addresses now")) }
    }
}
