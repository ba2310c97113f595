//! Child processes and a temporary directory, none of which outlasts the playground, even after SIGKILL.
//!
//! A child begins as this program. It asks Linux to kill it when its parent ends, and then becomes the program that
//! was wanted. Other systems cannot do that, so there each child has a [`Guard`].
//!
//! The directory belongs to one more process, which removes it when its pipe from the playground closes.

use std::ffi::{OsStr, OsString};
use std::fs::{self, DirBuilder, File};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::net::TcpListener;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{self, Command, ExitStatus, Stdio};
use std::thread;
use std::time::Duration;

use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::sys::signal::{SigSet, Signal, kill};
use nix::unistd::{Pid, getppid};

use crate::platform::IS_PORTABLE;

/// The file in a child's directory that has its output.
pub const LOG: &str = "log";
const LOG_TAIL_BYTES: u64 = 16 * 1024;
/// macOS calls its hard limit of open files infinite, but may refuse more than this.
const OPEN_MAX: u64 = 10_240;

/// Starts children, each in a directory of its own.
pub struct Launcher {
    pub own_program: PathBuf,
    pub directory: PathBuf,
    remover: process::Child,
    /// The first is each child's standard input. So the addresses stay reserved until the last child has ended.
    reservation: Vec<TcpListener>,
}

impl Launcher {
    pub fn new(reservation: Vec<TcpListener>) -> Result<Launcher, String> {
        // The relays need two files for each link. With too few, a large cluster reports broken links.
        let _ = raise_limit_of_files();
        let own_program = std::env::current_exe().map_err(|e| format!("Cannot find this program: {e}"))?;
        let (remover, directory) = start_remover(&own_program)
            .map_err(|e| format!("Cannot make a directory in {}: {e}", std::env::temp_dir().display()))?;
        Ok(Launcher { own_program, directory, remover, reservation })
    }

    /// A command for [`Launcher::spawn`].
    pub fn command(&self, program: &Path) -> Command {
        let mut command = Command::new(&self.own_program);
        command.args(["playground", "--child-of", &process::id().to_string()]).arg(program);
        // A process group of its own keeps Ctrl-C away from it.
        command.process_group(0);
        command
    }

    /// Only the main thread may call this: Linux kills a child when the thread ends that has started it.
    pub fn spawn(
        &self,
        mut command: Command,
        directory: &Path,
        on_end: impl FnOnce() + Send + 'static,
    ) -> io::Result<Child> {
        let mut log = File::options().create(true).append(true).open(directory.join(LOG))?;
        let (mut output, pipe) = io::pipe()?;
        command.stdin(OwnedFd::from(self.reservation[0].try_clone()?));
        let child = Child::spawn(command.current_dir(directory).stdout(pipe.try_clone()?).stderr(pipe))?;
        thread::Builder::new().spawn(move || {
            // If the disk is full, the child's output is dropped.
            let _ = io::copy(&mut output, &mut log).or_else(|_| io::copy(&mut output, &mut io::sink()));
            on_end();
        })?;
        Ok(child)
    }
}

impl Drop for Launcher {
    /// `wait` closes the pipe first.
    fn drop(&mut self) {
        let _ = self.remover.wait();
    }
}

fn raise_limit_of_files() -> nix::Result<()> {
    let (soft, hard) = getrlimit(Resource::RLIMIT_NOFILE)?;
    let raise = |limit| setrlimit(Resource::RLIMIT_NOFILE, limit, hard);
    raise(hard).or_else(|_| raise(soft.max(OPEN_MAX)))
}

fn start_remover(own_program: &Path) -> io::Result<(process::Child, PathBuf)> {
    let mut command = Command::new(own_program);
    command.args(["playground", "--hold-directory"]).process_group(0);
    let mut remover = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
    let mut stdout = io::BufReader::new(remover.stdout.take().ok_or(io::ErrorKind::BrokenPipe)?);
    let mut answer = Vec::new();
    io::BufRead::read_until(&mut stdout, 0, &mut answer)?;
    match answer.strip_suffix(b"\0") {
        Some(path) => Ok((remover, OsString::from_vec(path.to_vec()).into())),
        None => remover.wait().and(Err(io::Error::other(String::from_utf8_lossy(&answer)))),
    }
}

