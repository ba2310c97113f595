//! A connection that serves one call at a time.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use seawall_base::protocol::client::{Value, encode};

use super::pool::Place;
use super::problem::{Kind, Problem, check_no_error, is_denial};
use crate::connection::{Connection, Socket};

/// For all replies of one call.
const REPLY_BYTES_MAX: usize = 16 * 1024 * 1024;
/// A connection remembers at most this many denied requests, each of at most this size.
const DENIALS_MAX: usize = 64;
const DENIED_BYTES_MAX: usize = 16 * 1024;

/// A command with its arguments.
pub type Words = Vec<Vec<u8>>;

pub fn words(all: &[&[u8]]) -> Words {
    all.iter().map(|it| it.to_vec()).collect()
}

pub struct Link {
    pub address: String,
    /// Whether ASK has led here. Each command then needs an ASKING before it, but not within a transaction.
    pub is_asking: bool,
    /// `None` if it must not serve another call. After a failure, a late reply could be taken for the next one.
    pub place: Option<Place>,
    connection: Connection,
    bytes_left: Arc<AtomicUsize>,
    denials: BTreeMap<Words, Value>,
}

impl Link {
    /// The connection is logged in.
    pub fn new(connection: Connection, address: &str, db: u32) -> Result<Link, Problem> {
        let bytes_left = Arc::new(AtomicUsize::new(REPLY_BYTES_MAX));
        let connection =
            Connection::over(Limited { socket: connection.into_socket(), bytes_left: bytes_left.clone() });
        let (address, denials) = (address.into(), BTreeMap::new());
        let mut link = Link { address, is_asking: false, place: None, connection, bytes_left, denials };
        if db != 0 {
            link.ask_ok(&[b"SELECT", db.to_string().as_bytes()])?;
        }
        Ok(link)
    }

    pub fn begin_call(&mut self) {
        self.is_asking = false;
        self.bytes_left.store(REPLY_BYTES_MAX, Ordering::Relaxed);
    }

    pub fn ask(&mut self, command: &Words) -> Result<Value, Problem> {
        Ok(self.ask_all(std::slice::from_ref(command))?.pop().unwrap_or(Value::Null))
    }

    /// An error reply becomes a problem.
    pub fn ask_ok(&mut self, command: &[&[u8]]) -> Result<Value, Problem> {
        let reply = self.ask(&words(command))?;
        check_no_error(std::slice::from_ref(&reply)).map(|()| reply)
    }

    /// Sends the commands as a pipeline. Their replies may be errors.
    pub fn ask_all(&mut self, commands: &[Words]) -> Result<Vec<Value>, Problem> {
        self.exchange(commands).map_err(|error| self.on_failure(&error))
    }

    /// [`Link::ask_all`] for what a page may repeat by itself. A request that was denied on this connection gets the
    /// same reply without being sent, since each denial is a record in the server's audit log.
    pub fn ask_unless_denied(&mut self, commands: &[Words]) -> Result<Vec<Value>, Problem> {
        let open = Vec::from_iter(commands.iter().filter(|it| !self.denials.contains_key(*it)).cloned());
        let mut fresh = self.ask_all(&open)?.into_iter();
        let reply_to = |it| self.denials.get(it).cloned().or_else(|| fresh.next()).unwrap_or(Value::Null);
        let replies = Vec::from_iter(commands.iter().map(reply_to));
        for (command, reply) in commands.iter().zip(&replies).filter(|it| is_denial(it.1)) {
            if self.denials.len() < DENIALS_MAX
                && command.iter().map(Vec::len).sum::<usize>() <= DENIED_BYTES_MAX
            {
                self.denials.insert(command.clone(), reply.clone());
            }
        }
        Ok(replies)
    }

    /// Waits for what a subscription brings next.
    pub fn next_message(&mut self) -> Result<Value, Problem> {
        self.begin_call();
        self.receive().map_err(|error| self.on_failure(&error))
    }

    fn on_failure(&mut self, error: &io::Error) -> Problem {
        self.place = None;
        match error.kind() {
            io::ErrorKind::FileTooLarge => {
                Kind::TooLarge.because("The reply has more than 16 MB, which is the console's limit.")
            }
            _ => Kind::Unavailable.because(format!("{}: {error}", self.address)),
        }
    }

    fn exchange(&mut self, commands: &[Words]) -> io::Result<Vec<Value>> {
        let mut requests = Vec::new();
        for command in commands {
            if self.is_asking {
                encode(&mut requests, &["ASKING"]);
            }
            encode(&mut requests, command);
        }
        self.connection.send(&requests)?;
        commands.iter().map(|_| self.receive()).collect()
    }

    fn receive(&mut self) -> io::Result<Value> {
        if self.is_asking {
            self.connection.receive()?;
        }
        self.connection.receive()
    }
}

struct Limited {
    socket: Box<dyn Socket>,
    bytes_left: Arc<AtomicUsize>,
}

impl Read for Limited {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.socket.read(buffer)?;
        let left = self.bytes_left.load(Ordering::Relaxed).checked_sub(count);
        self.bytes_left.store(left.ok_or(io::ErrorKind::FileTooLarge)?, Ordering::Relaxed);
        Ok(count)
    }
}

impl Write for Limited {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.socket.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.socket.flush()
    }
}
