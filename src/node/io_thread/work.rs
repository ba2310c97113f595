//! An I/O thread's one task: it follows orders, reads what is readable, and hands over bursts.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use seawall_engine::burst::Burst;
use seawall_engine::session::SessionHandle;
use seawall_engine::{IoThreadFaults, Lookup};
use seawall_runtime::{Monotonic, Runtime};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::watch;

use super::connection::Connection;
use super::messages::{Messages, Order, Report, Totals};

const READ_BYTES: usize = 16 << 10;
/// With this many bursts under way, about 4 MB, the I/O thread stops reading. TCP then slows the clients
/// down.
const BURSTS_MAX: usize = 64;
/// While an answer is near, the next burst waits until it has this many requests. Each costs the engine's
/// thread as much as dozens of requests if it has to wake up.
const REQUESTS_MIN: usize = 16;
/// With spare cores, the I/O thread spins this long after a hand-over, so that the engine's thread need not
/// wake it.
const SPIN: Duration = Duration::from_micros(20);
/// Without them, each hand-over takes a core from a client or another I/O thread. So the I/O thread sleeps
/// this long at a time while requests keep coming.
const SLEEP: Duration = Duration::from_micros(20);
/// The maximum number of sleeps for one burst.
const SLEEPS_MAX: usize = 8;
/// Fewer connections could not fill a burst that is worth a sleep.
const SLEEP_CONNECTIONS_MIN: usize = 8;
/// The number of empty bursts that are kept.
const SPARE_MAX: usize = 8;
/// The totals are published when one of them has grown by this much.
const TOTALS_STEP: Totals = Totals { worked: Duration::from_millis(4), taken_bytes: 256 << 10 };

/// What an I/O thread is given at its start.
pub(crate) struct Setup {
    pub number: usize,
    pub reports: UnboundedSender<(usize, Report)>,
    pub lookup: Arc<Lookup>,
    /// Whether every thread has a core, and there are more than two. That decides how the I/O thread waits.
    pub has_spare_cores: bool,
    pub faults: IoThreadFaults,
}

/// Starts an I/O thread, which ends when the returned queue is dropped.
pub(crate) fn start<R: Runtime>(
    setup: Setup,
) -> io::Result<(UnboundedSender<Order>, watch::Receiver<Totals>)> {
    let (sender, orders) = unbounded_channel();
    let (publisher, totals) = watch::channel(Totals::default());
    R::start_io_thread(format!("io_thd_{}", setup.number + 1), move || {
        IoThread::<R>::new(setup, orders, publisher).run()
    })?;
    Ok((sender, totals))
}

struct IoThread<R: Runtime> {
    setup: Setup,
    orders: UnboundedReceiver<Order>,
    /// By the index of their sessions.
    connections: Vec<Option<Box<Connection<R>>>>,
    connection_count: usize,
    /// The clients whose sockets have woken this task.
    ready: UnboundedReceiver<SessionHandle>,
    ready_sender: UnboundedSender<SessionHandle>,
    readable: VecDeque<SessionHandle>,
    unflushed: VecDeque<SessionHandle>,
    space: Box<[u8]>,
    bursts: Bursts,
    totals: Totals,
    /// The totals as they were last published.
    published: Totals,
    publisher: watch::Sender<Totals>,
}

#[derive(Default)]
struct Bursts {
    open: Box<Burst>,
    #[allow(clippy::vec_box, reason = "they travel as pointers")]
    spare: Vec<Box<Burst>>,
    under_way: usize,
    /// A burst is under way, and is not known to wait at the gate.
    is_answer_near: bool,
    sent_at: Monotonic,
}

impl<R: Runtime> IoThread<R> {
    fn new(setup: Setup, orders: UnboundedReceiver<Order>, publisher: watch::Sender<Totals>) -> IoThread<R> {
        let (ready_sender, ready) = unbounded_channel();
        IoThread {
            setup,
            orders,
            connections: Vec::new(),
            connection_count: 0,
            ready,
            ready_sender,
            readable: VecDeque::new(),
            unflushed: VecDeque::new(),
            space: vec![0; READ_BYTES].into(),
            bursts: Bursts::default(),
            totals: Totals::default(),
            published: Totals::default(),
            publisher,
        }
    }

    async fn run(mut self) {
        let mut orders = Vec::new();
        while std::future::poll_fn(|cx| self.poll_work(&mut orders, cx)).await {
            R::be_preempted().await;
            let begun = R::now();
            self.follow_all(&mut orders).await;
            self.read_all();
            self.count(R::now() - begun);
            self.gather().await;
            if self.bursts.open.requests() >= if self.bursts.is_answer_near { REQUESTS_MIN } else { 1 } {
                self.hand_over();
            }
        }
    }

    async fn follow_all(&mut self, orders: &mut Vec<Order>) {
        for (left, order) in (0..orders.len()).rev().zip(orders.drain(..)) {
            // The event loop has to find out that a new socket is writable, and in the end which clients have
            // answered.
            let needs_events = left == 0 || matches!(order, Order::Serve(..));
            self.follow(order);
            if needs_events {
                self.flush();
                R::yield_now().await;
            }
        }
    }

    async fn gather(&mut self) {
        let mut before = 0;
        for _ in 0..SLEEPS_MAX {
            if !self.expects_more(std::mem::replace(&mut before, self.bursts.open.parts().len())) {
                return;
            }
            R::sleep_briefly(SLEEP).await;
            let begun = R::now();
            self.read_all();
            self.count(R::now() - begun);
        }
    }

