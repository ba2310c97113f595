//! Reaches the host, and answers what the rest of the engine asks about modules.

use std::io::{self, Write};
use std::rc::Rc;

use seawall_base::time::{Monotonic, Now};
use seawall_config::Config;

use super::contract::Host;
use super::hosted::{Hosted, Hosting, Order};
use crate::Engine;
use crate::clients::client::SessionHandle;
use crate::durability::effects::Audience;
use crate::durability::persistence::SaveHead;

/// Encodes a snapshot that has begun, in the child.
pub type WriteSnapshot = fn(&mut Engine, SaveHead, Order, &mut dyn Write) -> io::Result<()>;

/// The code that gets the engine. [`Hosted`] is a part of the engine, so it holds this without knowing its type.
pub(super) struct Callbacks {
    pub host: Rc<dyn Host>,
    pub write_snapshot: WriteSnapshot,
}

impl Hosted {
    #[inline]
    pub(super) fn callbacks(&self) -> &Callbacks {
        self.callbacks.downcast_ref().expect("`start` has made them")
    }

    #[inline]
    pub fn host(&self) -> &Rc<dyn Host> {
        &self.callbacks().host
    }
}

impl Hosting {
    /// A handle on the code of modules, which stays usable while the engine is lent to it. `None` if no module is loaded,
    /// and none can be.
    #[inline]
    pub fn host(&self) -> Option<Rc<dyn Host>> {
        Some(self.0.as_ref()?.host().clone())
    }

    /// All that modules have allocated.
    #[inline]
    pub(crate) fn memory_bytes(&self) -> usize {
        self.0.as_ref().map_or(0, |hosted| hosted.host().memory_bytes())
    }

    /// Whether a module's thread may still write for a command that has passed the gates. A handover or a shutdown that
    /// did not wait for it would lose that write.
    #[inline]
    pub(crate) fn has_writers(&self) -> bool {
        self.0.as_ref().is_some_and(|hosted| hosted.waits.has_writers())
    }

    /// Whether a thread may be changing a value for a command that this node has admitted as a primary, and has not taken
    /// too long. If the node is a replica now, the stream of its new primary waits, since modules do not expect other
    /// writes to that value meanwhile.
    pub(crate) fn has_writer_of_primary(&self, now: Monotonic) -> bool {
        let Some(hosted) = &self.0 else { return false };
        hosted.waits.writers().any(|(_, it)| it.is_of_primary && it.may_delay_others(now))
    }

    /// The time that callbacks must see, if a command has caused them. With a later one, a key could expire in the middle
    /// of a transaction.
    pub fn time_of_events(&self) -> Option<Now> {
        self.0.as_ref()?.events.now.filter(|now| now.wall.0 > 0)
    }

    /// Sets [`Hosting::time_of_events`]. Returns the earlier one, which the caller must set again.
    #[inline]
    pub(crate) fn replace_time(&mut self, now: Option<Now>) -> Option<Now> {
        std::mem::replace(&mut self.0.as_mut()?.events.now, now)
    }

    /// Must be called when EXEC begins and ceases to run its commands.
    #[inline]
    pub(crate) fn note_exec(&mut self, is_running: bool) {
        if let Some(hosted) = &mut self.0 {
            hosted.calls.is_in_exec = is_running;
        }
    }

    /// Notes that a module gets the address of a string. Until its code returns, no value becomes cold.
    pub fn note_lent_string(&mut self) {
        self.state().has_lent_string = true;
    }

    pub(crate) fn has_lent_string(&self) -> bool {
        self.0.as_ref().is_some_and(|hosted| hosted.has_lent_string)
    }

    /// The client for which the keys are tracked that a module's call reads: the one whose command has made the call.
    /// `None` outside such a call.
    pub(crate) fn reader_of_call(&self) -> Option<SessionHandle> {
        self.0.as_ref()?.calls.reader
    }

    /// Who gets the effects of the command that a module is calling. `None` outside such a call.
    #[inline]
    pub(crate) fn audience_of_call(&self) -> Option<Audience> {
        self.0.as_ref()?.calls.audiences.last().copied()
    }
}

/// Whether a loaded module has a data type. Snapshots then fork, and slots move only key by key.
#[inline]
pub fn has_types(config: &Config) -> bool {
    config.loadable.typed.is_some()
}
