//! The directory of backups.
//!
//! A *marker* file is durable before base and increment are created. The seal writes the manifest into it and
//! renames it, and the removal of a backup begins with the opposite rename. So after any crash:
//!
//! - With a manifest, the backup is complete.
//! - With a marker, the other files belong to an incomplete backup, and can be removed.
//! - Files without either belong to another program, and are never touched.

use std::io;
use std::marker::PhantomData;
use std::path::PathBuf;

use seawall_config::Config;
use seawall_data::persistence::aof::{Names, SealedBackup};
use seawall_runtime::{File, OpenMode, Runtime, append_all};

use super::super::files::directory_of;

/// The paths of one backup.
pub(super) struct Directory<R> {
    pub path: PathBuf,
    pub base: PathBuf,
    pub increment: PathBuf,
    manifest: PathBuf,
    marker: PathBuf,
    names: Names,
    runtime: PhantomData<R>,
}

impl<R: Runtime> Directory<R> {
    /// Where a backup goes that starts now.
    pub fn configured(config: &Config) -> Self {
        Self::at(config.in_directory(&config.backupdirname), config)
    }

    pub fn at(path: PathBuf, config: &Config) -> Self {
        let names = Names { file: config.appendfilename.clone() };
        let [base, increment, manifest] = SealedBackup::files(&names).map(|name| path.join(name));
        let marker = path.join(format!("temp-{}.backup", names.file));
        Directory { path, base, increment, manifest, marker, names, runtime: PhantomData }
    }

    fn listing(&self) -> io::Result<Vec<PathBuf>> {
        match R::list(&self.path) {
            Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
            listed => Ok(listed?.iter().map(|name| self.path.join(name)).collect()),
        }
    }

    /// Whether there is a backup, sealed or not.
    pub fn has_files(&self) -> bool {
        self.listing().is_ok_and(|paths| paths.contains(&self.manifest) || paths.contains(&self.marker))
    }

    /// Creates the marker. It stays locked while it is open, because servers may share a directory.
    pub fn claim(&self) -> io::Result<R::File> {
        R::create_directory(&self.path)?;
        let paths = self.listing()?;
        let has_data = paths.contains(&self.base) || paths.contains(&self.increment);
        if paths.contains(&self.manifest) || has_data && !paths.contains(&self.marker) {
            return Err(io::Error::other("it has the files of another backup. Move them away"));
        }
        let marker = R::open_locked(&self.marker).map_err(|e| match e.kind() {
            io::ErrorKind::WouldBlock => io::Error::other("another server is making one there"),
            _ => e,
        })?;
        self.remove_data().map(|()| marker)
    }

    /// Makes the marker durable.
    pub async fn sync_claim(&self) -> io::Result<()> {
        R::sync_directory(&self.path).await?;
        R::sync_directory(directory_of(&self.path)).await
    }

    /// Turns the marker into the manifest. The contents of base and increment must be durable.
    pub async fn publish(&self, marker: &R::File, sealed: &SealedBackup) -> io::Result<()> {
        R::sync_directory(&self.path).await?;
        marker.set_length(0)?;
        append_all(marker, &sealed.manifest(&self.names))?;
        marker.sync().await?;
        // An operator may have removed or replaced a file meanwhile.
        self.check(sealed)?;
        R::rename(&self.marker, &self.manifest)?;
        R::sync_directory(&self.path).await
    }

    fn check(&self, sealed: &SealedBackup) -> io::Result<()> {
        let bytes = |path: &PathBuf| R::open(path, OpenMode::Read)?.length();
        match sealed.is_unchanged(&[bytes(&self.base)?, bytes(&self.increment)?]) {
            Ok(true) => Ok(()),
            Ok(false) => Err(io::Error::other("its increment has grown after the seal")),
            Err(why) => Err(io::Error::other(why)),
        }
    }

    /// `None` also for the manifest of another program.
    fn read_seal(&self) -> io::Result<Option<SealedBackup>> {
        match R::read_file(&self.manifest) {
            Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(None),
            read => Ok(SealedBackup::parse(&read?)),
        }
    }

    /// Removes the backup, sealed or not.
    pub async fn discard(&self) -> io::Result<()> {
        if self.read_seal()?.is_some() {
            R::rename(&self.manifest, &self.marker)?;
        }
        let paths = self.listing()?;
        if !paths.contains(&self.marker) || paths.contains(&self.manifest) {
            return Ok(());
        }
        R::sync_directory(&self.path).await?;
        self.remove_data()?;
        R::sync_directory(&self.path).await?;
        R::remove(&self.marker)
    }

    fn remove_data(&self) -> io::Result<()> {
        [&self.base, &self.increment].into_iter().try_for_each(|path| match R::remove(path) {
            Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => removed,
        })
    }

    /// Returns the sealed backup that an earlier process has left, or removes its incomplete one.
    pub async fn recover(&self) -> io::Result<Option<SealedBackup>> {
        if let Some(sealed) = self.read_seal()? {
            self.check(&sealed)?;
            // After a crash of the process, the name of the manifest may be only in the page cache.
            return R::sync_directory(&self.path).await.map(|()| Some(sealed));
        }
        if self.listing()?.contains(&self.marker)
            && let Ok(_locked) = R::open_locked(&self.marker)
        {
            self.discard().await?;
        }
        Ok(None)
    }
}
