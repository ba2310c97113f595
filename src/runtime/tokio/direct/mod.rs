//! The threads of a file with direct I/O. Containers often forbid io_uring, so threads are needed anyway.
#![allow(clippy::disallowed_methods, reason = "src/runtime is where the operating system may be used")]

mod file;
pub(super) mod system;

use std::collections::VecDeque;
use std::io;
use std::path::Path;
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::task::{Context, Waker};

use super::pool::lock;
use crate::direct::{DirectFile, Operation, Outcome};
use file::Uncached;

/// So many threads take other work before the reads of clients, which could otherwise starve it.
const BACKGROUND_THREADS: usize = 2;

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
}

#[derive(Default)]
struct Ended {
    outcomes: Vec<(u64, Outcome)>,
    /// Only the first outcome of a batch wakes the event loop.
    waker: Option<Waker>,
}

pub(super) struct Threaded(Arc<Common>);

impl Threaded {
    pub fn open(path: &Path, threads: usize) -> io::Result<Threaded> {
        let (jobs, has_jobs, ended) = Default::default();
        let opened = Threaded(Arc::new(Common { file: Uncached::open(path)?, jobs, has_jobs, ended }));
        for number in 0..threads + BACKGROUND_THREADS {
            let common = opened.0.clone();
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
        lock(&self.0.jobs).is_closed = true;
        self.0.has_jobs.notify_all();
    }
}

impl DirectFile for Threaded {
    fn submit(&self, operations: Vec<Job>) {
        let (count, mut jobs) = (operations.len(), lock(&self.0.jobs));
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
            _ if count >= idle => self.0.has_jobs.notify_all(),
            _ => (0..count).for_each(|_| self.0.has_jobs.notify_one()),
        }
    }

    fn take_ended(&self, cx: &mut Context<'_>) -> Vec<(u64, Outcome)> {
        let mut ended = lock(&self.0.ended);
        ended.waker = Some(cx.waker().clone());
        std::mem::take(&mut ended.outcomes)
    }

    fn read_blocking(&self, offset: u64, length: usize) -> Outcome {
        self.0.file.read(offset, length)
    }
}

impl Common {
    fn work(&self, number: usize) {
        while let Some((id, operation)) = self.next_job(number < BACKGROUND_THREADS) {
            let outcome = self.file.run(operation);
            let mut ended = lock(&self.ended);
            ended.outcomes.push((id, outcome));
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
