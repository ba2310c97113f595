//! The target's end of Valkey's protocol.

use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::protocol::request::Request;
use seawall_base::sometimes;
use seawall_base::time::Monotonic;
use seawall_engine::Engine;
use seawall_engine::activity::Activity;
use seawall_engine::session::SessionHandle;
use seawall_engine::slot_jobs::{JobState, SlotJob};
use seawall_engine::transfer::{Imported, Importer, Peer};
use seawall_ha::cluster::TICK;
use seawall_runtime::Runtime;

use super::link::{self, Link, UNEXPECTED};
use super::steps::{self, unless_failed, with};
use crate::peer::Connection;
use crate::shared::Shared;
use crate::wire::Wire;

/// Valkey serves the slots again 2 seconds after a grant at the earliest. The claim has to reach it before that.
const GRANT_TIMEOUT: Duration = Duration::from_secs(1);
/// Nothing waits for the ACKs of a snapshot, so there is only one for this many bytes.
const SNAPSHOT_ACK_BYTES: usize = 1 << 20;
/// How long a source gets to read the last message. Closing the socket with unread bytes would discard that.
const LINGER: Duration = Duration::from_secs(5);

/// Runs the import that a client has asked for with ESTABLISH. `input` has followed that request.
pub(crate) async fn serve<R: Runtime>(
    shared: &Rc<Shared<R>>,
    job: SlotJob,
    client: SessionHandle,
    wire: Wire<R::Stream>,
    input: Vec<u8>,
) {
    let mut link = Link::new(shared, &job, Connection::accepted(wire, input, steps::timeout(shared)));
    steps::wait_for_earlier_job(shared, &job.slots).await;
    shared.wait_for(Activity::Import).await;
    if let Err(why) =
        with(shared, |engine, now| engine.begin_import(job.name, job.source, job.slots.clone(), now))
    {
        return refuse(&mut link, &why).await;
    }
    let source = shared.engine.borrow().peer_kind(job.source);
    let importer = Importer::new(job.slots.clone(), source);
    let mut target = Target { link, client, source, importer, stage: Stage::Opening, received_bytes: 0 };
    let result = unless_failed(shared, job.name, target.run()).await;
    steps::unlink(shared, job.name, result.clone());
    match (result, source) {
        (Ok(()), Peer::Seawall) => {
            _ = R::timeout(LINGER, link::wait_for_close(&mut target.link.connection)).await
        }
        (Err(why), Peer::Seawall) => refuse(&mut target.link, &why).await,
        _ => {}
    }
}

async fn refuse<R: Runtime>(Link { connection, .. }: &mut Link<'_, R>, why: &str) {
    let mut error = Vec::new();
    Reply::new(&mut error, Version::Resp2).error(format!("ERR {why}"));
    connection.report(&error);
    let _ = R::timeout(LINGER, link::wait_for_close(connection)).await;
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// Valkey must get nothing but the OK until it has sent something.
    Opening,
    Snapshot,
    /// Since this time the replicas and the AOF have been catching up with the snapshot.
    CatchingUp(Monotonic),
    PauseRequested,
    SlotsRequested(Monotonic),
    Done,
}

struct Target<'a, R: Runtime> {
    link: Link<'a, R>,
    client: SessionHandle,
    source: Peer,
    importer: Importer,
    stage: Stage,
    received_bytes: usize,
}

