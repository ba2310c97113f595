//! The simulated half of a program's connection. It runs on the machine of its process's side, and carries out the faults of requests.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::encode;
use seawall_runtime::{Address, Runtime, Stream};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::sync::mpsc::error::TrySendError;

use super::conversation::{Conversation, Output};
use super::frames::first_two;
use super::messages::{Permit, ToProgram};
use super::schedule::{Entry, Schedule};
use super::shared_stream::SharedStream;
use super::step::{Action, RequestFault, Start};
use crate::environment::NodeId;
use crate::runtime::SimRuntime;
use crate::session::Words;
use crate::world::World;

const CHUNK_BYTES: usize = 64 * 1024;
/// The time after which a program that does not read is offered its bytes again.
const RETRY: Duration = Duration::from_millis(1);
/// The server gets this in place of a refused command. So the error keeps its place among the replies, and aborts a transaction.
const UNKNOWN_COMMAND: &str = "SEAWALL-SIM-REFUSED";
/// The commands before a reset have this long to reach the server.
const BEFORE_RESET: Duration = Duration::from_millis(5);
/// A connection that is accepted and closed stays open for this time, in which a client sends its first commands.
const BEFORE_CLOSE: Duration = Duration::from_millis(10);

/// A command of the program.
pub(super) struct Request {
    /// Counted from 1 on its connection.
    pub number: u64,
    pub words: Words,
    /// The error that it gets instead of running.
    pub refusal: Option<&'static str>,
    /// The steps whose position it is.
    pub steps: Vec<Entry>,
}

/// What a relay hears of the program's connection.
pub(super) enum Input {
    Batch(Batch),
    /// The program's socket probes the connection after this idle time.
    Keepalive(Duration),
}

/// What the program has sent at once.
pub(super) struct Batch {
    pub requests: Vec<Request>,
    /// Bytes that are no requests. The server answers them with a protocol error.
    pub garbage: Vec<u8>,
    /// It is not passed on before this time.
    pub not_before: Duration,
    pub _permit: Permit,
}

/// One connection of the program.
pub(super) struct Relay {
    pub schedule: Rc<Schedule>,
    /// Its number in the log.
    pub connection: usize,
    pub endpoint: usize,
    /// The machine and the address to which it connects: those of the endpoint, or of a sidecar.
    pub target: (NodeId, SocketAddr),
    pub conversation: RefCell<Conversation>,
    pub to_program: ToProgram,
    /// The requests whose replies do not just pass, by their numbers.
    pub awaited: RefCell<BTreeMap<u64, Request>>,
}

/// Whether a step acts when the reply comes, and not when the command is sent.
pub(super) fn awaits_reply(entry: &Entry) -> bool {
    matches!(entry.step.start, Start::After(_))
        || matches!(entry.step.action, Action::Request(RequestFault::LoseReply | RequestFault::Delay))
}

impl Relay {
    /// Works until the server closes the connection, or the program is gone.
    pub async fn run(self, from_program: UnboundedReceiver<Input>) {
        let ended = tokio::select! {
            biased;
            () = self.await_closing() => Ok(()),
            ended = self.connect(from_program) => ended,
        };
        self.schedule.served.on_log(|log, now| log.on_close(self.connection, true, now));
        if let Err(error) = ended {
            _ = self.deliver(Err(error)).await;
        }
    }

    /// Returns when a fault closes the connection. Those to sentinels are spared.
    async fn await_closing(&self) {
        match self.is_closing() {
            true => SimRuntime::sleep(BEFORE_CLOSE).await,
            false if self.schedule.served.endpoints[self.endpoint].is_sentinel => {
                std::future::pending().await
            }
            false => self.schedule.closing.notified().await,
        }
    }

    fn is_closing(&self) -> bool {
        let served = &self.schedule.served;
        served.now() < self.schedule.closes_until.get() && !served.endpoints[self.endpoint].is_sentinel
    }

    async fn connect(&self, from_program: UnboundedReceiver<Input>) -> io::Result<()> {
        if self.is_closing() {
            return std::future::pending().await;
        }
        let (stream, (machine, address)) = (SimRuntime::connect(self.target.1).await?, self.target);
        if let Address::Ip(own) = stream.local_address()? {
            let server = World::current().life_of(machine);
            self.schedule.served.on_log(|log, _| log.on_connected(self.connection, (own, address), server));
        }
        let stream = SharedStream(RefCell::new(stream));
        tokio::select! {
            biased;
            ended = self.receive_all(&stream) => ended,
            ended = self.send_all(&stream, from_program) => ended,
        }
    }

