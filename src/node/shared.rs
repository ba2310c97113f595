//! The state that the tasks of a node share: the engine, the AOF, snapshots for replicas, and wakers.

use std::cell::{Cell, OnceCell, RefCell};
use std::io;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use seawall_config::merge::Baseline;
use seawall_engine::Engine;
use seawall_engine::session::{Closing, SessionHandle};
use seawall_runtime::{Monotonic, Runtime};
use tokio::sync::{Mutex, Notify, oneshot};

use super::cluster::tasks::BusTasks;
use super::flex::tasks::FlexTasks;
use super::gate::GateQueue;
use super::group::tasks::GroupTasks;
use super::lending::loans::Loans;
use super::lending::periodic::Balancer;
use super::migrate::pool::Pool;
use super::options::{ApplyHook, Faults};
use super::persistence::AofWriter;
use super::proxy::tasks::ProxyTasks;
use super::replication::{Outlets, Syncs};
use super::scratch::Scratch;
use super::sentinel::tasks::SentinelTasks;
use super::switch::Switch;
use super::traces::Exporter;
use super::users::tasks::UserTasks;
use super::wire::{Secured, Service, Wire};

type AwaitedChannel<R> =
    (seawall_ha::cluster::NodeId, tokio::sync::oneshot::Sender<crate::peer::Connection<R>>);

/// The state that a node's tasks share. No borrow of it may be held across an await.
pub(super) struct Shared<R: Runtime> {
    /// Sessions, data and everything that commands work with.
    pub engine: RefCell<Engine>,
    /// The hook of [`NodeOptions::host`](super::NodeOptions::host).
    pub host: ApplyHook,
    /// The injected bugs of [`NodeOptions::faults`](super::NodeOptions::faults).
    pub faults: Faults,
    /// Buffers for the connection that is being served.
    pub scratch: RefCell<Scratch>,
    /// The AOF's files, and effects that are not written yet.
    pub aof: RefCell<AofWriter<R>>,
    /// The clients to be woken when the gate opens.
    pub at_gate: RefCell<GateQueue<SessionHandle>>,
    /// Snapshots that are being sent to replicas.
    pub syncs: RefCell<Syncs<R>>,
    /// The sockets of replicas.
    pub outlets: RefCell<Outlets<R>>,
    /// The client whose connection is being served.
    pub served: Cell<Option<SessionHandle>>,
    /// Until this time no request runs (DEBUG SLEEP).
    pub frozen_until: Cell<Monotonic>,
    /// For each kind of background work, whether a task that a tick has started runs its slices.
    pub background: [Cell<bool>; seawall_engine::background::Kind::ALL.len()],
    /// For each session, by its index: the waker of its task, and whether there is news for it.
    mailboxes: RefCell<Vec<Mailbox>>,
    /// The TCP listeners. CONFIG SET may replace them.
    pub listening: RefCell<Vec<Rc<Switch>>>,
    stop: Stop,
    /// Clients that have requested a shutdown and wait for its outcome.
    pub shutdown_askers: RefCell<Vec<oneshot::Sender<bool>>>,
    /// Wakes the task that follows the primary when the primary changes.
    following: RefCell<Option<Waker>>,
    /// The connections and scripts of a sentinel.
    pub sentinel: SentinelTasks,
    /// The tasks of the cluster bus.
    pub bus: BusTasks,
    /// The tasks of a member of a group.
    pub group: GroupTasks,
    /// The tasks of the proxy.
    pub proxy: ProxyTasks,
    /// The task for cold values.
    pub flex: FlexTasks,
    /// The file and the exchanges of shared users.
    pub users: UserTasks,
    /// A save of sentinel.conf, nodes.conf or the shared users has ended, and its state machine knows the result.
    pub state_saved: Notify,
    /// An activity for which a task waits has no blocker any more.
    pub unblocked: Notify,
    /// The state of a module may have work.
    pub state_work: Notify,
    /// The engine has messages for other members of a strong cluster.
    pub published: Notify,
    /// An atomic slot migration was added or cancelled. All waiting tasks are woken.
    pub slot_job_news: Notify,
    /// The backlog for the peers of a region has grown.
    pub region_news: Notify,
    /// The export to a Redis that waits for the connection of its snapshot.
    pub awaited_channel: RefCell<Option<AwaitedChannel<R>>>,
    /// Idle connections of MIGRATE.
    pub targets: RefCell<Pool<R>>,
    /// The queue to the task of the rounds, once a connection has been busy. Its type is from a module above this one.
    pub rounds: OnceCell<Box<dyn std::any::Any>>,
    /// The I/O threads, and the connections that are lent to them.
    pub loans: RefCell<Loans>,
    /// Starts and ends I/O threads. It exists from the moment at which the node may have one.
    pub balancer: RefCell<Option<Balancer>>,
    /// Wakes the task that passes on news for them.
    pub news_for_io_threads: Notify,
    /// Certificates, and handshakes that are not over.
    pub tls: Rc<Secured>,
    /// Sends spans to a collector.
    pub traces: Exporter,
    /// Held by CONFIG REWRITE and ACL SAVE, so that an older text never replaces a newer one.
    pub rewriting: Mutex<Option<Baseline>>,
    runtime: std::marker::PhantomData<fn() -> R>,
}

