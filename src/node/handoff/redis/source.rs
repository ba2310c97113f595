//! Exports slots to a Redis.
//!
//! Redis goes on after a command of an import has failed, and takes the slots without that data. But it counts such
//! errors in INFO. So the slots are given only if it has applied all, and that count has not changed.

use std::rc::Rc;
use std::time::Duration;

use seawall_base::hash_slot::SLOT_COUNT;
use seawall_base::protocol::client::{DecodeLimits, Decoder, Value};
use seawall_engine::Engine;
use seawall_engine::slot_jobs::{JobState, SlotJob};
use seawall_engine::transfer::Exported;
use seawall_runtime::Runtime;

use super::client::Client;
use crate::handoff::link::{self, Link, UNEXPECTED};
use crate::handoff::replies::field;
use crate::handoff::source::{CHANGES_INTERVAL, may_pause};
use crate::handoff::steps::{self, unless_failed, with};
use crate::peer::Connection;
use crate::shared::Shared;

/// For the requests of a target. The longest names each slot twice.
pub(super) fn request_decoder() -> Decoder {
    Decoder::new(DecodeLimits {
        depth_max: 1,
        bulk_bytes_max: 64,
        elements_max: 4 + 2 * usize::from(SLOT_COUNT),
    })
}

/// Runs a job that has begun until the slots are given.
pub(super) async fn export<R: Runtime>(
    shared: &Rc<Shared<R>>,
    job: &SlotJob,
    main: Connection<R>,
    snapshot: Connection<R>,
) -> Result<(), String> {
    let errors = unless_failed(shared, job.name, prepare(shared, job)).await?;
    let mut snapshot = Link::new(shared, job, snapshot);
    unless_failed(shared, job.name, send_snapshot(&mut snapshot)).await?;
    let mut source =
        Source { link: Link::new(shared, job, main), decoder: request_decoder(), acknowledged_bytes: None };
    unless_failed(shared, job.name, source.send_changes(&errors)).await?;
    steps::give(shared, job.name).await?;
    source.link.say(&["STREAM-EOF"]).await?;
    // Closing the socket with unread ACKs could discard that.
    let mut connection = source.link.connection;
    R::spawn(async move { link::wait_for_close(&mut connection).await });
    Ok(())
}

/// Finds out which types the target has, and gives it the functions, as a Redis would. Returns its count of errors.
async fn prepare<R: Runtime>(shared: &Rc<Shared<R>>, job: &SlotJob) -> Result<String, String> {
    steps::catch_up(shared, job.name).await?;
    let mut target = Client::connect(shared, job.target).await?;
    let modules = modules(&mut target).await?;
    shared.engine.borrow_mut().set_export_modules(modules);
    let texts: Vec<_> =
        shared.engine.borrow().scripts.libraries().iter().map(|(_, it)| it.text.clone()).collect();
    for text in texts {
        target.call(&[b"FUNCTION", b"LOAD", b"REPLACE", &text]).await?;
    }
    error_count(&mut target).await
}

async fn modules<R: Runtime>(target: &mut Client<R>) -> Result<Vec<String>, String> {
    let mut found = Vec::new();
    for (request, name) in [
        ("COMMAND INFO ARSET", "array"),
        ("COMMAND INFO BITRANGEINTARRAY", "bitmap"),
        ("COMMAND INFO SEXPIRE", "8.12.0"),
    ] {
        if matches!(target.ask(request).await?.as_values(), Some([it]) if it.as_values().is_some()) {
            found.push(name.to_owned());
        }
    }
    // MODULE may be renamed. Values of modules are then refused.
    let list = target.ask("MODULE LIST").await.unwrap_or(Value::Null);
    let names = list.as_values().into_iter().flatten().filter_map(|module| field(module, b"name"));
    Ok(names.map(|name| String::from_utf8_lossy(name).into_owned()).chain(found).collect())
}

async fn error_count<R: Runtime>(target: &mut Client<R>) -> Result<String, String> {
    target.info("stats", "unexpected_error_replies").await
}

async fn send_snapshot<R: Runtime>(link: &mut Link<'_, R>) -> Result<(), String> {
    link.send(b"+SLOTSSNAPSHOT\r\n").await?;
    loop {
        link.shared.wait_while_frozen().await;
        let exported = with(link.shared, Engine::export_snapshot)?;
        link.shared.pause_for_snapshot().await;
        match exported {
            Exported::Bytes(bytes) => link.send(&bytes).await?,
            Exported::Wait(time) => R::sleep(time).await,
            Exported::End => return link.say(&["SNAPSHOT-EOF"]).await,
        }
        with(link.shared, |engine, _| engine.note_export_unacknowledged(0));
        R::yield_now().await;
    }
}

struct Source<'a, R: Runtime> {
    link: Link<'a, R>,
    decoder: Decoder,
    /// `None` until the target has applied the snapshot.
    acknowledged_bytes: Option<usize>,
}

impl<R: Runtime> Source<'_, R> {
    /// Ends with the writes paused, when the target has applied all.
    async fn send_changes(&mut self, earlier_errors: &str) -> Result<(), String> {
        let Link { shared, job, .. } = self.link;
        with(shared, |engine, now| engine.slot_jobs.advance(job.name, JobState::Replicating, now.wall));
        while !self.exchange(may_pause).await? {}
        let mut target = Client::connect(shared, job.target).await?;
        steps::pause(shared, job.name).await?;
        while !self.exchange(|engine| engine.export_buffered_bytes() == 0).await?
            || self.acknowledged_bytes != Some(self.link.sent_bytes)
        {}
        match error_count(&mut target).await? == earlier_errors {
            true => Ok(()),
            false => Err("Redis could not apply all commands. Its log names them".into()),
        }
    }

    /// Sends changes and reads ACKs. Returns whether the target has the snapshot, and a condition held after the
    /// changes were taken.
    async fn exchange(&mut self, holds: fn(&Engine) -> bool) -> Result<bool, String> {
        let (changes, has_held) =
            with(self.link.shared, |engine, _| engine.export_changes().map(|it| (it, holds(engine))))?;
        self.link.send(&changes).await?;
        self.link.receive(if changes.is_empty() { CHANGES_INTERVAL } else { Duration::ZERO }).await?;
        self.read_acks()?;
        let bytes =
            self.link.sent_bytes.checked_sub(self.acknowledged_bytes.unwrap_or(0)).ok_or(UNEXPECTED)?;
        with(self.link.shared, |engine, _| engine.note_export_unacknowledged(bytes));
        Ok(has_held && self.acknowledged_bytes.is_some())
    }

    fn read_acks(&mut self) -> Result<(), String> {
        let connection = &mut self.link.connection;
        self.decoder.feed(connection.bytes());
        connection.pass(connection.bytes().len());
        while let Some(request) = self.decoder.next().map_err(|e| e.to_string())? {
            match link::parse(request.as_values().into_iter().flatten().filter_map(Value::as_bytes))? {
                (name, bytes @ Some(_)) if name == b"ACK" => self.acknowledged_bytes = bytes,
                _ => return Err(UNEXPECTED.into()),
            }
        }
        Ok(())
    }
}
