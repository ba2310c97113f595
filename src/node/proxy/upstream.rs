//! The way from a proxy to one group: who the primary is, how the proxy is known there, and which links there are.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use seawall_ha::group::Address;
use seawall_ha::proxy::{Acknowledgements, ENDED, Primary, Report, Reports, Shard};
use seawall_runtime::Monotonic;
use tokio::sync::{Notify, Semaphore};

/// Stands in for `group-timeout` until a member has told it.
const ASSUMED_TIMEOUT: Duration = Duration::from_secs(1);
/// So many links are opened at a time for clients that wait, and so many for idle ones. Together they are fewer than a
/// listener's default backlog, beyond which a connection would be delayed by a second.
const URGENT_MAX: usize = 256;
const IDLE_MAX: usize = 64;
/// One renewal names at most this many ended connections.
const ENDED_MAX: usize = 50_000;

/// How a group knows this proxy.
#[derive(Debug)]
pub(super) struct Registration {
    pub number: String,
    pub token: String,
    /// The ID of the group. It changes when the group may have lost writes, as by GROUP FORCE.
    pub group: String,
}

/// A primary that has confirmed the registration. Links end when it is replaced.
#[derive(Debug)]
pub(super) struct Route {
    pub primary: Primary,
    /// Where it was found, so that no link waits for a name server.
    pub address: SocketAddr,
    pub registration: Rc<Registration>,
}

/// A link's position in its stream of frames, and that which a renewal has told.
#[derive(Default)]
pub(super) struct Position {
    pub received: Cell<u64>,
    told: Cell<u64>,
}

/// What one renewal tells.
pub(super) struct Renewal {
    pub list: Vec<u8>,
    positions: Vec<(Rc<Position>, u64)>,
    ended: usize,
}

pub(super) struct Upstream {
    pub shard: Shard,
    pub reports: RefCell<Reports>,
    route: RefCell<Option<Rc<Route>>>,
    /// When the primary has last confirmed the registration, and when it has last answered PROXY WATCH.
    confirmed_at: Cell<Monotonic>,
    reported_at: Cell<Monotonic>,
    /// When a connection to it has last failed.
    failed_at: Cell<Option<Monotonic>>,
    positions: RefCell<BTreeMap<u64, Rc<Position>>>,
    /// The connections whose end the group has not been told.
    ended: RefCell<Vec<u64>>,
    /// Whether the task that renews the registration runs.
    pub has_task: Cell<bool>,
    /// Wakes that task: when there is another primary, and when this shard has redirected a request.
    pub other_primary: Notify,
    pub redirected: Notify,
    /// Wakes the tasks that ask its members.
    pub doubt: Notify,
    pub urgent: Semaphore,
    pub idle: Semaphore,
}

/// The primary.
impl Upstream {
    pub fn new(shard: Shard, now: Monotonic) -> Upstream {
        Upstream {
            shard,
            reports: RefCell::default(),
            route: RefCell::default(),
            confirmed_at: Cell::new(now),
            reported_at: Cell::new(now),
            failed_at: Cell::default(),
            positions: RefCell::default(),
            ended: RefCell::default(),
            has_task: Cell::default(),
            other_primary: Notify::new(),
            redirected: Notify::new(),
            doubt: Notify::new(),
            urgent: Semaphore::new(URGENT_MAX),
            idle: Semaphore::new(IDLE_MAX),
        }
    }

    /// The `group-timeout` of its members.
    pub fn timeout(&self) -> Duration {
        self.reports.borrow().timeout_ms().map_or(ASSUMED_TIMEOUT, Duration::from_millis)
    }

    pub fn primary(&self) -> Option<Primary> {
        self.reports.borrow().primary().cloned()
    }

    /// Takes a member's answer, or `None` if it has given none.
    pub fn on_report(&self, member: &Address, report: Option<Report>, now: Monotonic) {
        let has_answered = report.is_some();
        if self.reports.borrow_mut().update(member, report) {
            self.other_primary.notify_one();
        }
        if has_answered && self.reports.borrow().primary().is_some_and(|it| it.address == *member) {
            self.reported_at.set(now);
        }
    }

    /// A member has said that it belongs to an old copy of this shard.
    pub fn on_superseded(&self, member: &Address) {
        if self.reports.borrow_mut().on_superseded(member) {
            self.other_primary.notify_one();
        }
    }

    /// Whether an election may be under way. Members are then asked often.
    pub fn is_in_doubt(&self, now: Monotonic) -> bool {
        let has_failed = self.failed_at.get().is_some_and(|at| now - at < self.timeout() / 2);
        has_failed
            || now - self.reported_at.get() > self.timeout() / 3
            || !self.reports.borrow().are_unanimous()
    }

    /// A connection to the primary has failed.
    pub fn on_failure(&self, now: Monotonic) {
        if !self.is_in_doubt(now) {
            self.doubt.notify_waiters();
        }
        self.failed_at.set(Some(now));
    }

    pub fn route(&self) -> Option<Rc<Route>> {
        self.route.borrow().clone()
    }

    #[inline]
    pub fn is_current(&self, route: &Rc<Route>) -> bool {
        self.route.borrow().as_ref().is_some_and(|current| Rc::ptr_eq(current, route))
    }

    pub fn confirm(&self, route: &Rc<Route>, now: Monotonic) {
        self.route.replace(Some(route.clone()));
        self.confirmed_at.set(now);
    }

    /// For how long no primary has confirmed the registration.
    pub fn silence(&self, now: Monotonic) -> Duration {
        now - self.confirmed_at.get()
    }
}

/// Acknowledgements for connections that send nothing more.
impl Upstream {
    pub fn add_connection(&self, number: u64) -> Rc<Position> {
        self.positions.borrow_mut().entry(number).or_default().clone()
    }

    /// The group has nothing of a connection that was never attached.
    pub fn end_connection(&self, number: u64, was_attached: bool) {
        self.positions.borrow_mut().remove(&number);
        self.ended.borrow_mut().extend(was_attached.then_some(number));
    }

    pub fn has_connections(&self) -> bool {
        !self.positions.borrow().is_empty()
    }

    pub fn renewal(&self) -> Renewal {
        let (mut list, mut positions, ended) = (Vec::new(), Vec::new(), self.ended.borrow());
        for (number, position) in self.positions.borrow().iter().filter(|(_, it)| it.received != it.told) {
            Acknowledgements::write(&mut list, *number, position.received.get());
            positions.push((position.clone(), position.received.get()));
        }
        ended.iter().take(ENDED_MAX).for_each(|number| Acknowledgements::write(&mut list, *number, ENDED));
        Renewal { list, positions, ended: ended.len().min(ENDED_MAX) }
    }

    /// The group has committed a renewal.
    pub fn on_renewed(&self, Renewal { positions, ended, .. }: Renewal) {
        positions.iter().for_each(|(position, told)| position.told.set(*told));
        self.ended.replace_with(|all| all[ended..].to_vec());
    }
}
