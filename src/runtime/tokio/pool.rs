//! Threads that run blocking jobs. They start with the first node and stay, because a limit on processes is often shared
//! with other programs: a thread that has ended may never start again.
//!
//! Saves and lookups of host names have threads of their own, so that neither delays a sync that clients wait
//! for.
#![allow(clippy::disallowed_methods, reason = "src/runtime is where the operating system may be used")]

use std::collections::VecDeque;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

use tokio::sync::oneshot;

use super::{giving_way, permissions};

/// For work that clients wait for: syncs, writes to the AOF, TLS handshakes.
pub(super) static IO: Pool = Pool::new("seawall-io", 4, || {});
/// For work that can wait, such as writing the pieces of a save. Its jobs run in order. With normal priority it would take
/// turns of several milliseconds with the event loop if all cores are busy.
pub(super) static BACKGROUND: Pool = Pool::new("seawall-save", 1, || {
    permissions::lower_priority();
    giving_way::begin();
});
/// For lookups of host names that cannot get a thread of their own.
pub(super) static NAMES: Pool = Pool::new("seawall-names", 1, || {});

/// Compresses, sends and decompresses snapshots. It starts with the first large one. It has normal priority, as the child
/// process of Redis does: on a busy machine a full resync would otherwise take ten times as long.
pub(super) fn for_snapshots() -> &'static Pool {
    static SNAPSHOTS: Pool = Pool::new("seawall-rdb", 1, giving_way::begin);
    if SNAPSHOTS.start().is_ok() { &SNAPSHOTS } else { &IO }
}

type Job = Box<dyn FnOnce() + Send>;

pub(super) struct Pool {
    name: &'static str,
    threads_max: usize,
    /// What each thread does first.
    prepare: fn(),
    threads: Mutex<usize>,
    jobs: Mutex<VecDeque<Job>>,
    has_jobs: Condvar,
}

/// Starts the threads that are missing. Fails if a pool gets none.
pub(super) fn start_all() -> io::Result<()> {
    [&BACKGROUND, &NAMES, &IO].into_iter().try_for_each(Pool::start)
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Pool {
    const fn new(name: &'static str, threads_max: usize, prepare: fn()) -> Pool {
        let jobs = Mutex::new(VecDeque::new());
        Pool { name, threads_max, prepare, threads: Mutex::new(0), jobs, has_jobs: Condvar::new() }
    }

    fn start(&'static self) -> io::Result<()> {
        let mut threads = lock(&self.threads);
        while *threads < self.threads_max {
            if let Err(e) = std::thread::Builder::new().name(self.name.into()).spawn(|| self.work()) {
                return self.go_on_with(*threads, &e);
            }
            *threads += 1;
        }
        Ok(())
    }

    fn go_on_with(&self, threads: usize, error: &io::Error) -> io::Result<()> {
        let text = format!(
            "Can't start a thread: {error}. Raise the limit on processes (ulimit -u, TasksMax, pids.max)"
        );
        if threads == 0 {
            return Err(io::Error::new(error.kind(), text));
        }
        tracing::warn!("{text}. Threads for files and TLS: {threads} instead of {}.", self.threads_max);
        Ok(())
    }

    fn work(&self) {
        (self.prepare)();
        loop {
            // A panic ends the server. In a program that survives it, the job's caller gets an error.
            let _ = catch_unwind(AssertUnwindSafe(self.next_job()));
        }
    }

    fn next_job(&self) -> Job {
        let mut jobs = lock(&self.jobs);
        loop {
            match jobs.pop_front() {
                Some(job) => return job,
                None => jobs = self.has_jobs.wait(jobs).unwrap_or_else(PoisonError::into_inner),
            }
        }
    }

    /// Queues a job now. It runs even if the returned future is dropped.
    pub fn run<T, F>(&'static self, job: F) -> impl Future<Output = io::Result<T>> + use<T, F>
    where
        T: Send + 'static,
        F: FnOnce() -> T + Send + 'static,
    {
        let (tell, told) = oneshot::channel();
        // A program may use files without `Tokio::run`.
        let has_thread = *lock(&self.threads) > 0;
        let started = if has_thread { Ok(()) } else { self.start() };
        if started.is_ok() {
            // An error means that the caller no longer waits for the result.
            lock(&self.jobs).push_back(Box::new(move || drop(tell.send(job()))));
            self.has_jobs.notify_one();
        }
        async move {
            started?;
            told.await.map_err(io::Error::other)
        }
    }
}
