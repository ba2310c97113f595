//! The note in the lock file of an AOF. It says which RDB files are the server's own, and whether the AOF has all of that
//! server's writes. Servers that share a directory differ in `dbfilename`, so the state names that.

use std::path::{Path, PathBuf};

use seawall_config::Config;
use seawall_runtime::{File, OpenMode, Runtime};
use tracing::warn;

use super::files::{aof_directory, manifest_path};
use super::fingerprint::{Fingerprint, digest, read_exactly};

/// Length of the note. It is overwritten in place.
const NOTE_BYTES: usize = 192;
/// The word in the note if there was no RDB file.
const NO_FILE: &str = "none";

/// What has become of an AOF.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum State {
    /// It gets all writes.
    On,
    /// A server that had its data has turned it off. So an RDB file that is saved later has all that the AOF has.
    Off,
    /// The server has started without loading it.
    Skipped,
}

impl State {
    const ALL: [State; 3] = [State::On, State::Off, State::Skipped];

    fn word(self, rdb: &Path) -> String {
        let state = match self {
            State::On => "on",
            State::Off => "off",
            State::Skipped => "skipped",
        };
        format!("{state}={:016x}", digest(rdb.file_name().unwrap_or_default().as_encoded_bytes()))
    }
}

/// The words of a note: the state, which Seawall 0.2.0 does not write, and then the RDB files.
#[derive(Default)]
pub(super) struct Note(Vec<String>);

impl Note {
    /// The note of an AOF that is on. `rdb` is the path of the server's RDB file.
    pub fn new(rdb: &Path, files: impl Iterator<Item = Option<Fingerprint>>) -> Note {
        Note([State::On.word(rdb)].into_iter().chain(files.map(word)).collect())
    }

    /// A note that cannot be read is empty.
    pub fn read(file: &impl File) -> Note {
        let bytes = file.length().and_then(|length| read_exactly(file, 0, length.min(NOTE_BYTES as u64)));
        Note(
            String::from_utf8_lossy(&bytes.unwrap_or_default())
                .split_whitespace()
                .map(str::to_owned)
                .collect(),
        )
    }

    /// This note for an AOF that is on again, with the same RDB files.
    pub fn turned_on(self, rdb: &Path) -> Note {
        Note(
            [State::On.word(rdb)]
                .into_iter()
                .chain(self.0.into_iter().filter(|it| !it.contains('=')))
                .collect(),
        )
    }

    pub fn write(&self, file: &impl File) {
        let text = format!("{:<width$}\n", self.0.join(" "), width = NOTE_BYTES - 1);
        if let Err(e) = file.write_at(text.as_bytes(), 0) {
            warn!("Can't record which files belong to this server: {e}");
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether it names this RDB file, or with `None` that there was none.
    pub fn names(&self, rdb: Option<Fingerprint>) -> bool {
        self.0.contains(&word(rdb))
    }

    /// `None` if the note is that of a server with another RDB file, or has no state.
    pub fn state(&self, rdb: &Path) -> Option<State> {
        State::ALL.into_iter().find(|state| self.0.first() == Some(&state.word(rdb)))
    }

    /// Whether Seawall 0.2.0 has written it.
    pub fn lacks_state(&self) -> bool {
        self.0.first().is_some_and(|word| !word.contains('='))
    }
}

/// Changes the note in this file, if it says that the AOF is on.
pub(super) fn note_end(file: &impl File, rdb: &Path, state: State) {
    let mut note = Note::read(file);
    if note.state(rdb) == Some(State::On) {
        note.0[0] = state.word(rdb);
        note.write(file);
    }
}

fn word(fingerprint: Option<Fingerprint>) -> String {
    fingerprint.map_or_else(|| NO_FILE.to_owned(), Fingerprint::text)
}

pub(super) fn lock_path(config: &Config, directory: &Path) -> PathBuf {
    directory.join(format!("{}.lock", config.appendfilename))
}

/// Locks the configured AOF, if it exists and no other server uses it.
pub(super) fn lock_unused<R: Runtime>(config: &Config) -> Option<R::File> {
    let directory = aof_directory(config);
    let paths = [lock_path(config, &directory), manifest_path(config, &directory)];
    paths.iter().all(|path| R::open(path, OpenMode::Read).is_ok()).then(|| R::open_locked(&paths[0]).ok())?
}
