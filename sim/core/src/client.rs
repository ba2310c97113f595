//! A client of a simulated node. It sends commands, decodes replies, and has a timeout. It knows only the
//! node's address.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use seawall_base::protocol::client::{Decoder, Value, encode};
use seawall_runtime::{Address, Runtime, Stream};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::environment::NodeId;
use crate::events::traffic::Tap;
use crate::replies::Receiver;
use crate::runtime::{SimRuntime, SimStream};
use crate::world::World;

/// One connection to a node.
pub struct Client {
    stream: SimStream,
    decoder: Decoder,
    patience: Duration,
    tap: Tap,
    /// `None` for a sentinel.
    receiver: Option<Receiver>,
}

impl Client {
    /// Connects to a node. `patience` is the timeout for this and for each later operation.
    pub async fn connect(address: SocketAddr, patience: Duration) -> io::Result<Client> {
        let stream = SimRuntime::timeout(patience, SimRuntime::connect(address)).await??;
        let receiver = match stream.local_address() {
            Ok(Address::Ip(own)) if address.port() == 6379 => Some(Receiver::new(own)),
            _ => None,
        };
        Ok(Client { stream, receiver, decoder: Decoder::default(), patience, tap: Tap::new(address) })
    }

    /// The connection, with another timeout for later operations.
    pub fn with_patience(self, patience: Duration) -> Client {
        Client { patience, ..self }
    }

    /// Sends several commands at once.
    pub async fn send(&mut self, commands: &[Vec<Vec<u8>>]) -> io::Result<()> {
        let mut bytes = Vec::new();
        for command in commands {
            encode(&mut bytes, command);
        }
        self.send_bytes(&bytes).await
    }

    /// Sends any bytes, such as a part of a command.
    pub async fn send_bytes(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.tap.on_send(bytes, clock_ms_at);
        SimRuntime::timeout(self.patience, self.stream.write_all(bytes)).await?
    }

    /// Receives the next reply.
    pub async fn receive(&mut self) -> io::Result<Value> {
        SimRuntime::timeout(self.patience, self.receive_patiently()).await?
    }

    async fn receive_patiently(&mut self) -> io::Result<Value> {
        let mut buffer = [0; 4096];
        loop {
            if let Some(value) = self.decoder.next().map_err(io::Error::other)? {
                self.tap.on_reply(&value);
                self.receiver.iter_mut().for_each(|receiver| receiver.on_reply(&value));
                return Ok(value);
            }
            match self.stream.read(&mut buffer).await? {
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                length => self.decoder.feed(&buffer[..length]),
            }
        }
    }

    /// Sends one command and waits for its reply.
    pub async fn call(&mut self, words: &[&str]) -> io::Result<Value> {
        let command = words.iter().map(|word| word.as_bytes().to_vec()).collect();
        self.send(&[command]).await?;
        self.receive().await
    }
}

/// The wall clock of the server at an address, in Unix milliseconds.
fn clock_ms_at(address: SocketAddr) -> i64 {
    World::current().on_env(|env| {
        let server = env.node_at(NodeId::SCENARIO, address.ip()).unwrap_or(NodeId::SCENARIO);
        env.node(server).clock.wall(env.now).millis()
    })
}
