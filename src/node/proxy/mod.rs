//! The proxy of a member or a sidecar. [`seawall_ha::proxy`] has its design, and decides all about a connection.
//!
//! | file | what it does |
//! |---|---|
//! | `state` | what the proxy's tasks share |
//! | `watching` | asks all members who the primary is |
//! | `upstream`, `renewing` | the way to one group, and the task that keeps the proxy registered there |
//! | `opening`, `listening` | its addresses; accepts clients |
//! | `client`, `socket`, `timer` | reads a client's requests, and sends its output |
//! | `link`, `attaching` | a client's link to a primary, and how it is opened |
//! | `dialling` | connections to members |
//! | `stopping`, `tasks` | how a shutdown stops the proxy |

mod attaching;
mod client;
mod dialling;
mod link;
mod listening;
pub(crate) mod opening;
mod renewing;
mod socket;
mod state;
pub(crate) mod stopping;
pub(crate) mod tasks;
mod timer;
mod upstream;
mod watching;

use std::io;
use std::rc::Rc;

use seawall_config::Config;
use seawall_engine::proxy::OwnFigures;
use seawall_ha::group::Address;
use seawall_runtime::Runtime;

use crate::listeners::Listeners;
use crate::shared::Shared;
use state::Proxy;

/// What a proxy has before its tasks start.
pub(super) struct Opened<R: Runtime> {
    listeners: Listeners<R>,
    seeds: Vec<Address>,
}

/// Opens the listeners. `None` if the node has no proxy.
pub(super) fn open<R: Runtime>(config: &Config) -> io::Result<Option<Opened<R>>> {
    let listeners = opening::open::<R>(config)?;
    config.proxy.is_enabled().then(|| Ok(Opened { listeners, seeds: opening::seeds(config)? })).transpose()
}

/// Starts the tasks. The proxy does not wait for the data of its own node, since another member may be the primary.
pub(super) fn start<R: Runtime>(shared: &Rc<Shared<R>>, Opened { listeners, seeds }: Opened<R>) {
    shared.engine.borrow_mut().proxies.own = Some(OwnFigures::default());
    let proxy = Rc::new(Proxy::new(shared.clone(), seeds));
    R::spawn(watching::supervise(proxy.clone()));
    R::spawn(listening::run(proxy, listeners));
}
