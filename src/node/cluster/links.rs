//! The connections of the bus. Each has a task that sends what the state machine has queued, and passes on the
//! messages that arrive.

use std::io;
use std::net::IpAddr;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tracing::{debug, warn};

use super::{settle, thaw, with};
use crate::cluster::{Link, LinkId, TICK, message};
use crate::node::clock::now;
use crate::node::peer::Peer;
use crate::node::shared::Shared;
use crate::node::wire::{Service, Wire};
use crate::runtime::{Address, Listener, Runtime, Stream};

/// The limit on opening a connection.
const CONNECT_MAX: Duration = Duration::from_secs(1);
/// A larger input buffer is freed when most of it is empty.
const KEPT_BYTES: usize = 8 << 10;

pub(super) fn wake<R: Runtime>(shared: &Shared<R>, link: LinkId) {
    if let Some(waker) = shared.bus.links.borrow_mut().remove(&link) {
        waker.wake();
    }
}

pub(super) async fn accept_all<R: Runtime>(shared: Rc<Shared<R>>, listener: R::Listener) {
    loop {
        match listener.accept().await {
            Ok(stream) => {
                R::spawn(admit(shared.clone(), stream));
                // The limit on links applies before the next one takes a descriptor.
                R::yield_now().await;
            }
            Err(e) => {
                warn!("Error accepting cluster node: {e}");
                R::sleep(TICK).await;
            }
        }
    }
}

async fn admit<R: Runtime>(shared: Rc<Shared<R>>, socket: R::Stream) {
    let _ = socket.set_nodelay(true);
    let uses_tls = shared.engine.borrow().config.cluster.tls;
    let stream =
        if uses_tls { shared.accept_tls(socket, Service::Bus).await } else { Some(Wire::plain(socket)) };
    let Some(stream) = stream else { return };
    let Some((local, remote)) = ends(&stream) else { return };
    if let Some(link) = with(&shared, |cluster| cluster.accepted(local, remote)) {
        serve(&shared, link, stream).await;
        with(&shared, |cluster| cluster.close(link));
    }
}

pub(super) async fn open<R: Runtime>(shared: Rc<Shared<R>>, link: LinkId, host: String, port: u16) {
    let source = shared.engine.borrow().config.bind_source_addr.clone();
    let dialler = shared.tls.dialler(shared.engine.borrow().config.cluster.tls);
    let peer = Peer { host, port, source, known: None, timeout: CONNECT_MAX, dialler };
    if let Ok(stream) = peer.wire::<R>().await
        && let Some((local, remote)) = ends(&stream)
    {
        with(&shared, |cluster| cluster.opened(link, local, remote));
        serve(&shared, link, stream).await;
    }
    with(&shared, |cluster| cluster.close(link));
}

/// The local and the remote address.
fn ends(stream: &Wire<impl Stream>) -> Option<(IpAddr, IpAddr)> {
    match stream.addresses() {
        Ok((Address::Ip(remote), Address::Ip(local))) => {
            Some((local.ip().to_canonical(), remote.ip().to_canonical()))
        }
        _ => None,
    }
}

async fn serve<R: Runtime>(shared: &Rc<Shared<R>>, link: LinkId, stream: Wire<R::Stream>) {
    let Err(why) = Line { shared, link, stream, input: Vec::new() }.run().await;
    debug!("A link of the cluster bus has ended: {why}");
    shared.bus.links.borrow_mut().remove(&link);
}

struct Line<'a, R: Runtime> {
    shared: &'a Rc<Shared<R>>,
    link: LinkId,
    stream: Wire<R::Stream>,
    /// It grows with the bytes that arrive, not with the lengths that they announce.
    input: Vec<u8>,
}

impl<R: Runtime> Line<'_, R> {
    async fn run(&mut self) -> io::Result<std::convert::Infallible> {
        loop {
            let length = std::future::poll_fn(|cx| self.poll(cx)).await?;
            thaw(self.shared).await;
            self.pass_messages()?;
            if length > KEPT_BYTES {
                R::yield_now().await;
            }
        }
    }

    /// Sends what it can. Ready when bytes have arrived.
    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<usize>> {
        let mut engine = self.shared.engine.borrow_mut();
        let link = engine.cluster.as_mut().and_then(|cluster| cluster.links.get_mut(&self.link));
        let link = link.ok_or(io::ErrorKind::ConnectionAborted)?;
        self.shared.bus.links.borrow_mut().insert(self.link, cx.waker().clone());
        self.send(link, cx)?;
        let length = ready!(self.poll_read(cx))?;
        link.note_progress(R::now());
        Poll::Ready(Ok(length))
    }

    fn send(&mut self, link: &mut Link, cx: &mut Context<'_>) -> io::Result<()> {
        while let Some(bytes) = link.unsent() {
            let Poll::Ready(sent) = Pin::new(&mut self.stream).poll_write(cx, bytes)? else { break };
            if sent < bytes.len() {
                link.note_progress(R::now());
            }
            link.note_sent(sent);
        }
        Ok(())
    }

    fn poll_read(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<usize>> {
        let mut scratch = self.shared.scratch.borrow_mut();
        let mut buffer = ReadBuf::new(&mut scratch.input);
        ready!(Pin::new(&mut self.stream).poll_read(cx, &mut buffer))?;
        self.input.try_reserve(buffer.filled().len()).map_err(|_| io::ErrorKind::OutOfMemory)?;
        self.input.extend_from_slice(buffer.filled());
        Poll::Ready(
            Some(buffer.filled().len())
                .filter(|length| *length > 0)
                .ok_or(io::ErrorKind::UnexpectedEof.into()),
        )
    }

    fn pass_messages(&mut self) -> io::Result<()> {
        let mut rest = &self.input[..];
        while let Some(bytes) =
            message::length(rest).map_err(not_bus)?.and_then(|length| rest.split_off(..length))
        {
            self.shared.engine.borrow_mut().take_bus_message(self.link, bytes, now::<R>());
            settle(self.shared);
        }
        self.input.drain(..self.input.len() - rest.len());
        if self.input.len() < self.input.capacity() / 4 {
            self.input.shrink_to(KEPT_BYTES);
        }
        self.note_input();
        Ok(())
    }

    fn note_input(&self) {
        let mut engine = self.shared.engine.borrow_mut();
        let Some(cluster) = &mut engine.cluster else { return };
        cluster.note_input(self.link, &self.input);
        if cluster.has_effects() {
            drop(engine);
            settle(self.shared);
        }
    }
}

fn not_bus(_: message::NotBus) -> io::Error {
    warn!("Bad message length or signature received on the cluster bus. Clients must use the client port");
    io::ErrorKind::InvalidData.into()
}
