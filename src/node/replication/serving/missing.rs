//! Tries the ports of replicas that have left while their primary was [stalled](stall). Writes wait meanwhile.
//! The port of each new replica is tried too, since a refusal means nothing if the port has never accepted a connection.

use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_engine::replication::stall;
use seawall_runtime::{Monotonic, Runtime};

use crate::peer::Peer;
use crate::shared::Shared;

/// The limit on one attempt, and the time between two. A replica that shuts down closes its link before its port.
const RETRY: Duration = Duration::from_millis(500);

/// When the ports may be tried again.
#[derive(Default)]
pub(crate) struct MissingReplicas {
    retry_at: Monotonic,
}

impl MissingReplicas {
    pub fn tick<R: Runtime>(&mut self, shared: &Rc<Shared<R>>) {
        let untried = stall::untried_replicas(&mut shared.engine.borrow_mut());
        untried.into_iter().for_each(|place| R::spawn(try_new(shared.clone(), place)));
        let missing = stall::missing_replicas(&shared.engine.borrow(), R::now());
        if !missing.is_empty() && R::now() >= self.retry_at {
            self.retry_at = R::now() + RETRY;
            missing.into_iter().for_each(|place| R::spawn(try_missing(shared.clone(), place)));
        }
    }
}

async fn try_new<R: Runtime>(shared: Rc<Shared<R>>, place: (String, u16)) {
    if connect(&shared, place.clone()).await.is_ok() {
        stall::note_reachable(&mut shared.engine.borrow_mut(), &place);
    }
}

async fn try_missing<R: Runtime>(shared: Rc<Shared<R>>, place: (String, u16)) {
    let tried_at = R::now();
    if connect(&shared, place.clone()).await.is_err_and(|e| e.kind() == io::ErrorKind::ConnectionRefused) {
        stall::note_stopped(&mut shared.engine.borrow_mut(), place, tried_at, R::now());
        shared.deliver();
    }
}

/// It sends nothing, so it needs neither a password nor TLS.
async fn connect<R: Runtime>(shared: &Rc<Shared<R>>, (host, port): (String, u16)) -> io::Result<()> {
    let (source, dialler) =
        (shared.engine.borrow().config.bind_source_addr.clone(), shared.tls.dialler(false));
    Peer { host, port, source, known: None, timeout: RETRY, dialler }.connect::<R>().await.map(drop)
}
