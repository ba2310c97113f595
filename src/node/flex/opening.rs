//! Opens the file of cold values, or says what is wrong with its place.

use std::cell::Cell;
use std::io;
use std::marker::PhantomData;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use seawall_base::sometimes;
use seawall_config::Config;
use seawall_data::flex::{BlockingDisk, Extent, Sizes};
use seawall_engine::Engine;
use seawall_runtime::direct::{DirectFile, Operation, Outcome};
use seawall_runtime::{File, OpenMode, Runtime};
use tracing::{error, info, warn};

use super::limit::default_limit;

const NAME: &str = "values.flex";
const SEGMENTS_MIN: u64 = 8;
const UNDER_SYSTEMD: &str = "Look at the owners of directory and file. Under systemd, add the directory to ReadWritePaths of the unit.";

pub(crate) struct Opened {
    pub file: Box<dyn DirectFile>,
    pub path: PathBuf,
    /// Whether a test is looking at the engine.
    pub is_inspected: Cell<bool>,
}

/// Checks the directory without writing to it.
pub(crate) fn check<R: Runtime>(config: &Config) -> io::Result<()> {
    let Some(directory) = config.flex().map(|it| it.directory) else { return Ok(()) };
    let has_file = R::list(&directory).map_err(|e| unusable(&directory, &e))?.iter().any(|name| name == NAME);
    if !R::is_writable(&if has_file { directory.join(NAME) } else { directory.clone() }) {
        let error =
            io::Error::new(io::ErrorKind::PermissionDenied, format!("this user may not write {NAME} there"));
        return Err(unusable(&directory, &error));
    }
    Ok(())
}

/// What a start would log about the place of the file.
pub fn flex_warnings<R: Runtime>(config: &Config) -> Vec<String> {
    // A start empties the file. Its length includes holes, so this errs towards no warning.
    let length = |directory: &Path| R::open(&directory.join(NAME), OpenMode::Read)?.length();
    warnings::<R>(config, config.flex().and_then(|it| length(&it.directory).ok()).unwrap_or(0))
}

fn warnings<R: Runtime>(config: &Config, file_bytes: u64) -> Vec<String> {
    let Some(settings) = config.flex() else { return Vec::new() };
    let directory = &settings.directory;
    let in_memory = R::file_system(directory).filter(|it| it.is_in_memory).map(|_| {
        format!("flex-storage-path {} is on a tmpfs, so cold values still take memory.", directory.display())
    });
    let too_small = R::available_bytes(directory)
        .map(|free| free.saturating_add(file_bytes))
        .filter(|free| Some(*free) < settings.storage_bytes_max)
        .map(|free| {
            format!(
                "flex-max-storage is more than the {free} bytes that are free in {}.",
                directory.display()
            )
        });
    in_memory.into_iter().chain(too_small).collect()
}

fn unusable(directory: &Path, error: &io::Error) -> io::Error {
    use io::ErrorKind::{PermissionDenied, ReadOnlyFilesystem, WouldBlock};
    let why = match error.kind() {
        WouldBlock => format!("another server uses {NAME} there. Give each server a directory of its own."),
        PermissionDenied | ReadOnlyFilesystem => format!("{error}. {UNDER_SYSTEMD}"),
        io::ErrorKind::IsADirectory => format!("{NAME} there is a directory."),
        _ => format!("{error}."),
    };
    io::Error::new(error.kind(), format!("Can't use flex-storage-path {}: {why}", directory.display()))
}

/// `None` without `enable-flex`.
pub(crate) fn open<R: Runtime>(engine: &mut Engine) -> io::Result<Option<Rc<Opened>>> {
    let Some(settings) = engine.config.flex() else { return Ok(None) };
    check::<R>(&engine.config)?;
    let (path, sizes) = (settings.directory.join(NAME), Sizes::default());
    let file = R::open_direct(&path, settings.threads).map_err(|e| unusable(&settings.directory, &e))?;
    let bytes = default_limit::<R>(&engine.config, &settings.directory)
        .max(SEGMENTS_MIN * sizes.segment_bytes as u64);
    info!(
        "Cold values go to {}, which may grow to {} bytes",
        path.display(),
        settings.storage_bytes_max.unwrap_or(bytes)
    );
    warnings::<R>(&engine.config, 0).iter().for_each(|warning| warn!("{warning}"));
    let opened = Rc::new(Opened { file, path, is_inspected: Cell::new(false) });
    engine.enable_flex(sizes, Box::new(Blocking::<R>(opened.clone(), PhantomData)), bytes);
    Ok(Some(opened))
}

struct Blocking<R>(Rc<Opened>, PhantomData<R>);

impl<R: Runtime> BlockingDisk for Blocking<R> {
    fn read(&self, extent: Extent) -> Outcome {
        match self.is_inspected() {
            true => self.0.file.inspect(extent.offset(), extent.bytes()),
            false => self.0.file.read_blocking(extent.offset(), extent.bytes()),
        }
    }

    fn exchange(&self, operations: Vec<(u64, Operation)>, longest: Duration) -> Vec<(u64, Outcome)> {
        self.0.file.submit(operations);
        self.0.file.wait_for_ended(longest)
    }

    fn is_inspected(&self) -> bool {
        self.0.is_inspected.get() || self.0.file.is_inspected()
    }

    fn give_up(&self, extent: Extent, error: &io::Error) {
        let text = format!(
            "Can't read the cold value at offset {} of {}: {error}",
            extent.offset(),
            self.0.path.display()
        );
        if self.is_inspected() {
            // The test sees a wrong value, and fails by its own check.
            return error!("{text}");
        }
        sometimes!("flex: lost value ends the process");
        error!(
            "{text}. Exiting without a save. The next start loads the data from the AOF, the RDB file or the primary."
        );
        R::exit(1);
    }
}
