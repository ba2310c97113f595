//! A switch that ends the task of a listener when CONFIG SET changes the addresses.

use tokio::sync::Notify;

/// Stops the task of a listener and closes the listener. It is used once. Each `Notify` has one waiter, and
/// keeps a notification that comes before the wait.
#[derive(Debug, Default)]
pub(super) struct Switch {
    off: Notify,
    closed: Notify,
}

impl Switch {
    /// Stops the task and waits until the listener's address is free.
    pub async fn turn_off(&self) {
        self.off.notify_one();
        self.closed.notified().await;
    }

    /// Waits until the task must stop.
    pub async fn turned_off(&self) {
        self.off.notified().await;
    }

    /// Called when the listener is closed.
    pub fn report_closed(&self) {
        self.closed.notify_one();
    }
}
