//! Executes changes of the manifest. If a step fails, the change ends, and
//! [`Change::failed`](seawall_data::persistence::aof::Change::failed) says which manifest is in force.

use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use seawall_base::sometimes;
use seawall_data::persistence::aof::{BaseForm, Change, Step};
use seawall_engine::persistence::Purpose;
use seawall_runtime::{File, OpenMode, Runtime, append_all};

use super::files::{data_file_mode, directory_of};
use super::save;
use crate::clock::now;
use crate::shared::Shared;

/// Open files in the AOF's directory. They are synced through the handles that wrote them, because only these
/// certainly report a failed write.
pub(super) struct Files<R: Runtime> {
    directory: PathBuf,
    /// The permissions of the files that are created.
    mode: Option<u32>,
    open: Vec<(String, Rc<R::File>)>,
}

impl<R: Runtime> Files<R> {
    pub fn new(shared: &Shared<R>, directory: &Path) -> Files<R> {
        Files {
            directory: directory.to_owned(),
            mode: data_file_mode(&shared.engine.borrow()),
            open: Vec::new(),
        }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.directory.join(name)
    }

    /// The open file of this name, if a step or [`Files::put`] has added it.
    pub fn get(&self, name: &str) -> Option<Rc<R::File>> {
        self.open.iter().rev().find(|(open, _)| open == name).map(|(_, file)| file.clone())
    }

    /// Adds an open file that was written elsewhere.
    pub fn put(&mut self, name: &str, file: Rc<R::File>) {
        self.open.push((name.to_owned(), file));
    }

    async fn create(&mut self, name: &str) -> io::Result<Rc<R::File>> {
        let path = self.path(name);
        let is_new = R::open(&path, OpenMode::Read).is_err_and(|e| e.kind() == io::ErrorKind::NotFound);
        let file = Rc::new(R::open_with_mode(&path, self.mode)?);
        if !is_new {
            // A crash has left this file, and no manifest names it. Its content must not reappear when one
            // does. If it looks empty, that may be so only in the page cache.
            file.set_length(0)?;
            sometimes!("aof: file of a crash is emptied");
            file.sync().await?;
        }
        self.put(name, file.clone());
        Ok(file)
    }

    async fn execute(&mut self, step: &Step) -> io::Result<()> {
        let above = directory_of(&self.directory);
        match step {
            Step::CreateDirectory => {
                R::create_directory(&self.directory)?;
                R::sync_directory(above).await
            }
            Step::Create(name) => self.create(name).await.map(drop),
            Step::SaveBase(..) => Err(io::ErrorKind::Unsupported.into()),
            Step::Sync(name) => match self.get(name) {
                Some(file) => file.sync().await.map(drop),
                None => R::open(&self.path(name), OpenMode::ReadWrite)?.sync().await.map(drop),
            },
            Step::Write(name, bytes) => append_all(&*self.create(name).await?, bytes),
            Step::Rename(from, to) => R::rename(&self.path(from), &self.path(to)),
            Step::MoveIn(name) => R::rename(&above.join(name), &self.path(name)),
            Step::SyncDirectory => R::sync_directory(&self.directory).await,
            Step::SyncDirectoryAbove => R::sync_directory(above).await,
            Step::Remove(name) => match R::remove(&self.path(name)) {
                Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(()),
                removed => removed,
            },
        }
    }
}

/// Executes a change and stores the resulting manifest. If a step fails, returns its error.
pub(super) async fn perform<R: Runtime>(
    shared: &Rc<Shared<R>>,
    files: &mut Files<R>,
    change: Change,
) -> io::Result<()> {
    for (at, step) in change.steps.iter().enumerate() {
        let Err(e) = perform_step(shared, files, step).await else { continue };
        let (manifest, tidy) = change.failed(at);
        sometimes!("aof: change of the manifest fails");
        shared.aof.borrow_mut().manifest = Some(manifest);
        for step in &tidy {
            // What cannot be removed now is removed at the next start.
            let _ = files.execute(step).await;
        }
        return Err(e);
    }
    shared.aof.borrow_mut().manifest = Some(change.after);
    Ok(())
}

async fn perform_step<R: Runtime>(
    shared: &Rc<Shared<R>>,
    files: &mut Files<R>,
    step: &Step,
) -> io::Result<()> {
    if shared.aof.borrow().is_abandoned {
        return Err(io::ErrorKind::Interrupted.into());
    }
    let is_lost = shared.engine.borrow().aof.is_lost;
    match step {
        Step::SaveBase(name, form) => save_base(shared, files, name, *form).await,
        Step::SyncDirectory if is_lost => {
            // The directory itself may be new.
            files.execute(&Step::SyncDirectoryAbove).await?;
            files.execute(step).await
        }
        step => files.execute(step).await,
    }
}

/// Saves the present data as a base. Only used before the node serves.
async fn save_base<R: Runtime>(
    shared: &Rc<Shared<R>>,
    files: &mut Files<R>,
    name: &str,
    form: BaseForm,
) -> io::Result<()> {
    let begun = shared.engine.borrow_mut().begin_save(Purpose::Base, now::<R>());
    // No other save is running before the node serves, so this does not normally fail.
    let head = begun.map_err(|_| io::Error::from(io::ErrorKind::ResourceBusy))?;
    let file = save::save_base(shared, &head, &files.path(name), form).await?;
    files.put(name, Rc::new(file));
    Ok(())
}
