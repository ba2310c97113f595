//! Moves the bytes of one link. Both ends run the same loop.
//!
//! All output passes the output gate. So a peer gets no write, and no acknowledgement, that a group could still undo.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::future::poll_fn;
use std::io;
use std::rc::Rc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::{Buf, Bytes};
use seawall_base::{injected, tuned};
use seawall_engine::regions::{Ended, Link, Turn};
use seawall_runtime::{Monotonic, Runtime};

use crate::clock::now;
use crate::gate::{Gate, ask_for};
use crate::peer::Connection;
use crate::shared::Shared;

/// A link that can resume is given up early. After a partition, a new connection works sooner than an old one.
const SILENCE_MAX: Duration = Duration::from_secs(10);
/// How long a link sleeps: when it is idle, when it is paused, and when its output waits at the gate.
const IDLE: Duration = Duration::from_millis(100);
const PAUSED: Duration = Duration::from_millis(20);
const HELD: Duration = Duration::from_millis(1);
/// No more is read or made while this much output has not left.
const UNSENT_BYTES_MAX: usize = 1 << 20;
const UNSENT_PIECES_MAX: usize = 256;
/// The size of a read at the end that gets the batches.
const READ_BYTES: usize = 512 << 10;

pub(super) fn timeout<R: Runtime>(shared: &Shared<R>, is_merging: bool) -> Duration {
    let configured = Duration::from_secs(shared.engine.borrow().config.repl_timeout_seconds.into());
    if is_merging { configured } else { configured.min(SILENCE_MAX) }
}

/// Runs a link until it ends. `first` is the output that it has made already.
pub(super) async fn run<R: Runtime, L: Link>(
    shared: &Rc<Shared<R>>,
    link: &mut L,
    connection: Connection<R>,
    first: Vec<u8>,
    is_wanted: impl Fn() -> bool,
) -> Ended {
    let read_bytes = if L::SENDS_BATCHES { 0 } else { tuned!(READ_BYTES, 0..=1) };
    let mut socket =
        Socket { connection, unsent: VecDeque::new(), open_to: 0, read_bytes, heard_at: R::now() };
    let Err(ended) = socket.drive(shared, link, first, is_wanted).await;
    link.close(&mut shared.engine.borrow_mut());
    shared.deliver();
    ended
}

struct Socket<R: Runtime> {
    connection: Connection<R>,
    /// Each piece has its position at the gate.
    unsent: VecDeque<(u64, Bytes)>,
    open_to: u64,
    read_bytes: usize,
    heard_at: Monotonic,
}

impl<R: Runtime> Socket<R> {
    async fn drive<L: Link>(
        &mut self,
        shared: &Rc<Shared<R>>,
        link: &mut L,
        mut out: Vec<u8>,
        is_wanted: impl Fn() -> bool,
    ) -> Result<Infallible, Ended> {
        while is_wanted() {
            shared.wait_while_frozen().await;
            let had_room = self.has_room();
            let turn = link.turn(
                &mut shared.engine.borrow_mut(),
                self.connection.bytes(),
                (&mut out, had_room),
                now::<R>(),
            )?;
            self.connection.pass(turn.used_bytes);
            self.queue(shared, std::mem::take(&mut out));
            self.wait(shared, &turn, had_room, L::SENDS_BATCHES).await.map_err(lost)?;
            self.check_silence(timeout(shared, turn.is_merging), turn.is_paused && had_room)?;
        }
        Err("it is not needed any more".into())
    }

    fn has_room(&self) -> bool {
        let bytes = || self.unsent.iter().map(|(_, piece)| piece.len()).sum::<usize>();
        self.unsent.len() < UNSENT_PIECES_MAX && bytes() < tuned!(UNSENT_BYTES_MAX, 1000..=16_000)
    }

    fn queue(&mut self, shared: &Rc<Shared<R>>, out: Vec<u8>) {
        let gate = Gate::for_all_clients(shared);
        self.open_to = if injected!("region-sends-before-commit") { u64::MAX } else { gate.open_to };
        if !out.is_empty() {
            gate.awaited().into_iter().for_each(|position| ask_for(shared, position));
            self.unsent.push_back((gate.position, out.into()));
        }
        shared.deliver();
    }

    /// Sends and reads until the next turn has work.
    async fn wait(
        &mut self,
        shared: &Shared<R>,
        turn: &Turn,
        had_room: bool,
        sends_batches: bool,
    ) -> io::Result<()> {
        let is_held = self.unsent.back().is_some_and(|(position, _)| *position > self.open_to);
        let longest = if is_held {
            HELD
        } else if turn.is_paused {
            PAUSED
        } else {
            IDLE
        };
        let reads = sends_batches || !(turn.is_paused || turn.has_more);
        tokio::select! {
            biased;
            done = poll_fn(|cx| self.poll_io(reads, had_room, cx)) => done?,
            () = async {}, if turn.has_more => {}
            () = shared.region_news.notified(), if sends_batches && had_room || turn.waits_for_news => {}
            () = async { R::sleep(longest).await } => {}
        }
        if turn.has_more {
            self.heard_at = if reads { self.heard_at } else { R::now() };
            R::yield_between_slices().await;
        }
        Ok(())
    }

    fn poll_io(&mut self, reads: bool, had_room: bool, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        _ = self.poll_send(cx)?;
        if reads && self.connection.poll_fill(self.read_bytes, cx)?.is_ready() {
            self.heard_at = R::now();
            return Poll::Ready(Ok(()));
        }
        if !had_room && self.has_room() { Poll::Ready(Ok(())) } else { Poll::Pending }
    }

    fn poll_send(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        while let Some((_, piece)) = self.unsent.front_mut().filter(|(position, _)| *position <= self.open_to)
        {
            let sent = ready!(self.connection.poll_send(piece, cx))?;
            piece.advance(sent);
            self.unsent.pop_front_if(|(_, piece)| piece.is_empty());
        }
        Poll::Ready(Ok(()))
    }

    fn check_silence(&mut self, limit: Duration, is_paused: bool) -> Result<(), Ended> {
        if is_paused {
            self.heard_at = R::now();
        }
        if R::now() - self.heard_at > limit {
            Err(format!("it was silent for {} seconds", limit.as_secs()).into())
        } else {
            Ok(())
        }
    }
}

fn lost(error: io::Error) -> String {
    if error.kind() == io::ErrorKind::UnexpectedEof {
        "the other end has closed the connection".into()
    } else {
        error.to_string()
    }
}