    /// Whether a sleep is likely to add to the burst, which had so many clients before the last one.
    fn expects_more(&self, before: usize) -> bool {
        let may_sleep = !self.setup.has_spare_cores
            && self.connection_count >= SLEEP_CONNECTIONS_MIN
            && self.bursts.under_way == 0;
        may_sleep && (before + 1..self.connection_count).contains(&self.bursts.open.parts().len())
    }

    /// Ready when there are orders, or something to read. False if the thread is to end.
    fn poll_work(&mut self, orders: &mut Vec<Order>, cx: &mut Context<'_>) -> Poll<bool> {
        let spins =
            self.setup.has_spare_cores && self.bursts.under_way > 0 && R::now() - self.bursts.sent_at < SPIN;
        if spins {
            R::come_back(cx);
        }
        // The queue keeps the last waker that it was given. With this task's, the answer would cost the
        // engine's thread a system call, although the task is awake.
        let waker = if spins { Waker::noop() } else { cx.waker() };
        if let Poll::Ready(count) =
            self.orders.poll_recv_many(&mut Context::from_waker(waker), orders, BURSTS_MAX)
        {
            return Poll::Ready(count > 0);
        }
        if self.is_full() {
            return Poll::Pending;
        }
        self.ready.poll_recv(cx).map(|client| self.readable.extend(client)).map(|()| true)
    }

    fn follow(&mut self, order: Order) {
        match order {
            Order::Serve(client, wire) => {
                self.connections.resize_with(self.connections.len().max(client.index() + 1), || None);
                self.connections[client.index()] =
                    Some(Box::new(Connection::new(client, wire, self.ready_sender.clone())));
                self.readable.push_back(client);
                self.connection_count += 1;
            }
            Order::Answer(burst) => self.answer(burst),
            Order::AnswerDelayed => self.bursts.is_answer_near = false,
            Order::Post(messages) => self.post(messages),
            Order::Recall(client) => {
                self.with_connection(client, |connection, _| connection.is_recalled = true)
            }
            Order::SpareCores(are_there) => self.setup.has_spare_cores = are_there,
        }
    }

    /// An I/O thread that is behind sends the messages of several orders in one write, and so catches up.
    fn post(&mut self, mut messages: Messages) {
        self.totals.taken_bytes += messages.weight_bytes;
        for (client, bytes) in messages.take() {
            self.with_connection(client, |connection, thread| {
                thread.unflushed.extend(connection.gather(bytes).then_some(client))
            });
        }
    }

    fn flush(&mut self) {
        while let Some(client) = self.unflushed.pop_front() {
            self.with_connection(client, |connection, _| connection.flush());
        }
    }

    fn answer(&mut self, mut burst: Box<Burst>) {
        for part in burst.parts() {
            self.with_connection(burst.client(part), |connection, _| connection.answer(&mut burst, part));
            self.readable.push_back(burst.client(part));
        }
        burst.clear();
        self.bursts.under_way -= 1;
        self.bursts.is_answer_near &= self.bursts.under_way > 0;
        self.bursts.spare.push(burst);
        self.bursts.spare.truncate(SPARE_MAX);
    }

    /// Works on a connection, and reports what has become of it. A wake-up may still come for one that has
    /// left.
    fn with_connection(&mut self, client: SessionHandle, work: impl FnOnce(&mut Connection<R>, &mut Self)) {
        let Some(mut connection) = self.connections[client.index()].take() else { return };
        work(&mut connection, self);
        if connection.is_recalled && (!connection.is_under_way || self.setup.faults.returns_early) {
            self.connection_count -= 1;
            return self.report(Report::Returned(client, Box::new(connection.leave())));
        }
        if connection.is_newly_stuck() {
            self.report(Report::Stuck(client));
        }
        self.connections[client.index()] = Some(connection);
    }

    fn read_all(&mut self) {
        self.readable.extend(std::iter::from_fn(|| self.ready.try_recv().ok()));
        while !self.is_full()
            && let Some(client) = self.readable.pop_front()
        {
            self.with_connection(client, |connection, thread| {
                connection.read(&mut thread.space, &mut thread.bursts.open, &thread.setup.lookup)
            });
            if self.bursts.open.is_full()
                || self.setup.faults.small_bursts_max.is_some() && self.bursts.open.requests() > 0
            {
                self.hand_over();
            }
        }
    }

    fn hand_over(&mut self) {
        let bursts = &mut self.bursts;
        let burst = std::mem::replace(&mut bursts.open, bursts.spare.pop().unwrap_or_default());
        bursts.under_way += 1;
        bursts.sent_at = R::now();
        bursts.is_answer_near = true;
        if !(self.setup.faults.drops_when_full && self.is_full()) {
            self.report(Report::Requests(burst));
        }
    }

    fn is_full(&self) -> bool {
        self.bursts.under_way >= self.setup.faults.small_bursts_max.unwrap_or(BURSTS_MAX)
    }

    fn count(&mut self, worked: Duration) {
        self.totals.worked += worked;
        if self.totals.worked - self.published.worked >= TOTALS_STEP.worked
            || self.totals.taken_bytes - self.published.taken_bytes >= TOTALS_STEP.taken_bytes
        {
            self.published = self.totals;
            self.publisher.send_replace(self.totals);
        }
    }

    fn report(&self, report: Report) {
        // It fails only when the node has ended.
        let _ = self.setup.reports.send((self.setup.number, report));
    }
}
