//! One connection in an I/O thread.

use std::pin::Pin;
use std::task::{Context, Poll, Waker};

use seawall_engine::Lookup;
use seawall_engine::burst::{Burst, Found};
use seawall_engine::session::SessionHandle;
use seawall_runtime::Runtime;
use tokio::io::{AsyncRead, ReadBuf};
use tokio::sync::mpsc::UnboundedSender;

use super::messages::Leftovers;
use crate::ready_waker::ready_waker;
use crate::wire::{DetachedWire, Wire};

/// A request that trickles in would be parsed again and again, and its client would look idle.
const FRUITLESS_READS_MAX: u8 = 4;
const GATHERED_BYTES_MAX: usize = 8 << 10;

pub(super) struct Connection<R: Runtime> {
    client: SessionHandle,
    wire: Wire<R::Stream>,
    waker: Waker,
    input: Vec<u8>,
    unsent: Vec<u8>,
    fruitless_reads: u8,
    has_ended: bool,
    is_stuck: bool,
    has_told: bool,
    /// Its requests are in a burst. Nothing more is read until that is back.
    pub is_under_way: bool,
    pub is_recalled: bool,
}

impl<R: Runtime> Connection<R> {
    pub fn new(
        client: SessionHandle,
        wire: DetachedWire,
        ready: UnboundedSender<SessionHandle>,
    ) -> Connection<R> {
        Connection {
            client,
            wire: wire.attach::<R>(),
            waker: ready_waker(client, ready),
            input: Vec::new(),
            unsent: Vec::new(),
            fruitless_reads: 0,
            has_ended: false,
            is_stuck: false,
            has_told: false,
            is_under_way: false,
            is_recalled: false,
        }
    }

    /// Reads once, and adds complete requests to the burst.
    pub fn read(&mut self, space: &mut [u8], burst: &mut Burst, lookup: &Lookup) {
        if self.is_under_way || self.is_stuck {
            return;
        }
        let mut buffer = ReadBuf::new(space);
        match Pin::new(&mut self.wire).poll_read(&mut Context::from_waker(&self.waker), &mut buffer) {
            Poll::Pending => {}
            Poll::Ready(Ok(())) if !buffer.filled().is_empty() => {
                self.on_read(buffer.filled(), burst, lookup)
            }
            Poll::Ready(_) => {
                self.has_ended = true;
                self.is_stuck = true;
            }
        }
    }

    fn on_read(&mut self, read: &[u8], burst: &mut Burst, lookup: &Lookup) {
        let found = burst.add(self.client, [&self.input, read], lookup);
        self.fruitless_reads = if found == Found::Nothing { self.fruitless_reads + 1 } else { 0 };
        self.is_under_way = found == Found::Requests;
        self.is_stuck = found == Found::Special || self.fruitless_reads > FRUITLESS_READS_MAX;
        if !self.is_under_way {
            self.input.extend_from_slice(read);
            self.waker.wake_by_ref();
        }
    }

    /// Takes its part of a burst that has come back.
    pub fn answer(&mut self, burst: &mut Burst, part: usize) {
        self.input = burst.rest(part).to_vec();
        self.is_under_way = false;
        self.flush();
        self.write(burst.take_replies(part));
    }

    /// Keeps a message for the next flush, unless it is large. True if it is the first that is kept.
    pub fn gather(&mut self, message: &[u8]) -> bool {
        if self.unsent.len() + message.len() > GATHERED_BYTES_MAX {
            self.flush();
            self.write(message);
            return false;
        }
        self.unsent.extend_from_slice(message);
        self.unsent.len() == message.len()
    }

    pub fn flush(&mut self) {
        if !self.unsent.is_empty() && !self.is_stuck {
            let gathered = std::mem::take(&mut self.unsent);
            self.write(&gathered);
        }
    }

    fn write(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty()
            && self.unsent.is_empty()
            && let Ok(sent @ 1..) = self.wire.try_write(bytes)
        {
            bytes = &bytes[sent..];
        }
        self.unsent.extend_from_slice(bytes);
        self.is_stuck |= !bytes.is_empty();
    }

    /// True once, when the connection has begun to need the engine's thread.
    pub fn is_newly_stuck(&mut self) -> bool {
        self.is_stuck && !std::mem::replace(&mut self.has_told, true)
    }

    pub fn leave(mut self) -> Leftovers {
        Leftovers {
            wire: self.wire.detach::<R>(),
            input: self.input,
            unsent: self.unsent,
            has_ended: self.has_ended,
        }
    }
}
