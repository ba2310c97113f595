//! The simulated half of a program's connection. It runs on the program's machine in the simulated world.

use std::cell::RefCell;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use seawall_runtime::Runtime;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::sync::mpsc::error::TrySendError;

use super::conversation::Conversation;
use super::frames::Requests;
use super::messages::{Sent, ToProgram};
use crate::runtime::SimRuntime;
use crate::session::Words;

const CHUNK_BYTES: usize = 64 * 1024;
/// The time after which a program that does not read is offered its bytes again.
const RETRY: Duration = Duration::from_millis(1);

/// One connection of the program.
pub(super) struct Relay {
    pub conversation: RefCell<Conversation>,
    pub to_program: ToProgram,
    /// Gets each request, for the record.
    pub on_request: Box<dyn Fn(Words)>,
}

impl Relay {
    /// Works until the server closes the connection, or the program is gone.
    pub async fn run(self, server: SocketAddr, from_program: UnboundedReceiver<Sent>) {
        if let Err(error) = self.connect(server, from_program).await {
            _ = self.deliver(Err(error)).await;
        }
    }

    async fn connect(&self, server: SocketAddr, from_program: UnboundedReceiver<Sent>) -> io::Result<()> {
        let (reader, writer) = tokio::io::split(SimRuntime::connect(server).await?);
        let send = async {
            // After an error the replies that have arrived are still passed on.
            _ = self.send_all(writer, from_program).await;
            std::future::pending().await
        };
        tokio::select! {
            biased;
            ended = self.receive_all(reader) => ended,
            ended = send => ended,
        }
    }

    async fn send_all(
        &self,
        mut writer: impl AsyncWrite + Unpin,
        mut chunks: UnboundedReceiver<Sent>,
    ) -> io::Result<()> {
        let mut requests = Requests::default();
        while let Some((bytes, _permit)) = chunks.recv().await {
            for request in requests.feed(&bytes) {
                self.conversation.borrow_mut().on_request(&request);
                (self.on_request)(request);
            }
            writer.write_all(&bytes).await?;
        }
        writer.shutdown().await
    }

    async fn receive_all(&self, mut reader: impl AsyncRead + Unpin) -> io::Result<()> {
        let mut buffer = vec![0; CHUNK_BYTES];
        while let length @ 1.. = reader.read(&mut buffer).await? {
            let bytes = self.conversation.borrow_mut().on_bytes(&buffer[..length]);
            self.deliver(Ok(bytes)).await?;
        }
        Ok(())
    }

    /// It must not wait on the channel, since the other thread would then wake this task.
    async fn deliver(&self, mut chunk: io::Result<Vec<u8>>) -> io::Result<()> {
        loop {
            chunk = match self.to_program.try_send(chunk) {
                Ok(()) => return Ok(()),
                Err(TrySendError::Closed(_)) => return Err(io::ErrorKind::BrokenPipe.into()),
                Err(TrySendError::Full(chunk)) => chunk,
            };
            SimRuntime::sleep(RETRY).await;
        }
    }
}
