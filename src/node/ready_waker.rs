//! For a task that serves many connections, and has to know which of them are ready.

use std::sync::Arc;
use std::task::{Wake, Waker};

use seawall_engine::session::SessionHandle;
use tokio::sync::mpsc::UnboundedSender;

struct ReadyWaker {
    client: SessionHandle,
    ready: UnboundedSender<SessionHandle>,
}

impl Wake for ReadyWaker {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        let _ = self.ready.send(self.client);
    }
}

/// A waker that adds the client to this queue.
pub(crate) fn ready_waker(client: SessionHandle, ready: UnboundedSender<SessionHandle>) -> Waker {
    Arc::new(ReadyWaker { client, ready }).into()
}
