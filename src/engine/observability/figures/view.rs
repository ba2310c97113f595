//! What figures are read from.

use std::cell::OnceCell;

use seawall_base::time::Now;
use seawall_config::Config;

use super::MemoryUse;
use crate::clients::session::{ClientFigures, SessionHandle};
use crate::durability::persistence::SaveFigures;
use crate::observability::stats::Stats;
use crate::{Engine, WaitFigures};

/// The engine at one moment. What several figures need and takes time to compute is computed once, when the
/// first of them is read.
pub struct View<'a> {
    /// The engine.
    pub engine: &'a Engine,
    /// Its parameters.
    pub config: &'a Config,
    /// Its counters.
    pub stats: &'a Stats,
    /// The time, which the engine itself does not know.
    pub now: Now,
    /// The reader has come through a proxy, so it is shown a single server without replicas.
    pub(super) is_forwarded: bool,
    clients: OnceCell<ClientFigures>,
    memory: OnceCell<MemoryUse>,
    saves: OnceCell<SaveFigures>,
    waits: OnceCell<WaitFigures>,
}

impl<'a> View<'a> {
    /// The engine at this time.
    pub fn new(engine: &'a Engine, now: Now) -> View<'a> {
        View {
            engine,
            config: &engine.config,
            stats: &engine.stats,
            now,
            is_forwarded: false,
            clients: OnceCell::new(),
            memory: OnceCell::new(),
            saves: OnceCell::new(),
            waits: OnceCell::new(),
        }
    }

    /// The same as this client is to see it.
    #[doc(hidden)]
    pub fn for_client(self, client: SessionHandle) -> View<'a> {
        View { is_forwarded: self.engine.sessions[client].is_forwarded(), ..self }
    }

    pub(super) fn clients(&self) -> &ClientFigures {
        self.clients.get_or_init(|| self.engine.sessions.recent_figures(self.now.mono))
    }

    /// The bytes of strings that unsent replies refer to, and of those that no key has any more.
    #[doc(hidden)]
    pub fn shared_output_bytes(&self) -> (usize, usize) {
        (self.clients().shared_bytes, self.clients().unshared_bytes)
    }

    /// All clients but replicas.
    pub(super) fn connected_clients(&self) -> usize {
        self.engine.sessions.len().saturating_sub(self.clients().replicas)
    }

    pub(super) fn memory(&self) -> &MemoryUse {
        self.memory.get_or_init(|| MemoryUse::of(self.engine))
    }

    pub(super) fn saves(&self) -> &SaveFigures {
        self.saves.get_or_init(|| self.engine.save_figures())
    }

    pub(super) fn waits(&self) -> &WaitFigures {
        self.waits.get_or_init(|| self.engine.wait_figures())
    }
}
