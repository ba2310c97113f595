//! The limits on handshakes that others begin: their number, their time, and the signatures made for them.
//!
//! A recorded greeting costs its sender nothing, and this node a signature. So addresses that leave many
//! handshakes unfinished share a small ration. The latest of their connections goes first: it may be a real
//! client behind the same proxy, and is the least likely to have given up. Each handshake that completes lets
//! another of its address begin, so a pool that reconnects all at once is served at its own pace.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::net::IpAddr;
use std::rc::Rc;
use std::time::Duration;

use seawall_runtime::Runtime;
use tokio::sync::{Semaphore, SemaphorePermit, oneshot};

const HANDSHAKE_MAX: Duration = Duration::from_secs(30);
/// The number of threads that compute for handshakes. The others of the pool stay free for the AOF.
const THREADS: usize = 2;
/// With more unfinished handshakes than this, an address is rationed.
const DEBT_MAX: u32 = 256;
/// The ration is one signature in this time.
const RATION: Duration = Duration::from_millis(10);

/// Connections in the order of their arrival. Removing one wakes its task.
#[derive(Default)]
struct Line {
    waiting: RefCell<BTreeMap<u64, oneshot::Sender<()>>>,
    arrivals: Cell<u64>,
}

/// A place in a line, which is given up when this is dropped.
struct Place<'a> {
    line: &'a Line,
    number: u64,
    removed: oneshot::Receiver<()>,
}

impl Line {
    fn join(&self) -> Place<'_> {
        let number = self.arrivals.replace(self.arrivals.get() + 1);
        let (sender, removed) = oneshot::channel();
        self.waiting.borrow_mut().insert(number, sender);
        Place { line: self, number, removed }
    }
}

impl Drop for Place<'_> {
    fn drop(&mut self) {
        self.line.waiting.borrow_mut().remove(&self.number);
    }
}

/// The connections whose handshake is not over.
pub(crate) struct HandshakeQueue {
    all: Line,
    rationed: Rc<Line>,
    /// The address and number of each place in `rationed`, and of some that have left it in the last second.
    rationed_by_address: RefCell<BTreeSet<(IpAddr, u64)>>,
    /// For each address: signatures that have not led to a connection.
    debts: RefCell<BTreeMap<IpAddr, u32>>,
    threads: Semaphore,
    /// Only one new handshake waits for a thread. So those that have begun are finished first.
    entrance: Semaphore,
}

impl HandshakeQueue {
    pub(super) fn new() -> HandshakeQueue {
        HandshakeQueue {
            all: Line::default(),
            rationed: Rc::default(),
            rationed_by_address: RefCell::default(),
            debts: RefCell::default(),
            threads: Semaphore::new(THREADS),
            entrance: Semaphore::new(1),
        }
    }

    /// Runs a handshake until its time is over or its place is needed.
    pub(super) async fn run<R: Runtime, T>(
        &self,
        handshake: impl Future<Output = io::Result<T>>,
    ) -> io::Result<T> {
        let mut place = self.all.join();
        tokio::select! {
            biased;
            _ = &mut place.removed => {
                Err(io::Error::new(ErrorKind::TimedOut, "max number of clients reached"))
            }
            ended = R::timeout(HANDSHAKE_MAX, handshake) => ended.flatten(),
        }
    }

    /// Closes the oldest connections until at most `count` are left.
    pub fn keep_at_most(&self, count: usize) {
        let mut waiting = self.all.waiting.borrow_mut();
        while waiting.len() > count {
            waiting.pop_first();
        }
    }

    /// Runs the first step of a handshake when it is this address's turn.
    pub(super) async fn sign_for<R: Runtime, T: Send + 'static>(
        &self,
        from: IpAddr,
        step: impl FnOnce() -> T + Send + 'static,
    ) -> io::Result<T> {
        let entrance = self.enter::<R>(from).await;
        let _thread = self.threads.acquire().await;
        *self.debts.borrow_mut().entry(from).or_default() += 1;
        drop(entrance);
        R::blocking(step).await
    }

    async fn enter<R: Runtime>(&self, from: IpAddr) -> Option<SemaphorePermit<'_>> {
        let entrance = self.entrance.acquire().await.ok().filter(|_| self.has_credit(from));
        if entrance.is_none() {
            let mut place = self.rationed.join();
            self.rationed_by_address.borrow_mut().insert((from, place.number));
            if Rc::strong_count(&self.rationed) == 1 {
                R::spawn(hand_out::<R>(self.rationed.clone()));
            }
            let _ = (&mut place.removed).await;
        }
        entrance
    }

    /// Runs a later step of a handshake.
    pub(super) async fn compute<R: Runtime, T: Send + 'static>(
        &self,
        step: impl FnOnce() -> T + Send + 'static,
    ) -> io::Result<T> {
        let _thread = self.threads.acquire().await;
        R::blocking(step).await
    }

    fn has_credit(&self, from: IpAddr) -> bool {
        self.debts.borrow().get(&from).is_none_or(|debt| *debt < DEBT_MAX)
    }

    /// Takes one signature off an address's debt. If it has credit then, its latest waiting connection goes
    /// on.
    pub(super) fn give_credit(&self, from: IpAddr) {
        self.debts.borrow_mut().entry(from).and_modify(|debt| *debt = debt.saturating_sub(1));
        let mut places = self.rationed_by_address.borrow_mut();
        while self.has_credit(from)
            && let Some(&(_, number)) = places.range((from, 0)..=(from, u64::MAX)).next_back()
        {
            places.remove(&(from, number));
            if self.rationed.waiting.borrow_mut().remove(&number).is_some() {
                break;
            }
        }
    }

    /// Forgets an eighth of each debt. Call it every second.
    pub(super) fn forgive(&self) {
        let mut debts = self.debts.borrow_mut();
        debts.values_mut().for_each(|debt| *debt -= debt.div_ceil(8));
        debts.retain(|_, debt| *debt > 0);
        let waiting = self.rationed.waiting.borrow();
        self.rationed_by_address.borrow_mut().retain(|(_, number)| waiting.contains_key(number));
    }
}

/// Lets rationed connections continue, one at a time, until none is left.
async fn hand_out<R: Runtime>(line: Rc<Line>) {
    while line.waiting.borrow_mut().pop_last().is_some() {
        R::sleep(RATION).await;
    }
}
