//! Sends the keys of a move: the snapshot, the changes, and with the slots frozen the rest and SEAL.
//!
//! The target answers each request when its group has committed it. So the bytes without an answer are what it lags by.

use std::collections::VecDeque;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::encode;
use seawall_base::{sometimes, tuned};
use seawall_engine::Engine;
use seawall_engine::slot_jobs::JobState;
use seawall_engine::transfer::{Exported, Freeze, Peer};
use seawall_ha::shard::{Checksum, Move};
use seawall_runtime::Runtime;

use super::connecting::accepted;
use crate::clock::now;
use crate::gate::wait_for_group;
use crate::peer::Connection;
use crate::shared::Shared;

/// The most that one request carries. It becomes one entry of the target's log.
const CHUNK_BYTES: usize = 256 << 10;
/// The most that is sent without an answer. The target's own clients wait for the commit of this much.
const WINDOW_BYTES: usize = 2 << 20;
/// How often it is checked whether the script has ended that delays the freeze.
const POLL: Duration = Duration::from_millis(5);

/// The engine ends the export when the job leaves its stage.
pub(super) async fn run<R: Runtime>(
    shared: &Rc<Shared<R>>,
    connection: &mut Connection<R>,
    moved: &Move,
) -> io::Result<()> {
    let mut copying = Copying {
        shared,
        connection,
        checksum: Checksum::default(),
        unanswered: VecDeque::new(),
        request: Vec::new(),
    };
    copying.send_snapshot(moved).await?;
    copying.catch_up_and_freeze().await?;
    let (frozen_at, longest) = (R::now(), shared.engine.borrow().shard_timeout() / 2);
    let sealed = R::timeout(longest, copying.seal(moved)).await;
    shared.engine.borrow_mut().update_shard_job(|job| job.pause = R::now() - frozen_at);
    sealed
        .map_err(|_| io::Error::other("it has not confirmed the last changes within half of group-timeout"))?
}

struct Copying<'a, R: Runtime> {
    shared: &'a Rc<Shared<R>>,
    connection: &'a mut Connection<R>,
    checksum: Checksum,
    /// The bytes of keys in each request that has no reply yet.
    unanswered: VecDeque<usize>,
    request: Vec<u8>,
}

impl<R: Runtime> Copying<'_, R> {
    fn with<T>(&self, work: impl FnOnce(&mut Engine) -> T) -> T {
        let result = work(&mut self.shared.engine.borrow_mut());
        self.shared.deliver();
        result
    }

    async fn send_snapshot(&mut self, moved: &Move) -> io::Result<()> {
        if self.with(|engine| engine.exported_slots().is_none()) {
            self.with(|engine| engine.begin_export(moved.slots.clone(), Peer::Seawall))
                .map_err(io::Error::other)?;
        }
        self.with(|engine| engine.show_shard_job(JobState::Snapshotting, now::<R>()));
        loop {
            let exported =
                self.with(|engine| engine.export_snapshot(now::<R>())).map_err(io::Error::other)?;
            self.shared.pause_for_snapshot().await;
            match exported {
                Exported::Bytes(bytes) => self.send(&bytes).await?,
                Exported::Wait(time) => self.idle(time).await?,
                Exported::End => return Ok(()),
            }
            R::yield_between_slices().await;
        }
    }

    /// The first changes come after all of the snapshot is committed, so that the freeze does not wait for that.
    async fn catch_up_and_freeze(&mut self) -> io::Result<()> {
        self.with(|engine| engine.show_shard_job(JobState::Replicating, now::<R>()));
        self.read_all_replies().await?;
        while !self.with(|engine| engine.is_export_near() && engine.freeze_export(Freeze::All)) {
            match self.send_changes().await? {
                true => R::yield_between_slices().await,
                false if self.unanswered.is_empty() => self.idle(POLL).await?,
                false => self.read_reply().await?,
            }
        }
        sometimes!("shard: source freezes");
        self.with(|engine| engine.show_shard_job(JobState::Paused, now::<R>()));
        Ok(())
    }

    async fn seal(&mut self, moved: &Move) -> io::Result<()> {
        while self.send_changes().await? {}
        let keys = self.with(|engine| engine.size_of_slots(&moved.slots).keys);
        let functions = self.with(|engine| engine.checksum_of_functions()).to_string();
        let words = [
            "SHARD",
            "SEAL",
            &moved.to_string(),
            &keys.to_string(),
            &self.checksum.0.to_string(),
            &functions,
        ];
        self.send_request(&words.map(str::as_bytes), 0).await?;
        self.read_all_replies().await?;
        self.with(|engine| engine.export_failure()).map_or(Ok(()), |why| Err(io::Error::other(why)))
    }

    /// False if there were none.
    async fn send_changes(&mut self) -> io::Result<bool> {
        let changes = self.with(Engine::export_changes).map_err(io::Error::other)?;
        self.send(&changes).await.map(|()| !changes.is_empty())
    }

    /// Waits, and shows the target that the source is still there.
    async fn idle(&mut self, time: Duration) -> io::Result<()> {
        self.read_all_replies().await?;
        self.send_request(&[b"SHARD", b"DATA", b""], 0).await?;
        R::sleep(time).await;
        Ok(())
    }

    async fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        if self.with(Engine::take_export_needs_commit) && !wait_for_group(self.shared).await {
            return Err(io::Error::other("this member is no longer the primary"));
        }
        for chunk in bytes.chunks(tuned!(CHUNK_BYTES, 200..=4000)) {
            self.checksum = self.checksum.with(chunk);
            self.send_request(&[b"SHARD", b"DATA", chunk], chunk.len()).await?;
        }
        Ok(())
    }

    async fn send_request(&mut self, words: &[&[u8]], bytes: usize) -> io::Result<()> {
        while self.unanswered_bytes() > tuned!(WINDOW_BYTES, 8000..=64_000) {
            self.read_reply().await?;
        }
        self.request.clear();
        encode(&mut self.request, words);
        self.unanswered.push_back(bytes);
        self.note_lag();
        self.connection.send(&self.request).await
    }

    async fn read_all_replies(&mut self) -> io::Result<()> {
        while !self.unanswered.is_empty() {
            self.read_reply().await?;
        }
        Ok(())
    }

    async fn read_reply(&mut self) -> io::Result<()> {
        accepted(self.connection.line().await?)?;
        self.unanswered.pop_front();
        self.note_lag();
        Ok(())
    }

    fn unanswered_bytes(&self) -> usize {
        self.unanswered.iter().sum()
    }

    fn note_lag(&self) {
        self.with(|engine| {
            let unsent_bytes = engine.export_buffered_bytes();
            engine.note_export_unacknowledged(self.unanswered_bytes());
            engine.update_shard_job(|job| job.unsent_bytes = unsent_bytes);
        });
    }
}
