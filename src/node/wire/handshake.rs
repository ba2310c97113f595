//! The handshake of TLS. A signature takes as long as thousands of requests, so it is made outside the event loop.

use std::io::{self, ErrorKind, Read};
use std::net::IpAddr;
use std::sync::Arc;

use rustls::server::{Accepted, Acceptor};
use rustls::{Connection, HandshakeKind, ServerConfig};
use tokio::io::AsyncWriteExt;

use super::Wire;
use super::lobby::Lobby;
use crate::runtime::{Runtime, Stream};
use crate::tls::{Certificate, Clock};

/// The handshake of a connection that another program has opened. It gets no thread before its greeting is complete.
pub(super) async fn accept<R: Runtime>(
    mut socket: R::Stream,
    from: IpAddr,
    config: Arc<ServerConfig>,
    lobby: &Lobby,
) -> io::Result<Wire<R::Stream>> {
    std::future::poll_fn(|cx| socket.poll_readable(cx)).await?;
    let greeting = Box::pin(greeting(&socket)).await?;
    let answered = lobby.sign_for::<R, _>(from, move || {
        greeting.into_connection(config).map(|new| Box::new(new.into())).map_err(Box::new)
    });
    let session = answered.await?.map_err(|refusal| refuse(&socket, *refusal))?;
    let session = complete::<R>(&mut socket, session, lobby).await?;
    lobby.note_completed(from);
    check_resumed(&session, Clock(R::wall_clock)).map_err(|e| io::Error::other(rustls::Error::from(e)))?;
    Ok(Wire::encrypted(socket, *session))
}

async fn greeting(socket: &impl Stream) -> io::Result<Box<Accepted>> {
    let mut acceptor = Acceptor::default();
    loop {
        receive(socket, |bytes| acceptor.read_tls(bytes)).await?;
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
    io::Error::other(error)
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
    lobby: &Lobby,
) -> io::Result<Box<Connection>> {
    send(socket, &mut session).await?;
    while session.is_handshaking() {
        receive(socket, |bytes| session.read_tls(bytes)).await?;
        let outcome;
        (session, outcome) = lobby.compute::<R, _>(move || process(session)).await?;
        // After an error this is the alert that tells the other end why.
        let sent = send(socket, &mut session).await;
        outcome.map_err(io::Error::other).and(sent)?;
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
    mut read: impl FnMut(&mut dyn Read) -> io::Result<usize>,
) -> io::Result<()> {
    loop {
        std::future::poll_fn(|cx| socket.poll_readable(cx)).await?;
        match read(&mut Socket(socket)) {
            Ok(0) => return Err(ErrorKind::UnexpectedEof.into()),
            Err(e) if e.kind() == ErrorKind::WouldBlock => {}
            other => return other.map(drop),
        }
    }
}

struct Socket<'a, S>(&'a S);

impl<S: Stream> Read for Socket<'_, S> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.try_read(buffer)
    }
}
