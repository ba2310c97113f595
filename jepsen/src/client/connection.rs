//! A connection to a server, with requests and replies in RESP.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use seawall_base::protocol::client::{DecodeLimits, Decoder, Value, encode};
use seawall_scenario::ReadInfo;

use super::login;

/// The words of a request: the command and its arguments.
pub type Words = Vec<Vec<u8>>;

/// A blocking connection to a server.
pub struct Connection {
    stream: TcpStream,
    decoder: Decoder,
}

impl Connection {
    /// Opens a connection, and logs in if the port has a password. `patience` is the timeout for connecting,
    /// and later for each reply.
    pub fn open(address: SocketAddr, patience: Duration) -> io::Result<Connection> {
        let stream = TcpStream::connect_timeout(&address, patience)?;
        stream.set_read_timeout(Some(patience))?;
        stream.set_write_timeout(Some(patience))?;
        stream.set_nodelay(true)?;
        let mut connection = Connection { stream, decoder: Decoder::new(DecodeLimits::default()) };
        if let Some(password) = login::password(address.port()) {
            refuse(connection.ask(&[b"AUTH", &password[..]])?)?;
        }
        Ok(connection)
    }

    /// Whether the server has closed the connection. A client that checks this first avoids sending a request
    /// whose outcome it could not know.
    pub fn is_closed(&self) -> bool {
        let looked = self.stream.set_nonblocking(true).and_then(|()| self.stream.peek(&mut [0]));
        let is_open =
            matches!(&looked, Err(e) if e.kind() == io::ErrorKind::WouldBlock) || matches!(looked, Ok(1..));
        !is_open || self.stream.set_nonblocking(false).is_err()
    }

    /// Sends all requests in one write.
    pub fn send<A: AsRef<[u8]>>(&mut self, requests: &[Vec<A>]) -> io::Result<()> {
        let mut bytes = Vec::new();
        requests.iter().for_each(|words| encode(&mut bytes, words));
        self.stream.write_all(&bytes)
    }

    /// Waits for the next reply.
    pub fn receive(&mut self) -> io::Result<Value> {
        let mut buffer = [0; 65_536];
        loop {
            let next = self.decoder.next();
            if let Some(value) = next.map_err(|e| io::Error::other(format!("no reply: {e}")))? {
                return Ok(value);
            }
            match self.stream.read(&mut buffer)? {
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                length => self.decoder.feed(&buffer[..length]),
            }
        }
    }

    /// Sends all requests, then reads a reply for each. An error reply is returned as an error.
    pub fn ask_all<A: AsRef<[u8]>>(&mut self, requests: &[Vec<A>]) -> io::Result<Vec<Value>> {
        self.send(requests)?;
        requests.iter().map(|_| self.receive().and_then(refuse)).collect()
    }

    /// Sends one request and waits for its reply.
    pub fn ask<A: AsRef<[u8]>>(&mut self, request: &[A]) -> io::Result<Value> {
        self.send(&[request.iter().map(AsRef::as_ref).collect()])?;
        self.receive()
    }

    /// Sends requests as one transaction. Returns the reply of EXEC, or the error that prevented the
    /// transaction.
    pub fn transact<A: AsRef<[u8]>>(&mut self, requests: &[Vec<A>]) -> io::Result<Value> {
        // If MULTI is refused nothing more is sent: the commands would be executed one by one.
        let begun = self.ask(&["MULTI"])?;
        if begun.as_error().is_some() {
            return Ok(begun);
        }
        let words = |request: &Vec<A>| request.iter().map(|word| word.as_ref().to_vec()).collect();
        let mut all: Vec<Words> = requests.iter().map(words).collect();
        all.push(vec![b"EXEC".to_vec()]);
        self.send(&all)?;
        let mut replies = all.iter().map(|_| self.receive()).collect::<io::Result<Vec<Value>>>()?;
        let executed = replies.pop().unwrap_or(Value::Null);
        // EXEC only says that an earlier command failed. That command's error says why, for example MOVED.
        let reason = replies.into_iter().find(|reply| reply.as_error().is_some());
        Ok(reason.filter(|_| executed.as_error().is_some()).unwrap_or(executed))
    }

    /// The fields of a section of INFO, or of CLUSTER INFO.
    pub fn fields(&mut self, request: &[&str]) -> io::Result<Fields> {
        let info = refuse(self.ask(request)?)?;
        Ok(Fields(String::from_utf8_lossy(info.as_bytes().unwrap_or_default()).into_owned()))
    }
}

impl ReadInfo for Connection {
    fn read_info(&mut self, section: &str) -> io::Result<String> {
        self.fields(&["INFO", section]).map(|fields| fields.0)
    }
}

/// Turns an error reply into an `Err`.
pub fn refuse(value: Value) -> io::Result<Value> {
    match value {
        Value::Error(text) => Err(io::Error::other(String::from_utf8_lossy(&text).into_owned())),
        value => Ok(value),
    }
}

/// Lines of the form `name:value`.
#[derive(Clone, Debug, Default)]
pub struct Fields(pub String);

impl Fields {
    /// The value of a field; empty if it is not there.
    pub fn get(&self, name: &str) -> &str {
        let value = |line: &'_ str| line.strip_prefix(name).is_some_and(|rest| rest.starts_with(':'));
        self.0.lines().find(|line| value(line)).map_or("", |line| line[name.len() + 1..].trim_end())
    }

    /// The value of a field as a number; 0 if it is missing or not a number.
    pub fn number(&self, name: &str) -> u64 {
        self.get(name).parse().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn a_connection_logs_in_before_it_is_used() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let server = listener.local_addr().expect("it is bound");
        std::thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let mut request = [0; 512];
                while let Ok(length @ 1..) = stream.read(&mut request) {
                    let is_right = request[..length].ends_with(b"AUTH\r\n$6\r\nsecret\r\n");
                    let _ = stream.write_all(if is_right { b"+OK\r\n" } else { b"-WRONGPASS\r\n" });
                }
            }
        });
        let open = || Connection::open(server, Duration::from_secs(60));
        login::log_in_with(server.port(), b"secret".to_vec());
        assert!(open().is_ok());
        login::log_in_with(server.port(), b"wrong".to_vec());
        assert_eq!(open().map(drop).map_err(|e| e.to_string()), Err("WRONGPASS".into()));
    }
}
