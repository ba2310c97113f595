//! Wakes the tasks of links.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use tokio::sync::Notify;

/// Wakes the tasks of open links, by the numbers that their protocol gives them.
pub(crate) struct WakeUps<Id>(RefCell<BTreeMap<Id, Rc<Notify>>>);

impl<Id> Default for WakeUps<Id> {
    fn default() -> Self {
        WakeUps(RefCell::default())
    }
}

impl<Id: Ord> WakeUps<Id> {
    /// Call it when a link has something to send, or has been closed. A link that is still being opened needs
    /// no wake-up: its task looks at the queue before it first waits.
    pub fn wake(&self, link: Id) {
        if let Some(wake_up) = self.0.borrow().get(&link) {
            wake_up.notify_one();
        }
    }

    pub(super) fn add(&self, link: Id) -> Rc<Notify> {
        let wake_up = Rc::new(Notify::new());
        let earlier = self.0.borrow_mut().insert(link, wake_up.clone());
        debug_assert!(earlier.is_none(), "a link has one task");
        wake_up
    }

    pub(super) fn remove(&self, link: Id) {
        self.0.borrow_mut().remove(&link);
    }
}
