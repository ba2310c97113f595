//! The task of a link: a connection on which a state machine exchanges messages with another server.
//!
//! The state machine never waits for a socket. It puts messages into the link's [`SendQueue`], and the node wakes
//! the task ([`WakeUps`]). The task sends and reads at the same time, so two nodes that both send cannot block each
//! other. A link that has ended is not opened again: the state machine asks for a new one.
//!
//! What the bytes mean, and the limits on them, are the [`Protocol`]'s.

use std::cell::RefMut;
use std::convert::Infallible;
use std::future::poll_fn;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::BytesMut;
use bytes::buf::Limit;
use seawall_base::send_queue::SendQueue;
use seawall_runtime::{Address, Runtime, Stream};
use tokio::io::{AsyncReadExt, AsyncWrite};
use tokio::sync::Notify;

use super::Peer;
use super::connection::read;
use super::wake_ups::WakeUps;
use crate::shared::Shared;
use crate::wire::Wire;

/// The limit on opening a connection, not counting the lookup of its host.
const CONNECT_MAX: Duration = Duration::from_secs(1);

/// One link's side of a state machine.
pub(crate) trait Protocol<R: Runtime> {
    /// The number of a link. It is never used again.
    type Id: Ord + Copy;

    /// The number of this link.
    fn id(&self) -> Self::Id;

    /// Where the tasks of this protocol's links are woken.
    fn wake_ups(shared: &Shared<R>) -> &WakeUps<Self::Id>;

    /// What waits to be sent. `None` if the state machine has closed the link, which ends the task.
    fn queue<'a>(&self, shared: &'a Shared<R>) -> Option<RefMut<'a, SendQueue>>;

    /// A link that this node has dialled is open.
    fn on_open(&mut self, shared: &Rc<Shared<R>>, ends: Ends);

    /// Bytes have arrived, or the socket has taken a part of a message.
    fn on_progress(&self, _shared: &Shared<R>) {}

    /// A write has failed. If this returns `Ok`, the link lasts until a read fails too.
    fn on_write_error(&self, error: io::Error) -> io::Result<()> {
        Err(error)
    }

    /// The room for the rest of a large message. A read into it takes the place of [`Protocol::feed`].
    fn room(&mut self) -> Option<Limit<&mut BytesMut>> {
        None
    }

    /// Keeps bytes that have arrived. They are in the buffer that all connections share, so nothing else may run.
    fn feed(&mut self, bytes: &[u8]) -> io::Result<()>;

    /// Gives the state machine the messages that are complete after a [`Protocol::feed`] of `fed_bytes`.
    async fn on_input(&mut self, shared: &Rc<Shared<R>>, fed_bytes: usize) -> io::Result<()>;

    /// The link has ended, or could not be opened. The state machine may have closed it itself.
    fn on_end(self, shared: &Rc<Shared<R>>, why: io::Error);
}

/// Where a link is dialled.
pub(crate) struct Destination {
    /// A host name or IP address.
    pub host: String,
    /// The TCP port.
    pub port: u16,
    /// An IP address at which the host was found before. It is used if the name server does not answer in time.
    pub known: Option<IpAddr>,
    /// Whether TLS is used.
    pub uses_tls: bool,
}

/// The IP addresses of a connection.
#[derive(Clone, Copy)]
pub(crate) struct Ends {
    /// That of this node.
    pub local: IpAddr,
    /// That of the other server.
    pub remote: IpAddr,
}

impl Ends {
    /// Fails if the connection has been reset already.
    pub fn of(stream: &Wire<impl Stream>) -> io::Result<Ends> {
        match stream.addresses()? {
            (Address::Ip(remote), Address::Ip(local)) => Ok(Ends { local: local.ip(), remote: remote.ip() }),
            _ => Err(io::ErrorKind::Unsupported.into()),
        }
    }
}

/// Opens a link, and serves it until it ends.
pub(crate) async fn dial<R: Runtime>(
    shared: Rc<Shared<R>>,
    destination: Destination,
    protocol: impl Protocol<R>,
) {
    dial_at(shared, destination, Vec::new(), protocol).await;
}

