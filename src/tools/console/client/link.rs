//! A connection that serves one call.
//!
//! None is kept. So no state passes from call to call, a revoked password counts at once, and a write never goes out on
//! a connection that broke while it was idle.

use std::io::{self, Read, Write};

use seawall_base::protocol::client::{Value, encode};

use super::problem::{Kind, Problem, check_no_error};
use crate::connection::{Connection, Socket};

/// For all replies on one connection.
const REPLY_BYTES_MAX: usize = 16 * 1024 * 1024;

/// A command with its arguments.
pub type Words = Vec<Vec<u8>>;

pub fn words(all: &[&[u8]]) -> Words {
    all.iter().map(|it| it.to_vec()).collect()
}

pub struct Link {
    pub address: String,
    /// Whether ASK has led here. Each command then needs an ASKING before it, but not within a transaction.
    pub is_asking: bool,
    connection: Connection,
}

impl Link {
    /// The connection is logged in.
    pub fn new(connection: Connection, address: &str, db: u32) -> Result<Link, Problem> {
        let limited = Limited { socket: connection.into_socket(), bytes_left: REPLY_BYTES_MAX };
        let mut link =
            Link { address: address.into(), is_asking: false, connection: Connection::over(limited) };
        if db != 0 {
            link.ask_ok(&[b"SELECT", db.to_string().as_bytes()])?;
        }
        Ok(link)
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
        self.exchange(commands).map_err(|error| match error.kind() {
            io::ErrorKind::FileTooLarge => {
                Kind::TooLarge.because("The reply has more than 16 MB, which is the console's limit.")
            }
            _ => Kind::Unavailable.because(format!("{}: {error}", self.address)),
        })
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
    bytes_left: usize,
}

impl Read for Limited {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.socket.read(buffer)?;
        self.bytes_left = self.bytes_left.checked_sub(count).ok_or(io::ErrorKind::FileTooLarge)?;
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
