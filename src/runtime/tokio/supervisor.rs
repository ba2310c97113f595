//! Notifies the supervisor of this process: systemd by messages to its socket, upstart by stopping the
//! process.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use sd_notify::NotifyState;

use super::super::Phase;

/// While systemd waits for the process to start or to end, the process asks for more time at this interval,
/// each time for `EXTENSION_US`. By default systemd kills a process that needs more than 90 seconds to load
/// or save its data.
const REMINDER_INTERVAL: Duration = Duration::from_secs(10);
const EXTENSION_US: u32 = 60_000_000;

/// The program that supervises the process.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Supervisor {
    /// systemd, notified through its socket.
    Systemd,
    /// upstart, which waits for the process to stop itself with SIGSTOP.
    Upstart,
    /// The one that the environment names.
    Auto,
    /// No supervisor.
    Nobody,
}

impl Supervisor {
    /// The configured supervisor, if the environment shows that it is present.
    pub fn found(self) -> Supervisor {
        let is_named = |name| std::env::var_os(name).is_some();
        match self {
            Supervisor::Systemd | Supervisor::Auto if is_named("NOTIFY_SOCKET") => Supervisor::Systemd,
            Supervisor::Upstart | Supervisor::Auto if is_named("UPSTART_JOB") => Supervisor::Upstart,
            _ => Supervisor::Nobody,
        }
    }
}

static SUPERVISOR: OnceLock<Supervisor> = OnceLock::new();
/// Whether upstart was notified that the process is ready.
static IS_READY: AtomicBool = AtomicBool::new(false);
/// Whether systemd is waiting for the process to start or to end.
static IS_AWAITED: AtomicBool = AtomicBool::new(false);
static FEEDS_WATCHDOG: AtomicBool = AtomicBool::new(false);

/// Sets the supervisor to notify. Only the first call has an effect.
pub fn supervised_by(supervisor: Supervisor) {
    let _ = SUPERVISOR.set(supervisor);
}

pub(super) fn tell(phase: Phase) {
    match SUPERVISOR.get() {
        Some(Supervisor::Systemd) => tell_systemd(phase),
        Some(Supervisor::Upstart) if phase == Phase::Serving && !IS_READY.swap(true, Ordering::Relaxed) => {
            // The process stops here until upstart continues it.
            let _ = nix::sys::signal::raise(nix::sys::signal::Signal::SIGSTOP);
        }
        _ => {}
    }
}

fn tell_systemd(phase: Phase) {
    match phase {
        Phase::Loading => {
            notify(&[NotifyState::Status("Loading data")]);
            keep_patient();
        }
        Phase::Serving => {
            IS_AWAITED.store(false, Ordering::Relaxed);
            notify(&[NotifyState::Status("Ready to accept connections"), NotifyState::Ready]);
            feed_watchdog();
        }
        Phase::Stopping => {
            notify(&[NotifyState::Stopping, NotifyState::Status("Saving before shutdown")]);
            keep_patient();
        }
    }
}

fn notify(state: &[NotifyState<'_>]) {
    if let Err(e) = send(state) {
        tracing::warn!("Can't notify systemd: {e}");
    }
}

fn send(state: &[NotifyState<'_>]) -> std::io::Result<()> {
    // A leading @ means the abstract namespace. The library would take it for a path.
    #[cfg(not(portable))]
    if let Some(socket) = std::env::var_os("NOTIFY_SOCKET")
        && let Some(name) = socket.as_encoded_bytes().strip_prefix(b"@")
    {
        use std::os::linux::net::SocketAddrExt;
        use std::os::unix::net::{SocketAddr, UnixDatagram};
        let text: String = state.iter().map(|line| format!("{line}\n")).collect();
        let address = SocketAddr::from_abstract_name(name)?;
        return UnixDatagram::unbound()?.send_to_addr(text.as_bytes(), &address).map(drop);
    }
    sd_notify::notify(state)
}

/// Asks systemd for more time repeatedly, until the node serves or the process ends.
fn keep_patient() {
    if IS_AWAITED.swap(true, Ordering::Relaxed) {
        return;
    }
    ::tokio::task::spawn_local(async {
        while IS_AWAITED.load(Ordering::Relaxed) {
            notify(&[NotifyState::ExtendTimeoutUsec(EXTENSION_US)]);
            ::tokio::time::sleep(REMINDER_INTERVAL).await;
        }
    });
}

/// With `WatchdogSec`, systemd restarts a process that is silent for that long. The messages come from the event
/// loop, so they end when it hangs.
fn feed_watchdog() {
    let Some(limit) = sd_notify::watchdog_enabled().filter(|_| !FEEDS_WATCHDOG.swap(true, Ordering::Relaxed))
    else {
        return;
    };
    ::tokio::task::spawn_local(async move {
        loop {
            notify(&[NotifyState::Watchdog]);
            ::tokio::time::sleep(limit / 4).await;
        }
    });
}
