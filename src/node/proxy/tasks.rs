//! How a shutdown stops the proxy, and lets it go on after an abort.

use std::cell::Cell;

use tokio::sync::Notify;

#[derive(Default)]
pub(crate) struct ProxyTasks {
    is_stopping: Cell<bool>,
    changed: Notify,
}

impl ProxyTasks {
    #[inline]
    pub fn is_stopping(&self) -> bool {
        self.is_stopping.get()
    }

    pub fn set_stopping(&self, is_stopping: bool) {
        self.is_stopping.set(is_stopping);
        self.changed.notify_waiters();
    }

    /// Waits until the proxy is stopping, or until it is not.
    pub async fn until_stopping(&self, is_stopping: bool) {
        while self.is_stopping() != is_stopping {
            self.changed.notified().await;
        }
    }
}
