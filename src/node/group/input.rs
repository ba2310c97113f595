//! How tasks give the state machine an input.

use std::io;
use std::rc::Rc;

use crate::group::Group;
use crate::node::clock::now;
use crate::node::effects::flush_effects;
use crate::node::peer::Peer;
use crate::node::shared::Shared;
use crate::protocol::client::Greeting;
use crate::runtime::{Monotonic, Runtime};

/// Gives the state machine an input. The member's task then does what it asks for.
pub(super) fn with<R: Runtime, T>(
    shared: &Rc<Shared<R>>,
    input: impl FnOnce(&mut Group, Monotonic) -> T,
) -> Option<T> {
    let result = with_quietly(shared, input);
    shared.group.work.notify_one();
    shared.deliver();
    result
}

/// [`with`] for the member's task itself.
pub(super) fn with_quietly<R: Runtime, T>(
    shared: &Rc<Shared<R>>,
    input: impl FnOnce(&mut Group, Monotonic) -> T,
) -> Option<T> {
    // The input may depose this primary. Then effects that are not in the log would cost a load of all data.
    flush_effects(shared);
    let (mut engine, at) = (shared.engine.borrow_mut(), now::<R>());
    let result = engine.with_group(at, |group| input(group, at.mono));
    if std::mem::take(&mut engine.group.as_mut()?.has_stale_output) {
        // Output that waits for I/O threads goes back to its connections, which know whether it may still be sent.
        shared.loans.borrow_mut().divert_all();
    }
    result
}

/// Damage makes this server a new member. Any other failure of the disk ends the process, as with `appendfsync always`.
pub(super) fn on_file_error<R: Runtime>(shared: &Rc<Shared<R>>, error: &io::Error) {
    if is_damage(error) {
        with(shared, |group, now| group.on_damage(error.to_string(), now));
    } else if !shared.engine.borrow().shutdown.is_under_way() {
        shared.fail(io::Error::new(
            error.kind(),
            format!("Can't use the files of the group's log: {error}. Exiting..."),
        ));
    }
}

pub(super) fn is_damage(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::InvalidData | io::ErrorKind::NotFound)
}

/// AUTH as for a primary, and a subcommand of GROUP.
pub(super) fn greeting<R: Runtime>(shared: &Shared<R>, subcommand: &[u8]) -> Greeting {
    let (config, mut greeting) = (&shared.engine.borrow().config, Greeting::default());
    greeting.authenticate(&config.masteruser, &config.masterauth.0);
    greeting.add("GROUP", &[b"GROUP", subcommand]);
    greeting
}

/// Another member, for a connection that is no link.
pub(super) fn peer<R: Runtime>(shared: &Shared<R>, host: String, port: u16) -> Peer {
    let config = &shared.engine.borrow().config;
    let timeout = std::time::Duration::from_millis(2 * config.group.timeout_ms);
    let (source, dialler) = (config.bind_source_addr.clone(), shared.tls.dialler(config.tls.replication));
    Peer { host, port, source, known: None, timeout, dialler }
}
