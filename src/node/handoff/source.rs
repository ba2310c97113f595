//! The source's end of Valkey's protocol. A Seawall is also told the size of the slots, and counts bytes in its ACKs.

use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::{Decoder, Value};
use seawall_base::sometimes;
use seawall_engine::Engine;
use seawall_engine::slot_jobs::{JobState, SlotJob};
use seawall_engine::transfer::{Exported, Peer};
use seawall_ha::cluster::TICK;
use seawall_runtime::Runtime;

use super::link::{self, Link, UNEXPECTED};
use super::steps::{self, unless_failed, with};
use crate::shared::Shared;

/// How often the engine is asked for changes while there are none.
pub(super) const CHANGES_INTERVAL: Duration = Duration::from_millis(2);

/// Runs a job until the slots are granted.
pub(super) async fn export<R: Runtime>(shared: &Rc<Shared<R>>, job: &SlotJob) -> Result<(), String> {
    steps::wait_for_earlier_job(shared, &job.slots).await;
    with(shared, |engine, now| engine.begin_handoff_export(job.name, now))?;
    // A replica that is far behind would prolong the pause.
    steps::catch_up(shared, job.name).await?;
    let mut source = unless_failed(shared, job.name, Source::connect(shared, job)).await?;
    unless_failed(shared, job.name, source.send_all()).await?;
    steps::give(shared, job.name).await?;
    source.link.say(&["FAILOVER-GRANTED"]).await?;
    if shared.engine.borrow().peer_kind(job.target) == Peer::Seawall {
        return Ok(());
    }
    // Valkey gives up if the connection ends before it has acted on the grant.
    let mut connection = source.link.connection;
    R::spawn(async move { link::wait_for_close(&mut connection).await });
    Ok(())
}

struct Source<'a, R: Runtime> {
    link: Link<'a, R>,
    decoder: Decoder,
    /// `None` if the target does not count.
    acknowledged_bytes: Option<usize>,
    /// The request that the target has yet to send.
    awaited: Option<&'static [u8]>,
}

impl<'a, R: Runtime> Source<'a, R> {
    async fn connect(shared: &'a Rc<Shared<R>>, job: &'a SlotJob) -> Result<Self, String> {
        let mut connection = link::dial(shared, job.target).await?;
        let reply = link::request(&mut connection, &link::message(&job.establishment())).await;
        reply.map_err(|why| format!("Received error during handshake to target: {why}"))?;
        let acknowledged_bytes = (shared.engine.borrow().peer_kind(job.target) == Peer::Seawall).then_some(0);
        Ok(Source {
            link: Link::new(shared, job, connection),
            decoder: Decoder::default(),
            acknowledged_bytes,
            awaited: None,
        })
    }

    /// Ends with the writes paused, when the target has all data and asks for the slots.
    async fn send_all(&mut self) -> Result<(), String> {
        self.link.say(&["ACK"]).await?;
        if self.acknowledged_bytes.is_some() {
            let size = self.link.shared.engine.borrow().size_of_slots(&self.link.job.slots);
            self.link.say(&["CAPA", "BYTES", &size.bytes.to_string()]).await?;
        }
        self.send_snapshot().await?;
        self.send_changes().await?;
        steps::pause(self.link.shared, self.link.job.name).await?;
        self.send_rest().await
    }

    async fn send_snapshot(&mut self) -> Result<(), String> {
        self.advance(JobState::Snapshotting);
        loop {
            let exported = with(self.link.shared, Engine::export_snapshot)?;
            self.link.shared.pause_for_snapshot().await;
            match exported {
                Exported::Bytes(bytes) => self.exchange(&bytes, Duration::ZERO).await?,
                Exported::Wait(time) => self.exchange(&[], time).await?,
                Exported::End => break,
            }
        }
        sometimes!("migration: snapshot is sent");
        self.awaited = Some(b"REQUEST-PAUSE");
        self.link.say(&["SNAPSHOT-EOF"]).await
    }

    /// Ends when the target is near enough for the pause.
    async fn send_changes(&mut self) -> Result<(), String> {
        loop {
            self.advance(if self.awaited.is_some() {
                JobState::Replicating
            } else {
                JobState::WaitingToPause
            });
            let changes = self.next_changes()?;
            if self.awaited.is_none() && may_pause(&self.link.shared.engine.borrow()) {
                return self.link.send(&changes).await;
            }
            self.exchange(&changes, if changes.is_empty() { CHANGES_INTERVAL } else { Duration::ZERO })
                .await?;
        }
    }

    async fn send_rest(&mut self) -> Result<(), String> {
        while let changes @ [_, ..] = &self.next_changes()?[..] {
            self.exchange(changes, Duration::ZERO).await?;
        }
        self.awaited = Some(b"REQUEST-FAILOVER");
        self.link.say(&["PAUSED"]).await?;
        while self.awaited.is_some() {
            self.exchange(&[], TICK).await?;
        }
        Ok(())
    }

    fn next_changes(&self) -> Result<Vec<u8>, &'static str> {
        with(self.link.shared, |engine, _| engine.export_changes())
    }

    fn advance(&self, state: JobState) {
        with(self.link.shared, |engine, now| engine.slot_jobs.advance(self.link.job.name, state, now.wall));
    }

    /// Sends whole commands, and handles what the target says within this time.
    async fn exchange(&mut self, commands: &[u8], longest: Duration) -> Result<(), String> {
        self.link.send(commands).await?;
        self.link.keep_alive().await?;
        self.link.receive(longest).await?;
        let connection = &mut self.link.connection;
        self.decoder.feed(connection.bytes());
        connection.pass(connection.bytes().len());
        while let Some(value) = self.decoder.next().map_err(|_| UNEXPECTED)? {
            self.on_message(&value)?;
        }
        self.note_progress();
        Ok(())
    }

    fn on_message(&mut self, value: &Value) -> Result<(), String> {
        if let Some(error) = value.as_error() {
            return Err(format!(
                "Connection lost to target, which has said: {}",
                String::from_utf8_lossy(error)
            ));
        }
        let (name, number) =
            link::parse(value.as_values().unwrap_or_default().iter().filter_map(Value::as_bytes))?;
        match &name[..] {
            b"ACK" => self.acknowledged_bytes = self.acknowledged_bytes.map(|known| number.unwrap_or(known)),
            b"CAPA" => {}
            name => _ = self.awaited.take_if(|awaited| *awaited == name).ok_or(UNEXPECTED)?,
        }
        Ok(())
    }

    fn note_progress(&self) {
        let lacking_bytes =
            self.acknowledged_bytes.map_or(0, |bytes| self.link.sent_bytes.saturating_sub(bytes));
        with(self.link.shared, |engine, _| {
            engine.note_export_unacknowledged(lacking_bytes);
            let unsent_bytes = engine.export_buffered_bytes();
            engine.slot_jobs.update(self.link.job.name, |job| job.unsent_bytes = unsent_bytes);
        });
    }
}

pub(super) fn may_pause(engine: &Engine) -> bool {
    !engine.handoff.prevents_pause
        && engine.is_export_near()
        && engine.export_buffered_bytes() as u64 <= engine.config.slot_migration().unsent_bytes_max
}
