//! Compresses the pieces of an RDB file and adds up their checksum on another thread, while the next piece is drafted.

use std::future::{Future, poll_fn};
use std::io;
use std::pin::Pin;
use std::task::Poll;

use seawall_base::{sometimes, tuned};
use seawall_data::persistence::rdb::{Draft, Finisher};
use seawall_runtime::Runtime;

/// Less work takes less time than the way to another thread and back.
const ASIDE_BYTES_MIN: usize = 8 << 10;

type Finished = (Box<Finisher>, Vec<u8>);

/// At most one draft is being finished at a time.
pub(super) struct Finishing {
    /// Present unless the job has it.
    finisher: Option<Box<Finisher>>,
    job: Option<Pin<Box<dyn Future<Output = io::Result<Finished>>>>>,
    finished: Vec<u8>,
}

impl Finishing {
    pub fn new(finisher: Finisher) -> Finishing {
        Finishing { finisher: Some(Box::new(finisher)), job: None, finished: Vec::new() }
    }

    /// Whether the next draft can begin without waiting.
    pub async fn is_free(&mut self) -> io::Result<bool> {
        let polled = poll_fn(|cx| Poll::Ready(self.job.as_mut().map(|job| job.as_mut().poll(cx)))).await;
        if let Some(Poll::Ready(finished)) = polled {
            self.job = None;
            self.keep(finished?);
        }
        Ok(self.job.is_none())
    }

    /// Waits until all drafts are finished.
    pub async fn wait(&mut self) -> io::Result<()> {
        let Some(job) = self.job.take() else { return Ok(()) };
        job.await.map(|finished| self.keep(finished))
    }

    /// Waits for the last draft, and begins this one.
    pub async fn begin<R: Runtime>(&mut self, draft: Draft) -> io::Result<()> {
        self.wait().await?;
        let mut finisher = self.finisher.take().ok_or(io::ErrorKind::BrokenPipe)?;
        let is_small = draft.work_bytes(&finisher) < tuned!(ASIDE_BYTES_MIN, 0..=64);
        let finish = move || {
            let bytes = finisher.finish_with_pauses(draft, R::give_way);
            (finisher, bytes)
        };
        sometimes!("rdb: piece is finished on another thread", !is_small);
        match is_small {
            true => self.keep(finish()),
            false => self.job = Some(Box::pin(R::run_aside(finish))),
        }
        Ok(())
    }

    /// Finishes a draft on this thread. No other may be under way.
    pub fn at_once(&mut self, draft: Draft) -> io::Result<Vec<u8>> {
        Ok(self.finisher.as_mut().ok_or(io::ErrorKind::BrokenPipe)?.finish(draft))
    }

    fn keep(&mut self, (finisher, bytes): Finished) {
        self.finisher = Some(finisher);
        if self.finished.is_empty() { self.finished = bytes } else { self.finished.extend(bytes) }
    }

    /// The bytes that were finished since the last call.
    pub fn take(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.finished)
    }
}
