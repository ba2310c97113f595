//! Reaches the host, and what the engine keeps for it.

use std::io::{self, Write};
use std::rc::Rc;

use seawall_base::time::Monotonic;

use super::contract::Host;
pub(crate) use super::hosted::Hosted;
pub use super::hosted::{LoadedModule, Order};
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

    pub fn of(engine: &mut Engine) -> &mut Hosted {
        engine.hosted.as_mut().expect("only a host runs the code of modules")
    }
}

/// `None` if no module is loaded, and none can be.
#[inline]
pub fn host(engine: &Engine) -> Option<Rc<dyn Host>> {
    engine.hosted.as_ref().map(|hosted| hosted.host().clone())
}

/// The modules in the order in which they were loaded.
pub fn loaded(engine: &Engine) -> &[LoadedModule] {
    engine.hosted.as_ref().map_or(&[], |hosted| &hosted.modules)
}

/// Whether a loaded module has a data type.
#[inline]
pub fn has_types(engine: &Engine) -> bool {
    engine.config.loadable.typed.is_some()
}

/// Whether a module's thread may still write for a command that has passed the gates.
#[inline]
pub(crate) fn has_writers(engine: &Engine) -> bool {
    engine.hosted.as_ref().is_some_and(|hosted| hosted.writers > 0)
}

/// Whether a thread may be changing a value for a command that this replica has admitted as the primary. Modules do not
/// expect a primary's writes meanwhile.
pub(crate) fn has_stray_writer(engine: &Engine, now: Monotonic) -> bool {
    let mut waiting = engine.hosted.iter().flat_map(|hosted| hosted.waiting.values());
    engine.replication.is_replica()
        && engine.persistence.loading().is_none()
        && waiting.any(|it| it.is_writer && it.is_of_primary && it.may_delay_others(now))
}

/// The client that tracks the keys which a module's call reads.
pub(crate) fn reader_of_call(engine: &Engine) -> Option<SessionHandle> {
    engine.hosted.as_ref()?.calls.reader
}

/// Who gets the effects of the command that a module is calling. `None` outside such a call.
#[inline]
pub(crate) fn audience_of_call(engine: &Engine) -> Option<Audience> {
    engine.hosted.as_ref()?.calls.audiences.last().copied()
}
