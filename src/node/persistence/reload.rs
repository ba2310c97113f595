//! DEBUG RELOAD: saves the data and loads it again, or loads the present RDB file.

use std::io;
use std::rc::Rc;

use seawall_base::time::Now;
use seawall_engine::Engine;
use seawall_engine::activity::Activity;
use seawall_engine::host::{Stage, announce_flush};
use seawall_engine::persistence::Purpose;
use seawall_engine::{PausePurpose, PauseScope, Reload};
use seawall_runtime::Runtime;
use tracing::{info, warn};

use super::{load, save};
use crate::clock::now;
use crate::shared::Shared;

/// Reloads the data. All other clients wait, because their writes after the save would be lost. An error is
/// the reply to the client; the data is then unchanged.
pub(crate) async fn reload<R: Runtime>(shared: &Rc<Shared<R>>, how: Reload) -> Result<(), Vec<u8>> {
    while_all_wait(shared, save_and_load(shared, how)).await
}

/// Replaces the data while all clients and all changes wait.
pub(super) async fn while_all_wait<R: Runtime, T>(shared: &Shared<R>, replace: impl Future<Output = T>) -> T {
    shared.wait_for(Activity::Reload).await;
    shared.engine.borrow_mut().pause.start(PausePurpose::Reload, PauseScope::All, None, R::now());
    let result = replace.await;
    shared.engine.borrow_mut().end_pause(PausePurpose::Reload);
    shared.wake_waiters(&shared.engine.borrow());
    result
}

async fn save_and_load<R: Runtime>(shared: &Rc<Shared<R>>, how: Reload) -> Result<(), Vec<u8>> {
    if !how.without_save {
        let head = shared.engine.borrow_mut().begin_save(Purpose::Dump, now::<R>());
        let head = head.map_err(|refusal| refusal.text().to_vec())?;
        if !save::save(shared, head).await {
            return Err(b"ERR Error trying to save the RDB dump, check server logs.".to_vec());
        }
    }
    let is_in_place = !how.keeps_data && !shared.engine.borrow().hosting.loaded().is_empty();
    let loaded = if is_in_place { load_in_place(shared).await } else { load_beside(shared, how).await };
    loaded.map_err(|error| {
        warn!("DEBUG RELOAD: {error}");
        b"ERR Error trying to load the RDB dump, check server logs.".to_vec()
    })?;
    info!("DB reloaded by DEBUG RELOAD");
    Ok(())
}

async fn load_beside<R: Runtime>(shared: &Rc<Shared<R>>, how: Reload) -> io::Result<()> {
    let found = find::<R>(&shared.engine.borrow())?;
    shared.engine.borrow_mut().begin_reload(found.bytes, now::<R>());
    let read = load::read(shared, &found, 0).await;
    let mut engine = shared.engine.borrow_mut();
    let ended = match read {
        Ok((intake, _)) => engine
            .end_reload(how, intake.libraries(), now::<R>())
            .map_err(|refusal| io::Error::other(String::from_utf8_lossy(refusal.text()))),
        Err(error) => {
            engine.fail_reload();
            Err(error)
        }
    };
    end(shared, &mut engine);
    ended
}

/// Modules keep state by the names of keys, so the data go first. As in Redis, a file that fails leaves a part of them.
async fn load_in_place<R: Runtime>(shared: &Rc<Shared<R>>) -> io::Result<()> {
    let found = find::<R>(&shared.engine.borrow())?;
    empty(&mut shared.engine.borrow_mut(), found.bytes, now::<R>());
    let read = load::read(shared, &found, 0).await;
    end(shared, &mut shared.engine.borrow_mut());
    read.map(drop)
}

/// A reload of nothing removes the data, and keeps the place in the replication stream.
fn empty(engine: &mut Engine, file_bytes: u64, now: Now) {
    announce_flush(engine, Stage::Begun, None, false);
    engine.begin_reload(file_bytes, now);
    let _ = engine.end_reload(Reload::default(), &[], now);
    announce_flush(engine, Stage::Ended, None, false);
    engine.begin_load(file_bytes, now);
}

fn find<R: Runtime>(engine: &Engine) -> io::Result<load::Found<R>> {
    let found = load::find(engine)?.ok_or(io::ErrorKind::NotFound)?;
    engine.persistence.loading().map_or(Ok(found), |_| Err(io::Error::other("another load is in progress")))
}

fn end<R: Runtime>(shared: &Shared<R>, engine: &mut Engine) {
    engine.forget_loaded_position();
    engine.end_load(now::<R>());
    shared.aof.borrow_mut().owned.has_read(&engine.config);
}
