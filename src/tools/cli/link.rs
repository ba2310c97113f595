//! A connection whose waits have no time limit, but end at Ctrl-C.

use std::io::{self, BufRead, BufReader, ErrorKind, Write};
use std::sync::mpsc::channel;
use std::time::Duration;

use seawall_base::protocol::client::{DecodeLimits, Decoder, Value, encode};

use super::outcome::{Outcome, Stop, failed, reason};
use crate::connection::{self, Connection, Login, Socket, explained};
use crate::prompt::Interrupt;
use crate::replies::printable;

/// How often a wait looks for Ctrl-C.
pub const TICK: Duration = Duration::from_millis(100);
/// The user has asked for the reply, so only its depth is limited. Formatting takes stack for each level.
const LIMITS: DecodeLimits =
    DecodeLimits { depth_max: 1000, bulk_bytes_max: usize::MAX / 4, elements_max: usize::MAX / 4 };

pub struct Link {
    stream: BufReader<Box<dyn Socket>>,
    /// The socket below the stream, for its options.
    socket: socket2::Socket,
    decoder: Decoder,
    interrupt: Interrupt,
}

impl Link {
    /// Name resolution, the connection and its handshake cannot be interrupted, so they run on a thread of their own.
    pub fn open_at_prompt(
        address: &str,
        login: &Login,
        timeout: Duration,
        interrupt: Interrupt,
    ) -> io::Result<Link> {
        let ((sender, opened), address, login, own) =
            (channel(), address.to_owned(), login.clone(), interrupt.clone());
        std::thread::Builder::new()
            .spawn(move || drop(sender.send(Link::open(&address, &login, timeout, own))))?;
        while !interrupt.is_raised() {
            if let Ok(link) = opened.recv_timeout(TICK) {
                return link;
            }
        }
        Err(ErrorKind::Interrupted.into())
    }

    pub fn open(address: &str, login: &Login, timeout: Duration, interrupt: Interrupt) -> io::Result<Link> {
        let socket = connection::connect(address, login, timeout)?;
        let stream = BufReader::new(Connection::begin(socket.try_clone()?, address, login)?.into_socket());
        socket.set_read_timeout(Some(TICK))?;
        socket.set_write_timeout(None)?;
        // Firewalls forget a connection that is silent, as a subscriber's can be. A Unix socket has no such option.
        let _ = socket.set_tcp_keepalive(&socket2::TcpKeepalive::new().with_time(Duration::from_secs(15)));
        Ok(Link { stream, socket, decoder: Decoder::new(LIMITS), interrupt })
    }

    pub fn ask<A: AsRef<[u8]>>(&mut self, words: &[A]) -> Outcome<Value> {
        self.send(words)?;
        self.receive()
    }

    /// An error reply is a failure.
    pub fn ask_ok(&mut self, words: &[&str]) -> Outcome<Value> {
        match self.ask(words)? {
            Value::Error(why) => failed(format!("{} failed: {}", words.join(" "), printable(&why))),
            reply => Ok(reply),
        }
    }

    pub fn send<A: AsRef<[u8]>>(&mut self, words: &[A]) -> Outcome {
        let mut request = Vec::new();
        encode(&mut request, words);
        self.write(&request)
    }

    pub fn write(&mut self, bytes: &[u8]) -> Outcome {
        let stream = self.stream.get_mut();
        stream.write_all(bytes).and_then(|()| stream.flush()).map_err(broken)
    }

    pub fn receive(&mut self) -> Outcome<Value> {
        loop {
            match self.next_received()? {
                Some(reply) => return Ok(reply),
                None => self.read()?,
            };
        }
    }

    /// For MONITOR, whose lines hold whole values, and can be longer than the decoder accepts.
    pub fn receive_line(&mut self) -> Outcome<Value> {
        let mut line = Vec::new();
        self.check_interrupt()?;
        while unless_silent(self.stream.read_until(b'\n', &mut line))?.is_none() {
            self.check_interrupt()?;
        }
        match line.strip_suffix(b"\r\n").ok_or(Stop::Closed)? {
            [b'-', text @ ..] => Ok(Value::Error(text.into())),
            [b'+', text @ ..] | text => Ok(Value::Simple(text.into())),
        }
    }

    /// The next reply among the bytes that have been read.
    pub fn next_received(&mut self) -> Outcome<Option<Value>> {
        self.decoder.next().map_err(|why| Stop::Failed(format!("Error: Protocol error: {why}")))
    }

    /// Waits for bytes, for at most one tick. Returns whether any have come.
    pub fn read(&mut self) -> Outcome<bool> {
        self.check_interrupt()?;
        let Some(bytes) = unless_silent(self.stream.fill_buf())? else { return Ok(false) };
        let count = bytes.len();
        self.decoder.feed(bytes);
        self.stream.consume(count);
        if count == 0 { Err(Stop::Closed) } else { Ok(true) }
    }

    /// Reads what has arrived, and does not wait. After an error, the socket must not be used any more.
    pub fn read_arrived(&mut self) -> Outcome {
        self.socket.set_nonblocking(true).map_err(broken)?;
        while self.read()? {}
        self.socket.set_nonblocking(false).map_err(broken)
    }

    fn check_interrupt(&self) -> Outcome {
        if self.interrupt.is_raised() { Err(Stop::Interrupted) } else { Ok(()) }
    }
}

fn unless_silent<T>(read: io::Result<T>) -> Outcome<Option<T>> {
    match read {
        Err(e) if matches!(e.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => Ok(None),
        read => read.map(Some).map_err(broken),
    }
}

fn broken(error: io::Error) -> Stop {
    match error.kind() {
        ErrorKind::UnexpectedEof => Stop::Closed,
        _ => Stop::Failed(format!("Error: {}", reason(&explained(error)))),
    }
}
