//! Applies CONFIG SET for parameters that affect more than the engine. The changes are in force before the
//! reply, or all are undone.

use std::io;
use std::rc::Rc;

use seawall_config::{Apply, Changes, SetError};
use seawall_engine::host::parameters;
use seawall_engine::session::SessionHandle;
use seawall_engine::{Engine, Failure};
use seawall_runtime::{OpenMode, Runtime, append_all};
use tracing::warn;

use super::clients::{accept_from, close_tcp};
use super::lending::limit::fit_threads;
use super::shared::Shared;
use super::{listeners, persistence};

/// Applies the changes and adds the reply.
pub(super) async fn run<R: Runtime>(
    shared: &Rc<Shared<R>>,
    changes: Changes,
    client: SessionHandle,
    output: &mut Vec<u8>,
) {
    match apply(shared, &changes).await {
        Ok(()) => {
            parameters::announce(&mut shared.engine.borrow_mut(), &changes);
            match share_password(shared, &changes, client).await {
                Ok(()) => output.extend_from_slice(b"+OK\r\n"),
                Err(failure) => output.extend_from_slice(format!("-{failure}\r\n").as_bytes()),
            }
        }
        Err(refusal) => {
            warn!("Failed applying new configuration. Restoring previous settings.");
            undo(shared, changes).await;
            output.extend_from_slice(format!("-{refusal}\r\n").as_bytes());
        }
    }
}

/// Other nodes hear of a new `requirepass` only when the change can no longer be undone.
async fn share_password<R: Runtime>(
    shared: &Rc<Shared<R>>,
    changes: &Changes,
    client: SessionHandle,
) -> Result<(), Failure> {
    if !changes.replaces_passwords() || !shared.engine.borrow().config.shares_users() {
        return Ok(());
    }
    {
        let Engine { shared_users, config, .. } = &mut *shared.engine.borrow_mut();
        shared_users.on_required_password(config, (R::wall_clock().millis(), R::random()));
    }
    super::users::confirm_last(shared, client).await
}

/// Applies the changes. The AOF is turned on last, when nothing else can fail, because that cannot be undone
/// completely.
async fn apply<R: Runtime>(shared: &Rc<Shared<R>>, changes: &Changes) -> Result<(), SetError> {
    apply_to_host(shared, changes)?;
    load_tls(shared, changes)?;
    if let Some(changed) = changes.list.iter().find(|changed| changed.apply == Apply::IoThreads) {
        fit_threads(shared).map_err(|_| {
            SetError::refused(changed.name, "Unable to start an I/O thread. Check server logs.")
        })?;
    }
    if changes.ask_for(Apply::Directory) {
        tell_of_aof(shared);
    }
    let is_wanted = shared.engine.borrow().config.appendonly;
    if is_wanted && let Some(name) = name_of(changes, "appendonly") {
        check_log(shared).map_err(|e| {
            warn!("Can't turn on the AOF: {e}");
            SetError::refused(name, "Unable to turn on AOF. Check server logs.")
        })?;
    }
    if changes.ask_for(Apply::Listeners) {
        listen_again(shared).await.map_err(|e| {
            warn!("Failed to listen on the new addresses: {e}");
            match name_of(changes, "bind") {
                Some(name) => SetError::refused(name, "Failed to bind to specified addresses."),
                None => SetError::refused(
                    name_of(changes, "tls-port").unwrap_or("port"),
                    "Unable to listen on this port. Check server logs.",
                ),
            }
        })?;
    }
    if changes.ask_for(Apply::AofPolicy) {
        shared.engine.borrow_mut().log_settings_changed(R::now());
        persistence::leave_if_off(shared);
    }
    Ok(())
}

/// Warns that an active AOF does not move when `dir` changes.
fn tell_of_aof<R: Runtime>(shared: &Shared<R>) {
    if let Some(directory) = shared.aof.borrow().owned.aof_home() {
        let advice = match shared.engine.borrow().group {
            Some(_) => "Move it and group.state while this member is stopped.",
            None => "To create a new AOF in the new directory, turn appendonly off and on again.",
        };
        warn!(
            "The AOF stays in {}. After a restart with the new 'dir' it is not found. {advice}",
            directory.display()
        );
    }
}

async fn undo<R: Runtime>(shared: &Rc<Shared<R>>, changes: Changes) {
    let had_listeners = changes.ask_for(Apply::Listeners);
    parameters::undo(&mut shared.engine.borrow_mut(), &changes);
    shared.engine.borrow_mut().refresh_default_user();
    if changes.ask_for(Apply::Memory) {
        shared.engine.borrow_mut().memory_policy_changed();
    }
    persistence::leave_if_off(shared);
    if changes.ask_for(Apply::Tls) {
        // If the files themselves are wrong, the certificates from before are still in use.
        shared.tls.restore::<R>(&shared.engine.borrow().config);
    }
    // These values were in force before, so this is unlikely to fail.
    if let Err(e) = apply_to_host(shared, &changes) {
        warn!("Failed to restore the previous settings: {e}");
    }
    if changes.ask_for(Apply::IoThreads) {
        // It has logged its error.
        let _ = fit_threads(shared);
    }
    if had_listeners && let Err(e) = listen_again(shared).await {
        warn!("Failed to listen on the previous addresses: {e}");
    }
}

fn apply_to_host<R: Runtime>(shared: &Shared<R>, changes: &Changes) -> Result<(), SetError> {
    for changed in changes.list.iter().filter(|changed| changed.apply.reaches_outside()) {
        (shared.host)(changed.apply, &mut shared.engine.borrow_mut().config)
            .map_err(|reason| SetError::refused(changed.name, reason))?;
    }
    Ok(())
}

fn load_tls<R: Runtime>(shared: &Shared<R>, changes: &Changes) -> Result<(), SetError> {
    let Some(changed) = changes.list.iter().find(|changed| changed.name.starts_with("tls-")) else {
        return Ok(());
    };
    shared.tls.change::<R>(&shared.engine.borrow().config, changes).map_err(|why| {
        warn!("{why}");
        SetError::refused(changed.name, "Unable to update TLS configuration. Check server logs.")
    })
}

fn name_of(changes: &Changes, name: &str) -> Option<&'static str> {
    changes.list.iter().map(|changed| changed.name).find(|changed| *changed == name)
}

/// Opens the listeners again. The old ones are closed first, since the new ones may need the same addresses.
async fn listen_again<R: Runtime>(shared: &Rc<Shared<R>>) -> io::Result<()> {
    let config = shared.engine.borrow().config.clone();
    // Looking up a name may take long.
    let addresses = R::blocking(move || listeners::addresses::<R>(&config)).await??;
    close_tcp(shared).await;
    let backlog = shared.engine.borrow().config.tcp_backlog;
    let opened = listeners::open_ports::<R>(&addresses, backlog)?;
    accept_from(shared, opened);
    Ok(())
}

/// Checks that an AOF can be started: no other server uses it, its directory can be created and written, and
/// an existing manifest can be read.
fn check_log<R: Runtime>(shared: &Shared<R>) -> io::Result<()> {
    let engine = shared.engine.borrow();
    let directory = shared.aof.borrow_mut().owned.take_aof(&engine.config)?;
    R::create_directory(&directory)?;
    let probe = directory.join(format!("temp-{:x}", R::random()));
    let written = R::open(&probe, OpenMode::CreateNew).and_then(|file| append_all(&file, b"\n"));
    let removed = R::remove(&probe);
    written.and(removed)?;
    persistence::read_manifest::<R>(&engine.config, &directory).map(drop)
}
