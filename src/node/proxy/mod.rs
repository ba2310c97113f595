//! The proxy of a member or a sidecar. [`seawall_ha::proxy`] has its design, and decides all about a connection.
//!
//! | file | what it does |
//! |---|---|
//! | `state` | what the proxy's tasks share |
//! | `watching` | asks all members who the primary is |
//! | `upstream`, `renewing` | the way to one group, and the task that keeps the proxy registered there |
//! | `listening` | accepts clients |
//! | `client` | reads a client's requests, and sends its output |
//! | `link`, `attaching` | a client's link to a primary, and how it is opened |
//! | `dialling` | connections to members |
//! | `tasks` | how a shutdown stops the proxy |

mod attaching;
mod client;
mod dialling;
mod link;
mod listening;
mod renewing;
mod state;
pub(crate) mod tasks;
mod upstream;
mod watching;

use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_config::Config;
use seawall_engine::proxy::OwnFigures;
use seawall_ha::group::Address;
use seawall_runtime::Runtime;

use crate::listeners::{self, Listeners, Wanted};
use crate::shared::Shared;
use state::Proxy;

/// The port of a member that `proxy-to` names without one.
const DEFAULT_PORT: u16 = 6379;
/// How often a shutdown looks whether all clients are closed.
const POLL: Duration = Duration::from_millis(2);

/// What a proxy has before its tasks start.
pub(super) struct Opened<R: Runtime> {
    listeners: Listeners<R>,
    seeds: Vec<Address>,
}

/// The addresses of `proxy-port`, and those of `proxy-tls-port`. Fails if the proxy could not start.
pub(super) fn addresses<R: Runtime>(config: &Config) -> io::Result<[Vec<Wanted>; 2]> {
    config.proxy_conflict().map_or(Ok(()), |(_, reason)| Err(io::Error::other(reason)))?;
    seeds(config)?;
    let at = |port| listeners::addresses_at::<R>(config, port);
    Ok([at(config.proxy.port)?, at(config.proxy.tls_port)?])
}

fn seeds(config: &Config) -> io::Result<Vec<Address>> {
    let parse = |text: &String| {
        Address::parse(text, DEFAULT_PORT).map_err(|why| io::Error::other(format!("proxy-to: {why}")))
    };
    config.proxy.to.iter().map(parse).collect()
}

/// Opens the listeners. `None` if the node has no proxy.
pub(super) fn open<R: Runtime>(config: &Config) -> io::Result<Option<Opened<R>>> {
    let listeners = listening::open::<R>(config)?;
    config.proxy.is_enabled().then(|| Ok(Opened { listeners, seeds: seeds(config)? })).transpose()
}

/// Starts the tasks. The proxy does not wait for the data of its own node, since another member may be the primary.
pub(super) fn start<R: Runtime>(shared: &Rc<Shared<R>>, Opened { listeners, seeds }: Opened<R>) {
    shared.engine.borrow_mut().proxies.own = Some(OwnFigures::default());
    let proxy = Rc::new(Proxy::new(shared.clone(), seeds));
    R::spawn(watching::supervise(proxy.clone()));
    R::spawn(listening::run(proxy, listeners));
}

/// Closes the proxy's ports, and each client when none of its requests is in doubt. It gives up after `shutdown-timeout`.
pub(super) async fn stop<R: Runtime>(shared: &Shared<R>) {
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
