//! Serves a connection that has logged in with the internal secret of Redis. It is no client any more, so it can do
//! nothing but import slots.

use std::rc::Rc;

use seawall_base::protocol::client::Value;
use seawall_base::protocol::reply::{Reply, Version};
use seawall_engine::imports::slot_range;
use seawall_engine::slot_jobs::{Direction, JobState, SlotJob};
use seawall_ha::cluster::{NodeId, SlotSet};
use seawall_runtime::Runtime;
use tokio::sync::oneshot;

use super::client::is_redis;
use super::source;
use crate::handoff::replies::next_value;
use crate::handoff::steps::{self, unless_failed, with};
use crate::peer::Connection;
use crate::shared::Shared;
use crate::wire::Wire;

const NOT_PERMITTED: &str = "The internal secret permits only CLUSTER SYNCSLOTS CONF, SYNC and RDBCHANNEL";

/// What a connection is for.
enum Channel<R: Runtime> {
    Main(Box<SlotJob>),
    Snapshot(oneshot::Sender<Connection<R>>),
}

/// Takes the parts of a client's connection. The reply to its AUTH is among the unsent bytes.
pub(crate) async fn serve<R: Runtime>(
    shared: &Rc<Shared<R>>,
    (wire, unsent, input): (Wire<R::Stream>, Vec<u8>, Vec<u8>),
) {
    let mut connection = Connection::accepted(wire, input, steps::timeout(shared));
    connection.report(&unsent);
    match handshake(shared, &mut connection).await {
        Ok(Channel::Main(job)) => steps::unlink(shared, job.name, export(shared, &job, connection).await),
        Ok(Channel::Snapshot(export)) => _ = export.send(connection),
        Err(why) => {
            let mut error = Vec::new();
            Reply::new(&mut error, Version::Resp2).error(format!("ERR {why}"));
            connection.report(&error);
        }
    }
}

async fn handshake<R: Runtime>(
    shared: &Rc<Shared<R>>,
    connection: &mut Connection<R>,
) -> Result<Channel<R>, String> {
    let (mut decoder, mut target) = (source::request_decoder(), None);
    loop {
        let request = next_value(connection, &mut decoder).await?;
        let words: Vec<&[u8]> =
            request.as_values().into_iter().flatten().filter_map(Value::as_bytes).collect();
        let [b"CLUSTER", b"SYNCSLOTS", words @ ..] = &words[..] else { return Err(NOT_PERMITTED.into()) };
        match words {
            [b"CONF", b"NODE-ID", id, ..] => target = NodeId::parse(id).filter(|id| is_redis(shared, *id)),
            [b"CONF", ..] => {}
            [b"SYNC", name, bounds @ ..] => {
                return begin(shared, name, target, bounds).await.map(Channel::Main);
            }
            [b"RDBCHANNEL", name] => return awaiting_export(shared, name).map(Channel::Snapshot),
            _ => return Err(NOT_PERMITTED.into()),
        }
        connection.report(b"+OK\r\n");
    }
}

fn awaiting_export<R: Runtime>(
    shared: &Shared<R>,
    name: &[u8],
) -> Result<oneshot::Sender<Connection<R>>, String> {
    let awaited = shared.awaited_channel.borrow_mut().take_if(|(awaited, _)| awaited.as_bytes() == name);
    Ok(awaited.ok_or("No slot migration task in progress")?.1)
}

/// Redis repeats a refused task each second, under the same name.
async fn begin<R: Runtime>(
    shared: &Rc<Shared<R>>,
    name: &[u8],
    target: Option<NodeId>,
    bounds: &[&[u8]],
) -> Result<Box<SlotJob>, String> {
    let (name, target) = (
        NodeId::parse(name).ok_or("Invalid task id")?,
        target.ok_or("The target is not a known node of Redis")?,
    );
    let slots = slots(bounds).ok_or("Invalid or out of range slot")?;
    steps::wait_for_earlier_job(shared, &slots).await;
    with(shared, |engine, now| {
        let is_free = engine.slot_jobs.get(name).is_none() && !engine.imports.has_record(name);
        let cluster = engine.cluster.as_ref().filter(|_| is_free).ok_or("The last attempt has not ended")?;
        let job = SlotJob::new(name, Direction::Export, slots, (cluster.myself().id, target), now.wall);
        engine.slot_jobs.add(SlotJob { state: JobState::Snapshotting, ..job.clone() });
        engine
            .begin_handoff_export(name, now)
            .inspect_err(|why| engine.unlink_job(name, Err(why.clone()), now))?;
        Ok(Box::new(job))
    })
}

fn slots(bounds: &[&[u8]]) -> Option<SlotSet> {
    let (pairs @ [_, ..], []) = bounds.as_chunks() else { return None };
    pairs.iter().try_fold(SlotSet::default(), |all, [first, last]| {
        slot_range(first, last).filter(|range| !range.overlaps(&all)).map(|range| range.or(&all))
    })
}

async fn export<R: Runtime>(
    shared: &Rc<Shared<R>>,
    job: &SlotJob,
    mut main: Connection<R>,
) -> Result<(), String> {
    let (sender, receiver) = oneshot::channel();
    shared.awaited_channel.replace(Some((job.name, sender)));
    main.report(b"+RDBCHANNELSYNCSLOTS\r\n");
    // The target sends nothing meanwhile, so a read ends only with the connection or by the timeout.
    let second = async {
        tokio::select! {
            biased;
            Ok(connection) = receiver => Ok(connection),
            _ = main.fill() => Err("The target has not asked for the snapshot".into()),
        }
    };
    let snapshot = unless_failed(shared, job.name, second).await?;
    source::export(shared, job, main, snapshot).await
}
