//! A client's connection.

use std::io;
use std::time::Duration;

use crate::wire::{self, Event, Value};

/// A client's socket.
#[allow(async_fn_in_trait, reason = "a transcript is played on one thread")]
pub trait Socket {
    /// Sends bytes. If the server has closed the connection, the next read shows that.
    async fn send(&mut self, bytes: &[u8]);

    /// Reads what has arrived, or waits up to `patience` for it. That may be zero.
    async fn read(&mut self, buffer: &mut [u8], patience: Duration) -> io::Result<usize>;
}

/// A socket, with the bytes that are no whole reply yet.
pub(crate) struct Connection<S> {
    pub socket: S,
    unread: Vec<u8>,
}

impl<S: Socket> Connection<S> {
    pub fn new(socket: S) -> Connection<S> {
        Connection { socket, unread: Vec::new() }
    }

    /// Waits for the next reply. `patience` is the timeout for each read from the socket.
    pub async fn receive(&mut self, patience: Duration) -> Result<Event, String> {
        loop {
            if let Some((value, length)) = wire::parse(&self.unread)? {
                self.unread.drain(..length);
                return Ok(Event::Reply(value));
            }
            match self.fill(patience).await {
                Ok(0) if self.unread.is_empty() => return Ok(Event::Closed),
                Ok(0) => return Err("the connection ends in the middle of a reply".into()),
                Ok(_) => {}
                Err(error) => return event_of(&error),
            }
        }
    }

    /// Whether there is unread input.
    pub async fn has_more(&mut self) -> bool {
        _ = self.fill(Duration::ZERO).await;
        !self.unread.is_empty()
    }

    async fn fill(&mut self, patience: Duration) -> io::Result<usize> {
        let mut buffer = [0; 16 * 1024];
        let length = self.socket.read(&mut buffer, patience).await?;
        self.unread.extend_from_slice(&buffer[..length]);
        Ok(length)
    }
}

fn event_of(error: &io::Error) -> Result<Event, String> {
    match error.kind() {
        io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut => Ok(Event::Silence),
        io::ErrorKind::ConnectionReset | io::ErrorKind::BrokenPipe => Ok(Event::Closed),
        _ => Err(format!("cannot read a reply: {error}")),
    }
}

/// Whether the server answers and has loaded its data. Another error, for example because it requires a
/// password, counts as an answer.
pub async fn is_ready(connected: io::Result<impl Socket>) -> bool {
    let Ok(mut connection) = connected.map(Connection::new) else { return false };
    connection.socket.send(b"PING\r\n").await;
    match connection.receive(Duration::from_secs(1)).await {
        Ok(Event::Reply(Value::Text(b'-', error))) => !error.starts_with(b"LOADING"),
        Ok(Event::Reply(_)) => true,
        _ => false,
    }
}
