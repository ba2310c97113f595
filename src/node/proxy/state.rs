//! What the tasks of a proxy share.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::task::Waker;
use std::time::Duration;

use seawall_engine::proxy::OwnFigures;
use seawall_ha::group::Address;
use seawall_ha::proxy::{Answer, ONLY_GROUP, Router, Shard, SlotMap, Tie};
use seawall_runtime::{Monotonic, Runtime};
use tracing::warn;

use super::upstream::Upstream;
use crate::shared::Shared;

/// The log gets at most one line about single clients in this time.
const LOG_PERIOD: Duration = Duration::from_secs(1);

/// A longer time between two ticks means that the process has stood still.
const STALL_MIN: Duration = Duration::from_millis(900);

pub(super) struct Proxy<R: Runtime> {
    pub shared: Rc<Shared<R>>,
    /// `proxy-timeout`.
    pub timeout: Duration,
    /// `proxy-to`.
    pub seeds: Vec<Address>,
    pub tie: RefCell<Tie>,
    /// The members that a task asks for the primary.
    pub watched: RefCell<BTreeSet<Address>>,
    pub upstreams: RefCell<BTreeMap<Shard, Rc<Upstream>>>,
    /// The slots of a strong cluster, and when a shard has last told them.
    map: RefCell<Option<(Rc<SlotMap>, Monotonic)>>,
    /// When a primary has last answered, or else when the proxy started.
    pub confirmed_at: Cell<Monotonic>,
    /// Since when this process has run without a stall, and its last tick.
    running_since: Cell<Monotonic>,
    ticked_at: Cell<Monotonic>,
    clients: RefCell<BTreeMap<u64, Rc<Handle>>>,
    last_client: Cell<u64>,
    last_link: Cell<u64>,
    /// The memory of all clients' buffers, and its limit.
    memory_bytes: Cell<usize>,
    memory_bytes_max: usize,
    logged_at: Cell<Option<Monotonic>>,
}

/// What other tasks can reach of a client.
#[derive(Default)]
pub(super) struct Handle {
    pub number: u64,
    waker: RefCell<Option<Waker>>,
    memory_bytes: Cell<usize>,
    pub is_evicted: Cell<bool>,
    /// When the client has last sent, got or awaited something.
    pub active_at: Cell<Monotonic>,
}

impl Handle {
    #[inline]
    pub fn set_waker(&self, waker: &Waker) {
        let mut known = self.waker.borrow_mut();
        if !known.as_ref().is_some_and(|known| known.will_wake(waker)) {
            *known = Some(waker.clone());
        }
    }

    fn wake(&self) {
        self.waker.borrow().iter().for_each(Waker::wake_by_ref);
    }
}

impl<R: Runtime> Proxy<R> {
    pub fn new(shared: Rc<Shared<R>>, seeds: Vec<Address>) -> Proxy<R> {
        let timeout = Duration::from_millis(shared.engine.borrow().config.proxy.timeout_ms);
        let memory_bytes_max = (shared.engine.borrow().usable_memory_bytes() / 4) as usize;
        let tie =
            RefCell::new(Tie::new(&seeds, &shared.engine.borrow().config.proxy.group, timeout, R::now()));
        Proxy {
            tie,
            shared,
            timeout,
            seeds,
            watched: RefCell::default(),
            upstreams: RefCell::default(),
            map: RefCell::default(),
            confirmed_at: Cell::new(R::now()),
            running_since: Cell::new(R::now()),
            ticked_at: Cell::new(R::now()),
            clients: RefCell::default(),
            last_client: Cell::default(),
            last_link: Cell::default(),
            memory_bytes: Cell::default(),
            memory_bytes_max,
            logged_at: Cell::default(),
        }
    }

    /// A number that no other link of this process has.
    pub fn next_number(&self) -> u64 {
        self.last_link.update(|number| number + 1);
        self.last_link.get()
    }

    pub fn count(&self, change: impl FnOnce(&mut OwnFigures)) {
        self.shared.engine.borrow_mut().proxies.own.iter_mut().next().map(change);
    }

    pub fn on_tick(&self, now: Monotonic) {
        if now - self.ticked_at.replace(now) > STALL_MIN {
            self.running_since.set(now);
        }
    }

    /// For how long this process has run without a stall. Time in which it stood still is no silence of a primary.
    pub fn running(&self, now: Monotonic) -> Duration {
        if now - self.ticked_at.get() > STALL_MIN { Duration::ZERO } else { now - self.running_since.get() }
    }

    /// For how long no primary has answered.
    pub fn silence(&self, now: Monotonic) -> Duration {
        self.running(now).min(now - self.confirmed_at.get())
    }

    /// Whether that is longer than `proxy-timeout`.
    pub fn is_down(&self, now: Monotonic) -> bool {
        self.silence(now) > self.timeout
    }
}

/// Groups and slots.
impl<R: Runtime> Proxy<R> {
    /// The way to a group. It is made if there is none, and the next tick starts its task.
    pub fn upstream(&self, shard: Shard) -> Rc<Upstream> {
        self.upstreams
            .borrow_mut()
            .entry(shard)
            .or_insert_with(|| Rc::new(Upstream::new(shard, R::now())))
            .clone()
    }

