//! The addresses behind a service, as Kubernetes keeps them.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard};

/// A set of addresses that changes while clients use it. Clones share it.
#[derive(Clone, Debug)]
pub struct Endpoints(Arc<Mutex<BTreeSet<SocketAddr>>>);

impl Endpoints {
    /// A service with these addresses.
    pub fn new(all: impl IntoIterator<Item = SocketAddr>) -> Endpoints {
        Endpoints(Arc::new(Mutex::new(all.into_iter().collect())))
    }

    /// The current addresses, in order.
    pub fn all(&self) -> Vec<SocketAddr> {
        self.lock().iter().copied().collect()
    }

    /// The address that the client with this number reaches; `None` if there is none.
    pub fn pick(&self, client: usize) -> Option<SocketAddr> {
        self.lock().iter().cycle().nth(client).copied()
    }

    /// Adds or removes an address.
    pub fn set(&self, address: SocketAddr, is_there: bool) {
        if is_there {
            self.lock().insert(address);
        } else {
            self.lock().remove(&address);
        }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeSet<SocketAddr>> {
        self.0.lock().expect("no thread panics while it holds the addresses")
    }
}
