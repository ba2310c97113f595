//! Looks up host names. A name server that does not answer can block a thread for many seconds. So each
//! look-up has a separate thread, instead of one of the few that sync files, for which clients wait.
#![allow(clippy::disallowed_methods, reason = "src/runtime is where the operating system may be used")]

use std::io;
use std::net::{SocketAddr, ToSocketAddrs};

use tokio::sync::oneshot;

use super::pool;

/// The addresses of a host, with this port. If no thread can be started, lookups share one.
pub(super) async fn look_up(host: String, port: u16) -> io::Result<Vec<SocketAddr>> {
    let find = move || (host, port).to_socket_addrs().map(Iterator::collect);
    let (tell, told) = oneshot::channel();
    let own = find.clone();
    // An error means that the caller no longer waits for the result.
    let job = move || drop(tell.send(own()));
    match std::thread::Builder::new().name("seawall-names".into()).spawn(job) {
        Ok(_) => told.await.map_err(io::Error::other)?,
        Err(_) => pool::NAMES.run(find).await?,
    }
}
