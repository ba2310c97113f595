//! Connections of a sentinel. Each has a task that sends what the state machine has given it, and passes on
//! the replies.

use std::io;
use std::net::IpAddr;
use std::rc::Rc;
use std::task::{Poll, ready};
use std::time::Duration;

use super::outside::Line;
use super::with;
use crate::node::peer::{Connection, Peer};
use crate::node::shared::Shared;
use crate::protocol::client::{DecodeLimits, Decoder};
use crate::runtime::{Address, Runtime};
use crate::sentinel::link::ConnectionId;

/// The limit on opening a connection, not counting the lookup of its host.
const CONNECT_MAX: Duration = Duration::from_secs(1);
/// No reply that a sentinel expects is larger.
const LIMITS: DecodeLimits = DecodeLimits { depth_max: 8, bulk_bytes_max: 16 << 20, elements_max: 1 << 16 };

/// Opens a connection, and serves it until it ends.
pub(super) fn open<R: Runtime>(
    shared: &Rc<Shared<R>>,
    connection: ConnectionId,
    (host, port, known): (String, u16, Option<IpAddr>),
) {
    let line = shared.sentinel.links.add(connection);
    let shared = shared.clone();
    R::spawn(async move {
        let source = shared.engine.borrow().config.bind_source_addr.clone();
        let dialler = shared.tls.dialler(shared.engine.borrow().config.tls.replication);
        let peer = Peer { host, port, source, known, timeout: CONNECT_MAX, dialler };
        let ended = match peer.connect::<R>().await {
            Ok(stream) => serve(&shared, connection, stream, &line).await,
            Err(e) => e,
        };
        if !line.is_closed.get() {
            shared.sentinel.links.close(connection);
            with(&shared, |sentinel, now| sentinel.closed(connection, &ended, now));
        }
    });
}

/// Passes on requests and replies until the connection ends. Returns why.
async fn serve<R: Runtime>(
    shared: &Rc<Shared<R>>,
    connection: ConnectionId,
    mut stream: Connection<R>,
    line: &Line,
) -> io::Error {
    let (remote, local) = match stream.addresses() {
        Ok((Address::Ip(remote), Address::Ip(local))) => (remote.ip(), local.ip()),
        Ok(_) => return io::ErrorKind::Unsupported.into(),
        Err(e) => return e,
    };
    if line.is_closed.get() {
        return io::ErrorKind::Interrupted.into();
    }
    with(shared, |sentinel, now| sentinel.opened(connection, local, remote, now));
    let mut decoder = Decoder::new(LIMITS);
    loop {
        let filled = std::future::poll_fn(|cx| {
            if line.is_closed.get() {
                return Poll::Ready(Err(io::ErrorKind::Interrupted.into()));
            }
            line.waker.replace(Some(cx.waker().clone()));
            let unsent = line.unsent.take();
            if !unsent.is_empty() {
                stream.report(&unsent);
            }
            let input = &mut shared.scratch.borrow_mut().input;
            let length = ready!(stream.poll_read(input, cx))?;
            decoder.feed(&input[..length]);
            Poll::Ready(Ok(()))
        });
        if let Err(e) = filled.await {
            return e;
        }
        loop {
            match decoder.next() {
                Ok(Some(value)) => with(shared, |sentinel, now| sentinel.received(connection, value, now)),
                Ok(None) => break,
                Err(e) => return io::Error::new(io::ErrorKind::InvalidData, e.to_string()),
            }
            if line.is_closed.get() {
                return io::ErrorKind::Interrupted.into();
            }
        }
    }
}
