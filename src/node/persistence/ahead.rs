//! Reads, checks and decompresses the next chunk of an RDB file on another thread, while the present one is loaded.

use std::future::Future;
use std::io;
use std::pin::Pin;

use seawall_base::sometimes;
use seawall_data::persistence::rdb::{Preparation, Preparer};
use seawall_runtime::{File, Runtime};

type Prepared = io::Result<(Preparer, Preparation)>;

/// The chunks of a file, in order. It must not be used after an error.
pub(crate) struct Ahead<'f, R: Runtime> {
    file: &'f R::File,
    file_bytes: u64,
    chunk_bytes: usize,
    /// Outdated while there is a job.
    preparer: Preparer,
    job: Option<Pin<Box<dyn Future<Output = io::Result<Prepared>>>>>,
}

impl<'f, R: Runtime> Ahead<'f, R> {
    pub fn new(file: &'f R::File, file_bytes: u64, chunk_bytes: usize) -> Self {
        Ahead { file, file_bytes, chunk_bytes, preparer: Preparer::default(), job: None }
    }

    /// The next chunk; empty at the end. The first is read here, so a small file needs no other thread.
    pub async fn next(&mut self) -> io::Result<Preparation> {
        let (preparer, chunk) = match self.job.take() {
            Some(job) => job.await??,
            None => self.work()()?,
        };
        self.preparer = preparer;
        if self.preparer.position() < self.file_bytes {
            sometimes!("load: chunk is read on another thread");
            self.job = Some(Box::pin(R::run_aside(self.work())));
        }
        Ok(chunk)
    }

    fn work(&mut self) -> impl FnOnce() -> Prepared + Send + use<R> {
        let mut preparer = std::mem::take(&mut self.preparer);
        let read = self.file.read_later(self.chunk_bytes, preparer.position());
        move || {
            let chunk = preparer.prepare(read()?);
            Ok((preparer, chunk))
        }
    }
}
