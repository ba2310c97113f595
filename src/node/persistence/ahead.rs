//! Reads, checks and decompresses the next chunk of an RDB file on another thread, while the present one is loaded.

use std::future::Future;
use std::io;
use std::pin::Pin;

use seawall_base::sometimes;
use seawall_data::persistence::rdb::{Preparation, Preparer, TRAILING_DATA};
use seawall_runtime::{File, Runtime};

type Prepared = io::Result<(Preparer, Option<Preparation>)>;

/// The chunks of a file, in order. It must not be used after an error.
pub(crate) struct Ahead<'f, R: Runtime> {
    file: &'f R::File,
    file_bytes: u64,
    chunk_bytes: usize,
    /// Outdated while there is a job.
    preparer: Preparer,
    job: Option<Pin<Box<dyn Future<Output = io::Result<Prepared>>>>>,
    /// The length of all chunks so far.
    given_bytes: u64,
}

impl<'f, R: Runtime> Ahead<'f, R> {
    pub fn new(file: &'f R::File, file_bytes: u64, chunk_bytes: usize) -> Self {
        Ahead { file, file_bytes, chunk_bytes, preparer: Preparer::default(), job: None, given_bytes: 0 }
    }

    /// The next chunk; empty at the end. The first is read here, so a small file needs no other thread.
    pub async fn next(&mut self) -> io::Result<Preparation> {
        loop {
            let (preparer, chunk) = match self.job.take() {
                Some(job) => job.await??,
                None => self.work()()?,
            };
            self.preparer = preparer;
            if self.preparer.position() < self.file_bytes || self.preparer.has_output() {
                sometimes!("load: chunk is read on another thread");
                self.job = Some(Box::pin(R::run_aside(self.work())));
            }
            if let Some(chunk) = chunk {
                self.given_bytes += chunk.bytes().len() as u64;
                return Ok(chunk);
            }
        }
    }

    /// Reads a compressed file to the end of its last frame, where the checksum is, and returns that position. Its RDB data
    /// had `rdb_bytes`.
    pub async fn end_compressed(&mut self, rdb_bytes: u64) -> io::Result<u64> {
        let last = self.next().await?;
        let end = last.frames_bytes.filter(|_| self.given_bytes == rdb_bytes);
        end.ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, TRAILING_DATA))
    }

    fn work(&mut self) -> impl FnOnce() -> Prepared + Send + use<R> {
        let (mut preparer, chunk_bytes) = (std::mem::take(&mut self.preparer), self.chunk_bytes);
        let read = (!preparer.has_output()).then(|| self.file.read_later(chunk_bytes, preparer.position()));
        move || {
            let chunk = preparer.prepare(read.map(|read| read()).transpose()?, chunk_bytes)?;
            Ok((preparer, chunk))
        }
    }
}
