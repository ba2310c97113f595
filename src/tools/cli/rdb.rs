//! `--rdb`: fetches the snapshot of one server. The target gets nothing until all of it has arrived and is checked.

use std::fs::{self, File};
use std::io::{self, IsTerminal, Write};
use std::os::unix::fs::{MetadataExt, fchown};
use std::path::{Path, PathBuf};

use seawall_data::persistence::rdb::{Keys, Report};

use super::client::{Client, note_error};
use super::outcome::{Outcome, Stop, failed, note, reason};
use crate::backup::{TRANSFER_TIMEOUT, snapshot};
use crate::connection::Connection;
use crate::deployment::Node;
use crate::platform;
use crate::rate::RateLimit;
use crate::replies::{Fields, counted};
use crate::storage::directory::{TEMPORARY, sync_directory};
use crate::storage::mode::FileMode;
use crate::storage::signals::{self, Cleanup};
use crate::storage::spool;
use crate::storage::terminal::{Progress, shown};

/// Seawall gives a snapshot up when it meets a value that needs a later version than its header says, and then knows better.
/// A bitmap and a path hash can each cause that once.
const HEADER_CHANGES_MAX: usize = 2;
const ONE_SHARD: &str =
    "This is a node of a cluster, so the file has one shard. `seawall backup` fetches all shards.";

pub fn run(client: &Client, path: &Path, mode: FileMode) -> Outcome {
    signals::watch();
    let report = match path == Path::new("-") || is_standard_output(path) {
        true if io::stdout().is_terminal() => failed("The standard output is a terminal. Redirect it."),
        true => to_stream(client, path, io::stdout()),
        false if path.symlink_metadata().is_ok_and(|it| !it.is_file()) => in_place(client, path, mode),
        false => to_file(client, &std::path::absolute(path).map_err(unwritable(path))?, mode),
    }?;
    let keys = counted(report.databases.values().map(Keys::count).sum::<u64>(), "key");
    note(&format!("Transfer finished with success after {} bytes: {keys}.", report.bytes));
    Ok(())
}

/// As /dev/stdout is. Opening that again would lose the position in a file, and the shell's `>>`.
fn is_standard_output(path: &Path) -> bool {
    let identity = |path: &Path| path.metadata().ok().map(|it| (it.dev(), it.ino()));
    identity(path).is_some_and(|it| Some(it) == identity(Path::new("/dev/stdout")))
}

/// For a device, a named pipe or a symbolic link, which a rename would replace.
fn in_place(client: &Client, path: &Path, mode: FileMode) -> Outcome<Report> {
    let file =
        File::options().write(true).create(true).truncate(false).open(path).map_err(unwritable(path))?;
    if path.is_file() {
        mode.apply(&file);
    }
    let report = to_stream(client, path, &file)?;
    if path.is_file() {
        file.set_len(report.bytes).and_then(|()| platform::sync(&file)).map_err(unwritable(path))?;
    }
    Ok(report)
}

fn to_stream(client: &Client, path: &Path, mut stream: impl Write) -> Outcome<Report> {
    let mut file = spool::file().map_err(Stop::Failed)?;
    let report = fetch(client, &file)?;
    io::copy(&mut file, &mut stream).and_then(|_| stream.flush()).map_err(unwritable(path))?;
    Ok(report)
}

fn to_file(client: &Client, path: &Path, mode: FileMode) -> Outcome<Report> {
    let temporary = path.with_file_name(format!("{TEMPORARY}{}", spool::random_name()));
    let _cleanup = remove_at_signal(temporary.clone());
    let save = || {
        let file =
            signals::uninterrupted(|| create_like(&temporary, path, mode)).map_err(unwritable(path))?;
        let report = fetch(client, &file)?;
        mode.apply(&file);
        publish(&file, &temporary, path).map_err(unwritable(path)).map(|()| report)
    };
    save().inspect_err(|_| drop(fs::remove_file(&temporary)))
}

fn remove_at_signal(temporary: PathBuf) -> Cleanup {
    Cleanup::new(move || match fs::remove_file(&temporary) {
        Err(e) if e.kind() != io::ErrorKind::NotFound => format!("Cannot remove {}: {e}", shown(&temporary)),
        _ => "No partial file is left.".into(),
    })
}

/// A file that is replaced keeps its owner, and without --file-mode also its permissions.
fn create_like(temporary: &Path, old: &Path, mode: FileMode) -> io::Result<File> {
    let file = mode.create_file(temporary)?;
    if let Ok(old) = old.metadata() {
        // Only root may give a file away.
        let _ = fchown(&file, Some(old.uid()), Some(old.gid()));
        if mode.bits().is_none() {
            file.set_permissions(old.permissions())?;
        }
    }
    Ok(file)
}

fn publish(file: &File, temporary: &Path, path: &Path) -> io::Result<()> {
    platform::sync(file)?;
    fs::rename(temporary, path)?;
    path.parent().map_or(Ok(()), sync_directory)
}

fn unwritable(path: &Path) -> impl Fn(io::Error) -> Stop {
    move |error| Stop::Failed(format!("Cannot write {}: {}", shown(path), reason(&error)))
}

fn fetch(client: &Client, file: &File) -> Outcome<Report> {
    let mut fetched = transfer(client, file);
    for _ in 0..HEADER_CHANGES_MAX {
        if fetched.as_ref().is_err_and(snapshot::is_cut) {
            fetched = transfer(client, file).or(fetched);
        }
    }
    fetched.or_else(|error| {
        // The advice after NOPERM names an option of `seawall backup`.
        let why = reason(&error).replace("add --from-replica", "ask a replica");
        failed(format!("No snapshot from {}: {why}", client.state.address))
    })
}

/// INFO may be refused: a user for backups needs only SYNC.
fn transfer(client: &Client, file: &File) -> io::Result<Report> {
    let mut connection = connect(client)?;
    let node = Node { info: Fields::of_lines(&connection.ask(&["INFO"])?), ..Node::default() };
    if node.is_in_cluster() {
        note(ONE_SHARD);
    }
    let (input, progress) = (snapshot::request(connection, &node)?, Progress::new("Receiving", None));
    let (report, _) = snapshot::receive(input, file, &progress, &RateLimit::default())?;
    file.set_len(report.bytes).map(|()| report)
}

/// Unlike a command, a transfer gives up at a server that has fallen silent.
fn connect(Client { options, state, .. }: &Client) -> io::Result<Connection> {
    let socket = crate::connection::connect(&state.address, &options.login, options.connect_timeout())?;
    socket.set_read_timeout(Some(TRANSFER_TIMEOUT))?;
    let mut connection = Connection::begin(socket, &state.address, &options.login)?;
    if !state.credentials.is_empty() {
        note_error("AUTH", &connection.ask(&[&["AUTH".into()], &state.credentials[..]].concat())?);
    }
    Ok(connection)
}
