//! Stands between a primary and its replica. It passes the full resync on, and then holds the stream back.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::sync::mpsc::{self, Receiver, Sender};
use std::time::Duration;

use crate::test_server::server::Server;

/// Long enough for a busy machine.
const TIMEOUT: Duration = Duration::from_secs(60);
const ACCEPT_RETRY: Duration = Duration::from_millis(2);
const READ_BYTES: usize = 64 << 10;

pub struct Relay {
    /// It stays open, so that no other process gets the port at which the replica would reconnect.
    _listener: TcpListener,
    replica: TcpStream,
    /// A thread reads the stream as it comes, or the primary would drop a replica that is too far behind.
    received: Receiver<Vec<u8>>,
    held: Vec<u8>,
    /// The replication offset of the bytes that were passed on.
    offset: u64,
}

impl Relay {
    /// Makes `replica` follow the primary at this port. The primary must send its snapshot from a file.
    pub fn start(primary_port: u16, replica: &mut Server) -> io::Result<Relay> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        replica.ask(&["REPLICAOF", "127.0.0.1", &listener.local_addr()?.port().to_string()])?;
        let (mut to_replica, primary) =
            (accept(&listener, replica)?, TcpStream::connect((Ipv4Addr::LOCALHOST, primary_port))?);
        let (mut from_replica, mut to_primary) = (to_replica.try_clone()?, primary.try_clone()?);
        std::thread::Builder::new().spawn(move || io::copy(&mut from_replica, &mut to_primary))?;
        let (mut from_primary, (sender, received)) = (BufReader::new(primary), mpsc::channel());
        let offset = pass_resync(&mut from_primary, &mut to_replica)?;
        std::thread::Builder::new().spawn(move || receive(from_primary, &sender))?;
        Ok(Relay { _listener: listener, replica: to_replica, received, held: Vec::new(), offset })
    }

    pub fn offset(&self) -> u64 {
        self.offset
    }

    /// Passes the stream on up to an offset, and returns those bytes.
    pub fn release(&mut self, offset: u64) -> io::Result<Vec<u8>> {
        let length = offset.saturating_sub(self.offset) as usize;
        while self.held.len() < length {
            let more = self.received.recv_timeout(TIMEOUT);
            self.held.extend(more.map_err(|_| io::Error::other("the primary has stopped replicating"))?);
        }
        let bytes = Vec::from_iter(self.held.drain(..length));
        self.offset += length as u64;
        // If the replica has closed the link, its INFO shows that, and its log has the cause.
        let _ = self.replica.write_all(&bytes);
        Ok(bytes)
    }
}

fn accept(listener: &TcpListener, replica: &mut Server) -> io::Result<TcpStream> {
    listener.set_nonblocking(true)?;
    for _ in 0..TIMEOUT.as_millis() / ACCEPT_RETRY.as_millis() {
        match listener.accept() {
            Ok((socket, _)) => {
                socket.set_nonblocking(false)?;
                socket.set_write_timeout(Some(TIMEOUT))?;
                return socket.set_nodelay(true).map(|()| socket);
            }
            Err(_) if replica.has_ended() => break,
            Err(_) => std::thread::sleep(ACCEPT_RETRY),
        }
    }
    Err(io::Error::other("the replica has not connected"))
}

/// Passes the replies of the handshake on, and then the snapshot. Returns the offset of that.
fn pass_resync(primary: &mut BufReader<TcpStream>, replica: &mut TcpStream) -> io::Result<u64> {
    let number = |text: &[u8]| str::from_utf8(text).ok()?.trim_end().parse::<u64>().ok();
    let mut offset = None;
    primary.get_ref().set_read_timeout(Some(TIMEOUT))?;
    loop {
        let mut line = Vec::new();
        if primary.read_until(b'\n', &mut line)? == 0 {
            return Err(io::Error::other("the primary has not sent its snapshot"));
        }
        replica.write_all(&line)?;
        if line.starts_with(b"+FULLRESYNC ") {
            offset = line.split(|byte| *byte == b' ').nth(2).and_then(number);
        } else if let Some((offset, length)) = offset.zip(line.strip_prefix(b"$").and_then(number)) {
            io::copy(&mut primary.take(length), replica)?;
            return primary.get_ref().set_read_timeout(None).map(|()| offset);
        }
    }
}

fn receive(mut primary: impl Read, sender: &Sender<Vec<u8>>) {
    let mut buffer = vec![0; READ_BYTES];
    while let Ok(count @ 1..) = primary.read(&mut buffer)
        && sender.send(buffer[..count].to_vec()).is_ok()
    {}
}