/// [`dial`] for a caller that has looked up the host.
pub(crate) async fn dial_at<R: Runtime>(
    shared: Rc<Shared<R>>,
    destination: Destination,
    addresses: Vec<SocketAddr>,
    mut protocol: impl Protocol<R>,
) {
    // Opening needs more state than serving, and the task would keep room for it.
    match Box::pin(connect(&shared, destination, addresses)).await {
        Ok((stream, ends)) => {
            protocol.on_open(&shared, ends);
            serve(&shared, stream, protocol).await;
        }
        Err(why) => protocol.on_end(&shared, why),
    }
}

async fn connect<R: Runtime>(
    shared: &Shared<R>,
    Destination { host, port, known, uses_tls }: Destination,
    addresses: Vec<SocketAddr>,
) -> io::Result<(Wire<R::Stream>, Ends)> {
    let source = shared.engine.borrow().config.bind_source_addr.clone();
    let dialler = shared.tls.dialler(uses_tls);
    let stream =
        Peer { host, port, source, known, timeout: CONNECT_MAX, dialler }.wire::<R>(addresses).await?;
    let ends = Ends::of(&stream)?;
    Ok((stream, ends))
}

/// Serves a link that is open until it ends.
pub(crate) async fn serve<R: Runtime, P: Protocol<R>>(
    shared: &Rc<Shared<R>>,
    stream: Wire<R::Stream>,
    mut protocol: P,
) {
    let wake_up = P::wake_ups(shared).add(protocol.id());
    let Err(why) = Task { shared, stream, protocol: &mut protocol }.run(&wake_up).await;
    P::wake_ups(shared).remove(protocol.id());
    protocol.on_end(shared, why);
}

struct Task<'a, R: Runtime, P> {
    shared: &'a Rc<Shared<R>>,
    stream: Wire<R::Stream>,
    protocol: &'a mut P,
}

impl<R: Runtime, P: Protocol<R>> Task<'_, R, P> {
    async fn run(&mut self, wake_up: &Notify) -> io::Result<Infallible> {
        loop {
            tokio::select! {
                biased;
                () = wake_up.notified() => {}
                fed = poll_fn(|cx| self.poll(cx)) => self.protocol.on_input(self.shared, fed?).await?,
            }
        }
    }

    /// Sends what the socket takes. Ready when bytes have arrived, with their number.
    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<usize>> {
        self.send(cx)?;
        let length = ready!(self.receive(cx))?;
        self.protocol.on_progress(self.shared);
        Poll::Ready(Ok(length))
    }

    fn receive(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<usize>> {
        if let Some(mut room) = self.protocol.room() {
            let length = ready!(pin!(self.stream.read_buf(&mut room)).poll(cx))?;
            return Poll::Ready(if length > 0 {
                Ok(length)
            } else {
                Err(io::ErrorKind::UnexpectedEof.into())
            });
        }
        let input = &mut self.shared.scratch.borrow_mut().input;
        let length = ready!(read(&mut self.stream, input, cx))?;
        Poll::Ready(self.protocol.feed(&input[..length]).map(|()| length))
    }

    fn send(&mut self, cx: &mut Context<'_>) -> io::Result<()> {
        let mut queue = self.protocol.queue(self.shared).ok_or(io::ErrorKind::ConnectionAborted)?;
        let written = write(&mut self.stream, &mut queue, cx);
        drop(queue);
        if written.or_else(|e| self.protocol.on_write_error(e).map(|()| false))? {
            self.protocol.on_progress(self.shared);
        }
        Ok(())
    }
}

/// Writes until the socket takes no more. Returns whether it took a part of a message only. That shows that the other
/// end reads, while small messages fit into the socket's buffer even if it is dead.
fn write(stream: &mut Wire<impl Stream>, queue: &mut SendQueue, cx: &mut Context<'_>) -> io::Result<bool> {
    let mut has_sent_part = false;
    while let Some(bytes) = queue.unsent() {
        let Poll::Ready(sent) = Pin::new(&mut *stream).poll_write(cx, bytes)? else { break };
        has_sent_part |= sent < bytes.len();
        queue.note_sent(sent);
    }
    Ok(has_sent_part)
}