    /// Takes a server's answer to PROXY WATCH. Returns the way to its group, if that is one which the proxy serves.
    pub fn on_answer(&self, server: &Address, answer: Answer, now: Monotonic) -> Option<Rc<Upstream>> {
        let mut tie = self.tie.borrow_mut();
        let own = seawall_engine::proxy::report(&self.shared.engine.borrow());
        let before = tie.reports().get(server).map(|report| report.shard);
        let is_other = own.is_ok_and(|own| tie.on_own_report(&own)) | tie.on_answer(server, answer, now);
        let pass_on = |server: &Address, before: Option<Shard>| {
            let report = tie.reports().get(server).filter(|report| tie.admits(report));
            let left = before.filter(|shard| report.is_none_or(|it| it.shard != *shard));
            let left = left.and_then(|shard| self.upstreams.borrow().get(&shard).cloned());
            left.into_iter().for_each(|upstream| upstream.on_report(server, None, now));
            let upstream = self.upstream(report?.shard);
            upstream.on_report(server, report.cloned(), now);
            Some(upstream)
        };
        if is_other {
            tie.reports().iter().for_each(|(server, report)| _ = pass_on(server, Some(report.shard)));
        }
        pass_on(server, before)
    }

    pub fn map(&self) -> Option<Rc<SlotMap>> {
        self.map.borrow().as_ref().map(|(map, _)| map.clone())
    }

    pub fn map_age(&self, now: Monotonic) -> Duration {
        self.map.borrow().as_ref().map_or(Duration::MAX, |(_, at)| now - *at)
    }

    /// Clients notice another map by its address, so an equal one is not taken.
    pub fn set_map(&self, map: SlotMap) {
        self.tie.borrow_mut().on_map(&map);
        let map = self.map().filter(|known| **known == map).unwrap_or_else(|| {
            // A subscriber's shard may have left the cluster.
            self.wake_clients();
            Rc::new(map)
        });
        self.map.replace(Some((map, R::now())));
    }

    /// The router for a new client. `None` until a primary has shown whether it is part of a strong cluster.
    pub fn router<L>(&self, number: u64, now: Monotonic) -> Option<Router<L>> {
        let group = self
            .upstreams
            .borrow()
            .get(&ONLY_GROUP)
            .filter(|it| it.route().is_some())
            .map(|it| it.silence(now));
        match (group, self.map()) {
            (Some(silence), _) if silence <= self.map_age(now) => Some(Router::of_group()),
            (_, map) => map.map(|map| Router::of_cluster(map, number)),
        }
    }
}

/// Clients.
impl<R: Runtime> Proxy<R> {
    pub fn client_count(&self) -> usize {
        self.clients.borrow().len()
    }

    pub fn add_client(&self) -> Rc<Handle> {
        self.last_client.update(|number| number + 1);
        let (number, active_at) = (self.last_client.get(), Cell::new(R::now()));
        let handle = Rc::new(Handle { number, active_at, ..Handle::default() });
        self.clients.borrow_mut().insert(handle.number, handle.clone());
        self.count(|figures| figures.clients += 1);
        handle
    }

    pub fn remove_client(&self, handle: &Handle) {
        self.set_memory(handle, 0);
        self.clients.borrow_mut().remove(&handle.number);
        self.count(|figures| figures.clients -= 1);
    }

    /// Lets all clients look at their links and their time limits.
    pub fn wake_clients(&self) {
        self.clients.borrow().values().for_each(|handle| handle.wake());
    }

    /// Whether a client has not been active for `timeout`.
    #[inline]
    pub fn is_idle(&self, handle: &Handle, now: Monotonic) -> bool {
        let limit = Duration::from_secs(self.shared.engine.borrow().config.timeout_seconds.into());
        !limit.is_zero() && now - handle.active_at.get() > limit
    }

    /// Lets the clients that seem idle look whether they are.
    pub fn wake_idle_clients(&self, now: Monotonic) {
        if self.shared.engine.borrow().config.timeout_seconds > 0 {
            self.clients.borrow().values().filter(|it| self.is_idle(it, now)).for_each(|it| it.wake());
        }
    }

    /// Counts a client's buffers. If all are too large together, the client with the largest is closed.
    #[inline]
    pub fn set_memory(&self, handle: &Handle, bytes: usize) {
        let bytes = if handle.is_evicted.get() { 0 } else { bytes };
        self.memory_bytes.set(self.memory_bytes.get() + bytes - handle.memory_bytes.replace(bytes));
        if self.memory_bytes.get() > self.memory_bytes_max {
            self.evict_largest();
        }
    }

    #[cold]
    fn evict_largest(&self) {
        let largest = self.clients.borrow().values().max_by_key(|handle| handle.memory_bytes.get()).cloned();
        if let Some(handle) = largest {
            handle.is_evicted.set(true);
            handle.wake();
            self.set_memory(&handle, 0);
        }
    }

    /// Counts a client that could not go on.
    pub fn note_closed(&self, client: &str, reason: &str) {
        self.count(|figures| figures.closed += 1);
        self.warn(format_args!("The proxy closes its client {client}: {reason}."));
    }

    /// A fault hits all clients at once, so not each gets a line.
    pub fn warn(&self, line: std::fmt::Arguments<'_>) {
        if self.logged_at.get().is_none_or(|at| R::now() - at >= LOG_PERIOD) {
            self.logged_at.set(Some(R::now()));
            warn!("{line}");
        }
    }
}
