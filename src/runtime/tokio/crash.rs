//! The last line in the log of a process that a signal ends.
//!
//! The crash may have happened within the allocator or the log. So the handler allocates nothing, waits for no lock,
//! and makes only system calls. It runs on the small second stack that Rust gives each thread, so it also works after
//! a stack overflow.
#![allow(unsafe_code)]

use std::ffi::{CString, c_int};
use std::fmt::{self, Display};
use std::io::{self, Write};
use std::path::Path;
use std::sync::atomic::{AtomicI32, Ordering};
use std::sync::{Mutex, OnceLock};

use chrono::{DateTime, Datelike, Local, TimeDelta, Timelike, Utc};
use nix::libc;
use nix::sys::signal::{self, SaFlags, SigAction, SigHandler, SigSet, Signal};

use super::log_line::{Format, Timestamps};

const CAUSES: [(Signal, &str); 5] = [
    (Signal::SIGSEGV, "an invalid access to memory, or a stack overflow"),
    (Signal::SIGBUS, "an access to memory that the system cannot provide"),
    (Signal::SIGILL, "an instruction that the processor does not have"),
    (Signal::SIGFPE, "an arithmetic fault"),
    (Signal::SIGABRT, "a failed allocation or an internal error. The standard error output may say which"),
];
const MONTHS: [&str; 12] =
    ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
const STACK_BYTES: usize = 64 << 10;
const LINE_BYTES_MAX: usize = 1024;

/// How lines are written at the moment.
pub(super) struct Style {
    pub format: Format,
    pub timestamps: Timestamps,
    pub role: (char, &'static str),
}

struct Log {
    file: Option<CString>,
    /// Called in the handler. `None` if nothing is logged.
    style: fn() -> Option<Style>,
}

static LOG: OnceLock<Log> = OnceLock::new();
/// How far the local time of the last line was ahead of UTC. Finding out reads files.
static ZONE_SECONDS: AtomicI32 = AtomicI32::new(0);

pub(super) fn note_zone(now: &DateTime<Local>) {
    ZONE_SECONDS.store(now.offset().local_minus_utc(), Ordering::Relaxed);
}

pub(super) fn install(file: Option<&Path>, style: fn() -> Option<Style>) {
    let file = file.and_then(|path| CString::new(path.as_os_str().as_encoded_bytes()).ok());
    _ = LOG.set(Log { file, style });
    enlarge_stack();
    let action = SigAction::new(SigHandler::Handler(on_signal), SaFlags::SA_ONSTACK, SigSet::all());
    for (signal, _) in CAUSES {
        // SAFETY: the handler does only what is allowed in one.
        _ = unsafe { signal::sigaction(signal, &action) };
    }
}

/// The stack that Rust gives handlers is too small to format a line in a build without optimisation.
fn enlarge_stack() {
    let room = Box::leak(Box::<[u8]>::new_uninit_slice(STACK_BYTES));
    let stack = libc::stack_t { ss_sp: room.as_mut_ptr().cast(), ss_flags: 0, ss_size: STACK_BYTES };
    // SAFETY: the room is never freed, and has no other use.
    unsafe { libc::sigaltstack(&stack, std::ptr::null_mut()) };
}

/// Afterwards the signal has its default effect, so exit status and core dump are as without a handler.
extern "C" fn on_signal(number: c_int) {
    if let Some(log) = LOG.get()
        && let Some(style) = (log.style)()
        && let Some(cause) = CAUSES.iter().find(|(signal, _)| *signal as c_int == number)
    {
        let mut line = io::Cursor::new([0; LINE_BYTES_MAX]);
        _ = write_line(&mut line, &style, cause);
        append(log, &line.get_ref()[..line.position() as usize]);
    }
    // SAFETY: both calls are allowed in a handler. The signal is blocked until this one returns.
    unsafe {
        libc::signal(number, libc::SIG_DFL);
        libc::raise(number);
    }
}

fn append(log: &Log, line: &[u8]) {
    let flags = libc::O_WRONLY | libc::O_APPEND | libc::O_CREAT;
    // SAFETY: the path ends with a zero, and the line has this length. A write to a file that is not open just fails.
    unsafe {
        let file =
            log.file.as_ref().map_or(libc::STDOUT_FILENO, |path| libc::open(path.as_ptr(), flags, 0o666));
        libc::write(file, line.as_ptr().cast(), line.len());
    }
}

fn write_line(line: &mut impl Write, style: &Style, (signal, cause): &(Signal, &str)) -> io::Result<()> {
    let (pid, (letter, role), time) = (std::process::id(), style.role, Time(Utc::now(), style.timestamps));
    let (version, number) = (env!("CARGO_PKG_VERSION"), *signal as c_int);
    let text = format_args!(
        "Seawall {version} crashed by signal: {number} ({signal}), which stands for {cause}{Modules}"
    );
    match style.format {
        Format::Legacy => writeln!(line, "{pid}:{letter} {time} # {text}"),
        Format::Logfmt => {
            writeln!(line, r#"pid={pid} role={role} timestamp="{time}" level=warning message="{text}""#)
        }
        Format::Json => writeln!(
            line,
            r#"{{"pid":{pid},"role":"{role}","timestamp":"{time}","level":"warning","message":"{text}"}}"#
        ),
    }
}

type RunningCommand = fn() -> Option<&'static str>;

/// The names of the loaded modules.
pub(super) static MODULES: Mutex<Option<(String, RunningCommand)>> = Mutex::new(None);

struct Modules;

impl Display for Modules {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let modules = MODULES.try_lock();
        let Ok(Some((names, command))) = modules.as_deref() else { return Ok(()) };
        write!(f, ". Loaded modules: {}", names.escape_default())?;
        command().map_or(Ok(()), |name| write!(f, ". Running command: {}", name.escape_default()))
    }
}

/// A time as [`Timestamps::write`] writes it, but without an allocation.
struct Time(DateTime<Utc>, Timestamps);

impl Display for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let zone = ZONE_SECONDS.load(Ordering::Relaxed);
        let at = self.0 + TimeDelta::seconds(zone.into());
        let (hour, minute, second, milli) =
            (at.hour(), at.minute(), at.second(), at.timestamp_subsec_millis());
        let time = format_args!("{hour:02}:{minute:02}:{second:02}.{milli:03}");
        let (sign, minutes) = (if zone < 0 { '-' } else { '+' }, zone.abs() / 60);
        match self.1 {
            Timestamps::Legacy => {
                write!(f, "{:02} {} {} {time}", at.day(), MONTHS[at.month0() as usize], at.year())
            }
            Timestamps::Iso8601 => {
                write!(f, "{}T{time}{sign}{:02}:{:02}", at.date_naive(), minutes / 60, minutes % 60)
            }
            Timestamps::Milliseconds => write!(f, "{}", self.0.timestamp_millis()),
        }
    }
}

