//! A client connection that keeps replies as they are on the wire.
//!
//! Unlike the client in `seawall::protocol::client`, it distinguishes the two nulls of RESP2 and keeps the
//! digits of a double, because clients see both. It does not check lengths, because it trusts the server
//! under test.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

/// A reply. The mark is the first byte, which gives the type.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Value {
    /// A reply that is not an aggregate, with its text. The text of a verbatim string begins with its format.
    Text(u8, Vec<u8>),
    /// `$-1`, `*-1` or `_`.
    Null(u8),
    /// An array, set, push message or map. The keys and values of a map alternate.
    List(u8, Vec<Value>),
}

/// The result of waiting for a reply.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Event {
    /// A reply.
    Reply(Value),
    /// The server has closed the connection.
    Closed,
    /// Nothing came within the timeout.
    Silence,
}

/// A client's connection.
pub struct Connection {
    reader: BufReader<TcpStream>,
}

impl Connection {
    /// Connects to a server on this machine.
    pub fn open(port: u16) -> io::Result<Connection> {
        let stream = TcpStream::connect(("127.0.0.1", port))?;
        stream.set_nodelay(true)?;
        Ok(Connection { reader: BufReader::new(stream) })
    }

    /// Sends bytes. If the server has closed the connection, the next read shows that.
    pub fn send(&mut self, bytes: &[u8]) {
        let _ = self.reader.get_mut().write_all(bytes);
    }

    /// Waits for the next reply. `patience` is the timeout for each read from the socket.
    pub fn receive(&mut self, patience: Duration) -> Result<Event, String> {
        let set = self.reader.get_mut().set_read_timeout(Some(patience));
        set.map_err(|error| format!("cannot set a time-out: {error}"))?;
        match self.value() {
            Ok(Some(value)) => Ok(Event::Reply(value)),
            Ok(None) => Ok(Event::Closed),
            Err(error) => match error.kind() {
                io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut => Ok(Event::Silence),
                io::ErrorKind::ConnectionReset | io::ErrorKind::BrokenPipe => Ok(Event::Closed),
                _ => Err(format!("cannot read a reply: {error}")),
            },
        }
    }

    /// Whether there is unread input.
    pub fn has_more(&mut self) -> bool {
        let stream = self.reader.get_ref();
        let arrived = stream.set_nonblocking(true).is_ok() && matches!(stream.peek(&mut [0]), Ok(1..));
        arrived || !self.reader.buffer().is_empty()
    }

    fn value(&mut self) -> io::Result<Option<Value>> {
        let mut line = Vec::new();
        self.reader.read_until(b'\n', &mut line)?;
        if line.is_empty() {
            return Ok(None);
        }
        let line = line.strip_suffix(b"\r\n").ok_or_else(|| invalid(&line))?;
        let (mark, rest) = line.split_first().ok_or_else(|| invalid(line))?;
        match mark {
            b'+' | b'-' | b':' | b',' | b'#' | b'(' => Ok(Some(Value::Text(*mark, rest.to_vec()))),
            b'_' => Ok(Some(Value::Null(b'_'))),
            b'$' | b'*' if rest == b"-1" => Ok(Some(Value::Null(*mark))),
            b'$' | b'!' | b'=' => self.bulk(*mark, length(rest)?).map(Some),
            b'*' | b'~' | b'>' => self.list(*mark, length(rest)?).map(Some),
            b'%' => self.list(*mark, 2 * length(rest)?).map(Some),
            _ => Err(invalid(line)),
        }
    }

    fn bulk(&mut self, mark: u8, length: usize) -> io::Result<Value> {
        let mut bytes = vec![0; length + 2];
        self.reader.read_exact(&mut bytes)?;
        match bytes.strip_suffix(b"\r\n") {
            Some(text) => Ok(Value::Text(mark, text.to_vec())),
            None => Err(invalid(&bytes)),
        }
    }

    fn list(&mut self, mark: u8, length: usize) -> io::Result<Value> {
        let value = |_| self.value()?.ok_or_else(|| invalid(b"end in the middle of a reply"));
        Ok(Value::List(mark, (0..length).map(value).collect::<io::Result<_>>()?))
    }
}

fn length(digits: &[u8]) -> io::Result<usize> {
    std::str::from_utf8(digits).ok().and_then(|text| text.parse().ok()).ok_or_else(|| invalid(digits))
}

fn invalid(bytes: &[u8]) -> io::Error {
    let shown = bytes[..bytes.len().min(80)].escape_ascii();
    io::Error::new(io::ErrorKind::InvalidData, format!("not a reply: \"{shown}\""))
}
