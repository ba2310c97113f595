//! The operations on the file that have not ended.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::disk::{Operation, Outcome};

use super::segments::Hold;

/// An operation without an answer counts as failed after this time.
const PATIENCE: Duration = Duration::from_secs(30);
/// A write or an allocation that has failed is repeated after this time.
const RETRY: Duration = Duration::from_secs(1);

/// An operation, for the one who waits for it. Its buffer counts as memory for as long as this exists.
pub(super) struct Order {
    outcome: RefCell<Option<Outcome>>,
    /// It grows only by ticks, so a process that was stopped does not blame its disk.
    age: Cell<Duration>,
    bytes: usize,
    all_bytes: Rc<Cell<usize>>,
    _hold: Option<Hold>,
}

impl Drop for Order {
    fn drop(&mut self) {
        self.all_bytes.update(|all| all - self.bytes);
    }
}

impl Order {
    /// The outcome of a read, once. One that is overdue can be given up.
    pub fn take(&self) -> Option<Outcome> {
        self.outcome.take().or_else(|| self.is_overdue().then(|| Err(io::ErrorKind::TimedOut.into())))
    }

    pub fn has_ended(&self) -> bool {
        self.outcome.borrow().is_some()
    }

    fn is_overdue(&self) -> bool {
        self.age.get() >= PATIENCE
    }
}

struct Running {
    order: Rc<Order>,
    /// Present if it is repeated until it succeeds.
    repeated: Option<Operation>,
    /// Why it has failed the last time.
    error: Option<io::Error>,
    is_sent: bool,
    /// It is a read for which a client waits.
    is_urgent: bool,
}

#[derive(Default)]
pub(super) struct Orders {
    pub unsent: Vec<(u64, Operation)>,
    running: BTreeMap<u64, Running>,
    count: u64,
    buffer_bytes: Rc<Cell<usize>>,
    /// What is wrong with a write or an allocation that has not succeeded yet.
    pub trouble: Option<Trouble>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Trouble {
    /// Otherwise the segments that the file has can still be used.
    pub is_of_write: bool,
    pub is_full: bool,
    pub text: String,
}

impl Orders {
    /// Writes and allocations end only with success. A write keeps its place, so no place ever gets two contents.
    pub fn give(&mut self, operation: Operation, hold: Option<Hold>) -> Rc<Order> {
        let (bytes, is_repeated) = match &operation {
            Operation::Read { length, .. } => (*length, false),
            Operation::Write { bytes, .. } => (bytes.capacity(), true),
            other => (0, matches!(other, Operation::Allocate { .. })),
        };
        self.buffer_bytes.update(|all| all + bytes);
        let (outcome, age) = Default::default();
        let order = Rc::new(Order { outcome, age, bytes, all_bytes: self.buffer_bytes.clone(), _hold: hold });
        let repeated = is_repeated.then(|| operation.clone());
        self.count += 1;
        let is_urgent = matches!(operation, Operation::Read { is_urgent: true, .. });
        let running = Running { order: order.clone(), repeated, error: None, is_sent: true, is_urgent };
        self.running.insert(self.count, running);
        self.unsent.push((self.count, operation));
        order
    }

    /// True if it will be repeated.
    pub fn on_outcome(&mut self, id: u64, outcome: Outcome) -> bool {
        let Some(running) = self.running.remove(&id) else { return false };
        let (may_trouble, has_failed) = (running.repeated.is_some(), outcome.is_err());
        if may_trouble && has_failed {
            running.order.age.take();
            self.running.insert(id, Running { error: outcome.err(), is_sent: false, ..running });
        } else {
            running.order.outcome.replace(Some(outcome));
        }
        if may_trouble {
            self.find_trouble();
        }
        may_trouble && has_failed
    }

    /// Gives up an order that waits to be repeated. False if it does not.
    pub fn cancel(&mut self, order: &Rc<Order>) -> bool {
        let is_it = |_: &u64, it: &mut Running| !it.is_sent && Rc::ptr_eq(&it.order, order);
        let was_waiting = self.trouble.is_some() && self.running.extract_if(.., is_it).count() > 0;
        if was_waiting {
            self.find_trouble();
        }
        was_waiting
    }

    pub fn tick(&mut self, passed: Duration) {
        for (id, running) in &mut self.running {
            running.order.age.update(|age| age + passed);
            if !running.is_sent && running.order.age.get() >= RETRY {
                running.is_sent = true;
                self.unsent.extend(running.repeated.clone().map(|operation| (*id, operation)));
            }
        }
        self.find_trouble();
    }

    fn find_trouble(&mut self) {
        self.trouble = self.running.values().filter_map(Running::trouble).max_by_key(|it| it.is_of_write);
    }

    pub fn buffer_bytes(&self) -> usize {
        self.buffer_bytes.get()
    }

    pub fn is_idle(&self) -> bool {
        self.running.is_empty()
    }

    /// Whether the disk has an operation that is no read for a client.
    pub fn has_background(&self) -> bool {
        self.running.values().any(|it| it.is_sent && !it.is_urgent)
    }
}

impl Running {
    fn trouble(&self) -> Option<Trouble> {
        let is_of_write = matches!(self.repeated.as_ref()?, Operation::Write { .. });
        let overdue = self.order.is_overdue().then(|| io::ErrorKind::TimedOut.into());
        let error = self.error.as_ref().or(overdue.as_ref())?;
        Some(Trouble { is_of_write, is_full: is_out_of_space(error), text: error.to_string() })
    }
}

pub(super) fn is_out_of_space(error: &io::Error) -> bool {
    use io::ErrorKind::{FileTooLarge, QuotaExceeded, StorageFull};
    matches!(error.kind(), StorageFull | QuotaExceeded | FileTooLarge)
}
