//! The socket of a transcript's client.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use seawall_runtime::Runtime;
use seawall_transcript::Socket;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::runtime::{SimRuntime, SimStream};

/// A request has reached the engine after this time, although each thread on its way may stand still.
pub(super) const ARRIVAL_MAX: Duration = Duration::from_millis(25);
const CONNECT_MAX: Duration = Duration::from_millis(500);
const SEND_MAX: Duration = Duration::from_secs(60);

pub(super) struct Stream(SimStream);

impl Stream {
    pub async fn open(address: SocketAddr) -> io::Result<Stream> {
        SimRuntime::timeout(CONNECT_MAX, SimRuntime::connect(address)).await?.map(Stream)
    }
}

impl Socket for Stream {
    async fn send(&mut self, bytes: &[u8]) {
        _ = SimRuntime::timeout(SEND_MAX, self.0.write_all(bytes)).await;
    }

    async fn read(&mut self, buffer: &mut [u8], patience: Duration) -> io::Result<usize> {
        SimRuntime::timeout(patience, self.0.read(buffer)).await?
    }
}
