//! The handshake of TLS. A signature takes as long as thousands of requests, so it is made outside the event
//! loop.

use std::io::{self, ErrorKind, Read};
use std::net::IpAddr;
use std::sync::Arc;

use rustls::server::{Accepted, Acceptor};
use rustls::{Connection, HandshakeKind, ServerConfig};
use seawall_runtime::{Runtime, Stream};
use seawall_tls::{Certificate, Clock, NameHider};
use tokio::io::AsyncWriteExt;

use super::handshake_queue::HandshakeQueue;
use super::{Wire, failure};

/// The handshake of a connection that another program has opened. It gets no thread before its greeting is
/// complete.
pub(super) async fn accept<R: Runtime>(
    mut socket: R::Stream,
    from: IpAddr,
    config: Arc<ServerConfig>,
    queue: &HandshakeQueue,
) -> io::Result<Wire<R::Stream>> {
    std::future::poll_fn(|cx| socket.poll_readable(cx)).await?;
    let greeting = Box::pin(greeting(&socket)).await?;
    let answered = queue.sign_for::<R, _>(from, move || {
        greeting.into_connection(config).map(|new| Box::new(new.into())).map_err(Box::new)
    });
    let session: Box<Connection> = answered.await?.map_err(|refusal| refuse(&socket, *refusal))?;
    // A resumption needs no signature, so its address does not owe one while it is unfinished.
    let is_resumed = session.handshake_kind() == Some(HandshakeKind::Resumed);
    if is_resumed {
        queue.give_credit(from);
    }
    let session = complete::<R>(&mut socket, session, queue).await?;
    if !is_resumed {
        queue.give_credit(from);
    }
    check_resumed(&session, Clock(R::wall_clock)).map_err(|e| failure(e.into()))?;
    Ok(Wire::encrypted(socket, *session))
}

async fn greeting(socket: &impl Stream) -> io::Result<Box<Accepted>> {
    let (mut acceptor, mut hider) = (Acceptor::default(), NameHider::default());
    loop {
        receive(socket, Some(&mut hider), |bytes| acceptor.read_tls(bytes)).await?;
        if let Some(greeting) = acceptor.accept().map_err(|refusal| refuse(socket, refusal))? {
            return Ok(Box::new(greeting));
        }
    }
}

fn refuse(
    socket: &impl Stream,
    (error, mut alert): (rustls::Error, rustls::server::AcceptedAlert),
) -> io::Error {
    if error == rustls::InvalidMessage::InvalidContentType.into() {
        // It would take an alert for a reply.
        return io::Error::other("the client does not use TLS");
    }
    let mut bytes = Vec::new();
    let _ = alert.write_all(&mut bytes).and_then(|()| socket.try_write(&bytes));
    failure(error)
}

/// Each resumption gives a new ticket, so a client could outlast its certificate.
fn check_resumed(session: &Connection, clock: Clock) -> Result<(), rustls::CertificateError> {
    match (session.handshake_kind(), session.peer_certificates()) {
        (Some(HandshakeKind::Resumed), Some([leaf, ..])) => {
            Certificate::parse(leaf)?.check_time(clock.read())
        }
        _ => Ok(()),
    }
}

/// Exchanges messages until the handshake is over.
pub(super) async fn complete<R: Runtime>(
    socket: &mut R::Stream,
    mut session: Box<Connection>,
    queue: &HandshakeQueue,
) -> io::Result<Box<Connection>> {
    send(socket, &mut session).await?;
    // A client that was asked for another kind of key sends its greeting again.
    let greets_again = session.handshake_kind() == Some(HandshakeKind::FullWithHelloRetryRequest);
    let mut hider = greets_again.then(NameHider::default);
    while session.is_handshaking() {
        receive(socket, hider.as_mut(), |bytes| session.read_tls(bytes)).await?;
        let outcome;
        (session, outcome) = queue.compute::<R, _>(move || process(session)).await?;
        // After an error this is the alert that tells the other end why.
        let sent = send(socket, &mut session).await;
        outcome.map_err(failure).and(sent)?;
    }
    Ok(session)
}

fn process(mut session: Box<Connection>) -> (Box<Connection>, Result<(), rustls::Error>) {
    let outcome = session.process_new_packets().map(drop);
    (session, outcome)
}

async fn send(socket: &mut impl Stream, session: &mut Connection) -> io::Result<()> {
    let mut bytes = Vec::new();
    while session.wants_write() {
        session.write_tls(&mut bytes)?;
    }
    socket.write_all(&bytes).await
}

/// Waits until `read` has got some bytes.
async fn receive(
    socket: &impl Stream,
    mut hider: Option<&mut NameHider>,
    mut read: impl FnMut(&mut dyn Read) -> io::Result<usize>,
) -> io::Result<()> {
    loop {
        std::future::poll_fn(|cx| socket.poll_readable(cx)).await?;
        match read(&mut Socket { stream: socket, hider: hider.as_deref_mut() }) {
            Ok(0) => return Err(ErrorKind::UnexpectedEof.into()),
            Err(e) if e.kind() == ErrorKind::WouldBlock => {}
            other => return other.map(drop),
        }
    }
}

struct Socket<'a, S> {
    stream: &'a S,
    hider: Option<&'a mut NameHider>,
}

impl<S: Stream> Read for Socket<'_, S> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.stream.try_read(buffer)?;
        if let Some(hider) = &mut self.hider {
            hider.hide(&mut buffer[..count]);
        }
        Ok(count)
    }
}
