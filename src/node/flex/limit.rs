//! Derives the default limit of the file from the free space.

use std::path::{Path, PathBuf};

use seawall_config::Config;
use seawall_engine::flex::raise_default_limit;
use seawall_runtime::{File, OpenMode, Runtime};

use crate::shared::Shared;

/// The free space that is assumed where the system does not tell it.
const ASSUMED_BYTES: u64 = 1 << 40;

/// On the file system of `dir`, a save needs room for two more copies of the data. The copies that exist count as free,
/// or each save would lower the limit of the next start.
pub(super) fn default_limit<R: Runtime>(config: &Config, directory: &Path) -> u64 {
    let file_system = R::file_system(directory);
    let is_shared = file_system == R::file_system(Path::new(&config.dir));
    let beside =
        own_files::<R>(config).filter(|path| file_system.is_some() && R::file_system(path) == file_system);
    let own_bytes = beside.filter_map(|path| R::open(&path, OpenMode::Read).and_then(|it| it.length()).ok());
    let free_bytes = R::available_bytes(directory).unwrap_or(ASSUMED_BYTES);
    own_bytes.fold(free_bytes, u64::saturating_add) / 100 * if is_shared { 25 } else { 80 }
}

/// The RDB file and the files of the AOF, also the unfinished ones of a crash. Some may not exist.
fn own_files<R: Runtime>(config: &Config) -> impl Iterator<Item = PathBuf> {
    let (aof_directory, aof_prefix) =
        (config.in_directory(&config.appenddirname), format!("{}.", config.appendfilename));
    let names = R::list(&aof_directory).unwrap_or_default().into_iter();
    let of_aof = names.filter(move |name| name.trim_start_matches("temp-").starts_with(&aof_prefix));
    // Before Redis 7 the AOF was one file beside the RDB file.
    [&config.dbfilename, &config.appendfilename]
        .map(|name| config.in_directory(name))
        .into_iter()
        .chain([config.temporary_path(&config.dbfilename)])
        .chain(of_aof.map(move |name| aof_directory.join(name)))
}

impl<R: Runtime> Shared<R> {
    /// Lets the file grow for a load or a primary's data. Returns whether its limit has grown.
    pub(super) fn raise_flex_limit(&self) -> bool {
        raise_default_limit(&mut self.engine.borrow_mut(), || R::available_bytes(self.flex.directory.get()?))
    }
}
