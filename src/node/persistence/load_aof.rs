//! DEBUG LOADAOF: replaces the data with that of the AOF.
//!
//! A second engine loads it, so that the data stays unchanged if the AOF cannot be loaded.

use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use seawall_engine::Engine;
use seawall_runtime::Runtime;
use tracing::{info, warn};

use super::files::aof_directory;
use super::reload::while_all_wait;
use super::replay::{self, Files};
use super::rewrite::manifest;
use crate::clock::now;
use crate::effects::flush_effects;
use crate::shared::Shared;

/// How often it is checked whether the AOF is complete.
const POLL: Duration = Duration::from_millis(1);
/// Number of attempts. A replica's data may change while the AOF is loaded; then it is loaded again.
const ATTEMPTS: usize = 10;

/// Loads the AOF while all clients wait. An error is the reply to the client; the data is then unchanged.
pub(crate) async fn load_aof<R: Runtime>(shared: &Rc<Shared<R>>) -> Result<(), Vec<u8>> {
    while_all_wait(shared, replace(shared)).await.map_err(|error| {
        warn!("DEBUG LOADAOF: {error}");
        b"ERR Error trying to load the AOF files, check server logs.".to_vec()
    })?;
    info!("Append Only File loaded by DEBUG LOADAOF");
    Ok(())
}

async fn replace<R: Runtime>(shared: &Rc<Shared<R>>) -> io::Result<()> {
    for _ in 0..ATTEMPTS {
        let end = write_all(shared).await?;
        let mut loaded = load(shared).await?;
        let mut engine = shared.engine.borrow_mut();
        if engine.effects.is_empty() && engine.aof.policy.accepted() == end {
            let taken = engine.take_over(&mut loaded, now::<R>());
            return taken.map_err(|refusal| io::Error::other(String::from_utf8_lossy(refusal.text())));
        }
    }
    Err(io::Error::other("the data kept changing"))
}

/// Waits until all effects are written and no rewrite is changing the files. Returns the position up to which
/// they are written.
async fn write_all<R: Runtime>(shared: &Rc<Shared<R>>) -> io::Result<u64> {
    loop {
        flush_effects(shared);
        {
            let (engine, log) = (shared.engine.borrow(), shared.aof.borrow());
            let policy = &engine.aof.policy;
            if let Some(error) = policy.refusal() {
                return Err(io::Error::other(format!("the AOF can't be written: {error}")));
            }
            let is_rewritten = log.has_rewriter || engine.aof.scheduled || policy.is_beginning();
            if policy.held() == 0 && !is_rewritten {
                return Ok(policy.accepted());
            }
        }
        R::sleep(POLL).await;
    }
}

/// The directory of the AOF, or the configured one if it is off.
fn directory<R: Runtime>(shared: &Rc<Shared<R>>) -> PathBuf {
    let log = shared.aof.borrow();
    let in_use = log.owned.aof_home().map(Path::to_owned);
    in_use.unwrap_or_else(|| aof_directory(&shared.engine.borrow().config))
}

/// Loads the AOF into a new engine.
async fn load<R: Runtime>(shared: &Rc<Shared<R>>) -> io::Result<Engine> {
    let directory = directory(shared);
    let manifest = manifest(shared, &directory)?;
    if manifest.is_empty() {
        return Err(io::Error::new(io::ErrorKind::NotFound, "there is no AOF"));
    }
    let files = Files::<R>::open(&directory, &manifest)?;
    let twin = shared.engine.borrow_mut().empty_twin();
    let twin = Rc::new(Shared::new(twin, Box::new(|_, _| Ok(())), shared.faults, shared.tls.clone()));
    twin.engine.borrow_mut().begin_load(files.bytes(), now::<R>());
    replay::load(&twin, &files).await?;
    let twin = Rc::into_inner(twin).ok_or_else(|| io::Error::other("the AOF is still being loaded"))?;
    Ok(twin.engine.into_inner())
}