/// The process that owns the directory. It prints the path with a zero byte, or else an error.
pub fn hold_directory() -> Result<(), String> {
    let mut stdout = io::stdout();
    let path = make_directory().map_err(|e| e.to_string()).inspect_err(|e| drop(write!(stdout, "{e}")))?;
    // An error means that the playground has ended, as the end of the input does.
    let _ = stdout.write_all(&[path.as_os_str().as_bytes(), b"\0"].concat()).and_then(|()| stdout.flush());
    let _ = io::copy(&mut io::stdin(), &mut io::sink());
    // Children that are being killed can still make files.
    for _ in 0..50 {
        if fs::remove_dir_all(&path).is_ok() || !path.exists() {
            return Ok(());
        }
        thread::sleep(Duration::from_millis(100));
    }
    Err(format!("Cannot remove {}", path.display()))
}

fn make_directory() -> io::Result<PathBuf> {
    let parent = std::path::absolute(std::env::temp_dir())?;
    for number in process::id().. {
        let path = parent.join(format!("seawall-playground-{number}"));
        match DirBuilder::new().mode(0o700).create(&path) {
            Err(e) if e.kind() == io::ErrorKind::AlreadyExists => {}
            made => return made.map(|()| path),
        }
    }
    Err(io::ErrorKind::AlreadyExists.into())
}

/// Becomes the program, which then ends with its parent. Returns only an error.
pub fn exec(parent: &OsStr, program: &OsStr, arguments: &[OsString]) -> String {
    #[cfg(all(target_os = "linux", not(feature = "portable")))]
    if let Err(e) = nix::sys::prctl::set_pdeathsig(Signal::SIGKILL) {
        return format!("Cannot ask to end with the playground: {e}");
    }
    if *parent != *getppid().to_string() {
        return "The playground has ended.".into();
    }
    // The prompt blocks SIGINT, which a child inherits.
    let _ = SigSet::empty().thread_set_mask();
    format!("Cannot run {}: {}", program.display(), Command::new(program).args(arguments).exec())
}

/// A shell that leads the process group of a child, and kills the group when its pipe from this process closes.
struct Guard(process::Child);

impl Guard {
    /// The system sends SIGHUP to a group that loses its parent while one of its processes is stopped.
    const SCRIPT: &str = "trap '' HUP; read -r line; kill -s KILL 0";

    /// It starts before the child, so that the child never runs unguarded.
    fn start_for(child: &mut Command) -> io::Result<Guard> {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", Guard::SCRIPT]).env_clear().current_dir("/").process_group(0);
        let guard = shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
        child.process_group(guard.id() as i32);
        Ok(Guard(guard))
    }
}

impl Drop for Guard {
    /// `wait` closes the pipe first.
    fn drop(&mut self) {
        let _ = self.0.wait();
    }
}

/// A process that is killed when this is dropped.
pub struct Child {
    process: process::Child,
    _guard: Option<Guard>,
}

impl Child {
    /// Only the main thread may call this, as for [`Launcher::spawn`].
    pub fn spawn(command: &mut Command) -> io::Result<Child> {
        let _guard = IS_PORTABLE.then(|| Guard::start_for(command)).transpose()?;
        Ok(Child { process: command.spawn()?, _guard })
    }

    pub fn signal(&mut self, signal: Signal) {
        // The ID of a process that has been waited for may belong to another one.
        if self.ended().is_none() {
            let _ = kill(Pid::from_raw(self.process.id() as i32), signal);
        }
    }

    pub fn ended(&mut self) -> Option<ExitStatus> {
        self.process.try_wait().ok().flatten()
    }
}

impl Drop for Child {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// The last lines of the log in a child's directory.
pub fn log_tail(directory: &Path, count: usize) -> io::Result<Vec<String>> {
    let (mut log, mut bytes) = (File::open(directory.join(LOG))?, Vec::new());
    log.seek(SeekFrom::Start(log.metadata()?.len().saturating_sub(LOG_TAIL_BYTES)))?;
    log.take(LOG_TAIL_BYTES).read_to_end(&mut bytes)?;
    let lines: Vec<String> = String::from_utf8_lossy(&bytes).lines().map(String::from).collect();
    Ok(lines[lines.len().saturating_sub(count)..].to_vec())
}

/// Finds a program as a shell does. The path is absolute, since children have other working directories.
pub fn find_program(name: &Path) -> Option<PathBuf> {
    let is_program =
        |path: &PathBuf| path.metadata().is_ok_and(|it| it.is_file() && it.permissions().mode() & 0o111 != 0);
    let found = match name.as_os_str().as_bytes().contains(&b'/') {
        true => Some(name.to_owned()).filter(is_program),
        false => {
            std::env::split_paths(&std::env::var_os("PATH")?).map(|folder| folder.join(name)).find(is_program)
        }
    };
    std::path::absolute(found?).ok()
}

pub fn require_program(name: &Path) -> Result<PathBuf, String> {
    find_program(name).ok_or_else(|| format!("There is no program '{}'.", name.display()))
}
