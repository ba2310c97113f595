//! A connection that never blocks, with the requests that wait for their replies.

use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{Ipv4Addr, TcpStream};
use std::os::fd::AsFd;
use std::time::{Duration, Instant};

use nix::poll::{PollFd, PollFlags, ppoll};

use crate::resp::{self, ReplyType};

/// How long the server may be silent. It allows for a server under valgrind.
pub const PATIENCE: Duration = Duration::from_secs(60);
/// Larger than any reply to the load.
const INPUT_BYTES: usize = 64 << 10;

pub struct Connection {
    stream: TcpStream,
    unsent: Vec<u8>,
    input: Box<[u8]>,
    input_length: usize,
    /// For each request without a reply: when it was due, and the type of its reply.
    pending: VecDeque<(Instant, ReplyType)>,
}

impl Connection {
    pub fn open(port: u16) -> io::Result<Self> {
        let (stream, input) = (connect(port)?, vec![0; INPUT_BYTES].into());
        stream.set_nonblocking(true)?;
        Ok(Self { stream, unsent: Vec::new(), input, input_length: 0, pending: VecDeque::new() })
    }

    pub fn is_idle(&self) -> bool {
        self.pending.is_empty()
    }

    /// Adds the request that `write` appends. [`Self::send`] sends it.
    pub fn push(&mut self, due: Instant, write: impl FnOnce(&mut Vec<u8>) -> ReplyType) {
        self.pending.push_back((due, write(&mut self.unsent)));
    }

    /// Sends as much as the socket takes.
    pub fn send(&mut self) -> io::Result<()> {
        if !self.unsent.is_empty() {
            let sent = unless_blocked(self.stream.write(&self.unsent))?.unwrap_or(0);
            self.unsent.drain(..sent);
        }
        Ok(())
    }

    /// Reads once, checks the complete replies, and calls `on_reply` with the time at which each was due.
    pub fn receive(&mut self, mut on_reply: impl FnMut(Instant)) -> io::Result<()> {
        match unless_blocked(self.stream.read(&mut self.input[self.input_length..]))? {
            Some(0) => return Err(io::Error::other("the server has closed a connection")),
            count => self.input_length += count.unwrap_or(0),
        }
        let mut rest = &self.input[..self.input_length];
        while let Some(length) = resp::reply_length(rest)? {
            let request = self.pending.pop_front().filter(|(_, expected)| *expected == rest[0]);
            on_reply(request.ok_or_else(|| resp::unexpected(&rest[..length]))?.0);
            rest = &rest[length..];
        }
        if rest.len() == INPUT_BYTES {
            return Err(resp::unexpected(rest));
        }
        let used = self.input_length - rest.len();
        self.input.copy_within(used..self.input_length, 0);
        self.input_length -= used;
        Ok(())
    }

    fn interest(&self) -> PollFd<'_> {
        let writable = if self.unsent.is_empty() { PollFlags::empty() } else { PollFlags::POLLOUT };
        PollFd::new(self.stream.as_fd(), PollFlags::POLLIN | writable)
    }
}

/// Waits until busy connections can go on, and returns their indices. There are none after `timeout`.
pub fn wait(connections: &[Connection], timeout: Duration) -> io::Result<Vec<usize>> {
    let busy = || connections.iter().enumerate().filter(|(_, connection)| !connection.is_idle());
    let mut sockets: Vec<PollFd> = busy().map(|(_, connection)| connection.interest()).collect();
    ppoll(&mut sockets, Some(timeout.into()), None)?;
    let ready = busy().zip(&sockets).filter(|(_, socket)| socket.any() != Some(false));
    Ok(ready.map(|((index, _), _)| index).collect())
}

/// Returns the script's SHA-1.
pub fn load_script(port: u16, script: &str) -> io::Result<Vec<u8>> {
    let (mut stream, mut request) = (connect(port)?, Vec::new());
    resp::encode(&mut request, &[b"SCRIPT", b"LOAD", script.as_bytes()]);
    stream.set_read_timeout(Some(PATIENCE))?;
    stream.write_all(&request)?;
    let mut lines = BufReader::new(stream).lines();
    let mut line = || lines.next().unwrap_or(Err(ErrorKind::UnexpectedEof.into()));
    match line()?.as_str() {
        "$40" => Ok(line()?.into_bytes()),
        other => Err(resp::unexpected(other.as_bytes())),
    }
}

fn connect(port: u16) -> io::Result<TcpStream> {
    let stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port))?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

fn unless_blocked(result: io::Result<usize>) -> io::Result<Option<usize>> {
    match result {
        Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(None),
        other => other.map(Some),
    }
}