impl<R: Runtime> Target<'_, R> {
    async fn run(&mut self) -> Result<(), String> {
        self.link.send(b"+OK\r\n").await?;
        while self.stage != Stage::Done {
            if self.importer.has_more() || !self.link.connection.bytes().is_empty() {
                self.apply().await?;
            } else {
                let longest = self.request_pause_if_due().await?;
                self.link.receive(longest).await?;
            }
            self.keep_alive().await?;
        }
        Ok(())
    }

    async fn keep_alive(&mut self) -> Result<(), String> {
        let is_killed = with(self.link.shared, |engine, now| {
            engine.sessions[self.client].active = now;
            engine.sessions[self.client].closing.is_some()
        });
        match self.stage {
            _ if is_killed => Err(self.link.lost()),
            Stage::Opening | Stage::Done => Ok(()),
            _ => self.link.keep_alive().await,
        }
    }

    /// Returns how long the next read may wait.
    async fn request_pause_if_due(&mut self) -> Result<Duration, String> {
        let Stage::CatchingUp(since) = self.stage else { return Ok(TICK) };
        steps::check_wait(self.link.shared, self.link.job.name, since)?;
        if with(self.link.shared, Engine::poll_position) {
            sometimes!("migration: target asks for the pause");
            self.stage = Stage::PauseRequested;
            self.link.say(&["REQUEST-PAUSE"]).await?;
        }
        Ok(steps::poll_interval::<R>(since))
    }

    async fn apply(&mut self) -> Result<(), String> {
        if self.stage == Stage::Opening {
            self.stage = Stage::Snapshot;
        }
        if !self.link.shared.wait_at_most(TICK, Activity::Import).await {
            // Writers at the source may be waiting for this node.
            return self.link.check_silence();
        }
        let before = self.received_bytes / SNAPSHOT_ACK_BYTES;
        match self.import()? {
            Imported::All
                if self.stage == Stage::Snapshot && self.received_bytes / SNAPSHOT_ACK_BYTES == before => {}
            Imported::All if self.source == Peer::Seawall => {
                self.link.say(&["ACK", &self.received_bytes.to_string()]).await?
            }
            Imported::All => {}
            Imported::More => {
                self.link.shared.pause_for_disk(self.client).await;
                R::yield_now().await
            }
            Imported::Other(request) => self.on_message(request.request()).await?,
        }
        Ok(())
    }

    fn import(&mut self) -> Result<Imported, String> {
        let Link { shared, job, connection, .. } = &mut self.link;
        let imported = with(shared, |engine, now| {
            engine.check_job(job.name, now)?;
            engine.import_bytes(&mut self.importer, self.client, connection.bytes(), now)
        });
        self.received_bytes += connection.bytes().len();
        connection.pass(connection.bytes().len());
        imported
    }

    async fn on_message(&mut self, request: Request<'_>) -> Result<(), String> {
        let (name, number) = link::parse(request.iter())?;
        match (&name[..], self.stage) {
            (b"CAPA", _) if request.get(3) == Some(b"BYTES") => self.check_room(number.unwrap_or(0))?,
            (b"ACK" | b"CAPA", _) => {}
            (b"SNAPSHOT-EOF", Stage::Snapshot) => self.on_end_of_snapshot(),
            (b"PAUSED", Stage::PauseRequested) => self.request_slots().await?,
            (b"FAILOVER-GRANTED", Stage::SlotsRequested(at)) => self.on_grant(at).await?,
            _ => return Err(UNEXPECTED.into()),
        }
        Ok(())
    }

    fn check_room(&self, bytes: usize) -> Result<(), String> {
        let fits = self.link.shared.engine.borrow().has_room_for_import(bytes);
        fits.then_some(()).ok_or_else(|| {
            format!("OOM the slots need {bytes} bytes, which do not fit below 'maxmemory' at the target")
        })
    }

    fn on_end_of_snapshot(&mut self) {
        // Valkey sends changes of database 0 without SELECT, wherever its snapshot has ended.
        if self.source != Peer::Seawall {
            self.importer.select(0);
        }
        self.stage = Stage::CatchingUp(R::now());
        self.advance(JobState::ReceivingChanges);
        steps::mark_position(self.link.shared);
    }

    async fn request_slots(&mut self) -> Result<(), String> {
        steps::make_ready(self.link.shared, self.link.job.name).await?;
        // A Seawall grants on the bus too, where that cannot be late.
        self.stage = if self.source == Peer::Seawall { Stage::Done } else { Stage::SlotsRequested(R::now()) };
        self.link.say(&["REQUEST-FAILOVER"]).await
    }

    async fn on_grant(&mut self, requested_at: Monotonic) -> Result<(), String> {
        self.stage = Stage::Done;
        self.advance(JobState::Granted);
        while self.link.shared.engine.borrow().handoff.prevents_claim {
            R::sleep(TICK).await;
        }
        if R::now() - requested_at > GRANT_TIMEOUT {
            return Err("The grant came too late: the source may be serving the slots again".into());
        }
        with(self.link.shared, |engine, now| engine.claim_granted(self.link.job.name, now))
    }

    fn advance(&self, state: JobState) {
        with(self.link.shared, |engine, now| engine.slot_jobs.advance(self.link.job.name, state, now.wall));
    }
}
