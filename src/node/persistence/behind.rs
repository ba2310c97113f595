//! Writes a file in pieces outside the event loop, while the next piece is being made. So clients do not wait
//! for a busy disk or a sync, and a save takes as long as the slower of both activities.

use std::future::{Future, poll_fn};
use std::io;
use std::pin::Pin;
use std::task::Poll;

use seawall_base::{sometimes, tuned};
use seawall_runtime::{File, Runtime};

/// With incremental syncs, the file is synced after this many bytes. So little is left to sync at its end.
const SYNC_BYTES: usize = 4 << 20;

/// A file that is written in the background. At most one piece is being written at a time.
pub(crate) struct Behind<R: Runtime> {
    file: R::File,
    piece: Option<Pin<Box<dyn Future<Output = io::Result<()>>>>>,
    unsynced_bytes: usize,
    incremental: bool,
    /// The bytes so far, if their pages are dropped after each sync.
    uncached_bytes: Option<u64>,
}

impl<R: Runtime> Behind<R> {
    /// Appends to this file, which must not be used otherwise meanwhile. `incremental` means that it is
    /// synced from time to time.
    pub fn new(file: R::File, incremental: bool) -> Behind<R> {
        Behind { file, piece: None, unsynced_bytes: 0, incremental, uncached_bytes: None }
    }

    /// For a file that nothing reads soon, or that may be much larger than the memory.
    pub fn uncached_if(self, is_uncached: bool) -> Behind<R> {
        Behind { uncached_bytes: is_uncached.then_some(0), ..self }
    }

    /// Whether the next piece can be written without waiting. Returns an error if the last one could not be
    /// written.
    pub async fn is_free(&mut self) -> io::Result<bool> {
        let Some(piece) = &mut self.piece else { return Ok(true) };
        let written = poll_fn(|cx| Poll::Ready(piece.as_mut().poll(cx))).await;
        let Poll::Ready(written) = written else { return Ok(false) };
        self.piece = None;
        written.map(|()| true)
    }

    /// Waits until the last piece is written, then starts to write this one.
    pub async fn write(&mut self, bytes: Vec<u8>) -> io::Result<()> {
        self.wait().await?;
        self.uncached_bytes
            .iter()
            .filter(|_| self.unsynced_bytes == 0)
            .for_each(|end| self.file.drop_pages(*end));
        self.uncached_bytes = self.uncached_bytes.map(|end| end + bytes.len() as u64);
        self.unsynced_bytes += bytes.len();
        let sync = self.incremental && self.unsynced_bytes >= tuned!(SYNC_BYTES, 1..=4096);
        if sync {
            sometimes!("rdb: incremental sync");
            self.unsynced_bytes = 0;
        }
        self.piece = Some(Box::pin(self.file.append_aside(bytes, sync)));
        Ok(())
    }

    async fn wait(&mut self) -> io::Result<()> {
        match self.piece.take() {
            Some(piece) => piece.await,
            None => Ok(()),
        }
    }

    /// Returns the file after all pieces are written. They may not be durable.
    pub async fn end(mut self) -> io::Result<R::File> {
        self.wait().await?;
        Ok(self.file)
    }
}
