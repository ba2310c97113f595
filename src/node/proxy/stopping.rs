//! The proxy's part of a shutdown.

use std::time::Duration;

use seawall_runtime::Runtime;

use crate::shared::Shared;

/// How often a shutdown looks whether all clients are closed.
const POLL: Duration = Duration::from_millis(2);

/// Closes the proxy's ports, and each client when none of its requests is in doubt. It gives up after `shutdown-timeout`.
pub(crate) async fn stop<R: Runtime>(shared: &Shared<R>) {
    let deadline =
        R::now() + Duration::from_secs(shared.engine.borrow().config.shutdown_timeout_seconds.into());
    let is_waiting = || {
        let engine = shared.engine.borrow();
        // A primary that found no successor has paused the writes for which it would wait.
        engine.proxies.own.is_some_and(|it| it.clients > 0)
            && engine.shutdown.is_under_way()
            && !engine.is_serving_group()
    };
    shared.proxy.set_stopping(shared.engine.borrow().shutdown.is_under_way());
    while is_waiting() && R::now() < deadline {
        R::sleep(POLL).await;
    }
}
