//! Imports slots from a Redis. The changes wait in its output buffer until the snapshot is applied.

use std::collections::VecDeque;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::request::Request;
use seawall_base::time::{Monotonic, Now};
use seawall_engine::Engine;
use seawall_engine::activity::Activity;
use seawall_engine::session::{SessionHandle, User};
use seawall_engine::slot_jobs::{JobState, SlotJob};
use seawall_engine::transfer::{Imported, Importer};
use seawall_ha::cluster::TICK;
use seawall_runtime::Runtime;

use super::client::{self, Client};
use crate::clock::now;
use crate::handoff::link::{self, Link, UNEXPECTED};
use crate::handoff::steps::{self, unless_failed, with};
use crate::peer::Connection;
use crate::shared::Shared;

/// For this long a refusal is tried again. Redis runs one task at a time, and may be ending the last one.
const REFUSAL_TIMEOUT: Duration = Duration::from_secs(3);
/// A paused Redis is idle, and may send STREAM-EOF only when something wakes it.
const ACK_INTERVAL: Duration = Duration::from_millis(10);
/// The defaults of Redis.
const LAG_BYTES_MAX: u64 = 1 << 20;
const PAUSE_TIMEOUT_MS: u64 = 10_000;

const TOO_LATE: &str = "The handoff took too long: the source may be serving the slots again";

pub(in crate::handoff) async fn import<R: Runtime>(shared: &Rc<Shared<R>>, job: &SlotJob) {
    let result = fetch(shared, job).await;
    let has_failed = result.is_err();
    steps::unlink(shared, job.name, result);
    if has_failed {
        let _ = R::timeout(REFUSAL_TIMEOUT, client::cancel(shared, job.source, job.name)).await;
    }
}

async fn fetch<R: Runtime>(shared: &Rc<Shared<R>>, job: &SlotJob) -> Result<(), String> {
    steps::wait_for_earlier_job(shared, &job.slots).await;
    shared.wait_for(Activity::Import).await;
    with(shared, |engine, now| engine.begin_import(job.name, job.source, job.slots.clone(), now))?;
    let deadline = unless_failed(shared, job.name, receive_all(shared, job)).await?;
    R::timeout(deadline - R::now(), steps::make_ready(shared, job.name)).await.map_err(|_| TOO_LATE)??;
    with(
        shared,
        |engine, now| {
            if now.mono < deadline { engine.claim_granted(job.name, now) } else { Err(TOO_LATE.into()) }
        },
    )
}

/// Returns the time until which the slots may be claimed.
async fn receive_all<R: Runtime>(shared: &Rc<Shared<R>>, job: &SlotJob) -> Result<Monotonic, String> {
    let mut main = Client::connect(shared, job.source).await?;
    let acks = Acks::for_source(&mut main).await;
    let importer = Importer::from_redis(job.slots.clone(), &main.info("server", "redis_version").await?);
    let mut target = Target::new(shared, job, open_channels(shared, job, &mut main).await?, importer)?;
    while target.apply(b"SNAPSHOT-EOF").await? {
        target.link.receive(TICK).await?;
    }
    with(shared, |engine, now| engine.slot_jobs.advance(job.name, JobState::ReceivingChanges, now.wall));
    // Redis pauses the writes of all its slots. That should not last until replicas have the snapshot.
    steps::catch_up(shared, job.name).await?;
    target.link = Link::new(shared, job, main.0);
    target.receive_changes(acks).await
}

/// Returns the connection of the snapshot.
async fn open_channels<R: Runtime>(
    shared: &Shared<R>,
    job: &SlotJob,
    main: &mut Client<R>,
) -> Result<Connection<R>, String> {
    main.ask(&format!("CLUSTER SYNCSLOTS CONF NODE-ID {}", job.target)).await?;
    let (request, since) = (format!("SYNC {} {}", job.name, job.bounds()), R::now());
    while let Err(why) = main.open_channel(&request, "+RDBCHANNELSYNCSLOTS").await {
        if R::now() - since > REFUSAL_TIMEOUT {
            return Err(why);
        }
        R::sleep(TICK).await;
    }
    let mut snapshot = Client::connect(shared, job.source).await?;
    snapshot.open_channel(&format!("RDBCHANNEL {}", job.name), "+SLOTSSNAPSHOT").await?;
    Ok(snapshot.0)
}

/// The ACKs at which Redis may have paused its writes. It does not say when it has, and resumes them by a timer.
struct Acks {
    /// The bytes and the time of each, the oldest first.
    sent: VecDeque<(u64, Monotonic)>,
    lag_bytes_max: u64,
    pause_timeout: Duration,
}

