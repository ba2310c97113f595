//! How tasks give the state machine an input.

use std::io;
use std::rc::Rc;

use seawall_ha::group::Group;
use seawall_runtime::{Monotonic, Runtime};

use crate::clock::now;
use crate::effects::flush_effects;
use crate::shared::Shared;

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
