//! The memory of the replies that a node has gathered for queries. All queries together stay within the budget of requests.

use std::cell::Cell;
use std::rc::Rc;

use crate::clients::session::SessionHandle;
use crate::{Engine, Failure};

/// What a line of RESP takes beside its bytes when it is decoded.
const LINE_BYTES: usize = 40;
/// Up to this size, replies are freed on the engine's thread.
const SMALL_BYTES: usize = 1 << 20;

/// The bytes of one query. They count in the total until it is dropped.
#[derive(Debug)]
pub(super) struct GatheredBytes {
    pub own: usize,
    total: Rc<Cell<usize>>,
    total_max: usize,
}

impl GatheredBytes {
    pub fn new(engine: &Engine) -> GatheredBytes {
        GatheredBytes { own: 0, total: engine.gathered_bytes.clone(), total_max: engine.whole_budget_bytes() }
    }

    /// Counts a part of a reply before it is decoded.
    pub fn count(&mut self, part: &[u8]) -> Result<(), Failure> {
        let bytes = part.len() + memchr::memchr_iter(b'\n', part).count() * LINE_BYTES;
        if self.total.get() + bytes > self.total_max {
            return Err(Failure::OVER_BUDGET);
        }
        self.own += bytes;
        self.total.set(self.total.get() + bytes);
        Ok(())
    }
}

impl Drop for GatheredBytes {
    fn drop(&mut self) {
        self.total.set(self.total.get() - self.own);
    }
}

#[doc(hidden)]
impl Engine {
    /// Counts a part of a shard's reply to a client's query, before it is decoded.
    pub fn count_shard_reply(&mut self, client: SessionHandle, part: &[u8]) -> Result<(), Failure> {
        self.sessions[client].asking.as_mut().map_or(Ok(()), |asking| asking.gathered.count(part))?;
        self.sessions.recount(client);
        self.evict_clients();
        Ok(())
    }

    /// The error of this node's own part of a client's query.
    pub fn check_own_part(&self, client: SessionHandle) -> Result<(), Failure> {
        let error = self.sessions[client].asking.as_ref().and_then(|it| it.own.value.as_ref()?.as_error());
        error.map_or(Ok(()), |text| Err(Failure::new(text.to_vec())))
    }

    /// Takes this node's own reply from a query that has failed, if freeing what was gathered would take long.
    pub fn take_own_part_if_large(&mut self, client: SessionHandle) -> Option<Box<dyn Send>> {
        let asking = self.sessions[client].asking.as_mut().filter(|it| it.gathered.own > SMALL_BYTES)?;
        Some(Box::new(std::mem::take(&mut asking.own)))
    }
}