impl Acks {
    async fn for_source<R: Runtime>(source: &mut Client<R>) -> Acks {
        let lag = source.parameter("cluster-slot-migration-handoff-max-lag-bytes").await;
        let timeout = source.parameter("cluster-slot-migration-write-pause-timeout").await;
        let pause_timeout = Duration::from_millis(timeout.unwrap_or(PAUSE_TIMEOUT_MS).min(u32::MAX.into()));
        Acks { sent: VecDeque::new(), lag_bytes_max: lag.unwrap_or(LAG_BYTES_MAX), pause_timeout }
    }

    fn is_due(&self, now: Monotonic) -> bool {
        self.sent.back().is_none_or(|(_, at)| now - *at >= ACK_INTERVAL)
    }

    /// An ACK that is further behind than the allowed lag has begun no pause.
    fn note(&mut self, bytes: u64, now: Monotonic) {
        self.sent.retain(|(earlier, _)| bytes - earlier <= self.lag_bytes_max);
        self.sent.push_back((bytes, now));
    }

    /// It leaves half of the pause for the claim to reach the source.
    fn deadline(&self) -> Option<Monotonic> {
        self.sent.front().map(|(_, at)| *at + self.pause_timeout / 2)
    }
}

struct Target<'a, R: Runtime> {
    link: Link<'a, R>,
    /// The session in which the commands run.
    client: SessionHandle,
    importer: Importer,
    received_bytes: usize,
}

impl<'a, R: Runtime> Target<'a, R> {
    fn new(
        shared: &'a Rc<Shared<R>>,
        job: &'a SlotJob,
        connection: Connection<R>,
        importer: Importer,
    ) -> Result<Self, String> {
        let link = Link::new(shared, job, connection);
        let (peer, local) = link.connection.addresses().map_err(|_| link.lost())?;
        let client = shared.engine.borrow_mut().sessions.open(peer, local, Some(User::Internal), now::<R>());
        shared.open_mailbox(client);
        Ok(Target { link, client, importer, received_bytes: 0 })
    }

    async fn receive_changes(&mut self, mut acks: Acks) -> Result<Monotonic, String> {
        let start = self.received_bytes;
        while self.apply(b"STREAM-EOF").await? {
            if acks.is_due(R::now()) {
                let bytes = (self.received_bytes - self.importer.pending_bytes()).saturating_sub(start);
                acks.note(bytes as u64, R::now());
                self.link.connection.report(&link::message(&["ACK", "wait-stream-eof", &bytes.to_string()]));
            }
            self.link.receive(ACK_INTERVAL).await?;
        }
        Ok(acks.deadline().ok_or(UNEXPECTED)?)
    }

    /// Applies what has arrived. Returns whether the subcommand `end` is still to come.
    async fn apply(&mut self, end: &[u8]) -> Result<bool, String> {
        let shared = self.link.shared;
        loop {
            shared.wait_for(Activity::Import).await;
            match with(shared, |engine, now| self.import(engine, now))? {
                Imported::All => return Ok(true),
                Imported::More => {
                    shared.pause_for_disk(self.client).await;
                    R::yield_now().await
                }
                Imported::Other(request) if self.on_message(request.request(), end)? => return Ok(false),
                Imported::Other(_) => {}
            }
        }
    }

    fn import(&mut self, engine: &mut Engine, now: Now) -> Result<Imported, String> {
        engine.check_job(self.link.job.name, now)?;
        engine.sessions[self.client].active = now;
        if engine.sessions[self.client].closing.is_some() {
            return Err("The connection to the source was killed".into());
        }
        let connection = &mut self.link.connection;
        let imported = engine.import_bytes(&mut self.importer, self.client, connection.bytes(), now);
        self.received_bytes += connection.bytes().len();
        connection.pass(connection.bytes().len());
        imported
    }

    /// Returns whether it is the subcommand `end`.
    fn on_message(&self, request: Request<'_>, end: &[u8]) -> Result<bool, String> {
        if request.get(0) == Some(b"FUNCTION") && request.get(1) == Some(b"RESTORE") {
            return with(self.link.shared, |engine, now| {
                let prepared = engine.prepare_applied(0, request);
                engine
                    .apply(self.client, request, prepared, &mut Vec::new(), now)
                    .map(|()| false)
                    .map_err(|it| it.to_string())
            });
        }
        match link::parse(request.iter())?.0 {
            name if name == end || name == b"CONF" => Ok(name == end),
            _ => Err(UNEXPECTED.into()),
        }
    }
}

impl<R: Runtime> Drop for Target<'_, R> {
    fn drop(&mut self) {
        self.link.shared.engine.borrow_mut().disconnect(self.client);
    }
}
