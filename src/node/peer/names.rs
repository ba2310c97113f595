//! The last addresses of host names, for links that must open within a short time.
//!
//! A lookup runs in a task of its own. So it ends even if it takes longer than each attempt to connect may.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::rc::Rc;
use std::time::Duration;

use seawall_base::sometimes;
use seawall_runtime::Runtime;
use tokio::sync::Notify;

use super::opening::LOOKUP_MAX;

/// All names that were looked up.
#[derive(Default)]
pub(crate) struct Names(RefCell<BTreeMap<(String, u16), Rc<Name>>>);

#[derive(Default)]
struct Name {
    state: RefCell<State>,
    answered: Notify,
}

#[derive(Default)]
struct State {
    is_asked: bool,
    addresses: Vec<SocketAddr>,
    error: String,
}

impl Names {
    /// The addresses of a host. If the name server fails or takes longer than `wait`, they are the last known ones.
    pub async fn look_up<R: Runtime>(
        &self,
        host: &str,
        port: u16,
        wait: Duration,
    ) -> io::Result<Vec<SocketAddr>> {
        if let Ok(ip) = host.parse::<IpAddr>() {
            return Ok(vec![SocketAddr::new(ip, port)]);
        }
        let name = self.0.borrow_mut().entry((host.to_owned(), port)).or_default().clone();
        if !std::mem::replace(&mut name.state.borrow_mut().is_asked, true) {
            R::spawn(ask::<R>(name.clone(), host.to_owned(), port));
        }
        let wait = if name.state.borrow().addresses.is_empty() { LOOKUP_MAX } else { wait };
        let is_late = R::timeout(wait, name.answered.notified()).await.is_err();
        sometimes!("group: last known address is dialled", is_late);
        let State { addresses, error, .. } = &*name.state.borrow();
        if addresses.is_empty() { Err(io::Error::other(error.clone())) } else { Ok(addresses.clone()) }
    }
}

async fn ask<R: Runtime>(name: Rc<Name>, host: String, port: u16) {
    let found = R::timeout(LOOKUP_MAX, R::resolve(host, port)).await.flatten();
    let mut state = name.state.borrow_mut();
    match found {
        Ok(addresses) => state.addresses = addresses,
        Err(error) => state.error = error.to_string(),
    }
    state.is_asked = false;
    name.answered.notify_waiters();
}
