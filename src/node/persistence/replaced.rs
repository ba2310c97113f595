//! Keeps a replica's data in an RDB file before they are replaced by a snapshot that lacks some or all of them.
//!
//! There is one such file, so it cannot fill the disk. If it cannot be written, the resync goes on, as in Redis.

use std::io;
use std::path::Path;
use std::rc::Rc;

use seawall_base::sometimes;
use seawall_data::persistence::aof::BaseForm;
use seawall_engine::activity::Activity;
use seawall_engine::persistence::{Purpose, SaveHead};
use seawall_ha::replication::Parts;
use seawall_runtime::Runtime;
use tracing::warn;

use super::files::directory_of;
use super::save::{end, write_parts};
use crate::clock::now;
use crate::shared::Shared;

/// The disk must have room for this many times the memory of the data, so that later saves still fit.
const ROOM_FACTOR: u64 = 3;

/// Saves the data, unless that has been tried. Fails if the save was aborted, as by a shutdown.
pub(crate) async fn keep_replaced<R: Runtime>(shared: &Rc<Shared<R>>) -> io::Result<()> {
    shared.wait_for(Activity::ReplicaSnapshot).await;
    let stream = shared.engine.borrow().replication.stream.clone();
    let place = Some((stream.id(), stream.offset()));
    if shared.engine.borrow().following.kept == place {
        return Ok(());
    }
    let aborted = || io::Error::other("The save of the data that a full resync replaces was aborted");
    let head = shared.engine.borrow_mut().begin_save(Purpose::Sync, now::<R>()).map_err(|_| aborted())?;
    let ((sender, ended), shared) = (tokio::sync::oneshot::channel(), shared.clone());
    // A save must run to its end, and the link's task ends with each change of role.
    R::spawn(async move {
        if save(&shared, &head).await {
            shared.engine.borrow_mut().following.kept = place;
            let _ = sender.send(());
        }
    });
    ended.await.map_err(|_| aborted())
}

/// False if it was aborted.
async fn save<R: Runtime>(shared: &Rc<Shared<R>>, head: &SaveHead) -> bool {
    let (path, temporary) = {
        let config = &shared.engine.borrow().config;
        (
            config.in_directory(&format!("{}.replaced", config.dbfilename)),
            config.temporary_path(&config.dbfilename),
        )
    };
    let written = write(shared, head, &temporary, &path).await;
    let keys: usize = head.databases.iter().map(|(keys, _)| keys).sum();
    let what = format!(
        "The primary lacks data that this server has, and its snapshot replaces the {keys} keys here"
    );
    match &written {
        Ok(()) => warn!("{what}. They are kept in {}", path.display()),
        Err(e) => warn!("{what}. They cannot be kept in {}: {e}", path.display()),
    }
    sometimes!("replica: keeps the data that a snapshot replaces", written.is_ok());
    let _ = R::remove(&temporary);
    let is_aborted = shared.engine.borrow().persistence.is_aborted();
    end(shared, written.is_ok()).await;
    !is_aborted
}

async fn write<R: Runtime>(
    shared: &Rc<Shared<R>>,
    head: &SaveHead,
    temporary: &Path,
    path: &Path,
) -> io::Result<()> {
    let needed = ROOM_FACTOR * shared.engine.borrow().stored_bytes();
    if R::free_bytes(directory_of(path)).is_some_and(|free| free < needed) {
        return Err(io::ErrorKind::StorageFull.into());
    }
    write_parts(shared, head, temporary, BaseForm::Dump, Parts::ALL).await?;
    R::rename(temporary, path)?;
    R::sync_directory(directory_of(path)).await
}
