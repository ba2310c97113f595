//! A file with direct I/O. Threads can do all its operations. Clients' small reads go without them where the system allows that.
#![allow(clippy::disallowed_methods, reason = "src/runtime is where the operating system may be used")]

#[cfg_attr(portable, path = "no_aio.rs")]
mod aio;
mod file;
pub(super) mod system;

use std::cell::RefCell;
use std::collections::VecDeque;
use std::io;
use std::path::Path;
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::task::{Context, Waker};
use std::time::Duration;

use super::pool::lock;
use crate::direct::{DirectFile, Operation, Outcome};
use aio::Aio;
use file::Uncached;

/// So many threads take other work before the reads of clients, which could otherwise starve it.
const BACKGROUND_THREADS: usize = 2;

/// Preparing a larger read would hold up the event loop.
const SMALL_BYTES_MAX: usize = 32 << 10;

type Job = (u64, Operation);

#[derive(Default)]
struct Jobs {
    urgent: VecDeque<Job>,
    others: VecDeque<Job>,
    idle_threads: usize,
    is_closed: bool,
}

struct Common {
    file: Uncached,
    jobs: Mutex<Jobs>,
    has_jobs: Condvar,
    ended: Mutex<Ended>,
    has_ended: Condvar,
}

#[derive(Default)]
struct Ended {
    outcomes: Vec<(u64, Outcome)>,
    /// Only the first outcome of a batch wakes the event loop.
    waker: Option<Waker>,
    /// The event loop's thread waits for an outcome. A notification costs a system call, so there is none otherwise.
    is_awaited: bool,
}

pub(super) struct Threaded {
    aio: Option<RefCell<Aio>>,
    common: Arc<Common>,
}

impl Threaded {
    pub fn open(path: &Path, threads: usize) -> io::Result<Threaded> {
        let (jobs, has_jobs, ended, has_ended) = Default::default();
        let common = Arc::new(Common { file: Uncached::open(path)?, jobs, has_jobs, ended, has_ended });
        let opened =
            Threaded { aio: common.file.direct_descriptor().and_then(Aio::new).map(RefCell::new), common };
        for number in 0..threads + BACKGROUND_THREADS {
            let common = opened.common.clone();
            let started =
                std::thread::Builder::new().name("seawall-flex".into()).spawn(move || common.work(number));
            started
                .map_err(|e| io::Error::other(format!("can't start a thread: {e}. Lower flex-threads")))?;
        }
        Ok(opened)
    }
}

impl Drop for Threaded {
    fn drop(&mut self) {
        lock(&self.common.jobs).is_closed = true;
        self.common.has_jobs.notify_all();
    }
}

impl Threaded {
    /// Takes the reads out that need no thread.
    fn submit_small(&self, aio: &mut Aio, operations: &mut Vec<Job>) {
        let mut reads = Vec::new();
        operations.retain(|(id, operation)| match *operation {
            Operation::Read { offset, length: length @ ..=SMALL_BYTES_MAX, is_urgent: true }
                if reads.len() < aio.room() =>
            {
                reads.push((*id, self.common.file.prepare_read(offset, length)));
                false
            }
            _ => true,
        });
        if !reads.is_empty() {
            aio.submit(&mut reads);
        }
        operations.extend(reads.into_iter().map(|(id, read)| (id, read.into_urgent())));
    }

    fn queue(&self, operations: Vec<Job>) {
        let (count, mut jobs) = (operations.len(), lock(&self.common.jobs));
        for job in operations {
            match job.1 {
                Operation::Read { is_urgent: true, .. } => jobs.urgent.push_back(job),
                Operation::Read { .. } => jobs.others.push_back(job),
                // Writers may be waiting for it, and there are only a few.
                _ => jobs.others.push_front(job),
            }
        }
        let idle = jobs.idle_threads;
        drop(jobs);
        match idle {
            0 => {}
            _ if count >= idle => self.common.has_jobs.notify_all(),
            _ => (0..count).for_each(|_| self.common.has_jobs.notify_one()),
        }
    }
}

impl DirectFile for Threaded {
    fn submit(&self, mut operations: Vec<Job>) {
        self.aio.iter().for_each(|aio| self.submit_small(&mut aio.borrow_mut(), &mut operations));
        if !operations.is_empty() {
            self.queue(operations);
        }
    }

    fn take_ended(&self, cx: &mut Context<'_>) -> Vec<(u64, Outcome)> {
        let mut ended = lock(&self.common.ended);
        ended.waker = Some(cx.waker().clone());
        let mut outcomes = std::mem::take(&mut ended.outcomes);
        drop(ended);
        if let Some(aio) = &self.aio {
            aio.borrow_mut().take_ended(cx, |id, read, is_whole| match is_whole {
                true => outcomes.push((id, Ok(read.into_bytes()))),
                false => self.queue(vec![(id, read.into_urgent())]),
            });
        }
        outcomes
    }

    fn wait_for_ended(&self, longest: Duration) -> Vec<(u64, Outcome)> {
        let mut ended = lock(&self.common.ended);
        ended.is_awaited = true;
        let waited = self.common.has_ended.wait_timeout_while(ended, longest, |it| it.outcomes.is_empty());
        let (mut ended, _) = waited.unwrap_or_else(PoisonError::into_inner);
        ended.is_awaited = false;
        std::mem::take(&mut ended.outcomes)
    }

    fn read_blocking(&self, offset: u64, length: usize) -> Outcome {
        self.common.file.read(offset, length)
    }
}

impl Common {
    fn work(&self, number: usize) {
        while let Some((id, operation)) = self.next_job(number < BACKGROUND_THREADS) {
            let outcome = self.file.run(operation);
            let mut ended = lock(&self.ended);
            ended.outcomes.push((id, outcome));
            if ended.is_awaited {
                self.has_ended.notify_one();
            }
            let waker = ended.waker.take();
            drop(ended);
            waker.into_iter().for_each(Waker::wake);
        }
    }

    fn next_job(&self, prefers_others: bool) -> Option<Job> {
        let mut jobs = lock(&self.jobs);
        while !jobs.is_closed {
            let is_turn_of_others = prefers_others || jobs.urgent.is_empty();
            if let Some(job) =
                jobs.others.pop_front_if(|_| is_turn_of_others).or_else(|| jobs.urgent.pop_front())
            {
                return Some(job);
            }
            jobs.idle_threads += 1;
            jobs = self.has_jobs.wait(jobs).unwrap_or_else(PoisonError::into_inner);
            jobs.idle_threads -= 1;
        }
        None
    }
}