#[derive(Debug, Default)]
struct Mailbox {
    waker: Option<Waker>,
    full: bool,
}

#[derive(Debug, Default)]
struct Stop {
    stopped: Cell<bool>,
    /// The error that stopped the node, if there was one.
    error: RefCell<Option<io::Error>>,
    changed: Notify,
}

impl<R: Runtime> Shared<R> {
    pub fn new(mut engine: Engine, host: ApplyHook, faults: Faults, tls: Rc<Secured>) -> Self {
        engine.sessions.tls = tls.figures.clone();
        Shared {
            rewriting: Mutex::new(baseline::<R>(&engine)),
            users: UserTasks::new(engine.config.shared_users_path()),
            engine: RefCell::new(engine),
            host,
            faults,
            scratch: RefCell::default(),
            aof: RefCell::default(),
            at_gate: RefCell::default(),
            syncs: RefCell::default(),
            outlets: RefCell::default(),
            served: Cell::default(),
            frozen_until: Cell::default(),
            background: Default::default(),
            mailboxes: RefCell::default(),
            listening: RefCell::default(),
            stop: Stop::default(),
            shutdown_askers: RefCell::default(),
            following: RefCell::default(),
            sentinel: SentinelTasks::default(),
            bus: BusTasks::default(),
            group: GroupTasks::default(),
            proxy: ProxyTasks::default(),
            flex: FlexTasks::default(),
            state_saved: Notify::new(),
            unblocked: Notify::new(),
            state_work: Notify::new(),
            published: Notify::new(),
            region_news: Notify::new(),
            slot_job_news: Notify::new(),
            awaited_channel: RefCell::default(),
            targets: RefCell::default(),
            rounds: Default::default(),
            loans: RefCell::default(),
            balancer: RefCell::default(),
            news_for_io_threads: Notify::new(),
            tls,
            traces: Exporter::default(),
            runtime: std::marker::PhantomData,
        }
    }

    /// Does the handshake of an accepted connection. `None` if it fails.
    pub async fn accept_tls(&self, socket: R::Stream, service: Service) -> Option<Wire<R::Stream>> {
        self.limit_handshakes();
        self.tls.accept::<R>(socket, service).await
    }

    /// Handshakes may use the file descriptors that `maxclients` leaves, and a few to tell that there are no more.
    pub fn limit_handshakes(&self) {
        const SPARE: usize = 8;
        let engine = self.engine.borrow();
        self.tls.handshakes.keep_at_most(
            (engine.config.maxclients as usize).saturating_sub(engine.sessions.len()).max(SPARE),
        );
    }

    /// Lets the task of a session be woken. Needed once for each session that has a task.
    pub fn open_mailbox(&self, client: SessionHandle) {
        let mut mailboxes = self.mailboxes.borrow_mut();
        if mailboxes.len() <= client.index() {
            mailboxes.resize_with(client.index() + 1, Mailbox::default);
        }
        mailboxes[client.index()] = Mailbox::default();
    }

    /// Ready when the primary has changed since `generation`. Otherwise the task is woken when it does.
    pub fn poll_followed(&self, generation: u64, cx: &mut Context<'_>) -> Poll<()> {
        if self.engine.borrow().following.generation != generation {
            return Poll::Ready(());
        }
        self.following.replace(Some(cx.waker().clone()));
        Poll::Pending
    }

    /// Wakes the task that follows the primary. Call it after the primary has changed.
    pub fn wake_following(&self) {
        if let Some(waker) = self.following.take() {
            waker.wake();
        }
    }

    /// Whether there is news for this client since the last call. Otherwise its task is woken when there is.
    /// Also makes this client the one that is being served.
    #[inline]
    pub fn poll_mailbox(&self, client: SessionHandle, cx: &mut Context<'_>) -> bool {
        self.served.set(Some(client));
        let mailbox = &mut self.mailboxes.borrow_mut()[client.index()];
        if !mailbox.waker.as_ref().is_some_and(|waker| waker.will_wake(cx.waker())) {
            mailbox.waker = Some(cx.waker().clone());
        }
        std::mem::take(&mut mailbox.full)
    }

