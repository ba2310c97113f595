//! A browser's connection with one limit of time for many reads or writes, so that a slow peer cannot keep a thread.

use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::time::{Duration, Instant};

const LINGER: Duration = Duration::from_secs(1);

pub struct Timed<'a> {
    socket: &'a TcpStream,
    end: Instant,
}

impl Timed<'_> {
    pub fn new(socket: &TcpStream, timeout: Duration) -> Timed<'_> {
        Timed { socket, end: Instant::now() + timeout }
    }

    fn time_left(&self) -> io::Result<Duration> {
        self.end.checked_duration_since(Instant::now()).ok_or(io::ErrorKind::TimedOut.into())
    }
}

impl Read for Timed<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.socket.set_read_timeout(Some(self.time_left()?))?;
        self.socket.read(buffer)
    }
}

impl Write for Timed<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.socket.set_write_timeout(Some(self.time_left()?))?;
        self.socket.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Closing a socket with unread input resets it, and the peer may then never see why its request was refused.
pub fn discard_input(socket: &TcpStream) {
    let _ = socket.shutdown(Shutdown::Write);
    let _ = io::copy(&mut Timed::new(socket, LINGER), &mut io::sink());
}