#[cfg(test)]
#[allow(clippy::disallowed_methods, reason = "the crash needs a process of its own")]
mod tests {
    use std::os::unix::process::ExitStatusExt;
    use std::process::Command;

    use nix::sys::resource::{Resource, setrlimit};

    use super::*;

    /// With this variable, the test is the process that crashes. Its value is the path of the log.
    const CRASH_LOG: &str = "SEAWALL_TEST_CRASH_LOG";

    fn crash(log: &Path) -> ! {
        setrlimit(Resource::RLIMIT_CORE, 0, 0).unwrap();
        install(Some(log), || {
            Some(Style { format: Format::Json, timestamps: Timestamps::Iso8601, role: ('M', "primary") })
        });
        std::process::abort()
    }

    #[test]
    fn a_crash_leaves_a_whole_line_and_ends_by_its_signal() {
        if let Some(log) = std::env::var_os(CRASH_LOG) {
            crash(Path::new(&log));
        }
        let log = std::env::temp_dir().join(format!("seawall-{}-crash.log", std::process::id()));
        std::fs::write(&log, "before\n").unwrap();
        let mut child = Command::new(std::env::current_exe().unwrap());
        let status = child.arg("a_crash_leaves_a_whole_line").env(CRASH_LOG, &log).output().unwrap().status;
        let text = std::fs::read_to_string(&log).unwrap();
        std::fs::remove_file(&log).unwrap();
        assert_eq!(status.signal(), Some(libc::SIGABRT));
        let line: serde_json::Value = serde_json::from_str(text.strip_prefix("before\n").unwrap()).unwrap();
        assert!(line["message"].as_str().unwrap().contains("crashed by signal: 6 (SIGABRT)"), "{text}");
    }
}