    /// Wakes the clients for which the engine has news. Returns whether one of them must be disconnected.
    /// Call it after the engine has run something.
    #[inline]
    pub fn deliver(&self) -> bool {
        let mut engine = self.engine.borrow_mut();
        engine.stats.event_loop_cycles += 1;
        if engine.cluster.as_ref().is_some_and(|cluster| cluster.has_effects()) {
            self.bus.work.notify_one();
        }
        self.wake_group(&mut engine);
        if engine.flex.is_some() {
            self.flex.wake_for(&engine);
        }
        if std::mem::take(&mut engine.slot_jobs.has_news) {
            self.slot_job_news.notify_waiters();
        }
        if seawall_engine::regions::take_news(&mut engine) {
            self.region_news.notify_waiters();
        }
        if !engine.messages.is_empty() {
            self.published.notify_one();
        }
        if engine.take_state_turn() {
            self.state_work.notify_one();
        }
        // Before the clients, whose next script would block these activities again.
        self.wake_waiters(&engine);
        let woken = engine.take_woken();
        if woken.is_empty() {
            return false;
        }
        woken.iter().for_each(|client| self.tell(&mut engine, *client));
        woken.iter().any(|client| engine.sessions[*client].closing == Some(Closing::Now))
    }

    /// Wakes requests that wait for the budget. Call it when a client may hold less of it.
    #[inline]
    pub fn call_postponed(&self) {
        if self.engine.borrow_mut().call_postponed() {
            self.deliver();
        }
    }

    /// Wakes the tasks whose activities may run now. Call it, or [`Shared::deliver`], when a blocker may have ended.
    #[inline]
    pub fn wake_waiters(&self, engine: &Engine) {
        if !engine.waiters.is_empty() {
            self.wake_unblocked(engine);
        }
    }

    #[cold]
    fn wake_unblocked(&self, engine: &Engine) {
        if engine.waiters.activities().any(|activity| engine.may_run(activity, R::now())) {
            self.unblocked.notify_waiters();
        }
    }

    /// Wakes the task of a member if its state machine has had an input.
    #[inline]
    pub fn wake_group(&self, engine: &mut Engine) {
        if engine.group.as_mut().is_some_and(|state| std::mem::take(&mut state.wants_turn)) {
            self.group.work.notify_one();
        }
    }

    /// Waits for the end of DEBUG SLEEP, with which tests make a node look dead.
    pub async fn wait_while_frozen(&self) {
        if self.frozen_until.get() > R::now() {
            R::sleep_until(self.frozen_until.get()).await;
        }
    }

    fn tell(&self, engine: &mut Engine, client: SessionHandle) {
        let session = &engine.sessions[client];
        if session.share.is_none() || engine.io_threads.faults.ends_early && session.closing.is_some() {
            return self.wake(client);
        }
        if engine.io_threads.woken.is_empty() {
            self.news_for_io_threads.notify_one();
        }
        engine.io_threads.woken.push(client);
    }

    /// Wakes the task of a client.
    pub fn wake(&self, client: SessionHandle) {
        wake(&mut self.mailboxes.borrow_mut(), client);
    }

    /// Stops the node.
    pub fn stop(&self) {
        self.stop.stopped.set(true);
        self.stop.changed.notify_waiters();
    }

    /// Stops the node because of an error.
    pub fn fail(&self, error: io::Error) {
        self.stop.error.replace(Some(error));
        self.stop();
    }

    /// Waits until the node has stopped. Returns the error if it has failed.
    pub async fn stopped(&self) -> io::Result<()> {
        while !self.stop.stopped.get() {
            self.stop.changed.notified().await;
        }
        self.stop.error.take().map_or(Ok(()), Err)
    }
}

fn wake(mailboxes: &mut [Mailbox], client: SessionHandle) {
    // The session that loads an AOF has no mailbox.
    let Some(mailbox) = mailboxes.get_mut(client.index()) else { return };
    mailbox.full = true;
    if let Some(waker) = &mailbox.waker {
        waker.wake_by_ref();
    }
}

/// The configuration of a server that starts, with its file. `None` if it has none that can be read.
fn baseline<R: Runtime>(engine: &Engine) -> Option<Baseline> {
    let path =
        Some(&engine.identity.config_file).filter(|path| !path.is_empty() && engine.sentinel.is_none());
    let text = path.and_then(|path| R::read_file(path.as_ref()).ok());
    text.map(|text| Baseline::new(&engine.config, &text))
}
