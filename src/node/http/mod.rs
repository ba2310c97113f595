//! The HTTP listener: health checks, metrics and the status page.
//!
//! It runs on the engine's thread, so a health check tests the event loop that serves clients, and the simulator can
//! compare each answer with the truth. What must hold:
//!
//! - No request changes anything, or makes the node open a connection.
//! - No answer has a key, a value, an argument or a password.
//! - Idle or slow connections cannot keep a health check out, and no number of requests costs much time.
//!
//! | file | what it does |
//! |---|---|
//! | `request`, `response` | the two formats |
//! | `routes` | what each path answers, and to whom |
//! | `status` | `/status.json` |
//! | `page/` | the status page |

mod request;
mod response;
mod routes;
mod status;

use std::cell::RefCell;
use std::collections::VecDeque;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_config::Config;
use seawall_engine::address_text;
use seawall_runtime::{Listener, Monotonic, Runtime, Stream};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::oneshot;
use tracing::{debug, info};

use super::listeners;
use super::shared::Shared;
use super::wire::{Service, Wire};
use request::Request;
use response::Response;
use routes::Routes;

/// The limit on a request's line and headers.
const REQUEST_BYTES_MAX: usize = 8 << 10;
/// The limit on a connection's life. It has one request.
const CONNECTION_TIME_MAX: Duration = Duration::from_secs(5);
/// The limit on connections lies between these. Only the minimum has file descriptors of its own.
const CONNECTIONS_MIN: usize = 16;
const CONNECTIONS_MAX: usize = 256;
/// At the limit a further connection waits until one ends, or until the oldest has had this time and is closed.
const GRACE_PERIOD: Duration = Duration::from_millis(500);
const RETRY: Duration = Duration::from_millis(10);
/// After the response, this much is read and dropped. Closing with unread input would reset the connection, and the
/// client might never see the response.
const DRAINED_BYTES_MAX: u64 = 256 << 10;

/// Opens the listeners of `http-port`.
pub(super) fn open<R: Runtime>(config: &Config) -> io::Result<Vec<R::Listener>> {
    let wanted = listeners::addresses_on::<R>(&config.http.bind, config.http.port);
    let opened = wanted.and_then(|wanted| listeners::open_tcp::<R>(&wanted, config.tcp_backlog));
    let opened =
        opened.map_err(|e| io::Error::new(e.kind(), format!("{e} (see http-port and http-bind)")))?;
    let scheme = if config.http.tls { "https" } else { "http" };
    for address in opened.iter().filter_map(|listener| listener.local_address().ok()) {
        info!("Status page, metrics and health checks: {scheme}://{}/", address_text(&address));
    }
    Ok(opened)
}

/// Serves these listeners until the node ends.
pub(super) fn start<R: Runtime>(shared: &Rc<Shared<R>>, listeners: Vec<R::Listener>) {
    if listeners.is_empty() {
        return;
    }
    let server = Rc::new(Server {
        routes: Routes::new(shared.clone()),
        shared: shared.clone(),
        open: RefCell::default(),
    });
    listeners.into_iter().for_each(|listener| R::spawn(server.clone().accept_all(listener)));
}

struct Server<R: Runtime> {
    shared: Rc<Shared<R>>,
    routes: Routes<R>,
    /// When each connection was admitted, the oldest first. Dropping the sender closes the connection.
    open: RefCell<VecDeque<(Monotonic, oneshot::Sender<()>)>>,
}

impl<R: Runtime> Server<R> {
    async fn accept_all(self: Rc<Self>, listener: R::Listener) {
        loop {
            match listener.accept().await {
                Ok(socket) => R::spawn(self.clone().serve(socket, self.admit().await)),
                // The most likely reason is a lack of file descriptors.
                Err(_) => R::sleep(RETRY).await,
            }
            // The connection is served, and the oldest is closed, before the next one comes.
            R::yield_now().await;
        }
    }

    /// Returns what tells a new connection that it has to end.
    async fn admit(&self) -> oneshot::Receiver<()> {
        while !self.make_room() {
            R::sleep(RETRY).await;
        }
        let (keep, evicted) = oneshot::channel();
        self.open.borrow_mut().push_back((R::now(), keep));
        evicted
    }

    /// False if the limit is reached, and no connection is old enough to be closed.
    fn make_room(&self) -> bool {
        let (limit, mut open) = (self.limit(), self.open.borrow_mut());
        open.retain(|(_, connection)| !connection.is_closed());
        while open.len() >= limit && open.front().is_some_and(|(since, _)| R::now() - *since >= GRACE_PERIOD)
        {
            open.pop_front();
        }
        open.len() < limit
    }

    /// Connections may use half of the file descriptors that clients leave.
    fn limit(&self) -> usize {
        let engine = self.shared.engine.borrow();
        let unused = (engine.config.maxclients as usize).saturating_sub(engine.sessions.len());
        (CONNECTIONS_MIN + unused / 2).min(CONNECTIONS_MAX)
    }

    async fn serve(self: Rc<Self>, socket: R::Stream, evicted: oneshot::Receiver<()>) {
        let ended = tokio::select! {
            biased;
            ended = R::timeout(CONNECTION_TIME_MAX, self.exchange(socket)) => ended.flatten(),
            _ = evicted => Err(io::Error::other("too many connections")),
        };
        ended.unwrap_or_else(|e| debug!("An HTTP connection has ended: {e}"));
    }

    async fn exchange(&self, socket: R::Stream) -> io::Result<()> {
        let mut wire = self.wire(socket).await?;
        let response = match read(&mut wire).await? {
            Ok(request) => self
                .routes
                .answer(&request, wire.addresses()?)
                .await
                .encode(request.wants_body, R::wall_clock()),
            Err(refusal) => refusal.encode(true, R::wall_clock()),
        };
        wire.write_all(&response).await?;
        wire.shutdown().await?;
        let (mut rest, mut dropped) = (wire.take(DRAINED_BYTES_MAX), [0; 1024]);
        while rest.read(&mut dropped).await? > 0 {}
        Ok(())
    }

    async fn wire(&self, socket: R::Stream) -> io::Result<Wire<R::Stream>> {
        let _ = socket.set_nodelay(true);
        if !self.shared.engine.borrow().config.http.tls {
            return Ok(Wire::plain(socket));
        }
        self.shared.accept_tls(socket, Service::Http).await.ok_or(io::ErrorKind::InvalidData.into())
    }
}

/// Reads a request, or finds the response that refuses it.
async fn read(wire: &mut Wire<impl Stream>) -> io::Result<Result<Request, Response>> {
    let (mut buffer, mut filled) = (vec![0; REQUEST_BYTES_MAX], 0);
    while filled < buffer.len() {
        match wire.read(&mut buffer[filled..]).await? {
            0 => return Err(io::ErrorKind::UnexpectedEof.into()),
            count => filled += count,
        }
        if let Some(outcome) = Request::parse(&buffer[..filled]).transpose() {
            return Ok(outcome);
        }
    }
    Ok(Err(Response::line(431, &format!("A request may have {REQUEST_BYTES_MAX} bytes."))))
}