    /// Returns only for an injected reset. After an error of the server's, the replies that have arrived are still passed on.
    async fn send_all(
        &self,
        mut writer: &SharedStream<impl Stream>,
        mut inputs: UnboundedReceiver<Input>,
    ) -> io::Result<()> {
        while let Some(input) = inputs.recv().await {
            let batch = match input {
                Input::Batch(batch) => batch,
                Input::Keepalive(idle) => {
                    _ = writer.0.borrow().set_keepalive(Some(idle));
                    continue;
                }
            };
            SimRuntime::sleep(batch.not_before.saturating_sub(self.schedule.served.now())).await;
            let mut bytes = Vec::new();
            for mut request in batch.requests {
                if !request.steps.is_empty() {
                    _ = writer.write_all(&std::mem::take(&mut bytes)).await;
                    self.before(&mut request).await?;
                }
                self.add(request, &mut bytes);
            }
            bytes.extend(batch.garbage);
            _ = writer.write_all(&bytes).await;
        }
        _ = writer.shutdown().await;
        std::future::pending().await
    }

    async fn before(&self, request: &mut Request) -> io::Result<()> {
        for entry in Vec::from_iter(request.steps.extract_if(.., |entry| !awaits_reply(entry))) {
            match self.schedule.begin(&entry, Some(self.endpoint)).await {
                Ok(Action::Request(RequestFault::Error(error))) => request.refusal = Some(error),
                Ok(Action::Request(RequestFault::Reset)) => {
                    SimRuntime::sleep(BEFORE_RESET).await;
                    return Err(io::ErrorKind::ConnectionReset.into());
                }
                Ok(Action::CloseConnections) if self.is_closing() => std::future::pending().await,
                _ => {}
            }
        }
        Ok(())
    }

    fn add(&self, mut request: Request, bytes: &mut Vec<u8>) {
        let mut words = std::mem::take(&mut request.words);
        if request.refusal.is_some() {
            words =
                vec![if words[0].eq_ignore_ascii_case(b"exec") { "DISCARD" } else { UNKNOWN_COMMAND }.into()];
        }
        encode(bytes, &words);
        self.conversation.borrow_mut().on_request(request.number, &words);
        if request.refusal.is_some() || !request.steps.is_empty() {
            self.awaited.borrow_mut().insert(request.number, request);
        }
    }

    async fn receive_all(&self, mut reader: impl AsyncRead + Unpin) -> io::Result<()> {
        let mut buffer = vec![0; CHUNK_BYTES];
        while let length @ 1.. = reader.read(&mut buffer).await? {
            let (outputs, mut bytes) =
                (self.conversation.borrow_mut().on_bytes(&buffer[..length]), Vec::new());
            for mut output in outputs {
                let request = output.number.and_then(|number| self.awaited.borrow_mut().remove(&number));
                if let Some(request) = request {
                    self.deliver(Ok(std::mem::take(&mut bytes))).await?;
                    self.after(request, &mut output.bytes).await?;
                }
                self.note(&output);
                bytes.append(&mut output.bytes);
            }
            self.deliver(Ok(bytes)).await?;
        }
        Ok(())
    }

    fn note(&self, Output { number, is_confirmation, bytes }: &Output) {
        self.schedule.served.on_log(|log, now| {
            let confirmation = is_confirmation.then(|| first_two(bytes)).flatten();
            confirmation
                .into_iter()
                .for_each(|(kind, channel)| log.on_confirmation(self.connection, kind, channel, now));
            number.iter().for_each(|number| log.on_reply(self.connection, *number, bytes, now));
        });
    }

    async fn after(&self, request: Request, reply: &mut Vec<u8>) -> io::Result<()> {
        request.refusal.into_iter().for_each(|error| *reply = format!("-{error}\r\n").into_bytes());
        let mut outcome = Ok(());
        for entry in request.steps {
            match self.schedule.begin(&entry, Some(self.endpoint)).await {
                Ok(Action::Request(RequestFault::Delay)) => {
                    SimRuntime::sleep(entry.step.lasting.unwrap_or_default()).await
                }
                Ok(Action::Request(RequestFault::LoseReply)) => {
                    outcome = Err(io::ErrorKind::ConnectionReset.into())
                }
                _ => {}
            }
        }
        outcome
    }

    /// It must not wait on the channel, since the other thread would then wake this task.
    async fn deliver(&self, mut chunk: io::Result<Vec<u8>>) -> io::Result<()> {
        self.schedule.served.pace.on_reply();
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
