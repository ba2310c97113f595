//! A child process of a module. There is one at a time, beside that of a snapshot.

use std::ffi::c_int;
use std::sync::atomic::AtomicI32;
use std::sync::atomic::Ordering::SeqCst;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::timers;
use crate::ffi::{Data, Errno, Status, functions};
use crate::process;

functions! {
    Fork => fork,
    ExitFromChild => exit,
    KillForkChild => kill_child,
    SendChildHeartbeat => report_progress,
}

const NONE: i32 = 0;
const BEGINNING: i32 = -1;

static CHILD: AtomicI32 = AtomicI32::new(NONE);

pub fn exists() -> bool {
    CHILD.load(SeqCst) != NONE
}

fn replace(expected: i32, new: i32) -> bool {
    CHILD.compare_exchange(expected, new, SeqCst, SeqCst).is_ok()
}

type DoneFunction = extern "C" fn(c_int, c_int, Data);

extern "C" fn fork(on_exit: Option<DoneFunction>, data: Data) -> c_int {
    let forked = match replace(NONE, BEGINNING) {
        true => process::fork().inspect_err(|_| CHILD.store(NONE, SeqCst)),
        false => Err(Errno::EEXIST),
    };
    let forked = forked.inspect_err(|error| tracing::warn!("Can't fork for module: {}", error.desc()));
    forked.map_err(Errno::set).map_or(-1, |child| child.map_or(0, |child| watch(child, on_exit, data)))
}

/// The module does not hear of a child that it has killed.
fn watch(child: Pid, on_exit: Option<DoneFunction>, data: Data) -> c_int {
    CHILD.store(child.as_raw(), SeqCst);
    process::on_exit(child, move |code, signal| {
        if let (true, Some(on_exit)) = (replace(child.as_raw(), NONE), on_exit) {
            timers::soon(move || on_exit(code, signal, data));
        }
    });
    child.as_raw()
}

extern "C" fn exit(code: c_int) -> Status {
    process::exit(code)
}

/// 0 stands for any.
pub extern "C" fn kill_child(pid: c_int) -> Status {
    let pid = if pid == 0 { CHILD.load(SeqCst) } else { pid };
    (pid > 0 && replace(pid, NONE) && kill(Pid::from_raw(pid), Signal::SIGKILL).is_ok()).into()
}

/// INFO has no field for it.
extern "C" fn report_progress(_: f64) {}
