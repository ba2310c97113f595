//! A connection that a proxy has made the link of one of its clients.
//!
//! Frames are taken apart below the parser, so a session that waits still hears acknowledgements. The engine makes the
//! frames of all output. A link stays with its task, and its large arguments and replies are copied.

use std::io;
use std::task::{Context, Poll, ready};

use seawall_base::protocol::error::ProtocolError;
use seawall_engine::Engine;
use seawall_engine::proxy::Forwarding;
use seawall_ha::proxy::{LinkReader, Malformed};
use seawall_runtime::Runtime;
use tracing::warn;

use super::{Connection, Progress};
use crate::effects::flush_effects;
use crate::scratch::READ_BYTES;

impl<R: Runtime> Connection<R> {
    /// Call it after a request that has converted the connection. False unless that was PROXY ATTACH.
    pub fn begin_forwarding(&mut self) -> bool {
        let is_forwarded = self.shared.engine.borrow().sessions[self.client].is_forwarded();
        if is_forwarded {
            self.link = Some(Box::<LinkReader>::default());
            // A proxy sends nothing before it has the reply.
            self.ending |= !std::mem::take(&mut self.input).is_empty();
        }
        is_forwarded
    }

    /// Reads once, and runs the complete requests.
    #[inline(never)]
    pub(super) fn poll_read_frames(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<Progress>> {
        let length = ready!(self.poll_keep(cx))?;
        if length == 0 {
            return Poll::Ready(Err(io::ErrorKind::UnexpectedEof.into()));
        }
        self.yield_if(self.stream.was_read_full(length, READ_BYTES));
        Poll::Ready(self.run_input(cx))
    }

    /// Keeps the requests among these bytes, and gives the rest to the engine.
    pub(super) fn keep_frames(&mut self, bytes: &[u8]) -> io::Result<()> {
        let Some(link) = &mut self.link else { return Ok(()) };
        let input = link.read(bytes, &mut self.input).map_err(|Malformed(why)| {
            warn!("The link of a proxy is closed: {why}.");
            io::Error::new(io::ErrorKind::InvalidData, why)
        })?;
        let mut engine = self.shared.engine.borrow_mut();
        let writes = engine.effects.writes();
        if let Some(mut it) = Forwarding::of(&mut engine, self.client) {
            it.on_input(input, R::now());
        }
        let has_released = engine.effects.writes() != writes;
        drop(engine);
        if has_released {
            flush_effects(&self.shared);
        }
        self.shared.deliver();
        Ok(())
    }

    /// The frames that wait for the connection. `reply` is that of a job which has just ended.
    #[inline(never)]
    pub(super) fn take_frames(&mut self, reply: Option<Vec<u8>>) -> Vec<u8> {
        let mut frames = Vec::new();
        if let Some(mut forwarding) = Forwarding::of(&mut self.shared.engine.borrow_mut(), self.client) {
            reply.into_iter().for_each(|reply| forwarding.on_job_end(reply));
            forwarding.take_frames(&mut frames);
        }
        frames
    }

    /// Appends the error for input that cannot be parsed.
    #[cold]
    pub(super) fn write_protocol_error(&self, engine: &mut Engine, error: ProtocolError, out: &mut Vec<u8>) {
        let mut reply = Vec::new();
        error.write(&mut reply);
        match Forwarding::of(engine, self.client) {
            Some(mut forwarding) => forwarding.refuse_input(reply, out),
            None => out.append(&mut reply),
        }
    }
}
