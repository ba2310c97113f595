//! Where a node's files are, and the text of an error about them.

use std::io;
use std::path::{Path, PathBuf};

use seawall_config::Config;
use seawall_data::persistence::aof::{Manifest, Names};
use seawall_engine::Engine;
use seawall_engine::access::SharedUsers;
use seawall_runtime::Runtime;

/// The configured path of the RDB file.
pub(super) fn rdb_path(config: &Config) -> PathBuf {
    config.in_directory(&config.dbfilename)
}

/// The configured directory of an AOF that is turned on now.
pub(super) fn aof_directory(config: &Config) -> PathBuf {
    config.in_directory(&config.appenddirname)
}

/// The path of an AOF's manifest.
pub(super) fn manifest_path(config: &Config, directory: &Path) -> PathBuf {
    directory.join(names(config).manifest())
}

fn names(config: &Config) -> Names {
    Names { file: config.appendfilename.clone() }
}

/// Reads the manifest. If there is none, returns one without files.
pub(crate) fn read_manifest<R: Runtime>(config: &Config, directory: &Path) -> io::Result<Manifest> {
    let (names, path) = (names(config), manifest_path(config, directory));
    match R::read_file(&path) {
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(Manifest::empty(names)),
        Err(e) => Err(io::Error::new(e.kind(), format!("Can't read {}: {e}", path.display()))),
        Ok(text) => Manifest::parse(names, &text)
            .map_err(|e| io::Error::new(io::ErrorKind::InvalidData, format!("{}: {e}", path.display()))),
    }
}

/// The directory that contains a file.
pub(crate) fn directory_of(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// The operating system's message for an error, without the error number, as in Redis.
pub(super) fn error_text(error: &io::Error) -> String {
    let text = error.to_string();
    text.split(" (os error ").next().unwrap_or(&text).to_owned()
}

/// The permissions of a new file with data, if they are not left to the umask.
pub(super) fn data_file_mode(engine: &Engine) -> Option<u32> {
    SharedUsers::of(engine).data_file_mode(&engine.config)
}
